"""Folder sync between devices and a single node: the first sync, changes, sharing, selection, limits and guards."""

import os
import shutil
import stat

import pytest

from harness import eventually
from harness.devices import Device, agree, diverging, settle, synced_pair
from harness.trees import allocated_bytes, write, write_sparse

LARGE = os.urandom(1_500_000)


@pytest.fixture
def pair(cluster):
    """Both folders have a few files."""
    a, b = synced_pair(cluster)
    for name, content in (("docs/large", LARGE), ("docs/deep/one", "one"), ("small", "small")):
        write(a.folder / name, content)
    agree(a, b)
    return a, b


def arrives(path, text):
    return eventually(lambda: path.read_text() == text)


def test_the_first_sync_joins_two_folders(cluster, work):
    cluster.up()
    cluster.create_account("ann")
    a, b = (Device.join(cluster, "ann", name) for name in "ab")
    write(a.folder / "docs/large", LARGE)
    write(a.folder / "docs/deep/one", "one")
    (a.folder / "empty").mkdir()
    write(b.folder / "from-b", "only on b")
    present = write(b.folder / "docs/large", LARGE)
    inode = present.stat().st_ino
    assert "cloudsync sync daemon" in a.sync.attempt("status"), "status says how to start the daemon"
    assert a.sync.attempt("stauts").code == 2, "a mistyped command creates no folder"
    assert not (work / "stauts").exists()
    once = a.cloudsync.json("sync", "--once", a.folder, "/box")
    assert once["folders"][0]["state"] == "synced", "--once uploads a folder"
    assert a.cloudsync("cat", "/box/docs/deep/one").text == "one", "the cluster has its files"
    add = a.sync.with_options("add")
    assert "overlaps" in add.refusal(a.folder / "docs", "/other"), "a nested folder is refused"
    assert "already synced with /box" in add.refusal(a.folder, "/other"), "a second remote is refused"
    assert "credential file" in add.refusal(work, "/other"), "a folder with the credential file is refused"
    assert "not a directory" in add.refusal(work / "other", "/box/docs/large"), "a remote file is refused"
    assert [folder["remote"] for folder in a.cloudsync.json("sync", "list")] == ["/box"], "the folder is listed"
    assert a.launch(), "the daemon starts"
    assert "already running" in a.sync.refusal("daemon"), "a second daemon is refused"
    assert stat.S_IMODE((work / "a.sync").stat().st_mode) == 0o700, "only the user can reach its socket"
    assert b.launch(b.folder, "/box"), "a partly populated folder syncs in the foreground"
    assert agree(a, b), "both folders are equal"
    assert present.stat().st_ino == inode, "the file that was present is not replaced"
    assert len(a.cloudsync.json("history", "/box/docs/large")) == 1, "and gets no second version"


def test_changes_arrive_and_files_keep_their_identity(pair):
    a, b = pair

    def inode(path):
        return a.cloudsync.json("stat", path)["inode"]

    write(a.folder / "docs/deep/one", "two")
    assert arrives(b.folder / "docs/deep/one", "two"), "an edit arrives automatically"
    identity = inode("/box/docs/deep/one")
    (b.folder / "docs/deep").rename(b.folder / "moved")
    write(b.folder / "from-b", "only on b")
    x, y = (write(a.folder / name, name) for name in "xy")
    assert arrives(a.folder / "moved/one", "two"), "a directory is renamed"
    assert agree(a, b), "the folders agree"
    assert inode("/box/moved/one") == identity, "its file keeps its identity"

    spare = x.rename(a.folder / "t")
    y.rename(x)
    spare.rename(y)
    write(a.folder / "moved/.one.new", "three").replace(a.folder / "moved/one")
    (a.folder / "link").symlink_to("../nowhere")
    write_sparse(a.folder / "sparse", 64 << 20, b"end")
    write(a.folder / "run", "#!/bin/sh\n", 0o755)
    with (a.folder / "docs/large").open("r+b") as file:
        os.pwrite(file.fileno(), b"X", 700_000)
    (a.folder / "from-b").unlink()
    assert agree(a, b), "a swap, an atomic save, a link, a hole and a deletion arrive"
    assert (b.folder / "x").read_text() == "y", "the swapped names are exchanged"
    assert inode("/box/moved/one") == identity, "the atomic save is a version of the same file"
    assert allocated_bytes(b.folder / "sparse") < 16 << 20, "the hole stays a hole"
    assert os.access(b.folder / "run", os.X_OK), "the executable bit arrives"
    trash = [path.read_bytes() for path in (b.folder / ".cloudsync/trash").rglob("*") if path.is_file()]
    assert b"only on b" in trash, "the deleted file is in the local trash"


