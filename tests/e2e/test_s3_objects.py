"""S3 objects with boto3: reads, listings, versions, multipart uploads, copies, conditions, checksums and encryption."""

import base64
import datetime
import hashlib
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from harness.s3 import MIB, begin_upload, complete, keys, new_bucket, read, refusal


def put_many(s3, bucket, names):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket=bucket, Key=key, Body=b"x"), names))


@pytest.mark.parametrize("size", [0, 1, 4096, 4097, 300_000, 3 * MIB + 7])
def test_objects_are_read_whole_and_by_range(s3, bucket, size):
    data = os.urandom(size)
    etag = s3.put_object(Bucket=bucket, Key="k", Body=data)["ETag"]
    assert etag == f'"{hashlib.md5(data).hexdigest()}"'
    got = s3.get_object(Bucket=bucket, Key="k")
    assert got["Body"].read() == data
    assert (got["ContentLength"], got["ETag"]) == (size, etag)
    if size:
        part = s3.get_object(Bucket=bucket, Key="k", Range=f"bytes={size // 2}-")
        assert part["Body"].read() == data[size // 2 :]
        assert part["ResponseMetadata"]["HTTPStatusCode"] == 206
        assert read(s3, bucket, "k", Range="bytes=-1") == data[-1:]
        assert "InvalidRange" in refusal(read, s3, bucket, "k", Range=f"bytes={size}-")


def test_objects_keep_their_attributes(s3, bucket):
    attributes = {"ContentType": "text/x", "CacheControl": "no-store", "ContentLanguage": "de"}
    expires = datetime.datetime(2030, 1, 2)
    s3.put_object(Bucket=bucket, Key="m", Body=b"m", **attributes, Metadata={"Mtime": "1.5"}, Expires=expires)
    got = s3.head_object(Bucket=bucket, Key="m")
    assert {name: got[name] for name in attributes} == attributes
    assert got["Metadata"] == {"mtime": "1.5"}
    assert got["LastModified"] is not None
    assert "NoSuchKey" in refusal(s3.get_object, Bucket=bucket, Key="none")
    assert 404 in refusal(s3.head_object, Bucket=bucket, Key="none")


def test_odd_keys_are_preserved(s3, bucket):
    odd = ["a", "a/b", "a//b", "a/../b", "./x", "/", "ä ö", "q?x=1&y#z", "line\nbreak", "plus+%2F", "x" * 1024]
    for key in odd:
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    assert keys(s3.list_objects_v2(Bucket=bucket)) == sorted(odd, key=str.encode)
    assert [read(s3, bucket, key).decode() for key in odd] == odd
    code, _ = refusal(s3.put_object, Bucket=bucket, Key="x" * 1025, Body=b"")
    assert code in ("KeyTooLongError", "InvalidArgument")


def test_listings_come_in_pages(s3, bucket):
    names = [f"{a}/{b}" for a in "abc" for b in range(5)] + ["top", "a-b", "a.b"]
    put_many(s3, bucket, names)
    for call, size in [("list_objects", 4), ("list_objects_v2", 1), ("list_objects_v2", 1000)]:
        pages = s3.get_paginator(call).paginate(Bucket=bucket, PaginationConfig={"PageSize": size})
        assert [key for page in pages for key in keys(page)] == sorted(names), (call, size)
        pages = list(s3.get_paginator(call).paginate(Bucket=bucket, Delimiter="/", PaginationConfig={"PageSize": size}))
        assert [key for page in pages for key in keys(page)] == ["a-b", "a.b", "top"]
        assert [each["Prefix"] for page in pages for each in page.get("CommonPrefixes", [])] == ["a/", "b/", "c/"]
    assert keys(s3.list_objects_v2(Bucket=bucket, Prefix="b/", StartAfter="b/2")) == ["b/3", "b/4"]
    assert s3.list_objects_v2(Bucket=bucket, MaxKeys=0)["KeyCount"] == 0


def test_upload_listings_group_common_prefixes(s3, bucket):
    for key in [f"{a}/{b}" for a in "ac" for b in range(4)] + ["b", "b", "d"]:
        begin_upload(s3, bucket, key)
    for size in [1, 2, 3, 1000]:
        found, markers = [], {}
        while True:
            page = s3.list_multipart_uploads(Bucket=bucket, Delimiter="/", MaxUploads=size, **markers)
            lines = [u["Key"] for u in page.get("Uploads", [])] + [p["Prefix"] for p in page.get("CommonPrefixes", [])]
            assert len(lines) <= size
            found += lines
            if not page["IsTruncated"]:
                break
            assert lines
            markers = {"KeyMarker": page["NextKeyMarker"], "UploadIdMarker": page.get("NextUploadIdMarker", "")}
        assert sorted(found) == ["a/", "b", "b", "c/", "d"], size


def test_versions_are_kept_listed_and_deleted(s3, bucket):
    def versions():
        return [version["VersionId"] for version in s3.list_object_versions(Bucket=bucket)["Versions"]]

    s3.put_object(Bucket=bucket, Key="k", Body=b"null")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    ids = [s3.put_object(Bucket=bucket, Key="k", Body=b"%d" % n)["VersionId"] for n in range(3)]
    marker = s3.delete_object(Bucket=bucket, Key="k")
    assert marker["DeleteMarker"] is True
    assert "NoSuchKey" in refusal(s3.get_object, Bucket=bucket, Key="k")
    assert keys(s3.list_objects_v2(Bucket=bucket)) == []
    assert read(s3, bucket, "k", VersionId=ids[1]) == b"1"
    assert read(s3, bucket, "k", VersionId="null") == b"null"
    assert versions() == [ids[2], ids[1], ids[0], "null"]
    markers = s3.list_object_versions(Bucket=bucket)["DeleteMarkers"]
    assert [(each["VersionId"], each["IsLatest"]) for each in markers] == [(marker["VersionId"], True)]
    s3.delete_object(Bucket=bucket, Key="k", VersionId=marker["VersionId"])
    assert read(s3, bucket, "k") == b"2"
    s3.delete_object(Bucket=bucket, Key="k", VersionId=ids[2])
    assert read(s3, bucket, "k") == b"1"
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket=bucket, Key="k", Body=b"new null")
    assert versions() == ["null", ids[1], ids[0]]
    assert s3.copy_object(Bucket=bucket, Key="l", CopySource={"Bucket": bucket, "Key": "k"})["VersionId"] == "null"


