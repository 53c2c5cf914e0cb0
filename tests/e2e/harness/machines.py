"""Nodes that are set up by hand, as the manual says."""

import json
import signal
from collections.abc import Mapping
from pathlib import Path

from harness.cluster import Cluster
from harness.network import free_port
from harness.programs import Process, Program, Result


class Machine:
    """WORK/NAME holds its configuration, `data`, and `disk1`, `disk2`, …. Settings may have dotted keys."""

    def __init__(self, cluster: Cluster, name: str, disks: int, settings: Mapping[str, object]) -> None:
        self.cluster = cluster
        # Replace it to run another build.
        self.cloudsync: Program = cluster.cloudsync
        self.directory = cluster.work / name
        self.config, self.data = self.directory / "node.toml", self.directory / "data"
        self.disks: list[Path] = [self.directory / f"disk{number}" for number in range(1, disks + 1)]
        self._runs: list[Process] = []
        port = free_port()
        defaults = {"data": self.data, "native": f"127.0.0.1:{port}", "control": f"127.0.0.1:{port + 1}"}
        lines = {**defaults, "disks": self.disks, **settings}
        self.directory.mkdir()
        self.config.write_text("".join(f"{key} = {json.dumps(value, default=str)}\n" for key, value in lines.items()))

    @property
    def log(self) -> str:
        """Of all its runs."""
        return "".join(process.output for process in self._runs)

    def found(self) -> object:
        """Creates the cluster and runs it. Its administrator becomes `cluster.admin`."""
        self.cloudsync("init", "--config", self.config)
        self.cluster.credentials = self.data / "admin.cred"
        self.start().wait_for("node is up")
        return self.cluster.wait_until_healthy()

    def attempt_join(self, token: str) -> Result:
        return self.cloudsync.attempt("join", "--config", self.config, "--token", token)

    def join(self, role: str = "meta") -> Result:
        """Does not start it."""
        token = self.cluster.admin.json("admin", "token", "create", "--role", role)["token"]
        return self.cloudsync("join", "--config", self.config, "--token", token)

    def start(self) -> Process:
        self._runs.append(self.cloudsync.spawn("node", "--config", self.config))
        return self._runs[-1]

    def stop(self, number: int = signal.SIGTERM) -> int:
        return self._runs[-1].stop(number)
