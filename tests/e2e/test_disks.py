"""Disk faults on one node. It must keep serving, report faulty disks, format only new ones and accept returning ones.

The acceptance tests use twelve disks and 4+2. After a fault, data is intact or reported lost, and redundancy returns.
"""

import os
import shutil
import time

import pytest

from harness import Cluster, eventually
from harness.baseline import Baseline, round_trip
from harness.damage import flip, swap
from harness.disks import Disks
from harness.file_systems import FileSystem

SIZES = [number * number * 12_000 for number in range(20)]

slow, acceptance = pytest.mark.slow, pytest.mark.acceptance


class Node:
    def __init__(self, cluster, count):
        self.cluster, self.disks, self.away = cluster, Disks(cluster), cluster.work / "away"
        cluster.up("--disks", count)
        assert self.disks.wait_until_healthy(), "it is healthy at once: all disks were registered together"
        self.admin, self.baseline = cluster.admin, Baseline(cluster, SIZES)
        self._puts = 0

    def stop(self):
        assert self.cluster.stop() == 0, "SIGTERM stops it, exit code 0"

    def serves(self):
        self._puts += 1
        assert self.baseline.is_intact(), "all files are intact"
        assert round_trip(self.admin, f"/new{self._puts}"), "a put works"

    def heals(self):
        assert self.disks.wait_until_healthy(), "the cluster heals without a restart"
        assert self.baseline.is_intact(), "all files are intact"

    def is_degraded(self):
        assert self.admin.attempt("admin", "disk", "list").code == 3, "disk list exits with code 3"
        assert self.admin.attempt("admin", "cluster", "status").code == 3, "cluster status exits with code 3"

    def wipe(self, disk):
        """Returns its id."""
        number = self.disks.id(disk)
        self.disks[disk].rename(self.cluster.work / f"wiped{number}")
        self.disks[disk].mkdir()
        return number


@pytest.fixture
def eight(cluster):
    return Node(cluster, 8)


@pytest.fixture
def twelve(cluster):
    return Node(cluster, 12)


def is_empty(directory):
    return not any(directory.iterdir())


@slow
def test_a_node_starts_with_the_disks_that_it_finds(cluster, eight, work):
    disks = eight.disks
    eight.stop()
    fewer = cluster.cloudsync.refusal("up", "--data", cluster.data, "--listen", cluster.listen, "--disks", 6)
    assert "this cluster has 8 disks" in fewer, "starting with fewer disks is refused"
    assert cluster.up(), "the node starts without --disks"
    assert disks.wait_for_count("healthy", 8, of=8), "all eight disks are healthy"
    assert disks.wait_until_healthy(), "once they have caught up, disk list exits with 0"
    eight.stop()
    disks[3].rename(work / "three")
    disks[6].rename(work / "six")
    disks[6].mkdir()
    swap(disks[4], disks[5])
    assert cluster.up(), "one disk is gone, one directory is empty, two are exchanged: it starts"
    assert disks.wait_for_state(3, "missing", "is not there: mount it"), "the first is missing"
    assert disks.wait_for_state(6, "missing", "is empty: mount it"), "the second is missing"
    assert disks.wait_for_count("healthy", 6), "the other six serve"
    eight.is_degraded()
    assert cluster.wait_for_problem("disk3 is missing"), "the status names the missing disk"
    eight.serves()
    assert is_empty(disks[6]), "nothing was formatted in the empty directory"
    (work / "three").rename(disks[3])
    (work / "six").replace(disks[6])
    assert disks.wait_for_count("healthy", 8, of=8), "both come back: they serve without a restart"
    assert disks.wait_until_healthy(), "the cluster is healthy"


@slow
def test_indexes_move_to_the_data_directory_and_back(cluster, eight):
    def restart(place):
        eight.stop()
        cluster.sandbox.env["CLOUDSYNC_DISK_INDEX"] = place
        cluster.up()
        eight.heals()
        eight.serves()
        on_disks = [any(eight.disks[number].glob("index*")) for number in range(1, 9)]
        assert on_disks == [place == "disk"] * 8
        assert len(list(cluster.data.glob("indexes/*"))) == (8 if place == "data" else 0)

    for place in ("data", "disk", "data"):
        restart(place)
        assert "rebuilding" not in cluster.server.output, "the rows are copied"
    next(cluster.data.glob("indexes/*")).rename(cluster.data / "indexes" / ("0" * 32))
    restart("data")


