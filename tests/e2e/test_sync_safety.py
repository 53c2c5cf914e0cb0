"""Sync never destroys the only copy of something, leaves programs their files, and asks before accidents spread."""

import mmap
import os
import shutil
import stat
import time

import pytest

from harness import eventually
from harness.devices import Device, agree, exchange, losing_side, new_pair, settle, synced_pair
from harness.mounts import mount_small_disk
from harness.random_user import snapshot
from harness.trees import write, write_sparse
from harness.writers import git


def names(device, path="/box"):
    return {entry["path"].removeprefix(f"{path}/") for entry in device.cloudsync.json("ls", "-R", path)}


def test_ignored_files_outlast_their_directory(cluster):
    a, b = synced_pair(cluster)
    write(a.folder / ".cloudsyncignore", "raw/\n")
    write(a.folder / "p/x", "x")
    notes = write(a.folder / "p/raw/notes", "mine")
    write_sparse(a.folder / "p/raw/film", 11 << 30, b"end")
    settle(a, b)
    assert "p/raw" in a.sync.refusal("exclude", a.folder / "p"), "exclude names what was never uploaded"
    shutil.rmtree(b.folder / "p")
    (b.folder / ".cloudsyncignore").unlink()
    b.settle()
    assert "never uploaded" in a.problems()["p"], "a directory that is deleted elsewhere stays"
    a.quit()
    assert "never uploaded" in a.problems()["p"], "also after a restart"
    assert (notes.read_text(), (a.folder / "p/x").exists()) == ("mine", False), "with only its ignored files"
    assert not any("raw" in name for name in names(a)), "which stay private although the rule was deleted"
    shutil.rmtree(a.folder / "p/raw")
    assert a.once("--strict"), "without them, the deletion is completed"
    assert snapshot(a.folder) == {}


@pytest.mark.slow
@pytest.mark.root
def test_ignored_files_are_not_purged_for_a_download(cluster, sandbox, work):
    a, b = new_pair(cluster)
    a.folder = mount_small_disk(sandbox, work / "small", "120m") / "a"
    write(a.folder / ".cloudsyncignore", "raw/\n")
    write(a.folder / "p/x", "x")
    content = os.urandom(70 << 20)
    film = write(a.folder / "p/raw/film", content)
    exchange(a, b)
    shutil.rmtree(b.folder / "p")
    b.once()
    a.problems()
    write(b.folder / "large", os.urandom(30 << 20))
    b.once()
    assert "disk is full" in a.problems()["large"], "the download waits"
    assert film.read_bytes() == content, "and the only copy stays"


@pytest.mark.slow
def test_ignore_rules_arrive_before_the_first_upload(cluster):
    a, b = new_pair(cluster)
    write(a.folder / ".cloudsyncignore", ".env\nnode_modules/\n")
    write(a.folder / "app/.cloudsyncignore", "*.key\n")
    write(a.folder / "lib/.cloudsyncignore", "*.a\n")
    a.once()
    for name in (".env", "node_modules/m/index.js", "app/.env", "app/tls.key", "app/main.js", "lib/x.a", "lib/x.b"):
        write(b.folder / name, name)
    write(b.folder / "lib/.cloudsyncignore", "*.b\n")
    b.once()
    assert names(a) == {".cloudsyncignore", "app", "app/.cloudsyncignore", "app/main.js", "lib", "lib/.cloudsyncignore"}
    assert set((b.folder / "lib/.cloudsyncignore").read_text().split()) == {"*.a", "*.b"}, "differing rules are united"


def test_a_program_keeps_the_file_that_it_writes(cluster):
    a, b = synced_pair(cluster)
    write(a.folder / "log", "")
    a.settle()
    with (a.folder / "log").open("ab", buffering=0) as log:
        log.write(b"a\n")
        assert eventually(lambda: (b.folder / "log").read_text() == "a\n"), "an open file is uploaded"
        write(b.folder / "log", "a\nb\n")
        b.settle()
        assert "open for writing" in a.problems()["log"], "but not replaced"
        assert a.sync.attempt("status", "--strict").code == 1
        log.write(b"LATER\n")
    [conflict] = eventually(a.conflicts)
    assert a.cloudsync("cat", *losing_side(conflict)).text == "a\nLATER\n", "the later line is kept"
    assert agree(a, b)
    assert (a.folder / "log").read_text() == "a\nb\n"

    with (a.folder / "log").open("ab", buffering=0) as log:
        (b.folder / "log").unlink()
        b.settle()
        assert "open for writing" in a.problems()["log"], "nor is it deleted"
        log.write(b"LAST\n")
    assert eventually(lambda: (b.folder / "log").read_text() == "a\nb\nLAST\n"), "and the edit wins"


