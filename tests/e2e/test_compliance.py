"""Export, legal holds, erasure (I-ERASE) and the audit of reads (I-AUDIT)."""

import io
import json
import shutil
import signal
import time
import zipfile

import pytest

from harness import eventually
from harness.ransomware import contents
from harness.repeating import Repeating
from harness.s3 import announced_gateway, new_bucket, read
from harness.twins import Person
from harness.web_api import Browser, expect, sign_in


def browser(cluster, login):
    return sign_in(Browser(cluster.web), login, cluster.accounts[login].password)


def comment(web, path, text, **place):
    file = web.query("/entry", path=path, **place)["id"]
    expect(web.post(f"/comments/{file}", {"text": text, "mentions": []}), 200)
    return file


def reads(cluster):
    events = cluster.admin.json("admin", "audit")
    return [event for event in events if event["action"] in ("file.read", "object.read")]


def test_an_export_has_versions_trash_and_comments(cluster):
    cluster.up("--no-search")
    for login in ("ann", "bob"):
        cluster.create_account(login)
    web = browser(cluster, "ann")
    web.mkdir("/team")
    expect(web.post("/shares", {"path": "/team"}), 200)
    for path, text in (("/team/plan.txt", "first"), ("/team/plan.txt", "second" * 2000), ("/old", "deleted")):
        expect(web.put(path, text.encode()), 200)
    web.change({"op": "remove", "path": "/old"})
    comment(web, "/team/plan.txt", "Looks good")
    with zipfile.ZipFile(io.BytesIO(expect(web.request("GET", "/export"), 200).body)) as archive:
        exported = {name: archive.read(name) for name in archive.namelist()}
    assert json.loads(exported.pop("account.json"))["login"] == "ann"
    assert json.loads(exported.pop("comments/home/team/plan.txt/comments.json"))[0]["text"] == "Looks good"
    (trashed,) = (name for name in exported if name.startswith("trash/"))
    assert trashed.endswith("/home/old")
    history = {"versions/home/team/plan.txt/1.txt": b"first", trashed: b"deleted"}
    assert exported == history | {"files/home/team/plan.txt": b"second" * 2000}

    with zipfile.ZipFile(io.BytesIO(browser(cluster, "bob").request("GET", "/export").body)) as archive:
        assert archive.namelist() == ["account.json"], "nobody exports another's files"


def test_the_command_exports_history_too(cluster, work):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    for path, text in (("/plan", "first"), ("/plan", "second"), ("/old", "deleted")):
        ann("put", "-", path, stdin=text)
    ann("rm", "/old")
    for _ in range(2):
        ann("export", "out")
    found = {path.parts[0]: data for path, data in contents(work / "out").items() if len(path.parts) > 1}
    assert found == {"files": b"second", "versions": b"first", "trash": b"deleted"}


@pytest.mark.slow
def test_an_export_has_objects_and_fails_for_those_that_it_leaves_out(cluster, work):
    cluster.up("--no-search")
    person = Person.join(cluster, "ann")
    ann, s3 = person.cli, announced_gateway(cluster, person.cli).client()
    bucket, large = new_bucket(s3), b"second" * 100_000
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key, data in (("a/b.txt", b"first"), ("a/b.txt", large), ("a/", b""), ("empty", b"")):
        s3.put_object(Bucket=bucket, Key=key, Body=data)
    for _ in range(2):
        ann("export", "out")
    current = {f"buckets/{bucket}/a/b.txt": large, f"buckets/{bucket}/empty": b""}
    saved = {str(path): data for path, data in contents(work / "out").items() if len(path.parts) > 1}
    (older,) = saved.keys() - current.keys()
    assert older.startswith(f"bucket-versions/{bucket}/a/b.txt/")
    assert saved == current | {older: b"first"}
    with zipfile.ZipFile(io.BytesIO(expect(person.web.request("GET", "/export"), 200).body)) as archive:
        assert {name: archive.read(name) for name in archive.namelist() if "/" in name} == saved

    s3.put_object(Bucket=bucket, Key="sealed", Body=b"x", ServerSideEncryption="aws:kms")
    assert f"{bucket}/sealed: this object is encrypted" in ann.refusal("export", "out")


@pytest.mark.slow
def test_an_archive_unpacks_when_a_key_is_also_a_folder(cluster, work):
    cluster.up("--no-search")
    s3 = announced_gateway(cluster, cluster.user("ann")).client()
    bucket = new_bucket(s3)
    for key in ("p", "p/q", "p/r"):
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    with zipfile.ZipFile(io.BytesIO(expect(browser(cluster, "ann").request("GET", "/export"), 200).body)) as archive:
        archive.extractall(work / "out")
    found = {path.as_posix(): data for path, data in contents(work / "out" / "buckets" / bucket).items()}
    assert found == {"p": b"p", "p (2)/q": b"p/q", "p (2)/r": b"p/r"}


