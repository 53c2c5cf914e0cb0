#!/usr/bin/env python3
"""Tests S3 with boto3: `s3.py CASE` runs a case, and `s3.py` lists them. Each case creates its own buckets.

AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY give the endpoint and user. OTHER_ACCESS_KEY_ID and
OTHER_SECRET_ACCESS_KEY belong to a second user. EXPIRED_…, SCOPED_… and READ_ONLY_… are further keys of the first: one
expired, one limited to another bucket, and one read-only.
"""

import base64
import concurrent.futures
import datetime
import hashlib
import http.client
import http.server
import json
import os
import queue
import re
import sys
import threading
import urllib.error
import urllib.request
import uuid
import zlib

import boto3
from botocore import UNSIGNED
from botocore.auth import S3SigV4Auth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.client import Config
from botocore.exceptions import ClientError

MIB = 1 << 20


def client(key=None, secret=None, version="s3v4"):
    keys = {"aws_access_key_id": key, "aws_secret_access_key": secret} if key else {}
    style = os.environ.get("S3_STYLE", "path")
    config = Config(retries={"max_attempts": 1}, s3={"addressing_style": style}, signature_version=version)
    return boto3.client("s3", region_name="us-east-1", config=config, **keys)


def other():
    return client(os.environ["OTHER_ACCESS_KEY_ID"], os.environ["OTHER_SECRET_ACCESS_KEY"])


s3 = client()


def bucket(**extra):
    name = f"case-{uuid.uuid4().hex[:16]}"
    s3.create_bucket(Bucket=name, **extra)
    return name


def assert_error(code, call, *args, **extra):
    """Asserts that the call fails with this error code or status. `|` separates alternatives."""
    try:
        call(*args, **extra)
    except ClientError as error:
        got = error.response["Error"]["Code"]
        status = str(error.response["ResponseMetadata"]["HTTPStatusCode"])
        assert got in code.split("|") or status in code.split("|"), f"{got} ({status}) instead of {code}: {error}"
        return error.response
    raise AssertionError(f"the call succeeded instead of failing with {code}")


def body(response):
    return response["Body"].read()


def keys(page):
    return [entry["Key"] for entry in page.get("Contents", [])]


def buckets():
    name = bucket()
    assert name in [found["Name"] for found in s3.list_buckets()["Buckets"]]
    s3.head_bucket(Bucket=name)
    assert s3.get_bucket_location(Bucket=name)["LocationConstraint"] is None
    # In us-east-1, recreating a bucket is a no-op unless the settings differ.
    s3.create_bucket(Bucket=name)
    assert_error("BucketAlreadyOwnedByYou", s3.create_bucket, Bucket=name, ACL="public-read")
    assert_error("BucketAlreadyExists", other().create_bucket, Bucket=name)
    assert_error("AccessDenied|403", other().head_bucket, Bucket=name)
    assert_error("AccessDenied", other().list_objects_v2, Bucket=name)
    assert_error("AccessDenied", other().put_object, Bucket=name, Key="k", Body=b"x")
    s3.put_object(Bucket=name, Key="k", Body=b"x")
    assert_error("BucketNotEmpty", s3.delete_bucket, Bucket=name)
    s3.delete_object(Bucket=name, Key="k")
    s3.delete_bucket(Bucket=name)
    assert_error("NoSuchBucket|404", s3.head_bucket, Bucket=name)
    assert_error("NoSuchBucket", s3.put_object, Bucket=name, Key="k", Body=b"x")
    # The name can be reused, whatever the gateway cached about the old bucket.
    s3.create_bucket(Bucket=name)
    s3.put_object(Bucket=name, Key="k", Body=b"y")
    assert body(s3.get_object(Bucket=name, Key="k")) == b"y"


def objects():
    name = bucket()
    for size in [0, 1, 4096, 4097, 300_000, 3 * MIB + 7]:
        data = os.urandom(size)
        etag = s3.put_object(Bucket=name, Key=f"o{size}", Body=data)["ETag"]
        assert etag == f'"{hashlib.md5(data).hexdigest()}"'
        got = s3.get_object(Bucket=name, Key=f"o{size}")
        assert (body(got), got["ContentLength"], got["ETag"]) == (data, size, etag)
        if size:
            part = s3.get_object(Bucket=name, Key=f"o{size}", Range=f"bytes={size // 2}-")
            assert (body(part), part["ResponseMetadata"]["HTTPStatusCode"]) == (data[size // 2 :], 206)
            assert body(s3.get_object(Bucket=name, Key=f"o{size}", Range="bytes=-1")) == data[-1:]
            assert_error("InvalidRange", s3.get_object, Bucket=name, Key=f"o{size}", Range=f"bytes={size}-")
    attributes = {"ContentType": "text/x", "CacheControl": "no-store", "ContentLanguage": "de", "Metadata": {"Mtime": "1.5"}}
    s3.put_object(Bucket=name, Key="m", Body=b"m", **attributes, Expires=datetime.datetime(2030, 1, 2))
    got = s3.head_object(Bucket=name, Key="m")
    assert got["ContentType"] == "text/x" and got["CacheControl"] == "no-store" and got["Metadata"] == {"mtime": "1.5"}
    assert got["ContentLanguage"] == "de" and got["LastModified"] is not None
    assert_error("NoSuchKey", s3.get_object, Bucket=name, Key="none")
    assert_error("404", s3.head_object, Bucket=name, Key="none")


def odd_keys():
    name = bucket()
    odd = ["a", "a/b", "a//b", "a/../b", "./x", "/", "ä ö", "q?x=1&y#z", "line\nbreak", "plus+%2F", "x" * 1024]
    for key in odd:
        s3.put_object(Bucket=name, Key=key, Body=key.encode())
    assert keys(s3.list_objects_v2(Bucket=name)) == sorted(odd, key=str.encode)
    for key in odd:
        assert body(s3.get_object(Bucket=name, Key=key)) == key.encode(), key
    assert_error("KeyTooLongError|InvalidArgument", s3.put_object, Bucket=name, Key="x" * 1025, Body=b"")


def listings():
    name = bucket()
    names = [f"{a}/{b}" for a in "abc" for b in range(5)] + ["top", "a-b", "a.b"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket=name, Key=key, Body=b"x"), names))
    for call, size in [("list_objects", 4), ("list_objects_v2", 1), ("list_objects_v2", 1000)]:
        pages = s3.get_paginator(call).paginate(Bucket=name, PaginationConfig={"PageSize": size})
        assert [key for page in pages for key in keys(page)] == sorted(names), (call, size)
        pages = list(s3.get_paginator(call).paginate(Bucket=name, Delimiter="/", PaginationConfig={"PageSize": size}))
        assert [key for page in pages for key in keys(page)] == ["a-b", "a.b", "top"]
        assert [p["Prefix"] for page in pages for p in page.get("CommonPrefixes", [])] == ["a/", "b/", "c/"]
    assert keys(s3.list_objects_v2(Bucket=name, Prefix="b/", StartAfter="b/2")) == ["b/3", "b/4"]
    assert s3.list_objects_v2(Bucket=name, MaxKeys=0)["KeyCount"] == 0