def test_parts_become_one_object(s3, bucket):
    size = 5 * MIB
    data = [os.urandom(size), os.urandom(size), b"end"]
    upload = begin_upload(s3, bucket, "k", ContentType="a/b")
    assert [each["UploadId"] for each in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]] == [upload["UploadId"]]
    parts = [s3.upload_part(**upload, PartNumber=number, Body=part) for number, part in enumerate(data, 1)]
    listed = s3.list_parts(**upload)["Parts"]
    assert [(part["PartNumber"], part["Size"]) for part in listed] == [(1, size), (2, size), (3, 3)]
    assert 404 in refusal(s3.head_object, Bucket=bucket, Key="k")
    backwards = {"Parts": [{"PartNumber": number, "ETag": parts[number - 1]["ETag"]} for number in (2, 1)]}
    assert "InvalidPartOrder" in refusal(s3.complete_multipart_upload, **upload, MultipartUpload=backwards)

    etag = complete(s3, upload, *parts)["ETag"]
    digests = b"".join(hashlib.md5(part).digest() for part in data)
    assert etag == f'"{hashlib.md5(digests).hexdigest()}-3"'
    got = s3.get_object(Bucket=bucket, Key="k")
    assert got["Body"].read() == b"".join(data)
    assert got["ContentType"] == "a/b"
    assert read(s3, bucket, "k", PartNumber=3) == b"end"
    assert read(s3, bucket, "k", Range=f"bytes={size - 2}-{size + 1}") == data[0][-2:] + data[1][:2]
    assert complete(s3, upload, *parts)["ETag"] == etag, "a retried completion must return the same ETag"

    aborted = begin_upload(s3, bucket, "k")
    s3.upload_part(**aborted, PartNumber=1, Body=b"x")
    s3.abort_multipart_upload(**aborted)
    assert "NoSuchUpload" in refusal(s3.list_parts, **aborted)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_concurrent_writes_fail_a_conditional_upload(s3, bucket):
    """An object is written or deleted during an upload to the same key."""

    def put():
        return s3.put_object(Bucket=bucket, Key="k", Body=b"x")["ETag"]

    def remove():
        s3.delete_object(Bucket=bucket, Key="k")

    is_absent, is_unchanged = {"IfNoneMatch": "*"}, {"IfMatch": put()}
    for before, meanwhile, condition, code in [
        (remove, put, is_absent, "PreconditionFailed"),
        (put, remove, is_absent, "ConditionalRequestConflict"),
        (put, put, is_unchanged, "ConditionalRequestConflict"),
        (put, remove, is_unchanged, "NoSuchKey"),
        (put, lambda: None, is_unchanged, None),
        (remove, lambda: None, is_absent, None),
    ]:
        before()
        upload = begin_upload(s3, bucket, "k", ChecksumAlgorithm="CRC32")
        part = s3.upload_part(**upload, PartNumber=1, Body=b"part", ChecksumAlgorithm="CRC32")
        for found in [s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0], s3.list_parts(**upload)]:
            assert (found["ChecksumAlgorithm"], found["ChecksumType"]) == ("CRC32", "COMPOSITE")
        meanwhile()
        if code:
            assert code in refusal(complete, s3, upload, part, checksum="CRC32", **condition)
            s3.abort_multipart_upload(**upload)
        else:
            complete(s3, upload, part, checksum="CRC32", **condition)


