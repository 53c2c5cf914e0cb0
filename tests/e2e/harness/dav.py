"""A client of WebDAV and of Nextcloud's protocol."""

import base64
import contextlib
import http.client
import re
import sqlite3
import urllib.parse
from collections.abc import Iterator
from xml.etree import ElementTree

from harness.programs import Result, Sandbox
from harness.random_user import PROGRAMS_DIR
from harness.trees import write
from harness.waiting import DEADLINE_SECONDS
from harness.web_api import Browser, Response, expect

NAMESPACES = {"d": "DAV:", "oc": "http://owncloud.org/ns", "nc": "http://nextcloud.org/ns", "x": "urn:example"}
DECLARATIONS = " ".join(f'xmlns:{prefix}="{uri}"' for prefix, uri in NAMESPACES.items())

# The properties that were found, by names such as `d:getetag`.
Properties = dict[str, ElementTree.Element]
# An iterator is sent in chunks, without a length.
Body = bytes | Iterator[bytes] | None


def app_password(browser: Browser, **terms: object) -> str:
    return str(expect(browser.post("/app-passwords", {"name": "app", **terms}), 200).json()["token"])


def share(owner: Browser, path: str, member: Browser, role: str, place: str) -> str:
    """Shares a folder, adds it to the member's files, and returns its namespace."""
    namespace = str(expect(owner.post("/shares", {"path": path}), 200).json()["ns"])
    grant = {"who": member.query("/session")["login"], "role": role}
    results = expect(owner.post("/access", {"ns": namespace, "changes": [grant]}), 200).json()["results"]
    results += member.change({"op": "mount", "path": place, "shared": namespace})
    assert all(result["ok"] for result in results), results
    return namespace


def allow_apps(owner: Browser) -> list[str]:
    """Approves all folders for which the user's apps wait, and returns their paths."""
    items = [item for item in owner.query("/inbox")["items"] if item["device"]]
    for item in items:
        expect(owner.post("/inbox/allow", {"device": item["device"], "folder": item["name"]}), 204)
    return sorted(item["name"] for item in items)


def document(name: str, content: str) -> bytes:
    return f"<{name} {DECLARATIONS}>{content}</{name}>".encode()


def resources_in(response: Response) -> dict[str, Properties]:
    """The properties in a multistatus response, by decoded href."""
    prefixes = {f"{{{uri}": prefix for prefix, uri in NAMESPACES.items()}

    def name(element: ElementTree.Element) -> str:
        uri, _, local = element.tag.rpartition("}")
        return f"{prefixes.get(uri, uri)}:{local}"

    return {
        urllib.parse.unquote(resource.findtext("d:href", "", NAMESPACES)): {
            name(found): found
            for group in resource.iterfind("d:propstat", NAMESPACES)
            if " 200 " in group.findtext("d:status", "", NAMESPACES)
            for found in group.iterfind("d:prop/*", NAMESPACES)
        }
        for resource in ElementTree.fromstring(expect(response, 207).body).iterfind("d:response", NAMESPACES)
    }