def versions():
    name = bucket()
    s3.put_object(Bucket=name, Key="k", Body=b"null")
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    ids = [s3.put_object(Bucket=name, Key="k", Body=b"%d" % n)["VersionId"] for n in range(3)]
    marker = s3.delete_object(Bucket=name, Key="k")
    assert marker["DeleteMarker"] is True
    assert_error("NoSuchKey", s3.get_object, Bucket=name, Key="k")
    assert keys(s3.list_objects_v2(Bucket=name)) == []
    assert body(s3.get_object(Bucket=name, Key="k", VersionId=ids[1])) == b"1"
    assert body(s3.get_object(Bucket=name, Key="k", VersionId="null")) == b"null"
    found = s3.list_object_versions(Bucket=name)
    assert [v["VersionId"] for v in found["Versions"]] == [ids[2], ids[1], ids[0], "null"]
    assert [(m["VersionId"], m["IsLatest"]) for m in found["DeleteMarkers"]] == [(marker["VersionId"], True)]
    s3.delete_object(Bucket=name, Key="k", VersionId=marker["VersionId"])
    assert body(s3.get_object(Bucket=name, Key="k")) == b"2"
    s3.delete_object(Bucket=name, Key="k", VersionId=ids[2])
    assert body(s3.get_object(Bucket=name, Key="k")) == b"1"
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket=name, Key="k", Body=b"new null")
    assert [v["VersionId"] for v in s3.list_object_versions(Bucket=name)["Versions"]] == ["null", ids[1], ids[0]]
    assert s3.copy_object(Bucket=name, Key="l", CopySource={"Bucket": name, "Key": "k"})["VersionId"] == "null"


def parts():
    name, size = bucket(), 5 * MIB
    data = [os.urandom(size), os.urandom(size), b"end"]
    upload = s3.create_multipart_upload(Bucket=name, Key="k", ContentType="a/b")["UploadId"]
    assert [u["UploadId"] for u in s3.list_multipart_uploads(Bucket=name)["Uploads"]] == [upload]
    put = lambda n: s3.upload_part(Bucket=name, Key="k", UploadId=upload, PartNumber=n + 1, Body=data[n])["ETag"]
    tags = [put(n) for n in range(3)]
    found = s3.list_parts(Bucket=name, Key="k", UploadId=upload)["Parts"]
    assert [(p["PartNumber"], p["Size"]) for p in found] == [(1, size), (2, size), (3, 3)]
    assert_error("404", s3.head_object, Bucket=name, Key="k")
    done = lambda order: s3.complete_multipart_upload(
        Bucket=name,
        Key="k",
        UploadId=upload,
        MultipartUpload={"Parts": [{"PartNumber": n + 1, "ETag": tags[n]} for n in order]},
    )
    assert_error("InvalidPartOrder", done, [1, 0])
    etag = done([0, 1, 2])["ETag"]
    digests = b"".join(hashlib.md5(part).digest() for part in data)
    assert etag == f'"{hashlib.md5(digests).hexdigest()}-3"'
    got = s3.get_object(Bucket=name, Key="k")
    assert body(got) == b"".join(data) and got["ContentType"] == "a/b"
    assert body(s3.get_object(Bucket=name, Key="k", PartNumber=3)) == b"end"
    assert body(s3.get_object(Bucket=name, Key="k", Range=f"bytes={size - 2}-{size + 1}")) == data[0][-2:] + data[1][:2]
    assert done([0, 1, 2])["ETag"] == etag, "a retried completion must return the same ETag"
    aborted = s3.create_multipart_upload(Bucket=name, Key="k")["UploadId"]
    s3.upload_part(Bucket=name, Key="k", UploadId=aborted, PartNumber=1, Body=b"x")
    s3.abort_multipart_upload(Bucket=name, Key="k", UploadId=aborted)
    assert_error("NoSuchUpload", s3.list_parts, Bucket=name, Key="k", UploadId=aborted)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=name)


def concurrent_writes():
    """An object is written or deleted during an upload to the same key."""
    name = bucket()
    put = lambda: s3.put_object(Bucket=name, Key="k", Body=b"x")["ETag"]
    remove = lambda: s3.delete_object(Bucket=name, Key="k")
    for before, meanwhile, condition, want in [
        (remove, put, {"IfNoneMatch": "*"}, "PreconditionFailed"),
        (put, remove, {"IfNoneMatch": "*"}, "ConditionalRequestConflict"),
        (put, put, {"IfMatch": put()}, "ConditionalRequestConflict"),
        (put, remove, {"IfMatch": put()}, "NoSuchKey"),
        (put, lambda: None, {"IfMatch": put()}, None),
        (remove, lambda: None, {"IfNoneMatch": "*"}, None),
    ]:
        before()
        upload = s3.create_multipart_upload(Bucket=name, Key="k", ChecksumAlgorithm="CRC32")["UploadId"]
        params = {"Bucket": name, "Key": "k", "UploadId": upload}
        part = s3.upload_part(PartNumber=1, Body=b"part", ChecksumAlgorithm="CRC32", **params)
        listed = s3.list_multipart_uploads(Bucket=name)["Uploads"][0]
        for found in [listed, s3.list_parts(**params)]:
            assert (found["ChecksumAlgorithm"], found["ChecksumType"]) == ("CRC32", "COMPOSITE"), found
        meanwhile()
        parts = {"Parts": [{"PartNumber": 1, "ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"]}]}
        complete = lambda: s3.complete_multipart_upload(MultipartUpload=parts, **params, **condition)
        if want:
            assert_error(want, complete)
            s3.abort_multipart_upload(**params)
        else:
            complete()


