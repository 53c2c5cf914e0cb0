"""Compares the measured program with the one that BEFORE_BIN names, on two single nodes that take turns."""

import contextlib
import os
import statistics
from collections.abc import Callable
from pathlib import Path

from harness import Cluster, binary
from measuring import print_load, private_network, scratch, setting

# Does the work once, and returns the seconds that each part took.
Turn = Callable[[], dict[str, float]]


def compare(make_input: Callable[[Path], None], prepare: Callable[[Cluster, Path], Turn], usual_runs: int) -> None:
    builds = Path(os.environ["BEFORE_BIN"]), binary()
    with private_network(), contextlib.ExitStack() as stack:
        files, sides = stack.enter_context(scratch()).directory, []
        make_input(files)
        for build in builds:
            cluster = Cluster(stack.enter_context(scratch()))
            cluster.cloudsync = cluster.sandbox.program(build)
            cluster.up("--no-search")
            sides.append(prepare(cluster, files))
        print_load()
        turns = [[turn() for turn in sides] for _ in range(setting("RUNS", usual_runs))]
    print("\n| | Before | Now | Ratio |\n|---|--:|--:|--:|")
    for name in turns[0][0]:
        before, now = (statistics.median(turn[side][name] for turn in turns) for side in (0, 1))
        print(f"| {name} | {before * 1000:,.0f} ms | {now * 1000:,.0f} ms | {now / before:.2f} |")
