"""`admin import` of MinIO's buckets, and the keys that applications bring (I-IMPORT)."""

import json
import os
import signal
from datetime import UTC, datetime, timedelta

import pytest

from harness import eventually
from harness.outside_buckets import BUCKET, KEY, access_to, start_minio
from harness.repeating import Repeating
from harness.s3 import Gateway, Key, all_keys, begin_upload, complete, new_bucket, read, refusal
from test_import import report

DENIED = ("AccessDenied", 403)
HEAD_FIELDS = ["VersionId", "ETag", "ContentLength", "LastModified", "ContentType", "CacheControl", "Metadata"]
HEAD_FIELDS += ["TagCount", "ObjectLockMode", "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus"]


def bring_key(cluster, key=KEY, *options):
    arguments = ("admin", "service", "key", "app", "old", "--id", key.access_key, "--password-stdin", *options)
    return cluster.admin.json(*arguments, stdin=key.secret_key)


@pytest.fixture
def gateway(cluster):
    """Ours, with the key that also opens MinIO."""
    cluster.up("--no-search")
    cluster.admin("admin", "service", "create", "app")
    bring_key(cluster)
    return Gateway(cluster.announced(r"(http://[0-9.]+:[0-9]+)"), KEY)


class Move:
    def __init__(self, cluster, gateway):
        minio = start_minio(cluster.sandbox)
        self.gateway, self.old, self.new = gateway, minio.client(), gateway.client()
        self.admin = cluster.admin.with_env(**access_to(minio.url))

    def bucket(self, versioning=None):
        name = new_bucket(self.old)
        if versioning:
            self.old.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": versioning})
        return name

    def run(self, bucket, *options, code=0):
        return report(self.admin, f"s3://{bucket}", "--user", "app", *options, code=code)


@pytest.fixture
def move(cluster, gateway):
    return Move(cluster, gateway)


def answers(s3, bucket):
    """All that a client can list and read, in pages of three."""
    found = {"current": [], "versions": [], "markers": []}
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 3}):
        for kind, entries in (("versions", page.get("Versions", [])), ("markers", page.get("DeleteMarkers", []))):
            for it in entries:
                when = it["LastModified"].replace(microsecond=0)
                entry = [it["Key"], it["VersionId"], it["IsLatest"], when, it.get("ETag"), it.get("Size")]
                if kind == "versions":
                    version = {"Bucket": bucket, "Key": it["Key"], "VersionId": it["VersionId"]}
                    got = s3.get_object(**version)
                    entry += [hash(got["Body"].read()), {name: got.get(name) for name in HEAD_FIELDS}]
                    entry[-1]["VersionId"] = entry[-1]["VersionId"] or "null"
                    entry.append({tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(**version)["TagSet"]})
                found[kind].append(entry)
    for key in all_keys(s3, bucket):
        found["current"].append((key, s3.head_object(Bucket=bucket, Key=key).get("VersionId") or "null"))
    return found


def public(bucket, principal="*"):
    statement = {"Effect": "Allow", "Principal": {"AWS": [principal]}, "Action": ["s3:GetObject"]}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement | {"Resource": [f"arn:aws:s3:::{bucket}/*"]}]})


