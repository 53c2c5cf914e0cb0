"""Real directories on loopback, OpenLDAP and Samba's Active Directory, and the people who come from them."""

# mypy: disable-error-code="import-untyped"

import base64
import json
import os
import shutil
import uuid
from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from botocore.exceptions import ClientError

from harness.certificates import issue_certificate
from harness.cluster import Account, Cluster
from harness.dav import Dav
from harness.devices import Device
from harness.network import free_port
from harness.programs import Process, Program, Sandbox
from harness.s3 import Client, announced_gateway, new_bucket
from harness.trees import write
from harness.waiting import eventually
from harness.web_api import Browser, expect

BASE = "dc=example,dc=test"
# It is complex enough for Active Directory.
PASSWORD = "Directory horse 7"

Values = str | bytes | list[str]


def ldif(dn: str, *lines: tuple[str, Values]) -> str:
    """One record of changes or of a new entry."""

    def line(name: str, value: str | bytes) -> str:
        if name in ("changetype", "add", "delete", "replace", "deleteoldrdn"):
            return f"{name}: {value!s}\n"
        return f"{name}:: {base64.b64encode(value.encode() if isinstance(value, str) else value).decode()}\n"

    pairs = [(name, each) for name, value in lines for each in (value if isinstance(value, list) else [value])]
    return "".join(line(name, value) for name, value in [("dn", dn), *pairs]) + "\n"


def escaped(name: str) -> str:
    """A value as a part of a distinguished name."""
    return "".join(f"\\{ord(letter):02x}" if letter in ',+"\\<>;=#' else letter for letter in name)


def server_program(sandbox: Sandbox, name: str) -> Program:
    path = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")
    assert path, f"{name} is missing: run `tools/setup.sh release`"
    return sandbox.program(path)


class Directory(ABC):
    """People start in the unit `staff`, and can move to `abroad`."""

    url: str
    reader: str
    server: Process

    def __init__(self, sandbox: Sandbox, administrator: str) -> None:
        self.sandbox = sandbox
        self.settings: dict[str, str | int] = {"server": self.url, "base": BASE, "bind_dn": self.reader}
        self.settings["password_file"] = str(write(sandbox.directory / "ldap-password", PASSWORD + "\n"))
        self._bind = ("-x", "-H", self.url, "-D", administrator, "-w", PASSWORD)
        # The distinguished names of people and groups, by the names that tests know them by.
        self.places: dict[str, str] = {}

    def start(self) -> None:
        self.server = self._spawn()
        eventually(lambda: not self.server.is_running or self._tool("ldapmodify").attempt())
        assert self.server.is_running, self.server.output

    def feed(self, cluster: Cluster, *options: str, **settings: str | int) -> None:
        """Starts the cluster. Unless `period` is given, it reads the directory at its start and when told to."""
        table = {"period": 86_400, **self.settings, **settings}
        lines = "".join(f"{key} = {json.dumps(value)}\n" for key, value in table.items())
        cluster.up("--config", write(cluster.work / "ldap.toml", f"[ldap]\n{lines}"), *options)

    def apply(self, records: str) -> None:
        self._tool("ldapmodify")("-a", stdin=records)

    def add_people(self, *names: str, **attributes: Values) -> None:
        self.apply("".join(self.person(name, **attributes) for name in names))

    def add_group(self, name: str, *members: str) -> None:
        self.apply(self.group(name, members))

    def change(self, name: str, verb: str, attribute: str, value: Values) -> None:
        self.apply(ldif(self.places[name], ("changetype", "modify"), (verb, attribute), (attribute, value)))

    def add_member(self, group: str, member: str) -> None:
        self.change(group, "add", "member", self.places[member])

    def remove_member(self, group: str, member: str) -> None:
        self.change(group, "delete", "member", self.places[member])

    def delete(self, *names: str) -> None:
        self.apply("".join(ldif(self.places.pop(name), ("changetype", "delete")) for name in names))

    def move(self, name: str, unit: str = "staff", new_name: str | None = None) -> None:
        old = self.places.pop(name)
        first, parent = f"{old.split('=')[0]}={escaped(new_name or name)}", f"ou={unit},{BASE}"
        moved = ("newrdn", first), ("deleteoldrdn", "1"), ("newsuperior", parent)
        self.apply(ldif(old, ("changetype", "modrdn"), *moved))
        self.places[new_name or name] = f"{first},{parent}"

    def rename(self, name: str, new_name: str) -> None:
        self.move(name, new_name=new_name)

    def members(self, group: str) -> str:
        """The group's entry as text, in lower case. OpenLDAP follows a member's move only after it has answered."""
        found = self._tool("ldapsearch")("-o", "ldif-wrap=no", "-s", "base", "-b", self.places[group], "member")
        return found.text.lower()

    def _tool(self, name: str) -> Program:
        # These tools would look for the machine's own name in a certificate for localhost.
        return self.sandbox.program(name, *self._bind).with_env(LDAPTLS_REQCERT="never")

    def _entry(self, attribute: str, name: str, **attributes: Values) -> str:
        self.places[name] = f"{attribute}={escaped(name)},ou=staff,{BASE}"
        return ldif(self.places[name], *(attributes | {attribute: name}).items())

    @staticmethod
    def _units() -> str:
        units = ("staff", "abroad")
        return "".join(ldif(f"ou={unit},{BASE}", ("objectClass", "organizationalUnit"), ("ou", unit)) for unit in units)

    @abstractmethod
    def person(self, name: str, **attributes: Values) -> str:
        """The record that adds a person, with the address NAME@example.test."""

    @abstractmethod
    def group(self, name: str, members: Iterable[str]) -> str:
        """The record that adds a group."""

    @abstractmethod
    def disable(self, name: str) -> None: ...

    @abstractmethod
    def _spawn(self) -> Process: ...


