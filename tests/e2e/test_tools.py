"""Short runs of the programs that test and measure: bench and sim."""

import os
import platform
import re
import signal

import pytest

from harness import binary

# The instruction set that the baselines were counted for. On any other, the counts are only reported.
MACHINE = "x86_64"


@pytest.mark.release
def test_a_dozen_seeds_break_no_invariant_and_replay(sandbox):
    result = sandbox.run(binary("sim"), "batch", "--seeds", 12, "--seconds", 20, "--twice", 3)
    assert "18 passed, 0 failed" in result, "twelve seeds, three repeats, and regions, an operator and an archive"


@pytest.mark.alone
@pytest.mark.release
def test_every_benchmark_runs_at_a_tiny_size(sandbox):
    """It fails on errors, never on speed."""
    bench = sandbox.program(binary("bench"), "--smoke")
    assert bench(), "bench measures everything once"
    assert "leader: apply" in bench("--only", "meta", "--trace"), "bench traces a commit through all its steps"


def instructions(sandbox, *workload):
    callgrind = sandbox.program("valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null")
    result = callgrind(os.environ.get("SIM_BIN") or binary("sim"), *workload)
    return int(re.search(r"Collected : (\d+)", result.output)[1])


def check_cost(cost, baseline, unit):
    if platform.machine() != MACHINE:
        pytest.skip(f"{cost} instructions per {unit}; the baseline is for {MACHINE}, not {platform.machine()}")
    assert cost <= baseline * 1.1, f"{cost} instructions per {unit}, baseline {baseline}"


@pytest.mark.release
@pytest.mark.parametrize(
    ("requests", "batch", "baseline"), [(500, 1, 951_000), (10, 512, 132_000)], ids=["single_commits", "batches"]
)
def test_a_commit_costs_at_most_a_tenth_more_instructions_than_the_baseline(sandbox, requests, batch, baseline):
    """The workload is a simulated client and three replicas, so the count does not depend on the machine's load.

    It covers everything except RocksDB, TLS and the kernel. Update the baseline, in instructions per file, when a
    change makes commits cheaper or is worth its cost.
    """
    loaded, idle = (instructions(sandbox, "commits", "--requests", count, "--batch", batch) for count in (requests, 0))
    check_cost((loaded - idle) // (requests * batch), baseline, "file")


@pytest.mark.release
def test_a_put_and_a_get_cost_at_most_a_tenth_more_instructions_than_the_baselines(sandbox):
    """As for commits, with 2+1 on three nodes. The front ends and the reading of cached runs are not covered."""
    idle, put, both = (
        instructions(sandbox, "transfers", "--mib", mib, "--reads", reads) for mib, reads in [(0, 0), (32, 0), (32, 1)]
    )
    check_cost((put - idle) * 32, 31_700_000_000, "GiB put")
    check_cost((both - put) * 32, 10_450_000_000, "GiB read")


@pytest.mark.slow
def test_nodes_are_restarted_while_their_killed_processes_are_still_exiting(cluster):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "2+1")
    for _ in range(20):
        for pid in nodes.pids().values():
            os.kill(pid, signal.SIGKILL)
        nodes.start(1, 2, 3)
        assert cluster.wait_for_voters()