@pytest.mark.slow
def test_a_versioned_and_locked_bucket_answers_the_same_with_the_same_key(move):
    old, new, here = move.old, move.new, {"Bucket": BUCKET}
    first = old.put_object(**here, Key="doc", Body=b"one", Tagging="a=b%20c&d=e", Metadata={"who": "ann"})["VersionId"]
    marker = old.delete_object(**here, Key="doc")["VersionId"]
    old.put_object(**here, Key="doc", Body=b"two", ContentType="text/plain", CacheControl="no-store")
    old.put_object(**here, Key="gone", Body=b"", ObjectLockLegalHoldStatus="ON")
    old.delete_object(**here, Key="gone")
    until = datetime.now(UTC).replace(microsecond=0) + timedelta(days=9)
    soft = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until}
    old.put_object(**here, Key="odd/a +%&<ü>?.txt", Body=b"odd", **soft)
    upload = begin_upload(old, BUCKET, "parts")
    sizes = enumerate((9 << 20, 1000), 1)
    complete(old, upload, *(old.upload_part(**upload, PartNumber=at, Body=os.urandom(size)) for at, size in sizes))
    old.put_bucket_tagging(**here, Tagging={"TagSet": [{"Key": "team", "Value": "ops"}]})
    preview = move.run(BUCKET, "--dry-run")
    assert refusal(new.head_bucket, **here)[1] == 404
    assert move.run(BUCKET) == preview == {"versions": 7, "bytes": (9 << 20) + 1009, "settings": 3}
    assert answers(new, BUCKET) == answers(old, BUCKET)
    for get, part in (
        ("get_bucket_versioning", "Status"),
        ("get_object_lock_configuration", "ObjectLockConfiguration"),
        ("get_bucket_tagging", "TagSet"),
    ):
        assert getattr(new, get)(**here)[part] == getattr(old, get)(**here)[part]
    assert move.run(BUCKET) == move.run(BUCKET, "--verify") == {"unchanged": 4}

    assert refusal(new.delete_object, **here, Key="doc", VersionId=first)[1] == 403
    assert refusal(new.get_object, **here, Key="doc", VersionId=first[::-1]) == ("NoSuchVersion", 404)
    assert refusal(new.get_object, **here, Key="gone", VersionId=first) == ("NoSuchVersion", 404)
    copied = new.copy_object(**here, Key="copy", CopySource={**here, "Key": "doc", "VersionId": first})
    assert (copied["CopySourceVersionId"], read(new, BUCKET, "copy")) == (first, b"one")
    url = new.generate_presigned_url("get_object", {**here, "Key": "doc", "VersionId": first})
    assert move.gateway.fetch(url).text == "one"
    deleted = new.delete_objects(**here, Delete={"Objects": [{"Key": "doc", "VersionId": marker}]})["Deleted"]
    assert deleted == [{"Key": "doc", "VersionId": marker, "DeleteMarker": True, "DeleteMarkerVersionId": marker}]
    assert "it was deleted or replaced here" in move.run(BUCKET, "--verify", code=3)["differs"]
    assert "versions" not in move.run(BUCKET)

    old.put_object_legal_hold(**here, Key="doc", VersionId=first, LegalHold={"Status": "ON"})
    old.put_object_tagging(**here, Key="doc", VersionId=first, Tagging={"TagSet": [{"Key": "x", "Value": "y"}]})
    old.put_object_retention(**here, Key="parts", Retention={"Mode": "COMPLIANCE", "RetainUntilDate": until})
    assert move.run(BUCKET)["settings"] == 3
    version = new.head_object(**here, Key="doc", VersionId=first)
    assert (version["ObjectLockLegalHoldStatus"], version["TagCount"]) == ("ON", 1)
    assert new.head_object(**here, Key="parts")["ObjectLockRetainUntilDate"] == until
    assert move.admin.refusal("--namespace", BUCKET, "cat", "/doc"), "the right to import reads nothing"