def copies():
    name, target = bucket(), bucket()
    data = os.urandom(2 * MIB)
    s3.put_object(Bucket=name, Key="a", Body=data, Metadata={"x": "1"}, ContentType="a/b")
    for destination in [name, target]:
        s3.copy_object(Bucket=destination, Key="b", CopySource={"Bucket": name, "Key": "a"})
        got = s3.get_object(Bucket=destination, Key="b")
        assert body(got) == data and got["Metadata"] == {"x": "1"} and got["ContentType"] == "a/b"
    assert_error("InvalidRequest", s3.copy_object, Bucket=name, Key="a", CopySource={"Bucket": name, "Key": "a"})
    replace = {"MetadataDirective": "REPLACE", "Metadata": {"y": "2"}}
    s3.copy_object(Bucket=name, Key="a", CopySource={"Bucket": name, "Key": "a"}, **replace)
    assert s3.head_object(Bucket=name, Key="a")["Metadata"] == {"y": "2"}
    upload = s3.create_multipart_upload(Bucket=target, Key="c")["UploadId"]
    source = {"Bucket": target, "Key": "c", "UploadId": upload, "CopySource": {"Bucket": name, "Key": "a"}}
    big = s3.create_multipart_upload(Bucket=target, Key="d")["UploadId"]
    s3.abort_multipart_upload(Bucket=target, Key="d", UploadId=big)
    tag = s3.upload_part_copy(PartNumber=1, CopySourceRange="bytes=100-299999", **source)["CopyPartResult"]["ETag"]
    parts = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
    s3.complete_multipart_upload(Bucket=target, Key="c", UploadId=upload, MultipartUpload=parts)
    assert body(s3.get_object(Bucket=target, Key="c")) == data[100:300000]
    s3.copy_object(Bucket=name, Key="e", CopySource={"Bucket": target, "Key": "c"})
    assert body(s3.get_object(Bucket=name, Key="e")) == data[100:300000]
    once = {"Bucket": name, "Key": "e", "CopySource": {"Bucket": name, "Key": "a"}}
    assert_error("PreconditionFailed", s3.copy_object, IfNoneMatch="*", **once)
    assert_error("PreconditionFailed", s3.copy_object, IfMatch='"0"', **once)
    s3.copy_object(IfMatch=s3.head_object(Bucket=name, Key="e")["ETag"], **once)
    assert_error("AccessDenied", other().copy_object, Bucket=name, Key="z", CopySource={"Bucket": name, "Key": "a"})
    # An explicit setting counts as a change even if it is the same; metadata counts only with REPLACE.
    itself = {"Bucket": name, "Key": "a", "CopySource": {"Bucket": name, "Key": "a"}}
    s3.copy_object(StorageClass="STANDARD", **itself)
    assert_error("InvalidRequest", s3.copy_object, Metadata={"z": "3"}, **itself)
    checksum = base64.b64encode(hashlib.sha256(data).digest()).decode()
    got = s3.copy_object(ChecksumAlgorithm="SHA256", **once)["CopyObjectResult"]
    assert (got["ChecksumSHA256"], got["ChecksumType"]) == (checksum, "FULL_OBJECT")
    upload = s3.create_multipart_upload(Bucket=name, Key="sum", ChecksumAlgorithm="SHA256")["UploadId"]
    source = {"Bucket": name, "Key": "sum", "UploadId": upload, "CopySource": {"Bucket": name, "Key": "a"}}
    got = s3.upload_part_copy(PartNumber=1, **source)["CopyPartResult"]
    assert got["ChecksumSHA256"] == checksum
    parts = {"Parts": [{"PartNumber": 1, "ETag": got["ETag"], "ChecksumSHA256": checksum}]}
    done = s3.complete_multipart_upload(Bucket=name, Key="sum", UploadId=upload, MultipartUpload=parts)
    assert done["Location"].startswith("http") and done["Location"].endswith(f"/{name}/sum"), done["Location"]


def presigned_urls():
    name = bucket()
    put = s3.generate_presigned_url("put_object", {"Bucket": name, "Key": "k"}, ExpiresIn=60)
    urllib.request.urlopen(urllib.request.Request(put, data=b"by a link", method="PUT"))
    get = s3.generate_presigned_url("get_object", {"Bucket": name, "Key": "k"}, ExpiresIn=60)
    assert urllib.request.urlopen(get).read() == b"by a link"
    old = client(version="s3").generate_presigned_url("get_object", {"Bucket": name, "Key": "k"}, ExpiresIn=60)
    assert urllib.request.urlopen(old).read() == b"by a link"
    forged = get[:-1] + ("0" if get[-1] != "0" else "1")
    for bad in [forged, get.replace("/k?", "/l?"), get.split("?")[0]]:
        try:
            urllib.request.urlopen(bad)
            raise AssertionError(bad)
        except urllib.error.HTTPError as error:
            assert error.status == 403, error


def conditions():
    name = bucket()

    def create(n):
        try:
            s3.put_object(Bucket=name, Key="lock", Body=b"%d" % n, IfNoneMatch="*")
            return n
        except ClientError as error:
            assert error.response["Error"]["Code"] == "PreconditionFailed", error
            return None

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        winners = [n for n in pool.map(create, range(16)) if n is not None]
    assert len(winners) == 1, winners
    got = s3.get_object(Bucket=name, Key="lock")
    assert body(got) == b"%d" % winners[0]
    assert_error("PreconditionFailed", s3.put_object, Bucket=name, Key="lock", Body=b"", IfMatch='"0"')
    s3.put_object(Bucket=name, Key="lock", Body=b"next", IfMatch=got["ETag"])
    assert_error("PreconditionFailed", s3.get_object, Bucket=name, Key="lock", IfMatch=got["ETag"])
    new = s3.head_object(Bucket=name, Key="lock")["ETag"]
    assert_error("304", s3.get_object, Bucket=name, Key="lock", IfNoneMatch=new)
    assert_error("PreconditionFailed", s3.delete_object, Bucket=name, Key="lock", IfMatch=got["ETag"])


def checksums():
    name = bucket()
    for kind in ["CRC32", "CRC32C", "SHA1", "SHA256", "CRC64NVME"]:
        put = s3.put_object(Bucket=name, Key=kind, Body=b"hello", ChecksumAlgorithm=kind)
        got = s3.get_object(Bucket=name, Key=kind, ChecksumMode="ENABLED")
        assert got[f"Checksum{kind}"] == put[f"Checksum{kind}"] and body(got) == b"hello"
    upload = s3.create_multipart_upload(Bucket=name, Key="parts", ChecksumAlgorithm="SHA1")["UploadId"]
    part = s3.upload_part(Bucket=name, Key="parts", UploadId=upload, PartNumber=1, Body=b"x", ChecksumAlgorithm="SHA1")
    parts = {"Parts": [{"PartNumber": 1, "ETag": part["ETag"], "ChecksumSHA1": part["ChecksumSHA1"]}]}
    s3.complete_multipart_upload(Bucket=name, Key="parts", UploadId=upload, MultipartUpload=parts)
    for call, field in [(s3.list_objects, "Contents"), (s3.list_objects_v2, "Contents"), (s3.list_object_versions, "Versions")]:
        found = {line["Key"]: (line["ChecksumAlgorithm"], line["ChecksumType"]) for line in call(Bucket=name)[field]}
        assert found.pop("parts") == (["SHA1"], "COMPOSITE")
        assert len(found) == 5 and all(sums == ([kind], "FULL_OBJECT") for kind, sums in found.items()), found
    assert_error("BadDigest", s3.put_object, Bucket=name, Key="bad", Body=b"hello", ChecksumCRC32="AAAAAA==")
    assert_error("BadDigest", s3.put_object, Bucket=name, Key="bad", Body=b"hello", ContentMD5="AAAAAAAAAAAAAAAAAAAAAA==")
    assert_error("404", s3.head_object, Bucket=name, Key="bad")


def bulk_delete():
    name = bucket()
    names = [f"k{n:04}" for n in range(1000)]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket=name, Key=key, Body=b"x"), names))
    gone = s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": key} for key in names]})
    assert len(gone["Deleted"]) == 1000 and "Errors" not in gone
    assert "Contents" not in s3.list_objects_v2(Bucket=name)


