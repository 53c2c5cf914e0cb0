"""What people do after a first rewind, restore or download from the archive."""

import os
import stat
import time
from datetime import UTC, datetime, timedelta

import pytest

from harness import eventually
from harness.dav import Dav
from harness.frozen_files import thaw
from harness.frozen_scenes import go_back_to
from harness.journal import changes
from harness.s3 import announced_gateway, begin_upload, complete, new_bucket, read
from harness.trees import write
from harness.web_api import Browser, expect, sign_in


def now():
    """A millisecond that is over, so that no later change shares it."""
    millisecond = time.time_ns() // 1_000_000
    eventually(lambda: time.time_ns() // 1_000_000 > millisecond)
    return f"{millisecond / 1000:.3f}"


def test_a_second_guess_at_the_time_works(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    ann("mkdir", "/team")
    team = f"id:{ann.json('share', '/team', 'bob', '--role', 'editor')['namespace']}"
    times = []
    for number, user in enumerate((ann, bob, bob)):
        user("--namespace", team, "put", "-", "/plan", stdin=str(number))
        times.append(now())
    person, device = ("--by", "bob"), ("--device", bob.json("device", "list")[0]["device"])

    def guess(whose, number):
        job = ann.json("rewind", "/team", *whose, "--to", times[number], "--yes")
        assert (ann("cat", "/team/plan").text, job["counts"]["keep"]) == (str(number), 0)
        return job["id"]

    guess(person, 1)
    guess(person, 0)
    ann("rewind", "--undo", guess(device, 2), "--yes")
    guess(device, 1)


def test_a_preview_names_the_locks_in_its_way(cluster):
    cluster.up("--no-search")
    account = cluster.create_account("ann")
    web = sign_in(Browser(cluster.web), "ann", account.password)
    then = now()
    web.put("/free", b"1")
    web.put("/open", b"1")
    Dav.of(web).lock("/open")
    rewind = cluster.admin.with_options("-o", "json", "--namespace", "~ann", "rewind", "--to", then)
    preview, done = rewind("--dry-run").json(), rewind.attempt("--yes").json()
    assert (done["changes"], "locked by ann" in done["items"][0]["detail"]) == (1, True)
    assert preview["counts"] == done["counts"]
    assert done["items"][0] in preview["items"]


@pytest.mark.slow
def test_a_rewind_skips_only_the_key_that_exceeds_the_quota(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann", "--quota", "1MB")
    s3 = announced_gateway(cluster, ann).client()
    bucket, times = new_bucket(s3, ObjectLockEnabledForBucket=True), []
    for byte in (b"1", b"2"):
        for key, size in (("a", 1), ("big", 300_000), ("fits", 100_000)):
            s3.put_object(Bucket=bucket, Key=key, Body=byte * size)
        times.append(now())
    rewind = ann.with_options("-o", "json", "--namespace", bucket, "rewind", "--to", times[0])
    preview, done = rewind("--dry-run").json(), rewind.attempt("--yes").json()
    assert [read(s3, bucket, key)[:1] for key in ("a", "big", "fits")] == [b"1", b"2", b"1"]
    assert preview["counts"] == done["counts"]
    (skipped,) = done["items"]
    assert (skipped["path"], "quota" in skipped["detail"], skipped in preview["items"]) == ("big", True, True)


def test_a_versioned_bucket_is_rewound(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    s3 = announced_gateway(cluster, ann).client()
    bucket, large = new_bucket(s3, ObjectLockEnabledForBucket=True), os.urandom(50_000)
    lock = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": datetime.now(UTC) + timedelta(days=1)}

    def objects():
        return {row["Key"]: read(s3, bucket, row["Key"]) for row in s3.list_objects_v2(Bucket=bucket)["Contents"]}

    def versions():
        listed = s3.list_object_versions(Bucket=bucket)
        return {row["VersionId"] for row in listed["Versions"] + listed["DeleteMarkers"]}

    s3.put_object(Bucket=bucket, Key="d/closed", Body=b"1", ACL="public-read")
    s3.put_object(Bucket=bucket, Key="deleted", Body=b"1", **lock)
    upload = begin_upload(s3, bucket, "parts")
    original = complete(s3, upload, s3.upload_part(**upload, PartNumber=1, Body=large))["VersionId"]
    then, before = now(), objects()
    for key in ("d/closed", "parts", "new"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"2", **lock)
    s3.delete_object(Bucket=bucket, Key="deleted")
    after, history = objects(), versions()

    rewind = ann.with_options("--namespace", bucket, "rewind")
    assert "1 deleted, as it was not there then" in rewind("--to", then, "--dry-run")
    assert rewind.json("/d", "--to", then, "--dry-run")["changes"] == 1
    job = rewind.json("--to", then, "--yes")
    assert (objects(), versions() > history) == (before, True)
    assert "AllUsers" not in str(s3.get_object_acl(Bucket=bucket, Key="d/closed")["Grants"])
    assert s3.head_object(Bucket=bucket, Key="deleted")["ObjectLockMode"] == "COMPLIANCE"
    cluster.admin("admin", "protection", "window", "off", "--now")
    s3.delete_object(Bucket=bucket, Key="parts", VersionId=original)
    assert read(s3, bucket, "parts") == large, "a copy has its own parts"
    rewind("--undo", job["id"], "--yes")
    assert objects() == after
    assert "no versioning" in ann.refusal("--namespace", new_bucket(s3), "rewind", "--to", then)


@pytest.mark.slow
def test_cursors_from_after_a_restore_by_a_release_still_resume(cluster, work):
    frozen = thaw(cluster, "v15-cursors")
    old_level, (one, two, lost) = frozen["level"], frozen["changes"]
    cluster.up("--no-search")
    assert eventually(lambda: cluster.status()["partitions"][-1]["level"] > old_level)
    assert changes(cluster.admin, one["cursor"]) == [two, lost]
    go_back_to(cluster, work / "second")
    assert eventually(lambda: cluster.status()["partitions"][-1]["level"] > old_level)
    cluster.admin("mkdir", "-p", "/c/d")
    assert [line["path"] for line in changes(cluster.admin, two["cursor"])] == ["/c", "/c/d"]
    assert [line["action"] for line in changes(cluster.admin, lost["cursor"])] == ["reset"]


@pytest.mark.slow
def test_the_cursor_of_a_lost_change_gets_a_reset(cluster, work):
    cluster.up("--no-search")
    admin, account = cluster.admin, cluster.create_account("ann")
    web = sign_in(Browser(cluster.web), "ann", account.password)
    admin("mkdir", "/kept")
    lost, histories = [], set()
    for name in ("first", "second"):
        kept = changes(admin)
        admin("admin", "backup", "create", work / name)
        admin("mkdir", "/lost")
        lost.append(changes(admin)[-1]["cursor"])
        go_back_to(cluster, work / name)
        admin("mkdir", "-p", f"/{name}/a/b")
        assert kept + changes(admin, kept[-1]["cursor"]) == changes(admin), "a surviving change keeps its cursor"
        for cursor in lost:
            assert [line["action"] for line in changes(admin, cursor)] == ["reset"]
        (reset,) = changes(admin, lost[-1])
        admin("mkdir", "-p", f"/{name}/c/d")
        one, two = changes(admin, reset["cursor"])
        assert changes(admin, one["cursor"]) == [two], "new cursors resume"
        (position,) = expect(web.post("/live", {"watch": [{"id": "a"}]}), 200).json()["positions"]
        histories.add(position["history"])
    assert len(histories) == 2, "the web API tells the restores apart"


@pytest.mark.slow
def test_the_archive_is_downloaded_like_the_cluster(cluster, work):
    def described(top):
        found = {path.relative_to(work / top): path.lstat() for path in (work / top, *(work / top).rglob("*"))}
        return {path: (stat.filemode(status.st_mode), status.st_mtime_ns) for path, status in found.items()}

    cluster.up("--no-search")
    admin, large = cluster.admin, os.urandom(50_000)
    write(work / "source/closed/large", large)
    write(work / "source/note", b"1")
    (work / "source/link").symlink_to("note")
    for folder, mode in (("source/closed", 0o700), ("source", 0o750)):
        (work / folder).chmod(mode)
        os.utime(work / folder, (1e9, 1e9))
    admin("put", "source", "/source")
    admin("get", "/source", "live")
    admin("admin", "archive", "set", work / "archive")
    cluster.wait_for("archive status", lambda status: status["content_lag_ms"] is not None)
    key = cluster.data / "keys/cluster.key"
    get = admin.with_options("-o", "json", "admin", "archive", "get", "archive", "--key", key, "/source", "out")

    get()
    assert ((work / "out/closed/large").read_bytes(), described("out")) == (large, described("live"))
    os.utime(work / "out/closed/large", (1, 1))
    assert (get().json()["unchanged"], described("out")) == (2, described("live")), "a second run has nothing to fetch"
    write(work / "out/note", b"2")
    (work / "out/link").unlink()
    (work / "out/link").symlink_to("closed")
    (work / "out/closed/large").unlink()
    (work / "out/closed").rename(work / "elsewhere")
    (work / "out/closed").symlink_to(work / "elsewhere")
    failed = {line.split(":")[0] for line in get.attempt().json()["failures"]}
    assert failed == {"note", "link", "closed", "closed/large"}
    assert ((work / "out/note").read_bytes(), list((work / "elsewhere").iterdir())) == (b"2", [])
