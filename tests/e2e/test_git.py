"""A Git repository is one thing, in synced folders and mounts (decision 0072)."""

import shutil

import pytest

from harness import eventually
from harness.devices import Device
from harness.trees import write
from harness.workplaces import exchange, start_places
from harness.writers import git

pytestmark = [pytest.mark.root, pytest.mark.sampled(1), pytest.mark.usefixtures("private_network")]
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


def test_hooks_and_configuration_stay_on_their_device(places, work):
    a, b = places
    a.git("remote", "add", "origin", "https://ann:secret@git.invalid/code")
    write(a.folder / "code/.git/hooks/post-commit", f"#!/bin/sh\necho a >>{work}/ran\n", mode=0o755)
    exchange(a, b)
    assert not a.cloudsync.attempt("stat", "/box/code/.git/config"), "the token is not uploaded"
    # As by an earlier release, or by a member.
    write(work / "foreign/hooks/post-commit", f"#!/bin/sh\necho foreign >>{work}/ran\n", mode=0o755)
    write(work / "foreign/config", "[remote.foreign]\nurl = https://git.invalid/foreign\n")
    a.cloudsync("put", work / "foreign", "/box/code/.git")
    exchange(a, b)
    b.git("remote", "add", "own", "https://git.invalid/own")
    for place in places:
        commit(place, f"on-{place.name}")
        exchange(a, b)
    assert (work / "ran").read_text() == "a\n", "a hook runs only where it was written"
    assert [place.git("remote").text for place in places] == ["origin\n", "own\n"]
    assert [tips(place.git) for place in places] == [["on-b"]] * 2
    shutil.rmtree(b.folder / "code")
    exchange(b, a)
    assert not (a.folder / "code").exists(), "they do not keep a deleted repository"


@pytest.mark.parametrize("name", ["hub.git", "hub"])
def test_a_bare_repository_that_arrives_settings_first_sends_none(places, sandbox, work, name):
    a, b = places
    a.git("clone", "-q", "--mirror", "--no-hardlinks", ".", work / name)
    write(work / name / "hooks/update", "#!/bin/sh\n", mode=0o755)
    hub, settings = a.folder / name, ["config", "hooks/update"]
    hub.mkdir()
    sandbox.run("cp", "-r", work / name / "config", work / name / "hooks", hub)
    eventually(lambda: "incomplete Git repository" in a.text())
    sandbox.run("cp", "-r", *(work / name / part for part in ("HEAD", "objects", "refs", "packed-refs")), hub)
    exchange(a, b)
    assert [file for file in settings if a.cloudsync.attempt("stat", f"/box/{name}/{file}")] == []
    assert [file for file in settings if (hub / file).read_text()] == settings
    assert tips(git(sandbox, b.folder / name)) == ["start"]


def test_a_working_tree_is_copied_with_its_index(places, sandbox, work):
    a, b = places
    a.git("clone", "-q", "--no-hardlinks", ".", work / "tree")
    write(work / "tree/staged", "staged")
    git(sandbox, work / "tree")("add", "staged")
    # The index comes last, when the commit can be read.
    names = sorted((f".git/{path.name}" for path in (work / "tree/.git").iterdir()), key=lambda name: "index" in name)
    for place in places:
        copy = place.folder / f"copy-{place.name}"
        copy.mkdir()
        sandbox.run("env", "-C", work / "tree", "cp", "-r", "--parents", "start", "staged", *names, copy)
        assert git(sandbox, copy)("status", "--porcelain").text == "A  staged\n"
    exchange(a, b)
    assert git(sandbox, b.folder / "copy-a")("status", "--porcelain").text == "?? staged\n"


@pytest.mark.parametrize("is_link", [True, False])
def test_a_git_directory_of_another_name_gets_an_index(places, sandbox, is_link):
    a, b = places
    here, there = (git(sandbox, place.folder / "apart") for place in places)
    git(sandbox, a.folder)("init", "-q", "-b", "main", "apart")
    (a.folder / "apart/.git").rename(a.folder / "apart/gd")
    if is_link:
        (a.folder / "apart/.git").symlink_to("gd")
    else:
        write(a.folder / "apart/.git", "gitdir: gd\n")
    for name in ("one", "two"):
        write(a.folder / "apart" / name, name)
        here("add", name)
        here("commit", "-qm", name)
        exchange(a, b)
        eventually(lambda: there("status", "--porcelain", "-uno").text == "")
    exchange(a, b)


