"""Procedures of the manual on real processes, after which every acknowledged file is read back (I-LOG, I-ACK).

FILES sets the size of the drain, and ROUNDS repeats each test. If the build is not optimised, set PG_COUNT to 64.
"""

import os
import re
import shutil

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.machines import Machine

FILES = int(os.environ.get("FILES", "5000"))
ROUNDS = int(os.environ.get("ROUNDS", "1"))
SHAPE = {"cluster.pg_count": int(os.environ["PG_COUNT"])} if "PG_COUNT" in os.environ else {}
# It only catches hangs: a busy machine fills thousands of slots for minutes.
MOVE_SECONDS = 400

pytestmark = pytest.mark.acceptance


@pytest.fixture(autouse=True, params=range(1, ROUNDS + 1))
def round_number(request):
    return request.param


@pytest.fixture
def large(work):
    return random_files(work / "large", [100_000] * 20)


@pytest.fixture
def later(work):
    (work / "later").write_text("later\n")
    return work / "later"


def machine(cluster, number, disks, **settings):
    common = {"zone": f"zone{number}", "cluster.profile": "2+1", "search.enabled": False}
    return Machine(cluster, f"node{number}", disks, common | SHAPE | settings)


def region_states(regions):
    return [region["state"] for region in regions]


def test_a_drain_keeps_every_file(cluster, later):
    """The founder leaves the partition of the files as the cluster grows, and a drain brings it back empty."""
    small = random_files(cluster.work / "small", [4000] * FILES)
    founder, *others = [machine(cluster, number, 3 if number == 1 else 1) for number in (1, 2, 3, 4)]
    assert founder.found(), "one node founds a cluster"
    admin = cluster.admin
    assert admin("put", small, "/small"), f"{FILES} files are stored"
    for other in others:
        assert other.join(), "a node joins"
        other.start()
    deleted = eventually(lambda: re.search("closed and deleted the replica.*partition=1", founder.log))
    assert deleted, "the founder deletes its replica of the files"
    assert cluster.wait_until_healed(MOVE_SECONDS), "the cluster is healthy"
    assert admin("put", later, "/later"), "one more file is stored"
    assert admin("admin", "layout", "stage", "drain", "node:2"), "a drain of node 2 is staged"
    assert admin("admin", "layout", "apply", 1), "it is applied"
    assert cluster.wait_for(
        "layout show",
        lambda layout: {disk["state"] for disk in layout["disks"] if disk["node"] == 2} == {"drained"},
        MOVE_SECONDS,
    ), "it ends"
    assert reads_back(admin, "/small", small), f"all {FILES} files are read back"
    assert reads_back(admin, "/later", later), "so is the later one"
    assert eventually(lambda: admin("admin", "meta", "compare")), "the replicas are equal"


def test_one_of_three_regions_recovers_alone(cluster, large, later):
    """The recovery is requested on every node of the region."""
    nodes, admin = cluster.up_nodes("--regions", "a,b,c", "--no-namespaces"), cluster.admin
    assert admin("put", large, "/large"), "files are stored"
    assert reads_back(admin.under(*nodes.dev.command, "exec", "a", "--"), "/large", large), "and read in region a"
    assert nodes.dev("kill", 4, 5, 6, 7, 8, 9), "regions b and c are lost"
    nodes.stop(1, 2, 3)
    recover = admin.with_options("admin", "meta", "recover", "--lost", "4,5,6,7,8,9", "--yes")
    for node in (1, 2, 3):
        assert recover("--config", nodes.config(node)), f"a recovery is requested on node {node}"
    nodes.forget_logs()
    nodes.start(1, 2, 3)
    for node in (1, 2, 3):
        assert nodes.wait_for_log(node, "the recovery is complete"), f"node {node} completes it"
    assert eventually(lambda: admin("put", later, "/later")), "one more file is stored"
    region = admin.with_options("admin", "region")
    for name in "bc":
        assert region("evacuate", name, "--yes"), f"region {name} is evacuated"
    evacuated = ["up", "evacuated", "evacuated"]
    assert cluster.wait_for("region list", lambda regions: region_states(regions) == evacuated), "the evacuations end"
    assert eventually(lambda: region("remove", "b", "--yes")), "region b is removed"
    assert eventually(lambda: region("remove", "c", "--yes")), "region c is removed"
    assert cluster.wait_until_healed(), "the cluster is healthy"
    assert reads_back(admin, "/large", large), "all files are read back"
    assert reads_back(admin, "/later", later), "so is the later one"
    assert eventually(lambda: admin("admin", "meta", "compare")), "the replicas are equal"


def test_a_region_that_lost_its_index_is_evacuated(cluster, large):
    """The only meta node of a region loses its metadata, and the operator takes the way out that the node names."""
    assert machine(cluster, 1, 3).found(), "one node founds a cluster"
    admin = cluster.admin
    region = admin.with_options("admin", "region")
    assert region("add", "b", "--first", "a"), "region b is added"
    assert region("add", "c"), "region c is added"
    second, third = machine(cluster, 2, 3, region="b"), machine(cluster, 3, 3, region="c")
    assert second.join(), "node 2 joins region b"
    second.start()
    assert third.join(), "node 3 joins region c"
    third.start()
    assert cluster.wait_for_status(
        lambda status: status["state"] == "healthy" and len(status["partitions"][0]["voters"]) == 3
    ), "all regions vote"
    assert admin("put", large, "/large"), "files are stored"
    second.stop()
    shutil.rmtree(second.data / "meta")
    node = cluster.cloudsync.under("timeout", 60).with_options("node", "--config", second.config)
    assert "admin region evacuate b" in node.attempt(), "the node names the way out"
    assert admin("admin", "meta", "forget", "--config", second.config, "--yes"), "its metadata is discarded"
    assert "admin region evacuate b" in node.attempt(), "it says the same then"
    assert cluster.wait_for("region list", lambda found: found[1]["state"] == "down"), "the region is shown as down"
    assert reads_back(admin, "/large", large), "all files are read back"
    assert region("evacuate", "b", "--yes"), "region b is evacuated"
    assert cluster.wait_for("region list", lambda found: found[1]["state"] == "evacuated"), "the evacuation ends"
    assert eventually(lambda: region("remove", "b", "--yes")), "region b is removed"
    assert eventually(lambda: admin("admin", "backup", "create", "backups")), "a backup is made"
    assert reads_back(admin, "/large", large), "all files are read back"
