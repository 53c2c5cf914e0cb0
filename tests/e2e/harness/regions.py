"""A development cluster in three regions, with `chaos write` as its writers."""

import math
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from harness.cluster import Cluster
from harness.programs import Argument, Process, Program, binary
from harness.waiting import eventually

NODES = {"us-east": (1, 2, 3), "us-west": (4, 5, 6), "europe": (7, 8, 9)}


class Write(NamedTuple):
    name: str
    began_ms: int
    ended_ms: int
    outcome: str


def writes(*writers: Process) -> list[Write]:
    # The last line is empty or incomplete.
    rows = (line.split(" ", 3) for writer in writers for line in writer.out.read_text().split("\n")[:-1])
    return [Write(name, int(began), int(ended), outcome) for name, began, ended, outcome in rows]


def acknowledged(*writers: Process) -> list[Write]:
    return [write for write in writes(*writers) if write.outcome == "ok"]


def failures(*writers: Process) -> list[Write]:
    return [write for write in writes(*writers) if write.outcome != "ok"]


def percentiles(times: Iterable[int]) -> dict[str, int]:
    ordered = sorted(times)
    ranks = {"p50": 0.5, "p99": 0.99, "max": 1.0}
    return {name: ordered[math.ceil(len(ordered) * rank) - 1] for name, rank in ranks.items()}


def latency_ms(*writers: Process) -> dict[str, int]:
    return percentiles(write.ended_ms - write.began_ms for write in writes(*writers))


def write_more(count: int, *writers: Process) -> bool:
    """Waits until each writer has this many more files acknowledged."""
    targets = [(writer, len(acknowledged(writer)) + count) for writer in writers]
    return eventually(lambda: all(len(acknowledged(writer)) >= target for writer, target in targets))


class Regions:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.nodes = cluster.up_nodes("--regions", ",".join(NODES))
        self.files = cluster.work / "files"
        self.files.mkdir()
        self._writers: list[Process] = []

    def at(self, region: str, program: Path | None = None) -> Program:
        """`cloudsync` as the administrator, or another program, in a region."""
        return self.nodes.dev.with_options("exec", region, "--", program or binary())

    def lead_from(self, region: str) -> bool:
        """Moves the namespace `home`, and waits until its leader is there."""
        eventually(lambda: self.at(region)("admin", "region", "move", "home", region))
        return eventually(lambda: self.nodes.leader() in NODES[region])

    def start_writer(self, region: str, prefix: str, size: int, *options: Argument) -> Process:
        (self.files / "stop").unlink(missing_ok=True)
        write = self.at(region, binary("chaos")).with_options("write", "--namespace", "home", "--dir", self.files)
        self._writers.append(write.spawn("--prefix", prefix, "--size", size, *options))
        return self._writers[-1]

    def stop_writers(self) -> None:
        (self.files / "stop").touch()
        for writer in self._writers:
            writer.wait()

    def lost_in(self, region: str) -> list[str]:
        """Reads everything there, and names the acknowledged files that are missing or differ."""
        names = [write.name for write in acknowledged(*self._writers)]
        assert names, "nothing was acknowledged"
        with tempfile.TemporaryDirectory(dir=self.cluster.work) as directory:
            read = Path(directory, "read")
            self.at(region)("get", "/", read)
            return [
                name
                for name in names
                if not (read / name).exists() or (read / name).read_bytes() != (self.files / name).read_bytes()
            ]
