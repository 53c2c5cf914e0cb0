"""Legal holds and Object Lock at the gate for destruction (I-HOLD), audit entries, and the bound on history."""

import datetime
import os
import signal

import pytest

from harness import eventually
from harness.frozen_files import thaw
from harness.frozen_scenes import share_with_trash
from harness.s3 import announced_gateway, new_bucket, read, refusal
from harness.web_api import Browser, expect, sign_in


def discuss(cluster):
    """Bob begins a thread on Ann's file, and she answers. Returns both browsers and the comments' address."""
    owner = cluster.user("ann")
    cluster.create_account("bob")
    owner("mkdir", "/team")
    owner("put", "-", "/team/plan.txt", stdin="plan")
    owner("share", "/team", "bob", "--role", "editor")
    ann, bob = (sign_in(Browser(cluster.web), login, cluster.accounts[login].password) for login in ("ann", "bob"))
    address = f"/comments/{ann.query('/entry', path='/team/plan.txt')['id']}"
    expect(bob.post(address, {"text": "question", "mentions": []}), 200)
    (thread,) = ann.query(address)["threads"]
    expect(ann.post(address, {"text": "answer", "mentions": [], "thread": thread["id"]}), 200)
    return ann, bob, address


def test_a_persons_hold_covers_later_buckets_and_what_they_give_away(cluster):
    cluster.up("--no-search")
    admin, ann = cluster.admin, cluster.user("ann")
    cluster.create_account("bob")
    admin("admin", "hold", "set", "~ann", "--reason", "case B")
    s3 = announced_gateway(cluster, ann).client()
    for bucket in ("one", "two", "three", "four"):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="k", Body=b"evidence")
        assert refusal(s3.delete_object, Bucket=bucket, Key="k")[1] == 403
        assert refusal(s3.put_object, Bucket=bucket, Key="k", Body=b"other")[1] == 403
        assert read(s3, bucket, "k") == b"evidence"
    assert "legal hold" in admin.refusal("admin", "user", "delete", "ann", "--yes")
    admin("admin", "namespace", "owner", "one", "user/bob")
    assert "legal hold" in admin.refusal("admin", "namespace", "delete", "one", "--yes")
    admin("admin", "hold", "lift", "~ann")
    assert admin.json("admin", "hold", "list") == []
    s3.delete_object(Bucket="two", Key="k")


def test_holds_add_up(cluster):
    cluster.up("--no-search")
    hold, ann = cluster.admin.with_options("admin", "hold"), cluster.user("ann")
    cluster.create_account("bob")
    ann("mkdir", "/team")
    folder = f"id:{ann.json('share', '/team', 'bob')['namespace']}"
    ann("put", "-", "/team/evidence", stdin="evidence")
    ann("rm", "/team/evidence")
    hold("set", folder, "--reason", "case A")
    hold("set", "~ann", "--reason", "case B")
    hold("lift", "~ann")
    assert [each["reason"] for each in hold.json("list")] == ["case A"]
    hold("set", folder, "--reason", "an audit", "--name", "tax")
    assert "--name" in hold.refusal("lift", folder)
    hold("lift", folder, "--name", "case A")
    assert "legal hold" in ann.refusal("trash", "empty", "--yes")
    hold("lift", folder)
    ann("trash", "empty", "--yes")


def test_held_comments_stay_and_an_erasure_spares_answers(cluster):
    cluster.up("--no-search")
    admin = cluster.admin
    ann, bob, address = discuss(cluster)
    question = f"{address}/{ann.query(address)['threads'][0]['id']}"
    for held in ("~ann", "~bob"):
        admin("admin", "hold", "set", held, "--reason", "case B")
        expect(bob.request_json("PATCH", question, {"text": "other"}), 403)
        expect(bob.request("DELETE", question), 403)
        assert "case B" in admin.refusal("admin", "user", "erase", "bob"), "the preview names the hold"
        admin("admin", "hold", "lift", held)
    assert admin.json("admin", "user", "erase", "bob", "--yes")["comments"] == 1
    (thread,) = ann.query(address)["threads"]
    assert [comment["text"] for comment in thread["comments"]] == ["answer"]


