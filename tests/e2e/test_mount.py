"""A cluster used through the kernel: reads, saves, shared folders, conflicts, crashes and offline use."""

import os
import shutil
import signal

import pytest

from harness import eventually
from harness.mounts import Mount, mount_small_disk

MEDIUM = os.urandom(3_000_000)
SMALL_CACHE = ("--cache-size", "32MB", "--pin", "/pinned")


@pytest.fixture
def admin(cluster):
    cluster.up()
    admin = cluster.admin
    for directory in ("/docs", "/pinned/deep", "/team"):
        admin("mkdir", "-p", directory)
    store(admin, "/pinned/deep/medium", MEDIUM)
    store(admin, "/pinned/small", "small")
    store(admin, "/docs/note", "one")
    return admin


@pytest.fixture
def a(admin):
    return Mount(admin, "a").start(*SMALL_CACHE)


@pytest.fixture
def b(admin):
    return Mount(admin, "b").start()


def store(admin, path, content):
    admin("put", "-", path, stdin=content)


def stored(admin, path, text):
    return eventually(lambda: admin("cat", path).text == text)


def shows(path, content):
    return eventually(lambda: path.read_bytes() == (content.encode() if isinstance(content, str) else content))


def names(directory):
    return " ".join(sorted(path.name for path in directory.iterdir()))


def cached_bytes(mount):
    return int(mount.cloudsync.sandbox.run("du", "-sb", mount.state / "cache").text.split()[0])


def test_unsuitable_mounts_are_refused(admin, a):
    mount = admin.with_options("mount", "--state")
    assert "another `cloudsync mount`" in mount.refusal(a.state, a.path), "a mount point in use is refused"
    assert "is not empty" in mount.refusal("c.state", "data"), "a directory with files is refused"
    assert "not a directory" in mount.refusal("c.state", "c", "/docs/note"), "a file cannot be mounted"
    outside = admin.attempt("mount", "--pin", "/team", "c", "/docs")
    assert outside.code == 2, "a pin outside the mount is a usage error"


def test_a_mount_follows_changes_made_elsewhere(admin, a):
    note = a.path / "docs/note"
    assert names(a.path) == "docs pinned team", "the root is listed"
    assert note.read_text() == "one", "a small file is read"
    store(admin, "/docs/note", "two, longer")
    assert shows(note, "two, longer"), "a new version replaces what the kernel cached"
    admin("mv", "/docs/note", "/docs/moved")
    assert eventually(lambda: not note.exists()), "a rename elsewhere is followed"


def test_writes_reach_another_mount(admin, a, b, sandbox):
    here, there = a.path / "docs/new", b.path / "docs/new"
    (here / "deep").mkdir(parents=True)
    (here / "deep/file").write_bytes(MEDIUM)
    (here / "link").symlink_to("deep/file")
    (here / "script").write_text("#!/bin/sh\necho runs\n")
    (here / "script").chmod(0o750)
    assert shows(there / "link", MEDIUM), "files, directories and links reach the other mount"
    assert eventually(lambda: "runs" in sandbox.run(there / "script")), "so does the executable bit"
    changed = MEDIUM[:2_000_000] + bytes([MEDIUM[2_000_000] ^ 1]) + MEDIUM[2_000_001:]
    with (here / "deep/file").open("r+b") as file:
        os.pwrite(file.fileno(), changed[2_000_000:2_000_001], 2_000_000)
    assert shows(there / "link", changed), "a write in the middle of a file arrives"

    note, temporary, backup = (a.path / "docs" / name for name in ("note", "temporary", "note~"))
    temporary.write_text("two")
    temporary.replace(note)
    assert stored(admin, "/docs/note", "two"), "a file renamed over another is saved"
    note.rename(backup)
    note.write_text("three")
    backup.unlink()
    assert stored(admin, "/docs/note", "three"), "so is one written after a backup"
    note.write_text("three")
    for name in (".note.swp", "film.part"):
        (a.path / "docs" / name).write_text("lock")
    shutil.rmtree(here)
    assert eventually(lambda: names(b.path / "docs") == "note"), "removals arrive, and working files stay local"
    version = admin.json("stat", "/docs/note")["version"]
    assert version == 3, "each save made one version, unless the content was unchanged"


