"""`python3 -m suite check|test|test-full|release-check`, as the Makefile's targets of those names start it."""

import argparse
import fcntl
import functools
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from pathlib import Path

from suite.inputs import Inputs, list_sources, surroundings
from suite.jobs import Runner
from suite.plan import Plan
from suite.progress import Progress
from suite.record import Record, read_results
from suite.release import PARTS
from suite.summary import summary, totals

# Logs and unused results are kept for two weeks.
KEPT_SECONDS = 14 * 24 * 3600
# Enough to find a duration for nearly every test.
RECENT_RUN_COUNT = 5


def forget_old(directory: Path) -> None:
    directory.mkdir(exist_ok=True)
    for path in directory.iterdir():
        if path.stat().st_mtime < time.time() - KEPT_SECONDS:
            (shutil.rmtree if path.is_dir() else os.unlink)(path)


def run_suite(mode: str, cache: Path, target: Path, work: Callable[[Plan], None]) -> bool:
    start, runs, store = time.monotonic(), cache / "runs", cache / "results"
    recent = sorted(runs.iterdir())[-RECENT_RUN_COUNT:]
    durations = {result.name: result.seconds for run in recent for result in read_results(run)}
    run = runs / f"{datetime.now(UTC):%Y%m%d-%H%M%S}-{os.getpid()}-{mode}"
    run.mkdir()
    print(f"The logs and each test's duration are in {run}", flush=True)

    runner = Runner(Record(str(store), str(run), surroundings(), may_reuse=mode != "test"))
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: runner.stopping.set())
    plan = Plan(runner, list_sources(), target, durations)
    tested = Inputs(plan.sources).digest()
    work(plan)

    results, doubt = read_results(run), ""
    if runner.stopping.is_set():
        doubt = f"; stopped before the end: `make {'check' if mode == 'test' else mode}` continues"
    elif mode != "test" and Inputs(list_sources()).digest() != tested:
        doubt = f"; but files have changed meanwhile: `make {mode}` tests those"
    print(f"== time: {time.monotonic() - start:.0f} s", *summary(results, runner.cpu_seconds), sep="\n")
    print(totals(results) + doubt)
    return not doubt and all(result.verdict != "failed" for result in results)


def check_release(named: Sequence[str], cache: Path, target: Path) -> bool:
    progress = Progress(cache / "results", list_sources)
    parts = list(dict.fromkeys(named)) or progress.remaining(PARTS)

    def run_parts(plan: Plan) -> None:
        for name in parts:
            plan.runner.announce(f"{name}: {PARTS[name].summary}")
            progress.attempt(name, plan.runner, functools.partial(PARTS[name].run, plan, name))

    # Every result depends on the installed programs, so they come first.
    setup = ["tools/setup.sh", *(group for name in parts for group in PARTS[name].groups)]
    if parts and subprocess.run(setup, check=False).returncode == 0:
        is_good = run_suite("release-check", cache, target, run_parts)
    else:
        is_good = not parts
    print(progress.describe(list(PARTS)))
    return is_good and not progress.remaining(parts)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="suite")
    modes = parser.add_subparsers(dest="mode", required=True)
    for mode in ("check", "test", "test-full"):
        modes.add_parser(mode)
    release = modes.add_parser(
        "release-check",
        epilog="parts:\n" + "".join(f"  {name:12}{part.summary}\n" for name, part in PARTS.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    release.add_argument("parts", nargs="*", metavar="PART", help="by default, all that remain")
    release.add_argument("--status", action="store_true", help="only say which parts have passed on this code")
    options = parser.parse_args()
    if unknown := set(getattr(options, "parts", [])) - set(PARTS):
        release.error(f"there is no part {unknown.pop()}: choose from {', '.join(PARTS)}")
    return options


def main() -> bool:
    options = parse()
    cache, target = (Path(os.environ[name]).absolute() for name in ("CLOUDSYNC_CACHE", "CARGO_TARGET_DIR"))
    if getattr(options, "status", False):
        print(Progress(cache / "results", list_sources).describe(list(PARTS)))
        return True
    with (target / "suite.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("tests are already running with this build cache: wait for them, or stop them")
        forget_old(cache / "runs")
        forget_old(cache / "results")
        if options.mode == "release-check":
            return check_release(options.parts, cache, target)
        return run_suite(options.mode, cache, target, lambda plan: plan.run(is_full=options.mode == "test-full"))


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