def test_copies_keep_content_and_metadata(gateway, s3, other_s3, bucket):
    target, data, source = new_bucket(s3), os.urandom(2 * MIB), {"Bucket": bucket, "Key": "a"}
    s3.put_object(**source, Body=data, Metadata={"x": "1"}, ContentType="a/b")
    for destination in [bucket, target]:
        s3.copy_object(Bucket=destination, Key="b", CopySource=source)
        got = s3.get_object(Bucket=destination, Key="b")
        assert got["Body"].read() == data
        assert (got["Metadata"], got["ContentType"]) == ({"x": "1"}, "a/b")
    assert "AccessDenied" in refusal(other_s3.copy_object, Bucket=bucket, Key="z", CopySource=source)

    itself = {**source, "CopySource": source}
    assert "InvalidRequest" in refusal(s3.copy_object, **itself)
    s3.copy_object(**itself, MetadataDirective="REPLACE", Metadata={"y": "2"})
    assert s3.head_object(**source)["Metadata"] == {"y": "2"}
    # An explicit setting counts as a change even if it is the same; metadata counts only with REPLACE.
    s3.copy_object(**itself, StorageClass="STANDARD")
    assert "InvalidRequest" in refusal(s3.copy_object, **itself, Metadata={"z": "3"})

    upload = begin_upload(s3, target, "c")
    s3.abort_multipart_upload(**begin_upload(s3, target, "d"))
    part = s3.upload_part_copy(**upload, PartNumber=1, CopySource=source, CopySourceRange="bytes=100-299999")
    complete(s3, upload, part["CopyPartResult"])
    assert read(s3, target, "c") == data[100:300000]
    s3.copy_object(Bucket=bucket, Key="e", CopySource={"Bucket": target, "Key": "c"})
    assert read(s3, bucket, "e") == data[100:300000]

    overwrite = {"Bucket": bucket, "Key": "e", "CopySource": source}
    assert "PreconditionFailed" in refusal(s3.copy_object, **overwrite, IfNoneMatch="*")
    assert "PreconditionFailed" in refusal(s3.copy_object, **overwrite, IfMatch='"0"')
    s3.copy_object(**overwrite, IfMatch=s3.head_object(Bucket=bucket, Key="e")["ETag"])

    checksum = base64.b64encode(hashlib.sha256(data).digest()).decode()
    got = s3.copy_object(**overwrite, ChecksumAlgorithm="SHA256")["CopyObjectResult"]
    assert (got["ChecksumSHA256"], got["ChecksumType"]) == (checksum, "FULL_OBJECT")
    upload = begin_upload(s3, bucket, "sum", ChecksumAlgorithm="SHA256")
    part = s3.upload_part_copy(**upload, PartNumber=1, CopySource=source)["CopyPartResult"]
    assert part["ChecksumSHA256"] == checksum
    assert complete(s3, upload, part, checksum="SHA256")["Location"] == f"{gateway.bucket_url(bucket)}/sum"


def test_conditions_let_one_writer_win(s3, bucket):
    lock = {"Bucket": bucket, "Key": "lock"}

    def create(number):
        try:
            s3.put_object(**lock, Body=b"%d" % number, IfNoneMatch="*")
        except ClientError as error:
            return error.response["Error"]["Code"]
        return "created"

    with ThreadPoolExecutor(16) as pool:
        outcomes = list(pool.map(create, range(16)))
    assert sorted(outcomes) == ["PreconditionFailed"] * 15 + ["created"]
    got = s3.get_object(**lock)
    assert got["Body"].read() == b"%d" % outcomes.index("created")
    assert "PreconditionFailed" in refusal(s3.put_object, **lock, Body=b"", IfMatch='"0"')
    s3.put_object(**lock, Body=b"next", IfMatch=got["ETag"])
    assert "PreconditionFailed" in refusal(s3.get_object, **lock, IfMatch=got["ETag"])
    assert 304 in refusal(s3.get_object, **lock, IfNoneMatch=s3.head_object(**lock)["ETag"])
    assert "PreconditionFailed" in refusal(s3.delete_object, **lock, IfMatch=got["ETag"])


