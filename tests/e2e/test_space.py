"""Garbage collection reclaims the space of deleted files, although the node is killed during a cycle.

MB sets the size of the acceptance run, and RESERVED the bytes that each disk may preallocate.
"""

import os
import signal

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.trees import KIB, MIB, write_random

RESERVED = int(os.environ.get("RESERVED", "17000000"))
# All cycles are started explicitly.
SETTINGS = ("[gc]", "period = 31536000", "grace = 0")
SIZES = [
    pytest.param(64, marks=pytest.mark.slow, id="small"),
    pytest.param(int(os.environ.get("MB", "2000")), marks=pytest.mark.acceptance, id="large"),
]


def pieces(total, size):
    return [min(size, total - start) for start in range(0, total, size)]


def on_disks(cluster):
    counted = cluster.sandbox.run("du", "--total", "--summarize", "--block-size=1", *cluster.data.glob("disk*/seg"))
    return int(counted.text.split()[-2])


def run_cycle(admin):
    """Returns all cycles so far."""
    return admin.json("admin", "gc", "start", "--now", "--wait")["cycles"]


def swept(cycles):
    return sum(cycle["swept"]["chunks"] for cycle in cycles)


def is_swept(admin):
    """A large directory is erased incrementally, so cycles continue until one finds nothing."""
    cycles = run_cycle(admin)
    return swept(cycles) > 0 and cycles[-1]["condemned"]["chunks"] + cycles[-1]["swept"]["chunks"] == 0


@pytest.mark.parametrize("megabytes", SIZES)
def test_purged_files_give_their_space_back(cluster, work, megabytes):
    admin, tree, large, small = cluster.admin, work / "tree", megabytes * 400_000, megabytes * 100_000
    cluster.up()
    admin("admin", "protection", "window", "off", "--now")
    assert cluster.stop() == 0
    assert cluster.serve(*SETTINGS), "a node starts with no GC grace period"
    for side in ("kept", "gone"):
        random_files(tree / side, pieces(large, 7 * MIB), "large")
        random_files(tree / side, pieces(small, 50 * KIB), "small")
    assert admin("put", tree, "/tree"), f"{megabytes} MB are stored"
    usage = admin.json("du", "/tree")
    assert (usage["unique_bytes"], usage["purgeable_bytes"]) == (usage["bytes"], 0), "no bytes are purgeable"
    assert "frees at most" in admin("rm", "-r", "/tree/gone"), "removing half of them reports the space to be freed"
    usage = admin.json("du", "/tree")
    assert usage["trash_bytes"] == usage["purgeable_bytes"] == usage["unique_bytes"] == large + small, (
        "the trash holds them"
    )
    for _ in range(2):
        assert run_cycle(admin), "a GC cycle runs"
    assert swept(run_cycle(admin)) == 0, "GC keeps trashed files"
    admin("restore", "/tree/gone")
    assert reads_back(admin, "/tree/gone", tree / "gone"), "the trashed files can be restored"
    admin("rm", "-r", "/tree/gone")
    assert admin("trash", "empty", "--yes"), "the files are purged"
    assert admin("admin", "gc", "start", "--dry-run"), "a GC dry run succeeds"
    admin("admin", "gc", "start", "--now")
    assert cluster.stop(signal.SIGKILL) == 137, "kill -9 in the middle of a cycle"
    assert cluster.serve(*SETTINGS), "it starts again"
    assert eventually(lambda: is_swept(admin), 600), "a few cycles later its chunks are gone"
    # 4+2 uses 1.5 times the size, small chunks have three copies, and segments preallocate space.
    most = (large * 1.5 + small * 3) * 1.05 + 6 * RESERVED
    assert eventually(lambda: on_disks(cluster) <= most), "the disk space is reclaimed"
    assert reads_back(admin, "/tree/kept", tree / "kept"), "the remaining files are intact"
    check_versions_share_chunks(admin, work / "long")
    assert cluster.stop(signal.SIGKILL) == 137, "kill -9"
    cluster.serve("[gc]", "grace = 0")
    assert reads_back(admin, "/tree/kept", tree / "kept"), "the files are intact after a restart"
    assert eventually(lambda: admin.attempt("admin", "heal", "status").code == 0), "nothing is missing on any disk"


def check_versions_share_chunks(admin, file):
    admin("put", write_random(file, 30_000_000), "/long")
    with file.open("a") as opened:
        opened.write("more\n")
    assert admin("put", file, "/long"), "a large file is appended to"
    own = [version["own_bytes"] for version in admin.json("history", "/long")]
    assert all(0 < size < 3_000_000 for size in own), "its versions share all but the last chunks"
    assert admin.json("du", "/long")["old_version_bytes"] == own[1], "the old version counts only its own bytes"
