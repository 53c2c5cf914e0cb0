"""S3 buckets with boto3: settings, tags, locks, and requests that browsers and other SDKs send."""

import base64
import datetime
import os
import zlib

import pytest

from harness.s3 import MIB, keys, new_bucket, read, refusal


def test_buckets_are_created_owned_and_deleted(s3, other_s3, bucket):
    assert bucket in [found["Name"] for found in s3.list_buckets()["Buckets"]]
    s3.head_bucket(Bucket=bucket)
    assert s3.get_bucket_location(Bucket=bucket)["LocationConstraint"] is None
    # In us-east-1, recreating a bucket is a no-op unless the settings differ.
    s3.create_bucket(Bucket=bucket)
    assert "BucketAlreadyOwnedByYou" in refusal(s3.create_bucket, Bucket=bucket, ACL="public-read")
    assert "BucketAlreadyExists" in refusal(other_s3.create_bucket, Bucket=bucket)
    assert 403 in refusal(other_s3.head_bucket, Bucket=bucket)
    assert "AccessDenied" in refusal(other_s3.list_objects_v2, Bucket=bucket)
    assert "AccessDenied" in refusal(other_s3.put_object, Bucket=bucket, Key="k", Body=b"x")
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    assert "BucketNotEmpty" in refusal(s3.delete_bucket, Bucket=bucket)
    s3.delete_object(Bucket=bucket, Key="k")
    s3.delete_bucket(Bucket=bucket)
    assert 404 in refusal(s3.head_bucket, Bucket=bucket)
    assert "NoSuchBucket" in refusal(s3.put_object, Bucket=bucket, Key="k", Body=b"x")
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="k", Body=b"y")
    assert read(s3, bucket, "k") == b"y", "the name can be reused, whatever the gateway cached about the old bucket"


def test_tags_are_set_on_objects_and_buckets(gateway, s3, bucket):
    target = {"Bucket": bucket, "Key": "k"}
    s3.put_object(**target, Body=b"x", Tagging="a=1&b=2")
    assert s3.get_object_tagging(**target)["TagSet"] == [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]
    s3.put_object_tagging(**target, Tagging={"TagSet": [{"Key": "c", "Value": ""}]})
    assert s3.get_object(**target)["TagCount"] == 1
    s3.delete_object_tagging(**target)
    assert s3.get_object_tagging(**target)["TagSet"] == []

    assert "NoSuchTagSet" in refusal(s3.get_bucket_tagging, Bucket=bucket)
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": "team", "Value": "x"}]})
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == [{"Key": "team", "Value": "x"}]
    tags = b"<Tags><Tag><Key>a b</Key><Value>1</Value></Tag></Tags>"
    configuration = b"<CreateBucketConfiguration>%s</CreateBucketConfiguration>" % tags
    assert gateway.send("PUT", f"/{bucket}-new", {}, configuration).status == 200, "tags can be set at creation"
    assert s3.get_bucket_tagging(Bucket=f"{bucket}-new")["TagSet"] == [{"Key": "a b", "Value": "1"}]

    # A delete marker has no tags or ACL.
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.delete_object(**target)
    assert "MethodNotAllowed" in refusal(s3.get_object_tagging, **target)
    assert "MethodNotAllowed" in refusal(s3.put_object_tagging, **target, Tagging={"TagSet": []})
    assert "MethodNotAllowed" in refusal(s3.get_object_acl, **target)
    assert "NoSuchKey" in refusal(s3.get_object_tagging, Bucket=bucket, Key="none")
    gone = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k", "VersionId": "made-up"}]})
    assert gone["Errors"][0]["Code"] == "NoSuchVersion"


