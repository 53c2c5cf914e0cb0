"""Restores a backup that is older than two of three machines. Every file of it must come back without further steps.

That happens twice: on a node that still knows the newer layout, and into an empty data directory. PG_COUNT and
REDUNDANCY set the cluster's shape.
"""

import os
import re
import shutil
import signal

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.machines import Machine
from harness.trees import write

pytestmark = pytest.mark.slow

OAK_SIZES = [9000 * number for number in range(1, 57)]


def found_first_machine(cluster):
    """`up` takes over this cluster, which is smaller than the one it would create."""
    disks = [f"data/disk{number}" for number in range(1, 7)]
    lines = [
        'data = "data"',
        f'native = "{cluster.listen}"',
        f'control = "127.0.0.1:{cluster.port + 1}"',
        f"disks = {disks}",
        "[cluster]",
        f"pg_count = {os.environ.get('PG_COUNT', '64')}",
        f'profile = "{os.environ.get("REDUNDANCY", "2+1")}"',
    ]
    cluster.cloudsync("init", "--config", write(cluster.work / "first.toml", "\n".join(lines)))
    return cluster.up()


def joined(cluster, number, *roles):
    machine = Machine(cluster, f"node{number}", 2, {"zone": f"zone{number}", "roles": roles})
    machine.join(roles[0])
    return machine


def complete_disks(cluster):
    """The disk list, if all three machines vote and serve."""
    status = cluster.status()
    assert (status["state"], status["nodes"]) == ("healthy", 3)
    assert all(len(partition["voters"]) == 3 for partition in status["partitions"])
    disks = cluster.admin.json("admin", "disk", "list")
    assert len(disks) == 10
    return disks


def is_complete(cluster):
    return eventually(lambda: complete_disks(cluster))


def finds(cluster, name, count):
    find = cluster.admin.with_options("find", "--names", "--limit", 100, name)
    return eventually(lambda: len(re.findall("(?m)^/", find().text)) == count)


def new_inode(cluster, directory):
    cluster.admin("mkdir", directory)
    return cluster.admin.json("stat", directory)["inode"]


def lose_metadata(cluster, first, others):
    for machine in others:
        machine.stop(signal.SIGKILL)
        shutil.rmtree(machine.data / "meta")
    assert first.stop(signal.SIGKILL) == 137, "all metadata is lost"
    shutil.rmtree(cluster.data / "meta")


def test_a_backup_from_before_two_machines_joined_is_restored(cluster, work):
    admin, tree = cluster.admin, random_files(work / "tree", OAK_SIZES, "oak")
    assert found_first_machine(cluster), "a cluster starts on one machine"
    assert admin("put", tree, "/tree"), "files are stored"
    removed = joined(cluster, 9, "block")
    assert admin("admin", "node", "remove", 2, "--yes"), "a node joins and is removed"
    assert admin("admin", "backup", "create", "backups"), "a backup is made"
    others = [joined(cluster, number, "meta", "block") for number in (2, 3)]
    for machine in others:
        machine.start()
    most = sum(OAK_SIZES) * 1.5 * 0.4
    assert eventually(
        lambda: sum(disk["used_bytes"] for disk in complete_disks(cluster) if disk["node"] == 1) < most
    ), "most shards move to them"
    admin("rm", "-r", "/tree")
    lost_inode = new_inode(cluster, "/later")
    assert finds(cluster, "later", 1), "the tree changes after the backup"

    lose_metadata(cluster, cluster.server, others)
    restore_where_the_layout_is_remembered(cluster, others, tree)
    first_inode = new_inode(cluster, "/again")
    assert first_inode > lost_inode + 1000, "no inode is used twice"
    for number in range(12):
        write(work / f"ferns/fern{number}", f"{number}\n")
    assert admin("put", "ferns", "/ferns"), "the journal grows past its former end"
    (work / "link").symlink_to(work)
    assert cluster.stop(signal.SIGKILL) == 137
    first = cluster.cloudsync.spawn("node", "--config", "link/data/../first.toml")
    assert is_complete(cluster), (
        "the first node restarts with search, and other paths to its disks, which are still six"
    )
    assert finds(cluster, "fern", 13), "search finds the new and the restored files"
    assert finds(cluster, "oak", 56)

    lose_metadata(cluster, first, others)
    restore_from_disks_and_key(cluster, [*others, removed], tree)
    assert new_inode(cluster, "/again") > first_inode + 1000, "no inode is used twice"
    assert finds(cluster, "oak", 56)
    assert finds(cluster, "fern", 0), "search forgets the files that were lost"
    refused = eventually(lambda: "does not accept this node" in removed.log)
    assert refused, "the node that was removed before the backup stays out"
    assert complete_disks(cluster)
    for machine in others:
        assert not re.search("removed|wipe", machine.log), "no other was told that it was removed, or to wipe a disk"
    for machine in (others[1], removed):
        machine.stop(signal.SIGKILL)
    assert eventually(lambda: reads_back(admin, "/tree", tree)), "with a machine stopped, all files are still readable"


def restore_where_the_layout_is_remembered(cluster, others, tree):
    admin = cluster.admin.with_options("admin")
    assert admin("backup", "restore", "backups", "--data", cluster.data), "the backup is restored"
    assert cluster.up("--no-search"), "the first node starts, without search"
    assert cluster.wait_for_problem("restored from a backup"), "it is not healthy on its own"
    assert admin.attempt("lost", "list").code == 3, "nor does it say that nothing is lost"
    verified = admin.attempt("-o", "json", "verify")
    assert (verified.code, verified.json()["checked"]) == (3, 56)
    unreadable = {(file["owner"], file["path"][:9]) for file in verified.json()["unreadable"]}
    assert unreadable == {("admin/admin", "/tree/oak")}, "verify names what needs the other machines"
    for machine in others:
        machine.start()
    assert is_complete(cluster), "with them, the cluster heals"
    assert reads_back(cluster.admin, "/tree", tree), "every file of the backup is intact"
    assert "nothing is lost" in admin("lost", "list"), "nothing is lost"
    verified = admin.json("verify")
    assert (verified["checked"], verified["unreadable"]) == (56, []), "verify reads every file"
    verified = admin.json("verify", "--sample", 5)
    assert (verified["checked"], verified["versions"]) == (5, 56), "or a sample"


def restore_from_disks_and_key(cluster, others, tree):
    admin = cluster.admin.with_options("admin")
    shutil.copy(cluster.data / "keys/cluster.key", cluster.work)
    cluster.sandbox.run("rm", "-r", *(path for path in cluster.data.iterdir() if not path.match("disk?")))
    restored = admin("backup", "restore", "backups", "--config", "first.toml", "--key", "cluster.key")
    assert restored, "the same backup is restored"
    assert cluster.up(), "the first node starts"
    assert eventually(lambda: "chunks lost" in admin.attempt("lost", "list")), "alone, it finds chunks missing"
    for machine in others:
        machine.start()
    assert is_complete(cluster), "the later machines are taken in with their disks"
    assert reads_back(cluster.admin, "/tree", tree), "every file of the backup is intact"
    assert "nothing is lost" in admin("lost", "list"), "nothing is lost"