def test_a_repository_that_is_taken_apart_and_put_together_has_an_index(places):
    a, b = places
    b.git("status")
    moves = [
        (a.folder / "code/.git/HEAD", a.folder / "code/.git/HEAD.x"),
        (a.folder / "code/.git", a.folder / "code/old"),
    ]
    for old, new in moves:
        old.rename(new)
    for place in (a, b, a):
        place.settle()
    for old, new in reversed(moves):
        new.rename(old)
    for place in (a, b, a):
        place.settle()
    # Meanwhile these were ordinary files, which a synced folder does not take into a repository.
    if (b.folder / "code/old").exists():
        assert "Git would then obey code/old/" in b.text()
        for name in ("index", "COMMIT_EDITMSG"):
            (b.folder / "code/old" / name).unlink(missing_ok=True)
    for place in places:
        eventually(lambda place=place: place.git("status", "--porcelain").text == "")
        assert tips(place.git) == ["start"]


def test_a_repository_with_sha256_works_without_its_configuration(places, sandbox):
    a, b = places
    git(sandbox, a.folder)("init", "-q", "-b", "main", "--object-format=sha256", "long")
    git(sandbox, a.folder / "long")("commit", "-qm", "long", "--allow-empty")
    exchange(a, b)
    assert tips(git(sandbox, b.folder / "long")) == ["long"]


def test_a_reftable_repository_stays_on_its_device(places, sandbox):
    a, b = places
    git(sandbox, a.folder)("init", "-q", "-b", "main", "--ref-format=reftable", "table")
    git(sandbox, a.folder / "table")("commit", "-qm", "table", "--allow-empty")
    assert not a.settle(), "it is not synced"
    assert "reftable format" in a.text()
    b.settle()
    assert list(b.folder.glob("table/.git/reftable")) + list(b.folder.glob("table/.git/objects/*/*")) == []
    assert tips(git(sandbox, a.folder / "table")) == ["table"]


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


# What a device does in a repository, and the command whose output shows it.
WORK = {
    "commit": ("commit -qm new --allow-empty", "log --format=%s"),
    "tag": ("tag v1", "tag"),
    "branch": ("branch topic/new", "branch"),
    "note": ("notes add -m new", "notes show"),
}


@pytest.mark.parametrize("is_deleted_first", [True, False])
@pytest.mark.parametrize("kind", WORK)
def test_a_repository_that_is_deleted_stays_for_another_devices_change(places, kind, is_deleted_first):
    a, b = places
    (deleting, working), (change, show) = places if is_deleted_first else places[::-1], map(str.split, WORK[kind])
    with b.offline():
        shutil.rmtree(deleting.folder / "code")
        working.git(*change)
        expected = (working.git(*show).text, tips(working.git))
        a.settle()
    exchange(b, a)
    assert [(place.git(*show).text, tips(place.git)) for place in places] == [expected] * 2
    shutil.rmtree(deleting.folder / "code")
    exchange(deleting, working)
    assert not (working.folder / "code").exists(), "without new work, it goes"


@pytest.mark.parametrize("is_one_operation", [False, True])
@pytest.mark.parametrize("kind", ["staged", "worktree", "unsent"])
def test_a_repository_that_is_deleted_stays_for_work_that_only_one_device_sees(
    places, sandbox, work, kind, is_one_operation
):
    a, b = places
    linked = git(sandbox, work / "linked")
    if kind == "staged":
        write(b.folder / "code/staged", "kept")
        b.git("add", "staged")
    elif kind == "worktree":
        b.git("worktree", "add", "-q", "--detach", work / "linked")
        linked("commit", "-qm", "kept", "--allow-empty")
    write(b.folder / "code/other", "other")
    exchange(b, a)
    with b.offline():
        if kind == "unsent":
            b.git("branch", "new", b.git("commit-tree", "-m", "kept", "HEAD^{tree}").text.strip())
        a.cloudsync("rm", "-r", "/box/code") if is_one_operation else shutil.rmtree(a.folder / "code")
        a.settle()
    exchange(b, a)
    shown = {
        "staged": lambda: b.git("show", ":staged"),
        "worktree": lambda: linked("log", "-1", "--format=%s"),
        "unsent": lambda: a.git("log", "-1", "--format=%s", "new"),
    }
    assert shown[kind]().text.strip() == "kept"
    assert ["start" in tips(place.git) for place in places] == [True, True]
    assert not (a.folder / "code/other").exists(), "nothing else comes back"