@pytest.mark.slow
@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_writes_through_a_mapping_arrive(cluster, is_stopped):
    a, b = synced_pair(cluster)
    write(a.folder / "mapped", "")
    a.settle()
    with write(a.folder / "mapped", bytes(64 << 10)).open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:5] = b"FIRST"
        assert eventually(lambda: (b.folder / "mapped").read_bytes()[:5] == b"FIRST")
        a.settle()
        if is_stopped:
            a.quit()
        memory[:5] = b"FINAL"
        memory.flush()
    if is_stopped:
        a.launch()
    assert eventually(lambda: (b.folder / "mapped").read_bytes()[:5] == b"FINAL"), "though no timestamp changed"


@pytest.mark.slow
def test_a_database_is_never_paired_with_another_log(cluster, sandbox, work):
    a, b = new_pair(cluster)
    sqlite, ours, theirs = sandbox.program("sqlite3"), a.folder / "n.db", b.folder / "n.db"
    rows = "INSERT INTO t SELECT randomblob(500) FROM generate_series(1, 500)"
    a.folder.mkdir()
    sqlite(ours, f"PRAGMA journal_mode = WAL; CREATE TABLE t (x); CREATE INDEX i ON t (x); {rows}")
    exchange(a, b)
    sqlite(ours, "DELETE FROM t WHERE rowid % 2 = 0; VACUUM")
    # As a killed program leaves it.
    sqlite(theirs, ".dbconfig no_ckpt_on_close on", rows)
    a.once()
    assert "database" in b.problems()["n.db"], "a database waits while its log has transactions"
    assert names(a) == {"n.db"}, "the log stays on its device"

    def check(path):
        return sqlite(path, "PRAGMA integrity_check; SELECT count(*) FROM t").text.split()

    assert check(theirs) == ["ok", "1000"], "a program opens and closes it"
    exchange(b, a)
    assert [check(ours), check(theirs)] == [["ok", "250"]] * 2, "one side wins whole"
    [conflict] = a.conflicts()
    a.cloudsync("get", *losing_side(conflict), work / "lost.db")
    assert check(work / "lost.db") == ["ok", "1000"], "and the other is listed"


@pytest.mark.slow
@pytest.mark.parametrize("was_draft_synced", [False, True])
def test_a_commit_keeps_its_message_while_another_device_writes_one(cluster, sandbox, work, was_draft_synced):
    a, b = new_pair(cluster)
    on_a, on_b = (git(sandbox, device.folder) for device in (a, b))
    exchange(a)
    on_a("init", "-q", "-b", "main")
    on_a("commit", "-qm", "start", "--allow-empty")
    if was_draft_synced:
        # As by an older client.
        exchange(a)
        a.cloudsync("put", "-", "/box/.git/COMMIT_EDITMSG", stdin="an old draft")
    exchange(a, b)
    on_b("tag", "--annotate", "-m", "first", "v1")
    assert not on_b.with_env(GIT_EDITOR="false").attempt("commit", "--edit", "-m", "on b", "--allow-empty")
    # Git reads its message back when the editor ends, and this one ends with the pipe.
    os.mkfifo(work / "editor")
    committing = on_a.with_env(GIT_EDITOR=f"cat {work}/editor").spawn("commit", "--edit", "-m", "on a", "--allow-empty")
    with (work / "editor").open("w"):
        exchange(b, a)
    assert committing.wait() == 0
    assert on_a("tag").text == "v1\n", "the other device's changes have arrived"
    assert on_a("log", "-1", "--format=%s").text == "on a\n", "but not its message"


@pytest.mark.slow
def test_two_offline_commits_both_stay_on_a_branch(cluster, sandbox):
    devices = a, b = new_pair(cluster)
    gits = [git(sandbox, device.folder / "code") for device in devices]
    (a.folder / "code").mkdir(parents=True)
    gits[0]("init", "-q", "-b", "main")
    gits[0]("commit", "-qm", "start", "--allow-empty")
    exchange(a, b)
    for device, program in zip(devices, gits, strict=True):
        write(device.folder / f"code/{device.name}.c", device.name)
        program("add", "-A")
        program("commit", "-qm", f"on {device.name}")
    exchange(a, b, a)
    assert a.conflicts() == [], "nothing inside .git is listed"
    for program in gits:
        assert program("fsck", "--strict", "--no-reflogs").output == "", "no commit is dangling"
        rescued, main = sorted(program("branch", "--format=%(subject): %(refname:short)").text.splitlines())[::-1]
        assert main == "on a: main"
        assert rescued.startswith("on b: main-conflict-b-"), "the losing commit has a branch"
        assert {"on a", "on b"} <= set(program("reflog", "--format=%s").text.splitlines()), "the reflogs are united"


@pytest.mark.slow
@pytest.mark.parametrize("packers", ["a", "b", "ab"])
def test_a_commit_stays_on_a_branch_after_git_has_packed_its_tip(cluster, sandbox, packers):
    devices = a, b = new_pair(cluster)
    gits = {device.name: git(sandbox, device.folder / "code") for device in devices}
    (a.folder / "code").mkdir(parents=True)
    gits["a"]("init", "-q", "-b", "main")
    gits["a"]("commit", "-qm", "start", "--allow-empty")
    exchange(a, b)
    for name, program in gits.items():
        program("commit", "-qm", f"on {name}", "--allow-empty")
    for name in packers:
        gits[name]("gc", "-q")
    exchange(a, b, a)
    for program in gits.values():
        assert program("fsck", "--strict", "--no-reflogs").output == "", "no commit is dangling"
        assert sorted(program("branch", "--format=%(subject)").text.splitlines()) == ["on a", "on b"]