def tags():
    name = bucket()
    s3.put_object(Bucket=name, Key="k", Body=b"x", Tagging="a=1&b=2")
    assert s3.get_object_tagging(Bucket=name, Key="k")["TagSet"] == [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]
    s3.put_object_tagging(Bucket=name, Key="k", Tagging={"TagSet": [{"Key": "c", "Value": ""}]})
    assert s3.get_object(Bucket=name, Key="k")["TagCount"] == 1
    s3.delete_object_tagging(Bucket=name, Key="k")
    assert s3.get_object_tagging(Bucket=name, Key="k")["TagSet"] == []
    assert_error("NoSuchTagSet", s3.get_bucket_tagging, Bucket=name)
    s3.put_bucket_tagging(Bucket=name, Tagging={"TagSet": [{"Key": "team", "Value": "x"}]})
    assert s3.get_bucket_tagging(Bucket=name)["TagSet"] == [{"Key": "team", "Value": "x"}]
    # Tags can be set when the bucket is created.
    new = b"<CreateBucketConfiguration><Tags><Tag><Key>a b</Key><Value>1</Value></Tag></Tags></CreateBucketConfiguration>"
    assert raw_request("PUT", f"/{name}-new", {}, new)[0] == 200
    assert s3.get_bucket_tagging(Bucket=name + "-new")["TagSet"] == [{"Key": "a b", "Value": "1"}]
    # A delete marker has no tags or ACL.
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    s3.delete_object(Bucket=name, Key="k")
    assert_error("MethodNotAllowed", s3.get_object_tagging, Bucket=name, Key="k")
    assert_error("MethodNotAllowed", s3.put_object_tagging, Bucket=name, Key="k", Tagging={"TagSet": []})
    assert_error("MethodNotAllowed", s3.get_object_acl, Bucket=name, Key="k")
    assert_error("NoSuchKey", s3.get_object_tagging, Bucket=name, Key="none")
    gone = s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": "k", "VersionId": "made-up"}]})
    assert gone["Errors"][0]["Code"] == "NoSuchVersion", gone


def locks():
    name = bucket(ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
    lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until}
    version = s3.put_object(Bucket=name, Key="k", Body=b"x", **lock)["VersionId"]
    assert s3.get_object_retention(Bucket=name, Key="k")["Retention"]["Mode"] == "GOVERNANCE"
    assert_error("AccessDenied", s3.delete_object, Bucket=name, Key="k", VersionId=version)
    assert_error("NoSuchObjectLockConfiguration", s3.get_object_legal_hold, Bucket=name, Key="k")
    s3.put_object_legal_hold(Bucket=name, Key="k", LegalHold={"Status": "ON"})
    assert_error("AccessDenied", s3.delete_object, Bucket=name, Key="k", VersionId=version, BypassGovernanceRetention=True)
    s3.put_object_legal_hold(Bucket=name, Key="k", LegalHold={"Status": "OFF"})
    assert s3.get_object_legal_hold(Bucket=name, Key="k")["LegalHold"]["Status"] == "OFF"
    s3.delete_object(Bucket=name, Key="k", VersionId=version, BypassGovernanceRetention=True)


def settings():
    name = bucket()
    assert s3.get_bucket_request_payment(Bucket=name)["Payer"] == "BucketOwner"
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=name)
    assert_error("NoSuchWebsiteConfiguration", s3.get_bucket_website, Bucket=name)
    assert_error("ReplicationConfigurationNotFoundError", s3.get_bucket_replication, Bucket=name)
    assert_error("NoSuchBucket", s3.get_bucket_cors, Bucket=name + "-none")
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}
    cors = {"AllowedMethods": ["GET"], "AllowedOrigins": ["https://*.example.org"]}
    # Everything is encrypted, whatever the bucket's configuration.
    named = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "mine"}}
    kind = lambda: str(s3.get_bucket_encryption(Bucket=name)["ServerSideEncryptionConfiguration"]["Rules"])
    assert "AES256" in kind()
    s3.put_bucket_encryption(Bucket=name, ServerSideEncryptionConfiguration={"Rules": [named]})
    assert "mine" in kind()
    s3.delete_bucket_encryption(Bucket=name)
    assert "AES256" in kind()
    for kind, code, wanted in [
        ("lifecycle_configuration", "NoSuchLifecycleConfiguration", {"LifecycleConfiguration": {"Rules": [rule]}}),
        ("cors", "NoSuchCORSConfiguration", {"CORSConfiguration": {"CORSRules": [cors]}}),
    ]:
        get, put = getattr(s3, f"get_bucket_{kind}"), getattr(s3, f"put_bucket_{kind}")
        assert_error(code, get, Bucket=name)
        put(Bucket=name, **wanted)
        assert "Rules" in str(get(Bucket=name)), kind
        getattr(s3, f"delete_bucket_{kind.removesuffix('_configuration')}")(Bucket=name)
        assert_error(code, get, Bucket=name)
    assert_error("InvalidArgument", s3.put_bucket_lifecycle_configuration, Bucket=name, LifecycleConfiguration={"Rules": [rule, rule]})
    del rule["Filter"]
    assert_error("MalformedXML", s3.put_bucket_lifecycle_configuration, Bucket=name, LifecycleConfiguration={"Rules": [rule]})
    grant = lambda caller: {"Bucket": name, "GrantRead": f"id={caller}"}
    assert_error("InvalidArgument", s3.put_bucket_acl, **grant("nobody-has-this"))
    assert_error("InvalidArgument", s3.put_object, Key="k", Body=b"x", **grant("nobody-has-this"))
    s3.put_bucket_acl(**grant(other().list_buckets()["Owner"]["ID"]))


def fetch(url, method="GET", headers={}, data=None):
    """Sends an unsigned request and returns its status and headers."""
    try:
        response = urllib.request.urlopen(urllib.request.Request(url, data=data, method=method, headers=headers))
        return response.status, response.headers
    except urllib.error.HTTPError as error:
        return error.status, error.headers


def raw_request(method, path, headers={}, data=b"", in_chunks=False):
    """Signs and sends a raw request; returns status, headers and body. With `expect`, the body is withheld."""
    address = os.environ["AWS_ENDPOINT_URL"]
    request = AWSRequest(method, address + path, headers, data)
    request.context["checksum"] = {"request_algorithm": {"in": "trailer"}} if in_chunks else {}
    S3SigV4Auth(boto3.Session().get_credentials(), "s3", "us-east-1").add_auth(request)
    connection = http.client.HTTPConnection(address.split("://")[1])
    signed = {**dict(request.headers), "content-length": str(len(data))}
    connection.request(method, path, None if "expect" in headers else data, signed)
    response = connection.getresponse()
    return response.status, response.headers, response.read()