@pytest.mark.slow
@pytest.mark.parametrize("versioning", [None, "Enabled", "Suspended"])
def test_later_passes_carry_the_sources_changes_and_spare_ours(move, versioning):
    old, new, bucket = move.old, move.new, move.bucket(versioning)
    for key in ("theirs", "both", "deleted here", "deleted there", "tagged here"):
        old.put_object(Bucket=bucket, Key=key, Body=b"first")
    move.run(bucket)
    for key in ("both", "only here", "new on both"):
        new.put_object(Bucket=bucket, Key=key, Body=b"ours")
    new.delete_object(Bucket=bucket, Key="deleted here")
    tags = {"TagSet": [{"Key": "by", "Value": "us"}]}
    new.put_object_tagging(Bucket=bucket, Key="tagged here", Tagging=tags)
    for key in ("theirs", "both", "deleted here", "new on both"):
        old.put_object(Bucket=bucket, Key=key, Body=b"second")
    (doomed,) = old.list_object_versions(Bucket=bucket, Prefix="deleted there")["Versions"]
    old.delete_object(Bucket=bucket, Key=doomed["Key"], VersionId=doomed["VersionId"])
    assert "deleted there" in move.run(bucket, code=4)["pending"]
    done = move.run(bucket, "--yes")
    assert (done["deleted"], done["kept"].count("\n")) == (1, 3)
    assert {key: read(new, bucket, key) for key in all_keys(new, bucket)} == {
        "theirs": b"second",
        "both": b"ours",
        "only here": b"ours",
        "new on both": b"ours",
        "tagged here": b"first",
    }
    assert new.get_object_tagging(Bucket=bucket, Key="tagged here")["TagSet"] == tags["TagSet"]


@pytest.mark.slow
def test_a_policy_opens_only_what_the_source_opens_and_rules_that_delete_need_consent(move, cluster):
    old, new, bucket = move.old, move.new, move.bucket()
    for key in ("shown", "withdrawn"):
        old.put_object(Bucket=bucket, Key=key, Body=b"text")
    move.run(bucket)
    old.delete_object(Bucket=bucket, Key="withdrawn")
    old.put_bucket_policy(Bucket=bucket, Policy=public(bucket))
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 30}}
    old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    adapted = move.run(bucket, code=4)["adapted"]
    assert all(text in adapted for text in ("policy: it opens no more yet", "lifecycle: its rules delete objects"))
    new.put_object(Bucket=bucket, Key="ours", Body=b"private")
    assert "policy: it opens no more yet" in move.run(bucket, "--yes")["adapted"]
    assert new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [rule]
    assert refusal(new.get_bucket_policy, Bucket=bucket)[0] == "NoSuchBucketPolicy"
    new.delete_object(Bucket=bucket, Key="ours")
    assert "whole bucket" in move.run(f"{bucket}/sh")["adapted"]
    move.run(bucket)
    eventually(lambda: move.gateway.fetch(f"/{bucket}/shown").text == "text")
    old.put_bucket_policy(Bucket=bucket, Policy=public(bucket, "arn:aws:iam::1:user/me"))
    old.put_object(Bucket=bucket, Key="secret", Body=b"private")
    statuses = set()
    visitor = Repeating(cluster.sandbox, lambda _: statuses.add(move.gateway.fetch(f"/{bucket}/secret").status), 0.01)
    assert "it names people" in move.run(bucket)["adapted"]
    assert move.gateway.fetch(f"/{bucket}/shown").status == 403
    assert visitor.stop() > 0
    assert 200 not in statuses


@pytest.mark.slow
def test_what_a_policy_denies_stays_denied_until_the_source_opens_all_that_is_here(move):
    old, new, bucket = move.old, move.new, move.bucket()

    def deny(*prefixes):
        rule = {"Effect": "Deny", "Principal": {"AWS": ["*"]}, "Action": ["s3:DeleteObject"]}
        statements = [rule | {"Resource": [f"arn:aws:s3:::{bucket}/{it}*" for it in prefixes]}]
        old.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))

    for key in ("a", "b", "c/last"):
        old.put_object(Bucket=bucket, Key=key, Body=b"text")
    deny("a")
    move.run(f"{bucket}/c")
    assert refusal(new.delete_object, Bucket=bucket, Key="a") == DENIED
    new.put_object(Bucket=bucket, Key="ours", Body=b"text")
    deny("a", "b")
    move.run(bucket, "--yes")
    old.delete_bucket_policy(Bucket=bucket)
    old.delete_object(Bucket=bucket, Key="c/last")
    assert move.run(f"{bucket}/c", "--yes")["deleted"] == 1
    assert "opens no more yet" in move.run(bucket, "--yes")["adapted"]
    assert [refusal(new.delete_object, Bucket=bucket, Key=key) for key in "ab"] == [DENIED, DENIED]
    new.delete_object(Bucket=bucket, Key="ours")
    move.run(bucket)
    assert refusal(new.get_bucket_policy, Bucket=bucket)[0] == "NoSuchBucketPolicy"