@slow
def test_a_lost_disk_is_removed_and_new_ones_are_adopted(cluster, eight, work):
    disks, disk = eight.disks, eight.admin.with_options("admin", "disk")
    disks[2].rename(eight.away)
    assert disks.wait_for_state(2, "missing"), "a disk vanishes while it runs: it is missing"
    assert eight.baseline.is_intact(), "all files are there"
    remove = disk.with_options("remove-lost", disks.id(2))
    assert remove.attempt("--yes").code == 4, "removing it is refused while data depends on it"
    assert remove.attempt("--force").code == 4, "with --force the plan is shown first"
    assert remove("--force", "--yes"), "with --yes the disk is removed"
    assert cluster.wait_for("disk list", lambda found: len(found) == 7), "the node forgets it"
    assert disks.wait_until_healthy(), "its shards are rebuilt on other disks"
    assert eight.admin("admin", "heal", "status"), "heal status exits with 0"
    healed = cluster.report("heal", "status")["disks"]
    assert sum(entry["made"] for entry in healed) > 0, "heal status counts the rebuilt shards"
    eight.away.rename(disks[2])
    reported = cluster.wait_for_problem("was removed from the cluster: keep it until")
    assert reported, "the removed disk returns: it is reported and left alone"
    shutil.rmtree(disks[2])
    disks[2].mkdir()
    reported = cluster.wait_for_problem("is empty, but previously held a disk")
    assert reported, "the wiped disk is reported and left alone"
    assert is_empty(disks[2]), "its directory stays empty"
    assert disk("adopt", disks[2]), "the node adopts it as a new disk"
    assert disks.wait_until_healthy(), "the cluster is healthy"
    (work / "extra").mkdir()
    assert disk("adopt", work / "extra"), "a directory outside the configuration can be adopted"
    assert disk.attempt("adopt", work / "nothing").code == 1, "a missing directory is refused"
    assert disk.attempt("adopt", eight.baseline.files).code == 1, "a directory with other files is refused"
    assert disks.wait_until_healthy(), "the cluster is healthy"
    eight.stop()
    assert cluster.up(), "the node starts again"
    assert disks.wait_for_count("healthy", 9, of=9), "all nine disks are healthy"


@slow
def test_a_restored_image_is_complete_before_the_cluster_is_healthy(cluster, work):
    disks = Disks(cluster)
    cluster.up("--disks", 6)
    assert disks.wait_until_healthy()
    cluster.admin("put", "-", "/old", stdin="old" * 10_000)
    cluster.stop()
    shutil.copytree(disks[1], work / "image")
    cluster.up()
    baseline = Baseline(cluster, [200_000] * 20)
    cluster.stop()
    shutil.rmtree(disks[1])
    (work / "image").rename(disks[1])
    cluster.up()
    assert disks.wait_until_healthy()
    cluster.stop()
    for disk in (2, 3):
        shutil.rmtree(disks[disk])
    cluster.up()
    assert baseline.is_intact(), "a healthy 4+2 survives the loss of two more disks"


def test_an_idle_disk_that_hangs_blocks_no_thread_that_serves(cluster):
    """With one such thread, any background task that touches the disk from it stops the whole node."""
    cluster.cloudsync = cluster.cloudsync.with_env(TOKIO_WORKER_THREADS=1)
    node = Node(cluster, 8)
    node.disks.inject("1 any hang")
    assert node.disks.wait_for_state(1, "failed", "does not answer"), "the node reports the disk"
    node.serves()


def test_saving_the_progress_of_metadata_blocks_no_thread_that_serves(cluster, work):
    rules, unsynced = work / "rules", cluster.data / "store.new"
    cluster.cloudsync = cluster.cloudsync.with_env(TOKIO_WORKER_THREADS=1, CLOUDSYNC_DISK_FAULTS=rules)
    cluster.up("--no-search")
    rules.write_text(f"{unsynced} sync hang\n")
    assert eventually(lambda: round_trip(cluster.admin, "/file") and unsynced.exists()), "it serves while a save hangs"
    assert round_trip(cluster.admin, "/another"), "and goes on serving"
    rules.unlink()


@slow
@pytest.mark.root
def test_a_node_outlasts_a_frozen_file_system(cluster, eight, sandbox):
    """Unlike an injected hang, this one also holds up the disk's index."""
    eight.stop()
    disk, image = eight.disks[1], FileSystem(sandbox, "ext4")
    disk.symlink_to(shutil.move(disk, image.path))
    cluster.up()
    eight.heals()
    with image.frozen():
        eight.serves()
        assert eight.disks.wait_for_state(1, "failed", "has not answered"), "the disk is reported as failed"
        eight.serves()
    eight.heals()


@slow
def test_disks_that_hang_fail_or_lie_lose_nothing(eight):
    disks = eight.disks
    disks.inject("1 any hang")
    eight.serves()
    assert disks.wait_for_state(1, "failed", "does not answer"), "the disk is reported as failed"
    disks.inject()
    assert disks.wait_for_state(1, "healthy"), "it answers again: it serves again"
    disks.inject("7/seg read EIO", "8/seg read flip")
    assert eight.baseline.is_intact(), "one disk is unreadable and another corrupts reads: all files are there"
    disks.inject()
    assert disks.wait_until_healthy(), "lost shards are rebuilt"
    assert "nothing is lost" in eight.admin("admin", "lost", "list"), "nothing is lost, and lost list exits with 0"
    eight.stop()


