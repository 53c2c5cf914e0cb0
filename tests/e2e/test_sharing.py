"""Shared folders, mounts and public links on a single node."""

import os

import pytest

from harness.trees import write

LARGE = os.urandom(300_000)


@pytest.fixture
def ann(cluster, work):
    """She has photos in `/my/photos`."""
    cluster.up()
    ann = cluster.user("ann")
    write(work / "photos/large", LARGE)
    write(work / "photos/2024/one", "one\n")
    write(work / "two", "two\n")
    assert ann("put", "photos", "/my/photos"), "ann stores photos"
    return ann


@pytest.fixture
def bob(cluster, ann):
    """He has ann's photos at `/from ann`."""
    bob = cluster.user("bob")
    shared = ann("share", "/my/photos", "bob", "--role", "editor")
    assert "bob can use /my/photos as editor" in shared, "she shares them with bob"
    assert "photos" in bob("shared"), "bob finds them"
    assert bob("shared", "add", f"id:{first_share(bob)}", "/from ann"), "bob mounts the share in his home"
    return bob


def first_share(user):
    return int(user.json("shared")[0]["namespace_str"])


def test_a_share_is_used_like_any_folder(sandbox, ann, bob):
    assert ann("cat", "/my/photos/large").stdout == LARGE, "ann still reads them at the same path"
    assert "photos/" in ann("ls", "/my"), "the share is listed as a folder"
    assert "photos/2024/one" in ann("ls", "-R", "/my"), "a recursive listing includes its contents"
    unused = first_share(bob) + 999
    refusal = bob.refusal("shared", "add", f"id:{unused}", "/x")
    assert f"namespace {unused} does not exist" in refusal, "an id that no namespace has is refused"
    assert "/from ann" in bob("shared"), "his list of shares shows the mount"
    assert bob("cat", "/from ann/large").stdout == LARGE, "bob can read"
    assert bob("put", "two", "/from ann/2024/"), "bob can write"
    assert ann("cat", "/my/photos/2024/two").text == "two\n", "ann sees his file"
    assert ann("mkdir", "-p", "/my/photos/a/b"), "directories can be created in the share"
    assert bob("mv", "/from ann/2024/two", "/from ann/a/zwei"), "files can be renamed in the share"

    assert bob("cp", "/from ann/large", "/large"), "a file is copied out of the share"
    assert bob("cat", "/large").stdout == LARGE, "bob can read his copy"
    assert bob("cp", "-r", "/from ann/2024", "/2024"), "a folder is copied out of the share"
    assert bob("mv", "/from ann/2024", "/moved"), "a folder is moved out of the share"
    assert "does not exist" in bob.refusal("ls", "/from ann/2024"), "the moved folder is gone from the share"
    assert bob("mv", "/moved", "/from ann/2024"), "the folder is moved back"

    assert "user/ann" in bob("history", "/from ann/large"), "files in the share have a history"
    assert bob("rm", "/from ann/a/zwei"), "bob removes a file from the share"
    assert ann("restore", "/my/photos/a/zwei"), "ann restores it"
    assert ann("get", "/", "all"), "get of the home includes the share"
    assert sandbox.run("diff", "-r", "photos/2024", "all/my/photos/2024"), "the downloaded share is equal"
    assert ann("put", "all", "/"), "put of the home includes the share"
    assert "nothing new" in ann("put", "all", "/"), "a second put finds nothing new"
    assert "files        " in ann("du", "--quick", "/my/photos"), "du works on the share"


def test_a_subfolder_is_shared_and_revoked_separately(cluster, work, ann, bob):
    carl, photos = cluster.user("carl"), f"id:{first_share(bob)}"
    assert ann("share", "/my/photos/2024", "carl"), "a subfolder is shared with carl"
    assert "2024" in carl("shared"), "carl sees the subfolder"
    assert "may not" in carl.refusal("--namespace", photos, "ls", "/"), "carl cannot see its parent"
    assert bob("cat", "/from ann/2024/one").text == "one\n", "while bob still sees it where it was"
    assert "share its folder" in ann.refusal("share", "/my/photos/large", "group/any"), "a group gets no single file"
    assert "an entire home" in ann.refusal("share", "/", "carl"), "an entire home cannot be shared"

    assert "use -r" in ann.refusal("rm", "/my/photos"), "it is a folder like any other"
    assert ann("rm", "-r", "/my/photos"), "ann deletes the folder"
    assert "was deleted" in bob.refusal("cat", "/from ann/large"), "which ends bob's access"
    assert ann("restore", "/my/photos"), "ann restores the folder"
    assert bob("cat", "/from ann/large").stdout == LARGE, "bob has his access back"
    assert ann("cat", "/my/photos/large").stdout == LARGE, "ann can read it again"

    created = ann("link", "create", "/my/photos/large")
    assert len(created.text.split()) == 1, "standard output is the token alone"
    assert b"public link" in created.stderr
    assert ann("export", "export"), "ann exports her data"
    assert len(list(work.glob("export/files/**/large"))) == 1, "the export has each file once, and her links"
    assert "viewer" in (work / "export/links.json").read_text()
    bob("export", "bobs")
    assert not (work / "bobs/files/~bob/from ann/large").exists(), "bob exports nothing of hers"

    assert "bob cannot use /my/photos any more" in ann("unshare", "/my/photos", "bob"), "ann unshares the folder"
    assert bob.attempt("ls", "/from ann").code == 1, "bob is denied at once"
    assert bob.attempt("ls", "/from ann/2024").code == 1, "bob is denied its subfolders too"
    assert "one" in carl("--namespace", f"id:{first_share(carl)}", "ls", "/"), "carl keeps his access"


def test_a_link_has_its_role_until_removed(cluster, ann, bob):
    ann("share", "/my/photos/2024", "bob")
    guest, create = cluster.acting_as("guest"), ann.with_options("link", "create")
    assert "public link" in create("/my/photos", "--out", "guest.cred"), "a link to a folder is created"
    assert guest("cat", "/large").stdout == LARGE, "the link works without an account"
    assert "may not" in guest.refusal("mkdir", "/x"), "the link cannot write"
    assert "may not" in guest.refusal("access", "reach"), "the link reveals nothing about ann"
    assert "viewer" in ann("link", "list"), "it is listed"
    assert "the public" in ann("link", "list")
    assert ann("link", "remove", ann.json("link", "list")[0]["link"]), "the link is removed"
    assert "sign in again" in guest.refusal("ls", "/"), "the removed link is refused at once"

    assert create("/my/photos/2024", "--role", "uploader", "--out", "guest.cred"), "an upload link is created"
    assert guest("put", "two", "/from-a-guest"), "the upload link accepts files"
    assert "may not" in guest.refusal("ls", "/"), "the upload link cannot list files"
    assert ann("cat", "/my/photos/2024/from-a-guest").text == "two\n", "ann sees the uploaded file"
    protected = create("/my/photos/large", "--password-stdin", stdin="open sesame\n")
    assert "cloudsync-token" in protected, "a link with a password is created"
