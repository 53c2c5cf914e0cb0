"""Rewinds, the protection window and alarms, with real sync clients (I-REWIND, I-WINDOW)."""

import os
import shutil
import time

import pytest

from harness import eventually
from harness.devices import Device
from harness.pictures import png
from harness.ransomware import contents, encrypt, write_documents
from harness.s3 import announced_gateway, new_bucket, read
from harness.trees import write
from harness.web_api import Browser, expect, sign_in
from harness.writers import git


def now():
    return f"{time.time():.3f}"


def put(user, **files):
    for path, text in files.items():
        user("put", "-", "/" + path.replace("_", "/"), stdin=text)


def texts(user, folder):
    listed = user.json("ls", "-R", folder)
    return {entry["path"]: user("cat", entry["path"]).text for entry in listed if entry["kind"] == "file"}


def alarms(user):
    return user.attempt("-o", "json", "alarm", "list").json()


def test_ransomware_is_noticed_and_undone(cluster):
    cluster.up("--no-search")
    phone, laptop = cluster.user("ann"), Device.join(cluster, "ann", "laptop")
    write_documents(laptop.folder, 120)
    laptop.once()
    before = contents(laptop.folder)

    encrypt(laptop.folder)
    laptop.once()
    thief = laptop.cloudsync
    thief("policy", "set", "--every", "0h", "--hourly", "0h", "--daily", "0h", "--weekly", "0h", "--newest", 1, "--yes")
    thief("rm", "-r", "/box/0")
    thief("trash", "empty", "--yes")
    assert thief.refusal("admin", "protection", "window", "off"), "only an administrator sets the window"
    assert cluster.admin.json("admin", "protection", "show")["kept"] > 0, "the window shows what it keeps"
    (alarm,) = eventually(lambda: alarms(phone))
    assert alarm["kind"] == "encryption"
    assert "another one" in thief.refusal("alarm", "dismiss", alarm["device"]), "the device cannot silence it"

    put(phone, box_mine="written meanwhile")
    assert phone(*alarm["rewind"].split()[1:]), "the prepared rewind runs"
    laptop.once()
    assert contents(laptop.folder) == before | {
        laptop.folder.joinpath("mine").relative_to(laptop.folder): b"written meanwhile"
    }
    phone("alarm", "dismiss", alarm["device"])
    assert alarms(phone) == []


@pytest.mark.slow
def test_ordinary_work_raises_no_alarm(cluster, work):
    cluster.up("--no-search")
    user, laptop = cluster.user("ann"), Device.join(cluster, "ann", "laptop")
    sandbox, repository = cluster.sandbox, laptop.folder / "code"
    write_documents(repository, 300)
    checkout = git(sandbox, repository)
    for command in ("init -b main", "add .", "commit -m one", "checkout -b other"):
        checkout(*command.split())
    for path in repository.glob("*/*.txt"):
        path.write_text(path.read_text().upper())
    checkout("commit", "-am", "two")
    restic = sandbox.program("restic", "-q", "--no-cache", "-r", laptop.folder / "backups").with_env(
        RESTIC_PASSWORD="x"
    )
    restic("init")
    laptop.once()

    for number in range(300):
        write(laptop.folder / f"photos/IMG_{number}.png", png(8, 8) + os.urandom(20_000))
    for branch in ("main", "other", "main"):
        checkout("checkout", branch)
        write(work / "source/data", os.urandom(20_000_000))
        restic("backup", work / "source")
        restic("forget", "--keep-last", 1, "--prune")
        laptop.once()
    checkout("gc", "--prune=now")
    laptop.once()
    assert alarms(user) == []

    # Alarms are raised in the background, so one that is certain shows that the others would have come by now.
    encrypt(repository)
    laptop.once()
    assert [alarm["example"].startswith(("report", "IMG")) for alarm in eventually(lambda: alarms(user))] == [True]


def test_a_rewind_crosses_shared_folders_and_keeps_colleagues_edits(cluster):
    cluster.up("--no-search")
    ann, bob, eve = (cluster.user(login) for login in ("ann", "bob", "eve"))
    ann("mkdir", "-p", "/office/team")
    bob("mkdir", "/plans")
    put(ann, office_own="1", office_team_anns="1", office_team_both="1")
    put(bob, plans_anns="1", plans_bobs="1")
    ann("share", "/office/team", "bob", "--role", "editor")
    ann("share", "/office/team", "eve")
    bob("share", "/plans", "ann", "--role", "editor")
    for user, path in ((ann, "/office/plans"), (bob, "/team"), (eve, "/team")):
        (received,) = (folder for folder in user.json("shared") if folder["owner"] != user.json("whoami")["identity"])
        user("shared", "add", f"id:{received['namespace']}", path)
    then, before = now(), texts(ann, "/office")

    put(
        ann,
        office_own="2",
        office_new="2",
        office_team_anns="2",
        office_team_both="2",
        office_plans_anns="2",
        outside="2",
    )
    put(bob, team_both="3", plans_bobs="3")
    ann("mv", "/office/team/anns", "/office/moved")
    after = texts(ann, "/office")
    assert eve.refusal("rewind", "/team", "--to", then, "--yes"), "a viewer cannot rewind"
    preview = ann.attempt("rewind", "/office", "--to", then)
    assert (preview.code, "/office/plans/anns" in preview) == (4, True), "without --yes, it shows what would change"
    assert ann("rewind", "/office", "--to", then, "--dry-run")
    assert texts(ann, "/office") == after

    partly = ann.attempt("-o", "json", "rewind", "/office", "--to", then, "--yes")
    assert partly.code == 1, "a colleague's edit stays"
    job = partly.json()
    assert texts(ann, "/office") == before | {"/office/team/both": "3", "/office/plans/bobs": "3"}
    assert ann("cat", "/outside").text == "2"
    assert [row["path"] for row in ann.json("trash", "list")] == ["/office/new"], "a later addition is in the trash"
    ann("rewind", "--undo", job["id"], "--yes")
    assert texts(ann, "/office") == after, "the rewind is undone, also in the received folder"

    bobs = bob.json("rewind", "/team", "--to", then, "--by", "bob", "--yes")["id"]
    assert ann.json("rewind", "--list")[0]["id"] == bobs, "the owner sees a member's rewind"
    ann("rewind", "--undo", bobs, "--yes")
    assert texts(ann, "/office") == after
    assert "no account has that login" in ann.refusal("rewind", "--by", "nobody", "--to", then)

    cluster.admin("--namespace", "~ann", "rewind", "/office/team", "--to", then, "--everyone", "--yes")
    assert ann("cat", "/office/team/both").text == "1", "an administrator rewinds a person's files"
    assert "future" in ann.refusal("rewind", "/", "--to", "2099-01-01", "--yes")


