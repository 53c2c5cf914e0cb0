"""Opens every frozen data directory with this build, verifies it, writes more, and verifies again after a restart."""

import os
import shutil
import signal
import warnings

import pytest

import freeze
from harness import eventually, frozen_organisation
from harness.dav import Dav
from harness.editor import Editor
from harness.frozen_files import FROZEN, frozen_names, manifest_of, unpack
from harness.frozen_node import FrozenNode, content, fixed_ports
from harness.frozen_state import (
    TREE_ASPECTS,
    Inspector,
    changes,
    count_shared_folders,
    differences,
    take_conflict_files,
)
from harness.frozen_sync import adopt
from harness.pictures import png
from harness.trees import open_to_others
from harness.web_api import Browser, link_prefix

NAMES = frozen_names()
IN_GATE = NAMES[-2:]
# The older formats that were released.
IN_FULL_SUITE = ["v2", "v5"]
YEAR_SECONDS = 365 * 86_400


def names_with(key):
    return [name for name in NAMES if key in manifest_of(name)]


def marked(names, newest):
    """The two newest get this mark."""
    marks = dict.fromkeys(IN_FULL_SUITE, pytest.mark.slow) | dict.fromkeys(IN_GATE, newest)
    return [pytest.param(name, marks=marks.get(name, pytest.mark.release)) for name in names]


def unpack_node(cluster, name, directory=FROZEN):
    manifest = unpack(cluster.work, name, directory)
    return FrozenNode(cluster, manifest["listen"]), manifest


@pytest.fixture(autouse=True)
def own_ports():
    with fixed_ports():
        yield


def test_something_is_frozen():
    assert len({*IN_GATE, *IN_FULL_SUITE} & {*NAMES}) == 4, "the fixtures of the gate and the full suite exist"


@pytest.mark.parametrize("name", marked(NAMES, pytest.mark.long))
def test_a_frozen_directory_opens(cluster, name):
    check_frozen(*unpack_node(cluster, name))


@pytest.mark.release
def test_a_directory_that_is_frozen_now_opens(cluster, work):
    freeze.take("now", work / "frozen")
    check_frozen(*unpack_node(cluster, "now", work / "frozen"))


@pytest.mark.slow
def test_the_newest_directory_opens_in_twenty_years(cluster):
    node, manifest = unpack_node(cluster, NAMES[-1])
    node.cluster.sandbox.set_clock(manifest["frozen_at"] + 20 * YEAR_SECONDS)
    check_frozen(node, manifest)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", marked(names_with("lock_tokens"), pytest.mark.slow))
def test_what_expires_holds_at_the_time_of_freezing(cluster, name):
    node, manifest = unpack_node(cluster, name)
    node.cluster.sandbox.set_clock(manifest["frozen_at"])
    node.start()
    laptop, bob, dav = node.device("laptop"), node.browser("laptop"), node.dav(manifest["app_passwords"]["editor"])
    for path, token in manifest["lock_tokens"].items():
        assert (bob.put(path, b"new").status, dav("DELETE", path).status) == (423, 423), "a WebDAV lock holds"
        assert dav("PUT", path, b"new", if_=f"({token})").status == 204, "and its token passes"
    laptop("access", "grant", "editor", "user/carl")
    carl = node.device("carl").with_options("--namespace", "~bob")
    assert "locked by bob" in carl.refusal("put", "-", "/locked", stdin="new"), "a person's lock keeps others out"
    assert bob.put("/locked", b"new").status == 200, "but not its holder"
    laptop("rewind", "/vault/purged", "--to", manifest["vault_time"], "--yes")
    assert has(laptop, "/vault/purged", "purged"), "a purged file comes back within the protection window"
    if "organisation" in manifest:
        frozen_organisation.check_lock_ends_with_device(node, manifest["organisation"])
        frozen_organisation.check_archive_notes(node)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("source", ["backup", "archive"])