def test_unsupported_and_ignored_files_stay_local(pair):
    a, b = pair
    write(a.folder / ".cloudsyncignore", "*.o\n")
    os.mkfifo(a.folder / "pipe")
    local = ["pipe", ".x.swp", "x.o", os.fsdecode(b"bad\xff")]
    for name in (*local[1:], "fine"):
        write(a.folder / name, "fine")
    assert a.sync.attempt("status", "--wait").code == 1, "a name that is not UTF-8 is a problem"
    assert any("bad" in problem["path"] for problem in a.status()["problems"]), "the status names it"
    assert arrives(b.folder / "fine", "fine"), "other files still sync"
    assert not any((b.folder / name).exists() for name in local), "pipes and ignored files stay here"
    assert "ignore" in a.sync.attempt("why", a.folder / "x.o"), "why explains an ignored file"
    assert a.cloudsync.json("sync", "why", a.folder / "fine")["is_synced"], "why confirms a synced file"
    for name in local:
        (a.folder / name).unlink()
    assert agree(a, b), "removing the file clears the problem"


def test_a_shared_directory_syncs_with_another_user(cluster, pair, sandbox):
    a, b = pair
    cluster.create_account("bob")
    c = Device.join(cluster, "bob", "c")
    assert a.cloudsync("share", "/box/docs", "bob", "--role", "editor"), "ann shares a directory while it is synced"
    namespace = c.cloudsync.json("shared")[0]["namespace"]
    assert c.cloudsync("shared", "add", f"id:{namespace}", "/team"), "bob mounts it"
    assert c.launch(), "his daemon starts without folders"
    assert c.sync("add", c.folder), "it picks up a new folder"
    assert agree(a, b), "ann's folders still agree"
    c.settle()
    assert sandbox.run("diff", "-r", a.folder / "docs", c.folder / "team"), "bob gets the shared files"
    his, hers = write(c.folder / "team/from-bob", "hello"), a.folder / "docs/from-bob"
    assert arrives(hers, "hello"), "his file reaches ann"
    with diverging(a, c):
        assert write(hers, "ann"), "they both edit it"
        write(his, "bob")
    assert [conflict["path"] for conflict in a.conflicts()] == ["/box/docs/from-bob"], "ann sees bob's conflict"
    assert c.sync("resolve", "--theirs", his), "bob resolves it"


def test_a_device_limits_what_it_syncs(pair):
    a, b = pair
    assert b.sync("exclude", b.folder / "docs/deep"), "b excludes a directory"
    settle(b, a)
    assert not (b.folder / "docs/deep").exists(), "it is removed from b only"
    assert (a.folder / "docs/deep/one").exists()
    assert b.sync("include", b.folder / "docs/deep"), "b includes it again"
    assert agree(a, b), "it returns"

    assert "at least" in a.sync.refusal("limit", "--upload", 0), "a rate of zero is refused"
    limits = a.cloudsync.json("sync", "limit", "--upload", "50MB", "--metered", "on")
    assert limits["upload"] == 50_000_000, "limits are set"
    assert limits["metered"]
    write(a.folder / "film", os.urandom(1_200_000))
    write(a.folder / "note", "note")
    assert arrives(b.folder / "note", "note"), "a metered device sends small files"
    assert eventually(lambda: a.status()["held"] == 1), "and holds large ones"
    a.sync("limit", "--upload", "none", "--metered", "off")
    assert agree(a, b), "they follow once it is unmetered"


