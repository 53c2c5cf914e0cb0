"""The processes and files of a cluster that `cloudsync dev cluster` runs."""

import contextlib
import functools
import json
import os
import re
import signal
import socket
from pathlib import Path
from typing import Any

from harness.programs import Program
from harness.waiting import eventually

# What a node logs when its peers refuse its metadata store, and when it has discarded one.
REFUSED = "this store takes no part any more"
ABANDONED = "was abandoned; peers are filling store"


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
        self._log_starts: dict[int, int] = {}

    def data(self, node: int) -> Path:
        return self.directory / f"node{node}/data"

    def config(self, node: int) -> Path:
        return self.directory / f"node{node}/node.toml"

    def disk(self, node: int) -> Path:
        return self.directory / f"node{node}/disk1"

    def configure(self, **settings: int) -> None:
        """Changes every setting of these names, in all sections and on all nodes. It applies from their next start."""
        for config in self.directory.glob("node*/node.toml"):
            text = config.read_text()
            for name, value in settings.items():
                text, count = re.subn(rf"(?m)^{name} = .*", f"{name} = {value}", text)
                assert count, f"{config} has no {name}"
            config.write_text(text)

    def serve_web(self, ports: dict[int, int]) -> None:
        """Restarts nodes with the web app on these loopback ports."""
        for node, port in ports.items():
            others = re.sub(r"(?m)^\[web\]\n(.+\n)*", "", self.config(node).read_text())
            self.config(node).write_text(f'{others}\n[web]\nlisten = "127.0.0.1:{port}"\n')
        self.start(*ports)
        # A node opens its front ends last.
        for port in ports.values():
            eventually(functools.partial(socket.create_connection, ("127.0.0.1", port))).close()

    def log(self, node: int) -> str:
        """What the node has logged since `forget_logs`, or else ever."""
        written = (self.directory / f"node{node}/log").read_bytes()
        return written[self._log_starts.get(node, 0) :].decode(errors="replace")

    def forget_logs(self) -> None:
        for log in self.directory.glob("node*/log"):
            self._log_starts[int(log.parent.name.removeprefix("node"))] = log.stat().st_size

    def wait_for_log(self, node: int, text: str) -> bool:
        return eventually(lambda: text in self.log(node))

    def plan(self) -> Any:
        """`cluster.json`, whose `nodes` have the addresses `native`, `control` and `admin`."""
        return json.loads((self.directory / "cluster.json").read_text())

    def leader(self) -> int:
        """Waits until a node leads the partition of the namespace `home`."""
        return eventually(lambda: int(self.dev("leader").text))

    def pids(self) -> dict[int, int]:
        """The process of each node that was started and not killed."""
        nodes = self.plan()["nodes"] if (self.directory / "cluster.json").exists() else []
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