@pytest.mark.parametrize("name", marked(names_with("has_backup"), pytest.mark.slow))
def test_a_frozen_cluster_is_restored(cluster, work, name, source):
    node, manifest = unpack_node(cluster, name)
    shutil.copy(work / "data/keys/cluster.key", work)
    shutil.rmtree(work / ("data/meta" if source == "backup" else "data"))
    options = () if source == "backup" else ("--key", "cluster.key", "--read-only")
    assert cluster.cloudsync("admin", source, "restore", source, "--data", "data", *options), "this build restores it"
    node.start()
    inspector = Inspector(cluster, manifest["line"])
    check_conflicts(inspector, manifest)
    restored = inspector.describe()
    # A restore may change the profile, and so the estimates among the totals.
    for aspect in ("entries", "history", "contents", "trash", "journal", "namespaces", "people"):
        assert changes(manifest, restored, aspect) == [], f"its {aspect} are back"
    versions = manifest["versions"]
    assert inspector.read_versions(versions, "/new/copies") == versions, "and every version of every file"
    check_threads(node, manifest["threads"])
    check_app_passwords(node, manifest["app_passwords"])
    check_holds(node, inspector, manifest["holds"])
    check_locked_objects(node, inspector.s3_key, manifest["locked_objects"])
    if "organisation" in manifest:
        frozen_organisation.check_organisation(node, manifest["organisation"])


def check_conflicts(inspector, manifest):
    for name in manifest["trees"]:
        if kept := take_conflict_files(manifest, name):
            assert inspector.read_conflicts(name) == kept, "what was a hidden file is a conflict with the same bytes"


def check_frozen(node, manifest):
    cluster = node.cluster
    work, admin = cluster.work, cluster.admin
    if not manifest.get("has_drives"):
        for tree in manifest["trees"].values():
            count_shared_folders(tree)
    for item in manifest["namespaces"].values():
        name = item["name"] or f"id:{item['namespace']}"
        if item["owner"].startswith("user/") and name in manifest["trees"]:
            # An estimate from the cluster's totals, which a user is not told.
            for totals in manifest["trees"][name]["totals"].values():
                totals.pop("disk_bytes", None)
    line = manifest.get("line", "")
    aspects = [*TREE_ASPECTS, "namespaces", "keys"]
    aspects += ["people", "fields", "metrics"] if line else []
    aspects += ["policies"] if "policies" in manifest else []
    inspector = Inspector(cluster, line)

    assert node.start(), "this build starts on it"
    check_conflicts(inspector, manifest)
    opened = inspector.describe()
    for aspect in aspects:
        assert changes(manifest, opened, aspect) == [], f"its {aspect} are unchanged"
    if line:
        assert inspector.ann(), "people sign in"
        assert node.s3(inspector.s3_key, "frozen/deep/key").text == "an object\n", "and read their objects"
    versions = manifest["versions"]
    assert versions, "the manifest lists versions"
    assert inspector.read_versions(versions, "/new/copies") == versions, "every version of every file is intact"
    assert eventually(lambda: not open_to_others(work / "data")), "what was open to other users is closed"
    if node.devices.exists():
        check_sharing(node)
        check_directory(node)
        check_one_drive(node)
        check_synced_folder(node)
        check_mount(node, manifest.get("has_ignore_rules", False))
    if manifest.get("has_drives"):
        check_deleted_share(node)
    if manifest.get("has_marks"):
        check_marks_and_terms(node)
    if manifest.get("has_documents"):
        check_documents(node)
    if "vault_time" in manifest:
        check_protection(node, sorted(manifest.get("holds", ["case 7"])))
    if manifest.get("has_locks"):
        check_lock(node)
    if "threads" in manifest:
        check_threads(node, manifest["threads"])
    if "app_passwords" in manifest:
        check_app_passwords(node, manifest["app_passwords"])
    if "holds" in manifest:
        check_holds(node, inspector, manifest["holds"])
    if "locked_objects" in manifest:
        check_locked_objects(node, inspector.s3_key, manifest["locked_objects"])
    if "organisation" in manifest:
        frozen_organisation.check_organisation(node, manifest["organisation"])
    if manifest.get("has_backup"):
        assert admin("admin", "backup", "verify", "backup"), "the backup is intact"
    if node.devices.exists():
        check_timeline(node, manifest.get("has_dates", False), manifest.get("has_scan", False))

    chunked, inline = os.urandom(150_000), os.urandom(2500)
    (work / "chunked").write_bytes(chunked)
    (work / "inline").write_bytes(inline)
    home = manifest["trees"]["home"]
    old_file = min(path for path, entry in home["entries"].items() if entry["kind"] == "file")
    assert admin("put", "chunked", "/new/chunked"), "new files are stored"
    assert admin("put", "inline", "/new/inline"), "an inline file is stored"
    assert admin("put", "inline", old_file), "an old file gets a new version"
    assert admin("trash", "restore", min(home["trash"], key=int), "/new/back"), (
        "an entry is restored from the old trash"
    )
    assert admin("admin", "key", "rotate"), "keys are rotated"
    assert admin("put", "chunked", "/new/again"), "a file is stored under the new key"
    written = inspector.describe()
    assert changes(manifest, written, "journal") == [], "the old journal is a prefix of the new one"

    assert cluster.stop(signal.SIGINT) == 0, "Ctrl-C stops the node"
    assert node.start(serves_s3=False), "the node starts again"
    if line:
        assert inspector.sign_in_again(), "people sign in after a restart"
    after = inspector.describe()
    for aspect in aspects:
        assert changes(written, after, aspect) == [], f"its {aspect} are the same after a restart"
    assert admin("cat", "/new/chunked").stdout == chunked, "the new file is readable"
    assert admin("cat", old_file).stdout == inline, "the old file's new version is readable"
    assert cluster.wait_until_healthy(), "the cluster is healthy"
    assert cluster.stop(signal.SIGINT) == 0, "the node stops"


