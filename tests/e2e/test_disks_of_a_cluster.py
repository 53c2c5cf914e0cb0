"""Disk faults on eight nodes with 4+2. Each test leaves the cluster healthy for the next."""

import time

import pytest

from harness.baseline import Baseline, round_trip
from harness.repeating import Repeating

pytestmark = pytest.mark.acceptance

DOWN_OUT_SECONDS = 12
HEAL_SECONDS = 240


@pytest.fixture(scope="module")
def baseline(module_cluster):
    nodes = module_cluster.up_nodes("--nodes", 8, "--zones", 4)
    nodes.configure(down_out=DOWN_OUT_SECONDS)
    assert nodes.dev("restart", *range(1, 9)), "the nodes restart with short timeouts"
    module_cluster.wait_until_healed()
    return Baseline(module_cluster)


@pytest.fixture
def eight(baseline):
    assert baseline.cluster.wait_until_healed(), "the cluster is healthy"
    return baseline.cluster


def wait_for_disks(cluster, count, **fields):
    """Waits until exactly so many disks have these fields."""
    return cluster.wait_for("disk list", lambda disks: sum(fields.items() <= disk.items() for disk in disks) == count)


def flagged(status):
    return status["chunks"]["displaced"] + status["chunks"]["thin"]


def is_rebuilt(status):
    return status["slots"]["syncing"] == 0 and status["slots"]["offline"] == 0


def test_ten_restarts_under_load_fail_no_request(eight, baseline):
    def traffic(name):
        def step(number):
            assert round_trip(eight.admin, f"/load/{name}-{number}", 300_000)

        return Repeating(eight.sandbox, step)

    eight.admin("mkdir", "/load")
    loads = [traffic("a"), traffic("b")]
    for node in (*range(1, 9), 1, 2):
        eight.nodes.forget_logs()
        eight.nodes.start(node)
        eight.nodes.wait_for_log(node, "node is up")
        assert eight.wait_until_healed(), f"node {node} starts again: the cluster is healthy"
        repaired = {disk["node"]: disk["bytes"] for disk in eight.report("heal", "status")["disks"]}
        print(f"bytes repaired by each node, after the restart of node {node}: {repaired}")
    assert sum(load.stop() for load in loads) > 20, "no request failed"
    settled = eight.wait_for_status(lambda status: status["slots"]["syncing"] == 0, 5)
    assert settled, "no disk was marked out and no slot moved"
    assert baseline.is_intact(), "the files are intact"


def test_two_nodes_are_down_for_a_moment(eight):
    eight.nodes.kill(6, 7)
    assert eight.wait_for_status(lambda status: status["nodes_up"] == 6), "two nodes are down"
    assert round_trip(eight.admin, "/two"), "a put works"
    assert eight.wait_for_status(flagged), "the new chunks are flagged as displaced or thin"
    assert eight.nodes.dev("restart", 6, 7), "both start again"
    assert eight.wait_for_status(lambda status: not flagged(status)), "nothing is flagged any more"
    assert eight.wait_until_healed(), "the cluster is healthy"


def test_a_disk_vanishes_is_marked_out_and_comes_back(eight, baseline):
    away = eight.nodes.disk(5).rename(eight.work / "five")
    assert wait_for_disks(eight, 1, node=5, state="missing"), "the disk is reported missing"
    assert eight.wait_for_problem("waiting"), "the cluster waits for the disk"
    assert baseline.is_intact(), "the files are intact"
    assert round_trip(eight.admin, "/vanished"), "a put works"
    assert wait_for_disks(eight, 1, node=5, out=True), "the disk is marked out"
    assert eight.wait_for_status(is_rebuilt), "its slots are rebuilt on other disks"
    away.rename(eight.nodes.disk(5))
    assert wait_for_disks(eight, 1, node=5, state="healthy", out=False), "the disk returns and is marked in"
    assert eight.wait_until_healed(HEAL_SECONDS), "the cluster is healthy"


def test_the_disk_of_a_dead_machine_moves_to_another(eight, baseline):
    nodes, adopt = eight.nodes, eight.admin.with_options("admin", "disk", "adopt")
    assert nodes.dev("kill", 8), "node 8 is killed"
    moved = nodes.disk(8).rename(eight.work / "moved")
    assert adopt.attempt(eight.work / "nothing", "--node", 7).code == 1, "adopting a path without a disk fails"
    assert eight.wait_for_status(lambda status: status["nodes_up"] == 7), "node 8 is down"
    assert adopt(moved, "--node", 7), "node 7 adopts the disk"
    assert wait_for_disks(eight, 1, node=7, path=str(moved), state="healthy"), "the disk is healthy on node 7"
    assert baseline.is_intact(), "the files are intact"
    assert nodes.dev("restart", 7), "node 7 starts again"
    assert wait_for_disks(eight, 1, node=7, path=str(moved), state="healthy"), "node 7 still has the disk"
    assert nodes.dev("restart", 8), "node 8 starts again, without a disk"
    assert eight.wait_for_problem("node 8: no disk was found"), "the status reports that node 8 has no disk"
    nodes.disk(8).mkdir(exist_ok=True)
    assert adopt(nodes.disk(8), "--node", 8), "node 8 adopts a new disk"
    assert eight.wait_until_healed(HEAL_SECONDS), "the cluster is healthy"


def test_repair_waits_during_a_mass_outage(eight, baseline):
    away = {node: eight.nodes.disk(node).rename(eight.work / f"gone{node}") for node in (2, 3, 4)}
    assert eight.wait_for_status(lambda status: status["storm"]), "the status reports a mass outage"
    waits = eight.wait_for_problem("repair waits: 3 disks in 3 nodes are unavailable at once")
    assert waits, "repair waits, and says so"
    # The timer after which a single disk would be marked out.
    time.sleep(DOWN_OUT_SECONDS + 4)
    assert not any(disk["out"] for disk in eight.wait_for("disk list", bool)), "no disk was marked out"
    for node, directory in away.items():
        directory.rename(eight.nodes.disk(node))
    assert eight.wait_until_healed(HEAL_SECONDS), "the disks return and the cluster is healthy"
    assert baseline.is_intact(), "the files are intact"


def test_two_disks_are_wiped_at_once(eight, baseline):
    nodes, disk = eight.nodes, eight.admin.with_options("admin", "disk")
    for node in (5, 6):
        nodes.disk(node).rename(eight.work / f"wiped{node}")
        nodes.disk(node).mkdir()
    wiped = [entry["id"] for entry in wait_for_disks(eight, 2, state="missing") if entry["state"] == "missing"]
    assert len(wiped) == 2, "two disks are missing"
    assert baseline.is_intact(), "the files are intact"
    assert wait_for_disks(eight, 2, out=True), "both disks are marked out"
    for node in (5, 6):
        assert disk("adopt", nodes.disk(node), "--node", node), "both disks are replaced"
    rebuilt = eight.wait_for_status(lambda status: is_rebuilt(status) and status["chunks"]["thin"] == 0, HEAL_SECONDS)
    assert rebuilt, "their shards are rebuilt"
    for number in wiped:
        assert disk("remove-lost", number, "--yes"), f"disk {number} is removed"
    assert eight.wait_until_healed(HEAL_SECONDS), "the cluster is healthy"
    assert "nothing is lost" in eight.admin("admin", "lost", "list"), "nothing is lost"
    assert baseline.is_intact(), "the files are intact"