def chunked_bodies():
    """Unsigned chunked bodies, which many clients send as a single chunk."""
    name, data = bucket(), os.urandom(20 * MIB)
    checksum_of = lambda data: base64.b64encode(zlib.crc32(data).to_bytes(4, "big"))
    headers = {"x-amz-trailer": "x-amz-checksum-crc32", "content-encoding": "aws-chunked"}
    last = b"\r\n0\r\nx-amz-checksum-crc32:"
    for key, end, want in [
        ("whole", last + checksum_of(data) + b"\r\n\r\n", 200),
        ("other", last + checksum_of(b"other") + b"\r\n\r\n", 400),
        ("no checksum", b"\r\n0\r\n\r\n", 400),
        ("no last chunk", b"\r\n", 400),
    ]:
        request_headers = {**headers, "x-amz-decoded-content-length": str(len(data))}
        path = f"/{name}/{key.replace(' ', '%20')}"
        status, _, text = raw_request("PUT", path, request_headers, b"%x\r\n" % len(data) + data + end, in_chunks=True)
        assert status == want, (key, status, text)
    assert keys(s3.list_objects_v2(Bucket=name)) == ["whole"]
    got = s3.get_object(Bucket=name, Key="whole")
    assert body(got) == data and "ContentEncoding" not in got


def presigned_headers():
    """Presigned URLs carry header values in the query."""
    name = bucket()
    url = f"{os.environ['AWS_ENDPOINT_URL']}/{name}/"
    old = client(version="s3")
    params = {"Bucket": name, "Key": "old", "Metadata": {"a": "1 2"}, "ACL": "public-read", "ContentType": "a/b"}
    link = old.generate_presigned_url("put_object", params, ExpiresIn=60)
    assert fetch(link, "PUT", {"Content-Type": "a/b"}, b"x")[0] == 200
    got = s3.head_object(Bucket=name, Key="old")
    assert (got["Metadata"], got["ContentType"], fetch(url + "old")[0]) == ({"a": "1 2"}, "a/b", 200)

    def new(key, query, data=b"x"):
        request = AWSRequest("PUT", f"{url}{key}", params=query)
        S3SigV4QueryAuth(boto3.Session().get_credentials(), "s3", "us-east-1", 60).add_auth(request)
        return fetch(request.prepare().url, "PUT", {}, data)[0]

    # The JavaScript SDK includes a checksum computed before the body is known.
    assert new("new", {"x-amz-meta-a": "1 2", "x-amz-checksum-crc32": "AAAAAA=="}) == 200
    assert s3.head_object(Bucket=name, Key="new")["Metadata"] == {"a": "1 2"}
    assert new("new", {"If-None-Match": "*"}, b"another") == 412
    assert body(s3.get_object(Bucket=name, Key="new")) == b"x"
    assert new("copy", {"x-amz-copy-source": f"{name}/new"}, b"") == 200
    assert body(s3.get_object(Bucket=name, Key="copy")) == b"x"
    params = {"Bucket": name, "Key": "new", "ResponseContentType": "a/c"}
    assert fetch(s3.generate_presigned_url("get_object", params))[1]["Content-Type"] == "a/c"
    assert fetch(url + "old?response-content-type=text%2Fhtml")[0] == 400


def odd_headers():
    """Malformed headers are ignored, and object metadata round-trips."""
    name = bucket()
    disposition = 'attachment; filename="Übersicht.pdf"'
    tag = s3.put_object(Bucket=name, Key="k", Body=b"0123456789", ContentDisposition=disposition)["ETag"]
    path = f"/{name}/k"
    for headers, want in [
        ({"range": "bytes=0-1"}, (206, b"01")),
        ({"range": "bytes=0-1,4-5"}, (200, b"0123456789")),
        ({"range": "bytes=0--1"}, (200, b"0123456789")),
        ({"range": "bytes=0-1", "if-range": tag}, (206, b"01")),
        ({"range": "bytes=0-1", "if-range": '"other"'}, (200, b"0123456789")),
        ({"range": "bytes=10-"}, (416, None)),
        ({"if-none-match": f'"x", {tag}'}, (304, b"")),
        ({"if-modified-since": "yesterday"}, (200, b"0123456789")),
        ({"if-modified-since": "Fri, 01 Jan 2100 00:00:00 GMT"}, (200, b"0123456789")),
    ]:
        status, received, text = raw_request("GET", path, headers)
        assert (status, text if want[1] is not None else None) == want, headers
        if status == 200:
            assert received["content-disposition"].encode("latin-1").decode() == disposition
    status, received, _ = raw_request("HEAD", path, {"range": "bytes=0-1"})
    assert (status, received["content-range"]) == (206, "bytes 0-1/10")
    assert raw_request("PUT", f"/{name}/e", {"expires": "5d"}, b"x")[0] == 200
    assert raw_request("GET", f"/{name}/e")[1]["expires"] == "5d"
    status, received, text = raw_request("PUT", path, {"if-none-match": "*"}, b"x")
    assert status == 412 and b"<Condition>If-None-Match</Condition>" in text and b"<Message>" in text, text
    # A rejection before the body is read announces that the connection will close.
    status, received, _ = raw_request("PUT", f"/{name}-none/k", {"expect": "100-continue"}, b"x" * MIB)
    assert (status, received["connection"]) == (404, "close")
    # A client that sends everything before reading still gets the error.
    status, received, _ = raw_request("PUT", f"/{name}-none/k", {}, b"x" * 20 * MIB)
    assert (status, received["connection"]) == (404, "close")
    page = raw_request("GET", f"/{name}?encoding-type=url&prefix=a%2Bb%2F")[2]
    assert b"<Prefix>a%2Bb/</Prefix>" in page, page


def policies_and_acls():
    """Access through policies and ACLs."""
    name = bucket()
    url = f"{os.environ['AWS_ENDPOINT_URL']}/{name}"
    s3.put_object(Bucket=name, Key="open", Body=b"x", ACL="public-read")
    s3.put_object(Bucket=name, Key="closed", Body=b"x")
    assert (fetch(url + "/open")[0], fetch(url + "/closed")[0], fetch(url)[0]) == (200, 403, 403)
    assert fetch(url + "/open", "PUT", data=b"y")[0] == 403
    allow = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "s3:*Object", "Resource": f"arn:aws:s3:::{name}/a/*"}
    deny = {**allow, "Effect": "Deny", "Action": "s3:*", "Resource": f"arn:aws:s3:::{name}/a/b/*"}
    s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": [allow, deny]}))
    other().put_object(Bucket=name, Key="a/k", Body=b"by bob")
    assert body(s3.get_object(Bucket=name, Key="a/k")) == b"by bob" and fetch(url + "/a/k")[0] == 200
    assert_error("AccessDenied", other().put_object, Bucket=name, Key="k", Body=b"x")
    # Permission to upload does not include setting ACLs or retention.
    assert_error("AccessDenied", other().put_object, Bucket=name, Key="a/l", Body=b"x", ACL="public-read")
    assert_error("AccessDenied", other().put_object, Bucket=name, Key="a/l", Body=b"x", Tagging="a=b")
    assert_error("AccessDenied", s3.put_object, Bucket=name, Key="a/b/k", Body=b"x")
    assert_error("AccessDenied", other().get_bucket_acl, Bucket=name)
    assert_error("AccessDenied", other().get_bucket_policy_status, Bucket=name)
    gone = other().delete_objects(Bucket=name, Delete={"Objects": [{"Key": "a/k"}, {"Key": "closed"}]})
    assert ([d["Key"] for d in gone["Deleted"]], gone["Errors"][0]["Code"]) == (["a/k"], "AccessDenied")
    s3.put_public_access_block(
        Bucket=name, PublicAccessBlockConfiguration={"IgnorePublicAcls": True, "RestrictPublicBuckets": True}
    )
    assert (fetch(url + "/open")[0], fetch(url + "/a/k")[0]) == (403, 403)
    assert_error("MalformedPolicy", s3.put_bucket_policy, Bucket=name, Policy="{}")
    # Permission to delete versions does not override locks.
    name = bucket(ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
    lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until}
    version = s3.put_object(Bucket=name, Key="k", Body=b"x", **lock)["VersionId"]
    params = {"Bucket": name, "Key": "k", "VersionId": version, "BypassGovernanceRetention": True}
    allow = {**allow, "Action": "s3:DeleteObjectVersion", "Resource": f"arn:aws:s3:::{name}/*"}
    s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": allow}))
    assert_error("AccessDenied", other().delete_object, **params)
    s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": {**allow, "Action": "s3:*"}}))
    other().delete_object(**params)


