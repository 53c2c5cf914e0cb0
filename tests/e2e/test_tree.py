"""Attributes, links, copies, the trash, watching and namespaces, before and after a restart."""

import signal

import pytest

from harness import eventually
from harness.journal import changes, records
from harness.trees import write

IN_1965 = -152625599876543211


@pytest.fixture
def admin(cluster, work):
    """/f has the versions "one", "three" and "one"."""
    cluster.up("--web", "off")
    admin = cluster.admin
    assert admin("put", write(work / "f", "one", 0o751, IN_1965), "/f"), "a file from before 1970 is stored"
    first = admin.json("stat", "/f")
    attributes = (first["modified_ns"], first["mode"], first["executable"], first["version"])
    assert attributes == (IN_1965, "0751", True, 1), "it keeps its nanosecond time and mode, as version 1"
    assert admin("put", write(work / "f", "three"), "/f"), "a second version is stored"
    second = admin.json("stat", "/f")
    assert (second["version"], second["size"]) == (2, 5), "it is version 2"
    assert "as version 3" in admin("restore", "/f", "--version", 1), "the first version is restored as version 3"
    return admin


def paths(admin, top):
    return [entry["path"] for entry in admin.json("ls", "-R", top)]


def test_entries_are_linked_copied_renamed_and_restored(admin):
    assert admin("mkdir", "-p", "/d/e"), "directories are created"
    assert admin("ln", "../f", "/d/link"), "a symlink is created"
    targets = [entry["target"] for entry in admin.json("ls", "-R", "/d") if entry["kind"] == "link"]
    assert targets == ["../f"], "the symlink keeps its target"
    assert admin("cp", "/f", "/d/e"), "a file is copied"
    assert admin("cp", "--version", 2, "/f", "/d/old"), "an old version is copied"
    assert admin.attempt("cp", "/f", "/d/old").code == 1, "a copy onto an existing file is refused"
    totals = admin.json("du", "/d")
    assert (totals["files"], totals["dirs"], totals["bytes"]) == (3, 1, 8), "du reports a directory's totals"
    by_size = admin.json("ls", "--sort", "size", "--reverse", "/d")
    assert [entry["name"] for entry in by_size] == ["old", "link", "e"], "entries are sorted by size"
    assert "already exists" in admin.refusal("mv", "/f", "/d/old"), "a rename onto an existing file is refused"
    assert admin("mv", "-f", "/f", "/d/old"), "mv -f replaces the file"
    replaced = admin.json("trash", "list")[0]
    assert (replaced["path"], replaced["size"]) == ("/d/old", 5), "the replaced file is in the trash"
    assert admin("trash", "restore", replaced["id"], "/back"), "it is restored to another path"
    assert admin("cat", "/back").text == "three", "it keeps its content"
    assert admin("rm", "/d/e/f"), "a file is removed"
    assert admin("mv", "/d", "/moved"), "and its directory renamed"
    removed = admin.json("trash", "list", "/d")[0]
    assert admin("trash", "restore", removed["id"]), "the file is restored from the trash"
    assert admin("stat", "/moved/e/f"), "it is in the renamed directory"


def test_single_files_are_restored_from_a_removed_tree(admin):
    assert admin("mkdir", "-p", "/box/in"), "a tree is created"
    assert admin("cp", "/f", "/box/in/f"), "a file is added"
    assert admin("cp", "/f", "/box/g"), "another file is added"
    assert admin("cp", "-r", "/box", "/copy"), "the tree is copied"
    assert paths(admin, "/copy") == ["/copy/g", "/copy/in", "/copy/in/f"], "the copy is complete"
    assert admin("rm", "-r", "/box", "/copy"), "both trees are removed"
    assert admin("restore", "/box/in/f"), "one file is restored from the removed directory"
    assert admin("cat", "/box/in/f").text == "one", "it keeps its content"
    assert admin("restore", "/box/g"), "a second file is restored into the recreated directory"
    assert paths(admin, "/box") == ["/box/g", "/box/in", "/box/in/f"], "nothing else is restored"
    assert "--version" in admin.refusal("restore", "/box/g"), "restoring an existing file asks for --version"
    assert admin("rm", "-r", "/box"), "the tree is removed again"


def rearrange(admin):
    """Makes every kind of change. It leaves /back, and /moved with two files and a link."""
    admin("mkdir", "-p", "/d/e")
    admin("ln", "../f", "/d/link")
    admin("cp", "/f", "/d/e")
    admin("cp", "--version", 2, "/f", "/d/old")
    admin("mv", "-f", "/f", "/d/old")
    admin("trash", "restore", admin.json("trash", "list")[0]["id"], "/back")
    admin("mv", "/d", "/moved")
    admin("cp", "-r", "/moved", "/copy")
    admin("rm", "-r", "/copy")
    admin("restore", "/copy/e/f")
    admin("rm", "-r", "/copy")


def test_a_watch_follows_the_journal(admin):
    rearrange(admin)
    journal = changes(admin)
    assert [record["cursor"] for record in journal] == list(range(1, len(journal) + 1)), "the journal has no gaps"
    actions = [record["action"] for record in journal if record["path"] == "/f"]
    assert actions[:3] == ["created", "modified", "modified"], "the journal records each action"
    middle = journal[len(journal) // 2]["cursor"]
    assert changes(admin, middle)[0]["cursor"] == middle + 1, "a watch resumes from a cursor"
    watch = admin.spawn("-o", "json", "watch", "--after", journal[-1]["cursor"], "/watched")
    admin("mkdir", "/elsewhere")
    admin("mkdir", "/watched")
    live = eventually(lambda: records(watch.out.read_text()))
    assert [record["path"] for record in live] == ["/watched"], "a live watch reports only changes to its path"
    ahead = admin.attempt("watch", "--after", 99999999, "--once")
    assert "is ahead of" in ahead, "a cursor ahead of the journal is reported"


def test_namespaces_are_managed_and_survive_a_restart(cluster, admin):
    rearrange(admin)
    namespace = admin.with_options("admin", "namespace")
    assert namespace("create", "team", "--owner", "user/ann"), "a namespace is created for a user"
    taken = namespace.attempt("create", "team", "--owner", "user/bob")
    assert taken.code == 1, "its name cannot be taken by another owner"
    assert namespace("owner", "team", "user/bob"), "its owner is changed"
    split = admin.with_options("--namespace", f"id:{namespace.json('split', '/moved')['namespace']}")
    assert split("stat", "/e/f"), "a directory becomes a namespace"
    assert admin.attempt("stat", "/moved").code == 1, "the directory leaves its old namespace"
    origin = changes(split)[0]
    assert origin["action"] == "begun", "the new journal records its origin"
    assert origin["split_from"][1] > 0
    listed = sorted((one["name"], one["owner"], one["files"]) for one in namespace.json("list"))
    expected = [("", "admin/admin", 3), ("home", "admin/admin", 1), ("team", "user/bob", 0)]
    assert listed == expected, "all namespaces are listed with their totals"
    assert namespace("delete", "team"), "an empty namespace is deleted"
    assert namespace.attempt("delete", "home").code == 4, "deleting a non-empty namespace needs --yes"

    before = [program.json("ls", "-R", "/") for program in (admin, split)]
    assert cluster.stop(signal.SIGINT) == 0, "Ctrl-C stops the node"
    assert cluster.up("--web", "off"), "the node starts again"
    after = [program.json("ls", "-R", "/") for program in (admin, split)]
    assert after == before, "everything is as it was, attributes included"