@pytest.mark.slow
@pytest.mark.parametrize("has_source_changed", [True, False])
def test_a_policy_that_only_we_keep_open_gets_no_new_objects(move, has_source_changed):
    old, new, bucket = move.old, move.new, move.bucket()
    if has_source_changed:
        old.put_bucket_policy(Bucket=bucket, Policy=public(bucket))
    move.run(bucket)
    new.put_bucket_policy(Bucket=bucket, Policy=public(bucket) + " ")
    old.delete_bucket_policy(Bucket=bucket)
    old.put_object(Bucket=bucket, Key="secret", Body=b"private")
    assert (
        "make it the same on both sides" in move.admin.attempt("admin", "import", f"s3://{bucket}", "--user=app").text
    )
    assert all_keys(new, bucket) == []
    assert "?policy: it was changed" in move.run(bucket, "--verify", code=3)["differs"]
    new.delete_bucket_policy(Bucket=bucket)
    assert move.run(bucket)["versions"] == 1


@pytest.mark.slow
def test_a_retention_only_grows(move):
    now = datetime.now(UTC).replace(microsecond=0)

    def retain(mode, days):
        retention = {"Mode": mode, "RetainUntilDate": now + timedelta(days=days)}
        move.old.put_object_retention(Bucket=BUCKET, Key="k", Retention=retention, BypassGovernanceRetention=True)
        move.run(BUCKET)
        found = move.new.get_object_retention(Bucket=BUCKET, Key="k")["Retention"]
        return found["Mode"], (found["RetainUntilDate"] - now).days

    soft = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": now + timedelta(days=1)}
    move.old.put_object(Bucket=BUCKET, Key="k", Body=b"text", **soft)
    assert retain("GOVERNANCE", 5) == retain("GOVERNANCE", 2) == ("GOVERNANCE", 5)
    assert "longer or stricter here" in move.run(BUCKET, "--verify", code=3)["differs"]
    assert retain("COMPLIANCE", 6) == ("COMPLIANCE", 6)


@pytest.mark.slow
def test_an_import_resumes_after_kills_and_takes_no_other_bucket(move, cluster):
    old, new, bucket = move.old, move.new, move.bucket("Enabled")
    for number in range(1100):
        old.put_object(Bucket=bucket, Key=f"{number % 2}/{number % 400:03}", Body=os.urandom(number * 9))
    for prefix in ("0/", "1/"):
        running = move.admin.spawn("admin", "import", f"s3://{bucket}/{prefix}", "--user", "app")
        eventually(lambda prefix=prefix: "<Key>" in move.gateway.send("GET", f"/{bucket}?prefix={prefix[0]}").text)
        running.stop(signal.SIGKILL)
    move.run(bucket)
    assert move.run(bucket, "--verify") == {"unchanged": 400}

    def ids(s3):
        pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket)
        return [it["VersionId"] for page in pages for it in page["Versions"]]

    assert ids(new) == ids(old)
    taken, given_up = move.bucket(), move.bucket()
    new.create_bucket(Bucket=taken)
    cluster.create_account("ann")
    for arguments, cause in (
        ((f"s3://{taken}", "--user", "app"), "no import has made"),
        ((f"s3://{bucket}", "--user", "ann"), "belongs to user/app"),
        (("s3://nowhere", "--user", "app"), "NoSuchBucket"),
        ((f"s3://{bucket}",), "--user"),
    ):
        done = move.admin.attempt("admin", "import", *arguments)
        assert (done.code, cause in repr(done)) == (1, True), done
    old.put_object(Bucket=given_up, Key="last", Body=b"text")
    move.run(given_up)
    old.delete_object(Bucket=given_up, Key="last")
    assert "no objects at all" in move.run(given_up, "--yes", code=4)["pending"]


