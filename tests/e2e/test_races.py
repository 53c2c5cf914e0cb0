"""Races garbage collection against six clients while nodes are killed and frozen, for SECONDS_LONG."""

import os
import random
import signal
import time

import pytest

from harness import eventually
from harness.baseline import random_files
from harness.racer import Racer
from harness.repeating import Repeating

SECONDS = int(os.environ.get("SECONDS_LONG", "1200"))
NODES = range(1, 6)
# A replicated chunk, one stripe, several chunks, and a manifest tree.
SIZES = [50_000, 200_000, 1_000_000, 20_000_000]

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(SECONDS + 900)]


def inject_fault(nodes):
    """The pauses are the lengths of the calm and of the outage."""
    time.sleep(random.randrange(4, 12))
    fault, node = random.choice(["leader", "kill", "freeze"]), random.choice(NODES)
    if fault == "freeze":
        nodes.send(node, signal.SIGSTOP)
        time.sleep(3)
        nodes.send(node, signal.SIGCONT)
    else:
        nodes.kill(nodes.leader() if fault == "leader" else node)
    time.sleep(random.randrange(4))
    nodes.dev.attempt("up")


def test_collection_loses_nothing_acknowledged_and_leaves_no_garbage(cluster, sandbox, work):
    nodes, admin = cluster.up_nodes("--nodes", len(NODES), "--zones", 3, "--profile", "2+1"), cluster.admin
    # Garbage is deleted after two cycles.
    nodes.configure(period=3, grace=0)
    nodes.start(*NODES)
    assert nodes.dev("up"), "GC runs every three seconds"
    assert cluster.wait_for_voters(), "every partition has its voters"
    admin("admin", "protection", "window", "off", "--now")
    contents = list(random_files(work / "contents", SIZES * 3).iterdir())
    racers = [Racer(admin, number, contents) for number in range(6)]
    loads, end = [Repeating(sandbox, racer.step) for racer in racers], time.monotonic() + SECONDS
    while time.monotonic() < end:
        inject_fault(nodes)
    assert all(load.stop() for load in loads), "all reads were correct"
    nodes.dev("up")
    assert cluster.wait_until_healed(180), "all nodes are back"
    for racer in racers:
        assert [path for path in racer.allowed if not racer.is_intact(path)] == [], "everything acknowledged is there"
    assert admin("admin", "lost", "list"), "nothing is lost"
    admin("rm", "-r", "/races")
    assert admin("trash", "empty", "--yes"), "all files are purged"
    assert eventually(lambda: admin.json("du", "-q", "/")["cluster"]["chunks"] == 0, 180), "no garbage remains"