def has(device, path, text):
    return device("cat", path).stdout == content(text)


def names_in(device, path):
    return device("ls", path).text.split()


def check_protection(node, reasons):
    """The window may have passed since the directory was frozen, so the hidden file is not checked."""
    laptop, admin, work = node.device("laptop"), node.cluster.admin, node.cluster.work
    assert has(laptop, "/vault/rewound", "rewound"), "a rewound file is there"
    assert [job["path"] for job in laptop.json("rewind", "--list")] == ["/vault/rewound"], "and its rewind is listed"
    assert sorted(hold["reason"] for hold in admin.json("admin", "hold", "list")) == reasons, "a legal hold stays"
    assert admin.refusal("admin", "user", "create", "eve"), "an erased person's login is not given out"
    assert admin.json("admin", "audit", "verify")["entries"] > 0, "the audit chain holds"
    archive = ("archive", "--key", "data/keys/cluster.key")
    assert admin("admin", "archive", "verify", *archive), "the archive is intact"
    admin("--namespace", "~bob", "admin", "archive", "get", *archive, "/vault", "vault")
    assert (work / "vault/rewound").read_bytes() == content("rewound"), "and its files can be read"


def check_lock(node):
    """It lasts a week, so it may have expired since the directory was frozen. Its row is read all the same."""
    bob = node.browser("laptop")
    assert [lock["holder"]["login"] for lock in bob.query("/locks", path="/locked")["locks"]] in ([], ["bob"])
    dav = Dav.of(bob)
    assert dav.value("/locked", "x:colour") == "red", "a WebDAV property stays"
    etag = dav.value("/", "d:getetag")
    dav.lock("/locked")
    assert bob.put("/locked", b"new").status == 423, "it can be locked again"
    assert dav.value("/", "d:getetag") == etag, "which is no change"


def check_threads(node, threads):
    bob = node.browser("laptop")
    address = f"/comments/{bob.query('/entry', path='/photos/AnnualReport.md')['id']}"
    for old, now in zip(threads, bob.query(address)["threads"], strict=True):
        pairs = [
            (old | {"comments": None}, now | {"comments": None}),
            *zip(old["comments"], now["comments"], strict=True),
        ]
        assert [text for pair in pairs for text in differences(*pair)] == [], "a thread is unchanged"
    assert bob.post(address, {"text": "Next year", "thread": threads[-1]["comments"][0]["id"]}).status == 200
    texts = [[comment["text"] for comment in thread["comments"]] for thread in bob.query(address)["threads"]]
    assert texts == [["Enough?", "Just about"], ["And the pier?", "Next year"]], "and takes an answer"


def check_app_passwords(node, passwords):
    editor, viewer, revoked = (node.dav(passwords[name]) for name in ("editor", "viewer", "revoked"))
    phone = node.dav(passwords["nextcloud"]).as_nextcloud()
    assert [app("GET", "/memo").body for app in (editor, viewer, phone)] == [content("memo")] * 3, "app passwords work"
    written = [app("PUT", "/from-an-app", b"new").status for app in (editor, viewer, phone, revoked)]
    assert written == [201, 403, 204, 401], "each with its rights"
    as_token = Browser(node.cluster.web, authorization=f"Bearer {passwords['editor']}")
    assert as_token.post("/tokens", {"name": "more"}).status == 403, "and only for files"
    assert phone.send("DELETE", "/ocs/v2.php/core/apppassword", ocs_apirequest="true").status == 200
    assert phone("GET", "/memo").status == 401, "an app signs out"