@pytest.mark.slow
def test_a_key_that_was_brought_keeps_to_its_prefix_and_ends_like_any(cluster, gateway):
    whole, key = gateway.client(), Key("AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG+bPxRfiCY")
    bucket, other = new_bucket(whole), new_bucket(whole)
    for name in (bucket, other):
        whole.put_object(Bucket=name, Key="secret", Body=b"secret")
    bring_key(cluster, key, "--prefix", f"{bucket}/app/")
    narrow = gateway.with_key(key)
    s3, here = narrow.client(), {"Bucket": bucket}
    s3.put_object(**here, Key="app/a", Body=b"own")
    s3.copy_object(**here, Key="app/b", CopySource={**here, "Key": "app/a"})
    assert narrow.send_form(s3.generate_presigned_post(bucket, "app/c"), b"form").status == 204
    assert all_keys(s3, bucket, Prefix="app/") == ["app/a", "app/b", "app/c"]
    upload = begin_upload(s3, bucket, "app/d")
    for call, parameters in (
        (s3.get_object, {**here, "Key": "secret"}),
        (s3.put_object, {"Bucket": other, "Key": "app/a"}),
        (s3.put_object_tagging, {**here, "Key": "secret", "Tagging": {"TagSet": []}}),
        (s3.copy_object, {**here, "Key": "app/e", "CopySource": {**here, "Key": "secret"}}),
        (s3.upload_part_copy, {**upload, "PartNumber": 1, "CopySource": {"Bucket": other, "Key": "secret"}}),
        (s3.list_objects_v2, here),
        (s3.list_object_versions, {**here, "Prefix": "a"}),
        (s3.list_multipart_uploads, here),
        (s3.put_bucket_policy, {**here, "Policy": public(bucket)}),
        (s3.delete_bucket, here),
        (s3.create_bucket, {"Bucket": "another"}),
    ):
        assert refusal(call, **parameters) == DENIED, call
    assert narrow.send_form(s3.generate_presigned_post(bucket, "form"), b"form").status == 403
    for target, source in (("app/e", "secret"), ("moved", "app/a")):
        assert narrow.send("PUT", f"/{bucket}/{target}?renameObject", {"x-amz-rename-source": source}).status == 403
    done = s3.delete_objects(**here, Delete={"Objects": [{"Key": "secret"}, {"Key": "app/b"}]})
    assert ([it["Key"] for it in done["Errors"]], all_keys(whole, bucket)) == (["secret"], ["app/a", "app/c", "secret"])
    wrong = gateway.with_key(Key(key.access_key, "another secret")).client()
    assert refusal(wrong.list_buckets)[0] == "SignatureDoesNotMatch"
    assert refusal(gateway.with_key(Key("unknown", key.secret_key)).client().list_buckets)[0] == "InvalidAccessKeyId"
    made = bring_key(cluster, key, "--prefix", f"{bucket}/app/")
    assert cluster.admin("admin", "service", "keys", "app").text.count(f"only {bucket}/app/") == 1
    assert "device.alias" in cluster.admin("admin", "audit").text
    cluster.admin("device", "remove", made["device"], "--user", "app")
    assert refusal(s3.get_object, **here, Key="app/a")[1] == 403
    drawn = cluster.admin.json("admin", "service", "key", "app", "new", "--prefix", f"s3://{other}")
    s3 = gateway.with_key(Key(drawn["access_key"], drawn["secret_key"])).client()
    assert (read(s3, other, "secret"), refusal(s3.head_bucket, **here)[1]) == (b"secret", 403)