def send_form(form, file):
    """Posts a form with the file `f` and returns the status and headers."""
    parts = [f'--x\r\nContent-Disposition: form-data; name="{n}"\r\n\r\n{v}\r\n' for n, v in form["fields"].items()]
    parts += ['--x\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n']
    data = "".join(parts).encode() + file + b"\r\n--x--\r\n"
    return fetch(form["url"], "POST", {"Content-Type": "multipart/form-data; boundary=x"}, data)


def cors_and_forms():
    """CORS preflights and form uploads."""
    name = bucket(ACL="public-read")
    rule = {"AllowedMethods": ["PUT"], "AllowedOrigins": ["https://*.example.org"], "AllowedHeaders": ["x-amz-*"]}
    s3.put_bucket_cors(Bucket=name, CORSConfiguration={"CORSRules": [rule]})
    url = f"{os.environ['AWS_ENDPOINT_URL']}/{name}"
    preflight = {"Origin": "https://a.example.org", "Access-Control-Request-Method": "PUT"}
    status, headers = fetch(url + "/k", "OPTIONS", preflight)
    assert (status, headers["Access-Control-Allow-Origin"]) == (200, preflight["Origin"])
    assert fetch(url + "/k", "OPTIONS", {**preflight, "Origin": "https://example.com"})[0] == 403
    form = s3.generate_presigned_post(name, "up/${filename}", Conditions=[["content-length-range", 1, 10]], ExpiresIn=60)
    for file, want in [(b"by a form", 204), (b"more than it may have", 400), (b"", 400)]:
        status, headers = send_form(form, file)
        assert status == want, (file, status)
        assert status != 204 or headers["Location"] == url + "/up/f", headers["Location"]
    assert body(s3.get_object(Bucket=name, Key="up/f")) == b"by a form"


def encryption():
    """SSE-C and SSE-KMS objects."""
    name, data = bucket(), os.urandom(6 * MIB)
    key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    s3.put_object(Bucket=name, Key="k", Body=data, **key)
    assert body(s3.get_object(Bucket=name, Key="k", Range="bytes=100-5000000", **key)) == data[100:5000001]
    assert_error("400", s3.get_object, Bucket=name, Key="k")
    assert_error("403", s3.get_object, Bucket=name, Key="k", **{**key, "SSECustomerKey": "l" * 32})
    source = {f"CopySource{name}": value for name, value in key.items()}
    s3.copy_object(Bucket=name, Key="plain", CopySource={"Bucket": name, "Key": "k"}, **source)
    assert body(s3.get_object(Bucket=name, Key="plain")) == data
    upload = s3.create_multipart_upload(Bucket=name, Key="m", **key)["UploadId"]
    part = {"Bucket": name, "Key": "m", "UploadId": upload, "Body": data}
    assert_error("400", s3.upload_part, PartNumber=1, **part, **{**key, "SSECustomerKey": "l" * 32})
    put = lambda n: s3.upload_part(PartNumber=n, **part, **key)["ETag"]
    parts = {"Parts": [{"PartNumber": n, "ETag": put(n)} for n in [1, 2]]}
    # Completion encrypts nothing, so it needs no key.
    s3.complete_multipart_upload(Bucket=name, Key="m", UploadId=upload, MultipartUpload=parts)
    assert body(s3.get_object(Bucket=name, Key="m", **key)) == data * 2
    s3.put_object(Bucket=name, Key="named", Body=data, ServerSideEncryption="aws:kms", SSEKMSKeyId="mine")
    got = s3.get_object(Bucket=name, Key="named")
    assert body(got) == data and got["SSEKMSKeyId"] == "mine"


def renames():
    name = bucket()
    s3.put_object(Bucket=name, Key="a", Body=b"x")
    request = AWSRequest("PUT", f"{os.environ['AWS_ENDPOINT_URL']}/{name}/b?renameObject=", {"x-amz-rename-source": f"/{name}/a"})
    request.headers["x-amz-content-sha256"] = hashlib.sha256(b"").hexdigest()
    S3SigV4Auth(boto3.Session().get_credentials(), "s3", "us-east-1").add_auth(request)
    assert fetch(request.url, "PUT", dict(request.headers))[0] == 200
    assert keys(s3.list_objects_v2(Bucket=name)) == ["b"]


def folders(name):
    """Folder buckets. `name` is one that contains `note.txt`."""
    assert name in [found["Name"] for found in s3.list_buckets()["Buckets"]]
    assert "note.txt" in keys(s3.list_objects_v2(Bucket=name))
    note = s3.get_object(Bucket=name, Key="note.txt")
    assert body(note) == b"by hand\n" and "-1" in note["ETag"]
    put = s3.put_object(Bucket=name, Key="new/deep/k", Body=b"by S3", ContentType="a/b", Metadata={"x": "1"})
    got = s3.get_object(Bucket=name, Key="new/deep/k")
    assert (body(got), got["ContentType"], got["Metadata"], got["ETag"]) == (b"by S3", "a/b", {"x": "1"}, put["ETag"])
    s3.put_object(Bucket=name, Key="sum", Body=b"x", ChecksumAlgorithm="SHA1")
    listed = {line["Key"]: line.get("ChecksumAlgorithm") for line in s3.list_objects_v2(Bucket=name)["Contents"]}
    assert (listed["sum"], listed["note.txt"]) == (["SHA1"], None), listed
    s3.delete_object(Bucket=name, Key="sum")
    for key in ["a//b", "../b", "/a"]:
        assert_error("InvalidArgument", s3.put_object, Bucket=name, Key=key, Body=b"x")
    assert_error("409", s3.put_object, Bucket=name, Key="new", Body=b"x")
    assert_error("PreconditionFailed", s3.put_object, Bucket=name, Key="new/deep/k", Body=b"", IfNoneMatch="*")
    data = os.urandom(5 * MIB)
    upload = s3.create_multipart_upload(Bucket=name, Key="big")["UploadId"]
    put = lambda n: s3.upload_part(Bucket=name, Key="big", UploadId=upload, PartNumber=n, Body=data)["ETag"]
    parts = {"Parts": [{"PartNumber": n, "ETag": put(n)} for n in [1, 2]]}
    s3.complete_multipart_upload(Bucket=name, Key="big", UploadId=upload, MultipartUpload=parts)
    assert body(s3.get_object(Bucket=name, Key="big")) == data * 2
    s3.copy_object(Bucket=name, Key="copy/big", CopySource={"Bucket": name, "Key": "big"})
    s3.delete_object(Bucket=name, Key="big")
    page = s3.list_objects_v2(Bucket=name, Delimiter="/")
    # A folder sorts after its bare name.
    assert keys(s3.list_objects_v2(Bucket=name, StartAfter="new")) == ["new/deep/k", "note.txt"]
    assert keys(page) == ["note.txt"] and [p["Prefix"] for p in page["CommonPrefixes"]] == ["copy/", "new/"]


