"""Two users' sync daemons in the shared folder. Each user saves, moves and deletes files of their own."""

import signal
from functools import partial
from pathlib import Path
from random import Random

from chaos.checks import ABSENT
from chaos.workloads.base import FOLDER, Workload, digest, new_content
from harness import Process, Program
from harness.devices import Device, transfer_code

# The exit code of a sync that waits for its user.
GUARDED = 4


def value_of(file: Path) -> str:
    return digest(file.read_bytes()) if file.exists() else ABSENT


def catching_up(device: Device) -> Program:
    return device.cloudsync.under("timeout", 60).with_options("-o", "json", "sync", "status", "--wait")


class Sync(Workload):
    name = "sync"

    def prepare(self) -> None:
        logins = {"ann-laptop": "ann", "eve-laptop": "eve"}
        self._devices = [Device.join(self.fleet.cluster, login, name) for name, login in logins.items()]
        self._keys: set[str] = set()
        self._daemons: list[Process] = []
        self.team.browser("ann", self.fleet.nodes[0]).mkdir(f"{FOLDER}/synced")
        for device in self._devices:
            device.sync("--once", device.folder, f"{FOLDER}/synced")
            self._daemons.append(self._launch(device))

    def act(self, client: int, random: Random) -> None:
        device = self._devices[client]
        key, other = (f"{random.randrange(3)}/{client}-{random.randrange(10)}" for _ in range(2))
        file, target, choice = device.folder / key, device.folder / other, random.random()
        self._keys |= {key, other}
        for path in (file, target):
            path.parent.mkdir(exist_ok=True)
        if choice < 0.02:
            self._check_running(client)
            self._daemons[client].stop(signal.SIGKILL)
            self._daemons[client] = self._launch(device)
        elif choice < 0.7 or key == other or not file.exists():
            content = new_content(random)
            self.record("write", key, device.name, partial(file.write_bytes, content), digest(content))
        else:
            # What moves must be what its user last saved.
            moved = self.record("read", key, device.name, partial(value_of, file)).value
            if choice < 0.85:
                self.record("write", other, device.name, partial(file.replace, target), moved)
            self.record("write", key, device.name, partial(file.unlink, missing_ok=True), ABSENT)

    def survey(self) -> None:
        for client, device in [*enumerate(self._devices)] * 2:
            self._check_running(client)
            self._settle(device)
        for device in self._devices:
            found = {str(file.relative_to(device.folder)) for file in device.folder.glob("[0-9]/*")}
            for key in sorted(self._keys | found):
                self.record("survey", key, device.name, partial(value_of, device.folder / key))

    def after_restore(self) -> None:
        for device in self._devices:
            if transfer_code(catching_up(device).attempt()) == GUARDED:
                device.sync("resume", "--restore", device.folder)
            self._settle(device)

    def _settle(self, device: Device) -> None:
        self.fleet.insist(catching_up(device), passes=lambda result: transfer_code(result) == 0)

    def _launch(self, device: Device) -> Process:
        return self.fleet.site.spawn(device.name, device.sync.with_options("daemon"))

    def _check_running(self, client: int) -> None:
        daemon = self._daemons[client]
        assert daemon.is_running, f"a sync daemon has exited: {daemon.output[-500:]}"
