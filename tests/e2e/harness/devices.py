"""Devices that sync a folder."""

import contextlib
import signal
from collections.abc import Iterator
from typing import Any

from harness.cluster import Cluster
from harness.programs import Argument, Process, Program, Result
from harness.waiting import eventually


class Device:
    """One sign-in with the folder WORK/NAME and a daemon of its own."""

    def __init__(self, cloudsync: Program, name: str) -> None:
        self.name = name
        # Replace it before `launch`, to set variables or to run on another host.
        self.cloudsync = cloudsync
        self.folder = cloudsync.sandbox.directory / name
        self._daemon: Process | None = None

    @classmethod
    def join(cls, cluster: Cluster, login: str, name: str) -> "Device":
        """Signs a new device in to an existing account."""
        return cls(cluster.sign_in(login, name), name)

    @property
    def sync(self) -> Program:
        """`cloudsync sync` on this device."""
        return self.cloudsync.with_options("sync")

    @property
    def daemon(self) -> Process:
        if self._daemon is None:
            raise RuntimeError("call `launch` first")
        return self._daemon

    def launch(self, *arguments: Argument) -> Process:
        """Starts `sync daemon`, or `sync` with these arguments, and waits until it answers."""
        daemon = self._daemon = self.sync.spawn(*(arguments or ("daemon",)))
        eventually(lambda: not daemon.is_running or self.sync("status"))
        assert daemon.is_running, daemon.output
        return daemon

    def quit(self) -> bool:
        """Stops the daemon, which must exit cleanly."""
        assert self.daemon.stop(signal.SIGTERM) == 0, self.daemon.output[-4000:]
        return True

    def settle(self) -> bool:
        """Waits until the daemon has nothing left to do; fails if it has a problem."""
        return self._catch_up("status", "--wait")

    def once(self, *options: Argument) -> bool:
        """Syncs the folder with /box; fails if it has a problem."""
        return self._catch_up("--once", self.folder, "/box", *options)

    def try_sync(self, *arguments: Argument) -> int:
        """Runs `--once` or `status --wait`, and returns its `transfer_code`."""
        return transfer_code(self.cloudsync.attempt("-o", "json", "sync", *arguments))

    def _catch_up(self, *arguments: Argument) -> bool:
        result = self.cloudsync.attempt("-o", "json", "sync", *arguments)
        assert transfer_code(result) == 0, repr(result)
        return True

    def problems(self) -> dict[str, str]:
        """Syncs the folder, which must have problems, and returns their messages by path."""
        result = self.cloudsync.attempt("-o", "json", "sync", "--once", self.folder)
        assert result.code == 1, repr(result)
        return {problem["path"]: problem["message"] for problem in result.json()["folders"][0]["problems"]}

    def guard(self) -> str:
        """The description of the guard that has stopped the daemon."""
        status = self.cloudsync.attempt("-o", "json", "sync", "status", "--wait")
        assert status.code == 4, repr(status)
        return str(status.json()["folders"][0]["guard"])

    def status(self) -> Any:
        """The status of the first folder."""
        return self.cloudsync.json("sync", "status")["folders"][0]

    def conflicts(self) -> Any:
        return self.cloudsync.json("sync", "conflicts")


def transfer_code(result: Result) -> int:
    """A sync's exit code apart from conflicts, work that it has set aside, and alarms that hold nothing back."""
    folders = result.json()["folders"] if result.stdout else []
    if any(folder.get("alarms") or folder.get("open_conflicts") for folder in folders):
        needs_answer = any(folder["alarms"] or folder["guard"] for folder in folders)
        assert result.code == (4 if needs_answer else 1), f"the real exit code counts them: {result!r}"
    elif any(folder.get("unsent_count") for folder in folders):
        assert result.code in (1, 4), f"the real exit code counts it: {result!r}"
    else:
        return result.code

    def code(folder: Any) -> int:
        if folder["guard"] or (folder["alarms"] and folder["pending"]):
            return 4
        unsent_count = folder.get("unsent_count", 0)
        at_rest = "attention" if folder["alarms"] or unsent_count else "synced"
        is_left = folder["error"] or folder["pending"] or folder["problem_count"] > unsent_count
        return int(bool(folder["state"] != at_rest or is_left))

    return max(map(code, folders))


def losing_side(conflict: Any) -> list[Argument]:
    """The arguments with which `cat` and `get` read the edit that lost."""
    return ["--version", conflict["mine"]["version"], conflict["mine"]["path"]]


def settle(*devices: Device) -> bool:
    """Syncs the devices one after the other."""
    return all(device.settle() for device in devices)


def agree(one: Device, other: Device) -> Result:
    """Syncs two devices with each other; fails unless their folders are then equal."""
    settle(one, other, one)
    return one.cloudsync.sandbox.run("diff", "-r", "--no-dereference", "-x", ".cloudsync", one.folder, other.folder)


@contextlib.contextmanager
def diverging(first: Device, second: Device) -> Iterator[None]:
    """Pauses `second` for the block, so that the changes of `first` reach the cluster before its own."""
    second.sync("pause")
    yield
    first.settle()
    second.sync("resume")
    second.settle()


def new_pair(cluster: Cluster) -> tuple[Device, Device]:
    """Starts a cluster, and signs in ann's devices a and b."""
    cluster.up()
    cluster.create_account("ann")
    return Device.join(cluster, "ann", "a"), Device.join(cluster, "ann", "b")


def exchange(*devices: Device) -> bool:
    """Syncs the devices one after the other with /box. They need no daemon."""
    return all(device.once() for device in devices)


def synced_pair(cluster: Cluster) -> tuple[Device, Device]:
    """Starts a cluster, and the daemons of ann's devices a and b on the empty folder /box."""
    a, b = new_pair(cluster)
    for device in (a, b):
        device.once()
        device.launch()
    return a, b
