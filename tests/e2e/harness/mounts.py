"""Mounted file systems: `cloudsync mount`, and small disks. They are unmounted when the test ends."""

import signal
from pathlib import Path
from typing import Any

import pytest

from harness.programs import Argument, Process, Program, Sandbox
from harness.waiting import eventually

# The fields of a status that make `mount status` fail.
NEEDS_USER = ("refused", "set_aside", "is_denied", "held", "alarms", "cluster_restored")


class Mount:
    """`cloudsync mount` at WORK/NAME, with its state in WORK/NAME.state. Nothing runs until `start`."""

    def __init__(self, cloudsync: Program, name: str) -> None:
        self.cloudsync = cloudsync
        self.path = cloudsync.sandbox.directory / name
        self.state = cloudsync.sandbox.directory / f"{name}.state"
        self._process: Process | None = None

    @property
    def process(self) -> Process:
        """The process that `start` started last."""
        if self._process is None:
            raise RuntimeError("call `start` first")
        return self._process

    def start(self, *arguments: Argument) -> "Mount":
        """Waits until it is mounted. Skips the test if this machine has no FUSE."""
        sandbox = self.cloudsync.sandbox
        sandbox.cleanup.callback(self._detach)
        mount = self.cloudsync.with_options("-o", "json", "--timeout", 5, "mount", "--state", self.state, self.path)
        process = self._process = mount.spawn(*arguments)
        eventually(lambda: not process.is_running or "mounted" in process.out.read_text())
        if "FUSE is unavailable" in process.output:
            pytest.skip("FUSE is unavailable here")
        assert process.is_running, process.output
        return self

    def stop(self, number: int = signal.SIGTERM) -> int:
        return self.process.stop(number)

    def status(self, *arguments: Argument) -> Any:
        """What `cloudsync mount status` reports for it, whether or not it is running."""
        result = self.cloudsync.attempt("-o", "json", "mount", "status", "--state", self.state, *arguments)
        [status] = result.json()["mounts"]
        needs_user = any(status[name] for name in NEEDS_USER)
        assert bool(result) == bool(arguments or not needs_user), f"the exit code agrees: {result!r}"
        return status

    def _detach(self) -> None:
        if f" {self.path} " in Path("/proc/self/mounts").read_text():
            self.cloudsync.sandbox.program("fusermount3").attempt("-uz", self.path)


def mount_small_disk(sandbox: Sandbox, path: Path, size: str) -> Path:
    """Mounts an empty file system of a size such as "20m". Skips the test if that is not allowed."""
    path.mkdir(parents=True, exist_ok=True)
    mounted = sandbox.program("mount").attempt("-t", "tmpfs", "-o", f"size={size}", "tmpfs", path)
    if not mounted:
        pytest.skip(f"no tmpfs can be mounted here: {mounted.output}")
    sandbox.cleanup.callback(sandbox.run, "umount", "--lazy", path)
    return path
