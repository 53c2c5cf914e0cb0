"""`admin cluster grow` on real processes: a wider profile, and more placement groups and partitions."""

import os
import signal

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.machines import Machine
from harness.repeating import Repeating

SIZES = [*range(0, 120_000, 6000), *range(200_000, 3_000_000, 100_000)]


def grown(cluster):
    return cluster.wait_for("cluster grow", lambda shape: not shape["recoding"] and not shape["splitting"], 300)


def overhead(cluster):
    """Bytes on the disks for each byte of content."""
    chunks = cluster.admin.json("du", "/")["cluster"]
    return chunks["disk_bytes"] / chunks["unique_bytes"]


def test_one_machine_grows_and_says_what_it_cannot_do(cluster, work):
    shape = {"cluster.profile": "1+1", "cluster.pg_count": 8, "search.enabled": False}
    Machine(cluster, "node1", 6, shape).found()
    admin, grow = cluster.admin, cluster.admin.with_options("admin", "cluster", "grow")
    admin("put", random_files(work / "tree", SIZES[::4]), "/tree")
    assert "nothing is in progress" in grow()
    assert "needs 14 disks" in grow.refusal("--profile", "10+4")
    assert "power of two" in grow.refusal("--pg-count", 4)
    assert "at most double" in grow.refusal("--tree-partitions", 9)
    assert grow.attempt("--profile", "ten").code == 2

    grow("--profile", "4+2", "--tree-partitions", 5, "--index-partitions", 5)
    grown(cluster)
    assert "2.0 times the space of 4+2" in grow.refusal("--profile", "2+4")
    assert "can only widen" in grow.refusal("--profile", "5+1")
    cluster.wait_until_healthy()
    partly = grow.refusal("--pg-count", 16, "--tree-partitions", 11)
    assert "has begun to grow to 16 placement groups; cannot grow to 11" in partly
    assert grown(cluster) == {
        "profile": "4+2",
        "pg_count": 16,
        "tree_partitions": 5,
        "index_partitions": 5,
        "recoding": None,
        "splitting": None,
        "waiting": [],
    }
    assert overhead(cluster) < 1.6, "the stripes were recoded"
    assert reads_back(admin, "/tree", work / "tree")
    assert "cluster.grow" in admin("admin", "audit")


@pytest.mark.release
def test_the_profile_changes_and_partitions_double_under_load_with_kills(cluster, sandbox, work):
    def machine(number):
        shape = {"cluster.profile": "1+1", "cluster.pg_count": 64, "zone": f"zone{number}"}
        return Machine(cluster, f"node{number}", 3, shape)

    machines = [machine(number) for number in (1, 2, 3)]
    machines[0].found()
    for other in machines[1:]:
        other.join()
        other.start()
    cluster.wait_until_healed()
    admin, live = cluster.admin, work / "live"
    admin("put", random_files(work / "tree", SIZES * 4), "/tree")
    homes = [cluster.user(f"user{number}") for number in range(6)]
    live.mkdir()

    def write(number):
        (live / str(number)).write_bytes(os.urandom(SIZES[number * 7 % len(SIZES)]))
        homes[number % len(homes)]("put", live / str(number), f"/{number}")

    load = Repeating(sandbox, write)
    before = overhead(cluster)
    for options in (("--profile", "4+2"), ("--tree-partitions", 8, "--index-partitions", 8), ("--pg-count", 128)):
        admin("admin", "cluster", "grow", *options)
        for victim in machines:
            victim.stop(signal.SIGKILL)
            assert load.wait_for_more(2), f"it serves without a node after {options}"
            victim.start()
            cluster.wait_for_voters()
        grown(cluster)
        cluster.wait_until_healed(300)
    count = load.stop()
    print(f"{count} writes meanwhile; stored per byte: {before:.2f} before, {overhead(cluster):.2f} after")
    assert overhead(cluster) < 1.6 < before
    assert {item["slots"] for item in admin.json("admin", "slot", "list")["partitions"]} == {2048}
    assert eventually(lambda: admin("admin", "meta", "compare")), "replicas agree"

    machines[1].stop(signal.SIGKILL)
    assert reads_back(admin, "/tree", work / "tree"), "every byte is read back without one of the nodes"
    for number in range(1, count + 1):
        assert homes[number % len(homes)]("cat", f"/{number}").stdout == (live / str(number)).read_bytes()
