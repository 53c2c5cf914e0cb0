"""A folder's options, progress and recent changes, and commands that take a local path."""

import os
import re

import pytest

from harness import eventually
from harness.devices import exchange, new_pair
from harness.random_user import snapshot
from harness.trees import write

pytestmark = pytest.mark.slow


@pytest.fixture
def pair(cluster):
    return new_pair(cluster)


def test_directories_are_chosen_before_the_first_download(pair, work):
    a, b = pair
    for name in ("videos/film", "work/old/file", "work/new"):
        write(a.folder / name, name)
    a.once()
    add = b.sync.with_options("add", b.folder, "/box")
    for outside in ("../x", work, ".", ".cloudsync"):
        assert "inside the folder" in add.refusal("--exclude", outside)
    options = ("--exclude", "./videos/", "--exclude", b.folder / "work/old")
    add(*options)
    assert "videos, work/old" in b.sync("list"), "the list shows them"
    assert "excluded: videos" in b.sync("--once", b.folder, "/box", *options), "the options can be repeated"
    assert set(snapshot(b.folder)) == {"work", "work/new"}
    assert not list(b.folder.rglob("film")), "they were never downloaded, not even into the local trash"
    assert "sync exclude" in add.refusal("--exclude", "work"), "later, the option says what to use instead"
    b.launch()
    b.sync("include", b.folder / "videos")
    b.settle()
    assert (b.folder / "videos/film").exists()
    assert b.cloudsync.json("sync", "list")[0]["excluded_at_first"] == ["work/old"]
    assert b.status()["excluded"] == ["work/old"]


def test_an_upload_only_folder_is_never_changed(pair):
    a, b = pair
    for name in ("lost", "edited", "both", "deleted"):
        write(a.folder / name, "a")
    a.once("--direction", "upload")
    assert a.cloudsync.json("sync", "list")[0]["direction"] == "upload"
    assert "upload" in a.sync("list")
    b.once()
    (b.folder / "lost").unlink()
    for name in ("foreign", "edited", "both"):
        write(b.folder / name, "b")
    b.once()
    write(a.folder / "both", "newer")
    (a.folder / "deleted").unlink()
    before = snapshot(a.folder)
    assert set(a.problems()) == {"edited"}, "an edit in the cluster is reported"
    assert snapshot(a.folder) == before, "no local file has changed"
    b.once()
    contents = {path.name: path.read_text() for path in b.folder.iterdir() if path.is_file()}
    assert contents == {"lost": "a", "edited": "b", "both": "newer", "foreign": "b"}
    a.once("--direction", "both")
    assert snapshot(a.folder) == snapshot(b.folder), "the direction can be changed"


def test_a_download_only_folder_never_changes_the_cluster(pair):
    a, b = pair
    for name in ("deleted", "moved", "edited", "follows"):
        write(a.folder / name, name)
    a.once()
    b.once("--direction", "download")
    write(a.folder / "follows", "newer")
    write(a.folder / "edited", "theirs")
    a.once()
    stored = a.cloudsync.json("ls", "-R", "/")
    (b.folder / "deleted").unlink()
    (b.folder / "moved").rename(b.folder / "elsewhere")
    write(b.folder / "edited", "mine")
    write(b.folder / "new", "mine")
    assert set(b.problems()) == {"edited", "new"}, "what exists only here is reported"
    contents = {path.name: path.read_text() for path in b.folder.iterdir() if path.is_file()}
    assert contents == {"deleted": "deleted", "moved": "moved", "follows": "newer", "edited": "mine", "new": "mine"}
    assert a.cloudsync.json("ls", "-R", "/") == stored, "the cluster is unchanged"


def test_the_status_shows_progress_and_recent_changes(pair, sandbox):
    a, b = pair
    write(b.folder / "theirs", "b")
    exchange(b, a)
    a.sync("limit", "--upload", "1MB", "--download", "1MB")
    a.launch()
    for device, verb in ((a, "uploading"), (b, "downloading")):
        write(device.folder / verb, os.urandom(20_000_000))
        a.sync("limit", "--upload", "1MB", "--download", "1MB")
        b.once()
        line = rf"{verb} {verb} \([1-9]\d?% of 20 MB, \d+ (s|min) left\)"
        assert eventually(lambda line=line: re.search(line, a.sync("status").text)), "the share done and the time left"
        assert a.sync.attempt("status", "--strict").code == 1, "--strict fails while a file is on its way"
        a.sync("limit", "--upload", "none", "--download", "none")
        a.settle()
    (a.folder / "uploading").rename(a.folder / "film")
    a.settle()
    (a.folder / "theirs").unlink()
    a.settle()
    recent = [(change["kind"], change["path"]) for change in a.status()["recent"]]
    want = [
        ("deleted-in-cluster", "theirs"),
        ("moved", "film"),
        ("downloaded", "downloading"),
        ("uploaded", "uploading"),
    ]
    assert recent == want, "the latest changes, newest first"
    assert "moved to: film" not in a.sync("status")
    assert "moved to: film" in a.sync("status", "--recent")
    assert "moved to: film" in sandbox.run("curl", "-sS", a.cloudsync.json("sync", "status")["page"])


def test_commands_take_a_local_path_in_a_synced_folder(cluster, pair, work):
    a, _ = pair
    cluster.create_account("bob")
    for text in ("one", "two"):
        file = write(a.folder / "docs/plan", text)
        a.once()
    inside, history = a.cloudsync.within(file.parent), a.cloudsync.json("history", "/box/docs/plan")
    for path in (file, "plan", "../docs/plan"):
        assert inside.json("history", path) == history
        assert inside.json("stat", path)["path"] == "/box/docs/plan"
    inside("link", "create", file)
    assert [link["name"] for link in inside.json("link", "list")] == ["/box/docs/plan"]
    inside("restore", "--version", history[-1]["version"], file)
    assert inside("cat", "/box/docs/plan").text == "one"
    inside("rm", "/box/docs/plan")
    a.once()
    assert "/box/docs/plan is back" in inside("restore", file), "the local file need not exist"
    assert "/box/docs" in inside("share", file.parent, "bob")
    assert inside.json("history", "plan"), "a path leads through a shared folder"

    refused = a.cloudsync.attempt("history", "elsewhere")
    assert (refused.code, "not in a synced folder" in refused) == (2, True)
    assert f"{work}/elsewhere does not exist" in inside.refusal("stat", work / "elsewhere")
    assert inside.refusal("--namespace", "~ann", "stat", file), "with a namespace, an absolute path is remote"
    inside("mkdir", "-p", file.parent)
    inside("put", "-", file, stdin="remote")
    assert inside.json("stat", file)["path"] == str(file), "and so is one that exists in the cluster"
    inside("rm", file)
    assert f"{file} is back" in inside("restore", file), "or in its trash"


def test_a_link_cannot_be_synced_and_says_so(cluster, work):
    cluster.up()
    ann = cluster.user("ann")
    ann("mkdir", "/team")
    ann("link", "create", "/team", "--role", "editor", "--out", work / "link.cred")
    guest = cluster.cloudsync.with_options("--credentials", work / "link.cred")
    assert "cloudsync login" in guest.refusal("sync", "--once", work / "guest")