@pytest.mark.slow
@pytest.mark.parametrize("places", [("sync", "mount")], indirect=True, ids="-".join)
def test_a_mount_names_a_repository_that_a_full_quota_keeps_in_the_trash(cluster, places):
    a, b = places
    set_quota = cluster.admin.with_options("admin", "user", "quota", "ann")
    with b.offline():
        b.git("tag", "kept")
        a.cloudsync("rm", "-r", "/box/code")
        a.settle()
        set_quota("1")

    def refused():
        return [it["path"] for it in b.status()["changes"] if "cannot come back from the trash" in it["detail"]]

    eventually(lambda: "/box/code/.git" in refused())
    set_quota("1GB")
    eventually(lambda: not refused())
    exchange(b, a)
    assert [(tips(place.git), place.git("tag").text) for place in places] == [(["start"], "kept\n")] * 2


def add_submodule(a, b, work):
    a.git("clone", "-q", "--no-hardlinks", ".", work / "lib")
    a.git("-c", "protocol.file.allow=always", "submodule", "-q", "add", f"file://{work}/lib", "lib")
    a.git("commit", "-qm", "lib")
    exchange(a, b)


def test_work_in_a_submodule_keeps_the_repository_around_it(places, work):
    a, b = places
    add_submodule(a, b, work)
    write(b.folder / "code/lib/staged", "kept")
    b.git("-C", "lib", "add", "staged")
    exchange(b, a)
    a.cloudsync("rm", "-r", "/box/code")
    exchange(a, b)
    assert tips(a.git) == ["lib"]
    assert b.git("--git-dir=.git/modules/lib", "--work-tree=.", "show", ":staged").text == "kept"


def test_a_repository_that_was_only_looked_at_goes_while_a_device_is_off(places):
    a, b = places
    b.git("status")
    b.stop()
    a.cloudsync("rm", "-r", "/box/code")
    b.start()
    exchange(b, a)
    assert [(place.folder / "code").exists() for place in places] == [False, False]


@pytest.mark.parametrize("is_one_operation", [False, True])
def test_a_repository_that_was_only_looked_at_goes_with_its_submodule(places, sandbox, work, is_one_operation):
    a, b = places
    add_submodule(a, b, work)
    assert [place.git("status", "--porcelain").text for place in places] == ["", ""]
    exchange(a, b)
    a.cloudsync("rm", "-r", "/box/code") if is_one_operation else sandbox.run("rm", "-rf", a.folder / "code")
    exchange(a, b)
    assert [list(place.folder.glob("code/**/*")) for place in places] == [[], []]


@pytest.mark.slow
@pytest.mark.parametrize("answer", ["--delete", "--restore"])
def test_one_answer_is_about_a_whole_repository(cluster, sandbox, answer):
    cluster.up("--no-search")
    ann = Device(cluster.user("ann"), "ann")
    source, hub = git(sandbox, ann.folder / "../source"), git(sandbox, ann.folder / "hub")
    for number in range(60):
        write(sandbox.directory / f"source/{number}", str(number))
    ann.folder.mkdir()
    for arguments in ("init -q", "add .", "commit -qm start", f"clone -q --bare --no-hardlinks . {ann.folder}/hub"):
        source(*arguments.split())
    ann.once()
    shutil.rmtree(ann.folder / "hub")
    ann.launch()
    assert "mass-deletion" in ann.guard()
    assert ann.cloudsync.attempt("stat", "/box/hub/HEAD"), "nothing goes before the answer"
    ann.sync("resume", answer, ann.folder)
    assert eventually(ann.settle)
    assert tips(hub) == ["start"] if answer == "--restore" else ann.cloudsync("ls", "/box").text == ""


def test_a_branch_that_another_device_checks_out_gets_its_pruned_objects_back(places):
    a, b = places
    a.git("switch", "-qc", "old")
    commit(a, "base")
    a.git("switch", "-q", "main")
    exchange(a, b)
    with b.offline():
        a.git("switch", "-qc", "new", "old")
        b.git("branch", "-qD", "old")
        b.git("reflog", "expire", "--expire=now", "--all")
        b.git("gc", "-q", "--prune=now")
        a.settle()
    exchange(b, a)
    assert (tips(b.git), b.git("status", "--branch", "--porcelain").text) == (["base", "start"], "## new\n")


@pytest.mark.parametrize("names", [("fix", "fix/x"), ("fix/x", "fix")])
def test_a_checked_out_branch_that_gets_another_name_stays_checked_out(places, names):
    a, b = places
    with b.offline():
        a.git("branch", names[0])
        b.git("switch", "-qc", names[1])
        commit(b, "on-b")
        a.settle()
    exchange(b, a)
    renamed = names[1].replace("fix", "fix-conflict-2")
    assert [place.git("status", "--branch", "--porcelain").text for place in places] == [f"## {renamed}\n"] * 2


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
