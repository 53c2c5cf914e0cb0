"""What protects files in a mount: received folders, the deletion guard, rights, quota and `mount status`."""

import errno
import os
import signal

import pytest

from harness import eventually
from harness.mounts import Mount

TEAM = ["a", "b", "deep/1/2/3/4/5/6/c", "deep/d"]


@pytest.fixture
def ann(cluster, work):
    cluster.up()
    ann = cluster.user("ann")
    upload(ann, work, "team", TEAM)
    return ann


@pytest.fixture
def bob(cluster, ann):
    """An editor of Ann's /team, which he has at /box/team."""
    bob = cluster.user("bob")
    namespace = ann.json("share", "/team", "bob", "--role", "editor")["namespace"]
    bob("mkdir", "/box")
    bob("shared", "add", f"id:{namespace}", "/box/team")
    return bob


def upload(user, work, top, paths):
    for path in paths:
        file = work / "source" / top / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(path)
    user("put", work / "source" / top, f"/{top}")


def names(user, path):
    return sorted(entry["path"].rpartition("/")[2] for entry in user.json("ls", path))


def is_whole(ann):
    return all(ann("cat", f"/team/{path}").text == path for path in TEAM)


def failure(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return None


def reasons(mount):
    return {change["path"]: change["reason"] for change in mount.status()["changes"]}


@pytest.mark.parametrize(
    "command",
    [
        "rm -r m/box/team",
        pytest.param("rm -r m/box", marks=pytest.mark.slow),
        pytest.param("mv m/box/team out", marks=pytest.mark.slow),
    ],
)
def test_removing_a_received_folder_only_leaves_it(ann, bob, sandbox, command):
    mount = Mount(bob, "m").start()
    sandbox.run(*command.split())
    assert mount.stop() == 0
    assert not bob.attempt("stat", "/box/team"), "bob no longer has the folder"
    assert is_whole(ann), "and ann has all of it"


@pytest.mark.slow
def test_files_in_shared_folders_can_be_deleted(ann, bob, sandbox):
    mount = Mount(bob, "m").start()
    sandbox.run("rm", "-r", "m/box/team/a", "m/box/team/deep")
    assert eventually(lambda: names(ann, "/team") == ["b"]), "an editor deletes files and subfolders"
    assert mount.stop() == 0
    own = Mount(ann, "own").start()
    sandbox.run("rm", "-r", "own/team")
    assert (own.stop(), names(ann, "/")) == (0, []), "the owner deletes the folder itself"


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("end", ["finishes", "rm is killed", "mount is killed", "unmount"])
def test_a_slow_removal_deletes_nothing_for_the_owner(ann, bob, sandbox, end):
    mount = Mount(bob, "m").start()
    answers, keyboard = os.pipe()
    rm = sandbox.program("rm").spawn("-ri", "m/box/team", stdin=answers)
    os.close(answers)
    os.write(keyboard, b"y\n" * 3)
    assert eventually(lambda: mount.status()["waiting"] == 2), "rm has deleted two files, and waits for an answer"
    if end == "finishes":
        # Six removals, each sent after a second, outlast the pause that ends a burst.
        for number in range(6):
            (mount.path / f"tick{number}").mkdir()
            eventually(lambda: bob.attempt("stat", f"/tick{number}"))  # noqa: B023
            (mount.path / f"tick{number}").rmdir()
            eventually(lambda: not bob.attempt("stat", f"/tick{number}"))  # noqa: B023
        os.write(keyboard, b"y\n" * 50)
        assert (rm.wait(), mount.stop(), names(bob, "/box")) == (0, 0, [])
    else:
        if end != "rm is killed":
            assert mount.stop(signal.SIGKILL if end == "mount is killed" else signal.SIGTERM) != 0
        rm.stop(signal.SIGKILL)
        if end != "rm is killed":
            mount.start()
        assert eventually(lambda: mount.status()["held"] == 2), "the deletions are held"
        assert mount.status("--restore")["pending"] == 0
        assert (mount.path / "box/team/a").read_text() == "a", "and can be undone"
        assert mount.stop() == 0
    os.close(keyboard)
    assert is_whole(ann)


@pytest.mark.slow
def test_a_mass_deletion_waits_for_an_answer(ann, sandbox, work):
    upload(ann, work, "many", map(str, range(60)))
    mount = Mount(ann, "m").start()
    sandbox.run("rm", "-r", "m/many")
    assert eventually(lambda: mount.status()["held"] == 61), "most of the files are not deleted unasked"
    assert ann.attempt("mount", "status", "--state", mount.state, "--strict").code == 4
    mount.status("--restore")
    assert len(list((mount.path / "many").iterdir())) == 60, "they come back"

    sandbox.run("rm", "-r", "m/many")
    assert (mount.stop(), len(names(ann, "/many"))) == (1, 60), "a script that unmounts at once fails"
    assert f"cloudsync mount status --state {mount.state} --delete" in mount.process.output, "and is told what to run"
    assert mount.status("--delete")["waiting"] == 61
    assert (mount.start().stop(), names(ann, "/")) == (0, ["team"]), "confirmed deletions are sent"

    upload(ann, work, "many", [])
    mount.start("--no-deletion-guard")
    eventually((mount.path / "many/59").exists)
    sandbox.run("rm", "-r", "m/many")
    assert (mount.stop(), names(ann, "/")) == (0, ["team"]), "the guard can be turned off"


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "command", ["truncate -s 0 *", 'for f in *; do : >"$f"; done', 'for f in *; do touch .new; mv .new "$f"; done']
)
def test_a_mass_emptying_waits_for_an_answer(ann, sandbox, work, command):
    upload(ann, work, "many", map(str, range(60)))
    mount = Mount(ann, "m").start()

    def empty_count():
        return sum(entry["size"] == 0 for entry in ann.json("ls", "/many"))

    (mount.path / "team/a").write_text("")
    assert eventually(lambda: ann.json("stat", "/team/a")["size"] == 0), "one file is emptied unasked"
    sandbox.run("sh", "-c", f"cd m/many; {command}")
    assert eventually(lambda: mount.status()["held"] == 60), "most of the files are not"
    assert {change["change"] for change in mount.status()["changes"]} == {"emptied"}
    assert mount.status("--restore")["pending"] == 0
    assert eventually(lambda: all(path.read_text() == path.name for path in (mount.path / "many").iterdir()))

    sandbox.run("sh", "-c", f"cd m/many; {command}")
    assert (mount.stop(), empty_count()) == (1, 0), "a script that unmounts at once fails"
    assert mount.status("--delete")["waiting"] == 60
    assert (mount.start().stop(), empty_count()) == (0, 60), "once confirmed, it is sent"


