"""The archive and a second step: closed access, backups, rehearsals, retention, growth, full and lost disks."""

import json
import os
import shutil
import signal

import pytest

from harness import eventually
from harness.archives import ARCHIVE, archived, burn, is_refilled
from harness.baseline import random_files, reads_back
from harness.certificates import issue_certificate
from harness.damage import flip
from harness.devices import Device
from harness.http_server import HttpServer, Reply
from harness.machines import Machine
from harness.mounts import Mount, mount_small_disk
from harness.s3 import announced_gateway, new_bucket
from harness.trees import write, write_random

pytestmark = pytest.mark.slow

SMALL = {"cluster.profile": "1+1", "cluster.pg_count": 64, "search.enabled": False, "gc.grace": 0}
SHORTEST = ("--days", 1, "--daily", 0, "--years", 0)


def found(cluster, disks=2, **settings):
    node = Machine(cluster, "node", disks, SMALL | settings)
    node.found()
    shutil.copy(node.data / "keys/cluster.key", cluster.work)
    cluster.admin("admin", "archive", "set", "archive")
    return node


def offline(cluster, command, *arguments):
    return cluster.cloudsync.json("admin", "archive", command, *ARCHIVE, *arguments)


def go_back(cluster, second):
    archived(cluster)
    burn(cluster)
    report = offline(cluster, "restore", "--data", "data", "--to", second)["access_differences"]
    cluster.up("--no-search")
    return report


def lose_metadata(node):
    node.stop(signal.SIGKILL)
    shutil.rmtree(node.data / "meta")


def public(bucket):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    return json.dumps({"Statement": [statement]})


