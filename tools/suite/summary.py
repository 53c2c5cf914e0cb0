"""The last lines of a run. Pure."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from suite.record import Result

SLOWEST_COUNT = 5


def summary(results: Sequence[Result], cpu_seconds: Mapping[str, float]) -> Iterator[str]:
    ran = [result for result in results if result.verdict != "reused"]
    for result in sorted(ran, key=lambda result: -result.seconds)[:SLOWEST_COUNT]:
        yield f"{result.seconds:6.0f} s  {result.part}: {result.name}"
    yield f"{'':12}{'passed':>8}{'reused':>8}{'failed':>8}{'skipped':>8}{'CPU':>8}"
    for part in dict.fromkeys(result.part for result in results):
        counts = Counter(str(result.verdict) for result in results if result.part == part)
        cells = "".join(f"{counts[verdict]:8}" for verdict in ("passed", "reused", "failed", "skipped"))
        yield f"{part:12}{cells}{cpu_seconds.get(part, 0):6.0f} s"
    for result in results:
        if result.verdict in ("failed", "skipped"):
            yield f"{result.verdict.upper()} {result.part}: {result.name}: {result.note}"
        elif result.flake:
            yield f"FLAKY {result.part}: {result.name} has also failed with the same inputs: {result.flake}"


def totals(results: Sequence[Result]) -> str:
    counts = Counter(result.verdict for result in results)
    others = "".join(f", {counts[verdict]} {verdict}" for verdict in ("skipped", "reused") if counts[verdict])
    return f"{counts['passed']} passed, {counts['failed']} failed{others}"
