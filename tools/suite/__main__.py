"""`python3 -m suite check|test|test-full`, as the Makefile's targets of those names start it."""

import argparse
import fcntl
import os
import shutil
import signal
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

from suite.inputs import Inputs, list_sources, surroundings
from suite.jobs import Runner
from suite.plan import Plan
from suite.record import Record, read_results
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


def run_suite(mode: str, cache: Path, target: Path) -> bool:
    start, runs, store = time.monotonic(), cache / "runs", cache / "results"
    forget_old(runs)
    forget_old(store)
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
    plan.gate(has_all_seeds=mode == "test-full")
    if mode == "test-full":
        plan.rest()

    results, doubt = read_results(run), ""
    if runner.stopping.is_set():
        doubt = f"; stopped before the end: `make {'check' if mode == 'test' else mode}` continues"
    elif mode != "test" and Inputs(list_sources()).digest() != tested:
        doubt = f"; but files have changed meanwhile: `make {mode}` tests those"
    print(f"== time: {time.monotonic() - start:.0f} s", *summary(results, runner.cpu_seconds), sep="\n")
    print(totals(results) + doubt)
    return not doubt and all(result.verdict != "failed" for result in results)


def main() -> None:
    parser = argparse.ArgumentParser(prog="suite")
    parser.add_argument("mode", choices=["check", "test", "test-full"])
    mode, target = parser.parse_args().mode, Path(os.environ["CARGO_TARGET_DIR"]).absolute()
    with (target / "suite.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("tests are already running with this build cache: wait for them, or stop them")
        sys.exit(0 if run_suite(mode, Path(os.environ["CLOUDSYNC_CACHE"]).absolute(), target) else 1)


if __name__ == "__main__":
    main()
