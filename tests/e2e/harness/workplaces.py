"""Computers on which programs work in /box, through a synced folder or a mount. They need a private network."""

import contextlib
import signal
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import network
from harness.cluster import Cluster
from harness.devices import Device
from harness.mounts import Mount
from harness.programs import Program
from harness.random_user import snapshot
from harness.waiting import eventually

REMOTE = "/box"


class Workplace:
    """One device, on a host of its own."""

    folder: Path

    def __init__(self, cloudsync: Program, name: str, number: int) -> None:
        self.name, self.cloudsync = name, cloudsync
        self.host = network.Host(cloudsync.sandbox, name)
        self.host.share_loopback(number)

    def start(self) -> None:
        raise NotImplementedError

    def stop(self, number: int = signal.SIGTERM) -> None:
        raise NotImplementedError

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def status(self) -> Any:
        raise NotImplementedError

    def text(self) -> str:
        """The status as a person reads it."""
        raise NotImplementedError

    def settle(self) -> bool:
        """Exchanges all changes so far, and says whether it is synced then."""
        raise NotImplementedError

    @contextlib.contextmanager
    def offline(self) -> Iterator[None]:
        """Cuts the link for the block. A restart then spares the wait for the next attempt to connect."""
        self.host.cut()
        yield
        self.kill()
        self.host.reconnect()
        self.start()


class SyncedPlace(Workplace):
    def __init__(self, cloudsync: Program, name: str, number: int) -> None:
        super().__init__(cloudsync, name, number)
        self.device = Device(self.host.runs(cloudsync), name)
        self.folder = self.device.folder
        self.device.once()

    def start(self) -> None:
        self.device.launch("daemon", "--timeout", 5, "--page", "off", "--no-tray")

    def stop(self, number: int = signal.SIGTERM) -> None:
        self.device.daemon.stop(number)

    def status(self) -> Any:
        return self.device.status()

    def text(self) -> str:
        return self.device.sync("status").text

    def settle(self) -> bool:
        return self.device.try_sync("status", "--wait") == 0


class MountedPlace(Workplace):
    def __init__(self, cloudsync: Program, name: str, number: int) -> None:
        super().__init__(cloudsync, name, number)
        self.mount = Mount(self.host.runs(cloudsync), name)
        self.folder = self.mount.path

    def start(self) -> None:
        self.mount.start(REMOTE, "--pin", REMOTE)

    def stop(self, number: int = signal.SIGTERM) -> None:
        self.mount.stop(number)

    def status(self) -> Any:
        return self.mount.status()

    def text(self) -> str:
        return self.cloudsync.attempt("mount", "status", "--state", self.mount.state).text

    def settle(self) -> bool:
        """It has caught up once it shows a new text in /box/clock, since it applies the journal in order."""
        eventually(self._has_sent)
        now = uuid.uuid4().hex
        self.cloudsync("put", "-", f"{REMOTE}/clock", stdin=now)
        eventually(lambda: (self.folder / "clock").read_text() == now)
        # A ref stays as it is for a moment after Git has written the index.
        eventually(lambda: self._is_git_running() or not any("/.git/" in path for path in self.status()["outdated"]))
        # That fills the cache, for work offline.
        eventually(lambda: snapshot(self.folder))
        return bool(self.cloudsync.attempt("mount", "status", "--state", self.mount.state, "--strict"))

    def _is_git_running(self) -> bool:
        return any(path.name in ("index.lock", "rebase-merge", "MERGE_HEAD") for path in self.folder.glob("*/.git/*"))

    def _has_sent(self) -> bool:
        """What has a `detail` waits for a program, and may hold the rest back."""
        details = [change["detail"] for change in self.status()["changes"] if change["reason"] == "waiting"]
        return not details or any(details)


def start_places(cluster: Cluster, *kinds: str, login: str = "ann") -> list[Workplace]:
    """Signs in the devices a, b and so on, each of the kind "sync" or "mount", and starts them."""
    places: list[Workplace] = []
    for number, (name, kind) in enumerate(zip("abc", kinds, strict=False)):
        cloudsync = cluster.sign_in(login, name)
        cloudsync("mkdir", "-p", REMOTE)
        places.append({"sync": SyncedPlace, "mount": MountedPlace}[kind](cloudsync, name, number))
        places[-1].start()
    return places


def exchange(*places: Workplace) -> bool:
    """Waits until all have each other's changes, and are synced."""
    return eventually(lambda: [place.settle() for place in places * 2][len(places) :] == [True] * len(places))