def test_a_conflict_keeps_both_sides(admin, a, b):
    note = a.path / "docs/note"
    with note.open("ab", buffering=0) as file:
        file.write(b" mine")
        store(admin, "/docs/note", "theirs")
    assert shows(note, "theirs"), "after a conflict the mount shows the other side"
    [kept] = [conflict["mine"] for conflict in admin.json("sync", "conflicts")]
    assert admin("cat", "--version", kept["version"], kept["path"]).text == "one mine", "the cluster keeps this side"
    assert names(b.path) == "docs pinned team", "and lists no file for it"


def test_a_folder_is_shared_while_it_is_mounted(cluster, admin, a, b, sandbox):
    (a.path / "team/plan").write_text("plan")
    stored(admin, "/team/plan", "plan")
    cluster.create_account("bob")
    with (a.path / "team/plan").open("ab", buffering=0) as file:
        admin("share", "/team", "bob")
        file.write(b" more")
    assert shows(b.path / "team/plan", "plan more"), "an open file survives the sharing of its folder"
    assert sandbox.run("mv", b.path / "docs/note", b.path / "team/note"), "a file moves into a shared folder"
    assert shows(a.path / "team/note", "one"), "and arrives there"


def test_a_move_between_shared_folders_keeps_the_files(cluster, admin, a):
    cluster.create_account("bob")
    admin("share", "/team", "bob")
    note, medium = (admin.json("stat", path)["inode"] for path in ("/docs/note", "/pinned/deep/medium"))
    assert (a.path / "pinned/deep/medium").read_bytes() == MEDIUM
    (a.path / "docs/note").write_text("two")
    (a.path / "team/new").mkdir()
    (a.path / "docs/note").rename(a.path / "team/new/note")
    assert (a.path / "team/new/note").read_text() == "two"
    (a.path / "pinned/deep").rename(a.path / "team/deep")
    assert (names(a.path / "team/deep"), names(a.path / "pinned")) == ("medium", "small")
    (a.path / "team/deep/added").write_text("added")
    assert (a.path / "team/deep/medium").read_bytes() == MEDIUM
    assert [admin.json("stat", path)["inode"] for path in ("/team/new/note", "/team/deep/medium")] == [note, medium]
    assert stored(admin, "/team/deep/added", "added")


def test_a_mount_ends_cleanly(admin, a, b, sandbox):
    (a.path / "docs/last").write_text("last")
    assert a.stop() == 0, "SIGTERM unmounts"
    assert admin("cat", "/docs/last").text == "last", "after uploading"
    assert names(a.path) == "", "and leaves an empty mount point"
    sandbox.run("fusermount3", "-u", b.path)
    assert b.process.wait() == 0, "fusermount3 ends the process"
    c = Mount(admin, "c").start("--read-only", "/docs")
    assert names(c.path) == "last note", "a folder is mounted alone"
    assert "Read-only" in sandbox.program("touch").refusal(c.path / "last"), "--read-only refuses changes"
    assert c.stop(signal.SIGINT) == 0, "SIGINT unmounts"


@pytest.fixture
def big(admin):
    """Larger than the cache of mount a. List it before the mounts."""
    content = os.urandom(60_000_000)
    store(admin, "/big", content)
    return content


@pytest.mark.slow
def test_the_cache_holds_only_what_is_read_and_fits(big, a, b):
    with (b.path / "big").open("rb") as file:
        assert os.pread(file.fileno(), 100, 41_000_000) == big[41_000_000:41_000_100], "a range is read"
    assert cached_bytes(b) <= 8_000_000, "without the rest of the file"
    assert (a.path / "big").read_bytes() == big, "a file larger than the cache is read"
    assert cached_bytes(a) <= 32_100_000, "the cache stays within its limit"


