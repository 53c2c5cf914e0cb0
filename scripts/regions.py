"""Evaluates the logs of `chaos write` for the region scripts."""

import json
import math
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple


class Write(NamedTuple):
    name: str
    began_ms: int
    ended_ms: int
    outcome: str


def writes(*logs: str) -> list[Write]:
    rows = (line.split(" ", 3) for log in logs for line in Path(log).read_text().splitlines())
    return [Write(name, int(began), int(ended), outcome) for name, began, ended, outcome in rows]


def summary(times: list[int]) -> dict[str, int]:
    times = sorted(times)
    ranks = {"p50": 0.5, "p99": 0.99, "max": 1.0}
    return {"count": len(times)} | {name: times[math.ceil(len(times) * rank) - 1] for name, rank in ranks.items()}


def stamp() -> None:
    """Prints the path of each change from `cloudsync watch -o json` with its time of arrival."""
    for line in sys.stdin:
        print(json.loads(line).get("path", "/"), round(time.time() * 1000), flush=True)


def visibility(log: str, stamps: str) -> None:
    """Prints the milliseconds from the start of a write until the watcher saw it. The first write connects."""
    seen = dict(line.split() for line in Path(stamps).read_text().splitlines())
    print(json.dumps(summary([int(seen[f"/{write.name}"]) - write.began_ms for write in writes(log)[1:]])))


def latency(*logs: str) -> None:
    """Prints the milliseconds that writes took, and the failures."""
    found = writes(*logs)
    failed = [write.outcome for write in found if write.outcome != "ok"]
    print(json.dumps(summary([write.ended_ms - write.began_ms for write in found]) | {"failed": failed}))


def compare(written: str, read: str, *logs: str) -> None:
    """Prints how many acknowledged files are missing or differ in the downloaded directory."""
    sources = {write.name: Path(written, write.name).read_bytes() for write in writes(*logs) if write.outcome == "ok"}
    lost = [name for name, data in sources.items() if not (copy := Path(read, name)).exists() or copy.read_bytes() != data]
    print(json.dumps({"acknowledged": len(sources), "bytes": sum(map(len, sources.values())), "lost": len(lost)}))


if __name__ == "__main__":
    commands: list[Callable[..., None]] = [stamp, visibility, latency, compare]
    {command.__name__: command for command in commands}[sys.argv[1]](*sys.argv[2:])