class Dav:
    """Sends an app password with each request. Underscores in header names become dashes."""

    timeout = DEADLINE_SECONDS

    def __init__(self, url: str, login: str, password: str, root: str = "/dav") -> None:
        self.url, self.login, self.password, self.root = url.rstrip("/"), login, password, root

    @classmethod
    def of(cls, browser: Browser, **terms: object) -> "Dav":
        """With a new app password of the browser's user."""
        return cls(browser.url, browser.query("/session")["login"], app_password(browser, **terms))

    def at(self, root: str) -> "Dav":
        return Dav(self.url, self.login, self.password, root)

    def as_nextcloud(self) -> "Dav":
        return self.at(f"/remote.php/dav/files/{self.login}")

    def address(self, path: str) -> str:
        """The URL of a path of the drive."""
        return self.url + urllib.parse.quote(self.root + path)

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(urllib.parse.urlsplit(self.url).netloc, timeout=self.timeout)

    def headers(self, **more: str) -> dict[str, str]:
        secret = base64.b64encode(f"{self.login}:{self.password}".encode()).decode()
        headers = {"authorization": f"Basic {secret}", **more}
        return {name.strip("_").replace("_", "-"): value for name, value in headers.items() if value}

    def send(self, method: str, target: str, body: Body = None, **headers: str) -> Response:
        """`target` is an encoded path below the site. An empty header is left out."""
        with contextlib.closing(self.connect()) as connection:
            connection.request(method, urllib.parse.urlsplit(self.url).path + target, body, self.headers(**headers))
            return Response.read(connection.getresponse())

    def __call__(self, method: str, path: str, body: Body = None, **headers: str) -> Response:
        """`path` is a plain path below the root."""
        return self.send(method, urllib.parse.quote(self.root + path), body, **headers)

    def move(self, source: str, target: str, method: str = "MOVE", **headers: str) -> Response:
        return self(method, source, None, destination=self.address(target), **headers)

    def find(self, path: str, *names: str, depth: int = 0) -> dict[str, Properties]:
        """The named properties, or else all, by path below the root."""
        body = document("d:propfind", "<d:prop>" + "".join(f"<{name}/>" for name in names) + "</d:prop>")
        found = resources_in(self("PROPFIND", path, body if names else None, depth=str(depth)))
        top = urllib.parse.urlsplit(self.url).path + self.root
        return {href.removeprefix(top).rstrip("/") or "/": properties for href, properties in found.items()}

    def value(self, path: str, name: str) -> str:
        (properties,) = self.find(path, name).values()
        return properties[name].text or ""

    def names(self, path: str) -> list[str]:
        return [found.rsplit("/", 1)[1] for found in list(self.find(path, "d:resourcetype", depth=1))[1:]]

    def patch(self, path: str, instructions: str, **headers: str) -> Response:
        return self("PROPPATCH", path, document("d:propertyupdate", instructions), **headers)

    def ask_lock(self, path: str, scope: str = "exclusive", **headers: str) -> Response:
        wish = f"<d:lockscope><d:{scope}/></d:lockscope><d:locktype><d:write/></d:locktype>"
        return self("LOCK", path, document("d:lockinfo", wish), **headers)

    def lock(self, path: str, **headers: str) -> str:
        """Takes a lock, and returns its token in angle brackets."""
        response = self.ask_lock(path, **headers)
        assert response.status in (200, 201), response
        return str(response.headers["lock-token"])


class DesktopApp(Dav):
    """Sends single requests as Nextcloud's desktop app."""

    def headers(self, **more: str) -> dict[str, str]:
        return super().headers(user_agent="Mozilla/5.0 (Linux) mirall/3.7.3", **more)


def litmus(sandbox: Sandbox, dav: Dav) -> tuple[int, int]:
    """Runs WebDAV's compliance suite, and returns the number of its tests that ran and that passed."""
    output = sandbox.program("litmus").attempt("--keep-going", dav.address("/"), dav.login, dav.password).output
    print(output)
    counts = re.findall(r"of (\d+) tests run: (\d+) passed", output)
    return sum(int(run) for run, _ in counts), sum(int(passed) for _, passed in counts)


class NextcloudClient:
    """Nextcloud's own sync engine, with the folder WORK/NAME."""

    def __init__(self, sandbox: Sandbox, dav: Dav, name: str, remote: str = "/") -> None:
        self.dav, self.folder = dav, sandbox.directory / name
        # Unless one file stays as it is, the client asks before any deletion, and then waits for ever.
        write(self.folder / PROGRAMS_DIR / name, "untouched")
        # After an error it skips a file for up to a day, and for at least 25 seconds.
        program = sandbox.program("nextcloudcmd", "--non-interactive", "--path", remote)
        self._program = program.with_env(OWNCLOUD_BLACKLIST_TIME_MAX=25)

    def sync(self) -> Result:
        return self._program.attempt("-u", self.dav.login, "-p", self.dav.password, self.folder, self.dav.url)

    def retry(self) -> Result:
        """As "Retry all uploads" does. Otherwise the time since an error decides what is sent."""
        for journal in self.folder.glob(".sync_*.db"):
            with contextlib.closing(sqlite3.connect(journal)) as database, database:
                database.execute("DELETE FROM blacklist")
        return self.sync()

    def join(self, owner: Browser) -> None:
        """Syncs, with the owner's leave for the shared folders that it writes into."""
        while not (result := self.retry()):
            assert allow_apps(owner), result