@pytest.mark.slow
def test_a_mount_works_offline(cluster, admin, big, a, b):
    cluster.create_account("bob")
    (a.path / "team/plan").write_text("plan")
    stored(admin, "/team/plan", "plan")
    admin("share", "/team", "bob")
    shows(b.path / "team/plan", "plan")
    medium = MEDIUM[:-1]
    store(admin, "/pinned/deep/medium", medium)
    assert shows(a.path / "pinned/deep/medium", medium), "pinned folders are fetched"
    a.process.wait_for("available offline")
    assert (a.path / "docs/note").read_text() == "one"
    assert (a.path / "team/plan").read_text() == "plan"
    # This evicts everything that is not pinned.
    assert (a.path / "big").read_bytes() == big
    assert cluster.stop() == 0
    (a.path / "docs/offline").mkdir()
    (a.path / "docs/offline/file").write_text("offline")
    (a.path / "team/plan").write_text("edited")
    assert a.stop(signal.SIGKILL) == 137, "the mount is killed while the cluster is down"
    assert a.start(*SMALL_CACHE), "it starts again offline"
    assert (a.path / "docs/offline/file").read_text() == "offline", "with its changes"
    assert (a.path / "pinned/deep/medium").read_bytes() == medium, "and its pinned files"
    assert (a.path / "pinned/small").read_text() == "small", "even one that was never opened"
    cluster.up()
    assert stored(admin, "/docs/offline/file", "offline"), "the changes are uploaded when the cluster is back"
    assert shows(b.path / "team/plan", "edited"), "and the other mount catches up"


@pytest.mark.slow
def test_offline_renames_survive_the_removal_of_their_sources(cluster, admin):
    admin("mkdir", "/moves")
    for name in ("log", "draft", "final", "unread"):
        store(admin, f"/moves/{name}", name)
    store(admin, "/moves/unread", MEDIUM)
    mount = Mount(admin, "d").start("/moves")
    (mount.path / "log").read_text()
    assert cluster.stop() == 0
    (mount.path / "log").rename(mount.path / "log.1")
    (mount.path / "log").write_text("new")
    (mount.path / "draft").replace(mount.path / "final")
    (mount.path / "unread").rename(mount.path / "renamed")
    assert mount.stop(signal.SIGKILL) == 137
    cluster.up()
    for name in ("log", "draft", "unread"):
        admin("rm", f"/moves/{name}")
    mount.start("/moves")
    assert stored(admin, "/moves/log.1", "log"), "an offline rename survives the removal of its source"
    assert stored(admin, "/moves/final", "draft"), "also over another file"
    assert shows(mount.path / "renamed", MEDIUM), "and without cached content"
    assert mount.stop() == 0, "leaving nothing to send"
    assert "move-" not in admin("ls", "/"), "and nothing behind"


@pytest.mark.slow
@pytest.mark.root
def test_pinning_waits_for_space(admin, sandbox):
    mount = Mount(admin, "e")
    filler = mount_small_disk(sandbox, mount.state, "4m") / "filler"
    filler.write_bytes(bytes(2_000_000))
    process = mount.start("--pin", "/pinned").process

    def reports_full_disk():
        return any(
            "the cache cannot be written" in line.partition("incomplete")[2] for line in process.output.split("\n")
        )

    assert eventually(reports_full_disk), "pinning reports a full disk"
    assert "available offline" not in process.output, "instead of success"
    filler.unlink()
    assert eventually(lambda: "available offline" in process.output), "and finishes once there is space"
    assert mount.stop() == 0


@pytest.mark.slow
def test_a_mount_notices_a_restore_from_backup(cluster, admin, work):
    """After a restore, the same journal positions stand for other changes."""
    admin("mkdir", "/restored")
    admin("admin", "backup", "create", work / "backups")
    mount = Mount(admin, "f").start("/restored")
    store(admin, "/restored/lost", "lost")
    assert eventually(lambda: names(mount.path) == "lost"), "a mount follows changes that the backup lacks"
    assert mount.stop() == 0
    watch = admin.spawn("--timeout", 120, "-o", "json", "watch", "/restored")
    eventually(lambda: admin("put", "-", "/restored/watched", stdin="x") and "watched" in watch.output)
    assert cluster.stop(signal.SIGKILL) == 137
    shutil.rmtree(cluster.data / "meta")
    admin("admin", "backup", "restore", work / "backups", "--data", cluster.data)
    cluster.up()
    for name in ("one", "two", "three"):
        admin("mkdir", f"/restored/{name}")
    assert eventually(lambda: '"reset"' in watch.output), "a running watch notices the restore"
    mount.start("/restored")
    is_current = eventually(lambda: names(mount.path) == "one three two")
    assert is_current, "so does the mount, although the journal has passed its cursor"
    assert mount.stop() == 0