def test_the_web_api_rewinds(cluster):
    cluster.up("--no-search")
    account = cluster.create_account("ann")
    web = sign_in(Browser(cluster.web), "ann", account.password)
    web.put("/note", b"1")
    then = web.query("/versions", path="/note")["versions"][0]["committed"]
    web.change({"op": "remove", "path": "/note"})
    expect(web.request("DELETE", "/trash"), 200)
    chart = web.query("/rewinds/chart", **{"from": then - 60_000, "period": 60_000, "count": 2})
    assert chart["counts"] == [1, 1]
    preview = expect(web.post("/rewinds/preview", {"time": then}), 200).json()
    assert {group["effect"] for group in preview["groups"]} == {"restore", "recover"}
    expect(web.post("/rewinds", {"time": then}), 200)
    eventually(lambda: web.query("/rewinds")["rewinds"][0]["done"])
    assert web.get("/note").body == b"1"
    expect(web.post("/rewinds", {}), 400)


def test_a_key_cannot_destroy_the_versions_of_a_bucket(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    s3 = announced_gateway(cluster, ann).client()
    bucket = new_bucket(s3)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket=bucket, Key="key", Body=b"kept" * 5000)["VersionId"]
    then = now()
    (number,) = (
        entry["namespace"] for entry in cluster.admin.json("admin", "namespace", "list") if entry["name"] == bucket
    )
    s3.delete_object(Bucket=bucket, Key="key", VersionId=version)
    s3.delete_bucket(Bucket=bucket)
    cluster.admin("admin", "namespace", "undelete", number)
    ann("--namespace", bucket, "rewind", "--to", then, "--yes")
    assert read(s3, bucket, "key") == b"kept" * 5000


@pytest.mark.slow
def test_the_window_covers_a_bucket_without_versioning(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    s3 = announced_gateway(cluster, ann).client()
    bucket, bodies = new_bucket(s3), {key: os.urandom(20_000) for key in ("deleted", "spoilt")}
    for key, body in bodies.items():
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    then = now()
    s3.delete_object(Bucket=bucket, Key="deleted")
    for key in ("spoilt", "new"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"junk")
    for _ in range(3):
        cluster.admin("admin", "gc", "start", "--now", "--wait")
    ann("--namespace", bucket, "rewind", "--to", then, "--yes")
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]]
    assert {key: read(s3, bucket, key) for key in keys} == bodies


def test_a_cluster_without_a_window_is_told_to_set_one(cluster):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CLUSTER__PROTECTION_WINDOW=0)
    cluster.up("--no-search")
    admin, window = cluster.admin, cluster.admin.with_options("admin", "protection", "window")
    assert "admin protection window 7d" in admin.attempt("doctor")
    assert window.json("7d")["window_ms"] == 7 * 86_400_000
    assert "7 days until" in window("off"), "a shorter window waits for the longer one"
    assert window.json("off", "--now")["window_ms"] == 0
    assert "at most 90 days" in window.refusal("91d")


@pytest.mark.slow
def test_deleting_most_files_raises_an_alarm(cluster, work):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    write_documents(work / "documents", 1200)
    ann("put", "documents", "/documents")
    ann("rm", "-r", "/documents")
    (alarm,) = eventually(lambda: alarms(ann))
    assert (alarm["kind"], alarm["files"]) == ("deletion", 1200)
    ann(*alarm["rewind"].split()[1:])
    shutil.move(work / "documents", work / "originals")
    ann("get", "/documents", "documents")
    assert contents(work / "documents") == contents(work / "originals")


def test_a_purged_shared_folder_comes_back_with_its_members(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    ann("mkdir", "/team")
    put(ann, team_plan="1")
    team = ("--namespace", f"id:{ann.json('share', '/team', 'bob')['namespace']}")
    then = now()
    ann("rm", "-r", "/team")
    ann("trash", "empty", "--yes")
    assert ann.refusal(*team, "cat", "/plan"), "it is hidden at once"
    ann("rewind", "--to", then, "--yes")
    assert bob(*team, "cat", "/plan").text == "1"
