"""A Git repository is one thing, in synced folders and mounts (decision 0072)."""

import shutil

import pytest

from harness import eventually
from harness.trees import write
from harness.workplaces import exchange, start_places
from harness.writers import git

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("private_network")]
PAIRS = [("sync", "sync"), ("sync", "mount"), ("mount", "sync")]


@pytest.fixture(params=[pytest.param(pair, marks=pytest.mark.slow) for pair in PAIRS], ids="-".join)
def places(private_network, cluster, request):
    """Two devices with the repository `code`, which has one commit."""
    cluster.up("--no-search")
    cluster.create_account("ann")
    places = start_places(cluster, *request.param)
    for place in places:
        place.git = git(cluster.sandbox, place.folder / "code")
    (places[0].folder / "code").mkdir()
    places[0].git("init", "-q", "-b", "main")
    commit(places[0], "start")
    exchange(*places)
    return places


def commit(place, name):
    write(place.folder / "code" / name, name)
    place.git("add", name)
    place.git("commit", "-qm", name)


def tips(program):
    assert program("fsck", "--strict", "--no-dangling").output == ""
    return sorted(program("for-each-ref", "refs/heads", "--format=%(subject)").text.splitlines())


def test_a_device_that_only_looks_changes_nothing(places):
    a, b = places
    with b.offline():
        (b.folder / "code/start").touch()
        b.git("status")
        commit(a, "one")
        a.settle()
    exchange(b, a)
    for place, name in [(a, "two"), (b, "three"), (a, "four")]:
        assert place.git("status", "--porcelain").text == "", "the index has followed"
        commit(place, name)
        assert place.git("show", "--name-status", "--format=").text == f"A\t{name}\n"
        exchange(a, b)
    assert a.cloudsync.json("sync", "conflicts") == []


def test_what_is_staged_stays_staged_on_its_device(places):
    a, b = places
    write(b.folder / "code/staged", "staged")
    b.git("add", "staged")
    commit(a, "one")
    exchange(a, b)
    assert [place.git("status", "--porcelain").text for place in places] == ["?? staged\n", "A  staged\n"]


@pytest.mark.parametrize("packs", [False, True])
@pytest.mark.parametrize("has_own_branches", [False, True])
def test_every_tip_keeps_a_branch(places, has_own_branches, packs):
    a, b = places
    with b.offline():
        for place in places:
            if has_own_branches:
                place.git("switch", "-qc", f"topic-{place.name}")
            commit(place, f"on-{place.name}")
            if packs:
                place.git("gc", "-q")
        a.settle()
    exchange(b, a)
    assert [tips(place.git) for place in places] == [["on-a", "on-b"] + ["start"] * has_own_branches] * 2
    assert [place.git("diff", "--cached", "--name-only").text for place in places] == ["", ""]
    assert a.cloudsync.json("sync", "conflicts") == []


def test_both_pushes_to_a_bare_repository_keep_a_branch(places, sandbox, work):
    a, b = places
    a.git("clone", "-q", "--bare", "--no-hardlinks", ".", a.folder / "hub")
    exchange(a, b)
    with b.offline():
        for place in places:
            place.git("clone", "-q", "--no-hardlinks", place.folder / "hub", work / f"clone-{place.name}")
            clone = git(sandbox, work / f"clone-{place.name}")
            clone("commit", "-qm", f"on-{place.name}", "--allow-empty")
            clone("push", "-q")
        a.settle()
    exchange(b, a)
    assert [tips(git(sandbox, place.folder / "hub")) for place in places] == [["on-a", "on-b"]] * 2
    assert a.cloudsync.json("sync", "conflicts") == []


def test_a_pruned_branch_on_which_another_device_builds_keeps_its_objects(places):
    a, b = places
    a.git("switch", "-qc", "old")
    commit(a, "base")
    a.git("switch", "-q", "main")
    exchange(a, b)
    with b.offline():
        b.git("branch", "new", b.git("commit-tree", "-p", "old", "-m", "built", "old^{tree}").text.strip())
        a.git("branch", "-qD", "old")
        a.git("reflog", "expire", "--expire=now", "--all")
        a.git("gc", "-q", "--prune=now")
        a.settle()
    exchange(b, a)
    for place in places:
        assert tips(place.git) == ["built", "start"]
        assert place.git("show", "new:base").text == "base"


