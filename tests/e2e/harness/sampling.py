"""Chooses the cases that `make test-full` runs. They depend only on a test's name, so every run takes the same."""

import zlib
from collections import defaultdict
from collections.abc import Iterable

import pytest


def number_of(name: str) -> int:
    return zlib.crc32(name.encode())


def leave_to_release(items: Iterable[pytest.Item]) -> None:
    """Of the slow cases of a `sampled` test, marks all but some evenly spaced ones as `release`."""
    tests = defaultdict(list)
    for item in items:
        names = {mark.name for mark in item.iter_markers()}
        if (sampled := item.get_closest_marker("sampled")) and "slow" in names and "release" not in names:
            tests[item.path, item.name.partition("[")[0], sampled.args[0]].append(item)
    for (_, name, count), cases in tests.items():
        kept = {(number_of(name) + step * len(cases) // count) % len(cases) for step in range(count)}
        for position, case in enumerate(sorted(cases, key=lambda case: case.name)):
            if position not in kept:
                case.add_marker("release")