def test_holds_and_locks_keep_buckets_people_and_keys(cluster):
    cluster.up("--no-search")
    admin = cluster.admin.with_options("admin")
    admin("tenant", "create")
    eve = cluster.user("eve", "--tenant", "2")
    s3 = announced_gateway(cluster, eve).client()
    bucket = new_bucket(s3, ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    s3.put_object(Bucket=bucket, Key="k", Body=b"x", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
    for yes in ([], ["--yes"]):
        assert "Object Lock" in eve.refusal("admin", "namespace", "delete", bucket, *yes)
        assert "Object Lock" in admin.refusal("user", "erase", "eve", *yes)
        assert "Object Lock" in admin.refusal("key", "destroy", 2, *yes)
    admin("hold", "set", "~eve", "--reason", "case B")
    for yes in ([], ["--yes"]):
        assert "case B" in admin.refusal("key", "destroy", 2, *yes)
    assert read(s3, bucket, "k") == b"x"


@pytest.mark.parametrize("purges", [True, False])
def test_one_persons_history_is_bounded(cluster, work, purges):
    cluster.up("--no-search")
    admin, ann, bob = cluster.admin.with_options("admin"), cluster.user("ann", "--quota", "1MB"), cluster.user("bob")

    def churn(user):
        (work / "data.bin").write_bytes(os.urandom(900_000))
        done = user.attempt("put", "data.bin", "/file")
        if done and purges:
            user("rm", "/file")
            user("trash", "empty", "--yes")
        return done

    assert not all(churn(ann) for _ in range(10))
    assert "the history of ann" in ann.refusal("put", "data.bin", "/file")
    assert churn(bob), "others work on"
    anns, bobs = (admin.json("protection", "usage", login)[0] for login in ("ann", "bob"))
    assert admin.json("protection", "usage")[0] == anns, "the largest comes first"
    assert anns["hidden_bytes" if purges else "visible_bytes"] >= 2_700_000, "no history was given up"
    if purges:
        assert admin.attempt("protection", "release", "ann").code == 4, "it asks first"
        assert admin.json("protection", "release", "ann", "--yes")["released_bytes"] == anns["hidden_bytes"]
        assert admin.json("protection", "usage", "bob") == [bobs]
    else:
        admin("user", "quota", "ann", "10MB")
    eventually(lambda: churn(ann))


@pytest.mark.slow
def test_a_hold_reaches_new_partitions(cluster):
    cluster.up("--no-search")
    admin, ann = cluster.admin.with_options("admin"), cluster.user("ann")
    admin("hold", "set", "~ann", "--reason", "case B")
    admin("cluster", "grow", "--tree-partitions", 5)
    cluster.wait_for("cluster grow", lambda shape: not shape["splitting"], 300)
    s3 = announced_gateway(cluster, ann).client()
    for number in range(30):
        s3.create_bucket(Bucket=f"bucket{number}")
        assert refusal(s3.delete_bucket, Bucket=f"bucket{number}")[1] == 403


@pytest.mark.slow
def test_audit_entries_survive_with_their_changes(cluster):
    cluster.up("--no-search")
    admin = cluster.admin.with_options("admin")
    ann, bob, address = discuss(cluster)
    assert bob.request("DELETE", f"{address}/{ann.query(address)['threads'][0]['id']}").status < 300
    admin("protection", "window", "14d")
    admin("key", "rotate")
    cluster.stop(signal.SIGKILL)
    cluster.up("--no-search")
    eventually(lambda: "keys.rotate" in admin("audit"))
    actions = [event["action"] for event in admin.json("audit")]
    assert [actions.count(action) for action in ("comment.remove", "protection.set", "keys.rotate")] == [1, 1, 1]
    assert admin.json("audit", "verify")["intact"]


@pytest.mark.slow
def test_a_hold_covers_a_folder_that_was_given_away_and_names_a_mount(cluster):
    cluster.up("--no-search")
    admin, ann, bob = cluster.admin.with_options("admin"), cluster.user("ann"), cluster.user("bob")
    inner, outer, beside = (share_with_trash(ann, path) for path in ("/o/i", "/o", "/x"))
    for folder in (inner, beside):
        ann("--namespace", folder, "access", "give", "bob", "--yes")
    admin("hold", "set", outer, "--reason", "case A")
    assert "legal hold" in bob.refusal("--namespace", inner, "trash", "empty", "--yes")
    assert "case A" in admin.refusal("user", "erase", "bob", "--yes")
    assert beside in admin("hold", "set", "~ann", "--reason", "case B").stderr.decode()
    uncovered = admin.json("hold", "set", "~ann", "--reason", "case C")["uncovered"]
    assert [(each["path"], f"id:{each['namespace']}") for each in uncovered] == [("/x", beside)]
    bob("--namespace", beside, "trash", "empty", "--yes")


@pytest.mark.slow
def test_the_holds_of_a_release_gain_the_rules(cluster):
    frozen = thaw(cluster, "v15-holds")
    ann, moved, given = cluster.acting_as("ann"), frozen["moved"], frozen["given"]
    cluster.up("--no-search")
    hold = cluster.admin.with_options("admin", "hold")
    eventually(lambda: moved in [f"id:{each['namespace']}" for each in hold.json("list")])
    assert "legal hold" in ann.refusal("--namespace", moved, "trash", "empty", "--yes")
    assert f"hold lift {given}" in hold("lift", "~eve")


@pytest.mark.slow
def test_a_locked_version_outlasts_its_owners_account(cluster):
    cluster.up("--no-search")
    admin, ann, bob = cluster.admin.with_options("admin"), cluster.user("ann"), cluster.user("bob")
    s3 = announced_gateway(cluster, ann).client()
    bucket = new_bucket(s3, ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=99)
    s3.put_object(Bucket=bucket, Key="k", Body=b"x", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
    admin("user", "delete", "ann", "--yes")
    assert "Object Lock" in admin.refusal("user", "erase", "ann", "--yes")
    admin("namespace", "owner", bucket, "user/bob")
    assert read(announced_gateway(cluster, bob).client(), bucket, "k") == b"x"


@pytest.mark.slow
def test_an_objects_access_locks_and_purge_are_audited(cluster):
    cluster.up("--no-search")
    s3 = announced_gateway(cluster, cluster.user("ann")).client()
    at = {"Bucket": new_bucket(s3, ObjectLockEnabledForBucket=True), "Key": "k"}
    version = s3.put_object(**at, Body=b"x")["VersionId"]
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    s3.put_object_acl(**at, ACL="public-read")
    s3.put_object_retention(**at, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
    s3.put_object_legal_hold(**at, LegalHold={"Status": "OFF"})
    s3.delete_object(**at)
    s3.delete_object(**at, VersionId=version, BypassGovernanceRetention=True)
    actions = [event["action"] for event in cluster.admin.json("admin", "audit", "--actor", "user/ann")]
    found = sorted(action for action in actions if action.startswith("object."))
    assert found == ["object.acl", "object.hold", "object.purge", "object.retention"]


@pytest.mark.slow
def test_emptying_the_trash_counts_only_what_went(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    cluster.create_account("bob")
    ann("mkdir", "/o")
    ann("mkdir", "/free")
    cluster.admin("admin", "hold", "set", f"id:{ann.json('share', '/o', 'bob')['namespace']}", "--reason", "case A")
    ann("rm", "-r", "/o")
    ann("rm", "-r", "/free")
    for said in ("removed 1 thing", "nothing was removed"):
        done = ann.attempt("trash", "empty", "--yes")
        assert (done.code, done.text[: len(said)]) == (1, said)