def test_an_unfinished_rebase_stays_on_its_device(places):
    a, b = places
    commit(a, "one")
    exchange(a, b)
    a.git.with_env(GIT_SEQUENCE_EDITOR="sed -i s/^pick/edit/")("rebase", "-qi", "HEAD~")
    a.settle()
    b.settle()
    assert b.git("status", "--branch", "--porcelain").text == "## main\n"
    a.git("commit", "-q", "--amend", "-m", "reworded")
    a.git("rebase", "--continue")
    exchange(a, b)
    assert (tips(b.git), b.git("status", "--branch", "--porcelain").text) == (["reworded"], "## main\n")


def test_objects_arrive_in_a_directory_that_was_pruned_and_made_again(places):
    a, b = places
    with b.offline():
        for number in range(40):
            commit(a, f"old-{number}")
        a.settle()
    exchange(a, b)
    with b.offline():
        a.git("gc", "-q")
        a.settle()
        for number in range(40):
            commit(a, f"new-{number}")
        a.git("switch", "-qc", "topic")
        a.settle()
    exchange(a, b)
    assert (tips(b.git), b.git("status", "--branch", "--porcelain").text) == (["new-39"] * 2, "## topic\n")


@pytest.mark.parametrize("names", [("fix", "fix/x"), ("fix/x", "fix")])
def test_a_branch_and_a_directory_of_one_name_both_stay(places, names):
    a, b = places
    with b.offline():
        for place, name in zip(places, names, strict=True):
            place.git("branch", name, place.git("commit-tree", "-m", f"on-{place.name}", "HEAD^{tree}").text.strip())
        a.settle()
    exchange(b, a)
    assert [tips(place.git) for place in places] == [["on-a", "on-b", "start"]] * 2


def test_the_stashes_of_both_devices_can_be_applied(places):
    a, b = places
    with b.offline():
        for place in places:
            write(place.folder / "code/start", place.name)
            place.git("stash", "-q")
        a.settle()
    exchange(b, a)
    for name in "ab":
        assert "warning" not in b.git("stash", "pop").output
        assert (b.folder / "code/start").read_text() == name
        b.git("restore", ".")


@pytest.mark.parametrize("is_deleted_first", [True, False])
def test_a_repository_that_is_deleted_stays_for_another_devices_commit(places, is_deleted_first):
    a, b = places
    deleting, working = places if is_deleted_first else places[::-1]
    with b.offline():
        shutil.rmtree(deleting.folder / "code")
        commit(working, "new")
        a.settle()
    exchange(b, a)
    assert [tips(place.git) for place in places] == [["new"]] * 2
    shutil.rmtree(deleting.folder / "code")
    exchange(deleting, working)
    assert not (working.folder / "code").exists(), "without new work, it goes"


def test_another_devices_prune_spares_what_is_staged_and_a_linked_worktree(places, sandbox, work):
    a, b = places
    write(b.folder / "code/staged", "first")
    b.git("add", "staged")
    write(b.folder / "code/staged", "second")
    b.git("worktree", "add", "-q", "--detach", work / "linked")
    git(sandbox, work / "linked")("commit", "-qm", "linked", "--allow-empty")
    exchange(b, a)
    a.git("gc", "-q", "--prune=now")
    exchange(a, b)
    assert eventually(lambda: b.git("show", ":staged").text == "first")
    assert eventually(lambda: git(sandbox, work / "linked")("log", "-1", "--format=%s").text == "linked\n")


def test_no_ignore_pattern_leaves_out_part_of_a_repository(places):
    a, b = places
    write(a.folder / ".cloudsyncignore", "*.idx\nbuild/\n")
    exchange(a, b)
    a.git("switch", "-qc", "build/ci")
    commit(a, "one")
    a.git("gc", "-q")
    exchange(a, b)
    assert tips(b.git) == ["one", "start"]


def test_borrowed_objects_never_lead_to_an_empty_index(places, sandbox):
    a, b = places
    a.git("clone", "-q", "--shared", ".", a.folder / "borrower")
    a.settle()
    b.settle()
    assert "borrows objects" in b.text() or not git(sandbox, b.folder / "borrower").attempt("status")
    git(sandbox, a.folder / "borrower")("repack", "-qa")
    (a.folder / "borrower/.git/objects/info/alternates").unlink()
    exchange(a, b)
    assert git(sandbox, b.folder / "borrower")("status", "--porcelain").text == ""