def websites():
    """Website hosting at `NAME.web.test`."""
    name = bucket()
    site = {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "oops"}}
    rule = {"Condition": {"KeyPrefixEquals": "old/"}, "Redirect": {"ReplaceKeyPrefixWith": "new/"}}
    bad = {**rule, "Redirect": {"Protocol": "ftp"}}
    assert_error("InvalidRequest", s3.put_bucket_website, Bucket=name, WebsiteConfiguration={**site, "RoutingRules": [bad]})
    site["RoutingRules"] = [rule]
    s3.put_bucket_website(Bucket=name, WebsiteConfiguration=site)
    for key in ["index.html", "new/index.html", "oops"]:
        s3.put_object(Bucket=name, Key=key, Body=key.encode(), ContentType="text/html", ACL="public-read")
    s3.put_object(Bucket=name, Key="private", Body=b"x")
    address = os.environ["AWS_ENDPOINT_URL"].split("://")[1]
    for path, want in [
        ("/", (200, b"index.html")),
        ("/new/", (200, b"new/index.html")),
        ("/new", (302, "/new/")),
        ("/old/x", (301, "/new/x")),
        ("/private", (403, b"oops")),
        ("/none", (403, b"oops")),
    ]:
        connection = http.client.HTTPConnection(address)
        connection.request("GET", path, headers={"Host": f"{name}.web.test"})
        response = connection.getresponse()
        assert (response.status, response.getheader("Location") or response.read()) == want, path


def events():
    """Event notifications, delivered to HOOK_PORT."""
    name, received = bucket(), queue.Queue()

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            received.put(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"][0])
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    server = http.server.HTTPServer(("127.0.0.1", int(os.environ["HOOK_PORT"])), Hook)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    topic = {"TopicArn": "arn:cloudsync:s3:::webhook", "Events": ["s3:ObjectCreated:*"]}
    s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={"TopicConfigurations": [topic]})
    s3.put_object(Bucket=name, Key="a b", Body=b"123")
    event = received.get(timeout=20)
    assert (event["eventName"], event["s3"]["object"]["key"], event["s3"]["object"]["size"]) == ("ObjectCreated:Put", "a+b", 3)
    me = s3.list_buckets()["Owner"]["ID"]
    assert (event["userIdentity"]["principalId"], event["requestParameters"]["sourceIPAddress"]) == (me, "127.0.0.1")
    assert event["responseElements"]["x-amz-request-id"]
    form = s3.generate_presigned_post(name, "form")
    assert send_form(form, b"x")[0] == 204
    event = received.get(timeout=20)
    assert (event["eventName"], event["userIdentity"]["principalId"]) == ("ObjectCreated:Post", me), event
    for wrong in [{"TopicArn": "arn:aws:sns:us-east-1:1:x"}, {"Events": ["s3:ObjectTagging:*"]}]:
        bad = {"TopicConfigurations": [{**topic, **wrong}]}
        assert_error("InvalidArgument", s3.put_bucket_notification_configuration, Bucket=name, NotificationConfiguration=bad)


def expiration():
    """Lifecycle expiration, with a one-second day."""
    name = bucket()
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket=name, LifecycleConfiguration={"Rules": [rule]})
    for key in ["logs/1", "kept"]:
        s3.put_object(Bucket=name, Key=key, Body=b"x")
    while keys(s3.list_objects_v2(Bucket=name)) != ["kept"]:
        pass


def bad_credentials():
    name = bucket()
    key = os.environ["AWS_ACCESS_KEY_ID"]
    assert_error("SignatureDoesNotMatch", client(key, "0" * 64).list_objects_v2, Bucket=name)
    assert_error("InvalidAccessKeyId", client("AKIAIOSFODNN7EXAMPLE", "x").list_objects_v2, Bucket=name)
    assert_error("SignatureDoesNotMatch|AccessDenied", client(key[:-1] + "0", "0" * 64).put_object, Bucket=name, Key="k", Body=b"")
    assert_error("NotImplemented", s3.put_bucket_accelerate_configuration, Bucket=name, AccelerateConfiguration={"Status": "Enabled"})
    assert_error("403", client(key, "0" * 64).put_object, Bucket=name, Key="k", Body=b"x")


def upload_listings():
    """Upload listings group common prefixes, like object listings."""
    name = bucket()
    names = [f"{a}/{b}" for a in "ac" for b in range(4)] + ["b", "b", "d"]
    for key in names:
        s3.create_multipart_upload(Bucket=name, Key=key)
    for size in [1, 2, 3, 1000]:
        found, extra = [], {}
        while True:
            page = s3.list_multipart_uploads(Bucket=name, Delimiter="/", MaxUploads=size, **extra)
            lines = [u["Key"] for u in page.get("Uploads", [])] + [p["Prefix"] for p in page.get("CommonPrefixes", [])]
            assert len(lines) <= size and (lines or not page["IsTruncated"])
            found += lines
            if not page["IsTruncated"]:
                break
            extra = {"KeyMarker": page["NextKeyMarker"], "UploadIdMarker": page.get("NextUploadIdMarker", "")}
        assert sorted(found) == ["a/", "b", "b", "c/", "d"], (size, found)


def operations():
    """The boto3 name of every gateway operation."""
    with open("server/gateway/src/s3/operations.rs") as source:
        return re.findall(r"^    (\w+): \w+Input =>", source.read(), re.M)


