"""One machine: its address, file system, clock and process."""

import contextlib
import signal
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path

from chaos.world.network import CLIENTS
from chaos.world.site import Site
from harness import Cluster, Process, Program
from harness.machines import Machine
from harness.network import free_port
from harness.waiting import DEADLINE_SECONDS


class Node(Machine):
    def __init__(self, site: Site, cluster: Cluster, name: str, disks: int, settings: Mapping[str, object]) -> None:
        self.name, self._site = name, site
        self.region, self.zone = str(settings.get("region", "")), str(settings["zone"])
        self.is_meta = settings["roles"] != ["block"]
        self.host = site.free_hosts.pop(0)
        address = site.network.address(self.host) if site.network else f"127.77.{self.host}.1"
        port, front = (7400, 7480) if site.network else (free_port(), free_port())
        self.native, self.s3, self.web = (f"{address}:{each}" for each in (port, front, front + 1))
        self.root = cluster.work / f"{name}.volume"
        self.volume = site.new_volume(self.root)
        data, paths = self.root / "data", [self.root / f"disk{number + 1}" for number in range(disks)]
        listeners = {"native": self.native, "control": f"{address}:{port + 1}", "s3.listen": self.s3}
        # The workloads speak plain HTTP, which another host may do only as a named proxy.
        clients = [site.network.address(CLIENTS)] if site.network else []
        settings = {"web.proxies": clients, "s3.proxies": clients, **settings}
        super().__init__(
            cluster, name, 0, {"data": data, "disks": paths, "web.listen": self.web, **listeners, **settings}
        )
        self.data, self.disks = data, paths
        self.rules, self.clock = self.directory / "rules", self.directory / "clock"
        self.rules.touch()
        self.clock.write_text("+0")
        self.has_own_clock = False
        # The cluster's number for it, once it has joined.
        self.id = 0
        # None while it is meant to be off.
        self.process: Process | None = None
        self.deaths: list[str] = []
        self.install(cluster.cloudsync)

    def install(self, cloudsync: Program) -> None:
        """It applies from the next start."""
        self.cloudsync = self._site.network.on(self.host, cloudsync) if self._site.network else cloudsync

    def start(self) -> Process:
        # All nodes share the machine's cores.
        program = self.cloudsync.with_env(CLOUDSYNC_DISK_FAULTS=self.rules, TOKIO_WORKER_THREADS=1)
        program = self._site.with_clock(program, self.clock) if self.has_own_clock else program
        self.process = self._site.spawn(self.name, program.with_options("node", "--config", self.config))
        return self.process

    def send(self, number: int) -> None:
        if self.process:
            self.process.send(number)

    def has_died(self) -> bool:
        """Whether its process has ever ended without being told to."""
        if (process := self.process) and not process.is_running and process is self.process:
            self.process = None
            self.deaths.append(
                f"{self.name} exited with {process.wait()}: {' / '.join(process.output.splitlines()[-3:])}"
            )
        return bool(self.deaths)

    def stop(self, number: int = signal.SIGTERM) -> int:
        self.has_died()
        process, self.process = self.process, None
        if not process:
            return 0
        process.send(number)
        try:
            return process.child.wait(DEADLINE_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self.name} does not stop") from None

    @contextlib.contextmanager
    def stopped(self, number: int = signal.SIGTERM) -> Iterator[None]:
        self.stop(number)
        try:
            yield
        finally:
            self.start()


@contextlib.contextmanager
def rewritten(file: Path, text: str) -> Iterator[None]:
    """Replaces a node's `rules` or `clock` for a while."""
    before, draft = file.read_text(), file.with_suffix(".new")
    draft.write_text(text)
    draft.replace(file)
    try:
        yield
    finally:
        draft.write_text(before)
        draft.replace(file)