@pytest.mark.slow
def test_deleting_the_parent_of_an_excluded_directory_comes_to_rest(cluster):
    a, b = synced_pair(cluster)
    write(a.folder / "p/big/film", "film")
    write(a.folder / "p/small", "small")
    agree(a, b)
    b.sync("exclude", b.folder / "p/big")
    b.settle()
    shutil.rmtree(b.folder / "p")
    assert b.sync("status", "--wait", "--strict"), "nothing is left to do"
    assert names(a) == {"p", "p/big", "p/big/film"}, "only what the device had is deleted"


@pytest.mark.slow
@pytest.mark.parametrize("answer", ["--restore", "--delete"])
def test_a_directory_that_is_replaced_by_a_link_needs_consent(cluster, work, answer):
    a, b = synced_pair(cluster)
    for number in range(500):
        write(a.folder / ("photos" if number < 200 else "other") / str(number), str(number))
    agree(a, b)
    (a.folder / "photos").rename(work / "elsewhere")
    (a.folder / "photos").symlink_to(work / "elsewhere")
    assert "replaced-by-link" in a.guard()
    assert f"resume {answer} {a.folder}" in a.sync("status"), "the status says how to answer"
    assert a.sync.attempt("status", "--strict").code == 4
    b.settle()
    assert not (b.folder / "photos").is_symlink(), "nothing has spread"
    assert len(snapshot(b.folder / "photos")) == 200
    a.sync("resume", answer, a.folder)
    assert agree(a, b)
    assert (b.folder / "photos").is_symlink() == (answer == "--delete"), "the answer decides"
    assert len(snapshot(b.folder / "photos")) == len(snapshot(work / "elsewhere")) == 200


@pytest.mark.slow
@pytest.mark.parametrize(("answer", "content"), [("--restore", "text"), ("--delete", "")])
def test_emptying_many_files_needs_consent(cluster, answer, content):
    a, b = new_pair(cluster)
    files = [write(a.folder / str(number), "text") for number in range(1500)]
    exchange(a, b)
    for file in files:
        os.truncate(file, 0)
    a.launch()
    assert "mass-emptying" in a.guard()
    assert {entry["size"] for entry in a.cloudsync.json("ls", "/box")} == {4}, "nothing has spread"
    a.sync("resume", answer, a.folder)
    exchange(a, b)
    for device in (a, b):
        assert set(snapshot(device.folder)) == {file.name for file in files}
        assert {(device.folder / file.name).read_text() for file in files} == {content}, "the answer decides"
    assert a.conflicts() == []


@pytest.mark.slow
def test_times_and_private_directories_arrive(cluster, sandbox):
    a, b = synced_pair(cluster)
    write(a.folder / "f", "f")
    agree(a, b)
    sandbox.run("touch", "-d", "2010-01-01", a.folder / "f")
    (a.folder / "private").mkdir(0o700)
    assert eventually(lambda: (b.folder / "f").stat().st_mtime == (a.folder / "f").stat().st_mtime < 1.3e9)
    agree(a, b)
    assert stat.S_IMODE((b.folder / "private").stat().st_mode) == 0o700


@pytest.mark.slow
def test_a_viewer_is_told_why_an_edit_stays_local(cluster):
    cluster.up()
    ann, bob = cluster.user("ann"), Device(cluster.user("bob"), "b")
    ann("mkdir", "/team")
    ann("put", "-", "/team/plan", stdin="ann")
    namespace = ann.json("share", "/team", "bob", "--role", "viewer")["namespace"]
    bob.once()
    bob.cloudsync("shared", "add", f"id:{namespace}", "/box/team")
    bob.once()
    (bob.folder / "team/plan").rename(bob.folder / "team/other")
    bob.once()
    assert [path.name for path in (bob.folder / "team").iterdir()] == ["plan"], "a rename is undone"
    write(bob.folder / "team/plan", "bob", 0o644)
    message = bob.problems()["team/plan"]
    assert "namespace" not in message, "no internal name is shown"
    assert "team" in message, "the shared folder is named"
    assert (bob.folder / "team/plan").read_text() == "bob"


@pytest.mark.slow
def test_everything_can_be_restored_to_a_time_before_an_accident(cluster):
    cluster.up()
    ann = cluster.user("ann")
    ann("mkdir", "/d")
    for path in ("/d/f", "/g"):
        ann("put", "-", path, stdin="text")
    before = time.time()
    # The command takes a relative time, so it needs a gap to aim at.
    eventually(lambda: time.time() > before + 15)
    ann("put", "-", "/d/f", stdin="damaged")
    ann("rm", "/g")
    ann("restore", "--ago", f"{int(time.time() - before) - 1}s", "/")
    assert [ann("cat", path).text for path in ("/d/f", "/g")] == ["text", "text"]
