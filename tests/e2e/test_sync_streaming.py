"""Devices download a large new file while it is still being uploaded."""

import os
import random

import pytest

from harness import eventually
from harness.devices import Device, agree, exchange, new_pair, settle
from harness.network import Host, traffic
from harness.trees import write

pytestmark = pytest.mark.slow

MIB = 1 << 20
# It has a hole and repeated chunks, which are not announced but shift the offsets of those that are.
FILM = bytes(3 * MIB) + random.Random(1).randbytes(17 * MIB)


def prefetched(device):
    return list((device.folder / ".cloudsync/staging").glob("upload-*"))


def wait_for_a_piece(device):
    """Returns the inode of the device's copy once it has bytes of the film at their offset."""

    def inode():
        pieces = range(3 * MIB, len(FILM), 256 << 10)
        for path in prefetched(device):
            data = path.read_bytes()
            if any(data[start : start + 4096] == FILM[start : start + 4096] for start in pieces):
                return path.stat().st_ino
        return None

    return eventually(inode)


def start_slow_upload(device, path):
    device.sync("limit", "--upload", "200kB")
    write(device.folder / "../stage", FILM)
    (device.folder / "../stage").rename(device.folder / path)


def finish_upload(device):
    device.sync("limit", "--upload", "none")
    device.settle()


def test_a_viewer_fetches_from_a_shared_folder_before_the_commit(cluster):
    cluster.up_nodes("--nodes", 3, "--profile", "2+1")
    ann, bob = Device(cluster.user("ann"), "a"), Device(cluster.user("bob"), "b")
    ann.cloudsync("mkdir", "-p", "/box/team/films")
    namespace = ann.cloudsync.json("share", "/box/team", "bob", "--role", "viewer")["namespace"]
    bob.once()
    bob.cloudsync("shared", "add", f"id:{namespace}", "/box/anns")
    exchange(ann, bob)
    for device in (ann, bob):
        device.launch()
    start_slow_upload(ann, "team/films/film")
    inode = wait_for_a_piece(bob)
    assert not ann.cloudsync("ls", "/box/team/films").text.strip(), "nothing is committed yet"
    assert not list((bob.folder / "anns/films").iterdir())
    assert not prefetched(ann), "the uploader does not fetch its own file"
    finish_upload(ann)
    bob.settle()
    film = bob.folder / "anns/films/film"
    assert (film.read_bytes() == FILM, film.stat().st_ino, prefetched(bob)) == (True, inode, [])


def test_only_devices_that_would_download_the_file_fetch_it(cluster):
    a, b = new_pair(cluster)
    excluding, metered, uploading = others = [Device.join(cluster, "ann", name) for name in "cde"]
    (a.folder / "films").mkdir(parents=True)
    exchange(a, b, metered)
    excluding.once("--exclude", "films")
    uploading.once("--direction", "upload")
    metered.sync("limit", "--metered", "on")
    for device in (a, *others):
        device.launch()
    start_slow_upload(a, "films/film")
    b.launch()
    wait_for_a_piece(b)
    settle(*others)
    assert [prefetched(device) for device in others] == [[], [], []]


def test_a_file_that_changes_during_its_upload_arrives_as_it_ended(cluster):
    a, b = new_pair(cluster)
    exchange(a, b)
    for device in (a, b):
        device.launch()
    start_slow_upload(a, "film")
    wait_for_a_piece(b)
    write(a.folder / "film", os.urandom(4 * MIB) + bytes(4 * MIB))
    finish_upload(a)
    assert agree(a, b)


def test_an_abandoned_upload_leaves_nothing(cluster):
    a, b = new_pair(cluster)
    exchange(a, b)
    for device in (a, b):
        device.launch()
    start_slow_upload(a, "film")
    wait_for_a_piece(b)
    before = traffic("lo")[0]
    (a.folder / "film").unlink()
    a.settle()
    assert traffic("lo")[0] - before < len(FILM) / 2, "the upload stops"
    assert eventually(lambda: not prefetched(b), seconds=120)
    assert [path.name for path in b.folder.iterdir()] == [".cloudsync"]


def test_put_announces_its_file_too(cluster, sandbox, work):
    host = Host(sandbox, "slow")
    host.share_loopback(0)
    a, b = new_pair(cluster)
    exchange(a, b)
    b.launch()
    write(work / "film", FILM)
    queue = host.runs(sandbox.program("tc", "qdisc"))
    queue("add", "dev", "uplink", "root", "tbf", "rate", "2mbit", "burst", "128k", "latency", "200ms")
    put = host.runs(a.cloudsync).spawn("put", work / "film", "/box/film")
    inode = wait_for_a_piece(b)
    assert traffic(host.link)[0] < len(FILM) / 3, "small requests overtake the chunks that are queued"
    queue("delete", "dev", "uplink", "root")
    assert put.wait() == 0
    b.settle()
    assert ((b.folder / "film").read_bytes() == FILM, (b.folder / "film").stat().st_ino) == (True, inode)


def test_a_file_that_is_being_copied_in_gets_no_truncated_version(cluster):
    a, b = new_pair(cluster)
    exchange(a)
    a.launch()
    a.sync("limit", "--upload", "2MB")
    with (a.folder / "film").open("wb", buffering=0) as file:
        for start in range(0, len(FILM), 512):
            file.write(FILM[start : start + 512])
            # This hides from the watcher that the file is still open.
            os.fchmod(file.fileno(), 0o644)
            if start % 8192 == 0:
                os.fsync(file.fileno())
    a.settle()
    versions = b.cloudsync.json("history", "/box/film")
    assert [version["size"] for version in versions if version["size"]] == [len(FILM)]