def check_holds(node, inspector, holds):
    admin, folder = node.cluster.admin, f"id:{holds['case 8']['namespace']}"
    listed = {hold["reason"]: hold for hold in admin.json("admin", "hold", "list")}
    assert list(differences(holds, listed)) == [], "legal holds keep their terms"
    assert "legal hold" in admin.refusal("admin", "user", "erase", "carl", "--yes"), "a held person is not erased"
    lift, team = admin.with_options("admin", "hold", "lift"), inspector.inside("team", "user/ann")
    for owner, release in (
        (node.device("carl"), lift.with_options("~carl")),
        (node.device("laptop").with_options("--namespace", folder), lift.with_options(folder)),
        (team, team.with_options("policy", "set", "--release", "--yes")),
    ):
        assert "hold" in owner.refusal("trash", "empty", "--yes"), "a hold keeps the trash"
        assert "/evidence" in owner("trash", "list")
        release()
        owner("trash", "empty", "--yes")
        assert "/evidence" not in owner("trash", "list"), "until it is lifted"


def check_locked_objects(node, key, versions):
    delete, bypass = ("-X", "DELETE"), ("-H", "x-amz-bypass-governance-retention: true")
    for version in versions.values():
        assert "AccessDenied" in node.s3_refusal(key, version, *delete), "a locked version is not deleted"
        assert node.s3(key, version).text == "an object\n"
    assert "retain-until-date: 2100-01-01T00:00:00" in node.s3(key, versions["compliance"], "--head")
    assert node.s3(key, versions["governance"], *delete, *bypass), "governance can be bypassed"
    for name in ("compliance", "held"):
        assert "AccessDenied" in node.s3_refusal(key, versions[name], *delete, *bypass), "and nothing else"
    node.s3(key, "locked/held?legal-hold=", "-X", "PUT", "-d", "<LegalHold><Status>OFF</Status></LegalHold>")
    assert node.s3(key, versions["held"], *delete), "a legal hold can be lifted"
    new = node.s3(key, "locked/new", "-X", "PUT", "-d", "new", "-w", "%header{x-amz-version-id}").text
    assert "AccessDenied" in node.s3_refusal(key, f"locked/new?versionId={new}", *delete), (
        "the bucket's default applies"
    )


def check_timeline(node, has_photo, has_scan):
    """An index from before `v12` has no column for dates, and gets one."""
    bob = node.browser("laptop")
    assert bob.put("/new.png", png(30, 20, "2010:11:12 13:14:15")).status == 200
    months = ["2010-11", "2001-02"] if has_photo else ["2010-11"]
    if has_scan:
        assert eventually(lambda: bob.query("/search", q="scan sample")["hits"]), "what OCR has read is still found"
        months.append("2000-01")
    assert eventually(lambda: [each["month"] for each in bob.query("/photos")["months"]] == months)


def check_sharing(node):
    laptop, carl, viewer, uploader = map(node.device, ("laptop", "carl", "viewer", "uploader"))
    assert has(carl, "/from-bob/one", "photo"), "a shared folder is readable"
    carl("put", "-", "/from-bob/two", stdin=content("two"))
    assert has(laptop, "/photos/two", "two"), "and writable"
    assert has(viewer, "/one", "photo"), "a link serves its folder"
    (node.cluster.work / "three").write_bytes(content("three"))
    assert uploader("put", "three", "/three"), "an upload link takes a file"
    assert "may not" in uploader.refusal("ls", "/"), "and shows nothing"
    assert eventually(lambda: "/photos/AnnualReport.md" in laptop("find", "annual")), "search finds a name"
    found = eventually(lambda: "/from-bob/AnnualReport.md" in carl("find", "lighthouse"))
    assert found, "and content in a shared folder"
    assert eventually(lambda: "/photos/AnnualReport.md" in laptop("find", "photos annual lighth")), "and both at once"
    assert eventually(lambda: "/photos/three" in laptop("find", "three")), "and a new file"


def check_directory(node):
    bob = node.browser("laptop")
    found = eventually(lambda: bob.query("/people", q="ann@example.org")["people"])
    assert [person["login"] for person in found] == ["ann"], "an address that an administrator set still counts"
    assert eventually(lambda: len(bob.query("/links", path="/photos")["links"]) == 2), "old links are listed"


def check_marks_and_terms(node):
    bob, carl = map(node.browser, ("laptop", "carl"))
    assert [[item["path"] for item in items] for items in bob.query("/marks").values()] == [["/memo"]] * 2
    (file,) = carl.query("/shared")["files"]
    assert (file["name"], file["is_new"]) == ("memo", False), "a shared file stays shared, and noticed"
    assert carl.query(link_prefix(file["url"]))["message"] == "Read me"
    assert Browser(node.cluster.web).request("GET", link_prefix(file["url"])).status == 401, "it is not public"