def put_clone(node, place):
    node.cluster.sandbox.run("cp", "-a", node.disks[1], place)


def put_foreign_file(node, place):
    place.mkdir()
    (place / "thesis.tex").write_text("my thesis\n")


def put_disk_of_another_cluster(node, place):
    other = Cluster(node.cluster.sandbox)
    other.data = other.work / "other"
    other.up()
    other.stop()
    (other.data / "disk1").rename(place)


def put_garbled_superblocks(node, place):
    node.cluster.sandbox.run("cp", "-a", node.away, place)
    garbage = os.urandom(80)
    for name in ("SUPER.a", "SUPER.b"):
        (place / name).write_bytes(garbage)


def starts_without(node, disk, state, reason):
    assert node.cluster.up(), "it starts"
    assert node.disks.wait_for_state(disk, state, reason), f"the disk is {state}: {reason}"
    assert node.disks.wait_for_count("healthy", 11), "eleven disks are healthy"
    node.is_degraded()
    node.serves()


@acceptance
@pytest.mark.parametrize(
    ("replace", "state", "reason"),
    [
        pytest.param(lambda node, place: None, "missing", "is not there: mount it", id="missing"),
        pytest.param(lambda node, place: place.mkdir(), "missing", "is empty: mount it", id="emptied"),
        pytest.param(put_clone, "missing", "another disk is in its place", id="cloned"),
        pytest.param(put_foreign_file, "failed", "thesis.tex", id="foreign"),
        pytest.param(put_disk_of_another_cluster, "missing", "another disk is in its place", id="other_cluster"),
        pytest.param(put_garbled_superblocks, "failed", "no good superblock", id="superblocks"),
    ],
)
def test_a_disk_that_is_replaced_before_the_start_returns_online(twelve, replace, state, reason):
    place = twelve.disks[5]
    twelve.stop()
    place.rename(twelve.away)
    replace(twelve, place)
    starts_without(twelve, 5, state, reason)
    if replace is put_garbled_superblocks:
        for superblock in twelve.away.glob("SUPER.*"):
            shutil.copy(superblock, place)
    else:
        shutil.rmtree(place, ignore_errors=True)
        twelve.away.rename(place)
    twelve.heals()


@acceptance
@pytest.mark.parametrize(
    ("rule", "reason"), [("open EROFS", "os error 30"), ("any EIO", "os error 5")], ids=["read_only", "unreadable"]
)
def test_a_disk_that_fails_at_the_start_returns_online(twelve, rule, reason):
    twelve.stop()
    twelve.disks.inject(f"9 {rule}")
    starts_without(twelve, 9, "failed", reason)
    twelve.disks.inject()
    twelve.heals()


def exchange(disks):
    swap(disks[1], disks[2])
    swap(disks[3], disks[12])


def flip_index(disks):
    files = [file for file in (disks[3] / "index").iterdir() if file.suffix in (".sst", ".log")]
    files = [file for file in files if file.stat().st_size > 100]
    assert files, "the index is damaged"
    for file in files:
        flip(file, 60)


@acceptance
@pytest.mark.parametrize(
    "damage",
    [
        pytest.param(exchange, id="exchanged"),
        pytest.param(lambda disks: shutil.rmtree(disks[3] / "index"), id="index_gone"),
        pytest.param(lambda disks: (disks[3] / "index/CURRENT").unlink(), id="index_current"),
        pytest.param(flip_index, id="index_bit"),
    ],
)
def test_a_start_copes_with_exchanged_disks_and_damaged_indexes(cluster, twelve, damage):
    twelve.stop()
    damage(twelve.disks)
    assert cluster.up(), "it starts"
    twelve.heals()


@acceptance
@pytest.mark.parametrize(
    ("rules", "state", "reason"),
    [
        pytest.param(["2 any hang"], "failed", "does not answer", id="hang"),
        pytest.param(["2 read delay 300", "2 sync delay 300"], None, "", id="delays"),
        pytest.param(["2 any full"], "full", "", id="full"),
        pytest.param(["2/seg read flip"], None, "", id="lies"),
        pytest.param(["2/seg read EIO"], None, "", id="eio_reads"),
        pytest.param(["2/seg open EMFILE"], None, "", id="descriptors"),
    ],
)
def test_a_running_node_outlasts_a_faulty_disk(twelve, rules, state, reason):
    twelve.disks.inject(*rules)
    twelve.serves()
    if state:
        assert twelve.disks.wait_for_state(2, state, reason), f"the disk is {state}: {reason}"
    assert twelve.baseline.is_intact(), "all files are intact"
    twelve.disks.inject()
    twelve.heals()