class OpenLdap(Directory):
    """Like Microsoft's server, it takes a name with an empty password for an anonymous bind."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.url, self.reader = f"ldap://127.0.0.1:{free_port()}", f"cn=reader,{BASE}"
        super().__init__(sandbox, f"cn=admin,{BASE}")
        self.config = sandbox.directory / "slapd.conf"
        (sandbox.directory / "slapd").mkdir()
        self.configure()
        top = ldif(BASE, ("objectClass", "domain"), ("dc", "example"))
        reader = ("objectClass", "person"), ("cn", "reader"), ("sn", "reader"), ("userPassword", PASSWORD)
        self.load(top + self._units() + ldif(self.reader, *reader))

    def configure(self, total: str = "unlimited") -> None:
        """Each page has at most 500 entries, and a search `total`. It holds from the next start."""
        schemas = [f"include /etc/ldap/schema/{name}.schema" for name in ("core", "cosine", "inetorgperson")]
        modules = [f"moduleload {name}" for name in ("back_mdb", "refint", "ppolicy")]
        database = ["database mdb", f"suffix {BASE}", f"rootdn cn=admin,{BASE}", f'rootpw "{PASSWORD}"', "dbnosync"]
        database += [f"directory {self.sandbox.directory}/slapd", "maxsize 1000000000", "index entryUUID eq"]
        overlays = ["overlay refint", "refint_attributes member", "overlay ppolicy"]
        limits = ["allow bind_anon_dn", f"sizelimit size.soft=500 size.hard=500 size.prtotal={total}"]
        write(
            self.config, "\n".join([*schemas, "modulepath /usr/lib/ldap", *modules, *limits, *database, *overlays, ""])
        )

    def load(self, records: str) -> None:
        """Adds entries quickly, while the server is stopped."""
        server_program(self.sandbox, "slapadd")("-q", "-f", self.config, stdin=records)

    def person(self, name: str, **attributes: Values) -> str:
        usual: dict[str, Values] = {"cn": name, "sn": name, "userPassword": PASSWORD}
        usual["mail"] = f"{name}@example.test"
        return self._entry("uid", name, objectClass="inetOrgPerson", **(usual | attributes))

    def group(self, name: str, members: Iterable[str]) -> str:
        # The schema allows no empty group.
        places = [self.reader, *(self.places[member] for member in members)]
        return self._entry("cn", name, objectClass="groupOfNames", member=places)

    def disable(self, name: str) -> None:
        self.change(name, "replace", "pwdAccountLockedTime", "000001010000Z")

    def _spawn(self) -> Process:
        return server_program(self.sandbox, "slapd").spawn("-d", "0", "-f", self.config, "-h", self.url)


class ActiveDirectory(Directory):
    """Samba, which serves only LDAP, and only over TLS. Its ports are fixed, so it needs root and a private network."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.url, self.reader = "ldaps://localhost", "Administrator@example.test"
        super().__init__(sandbox, self.reader)
        certificate, self.top = issue_certificate(sandbox), sandbox.directory / "ad"
        self.settings["ca_file"] = str(certificate.authority)
        options = {"server services": "ldap", "interfaces": "lo", "bind interfaces only": "yes"}
        options |= {"tls keyfile": str(certificate.key), "tls certfile": str(certificate.chain), "tls cafile": ""}
        places = ("pid directory", "ncalrpc dir", "winbindd socket directory", "log file")
        options |= {name: str(self.top / name.split()[0]) for name in places}
        provision = server_program(sandbox, "samba-tool").with_options("domain", "provision", "--targetdir", self.top)
        provision(
            *("-s", write(sandbox.directory / "empty.conf", ""), "--realm", "EXAMPLE.TEST", "--domain", "EXAMPLE"),
            *("--host-name", "dc", "--host-ip", "127.0.0.1", "--dns-backend", "NONE", "--adminpass", PASSWORD),
            *(f"--option={name}={value}" for name, value in options.items()),
        )
        self.start()
        self.apply(self._units())

    def person(self, name: str, **attributes: Values) -> str:
        usual: dict[str, Values] = {"sAMAccountName": name, "mail": f"{name}@example.test", "userAccountControl": "512"}
        usual["unicodePwd"] = f'"{PASSWORD}"'.encode("utf-16-le")
        return self._entry("cn", name, objectClass="user", **(usual | attributes))

    def group(self, name: str, members: Iterable[str]) -> str:
        return self._entry("cn", name, objectClass="group", member=[self.places[member] for member in members])

    def disable(self, name: str) -> None:
        self.change(name, "replace", "userAccountControl", "514")

    def rename(self, name: str, new_name: str) -> None:
        self.change(name, "replace", "sAMAccountName", new_name)
        super().rename(name, new_name)

    def _spawn(self) -> Process:
        samba = server_program(self.sandbox, "samba")
        return samba.spawn("-s", self.top / "etc/smb.conf", "-i", "--no-process-group", "-M", "single")


