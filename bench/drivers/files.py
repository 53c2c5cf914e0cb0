"""Compares put with rsync and restic on one disk: many small files, ten changes in a large tree, and a sparse file.

rsync copies to another directory with --fsync, restic uses a local repository, and CloudSync uses eight nodes with 4+2.
Each result is the median of three whole-process timings; the sparse file is timed once.

Variables, with their defaults: FILES_SMALL=10000, FILES_MANY=100000, FILES_HOLE_GIB=20.
"""

import os
import statistics
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from harness import Cluster, Sandbox
from harness.trees import write, write_sparse
from measuring import print_load, require, scratch, setting, timed

SMALL, MANY, HOLE_GIB = setting("FILES_SMALL", 10_000), setting("FILES_MANY", 100_000), setting("FILES_HOLE_GIB", 20)
RUNS = 3


class Tools:
    def __init__(self, sandbox: Sandbox) -> None:
        cluster = Cluster(sandbox)
        cluster.up_nodes("--nodes", 8, "--zones", 3)
        self.cloudsync, self.rsync = cluster.admin, sandbox.program("rsync", "-a")
        self.copies = sandbox.directory / "rsync"
        self.copies.mkdir()
        self.restic = sandbox.program("restic", "--quiet", "--repo", "restic").with_env(RESTIC_PASSWORD="bench")
        self.restic("init")

    def preload(self, source: Path) -> None:
        self.cloudsync("put", source, f"/{source.name}")
        self.rsync(f"{source}/", self.copies / source.name)
        self.restic("backup", source)

    def compare(self, what: str, sources: Iterable[Path]) -> None:
        """Runs the tools in turn on each source, and prints the medians."""
        times: dict[str, list[float]] = {"cloudsync": [], "rsync": [], "restic": []}
        sent = []
        for source in sources:
            started = time.monotonic()
            sent.append(self.cloudsync.json("put", source, f"/{source.name}")["bytes_sent"])
            times["cloudsync"].append(time.monotonic() - started)
            times["rsync"].append(timed(self.rsync, "--fsync", "--sparse", f"{source}/", self.copies / source.name))
            times["restic"].append(timed(self.restic, "backup", source))
        medians = {name: statistics.median(seconds) for name, seconds in times.items()}
        cells = "  ".join(f"{name} {seconds:6.2f} s" for name, seconds in medians.items())
        print(f"{what:<34} {cells}  sent {statistics.median(sent):>11,.0f} bytes", flush=True)


def numbered(top: Path, number: int) -> Path:
    return top / str(number // 1000) / str(number)


def fill(top: Path, count: int, size: int) -> Path:
    for number in range(count):
        write(numbered(top, number), os.urandom(size))
    return top


def with_ten_changes(top: Path) -> Iterator[Path]:
    for run_number in range(RUNS):
        for number in range(10):
            with numbered(top, number * MANY * 9 // 100 + run_number).open("ab") as file:
                file.write(b"changed")
        yield top


def run() -> None:
    require("rsync", "restic")
    with scratch() as sandbox:
        tools, work = Tools(sandbox), sandbox.directory
        print_load()
        small = (fill(work / f"small{number}", SMALL, 4096) for number in range(RUNS))
        tools.compare(f"{SMALL:,} files of 4 KiB", small)

        tools.preload(fill(work / "many", MANY, 100))
        tools.compare(f"{MANY:,} files, 10 of them changed", with_ten_changes(work / "many"))

        (work / "hole").mkdir()
        write_sparse(work / "hole/hole", HOLE_GIB << 30, os.urandom(100))
        tools.compare(f"a hole of {HOLE_GIB} GiB", [work / "hole"])