@acceptance
def test_a_shutdown_does_not_wait_for_a_hung_disk(cluster, twelve):
    twelve.disks.inject("1 any hang")
    assert twelve.disks.wait_for_state(1, "failed", "does not answer"), "the disk is reported as failed"
    began = time.monotonic()
    cluster.stop()
    assert time.monotonic() - began < 45, "SIGTERM stops the node"
    twelve.disks.inject()
    assert cluster.up(), "it starts"
    twelve.heals()


@acceptance
def test_a_disk_vanishes_and_returns(twelve):
    twelve.disks[7].rename(twelve.away)
    assert twelve.disks.wait_for_state(7, "missing", "is not there"), "the disk is reported missing"
    twelve.serves()
    twelve.away.rename(twelve.disks[7])
    twelve.heals()


@acceptance
def test_a_disk_with_a_write_error_is_evacuated_and_replaced(cluster, twelve):
    disks, disk = twelve.disks, twelve.admin.with_options("admin", "disk")
    disks.inject("8/seg write EIO")
    # Enough chunks for one to be placed on that disk.
    assert round_trip(twelve.admin, "/eio", 30_000_000), "puts work"
    assert disks.wait_for_state(8, "read-only"), "the disk is read-only"
    disks.inject()
    assert disks.wait_for(8, lambda entry: entry["slots"] == 0, 180), "its slots move to other disks"
    assert twelve.baseline.is_intact(), "all files are intact"
    assert cluster.wait_for_status(lambda now: now["slots"]["syncing"] == 0, 180), "the moved slots are backfilled"
    lost = twelve.wipe(8)
    assert disks.wait_for_state(8, "missing"), "the old disk is missing"
    assert disk("remove-lost", lost, "--yes"), "the old disk is removed without --force"
    assert disk("adopt", disks[8]), "a new disk is adopted"
    twelve.heals()


def is_repaired_or_lost(status):
    return status["chunks"]["lost"] > 0 and status["chunks"]["thin"] == 0 and status["slots"]["syncing"] == 0


@acceptance
def test_files_beyond_the_tolerance_are_reported_lost_and_uploaded_again(cluster, twelve):
    admin, disks, files = twelve.admin, twelve.disks, twelve.baseline.files
    wiped = [twelve.wipe(9), twelve.wipe(10)]
    assert disks.wait_for_count("missing", 2), "two disks are missing"
    assert twelve.baseline.is_intact(), "all files are intact"
    wiped.append(twelve.wipe(11))
    assert disks.wait_for_count("missing", 3), "a third disk is missing"
    waits = cluster.wait_for_problem("repair waits: 3 disks in 1 node are unavailable at once")
    assert waits, "repair waits, and says so"
    for number in wiped:
        assert admin("admin", "disk", "remove-lost", number, "--force", "--yes"), f"disk {number} is removed"
    assert cluster.wait_for_status(is_repaired_or_lost, 180), "every chunk is repaired or reported lost"
    lost = admin.attempt("-o", "json", "admin", "lost", "list")
    assert lost.code == 3, "lost list exits with code 3"
    named = {file["path"] for file in lost.json()["files"] if file["newest"]}
    for file in files.iterdir():
        if f"/base/{file.name}" not in named:
            assert admin("cat", f"/base/{file.name}").stdout == file.read_bytes(), "files not reported lost are intact"
    assert named, "some files are reported lost"
    assert admin("put", files, "/base"), "the same files are uploaded again"
    assert cluster.report("lost", "list")["files"] == [], "none of them is reported lost any more"
    assert twelve.baseline.is_intact(), "all files are intact"
    for disk in (9, 10, 11):
        assert admin("admin", "disk", "adopt", disks[disk]), f"new disk {disk} is adopted"


@slow
@pytest.mark.root
def test_disks_keep_their_shards_while_the_device_with_their_indexes_is_full(cluster, eight, sandbox):
    eight.stop()
    image = FileSystem(sandbox, "ext4")
    (cluster.data / "indexes").symlink_to(image.path)
    sandbox.env["CLOUDSYNC_DISK_INDEX"] = "data"
    cluster.up()
    eight.heals()
    usage = shutil.disk_usage(image.path)
    with (image.path / "filler").open("wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, usage.free - usage.total * 3 // 100)
    assert cluster.wait_for_problem("takes no new content: free space in the data directory")
    assert not eight.admin.attempt("put", "-", "/refused", stdin="new" * 10_000)
    assert eight.disks.wait_for_count("healthy", 8), "no state takes the disks out of the placement table"
    assert eight.baseline.is_intact()
    (image.path / "filler").unlink()
    eight.heals()
    eight.serves()