def read_now(cluster: Cluster) -> Any:
    """Has the directory read, and returns how that went."""
    result = cluster.admin.attempt("-o", "json", "admin", "directory", "sync")
    assert result.code in (0, 3), repr(result)
    return result.json()


def applied(cluster: Cluster) -> Any:
    """Like `read_now`, for a read that must be applied."""
    status = read_now(cluster)
    assert status["failure"] is None, status
    return status


def states(cluster: Cluster) -> dict[str, str]:
    """By login, without the account that `up` creates."""
    accounts = cluster.admin.json("admin", "user", "list")
    return {account["login"]: account["state"] for account in accounts if account["login"] != "me"}


def members(cluster: Cluster, group: str) -> list[str]:
    return sorted(member["who"] for member in cluster.admin.json("group", "members", group))


def signed_in(cluster: Cluster, name: str, password: str = PASSWORD) -> Browser:
    browser = Browser(cluster.web)
    expect(browser.open_session(name, password), 200)
    return browser


@dataclass
class Employee:
    """Somebody at work: with a browser, a running sync daemon, WebDAV and S3."""

    web: Browser
    device: Device
    dav: Dav
    s3: Client
    bucket: str

    WAYS = ("web", "WebDAV", "S3", "sync")

    @classmethod
    def start(cls, cluster: Cluster, login: str, password: str = PASSWORD) -> "Employee":
        """`cluster` must have created an account, which tells where to sign in."""
        address = next(iter(cluster.accounts.values())).cluster
        cluster.accounts[login] = Account(login, password, 0, address)
        web, device = signed_in(cluster, login, password), Device.join(cluster, login, f"{login}-laptop")
        write(device.folder / "report.txt", "figures")
        device.once()
        device.launch()
        s3 = announced_gateway(cluster, device.cloudsync).client()
        return cls(web, device, Dav.of(web), s3, new_bucket(s3))

    def open_ways(self) -> tuple[str, ...]:
        """Those through which a new file is stored now."""
        name = uuid.uuid4().hex
        works = [self.web.put(f"/{name}", b"web").status == 200, self.dav("PUT", f"/{name}.dav", b"dav").status == 201]
        try:
            works.append(bool(self.s3.put_object(Bucket=self.bucket, Key=name, Body=b"s3")))
        except ClientError:
            works.append(False)
        write(self.device.folder / name, "sync")
        works.append(bool(self.device.sync.attempt("status", "--wait")))
        return tuple(way for way, is_open in zip(self.WAYS, works, strict=True) if is_open)
