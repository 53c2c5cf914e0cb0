"""The processes and files of a cluster that `cloudsync dev cluster` runs."""

import contextlib
import json
import os
import signal
from pathlib import Path

from harness.programs import Program
from harness.waiting import eventually


def is_running(pid: int) -> bool:
    """A zombie does not count."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Nodes:
    """Nodes are numbered from 1."""

    def __init__(self, cloudsync: Program, directory: Path) -> None:
        self.directory = directory
        self.dev = cloudsync.with_options("dev", "cluster", "--dir", directory)

    def data(self, node: int) -> Path:
        return self.directory / f"node{node}/data"

    def config(self, node: int) -> Path:
        return self.directory / f"node{node}/node.toml"

    def log(self, node: int) -> str:
        return (self.directory / f"node{node}/log").read_text(errors="replace")

    def pids(self) -> dict[int, int]:
        """The process of each node that was started and not killed."""
        record = self.directory / "cluster.json"
        nodes = json.loads(record.read_text())["nodes"] if record.exists() else []
        return {number: node["pid"] for number, node in enumerate(nodes, 1) if node["pid"]}

    def send(self, node: int, number: int) -> None:
        os.kill(self.pids()[node], number)

    def start(self, *nodes: int) -> None:
        """Starts nodes, stopping them first if they run."""
        self.dev("restart", *nodes)

    def stop(self, *nodes: int) -> None:
        """Asks nodes to stop, and waits until they have."""
        pids = [self.pids()[node] for node in nodes]
        for pid in pids:
            os.kill(pid, signal.SIGTERM)
        eventually(lambda: not any(map(is_running, pids)))

    def kill(self, *nodes: int) -> None:
        self.dev("kill", *nodes)

    def close(self) -> None:
        for pid in self.pids().values():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
        self.dev.attempt("down")