def test_locks_prevent_deletion(s3):
    target = {"Bucket": new_bucket(s3, ObjectLockEnabledForBucket=True), "Key": "k"}
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    stored = s3.put_object(**target, Body=b"x", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
    version = {**target, "VersionId": stored["VersionId"]}
    assert s3.get_object_retention(**target)["Retention"]["Mode"] == "GOVERNANCE"
    assert "AccessDenied" in refusal(s3.delete_object, **version)
    assert "NoSuchObjectLockConfiguration" in refusal(s3.get_object_legal_hold, **target)
    s3.put_object_legal_hold(**target, LegalHold={"Status": "ON"})
    assert "AccessDenied" in refusal(s3.delete_object, **version, BypassGovernanceRetention=True)
    s3.put_object_legal_hold(**target, LegalHold={"Status": "OFF"})
    assert s3.get_object_legal_hold(**target)["LegalHold"]["Status"] == "OFF"
    s3.delete_object(**version, BypassGovernanceRetention=True)


def test_settings_have_defaults_and_are_validated(s3, other_s3, bucket):
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == "BucketOwner"
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=bucket)
    assert "NoSuchWebsiteConfiguration" in refusal(s3.get_bucket_website, Bucket=bucket)
    assert "ReplicationConfigurationNotFoundError" in refusal(s3.get_bucket_replication, Bucket=bucket)
    assert "NoSuchBucket" in refusal(s3.get_bucket_cors, Bucket=f"{bucket}-none")

    def encryption():
        return str(s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"])

    assert "AES256" in encryption(), "everything is encrypted, whatever the bucket's configuration"
    named = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "mine"}}
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [named]})
    assert "mine" in encryption()
    blocking = {"Rules": [{**named, "BlockedEncryptionTypes": {"EncryptionType": ["SSE-C"]}}]}
    assert 501 in refusal(s3.put_bucket_encryption, Bucket=bucket, ServerSideEncryptionConfiguration=blocking)
    s3.delete_bucket_encryption(Bucket=bucket)
    assert "AES256" in encryption()

    cors = {"AllowedMethods": ["GET"], "AllowedOrigins": ["https://*.example.org"]}
    assert "NoSuchCORSConfiguration" in refusal(s3.get_bucket_cors, Bucket=bucket)
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [cors]})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == [cors]
    s3.delete_bucket_cors(Bucket=bucket)
    assert "NoSuchCORSConfiguration" in refusal(s3.get_bucket_cors, Bucket=bucket)

    def put_lifecycle(*rules):
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})

    unfiltered = {"ID": "old", "Status": "Enabled", "Expiration": {"Days": 30}}
    rule = {**unfiltered, "Filter": {"Prefix": "logs/"}}
    assert "NoSuchLifecycleConfiguration" in refusal(s3.get_bucket_lifecycle_configuration, Bucket=bucket)
    put_lifecycle(rule)
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [rule]
    s3.delete_bucket_lifecycle(Bucket=bucket)
    assert "NoSuchLifecycleConfiguration" in refusal(s3.get_bucket_lifecycle_configuration, Bucket=bucket)
    assert "InvalidArgument" in refusal(put_lifecycle, rule, rule)
    assert "MalformedXML" in refusal(put_lifecycle, unfiltered)

    unknown = {"Bucket": bucket, "GrantRead": "id=nobody-has-this"}
    assert "InvalidArgument" in refusal(s3.put_bucket_acl, **unknown)
    assert "InvalidArgument" in refusal(s3.put_object, **unknown, Key="k", Body=b"x")
    s3.put_bucket_acl(Bucket=bucket, GrantRead=f"id={other_s3.list_buckets()['Owner']['ID']}")


def test_text_that_is_not_ascii_reaches_response_headers(gateway, s3, bucket):
    rule = {"ID": "früh", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 10_000}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    key = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "clé"}}
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [key]})
    fields = {"Content-Disposition": "attachment; filename=café", "success_action_redirect": "http://localhost/é"}
    conditions = [{name: value} for name, value in fields.items()]
    sent = gateway.send_form(s3.generate_presigned_post(bucket, "k", dict(fields), conditions), b"x")
    assert sent.status == 303
    assert sent.headers["Location"].encode("latin-1").startswith("http://localhost/é?".encode())
    got = gateway.send("GET", f"/{bucket}/k")
    assert got.headers["Content-Disposition"].encode("latin-1").decode() == fields["Content-Disposition"]
    assert got.headers["x-amz-expiration"].endswith('rule-id="fr%C3%BCh"')
    assert got.headers["x-amz-server-side-encryption-aws-kms-key-id"] == "cl%C3%A9"


