"""The web API lists and reads the objects of a bucket, for those who have a role in it."""

import json
from urllib.parse import urlencode

import pytest

from harness.s3 import announced_gateway, new_bucket
from harness.twins import Person
from harness.web_api import expect


@pytest.mark.slow
def test_members_read_what_s3_would_give_them(cluster):
    cluster.up("--no-search")
    ann, bob = Person.join(cluster, "ann"), Person.join(cluster, "bob")
    s3 = announced_gateway(cluster, ann.cli).client()
    bucket, odd = new_bucket(s3), "a//<b> +%.html"
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key in (odd, "gone", *(f"many/{number:04}" for number in range(1001))):
        s3.put_object(Bucket=bucket, Key=key, Body=b"0123456789")
    s3.delete_object(Bucket=bucket, Key="gone")
    s3.put_object(Bucket=bucket, Key="sealed", Body=b"text", ServerSideEncryption="aws:kms", SSEKMSKeyId="own")

    def get(person, key, **headers):
        return person.web.request("GET", "/object?" + urlencode({"bucket": bucket, "key": key}), **headers)

    assert [it["name"] for it in ann.web.query("/buckets")] == [bucket]
    assert [it["key"] for it in ann.web.query("/objects", bucket=bucket)["lines"]] == ["a/", "many/", "sealed"]
    first = ann.web.query("/objects", bucket=bucket, prefix="many/")
    rest = ann.web.query("/objects", bucket=bucket, prefix="many/", after=first["next"])
    assert (len(first["lines"]), [it["key"] for it in rest["lines"]], "next" in rest) == (1000, ["many/1000"], False)
    whole = expect(get(ann, odd), 200)
    assert (whole.text, whole.headers["content-disposition"].split(";")[0]) == ("0123456789", "attachment")
    assert expect(get(ann, odd, range="bytes=7-"), 206).text == "789"
    assert (get(ann, "gone").status, get(ann, "sealed").status) == (404, 400)
    assert (bob.web.query("/buckets"), get(bob, odd).status) == ([], 403)
    ann.cli("--namespace", bucket, "access", "grant", "viewer", "bob")
    assert (len(bob.web.query("/buckets")), get(bob, odd).text) == (1, "0123456789")
    statement = {"Effect": "Deny", "Principal": {"AWS": "bob"}, "Action": "s3:GetObject"}
    policy = {"Statement": [statement | {"Resource": f"arn:aws:s3:::{bucket}/a/*"}]}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps(policy))
    assert "only S3 clients" in expect(get(bob, odd), 403).text