@pytest.mark.slow
def test_rights_are_checked_when_the_write_happens(ann, bob, sandbox, work):
    ann("share", "/team", "bob", "--role", "viewer")
    mount = Mount(bob, "m").start()
    team = mount.path / "box/team"
    (work / "report").write_text("report")
    assert "Permission denied" in sandbox.program("mv").refusal("report", team)
    assert (work / "report").exists(), "a viewer's mv keeps the original"
    assert (team / "a").stat().st_mode & 0o222 == 0, "the files look read-only"
    for call, *arguments in [
        ((team / "a").write_text, "x"),
        ((team / "a").rename, team / "z"),
        ((team / "a").chmod, 0o777),
        ((team / "a").unlink,),
        ((team / "new").mkdir,),
        ((team / "link").symlink_to, "a"),
    ]:
        assert failure(call, *arguments) == errno.EACCES, call
    assert mount.status()["pending"] == 0

    ann("share", "/team", "bob", "--role", "editor")
    assert eventually(lambda: (team / "a").stat().st_mode & 0o200), "a promotion is noticed"
    with (team / "a").open("ab", buffering=0) as file:
        file.write(b" mine")
        ann("unshare", "/team", "bob")
        assert eventually(lambda: failure(os.pwrite, file.fileno(), b"!", 0) == errno.EACCES), "so is a revocation"
    assert eventually(lambda: mount.status()["pending"] == 0 and not team.exists()), "the folder leaves"
    assert (mount.state / "Unsent/team/a").read_text().startswith("a mine"), "the edit is set aside"
    said = mount.cloudsync.refusal("mount", "status", "--state", mount.state)
    assert "mounted, unsent files were set aside" in said
    assert mount.stop() == 0


@pytest.mark.slow
def test_the_quota_is_shown_and_checked_when_the_write_happens(cluster, sandbox, work):
    cluster.up()
    dora = cluster.user("dora", "--quota", "4096000")
    mount = Mount(dora, "m").start()

    def df():
        return sandbox.run("df", "-B4096", "--output=size,used", mount.path).text.split()[2:]

    assert df() == ["1000", "0"]
    (mount.path / "first").write_bytes(os.urandom(4096 * 600))
    (work / "second").write_bytes(os.urandom(4096 * 600))
    assert "quota exceeded" in sandbox.program("mv").refusal("second", mount.path), "unsent files count too"
    assert (work / "second").exists(), "mv keeps the original"
    (mount.path / "second").unlink()
    assert eventually(lambda: df() == ["1000", "600"])
    (mount.path / "first").unlink()
    assert sandbox.run("mv", "second", mount.path), "a deletion makes room at once"
    assert (mount.stop(), names(dora, "/")) == (0, ["second"])


def test_files_that_stay_local_are_named_and_can_be_rescued(ann, work):
    mount = Mount(ann, "m").start()
    for name in ("engine.part", "other.part"):
        (mount.path / "team" / name).write_text(name)
    assert reasons(mount) == {"/team/engine.part": "local_name", "/team/other.part": "local_name"}
    assert mount.stop() == 1, "the unmount does not report success"
    assert "/team/engine.part" in mount.process.output
    status = ann.with_options("mount", "status", "--state", mount.state)
    assert "not mounted, 2 unsent changes" in status()
    assert status.attempt("--strict").code == 1
    assert "not empty" in status.refusal("--export", work, "--drop"), "a failed export drops nothing"
    status("--only", "/team/engine.part", "--export", work / "saved", "--drop")
    assert (work / "saved/team/engine.part").read_text() == "engine.part"
    assert reasons(mount) == {"/team/other.part": "local_name"}
    (mount.start().path / "team/other.part").rename(mount.path / "team/other")
    assert (mount.stop(), ann("cat", "/team/other").text) == (0, "other.part")
    assert status("--strict")


@pytest.mark.slow
def test_mounts_are_found_by_their_mount_point_even_if_it_is_called_status(ann, work):
    Mount(ann, "probe").start().stop()
    assert ann.json("mount", "status") == {"mounts": [], "errors": []}
    (work / "status").mkdir()
    process = ann.spawn("mount", "status", "/team")
    try:
        process.wait_for("Mounted")
        assert (work / "status/a").read_text() == "a"
        for arguments in ((), ("status",)):
            [found] = ann.json("mount", "status", *arguments)["mounts"]
            assert (found["dir"], found["running"], found["pending"]) == (str(work / "status"), True, 0)
        assert "no mount is known" in ann.refusal("mount", "status", "elsewhere")
    finally:
        assert process.stop() == 0