def test_checksums_are_verified_and_listed(s3, bucket):
    kinds = ["CRC32", "CRC32C", "SHA1", "SHA256", "CRC64NVME"]
    for kind in kinds:
        put = s3.put_object(Bucket=bucket, Key=kind, Body=b"hello", ChecksumAlgorithm=kind)
        got = s3.get_object(Bucket=bucket, Key=kind, ChecksumMode="ENABLED")
        assert (got[f"Checksum{kind}"], got["Body"].read()) == (put[f"Checksum{kind}"], b"hello")
    upload = begin_upload(s3, bucket, "parts", ChecksumAlgorithm="SHA1")
    complete(s3, upload, s3.upload_part(**upload, PartNumber=1, Body=b"x", ChecksumAlgorithm="SHA1"), checksum="SHA1")
    expected = {kind: ([kind], "FULL_OBJECT") for kind in kinds} | {"parts": (["SHA1"], "COMPOSITE")}
    for lines in [
        s3.list_objects(Bucket=bucket)["Contents"],
        s3.list_objects_v2(Bucket=bucket)["Contents"],
        s3.list_object_versions(Bucket=bucket)["Versions"],
    ]:
        assert {line["Key"]: (line["ChecksumAlgorithm"], line["ChecksumType"]) for line in lines} == expected
    bad = {"Bucket": bucket, "Key": "bad"}
    assert "BadDigest" in refusal(s3.put_object, **bad, Body=b"hello", ChecksumCRC32="AAAAAA==")
    assert "BadDigest" in refusal(s3.put_object, **bad, Body=b"hello", ContentMD5="AAAAAAAAAAAAAAAAAAAAAA==")
    assert 404 in refusal(s3.head_object, **bad)


def test_bulk_delete_removes_a_thousand_objects(s3, bucket):
    names = [f"k{number:04}" for number in range(1000)]
    put_many(s3, bucket, names)
    gone = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in names]})
    assert len(gone["Deleted"]) == 1000
    assert "Errors" not in gone
    assert "Contents" not in s3.list_objects_v2(Bucket=bucket)


def test_encryption_takes_a_customers_key_or_a_named_key(s3, bucket):
    data = os.urandom(6 * MIB)
    key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    wrong_key = {**key, "SSECustomerKey": "l" * 32}
    s3.put_object(Bucket=bucket, Key="k", Body=data, **key)
    assert read(s3, bucket, "k", Range="bytes=100-5000000", **key) == data[100:5000001]
    assert 400 in refusal(read, s3, bucket, "k")
    assert 403 in refusal(read, s3, bucket, "k", **wrong_key)
    source_key = {f"CopySource{name}": value for name, value in key.items()}
    s3.copy_object(Bucket=bucket, Key="plain", CopySource={"Bucket": bucket, "Key": "k"}, **source_key)
    assert read(s3, bucket, "plain") == data

    upload = begin_upload(s3, bucket, "m", **key)
    assert 400 in refusal(s3.upload_part, **upload, PartNumber=1, Body=data, **wrong_key)
    # Completion encrypts nothing, so it needs no key.
    complete(s3, upload, *(s3.upload_part(**upload, PartNumber=number, Body=data, **key) for number in (1, 2)))
    assert read(s3, bucket, "m", **key) == data * 2

    s3.put_object(Bucket=bucket, Key="named", Body=data, ServerSideEncryption="aws:kms", SSEKMSKeyId="mine")
    got = s3.get_object(Bucket=bucket, Key="named")
    assert got["Body"].read() == data
    assert got["SSEKMSKeyId"] == "mine"


def test_a_write_never_ignores_its_condition(s3, bucket):
    target = {"Bucket": bucket, "Key": "k"}
    tag = s3.put_object(**target, Body=b"kept")["ETag"]
    s3.put_object(Bucket=bucket, Key="other", Body=b"other")
    upload = begin_upload(s3, bucket, "k")
    part = s3.upload_part(**upload, PartNumber=1, Body=b"part")
    for listed, code in [(f'"x", {tag}', "NotImplemented"), (f"W/{tag}", "PreconditionFailed")]:
        assert code in refusal(s3.put_object, **target, Body=b"new", IfNoneMatch=listed)
        assert code in refusal(s3.copy_object, **target, CopySource=f"{bucket}/other", IfNoneMatch=listed)
        assert code in refusal(
            s3.rename_object, **target, RenameSource=f"{bucket}/other", DestinationIfNoneMatch=listed
        )
        assert code in refusal(complete, s3, upload, part, IfNoneMatch=listed)
    assert read(s3, bucket, "k") == b"kept"