def test_a_mass_deletion_needs_consent(pair, work):
    a, b = pair
    many = a.folder / "many"
    for number in range(80):
        write(many / str(number), str(number))
    assert agree(a, b), "many files are synced"
    early = a.sync.refusal("resume", "--restore", a.folder)
    assert "no guard" in early, "resume --restore is refused if no guard has tripped"
    many.rename(work / "away")
    assert "mass-deletion" in a.guard(), "a mass deletion is held back"
    assert a.cloudsync("cat", "/box/many/79").text == "79", "the cluster still has the files"
    a.sync("resume", "--restore", a.folder)
    agree(a, b)
    assert (many / "79").read_text() == "79", "--restore brings them back"
    shutil.rmtree(many)
    assert "mass-deletion" in a.guard(), "the next one is held back too"
    a.sync("resume", "--delete", a.folder)
    agree(a, b)
    assert not (b.folder / "many").exists(), "--delete deletes them everywhere"


def test_a_missing_restored_or_cloned_folder_stops_sync(pair, sandbox, work):
    a, b = pair
    assert b.quit(), "SIGTERM stops a daemon cleanly"
    disk = b.folder.rename(work / "disk")
    b.folder.mkdir()
    assert b.sync.attempt("--once", b.folder).code == 4, "an unmounted disk stops sync"
    assert b.launch(), "the daemon starts anyway"
    assert "folder-missing" in b.guard(), "it names the cause"
    assert "does not answer" in b.sync.refusal("resume", "--delete", b.folder), "--delete does not clear that guard"
    b.folder.rmdir()
    disk.rename(b.folder)
    b.sync("resume")
    assert agree(a, b), "sync resumes when the disk is back"
    assert (a.folder / "docs/large").exists()

    b.quit()
    sandbox.run("cp", "-a", b.folder, work / "backup")
    shutil.rmtree(b.folder)
    (work / "backup/small").unlink()
    (work / "backup").rename(b.folder)
    b.launch()
    assert "folder-restored" in b.guard(), "a restored backup stops sync"
    b.sync("resume", "--restore", b.folder)
    agree(a, b)
    assert (b.folder / "small").read_text() == "small", "--restore deletes nothing"

    b.quit()
    b.cloudsync = b.cloudsync.with_env(CLOUDSYNC_MACHINE_ID="clone")
    b.launch()
    assert "machine-cloned" in b.guard(), "a cloned machine stops sync"
    b.sync("resume", "--restore", b.folder)
    assert agree(a, b), "--restore adopts it"


def test_another_account_does_not_take_a_folder_over_unasked(cluster, pair):
    a, _ = pair
    (a.folder / "private").write_text("mine")
    a.settle()
    a.quit()
    cluster.create_account("zoe")
    other = Device.join(cluster, "zoe", "second")
    other.folder = a.folder
    assert "another account" in other.sync.refusal("--once", other.folder, "/box")
    assert not other.cloudsync.attempt("stat", "/box/private"), "nothing is uploaded"
    a.launch()
    assert a.settle(), "its owner is not disturbed"
    a.quit()
    other.launch()
    other.sync("resume", "--restore", other.folder)
    other.settle()
    assert other.cloudsync("cat", "/box/private").text == "mine", "--restore hands it over"
    other.quit()
    a.launch()
    assert a.guard() == "other-remote"


def test_local_files_outlast_their_remote_directory(pair):
    a, b = pair
    a.cloudsync("rm", "-r", "/box")
    assert "remote-missing" in a.guard(), "a removed remote directory stops sync"
    assert (a.folder / "small").read_text() == "small", "the local files stay"
    a.sync("resume", "--restore", a.folder)
    a.settle()
    assert a.cloudsync("cat", "/box/small").text == "small", "--restore uploads them again"
    assert b.sync("remove", b.folder), "a folder is removed"
    assert (b.folder / "small").exists(), "its files stay and its database is deleted"
    assert not (b.folder / ".cloudsync/state.db").exists()