def test_an_erased_person_stays_erased(cluster, work):
    cluster.up()
    admin, eve, bob = cluster.admin, cluster.user("eve"), cluster.user("bob")
    for user in (eve, bob):
        user("mkdir", "/shared")
    eve("put", "-", "/shared/diary.txt", stdin="the lighthouse keeper")
    bob("put", "-", "/shared/plan.txt", stdin="plan")
    eve("share", "/shared", "bob")
    plans = bob.json("share", "/shared", "eve", "--role", "editor")["namespace"]
    file = comment(browser(cluster, "eve"), "/plan.txt", "my secret", ns=plans)
    eventually(lambda: "diary" in bob("find", "lighthouse"))
    admin("admin", "archive", "set", "archive")
    then = int(time.time())
    eventually(lambda: time.time() > then + 1)

    admin("admin", "hold", "set", "~eve", "--reason", "case 7")
    erase = admin.with_options("admin", "user", "erase", "eve")
    assert "legal hold" in erase.refusal("--yes")
    assert bob.refusal("admin", "hold", "lift", "~eve"), "only an administrator lifts it"
    admin("admin", "hold", "lift", "~eve")
    assert erase.attempt().code == 4, "it asks first"
    assert erase.json("--yes")["comments"] == 1
    assert eventually(lambda: "diary" not in bob.attempt("find", "lighthouse")), "search forgets the files"
    admin("admin", "archive", "drill")
    shutil.copy(cluster.data / "keys/cluster.key", work)
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data)

    archive = ("archive", "--key", "cluster.key", "--to", then)
    offline = cluster.cloudsync.with_options("--namespace", "~eve", "admin", "archive")
    assert "has been erased" in offline.refusal("get", *archive, "/", "out")
    offline("restore", *archive, "--data", "data")
    cluster.up()
    assert "eve" not in [user["login"] for user in admin.json("admin", "user", "list")]
    assert bob.json("shared") == [folder for folder in bob.json("shared") if folder["owner"] == "user/bob"]
    assert "my secret" not in expect(browser(cluster, "bob").request("GET", f"/comments/{file}"), 200).text
    assert "diary" not in bob.attempt("find", "lighthouse")
    assert admin.refusal("admin", "user", "create", "eve"), "the login is not given out again"


def test_a_legal_hold_outlasts_the_owners_own(cluster):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CLUSTER__PROTECTION_WINDOW=0)
    cluster.up("--no-search")
    ann = cluster.user("ann")
    cluster.create_account("bob")
    ann("mkdir", "/team")
    ann("put", "-", "/team/evidence", stdin="evidence")
    ann("share", "/team", "bob")
    cluster.admin("admin", "hold", "set", "~ann", "--reason", "case 7")
    ann("rm", "/team/evidence")
    ann("policy", "set", "--release")
    assert "hold" in ann.refusal("trash", "empty", "--yes")
    cluster.admin("admin", "hold", "lift", "~ann")
    ann("trash", "empty", "--yes")
    assert cluster.admin.json("admin", "hold", "list") == []


def test_reads_are_audited_through_every_protocol(cluster, work):
    cluster.up("--no-search")
    admin, ann = cluster.admin, cluster.user("ann")
    ann("mkdir", "/public")
    for name in ("cli", "web", "public/link", "unaudited"):
        ann("put", "-", f"/{name}", stdin=name)
    ann("link", "create", "/public", "--out", "guest.cred")
    s3 = announced_gateway(cluster, ann).client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="object", Body=b"x")
    ann("cat", "/unaudited")
    admin("admin", "protection", "audit-reads", "on")
    ann("cat", "/cli")
    cluster.acting_as("guest")("cat", "/link")
    read(s3, bucket, "object")
    browser(cluster, "ann").get("/web")
    assert {event["target"].split()[1] for event in reads(cluster)} == {"/cli", "/web", "/link", "object"}

    verify = admin.with_options("admin", "audit", "verify", "--anchor", "anchor")
    assert verify.json()["entries"] > 4
    assert verify.json()["intact"], "the log continues its anchor"
    lines = (line.split() for line in (work / "anchor").read_text().splitlines())
    (work / "anchor").write_text("".join(f"{partition} {count} {'0' * 64}\n" for partition, count, _ in lines))
    assert verify.attempt().code == 3, "a log that was rewritten does not"


@pytest.mark.slow
def test_no_audited_read_is_missing_after_kills(cluster):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    cluster.wait_for_voters()
    ann, served = cluster.user("ann"), []
    ann("put", "-", "/file", stdin="text")
    cluster.admin("admin", "protection", "audit-reads", "on")
    reader = Repeating(cluster.sandbox, lambda _: served.append(bool(ann.attempt("--timeout", 3, "cat", "/file"))))
    for victims in ((1,), (2,), (3,), (1, 2, 3)):
        reader.wait_for_more(20)
        nodes.kill(*victims)
        nodes.start(*victims)
        cluster.wait_for_voters()
    reader.stop()
    assert len(reads(cluster)) >= sum(served) > 40
    assert cluster.admin.json("admin", "audit", "verify")["intact"]