def check_documents(node):
    bob, carl = map(node.browser, ("laptop", "carl"))
    assert [notice["text"] for notice in carl.query("/mentions")["mentions"]] == ["Where?"]
    caption = Editor.open(carl, "/from-bob/caption.txt").type("The end")
    node.device("laptop")("restore", "/draft.txt")
    assert Editor.open(bob, "/draft.txt").text == "A draft with an edit"
    caption.wait_for_file()
    assert bob.get("/photos/caption.txt").text == "Sunset\r\n" + "at sea\r\n" * 1000 + "The end"
    Editor.open(bob, "/draft.txt").type(".").wait_for_file()


def check_one_drive(node):
    laptop, carl, viewer = map(node.device, ("laptop", "carl", "viewer"))
    inode = laptop.json("stat", "/photos/one")["inode"]
    assert laptop.json("mv", "/photos/one", "/one")["inode"] == inode, "a file leaves an old shared folder as it is"
    laptop("rm", "-r", "/photos")
    assert not any((carl.attempt("ls", "/from-bob"), viewer.attempt("ls", "/"))), "deleting the folder ends access"
    laptop("restore", "/photos")
    assert has(viewer, "/two", "two"), "and restoring it brings access back"


def check_deleted_share(node):
    laptop, carl = map(node.device, ("laptop", "carl"))
    assert "trip" not in carl("shared"), "a shared folder in the trash stays closed"
    assert all(laptop("restore", path) for path in ("/trip", "/trip/removed"))
    assert all(has(laptop, f"/trip/{name}", name) for name in ("moved", "removed")), "it is restored whole"
    assert "trip" in carl("shared")


def check_synced_folder(node):
    laptop, box, settings = node.device("laptop"), node.devices / "box", node.devices / "laptop.sync.toml"
    settings.write_text(settings.read_text().replace("WORK", str(node.cluster.work)))
    assert [folder["remote"] for folder in laptop.json("sync", "list")] == ["/box"], "the synced folder is still listed"
    sync = ("sync", "--once", box, "/box")
    assert "folder-restored" in laptop.attempt("-o", "json", *sync), "its state knows that it was copied"
    assert adopt(box), "the copy takes the original's place"
    kept = laptop.json("stat", "/box/docs/kept")
    resumed = laptop.attempt("-o", "json", *sync)
    assert (resumed.json()["folders"][0]["state"], resumed.code) == ("synced", 1), "sync resumes, with its conflict"
    assert laptop.json("stat", "/box/docs/kept") == kept, "an unchanged file is left alone"
    assert (box / "docs/kept").read_bytes() == content("docs/kept"), "and is still here"
    assert has(laptop, "/box/edited", "edited offline"), "an offline edit is sent"
    left = ["arrived", "conflict", "docs/", "edited"]
    assert names_in(laptop, "/box") == left, "only the file deleted offline is deleted"
    assert (box / "arrived").read_bytes() == content("from the desktop"), "a remote change arrives"
    assert [item["device"] for item in laptop.json("sync", "conflicts")] == ["laptop"], "the one conflict is listed"
    assert has(laptop, "/box/conflict", "theirs"), "with the winner in place"
    laptop("sync", "resolve", "--mine", "/box/conflict")
    assert has(laptop, "/box/conflict", "mine"), "and the loser kept"


def check_mount(node, has_ignore_rules):
    laptop = node.device("laptop")
    try:
        assert node.mount.start("/drive"), "the mount starts on its old state"
    except pytest.skip.Exception:
        warnings.warn("the frozen mount is not checked: FUSE is unavailable here", stacklevel=1)
        return
    assert eventually(lambda: has(laptop, "/drive/new/file", "written offline")), "its unsent file arrives"
    assert eventually(lambda: has(laptop, "/drive/changed", "changed offline")), "and its unsent edit"
    assert eventually(lambda: has(laptop, "/drive/new/moved", "renamed")), "and its rename"
    left = ["changed", "new/", "read"]
    assert eventually(lambda: names_in(laptop, "/drive") == left), "and its removal, and nothing else"
    assert (node.mount.path / "read").read_bytes() == content("read"), "a cached file is readable"
    if has_ignore_rules:
        frozen_organisation.check_ignore_rules(node)
    node.mount.stop(signal.SIGKILL)
