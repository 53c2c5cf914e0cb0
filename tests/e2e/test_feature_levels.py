"""A rolling upgrade under load to a build with one more feature level. No request may fail.

The level rises only after the last meta node is upgraded, and the old build is then rejected. NEXT_BIN names a build
with the feature `next-level`; `make accept-levels` makes it.
"""

import os
import time
from pathlib import Path

import pytest

from harness.baseline import Baseline
from harness.history import History, violations

NEXT_BIN = os.environ.get("NEXT_BIN")

pytestmark = [pytest.mark.acceptance, pytest.mark.skipif(not NEXT_BIN, reason="NEXT_BIN is not set")]


def is_at(level, status):
    """Whether every replica is healthy and at this level."""
    return all(
        partition["level"] == level and all(r["level"] == level and not r["problem"] for r in partition["replicas"])
        for partition in status["partitions"]
    )


def commands_of_a_write(cluster, directory):
    """The commands that creating a directory adds to its partition."""
    compare = cluster.admin.with_options("admin", "meta", "compare", cluster.nodes.dev.json("leader")["partition"])
    before = compare.json()[0]["position"]
    cluster.admin("mkdir", directory)
    return compare.json()[0]["position"] - before


def test_the_level_rises_after_the_last_upgrade(cluster, sandbox):
    nodes, admin = cluster.up_nodes("--nodes", 5, "--zones", 3, "--profile", "2+1"), cluster.admin
    next_build = sandbox.program(Path(NEXT_BIN).resolve())
    update = next_build.with_options("dev", "cluster", "--dir", nodes.directory, "restart")
    compare = admin.with_options("--timeout", 10, "admin", "meta", "compare")
    baseline, old = Baseline(cluster), cluster.status()["partitions"][0]["level"]
    # The level in between is reached only by a restore.
    new = old + 2

    def roll(*numbers):
        for node in numbers:
            assert update(node), f"node {node} is updated"
            assert cluster.wait_until_healed(), f"node {node} rejoins and the cluster is healthy"

    assert commands_of_a_write(cluster, "/one") == 1, "a write is one command"
    with baseline.load("mixed") as history:
        next_history = History(next_build.with_env(CLOUDSYNC_CREDENTIALS=cluster.credentials), "/h/mixed-next")
        roll(4, 5, 1, 2)
        # Time in which the level could rise.
        for _ in range(16):
            assert is_at(old, cluster.status()), "with one old node left, the level stays and the replicas are healthy"
            time.sleep(0.5)
        assert compare(), "replicas are equal across builds"
        roll(3)
        risen = cluster.wait_for_status(lambda status: is_at(new, status))
        assert risen, "after the last upgrade the level rises in every partition"
        assert compare(), "all replicas are equal"

        nodes.forget_logs()
        assert nodes.dev("restart", 3), "node 3 goes back to the old build"
        remedy = f"is at feature level {new}, this build knows levels up to {old}: update this node"
        assert nodes.wait_for_log(3, remedy), "node 3 is refused, with the levels and the remedy"
        assert cluster.wait_for_problem("node 3")["state"] == "degraded", "the status names it"
        assert admin("--timeout", 5, "mkdir", "/without"), "the cluster continues without it"
        assert compare.attempt().code == 3, "the replica comparison exits with code 3"
        roll(3)
        assert cluster.wait_for_status(lambda status: is_at(new, status)), "all replicas are at the new level"
        assert compare(), "all replicas are equal"
        assert violations(next_history) == [], "nothing acknowledged is missing for clients of the next build"
    assert history.failures() + next_history.failures() == [], "no request failed"
    assert commands_of_a_write(cluster, "/two") == 2, "a write is two commands, the second at the new level"
    assert nodes.dev("down"), "all nodes stop when asked"
