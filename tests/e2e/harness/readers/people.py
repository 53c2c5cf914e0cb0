"""Those who act and read: members, a guest, the holders of links, and a stranger."""

import http.client
import urllib.parse
from dataclasses import dataclass, field
from functools import cached_property

from harness.cluster import Cluster
from harness.dav import Dav
from harness.programs import Program
from harness.s3 import Gateway, announced_gateway
from harness.twins import Person
from harness.web_api import Browser, Json, Response, expect, sign_in

MEMBERS = ("ann", "bob", "cy", "dee")
GUEST = "guest@example.org"
GROUP = "crew"
# It is in the group and does nothing, so it reads exactly what the group was given.
WITNESS = "witness"
STRANGER = "stranger"
BUCKET = "bucket"


class KeptBrowser(Browser):
    """It keeps its connection."""

    def __init__(self, url: str, cookie: str = "") -> None:
        super().__init__(url)
        self.cookie = cookie
        self.connection = http.client.HTTPConnection(self.host, timeout=self.timeout)

    def request(self, method: str, path: str, body: bytes | None = None, **headers: str) -> Response:
        try:
            return self._exchange(method, path, body, headers)
        except ConnectionError:
            # The server closes a connection that is idle, or whose request it has refused unread.
            self.connection.close()
            return self._exchange(method, path, body, headers)

    def _exchange(self, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Response:
        self.connection.request(method, self.base + path, body, self.headers(**headers))
        return Response.read(self.connection.getresponse())


@dataclass(eq=False)
class Reader:
    name: str
    web: KeptBrowser
    # Only members have these two.
    cli: Program | None = None
    home: str = ""
    # Only links have these: the path below which the API serves it, its id, its maker and its target.
    prefix: str = ""
    link: str = ""
    maker: str = ""
    target: str = ""
    s3: Gateway | None = None
    # All files that were ever shared with this person, by the path below which the API serves them.
    file_shares: dict[str, str] = field(default_factory=dict)

    def address(self, endpoint: str, **parameters: str | int) -> str:
        query = urllib.parse.urlencode({name: value for name, value in parameters.items() if value != ""})
        return f"{self.prefix}{endpoint}?{query}"

    def get(self, endpoint: str, **parameters: str | int) -> Response | None:
        """None if it is refused."""
        response = self.web.request("GET", self.address(endpoint, **parameters))
        assert response.status < 500, (self.name, endpoint, parameters, response)
        return response if response.status == 200 else None

    def ask(self, endpoint: str, **parameters: str | int) -> Json:
        """Empty if it is refused."""
        response = self.get(endpoint, **parameters)
        return response.json() if response else {}

    @cached_property
    def dav(self) -> Dav:
        return Dav.of(self.web)


class People:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.url = cluster, cluster.web
        self.members = [self._join(login) for login in MEMBERS]
        first = self.members[0]
        invitation = expect(first.web.post("/invitations", {"email": GUEST}), 200).json()
        self.guest = Reader(GUEST, self.browser(sign_in(Browser(self.url), GUEST, invitation["url"].rsplit(":")[-1])))
        cluster.admin("admin", "user", "confirm", GUEST)
        password = cluster.create_account(WITNESS).password
        self.witness = Reader(WITNESS, self.browser(sign_in(Browser(self.url), WITNESS, password)))
        cluster.admin("group", "create", GROUP)
        cluster.admin("group", "add", GROUP, WITNESS)
        cluster.admin("group", "add", GROUP, first.name, "--manager")
        self.in_group = {WITNESS, first.name}
        made = cluster.admin.json("admin", "namespace", "create", BUCKET, "--owner", f"user/{self.members[1].name}")
        self.bucket: str = made["namespace_str"]
        self.members[1].web.post("/access", {"ns": self.bucket, "changes": [{"who": MEMBERS[2], "role": "editor"}]})
        self.teams: list[str] = []
        self.links: list[Reader] = []

    @property
    def persons(self) -> list[Reader]:
        return [*self.members, self.guest, self.witness]

    @property
    def names(self) -> set[str]:
        return {STRANGER, *(reader.name for reader in (*self.persons, *self.links))}

    def browser(self, session: Browser | None = None) -> KeptBrowser:
        browser = KeptBrowser(self.url, session.cookie if session else "")
        self.cluster.sandbox.cleanup.callback(browser.connection.close)
        return browser

    def gateway(self, member: Reader) -> Gateway:
        assert member.cli
        member.s3 = member.s3 or announced_gateway(self.cluster, member.cli)
        return member.s3

    def _join(self, login: str) -> Reader:
        person = Person.join(self.cluster, login)
        return Reader(login, self.browser(person.web), person.cli, str(self.cluster.accounts[login].home))