def minimal_arguments(shape, known, name=""):
    """The minimal arguments for an operation."""
    if name in known:
        return known[name]
    kind = shape.type_name
    if kind == "structure":
        wanted = shape.required_members or (list(shape.members)[:1] if name else [])
        documents = [n for n, m in shape.members.items() if not name and m.type_name == "structure"]
        return {n: minimal_arguments(shape.members[n], known, n) for n in {*wanted, *documents}}
    if kind == "list":
        return [minimal_arguments(shape.member, known, "item")]
    simple = {"integer": 1, "long": 1, "boolean": True, "blob": b"x", "map": {}}
    return simple.get(kind, datetime.datetime(2030, 1, 1)) if kind != "string" else (shape.enum or ["x"])[0]


def access_matrix():
    """Every operation rejects every kind of insufficient credential, without side effects."""
    name, own = bucket(ObjectLockEnabledForBucket=True), os.environ["AWS_ACCESS_KEY_ID"]
    for key in ["k", "l"]:
        s3.put_object(Bucket=name, Key=key, Body=b"x")
    logging = {"Effect": "Allow", "Principal": {"Service": "logging.s3.amazonaws.com"}, "Action": "s3:PutObject", "Resource": "*"}
    s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": logging}))
    # The requests are valid except for the caller.
    upload = s3.create_multipart_upload(Bucket=name, Key="k")["UploadId"]
    rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}
    known = {
        "Bucket": name,
        "TargetBucket": name,
        "Key": "k",
        "CopySource": f"{name}/l",
        "UploadId": upload,
        "MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": "0" * 32}]},
        "Policy": json.dumps({"Statement": logging}),
        "NotificationConfiguration": {},
        "VersioningConfiguration": {"Status": "Enabled"},
        "AccessControlPolicy": {"Owner": {"ID": s3.list_buckets()["Owner"]["ID"]}},
        "CORSConfiguration": {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]},
        "Retention": {"Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(2030, 1, 1)},
        "LifecycleConfiguration": {"Rules": [rule]},
        "WebsiteConfiguration": {"IndexDocument": {"Suffix": "index.html"}},
    }
    key = lambda kind: client(os.environ[f"{kind}_ACCESS_KEY_ID"], os.environ[f"{kind}_SECRET_ACCESS_KEY"])
    callers = {
        "a wrong secret": client(own, "0" * 64),
        "an unknown key": client("AKIAIOSFODNN7EXAMPLE", "x"),
        "no signature": client(version=UNSIGNED),
        "another user's key": other(),
        "an expired key": key("EXPIRED"),
        "a key for another bucket": key("SCOPED"),
        "a read-only key": key("READ_ONLY"),
    }
    before, admitted = s3.list_object_versions(Bucket=name)["Versions"], []
    for operation in operations():
        for credential, caller in callers.items():
            is_signed = credential in ["another user's key", "a key for another bucket", "a read-only key"]
            if is_signed and (operation in ["list_buckets", "create_bucket"] or ("read-only" in credential and READS.match(operation))):
                continue
            call = getattr(caller, operation)
            shape = caller.meta.service_model.operation_model(caller.meta.method_to_api_mapping[operation]).input_shape
            try:
                response = call(**minimal_arguments(shape, known))
                # Batch operations return one error per object.
                is_refused = response.get("Errors", [{}])[0].get("Code") == "AccessDenied"
            except ClientError as error:
                response, is_refused = error, error.response["ResponseMetadata"]["HTTPStatusCode"] == 403
            if not is_refused:
                admitted.append(f"{operation} with {credential}: {response}")
    assert not admitted, "\n".join(admitted)
    assert s3.list_object_versions(Bucket=name)["Versions"] == before


# Operations that a read-only key may attempt.
READS = re.compile("(get|head|list)_")


def logs():
    """Access logs are delivered to a bucket whose policy or ACL allows it."""
    name, target = bucket(), bucket()
    config = {"LoggingEnabled": {"TargetBucket": target, "TargetPrefix": "log/"}}
    assert_error("AccessDenied", s3.put_bucket_logging, Bucket=name, BucketLoggingStatus=config)
    allow = {"Effect": "Allow", "Principal": {"Service": "logging.s3.amazonaws.com"}, "Action": "s3:PutObject"}
    allow |= {"Resource": f"arn:aws:s3:::{target}/log/*", "Condition": {"ArnLike": {"aws:SourceArn": f"arn:aws:s3:::{name}"}}}
    s3.put_bucket_policy(Bucket=target, Policy=json.dumps({"Statement": allow}))
    s3.put_bucket_logging(Bucket=name, BucketLoggingStatus=config)
    assert s3.get_bucket_logging(Bucket=name)["LoggingEnabled"]["TargetBucket"] == target
    s3.put_object(Bucket=name, Key="a b", Body=b"123")
    assert_error("NoSuchKey", s3.get_object, Bucket=name, Key="none")
    # s3s does not implement this operation, but its caller must still be logged.
    assert raw_request("PUT", f"/{name}/c?renameObject=", {"x-amz-rename-source": "a%20b"})[0] == 200
    assert raw_request("PUT", f"/{name}/a%20b?renameObject=", {"x-amz-rename-source": "c"})[0] == 200
    s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": "a b"}]})
    lines = ""
    while "BATCH.DELETE.OBJECT a+b" not in lines:
        found = keys(s3.list_objects_v2(Bucket=target, Prefix="log/"))
        lines = "".join(body(s3.get_object(Bucket=target, Key=key)).decode() for key in found)
    assert 'REST.PUT.OBJECT a%20b "PUT' in lines and "404 NoSuchKey" in lines, lines
    renames = [line.split(" ") for line in lines.splitlines() if "renameObject" in line]
    assert len(renames) == 2 and all(line[0] == line[5] for line in renames), "renames must be logged as the owner's"
    s3.put_bucket_logging(Bucket=name, BucketLoggingStatus={})
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=name)

    target = config["LoggingEnabled"]["TargetBucket"] = bucket(ACL="log-delivery-write")
    grants = s3.get_bucket_acl(Bucket=target)["Grants"]
    group = "http://acs.amazonaws.com/groups/s3/LogDelivery"
    assert {grant["Permission"] for grant in grants if grant["Grantee"].get("URI") == group} == {"WRITE", "READ_ACP"}
    assert_error("AccessDenied", other().put_object, Bucket=target, Key="k", Body=b"")
    other().create_bucket(Bucket=f"{name}-other")
    assert_error("AccessDenied", other().put_bucket_logging, Bucket=f"{name}-other", BucketLoggingStatus=config)
    s3.put_bucket_logging(Bucket=name, BucketLoggingStatus=config)
    while not keys(s3.list_objects_v2(Bucket=target, Prefix="log/")):
        s3.head_bucket(Bucket=name)


CASES = [
    buckets, objects, odd_keys, listings, versions, parts, concurrent_writes, copies, presigned_urls, conditions, checksums, bulk_delete, tags, locks, settings,
    chunked_bodies, presigned_headers, odd_headers, policies_and_acls, cors_and_forms, encryption, renames, bad_credentials, upload_listings, access_matrix,
]

if __name__ == "__main__":
    if len(sys.argv) == 1:
        print(" ".join(case.__name__ for case in CASES))
    else:
        globals()[sys.argv[1]](*sys.argv[2:])
