"""Freeing space needs no space, on the metadata disk or on data disks."""

import os
import shutil

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back, round_trip
from harness.machines import Machine
from harness.mounts import mount_small_disk

pytestmark = [pytest.mark.slow, pytest.mark.root]

FULL = "the metadata disk is full"


@pytest.fixture
def node(cluster, work):
    """Not yet founded, so that a test can mount its disks."""
    shape = {"cluster.profile": "1+1", "cluster.pg_count": 64, "search.enabled": False}
    return Machine(cluster, "node", 3, {**shape, "gc.grace": 0, "gc.backups": work / "backups"})


def fill(directory):
    """Takes what is free now, and nothing that the node gives up meanwhile."""

    def allocate():
        with (directory / "filler").open("wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(directory).free)
        return True

    eventually(allocate)


def purge(admin, path):
    admin("rm", "-r", path)
    admin("admin", "protection", "window", "off", "--now")
    admin("trash", "empty", "--yes")


def collect(admin):
    return admin("admin", "gc", "start", "--now", "--wait")


def test_a_metadata_disk_that_others_filled_allows_every_kind_of_deletion(cluster, node, sandbox, work):
    mount_small_disk(sandbox, node.data, "108m")
    node.found()
    admin = cluster.admin
    admin("put", random_files(work / "tree", [10, 900_000]), "/tree")
    admin("admin", "namespace", "create", "spare")
    fill(node.data)
    eventually(lambda: FULL in node.log)
    assert "is full" in admin.refusal("--timeout", 2, "mkdir", "/more")
    assert reads_back(admin, "/tree", work / "tree"), "reads continue"
    purge(admin, "/tree")
    assert admin("admin", "namespace", "delete", "spare")
    assert collect(admin)
    (node.data / "filler").unlink()
    assert eventually(lambda: round_trip(admin, "/more")), "writes resume"


@pytest.mark.release
def test_a_metadata_disk_full_of_files_serves_them_and_is_freed_by_deleting_them(cluster, node, sandbox, work):
    mount_small_disk(sandbox, node.data, "108m")
    node.found()
    admin = cluster.admin
    admin("put", "-", "/kept", stdin="kept")
    # Files of this size are stored in the metadata.
    upload = admin.spawn("put", random_files(work / "tree", [4000] * 28_000), "/tree")
    eventually(lambda: FULL in node.log or "No space left" in node.log or not upload.is_running)
    upload.stop()
    assert admin("cat", "/kept").text == "kept", "reads continue"
    purge(admin, "/tree")
    assert eventually(lambda: admin("put", work / "tree/0", "/more")), "writes resume"
    assert "No space left" not in node.log, "the node never ran out of space"


def test_data_disks_that_others_filled_give_back_what_is_deleted(cluster, node, sandbox, work):
    for disk in node.disks:
        mount_small_disk(sandbox, disk, "150m")
    node.found()
    admin = cluster.admin
    admin("put", random_files(work / "gone", [1_000_000] * 40), "/gone")
    admin("put", random_files(work / "kept", [1_000_000] * 5), "/kept")
    for disk in node.disks:
        fill(disk)
    purge(admin, "/gone")
    assert eventually(lambda: collect(admin) and all(shutil.disk_usage(disk).free > 10**7 for disk in node.disks))
    assert eventually(lambda: round_trip(admin, "/more")), "uploads resume"
    assert reads_back(admin, "/kept", work / "kept")


@pytest.mark.release
def test_recoding_finishes_on_small_disks_that_are_two_thirds_full(cluster, node, sandbox, work):
    for disk in node.disks:
        mount_small_disk(sandbox, disk, "150m")
    node.found()
    admin = cluster.admin
    admin("put", random_files(work / "tree", [1_000_000] * 150), "/tree")
    admin("admin", "cluster", "grow", "--profile", "2+1")
    cluster.wait_for("cluster grow", lambda shape: not shape["recoding"])
    assert eventually(lambda: round_trip(admin, "/more"))
    assert reads_back(admin, "/tree", work / "tree")