def test_buckets_that_were_closed_stay_closed(cluster):
    cluster.up("--no-search")
    gateway = announced_gateway(cluster, cluster.user("ann"))
    s3 = gateway.client()
    cluster.admin("admin", "namespace", "create", "folders", "--owner", "user/ann")
    buckets = ["folders", *(new_bucket(s3) for _ in range(6))]
    folders, policy, listed, blocked, replaced, opened, untouched = buckets
    locked = new_bucket(s3, ObjectLockEnabledForBucket=True)
    for bucket in (*buckets, locked):
        s3.put_object(
            Bucket=bucket, Key="k", Body=b"1", ACL="public-read" if bucket in (folders, listed, replaced) else "private"
        )
    for bucket in (policy, blocked, untouched):
        s3.put_bucket_policy(Bucket=bucket, Policy=public(bucket))
    assert [gateway.fetch(f"/{bucket}/k").status for bucket in buckets] == [200, 200, 200, 200, 200, 403, 200]
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    s3.delete_bucket_policy(Bucket=policy)
    s3.put_object_acl(Bucket=listed, Key="k", ACL="private")
    s3.put_public_access_block(Bucket=blocked, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    for bucket in (folders, replaced):
        s3.put_object(Bucket=bucket, Key="k", Body=b"2")
    s3.put_bucket_policy(Bucket=opened, Policy=public(opened))
    s3.put_object_legal_hold(Bucket=locked, Key="k", LegalHold={"Status": "ON"})
    report = go_back(cluster, second)
    assert [gateway.fetch(f"/{bucket}/k").status for bucket in buckets] == [403, 403, 403, 403, 403, 403, 200]
    assert s3.get_object_legal_hold(Bucket=locked, Key="k")["LegalHold"]["Status"] == "ON"
    assert {one["what"].split()[-1] for one in report} == {*buckets, locked} - {untouched}


def test_folders_that_were_closed_stay_closed(cluster):
    cluster.up("--no-search")
    ann, bob, admin = cluster.user("ann"), cluster.user("bob"), cluster.admin
    cluster.create_account("eve")
    ann("mkdir", "-p", "/team/pay")
    for path in ("/team/pay/list", "/team/mistake", "/team/plan"):
        ann("put", "-", path, stdin="text")
    ann("share", "/team", "bob", "--role", "viewer")
    bob("shared", "add", f"id:{bob.json('shared')[0]['namespace_str']}", "/team")
    assert bob("cat", "/team/pay/list")
    admin("admin", "hold", "set", "~bob", "--reason", "over")
    admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("share", "/team/pay", "eve", "--only")
    ann("mv", "/team/mistake", "/mistake")
    ann("share", "/team", "bob", "--role", "editor")
    admin("admin", "hold", "lift", "~bob")
    go_back(cluster, second)
    assert (bob("cat", "/team/plan").text, ann("cat", "/team/pay/list").text, ann("cat", "/mistake").text) == (
        "text",
    ) * 3
    assert bob.refusal("cat", "/team/pay/list")
    assert bob.refusal("cat", "/team/mistake")
    assert bob.refusal("mkdir", "/team/new"), "a later promotion is gone"
    assert "over" not in admin("admin", "hold", "list"), "a hold that was lifted stays so"
    assert "then: viewer; later: editor; now: viewer" in (cluster.data / "restore-report.txt").read_text()
    assert "archive.restore" in admin("admin", "audit")


@pytest.mark.parametrize("archive", ["there", "away"])
def test_keys_and_erasures_outlast_the_restore_of_an_older_backup(cluster, work, archive):
    node, admin = found(cluster), cluster.admin
    cluster.user("eve")("put", "-", "/diary", stdin="private")
    admin("admin", "backup", "create", "backups")
    admin("admin", "key", "rotate")
    admin("put", "-", "/small", stdin="under a newer key")
    second = archived(cluster)
    admin("admin", "user", "erase", "eve", "--yes")
    archived(cluster)
    lose_metadata(node)
    aside = (work / "archive").rename(work / ("aside" if archive == "away" else "archive"))
    said = cluster.cloudsync("admin", "backup", "restore", "backups", "--config", node.config)
    aside.rename(work / "archive")
    node.start().wait_for("node is up")
    archived(cluster)
    assert ("may be undone" in said, "eve" in admin("admin", "user", "list")) == (archive == "away",) * 2
    assert "backup.restore" in admin("admin", "audit")
    offline(cluster, "get", "/small", "out", "--to", second)
    assert (work / "out/small").read_text() == "under a newer key"
    for moment in ((), ("--to", second)):
        assert cluster.cloudsync.refusal(
            "--namespace", "~eve", "admin", "archive", "get", *ARCHIVE, "/", "eve", *moment
        )
    node.stop()
    offline(cluster, "restore", "--data", "data", "--to", second)
    cluster.credentials = cluster.data / "admin.cred"
    cluster.up("--no-search")
    assert cluster.admin("cat", "/small").text == "under a newer key"
    assert "eve" not in cluster.admin("admin", "user", "list")


def test_a_rehearsal_changes_nothing_outside_itself(cluster, sandbox, work):
    calls, certificate = [], issue_certificate(sandbox, "localhost")
    receiver = HttpServer(sandbox, lambda request: calls.append(request) or Reply(200), certificate)
    settings = {
        "gc.backups": work / "backups",
        "web.hook_networks": ["127.0.0.1", "::1"],
        "ca_file": certificate.authority,
    }
    node, real = found(cluster, **settings), cluster.admin
    real("webhook", "create", receiver.url)
    own = real.json("admin", "backup", "create", "by-hand")["name"]
    archived(cluster)
    node.stop()
    before = sorted(path for place in ("archive", "backups") for path in (work / place).rglob("*"))
    trial = Machine(cluster, "trial", 2, SMALL | settings)
    offline(cluster, "restore", "--config", trial.config, "--read-only")
    trial.start().wait_for("node is up")
    cluster.credentials = trial.data / "admin.cred"
    cluster.admin("put", "-", "/tried", stdin="text")
    assert eventually(lambda: "rehearsal" in cluster.admin("webhook", "list"))
    assert eventually(lambda: list(trial.data.glob("backups/*/record")))
    assert (sorted(path for place in ("archive", "backups") for path in (work / place).rglob("*")), calls) == (
        before,
        [],
    )
    cluster.admin("admin", "backup", "create", "by-hand")
    assert cluster.cloudsync.json("admin", "backup", "verify", "by-hand")["name"] == own, "its backup is not the newest"
    assert "rehearsal" in cluster.admin.refusal("admin", "archive", "set", "archive")
    assert cluster.admin.attempt("admin", "archive", "end-rehearsal").code == 4
    cluster.admin("admin", "archive", "end-rehearsal", "--yes")
    assert eventually(lambda: calls)


def test_the_archive_keeps_its_retention(cluster, work):
    node = found(cluster, **{"meta.expiry_day": 1})
    archive = cluster.admin.with_options("admin", "archive")
    archive("set", "archive", "--days", 60)
    archive("off", "--yes")
    assert archive.json("set", "archive")["keeps"]["days"] == 60
    eventually(lambda: len(list(work.glob("archive/base/*"))) > 5)
    assert "would delete" in archive.refusal("set", "archive", *SHORTEST)
    assert archive.json("status")["keeps"]["days"] == 60
    assert archive.json("set", "archive", *SHORTEST, "--yes")["keeps"]["days"] == 1
    for place in (node.data / "archive", node.disks[0] / "below/../archive"):
        assert "would be lost with" in archive.refusal("set", place)


@pytest.mark.root
def test_a_full_archive_is_pruned(cluster, sandbox, work):
    mount_small_disk(sandbox, work / "archive", "12m")
    found(cluster, **{"meta.expiry_day": 2})
    admin = cluster.admin
    admin("admin", "protection", "window", "off", "--now")
    admin("put", random_files(work / "junk", [500_000] * 30), "/junk")
    cluster.wait_for_problem("is full")
    admin("put", write_random(work / "kept", 2_000_000), "/kept")
    admin("rm", "-r", "/junk")
    admin("trash", "empty", "--yes")
    for _ in range(4):
        admin("admin", "gc", "start", "--now", "--wait")
    admin.attempt("admin", "archive", "set", "archive", *SHORTEST, "--yes")
    archived(cluster)
    assert admin.json("admin", "archive", "drill", "--full")["passed"]
    admin("admin", "archive", "off", "--yes")
    offline(cluster, "get", "/kept", "out")
    assert (work / "out/kept").read_bytes() == (work / "kept").read_bytes()


def test_new_partitions_and_regions_leave_no_gap(cluster, work):
    found(cluster)
    admin = cluster.admin
    admin("admin", "cluster", "grow", "--tree-partitions", 5, "--index-partitions", 5)

    def add_region(name, *options):
        admin("admin", "region", "add", name, *options)
        node = Machine(cluster, name, 2, SMALL | {"region": name})
        node.join()
        node.start().wait_for("node is up")
        return node

    cluster.wait_for("cluster grow", lambda growth: not growth["splitting"])
    add_region("second", "--first", "first")
    third = add_region("third")
    cluster.wait_until_healthy()
    eventually(lambda: len(cluster.status()["partitions"][0]["voters"]) == 3)
    cluster.wait_until_healthy()
    third.stop(signal.SIGKILL)
    add_region("fourth")
    admin("put", write_random(work / "late", 100_000), "/late")
    archived(cluster)
    assert len(offline(cluster, "points")) == 1
    offline(cluster, "get", "/late", "out")
    assert (work / "out/late").read_bytes() == (work / "late").read_bytes()


def test_seconds_whose_content_was_collected_during_an_outage_are_not_listed(cluster, work):
    node = found(cluster)
    admin = cluster.admin
    admin("admin", "protection", "window", "off", "--now")
    archived(cluster)
    (work / "archive").rename(work / "aside")
    admin("put", write_random(work / "brief", 100_000), "/brief")
    cluster.wait_for_problem("the archive is not working")
    admin("rm", "/brief")
    admin("trash", "empty", "--yes")
    for _ in range(4):
        admin("admin", "gc", "start", "--now", "--wait")
    eventually(lambda: node.log.count("deleted orphaned shards") >= 2)
    (work / "aside").rename(work / "archive")
    archived(cluster)
    assert len(offline(cluster, "points")) == 2
    assert admin.json("admin", "archive", "drill", "--full")["passed"]


def test_repair_fetches_from_the_archive(cluster, work):
    node = found(cluster, 6, **{"cluster.profile": "4+2"})
    cluster.admin("put", random_files(work / "tree", [600_000] * 8), "/tree")
    archived(cluster)
    node.stop()
    for disk in node.disks[:3]:
        shutil.rmtree(disk)
        disk.mkdir()
    node.start().wait_for("node is up")
    disks = cluster.wait_for("disk list", lambda disks: sum(disk["state"] == "missing" for disk in disks) == 3)
    for path in node.disks[:3]:
        cluster.admin("admin", "disk", "adopt", path, "--node", 1)
    for disk in disks:
        if disk["state"] == "missing":
            cluster.admin("admin", "disk", "remove-lost", disk["id"], "--yes", "--force")
    cluster.wait_until_healthy()
    cluster.admin("admin", "archive", "off", "--yes")
    assert reads_back(cluster.admin, "/tree", work / "tree"), "without anybody having read them meanwhile"


def test_a_drill_names_all_damage_with_its_files_and_repairs_it(cluster, work):
    found(cluster)
    for name in "abc":
        cluster.admin("put", write_random(work / name, 50_000), f"/{name}")
    archived(cluster)
    gone, *altered = work.glob("archive/content/*/*")
    gone.unlink()
    for path in altered:
        flip(path)
    lines = cluster.report("archive", "drill")["problem"].splitlines()
    assert sorted(line.rsplit(": ", 1)[1] for line in lines) == ["/a in home", "/b in home", "/c in home"]
    assert eventually(lambda: cluster.cloudsync.attempt("admin", "archive", "verify", *ARCHIVE).code == 0)


def test_metadata_is_restored_onto_disks_that_survived(cluster, work):
    node, admin = found(cluster), cluster.admin
    admin("admin", "key", "rotate")
    admin("admin", "gc", "start", "--now", "--wait")
    admin("put", random_files(work / "tree", [10, 600_000, 3_000_000]), "/tree")
    archived(cluster)
    restore = cluster.cloudsync.with_options("admin", "archive", "restore", *ARCHIVE, "--config", node.config)
    node.stop()
    assert "still has metadata" in restore.refusal("--keep-disks")
    shutil.rmtree(node.data / "meta")
    shutil.rmtree(work / "archive/content")
    restore("--keep-disks")
    node.start().wait_for("node is up")
    cluster.wait_for("archive status", is_refilled)
    assert reads_back(admin, "/tree", work / "tree"), "from the disks, since the archive has no content"
    (work / "new").write_bytes(os.urandom(100_000))
    assert admin("put", "new", "/new")


@pytest.mark.parametrize("kind", ["file", "passphrase"])
def test_the_unlock_key_is_changed(cluster, work, kind):
    (work / "phrase").write_text("the first of two passphrases")
    settings = SMALL | ({"cluster.passphrase_file": work / "phrase"} if kind == "passphrase" else {})
    nodes = [Machine(cluster, name, 2, settings) for name in ("first", "second")]
    nodes[0].found()
    nodes[1].join()
    nodes[1].start().wait_for("node is up")
    admin, change = cluster.admin, cluster.admin.with_options("admin", "key", "change-unlock")
    admin("put", random_files(work / "tree", [10, 100_000]), "/tree")
    admin("admin", "archive", "set", "earlier")
    assert "turn it off" in change.refusal("--yes")
    admin("admin", "archive", "off", "--yes")
    files = [work / "phrase"] if kind == "passphrase" else [node.data / "keys/cluster.key" for node in nodes]
    old, new = files[0].read_text(), os.urandom(32).hex()
    for file in files:
        assert ".new" in change.refusal("--yes"), "every node needs it"
        file.with_name(f"{file.name}.new").write_text(new)
    assert change.attempt().code == 4
    change("--yes")
    assert "not the unlock key" in admin.refusal("admin", "archive", "set", "earlier")
    admin("admin", "archive", "set", "archive")
    archived(cluster)
    for node in nodes:
        node.stop()
    for file in files:
        file.with_name(f"{file.name}.new").unlink()
        file.write_text(old)
    assert nodes[0].start().wait() != 0, "the old key opens nothing"
    for file in files:
        file.write_text(new)
    for node in nodes:
        node.start().wait_for("node is up")
    assert reads_back(admin, "/tree", work / "tree")
    assert cluster.cloudsync("admin", "archive", "verify", "archive", "--key", files[0], "--config", nodes[0].config)


def test_what_was_moved_out_of_reach_stays_there(cluster):
    cluster.up("--no-search")
    ann, visitor = cluster.user("ann"), cluster.acting_as("link")
    ann("mkdir", "-p", "/public/inner")
    for path in ("/public/pay", "/public/inner/pay", "/public/gone", "/public/tidied", "/taken"):
        ann("put", "-", path, stdin=path)
    ann("link", "create", "/public", "--out", "link.cred")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("mkdir", "/new")
    ann("mv", "/public/pay", "/new/pay")
    for path in ("/taken", "/public/gone"):
        ann("rm", path)
    ann("mv", "/public/inner/pay", "/taken")
    ann("mv", "/public/tidied", "/public/inner/tidied")
    report = go_back(cluster, second)
    assert [bool(visitor.attempt("cat", path)) for path in ("/pay", "/inner/pay", "/tidied")] == [False, False, True]
    assert (ann("cat", "/new/pay").text, ann("cat", "/taken").text) == ("/public/pay", "/taken")
    assert {one["what"].split()[0] for one in report} == {"/pay", "/inner/pay", "/gone"}


@pytest.mark.parametrize("source", ["backup", "archive"])
def test_the_first_site_is_restored_with_the_last_archive_after_a_rebuild_elsewhere(cluster, source):
    node, admin = found(cluster), cluster.admin
    ann, bob = cluster.user("ann"), cluster.user("bob")
    admin("admin", "backup", "create", "backups")
    admin("admin", "archive", "set", "moved")
    admin("admin", "user", "disable", "bob")
    archived(cluster)
    lose_metadata(node)
    other = Machine(cluster, "other", 2, SMALL)
    cluster.cloudsync("admin", "archive", "restore", "moved", "--key", "cluster.key", "--config", other.config)
    other.start().wait_for("node is up")
    cluster.credentials = other.data / "admin.cred"
    archived(cluster)
    other.stop()
    arguments = ("backups",) if source == "backup" else ("moved", "--key", "cluster.key", "--keep-disks")
    cluster.cloudsync("admin", source, "restore", *arguments, "--config", node.config)
    node.start().wait_for("node is up")
    cluster.credentials = node.data / "admin.cred"
    cluster.wait_until_healthy()
    assert ann("mkdir", "/works")
    assert bob.refusal("ls", "/")


def test_a_move_that_is_repeated_publishes_nothing(cluster):
    cluster.up("--no-search")
    ann, old, new = cluster.user("ann"), cluster.acting_as("old"), cluster.acting_as("new")
    for name in ("old", "new"):
        ann("mkdir", "-p", f"/{name}/folder")
        ann("link", "create", f"/{name}", "--out", f"{name}.cred")
    for path in ("/old/folder/secret", "/old/withdrawn"):
        ann("put", "-", path, stdin="text")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("mv", "/old/withdrawn", "/withdrawn")
    for path in ("/withdrawn", "/old/folder/secret"):
        ann("rm", path)
    ann("mv", "/old/folder", "/new/published")
    go_back(cluster, second)
    for name in ("secret", "withdrawn"):
        assert [name in reader("ls", "-R", "/") for reader in (ann, old, new)] == [True, False, False]


@pytest.mark.parametrize("way", ["held before", "held later", "other drive"])
def test_what_has_left_as_a_copy_stays_out_of_reach(cluster, way):
    cluster.up("--no-search")
    ann, bob, eve, visitor = *map(cluster.user, ("ann", "bob", "eve")), cluster.acting_as("link")
    ann("mkdir", "-p", "/public/inner")
    for name in ("many", "Moved away 1"):
        ann("mkdir", f"/public/{name}")
    ann("share", "/public/Moved away 1", "eve")
    others = ("/deleted", "/copied", "/rescued", "/many/1", "/many/2")
    for path in ("/pay", "/inner/pay", *others):
        ann("put", "-", f"/public{path}", stdin=path)
    public = f"id:{ann.json('share', '/public', 'bob')['namespace']}"
    ann("link", "create", "/public", "--out", "link.cred")
    (eve if way == "other drive" else ann)("mkdir", "/private")
    hold = cluster.admin.with_options("admin", "hold", "set", public, "--reason", "case")
    if way == "other drive":
        private = eve.json("share", "/private", "ann", "--role", "editor")["namespace"]
        ann("shared", "add", f"id:{private}", "/private")
    elif way == "held before":
        hold()
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    if way == "held later":
        hold()
    for name in ("pay", "inner"):
        ann("mv", f"/public/{name}", f"/private/{name}")
    ann("cp", "/public/copied", "/private/copied")
    ann("cp", "/public/many/1", "/private/1")
    bob("put", "-", "/same", stdin="/deleted")
    for name in ("deleted", "rescued", "many"):
        ann("rm", "-r", f"/public/{name}")
    ann("put", "-", "/private/rescued", stdin="/rescued")
    go_back(cluster, second)
    for reader in (visitor, bob.with_options("--namespace", public)):
        for path in ("/pay", "/inner/pay", "/Moved away 2/pay", *others):
            assert bool(reader.attempt("cat", path)) == ("pay" not in path), path
    for path in ("/pay", "/inner/pay"):
        assert ann("cat", f"/public/Moved away 2{path}").text == path
    if way != "other drive":
        apart = ann.with_options("--namespace", f"id:{ann.json('share', '/public/Moved away 2', 'eve')['namespace']}")
        apart("rm", "/pay")
        assert "hold" in apart.refusal("trash", "empty", "--yes")


def test_the_report_does_not_take_what_a_restore_has_closed_for_deleted(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    cluster.create_account("eve")
    ann("mkdir", "-p", "/team/pay")
    ann("put", "-", "/team/pay/list", stdin="text")
    team = ann.json("share", "/team", "bob")["namespace"]
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("share", "/team/pay", "eve", "--only")
    go_back(cluster, archived(cluster))
    assert [one for one in go_back(cluster, second) if "was deleted" in one["how"]] == []
    assert bob.refusal("--namespace", f"id:{team}", "cat", "/pay/list")


def test_the_report_names_each_deleted_file_that_others_can_read_again(cluster):
    cluster.up("--no-search")
    ann, folders = cluster.user("ann"), {}
    cluster.create_account("bob")
    for path in ("/a/team", "/b/team", "/gone", "/b"):
        ann("mkdir", "-p", path)
        ann("put", "-", f"{path}/file", stdin=path)
        folders[path] = f"(id:{ann.json('share', path, 'bob')['namespace']})"
    ann("mkdir", "/private")
    ann("put", "-", "/b/redacted", stdin="secret")
    s3 = announced_gateway(cluster, ann).client()
    bucket = new_bucket(s3)
    s3.put_bucket_policy(Bucket=bucket, Policy=public(bucket))
    for key in ("kept", "withdrawn"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"1")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    s3.delete_object(Bucket=bucket, Key="withdrawn")
    ann("put", "-", "/b/redacted", stdin="------")
    ann("mv", "/b/file", "/private/file")
    for path in ("/a/team/file", "/b/team/file", "/gone", "/private/file"):
        ann("rm", "-r", path)
    ann("mv", "/b/team", "/team")
    ann("mv", "/private", "/b/published")
    report = go_back(cluster, second)
    for path, words in [("/a/team", "was deleted"), ("/b/team", "was deleted"), ("/gone", "now: open"), ("/b", "away")]:
        assert any(one["what"].endswith(folders[path]) and words in one["how"] for one in report), (path, report)
    assert ann.refusal("cat", "/b/file")
    assert [one["what"].split()[0] for one in report if "overwritten" in one["how"]] == ["/redacted"]
    assert [one["what"] for one in report if bucket in one["what"]] == [f"the object withdrawn of {bucket}"]


@pytest.mark.parametrize("login", ["ann", "bob"])
def test_a_device_that_missed_a_move_does_not_undo_it(cluster, login):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    ann("mkdir", "-p", "/box/inner")
    for path in ("/box/pay", "/box/inner/pay", "/box/inner/draft"):
        ann("put", "-", path, stdin=path)
    # Their journals lose nothing, so the device may read those before it notices the restore.
    for name in "abc":
        ann("mkdir", f"/box/{name}")
        ann("put", "-", f"/box/{name}/pay", stdin=name)
        ann("link", "create", f"/box/{name}")
    box = ann.json("share", "/box", "bob", "--role", "editor")["namespace"]
    bob("shared", "add", f"id:{box}", "/box")
    cluster.admin("admin", "archive", "set", "archive")
    second, laptop = archived(cluster), Device({"ann": ann, "bob": bob}[login], "laptop")
    ann("put", "-", "/box/lost", stdin="new")
    ann("put", "-", "/box/pay", stdin="newer")
    laptop.once()
    write(laptop.folder / "inner/draft", "unsent")
    for number, name in enumerate(("pay", "inner", "a/pay", "b/pay", "c/pay")):
        ann("mv", f"/box/{name}", f"/{number}")
    go_back(cluster, second)
    laptop.launch()
    assert "restored" in laptop.guard()
    laptop.sync("resume", "--restore", laptop.folder)
    laptop.settle()
    assert "pay" not in bob("ls", "-R", "/box")
    assert "draft" not in bob("ls", "-R", "/box")
    assert bob("cat", "/box/lost").text == "new"
    assert (laptop.folder / "inner.moved-away/draft").read_text() == "unsent"
    assert len(list(laptop.folder.glob(".cloudsync/trash/**/pay"))) == 3
    assert (laptop.folder / "pay.moved-away").read_text() == "newer"
    assert (laptop.folder / "inner.moved-away/pay").exists(), "its version is not in this journal"


def test_sync_does_not_reopen_a_newer_closed_folder_under_another_name(cluster):
    cluster.up("--no-search")
    ann, _, _ = (cluster.user(login) for login in ("ann", "bob", "cyd"))
    ann("mkdir", "/box")
    ann("share", "/box", "bob")
    cluster.admin("admin", "archive", "set", "archive")
    second, laptop = archived(cluster), Device(ann, "laptop")
    for path in ("/box/pay", "/box/above/wages"):
        ann("mkdir", "-p", path)
        ann("share", path, "cyd", "--only")
    ann("put", "-", "/box/left", stdin="moved out")
    laptop.once()
    ann("mv", "/box/left", "/left")
    for path in ("pay/secret", "above/wages/secret", "above/open", "left"):
        (laptop.folder / path).write_text("unsent")
    (laptop.folder / "pay").rename(laptop.folder / "pay2")
    go_back(cluster, second)
    laptop.launch()
    assert "restored" in laptop.guard()
    for name in ("above", "left"):
        (laptop.folder / name).rename(laptop.folder / f"{name}2")
    laptop.sync("resume", "--restore", laptop.folder)
    laptop.settle()
    assert ann("cat", "/box/above2/open").text == "unsent"
    assert not any(name in ann("ls", "-R", "/box") for name in ("secret", "left"))
    assert len(list(laptop.folder.glob("**/*.moved-away/secret"))) == 2


def test_a_mount_does_not_undo_a_move_under_another_name(cluster):
    cluster.up("--no-search")
    ann, _ = cluster.user("ann"), cluster.user("bob")
    paths = ["pay", "above/pay", "inner/pay", "stays"]
    for name in ("above", "inner"):
        ann("mkdir", "-p", f"/box/{name}")
    for path in paths:
        ann("put", "-", f"/box/{path}", stdin=path)
    ann("share", "/box", "bob")
    cluster.admin("admin", "archive", "set", "archive")
    second, mount = archived(cluster), Mount(ann, "mount").start("/box")
    assert [(mount.path / path).read_text() for path in paths] == paths
    cluster.stop()
    for path in [*paths, "inner/new"]:
        (mount.path / path).write_text("edited")
    for name in ("pay", "above", "inner", "stays"):
        (mount.path / name).rename(mount.path / f"{name}2")
    mount.stop()
    cluster.up("--no-search")
    for number, name in enumerate(("pay", "above/pay", "inner")):
        ann("mv", f"/box/{name}", f"/{number}")
    go_back(cluster, second)
    for _ in range(2):
        mount.start("/box")
        eventually(lambda: mount.status()["waiting"] == 0 and ann.attempt("cat", "/box/stays2").text == "edited")
        assert not any(name in ann("ls", "-R", "/box") for name in ("pay", "inner"))
        assert {(mount.path / path).read_text() for path in ("pay2", "above2/pay", "inner2/new")} == {"edited"}
        assert "other people could read it" in str(mount.status())
        mount.stop()


def test_sharing_a_subfolder_does_not_let_moved_files_back(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    for login in ("bob", "cyd"):
        cluster.create_account(login)
    # Each is named after the time at which it is shared.
    names = ("throughout", "formerly", "before-the-move", "before-a-rename", "after-the-move", "after-the-restore")
    for name in (*names, "closed"):
        ann("mkdir", "-p", f"/box/{name}")
    ann("share", "/box", "bob")
    ann("share", "/box/closed", "cyd", "--only")
    for name in names[:2]:
        ann("share", f"/box/{name}", "cyd")
    ann("unshare", "/box/formerly", "cyd")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    for name in names[2:4]:
        ann("link", "create", f"/box/{name}")
    for name in names:
        for file in ("moved", "reused", "deleted"):
            ann("put", "-", f"/box/{name}/{file}", stdin=name + file)
        for file in ("moved", "reused"):
            ann("mv", f"/box/{name}/{file}", f"/{name}-{file}")
        ann("put", "-", f"/box/{name}/reused", stdin="another file")
        ann("rm", f"/box/{name}/deleted")
    ann("mv", "/box/before-a-rename", "/box/renamed")
    ann("share", "/box/after-the-move", "cyd")
    go_back(cluster, second)
    ann("link", "create", "/box/after-the-restore")

    returned = []
    for name in names:
        for file, content in (("moved", "edited"), ("other", f"{name}moved")):
            if "moved out" not in ann.attempt("put", "-", f"/box/{name}/{file}", stdin=content):
                returned.append(f"{name}/{file}")
    assert returned == []
    for name in names:
        ann("put", "-", f"/box/closed/{name}", stdin=f"{name}moved")
        ann("put", "-", f"/box/{name}/deleted", stdin=f"{name}deleted")
        if name != "before-a-rename":
            ann("put", "-", f"/box/{name}/reused", stdin="another file")


def test_a_folder_that_changes_its_owner_does_not_let_moved_files_back(cluster):
    cluster.up("--no-search")
    ann, bob, _ = (cluster.user(login) for login in ("ann", "bob", "cyd"))
    ann("mkdir", "/box")
    ann("share", "/box", "cyd")
    bob("mkdir", "/team")
    ann("shared", "add", f"id:{bob.json('share', '/team', 'ann', '--role', 'manager')['namespace']}", "/team")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("put", "-", "/box/moved", stdin="secret")
    ann("mv", "/box/moved", "/moved")
    go_back(cluster, second)
    ann("mv", "/box", "/team")
    for name, content in (("moved", "edited"), ("other", "secret")):
        assert "moved out" in ann.refusal("put", "-", f"/team/box/{name}", stdin=content)
    assert ann("put", "-", "/team/box/other", stdin="harmless")


def test_no_client_brings_back_what_was_moved_out_of_reach(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    ann("mkdir", "/box")
    bob("shared", "add", f"id:{ann.json('share', '/box', 'bob', '--role', 'editor')['namespace']}", "/box")
    gateway = announced_gateway(cluster, ann)
    s3 = gateway.client()
    cluster.admin("admin", "namespace", "create", "folders", "--owner", "user/ann")
    buckets, private = ["folders", new_bucket(s3)], new_bucket(s3)
    for bucket in buckets:
        s3.put_bucket_policy(Bucket=bucket, Policy=public(bucket))
        for key in ("kept", "moved"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"object")
    s3.put_bucket_versioning(Bucket=buckets[1], VersioningConfiguration={"Status": "Enabled"})
    key = {"Bucket": buckets[1], "Key": "k"}
    purged = [s3.put_object(**key, Body=body)["VersionId"] for body in (b"fine", b"secret")][1]
    s3.put_object(Bucket=buckets[1], Key="listed", ACL="public-read")
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    for name in ("moved", "copied", "deleted"):
        ann("put", "-", f"/box/{name}", stdin=name)
    ann("mv", "/box/moved", "/box/renamed")
    ann("mv", "/box/renamed", "/moved")
    ann("mkdir", "/box/first")
    ann("put", "-", "/box/first/deep", stdin="deep")
    ann("mv", "/box/first", "/box/second")
    ann("mv", "/box/second/deep", "/deep")
    bob("mv", "/box/copied", "/copied")
    ann("rm", "/box/deleted")
    cluster.create_account("cyd")
    ann("mkdir", "-p", "/box/above/empty")
    ann("share", "/box/above/empty", "cyd", "--only")
    ann("mv", "/box/above/empty", "/box/above/void")
    ann("mv", "/box/above", "/box/over")
    ann("mkdir", "/box/inner")
    ann("share", "/box/inner", "cyd", "--only")
    ann("put", "-", "/box/inner/closed", stdin="closed")
    s3.delete_object(**key, VersionId=purged)
    s3.delete_object(Bucket=buckets[1], Key="listed")
    for bucket in buckets:
        s3.copy_object(Bucket=private, Key=bucket, CopySource=f"{bucket}/moved")
        s3.delete_object(Bucket=bucket, Key="moved")
    for _ in range(2):
        go_back(cluster, second)
        assert [gateway.fetch(f"/{buckets[1]}/{key}").status for key in ("k", "listed")] == [403, 403]
        bob("put", "-", "/box/copied-again", stdin="")
        for name in ("moved", "copied", "closed"):
            assert "moved out" in bob.refusal("put", "-", f"/box/{name}-again", stdin=name)
        bob("mkdir", "/box/first")
        for name in ("moved", "copied", "first/deep"):
            assert "moved out" in bob.refusal("put", "-", f"/box/{name}", stdin="edited")
        for name in ("inner/below", "above/empty", "above/void", "over/void"):
            assert "moved out" in bob.refusal("mkdir", "-p", f"/box/{name}")
        assert [gateway.fetch(f"/{bucket}/{key}").status for bucket in buckets for key in ("kept", "moved")] == [
            200,
            403,
        ] * 2
    bob("put", "-", "/box/deleted", stdin="deleted")
    for bucket in buckets:
        s3.copy_object(Bucket=bucket, Key="moved", CopySource=f"{bucket}/moved", MetadataDirective="REPLACE")
        assert gateway.fetch(f"/{bucket}/moved").body == b"object"