def test_presigned_urls_work_only_as_signed(gateway, s3, bucket):
    target = {"Bucket": bucket, "Key": "k"}
    put = s3.generate_presigned_url("put_object", target, ExpiresIn=60)
    assert gateway.fetch(put, "PUT", data=b"by a link").status == 200
    get = s3.generate_presigned_url("get_object", target, ExpiresIn=60)
    assert gateway.fetch(get).body == b"by a link"
    old = gateway.client(signature_version="s3").generate_presigned_url("get_object", target, ExpiresIn=60)
    assert gateway.fetch(old).body == b"by a link"
    forged = get[:-1] + ("0" if get[-1] != "0" else "1")
    for bad in [forged, get.replace("/k?", "/l?"), get.split("?")[0]]:
        assert gateway.fetch(bad).status == 403, bad


def test_presigned_headers_travel_in_the_query(gateway, s3, bucket):
    parameters = {"Bucket": bucket, "Key": "old", "Metadata": {"a": "1 2"}, "ACL": "public-read", "ContentType": "a/b"}
    link = gateway.client(signature_version="s3").generate_presigned_url("put_object", parameters, ExpiresIn=60)
    assert gateway.fetch(link, "PUT", {"Content-Type": "a/b"}, b"x").status == 200
    got = s3.head_object(Bucket=bucket, Key="old")
    assert (got["Metadata"], got["ContentType"]) == ({"a": "1 2"}, "a/b")
    assert gateway.fetch(f"/{bucket}/old").status == 200

    def put(key, query, data):
        return gateway.fetch(gateway.presign("PUT", f"/{bucket}/{key}", query), "PUT", data=data).status

    # The JavaScript SDK includes a checksum computed before the body is known.
    assert put("new", {"x-amz-meta-a": "1 2", "x-amz-checksum-crc32": "AAAAAA=="}, b"x") == 200
    assert s3.head_object(Bucket=bucket, Key="new")["Metadata"] == {"a": "1 2"}
    of_hello = {"x-amz-checksum-crc32": "NhCmhg=="}
    assert (put("summed", of_hello, b"hello"), put("summed", of_hello, b"other")) == (200, 400)
    assert read(s3, bucket, "summed") == b"hello"
    repeated = gateway.presign("PUT", f"/{bucket}/twice", {"x-amz-meta-a": "1"})
    assert gateway.fetch(repeated, "PUT", {"x-amz-meta-a": "1"}, b"x").status == 200
    assert gateway.fetch(repeated, "PUT", {"x-amz-meta-a": "2"}, b"x").status == 403
    assert s3.head_object(Bucket=bucket, Key="twice")["Metadata"] == {"a": "1"}
    assert put("new", {"If-None-Match": "*"}, b"another") == 412
    assert read(s3, bucket, "new") == b"x"
    assert put("copy", {"x-amz-copy-source": f"{bucket}/new"}, b"") == 200
    assert read(s3, bucket, "copy") == b"x"
    retyped = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "new", "ResponseContentType": "a/c"})
    assert gateway.fetch(retyped).headers["Content-Type"] == "a/c"
    assert gateway.fetch(f"/{bucket}/old?response-content-type=text%2Fhtml").status == 400


@pytest.mark.slow
def test_chunked_bodies_are_verified(gateway, s3, bucket):
    """Unsigned chunked bodies, which many clients send as a single chunk."""

    def trailer(data):
        return b"\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n" % base64.b64encode(zlib.crc32(data).to_bytes(4, "big"))

    data = os.urandom(20 * MIB)
    headers = {
        "x-amz-trailer": "x-amz-checksum-crc32",
        "content-encoding": "aws-chunked",
        "x-amz-decoded-content-length": str(len(data)),
    }
    for key, end, status in [
        ("whole", trailer(data), 200),
        ("other", trailer(b"other"), 400),
        ("no%20checksum", b"\r\n0\r\n\r\n", 400),
        ("no%20last%20chunk", b"\r\n", 400),
    ]:
        response = gateway.send("PUT", f"/{bucket}/{key}", headers, b"%x\r\n" % len(data) + data + end)
        assert response.status == status, key
    assert keys(s3.list_objects_v2(Bucket=bucket)) == ["whole"]
    got = s3.get_object(Bucket=bucket, Key="whole")
    assert got["Body"].read() == data
    assert "ContentEncoding" not in got


