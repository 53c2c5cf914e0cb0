"""Times `put` and `get` of a large file beside `cp` and `sync`, on one node and on eight.

Variables, with their defaults: LARGE_MIB=1024, LARGE_NODES="1 8", RUNS=3. OTHER_BIN names a build that takes turns.
"""

import filecmp
import os
import resource
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from harness import Cluster, Program, Sandbox, binary
from measuring import print_load, running_seconds, scratch, setting, timed

MIB = 1 << 20
SIZE = setting("LARGE_MIB", 1024) * MIB
# Seconds, and core-seconds per GB of the client and of the nodes.
Cost = tuple[float, float, float]


@contextmanager
def start(program: Path, node_count: int) -> Iterator[tuple[Program, list[int]]]:
    """A signed-in user, and the nodes' processes."""
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.cloudsync = sandbox.program(program)
        if node_count == 1:
            pids = [cluster.up("--no-search").pid]
        else:
            pids = list(cluster.up_nodes("--nodes", node_count, "--zones", 3).pids().values())
        yield cluster.user("ann"), pids


def measure(pids: list[int], work: Callable[..., object], *arguments: object) -> Cost:
    def used() -> tuple[float, float]:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return children.ru_utime + children.ru_stime, sum(running_seconds(pid) for pid in pids)

    os.sync()
    before = used()
    seconds = timed(work, *arguments)
    client, nodes = ((end - begin) * 1e9 / SIZE for begin, end in zip(before, used(), strict=True))
    return seconds, client, nodes


def compare(sandbox: Sandbox, systems: dict[str, tuple[Program, list[int]]]) -> dict[str, list[Cost]]:
    source, copy = sandbox.directory / "source", sandbox.directory / "copy"
    costs: dict[str, list[Cost]] = defaultdict(list)

    def check() -> None:
        assert filecmp.cmp(source, copy, shallow=False)
        copy.unlink()

    for _ in range(setting("RUNS", 3)):
        with source.open("wb") as file:
            file.writelines(os.urandom(MIB) for _ in range(SIZE // MIB))
        name = f"/{time.monotonic_ns()}"
        costs["cp and sync"].append(measure([], sandbox.run, "sh", "-c", "cp --reflink=never source copy; sync copy"))
        check()
        for build, (user, pids) in systems.items():
            costs[f"put, {build}"].append(measure(pids, user, "put", source, name))
            costs[f"get, {build}"].append(measure(pids, user, "get", name, copy))
            check()
    return costs


def run() -> None:
    programs = {"this build": binary()}
    if other := os.environ.get("OTHER_BIN"):
        programs["the other build"] = Path(other)
    print_load()
    for count in map(int, (os.environ.get("LARGE_NODES") or "1 8").split()):
        with scratch() as sandbox, ExitStack() as stack:
            systems = {build: stack.enter_context(start(program, count)) for build, program in programs.items()}
            costs = compare(sandbox, systems)
        medians = {row: [statistics.median(each) for each in zip(*runs, strict=True)] for row, runs in costs.items()}
        print(f"| Nodes: {count} | Seconds | Times the copy | Client, core-s/GB | Nodes, core-s/GB |")
        print("|---|--:|--:|--:|--:|")
        for row, (seconds, client, nodes) in sorted(medians.items()):
            ratio = seconds / medians["cp and sync"][0]
            print(f"| {row} | {seconds:.2f} | {ratio:.2f} | {client:.2f} | {nodes:.2f} |", flush=True)
