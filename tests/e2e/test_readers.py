"""Nobody reads what was not given to them, and nothing is lost, in random runs of `harness/readers`.

For the long run, RUNS and STEPS set the size. SEED is its first seed, and is otherwise new each time.
"""

import os
import random

import pytest

from harness.readers.run import Run

STEPS = int(os.environ.get("STEPS", "150"))


def check(cluster, seed, steps):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CLUSTER__PG_COUNT=64)
    cluster.up()
    run = Run(cluster, seed)
    try:
        run.play(steps)
    finally:
        print(run.report())
    assert not run.findings, f"with seed {seed}, nothing is violated"


@pytest.mark.slow
@pytest.mark.long
def test_a_short_run_finds_nothing(cluster):
    check(cluster, seed=5, steps=100)


@pytest.mark.acceptance
@pytest.mark.timeout(0)
@pytest.mark.parametrize("number", range(int(os.environ.get("RUNS", "30"))))
def test_fresh_runs_find_nothing(cluster, number):
    check(cluster, int(os.environ.get("SEED") or random.SystemRandom().randrange(10**9)) + number, STEPS)