def test_odd_headers_are_ignored_or_preserved(gateway, s3, bucket):
    content, disposition, path = b"0123456789", 'attachment; filename="Übersicht.pdf"', f"/{bucket}/k"
    tag = s3.put_object(Bucket=bucket, Key="k", Body=content, ContentDisposition=disposition)["ETag"]
    for headers, status, body in [
        ({"range": "bytes=0-1"}, 206, b"01"),
        ({"range": "bytes=0-1,4-5"}, 200, content),
        ({"range": "bytes=0--1"}, 200, content),
        ({"range": "bytes=0-1", "if-range": tag}, 206, b"01"),
        ({"range": "bytes=0-1", "if-range": '"other"'}, 200, content),
        ({"if-none-match": f'"x", {tag}'}, 304, b""),
        ({"if-modified-since": "yesterday"}, 200, content),
        ({"if-modified-since": "Fri, 01 Jan 2100 00:00:00 GMT"}, 200, content),
    ]:
        response = gateway.send("GET", path, headers)
        assert (response.status, response.body) == (status, body), headers
        if status == 200:
            assert response.headers["content-disposition"].encode("latin-1").decode() == disposition
    assert gateway.send("GET", path, {"range": "bytes=10-"}).status == 416
    response = gateway.send("HEAD", path, {"range": "bytes=0-1"})
    assert (response.status, response.headers["content-range"]) == (206, "bytes 0-1/10")
    assert gateway.send("PUT", f"/{bucket}/e", {"expires": "5d"}, b"x").status == 200
    assert gateway.send("GET", f"/{bucket}/e").headers["expires"] == "5d"
    response = gateway.send("PUT", path, {"if-none-match": "*"}, b"x")
    assert response.status == 412
    assert "<Condition>If-None-Match</Condition>" in response.text
    assert "<Message>" in response.text
    assert "<Prefix>a%2Bb/</Prefix>" in gateway.send("GET", f"/{bucket}?encoding-type=url&prefix=a%2Bb%2F").text


def test_an_early_rejection_reaches_the_client(gateway):
    response = gateway.send("PUT", "/no-such-bucket/k", {"expect": "100-continue"}, b"x" * MIB)
    assert (response.status, response.headers["connection"]) == (404, "close"), "it announces the close"
    response = gateway.send("PUT", "/no-such-bucket/k", {}, b"x" * 20 * MIB)
    assert (response.status, response.headers["connection"]) == (404, "close"), "also to one that sends all first"


def test_cors_and_forms_serve_browsers(gateway, s3):
    bucket = new_bucket(s3, ACL="public-read")
    rule = {"AllowedMethods": ["PUT"], "AllowedOrigins": ["https://*.example.org"], "AllowedHeaders": ["x-amz-*"]}
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [rule]})
    preflight = {"Origin": "https://a.example.org", "Access-Control-Request-Method": "PUT"}
    response = gateway.fetch(f"/{bucket}/k", "OPTIONS", preflight)
    assert (response.status, response.headers["Access-Control-Allow-Origin"]) == (200, preflight["Origin"])
    assert gateway.fetch(f"/{bucket}/k", "OPTIONS", {**preflight, "Origin": "https://example.com"}).status == 403

    sizes = ["content-length-range", 1, 10]
    form = s3.generate_presigned_post(bucket, "up/${filename}", Conditions=[sizes], ExpiresIn=60)
    response = gateway.send_form(form, b"by a form")
    assert (response.status, response.headers["Location"]) == (204, f"{gateway.bucket_url(bucket)}/up/f")
    assert gateway.send_form(form, b"more than it may have").status == 400
    assert gateway.send_form(form, b"").status == 400
    assert read(s3, bucket, "up/f") == b"by a form"


def test_renames_move_an_object(gateway, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"x")
    assert gateway.send("PUT", f"/{bucket}/b?renameObject=", {"x-amz-rename-source": f"/{bucket}/a"}).status == 200
    assert keys(s3.list_objects_v2(Bucket=bucket)) == ["b"]
