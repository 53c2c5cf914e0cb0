"""One small driver for each way in which a person reaches a file, so that a promise is tested once for all of them."""

import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

from harness.cluster import Cluster
from harness.dav import Dav
from harness.devices import Device
from harness.editor import Closed, Editor
from harness.mounts import Mount
from harness.s3 import announced_gateway, read
from harness.twins import Person, link
from harness.waiting import eventually
from harness.web_api import Browser, expect


@dataclass
class Place:
    """A folder bucket that a person has at /NAME."""

    cluster: Cluster
    person: Person
    name: str
    # The most that the credential of a way allows.
    role: str | None = None

    def credentials(self) -> Person:
        if self.role is None:
            return self.person
        token = self.person.web.post("/tokens", {"name": self.name, "role": self.role}).json()["token"]
        self.person.cli("token", "create", self.name, "--role", self.role, "--out", f"{self.name}.cred")
        return Person(Browser(self.person.web.url, Authorization=f"Bearer {token}"), self.cluster.acting_as(self.name))


class Way(ABC):
    crate: str

    def __init__(self, place: Place) -> None:
        self.place, self.top, self.user = place, f"/{place.name}", place.credentials()

    @abstractmethod
    def save(self, name: str, content: bytes) -> bool:
        """Whether the user is told that the file has it."""

    @abstractmethod
    def read(self, name: str) -> bytes: ...


class Commands(Way):
    crate = "desktop/commands"

    def save(self, name: str, content: bytes) -> bool:
        return bool(self.user.cli.attempt("put", "-", f"{self.top}/{name}", stdin=content))

    def read(self, name: str) -> bytes:
        return self.user.cli("cat", f"{self.top}/{name}").text.encode()


class Web(Way):
    crate = "server/api"

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.browser, self.address = self.user.web, f"/content?path={self.top}/"

    def save(self, name: str, content: bytes) -> bool:
        return self.browser.request("PUT", self.address + quote(name), content).status == 200

    def read(self, name: str) -> bytes:
        return expect(self.browser.request("GET", self.address + quote(name)), 200).body


class Link(Web):
    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.browser, self.address = (
            Browser(self.browser.url),
            f"{link(place.person, self.top, place.role or 'editor')}/content?path=/",
        )


class Live(Way):
    crate = "server/collab"

    def save(self, name: str, content: bytes) -> bool:
        entry = self.user.ask("/entry", path=f"{self.top}/{name}")
        try:
            editor = Editor(self.user.web, "1" if isinstance(entry, str) else entry["id"]).connect()
        except Closed:
            return False
        if not editor.status["can_edit"]:
            return False
        editor.type(content.decode(), 0, len(editor.content)).save()
        return bool(
            editor.wait_until(lambda: editor.status["is_in_file"] or editor.status["problem"]).status["is_in_file"]
        )

    def read(self, name: str) -> bytes:
        return Editor.open(self.user.web, f"{self.top}/{name}").text.encode()


class WebDav(Way):
    crate = "server/dav"

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.dav = Dav.of(place.person.web, role=place.role)

    def save(self, name: str, content: bytes) -> bool:
        return self.dav("PUT", f"{self.top}/{name}", content).status in (201, 204)

    def read(self, name: str) -> bytes:
        return expect(self.dav("GET", f"{self.top}/{name}"), 200).body

    def rearrange(self, moves: list[tuple[str, str | None]]) -> bool:
        """Renames or deletes files in quick succession."""
        answers = (
            self.dav.move(f"{self.top}/{old}", f"{self.top}/{new}") if new else self.dav("DELETE", f"{self.top}/{old}")
            for old, new in moves
        )
        return all(answer.status in (201, 204) for answer in answers)


class Nextcloud(WebDav):
    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.dav = self.dav.as_nextcloud()


class S3(Way):
    crate = "server/gateway"

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        options = ("--role", place.role) if place.role else ()
        self.s3 = announced_gateway(place.cluster, place.person.cli, *options).client()

    def save(self, name: str, content: bytes) -> bool:
        try:
            return bool(self.s3.put_object(Bucket=self.place.name, Key=name, Body=content))
        except self.s3.exceptions.ClientError:
            return False

    def read(self, name: str) -> bytes:
        return read(self.s3, self.place.name, name)


class OnDisk(Way):
    folder: Path

    @abstractmethod
    def settle(self) -> bool: ...

    def save(self, name: str, content: bytes) -> bool:
        try:
            (self.folder / name).write_bytes(content)
        except OSError:
            return False
        return self.settle()

    def read(self, name: str) -> bytes:
        return (self.folder / name).read_bytes()

    def rearrange(self, moves: list[tuple[str, str | None]]) -> bool:
        for old, new in moves:
            if new:
                (self.folder / old).rename(self.folder / new)
            else:
                (self.folder / old).unlink()
        return self.settle()


class Sync(OnDisk):
    crate = "desktop/sync"

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.device = Device(self.user.cli, uuid.uuid4().hex[:8])
        self.folder = self.device.folder
        self.device.sync("--once", self.folder, self.top)

    def settle(self) -> bool:
        return self.device.try_sync("--once", self.folder, self.top) == 0


class Mounted(OnDisk):
    crate = "desktop/mount"

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self.mount = Mount(self.user.cli, uuid.uuid4().hex[:8]).start(self.top)
        self.folder = self.mount.path

    def settle(self) -> bool:
        eventually(lambda: not self.mount.status()["waiting"])
        status = self.mount.status()
        return not (status["pending"] or status["set_aside"])


WAYS: list[Callable[[Place], Way]] = [Commands, Web, Link, Live, WebDav, Nextcloud, S3, Sync, Mounted]
