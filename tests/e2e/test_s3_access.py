"""Who may do what in S3: policies, ACLs and every kind of insufficient credential."""

import datetime
import json
import re

import pytest
from botocore import UNSIGNED
from botocore.exceptions import ClientError

from harness import ROOT
from harness.s3 import Key, begin_upload, create_key, new_bucket, read, refusal

UNKNOWN_KEY = Key("AKIAIOSFODNN7EXAMPLE", "x")
FUTURE = datetime.datetime(2030, 1, 1)
SIMPLE_VALUES = {"integer": 1, "long": 1, "boolean": True, "blob": b"x", "map": {}, "timestamp": FUTURE}


def put_policy(s3, bucket, statement):
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": statement}))


def test_policies_and_acls_grant_access(gateway, s3, other_s3, bucket):
    def public_status(*paths):
        return [gateway.fetch(f"/{bucket}{path}").status for path in paths]

    s3.put_object(Bucket=bucket, Key="open", Body=b"x", ACL="public-read")
    s3.put_object(Bucket=bucket, Key="closed", Body=b"x")
    assert public_status("/open", "/closed", "") == [200, 403, 403]
    assert gateway.fetch(f"/{bucket}/open", "PUT", data=b"y").status == 403

    arn = f"arn:aws:s3:::{bucket}"
    allow = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "s3:*Object", "Resource": f"{arn}/a/*"}
    put_policy(s3, bucket, [allow, {**allow, "Effect": "Deny", "Action": "s3:*", "Resource": f"{arn}/a/b/*"}])
    other_s3.put_object(Bucket=bucket, Key="a/k", Body=b"by bob")
    assert read(s3, bucket, "a/k") == b"by bob"
    assert public_status("/a/k") == [200]
    assert "AccessDenied" in refusal(other_s3.put_object, Bucket=bucket, Key="k", Body=b"x")
    # Permission to upload does not include setting ACLs or tags.
    assert "AccessDenied" in refusal(other_s3.put_object, Bucket=bucket, Key="a/l", Body=b"x", ACL="public-read")
    assert "AccessDenied" in refusal(other_s3.put_object, Bucket=bucket, Key="a/l", Body=b"x", Tagging="a=b")
    assert "AccessDenied" in refusal(s3.put_object, Bucket=bucket, Key="a/b/k", Body=b"x")
    assert "AccessDenied" in refusal(other_s3.get_bucket_acl, Bucket=bucket)
    assert "AccessDenied" in refusal(other_s3.get_bucket_policy_status, Bucket=bucket)
    gone = other_s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a/k"}, {"Key": "closed"}]})
    assert ([each["Key"] for each in gone["Deleted"]], gone["Errors"][0]["Code"]) == (["a/k"], "AccessDenied")

    block = {"IgnorePublicAcls": True, "RestrictPublicBuckets": True}
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)
    assert public_status("/open", "/a/k") == [403, 403]
    assert "MalformedPolicy" in refusal(s3.put_bucket_policy, Bucket=bucket, Policy="{}")


def test_a_client_behind_an_unlisted_proxy_has_no_address(gateway, s3, bucket):
    def statuses():
        forwarded = [{}, {"X-Forwarded-For": "127.0.0.1"}, {"Forwarded": "for=203.0.113.9"}]
        return [gateway.fetch(f"/{bucket}/k", headers=headers).status for headers in forwarded]

    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    allow = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    put_policy(s3, bucket, {**allow, "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}})
    assert statuses() == [200, 403, 403]
    deny = {**allow, "Effect": "Deny", "Condition": {"IpAddress": {"aws:SourceIp": "203.0.113.0/24"}}}
    put_policy(s3, bucket, [allow, deny])
    assert statuses() == [200, 403, 403]
    put_policy(s3, bucket, allow)
    assert statuses() == [200, 200, 200]


def test_permission_to_delete_versions_does_not_override_locks(s3, other_s3):
    bucket = new_bucket(s3, ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until}
    version = s3.put_object(Bucket=bucket, Key="k", Body=b"x", **lock)["VersionId"]
    deletion = {"Bucket": bucket, "Key": "k", "VersionId": version, "BypassGovernanceRetention": True}
    allow = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Resource": f"arn:aws:s3:::{bucket}/*"}
    put_policy(s3, bucket, {**allow, "Action": "s3:DeleteObjectVersion"})
    assert "AccessDenied" in refusal(other_s3.delete_object, **deletion)
    put_policy(s3, bucket, {**allow, "Action": "s3:*"})
    other_s3.delete_object(**deletion)


def test_bad_credentials_are_refused(gateway, s3, bucket):
    own = gateway.key.access_key
    wrong_secret = gateway.with_key(Key(own, "0" * 64)).client()
    assert "SignatureDoesNotMatch" in refusal(wrong_secret.list_objects_v2, Bucket=bucket)
    assert 403 in refusal(wrong_secret.put_object, Bucket=bucket, Key="k", Body=b"x")
    assert "InvalidAccessKeyId" in refusal(gateway.with_key(UNKNOWN_KEY).client().list_objects_v2, Bucket=bucket)
    altered = gateway.with_key(Key(own[:-1] + "0", "0" * 64)).client()
    code, _ = refusal(altered.put_object, Bucket=bucket, Key="k", Body=b"")
    assert code in ("SignatureDoesNotMatch", "AccessDenied")
    accelerate = {"Bucket": bucket, "AccelerateConfiguration": {"Status": "Enabled"}}
    assert "NotImplemented" in refusal(s3.put_bucket_accelerate_configuration, **accelerate)


def operations():
    """The boto3 name of every gateway operation."""
    source = (ROOT / "server/gateway/src/s3/operations.rs").read_text()
    names = re.findall(r"^    (\w+): \w+Input =>", source, re.MULTILINE)
    assert "put_object" in names
    return names


def minimal_arguments(shape, known, name=""):
    if name in known:
        return known[name]
    if shape.type_name == "structure":
        wanted = shape.required_members or (list(shape.members)[:1] if name else [])
        documents = [each for each, member in shape.members.items() if not name and member.type_name == "structure"]
        return {each: minimal_arguments(shape.members[each], known, each) for each in {*wanted, *documents}}
    if shape.type_name == "list":
        return [minimal_arguments(shape.member, known, "item")]
    return (shape.enum or ["x"])[0] if shape.type_name == "string" else SIMPLE_VALUES[shape.type_name]


def admission(caller, operation, known):
    """The answer to an operation, or None if it is denied."""
    shape = caller.meta.service_model.operation_model(caller.meta.method_to_api_mapping[operation]).input_shape
    try:
        response = getattr(caller, operation)(**minimal_arguments(shape, known))
    except ClientError as error:
        return None if error.response["ResponseMetadata"]["HTTPStatusCode"] == 403 else error
    # Batch operations return one error per object.
    return None if response.get("Errors", [{}])[0].get("Code") == "AccessDenied" else response


@pytest.fixture
def callers(module_cluster, gateway, s3_owners, other_s3, bucket):
    """Each kind of credential, with a pattern of the operations that it may attempt."""
    ann, elsewhere = s3_owners.ann, f"{bucket}-elsewhere"
    module_cluster.admin("admin", "namespace", "create", elsewhere, "--owner", "user/ann")
    scoped = create_key(ann, "elsewhere", "--only", elsewhere)
    read_only = create_key(ann, "reading", "--role", "viewer")
    expired = create_key(ann, "expired")
    assert ann("key", "expire", expired.device), "access keys of every kind are created"
    nothing, own_buckets = "", "list_buckets|create_bucket"
    return {
        "a wrong secret": (gateway.with_key(Key(gateway.key.access_key, "0" * 64)).client(), nothing),
        "an unknown key": (gateway.with_key(UNKNOWN_KEY).client(), nothing),
        "no signature": (gateway.client(signature_version=UNSIGNED), nothing),
        "another user's key": (other_s3, own_buckets),
        "an expired key": (gateway.with_key(expired).client(), nothing),
        "a key for another bucket": (gateway.with_key(scoped).client(), own_buckets),
        "a read-only key": (gateway.with_key(read_only).client(), f"{own_buckets}|(get|head|list)_.*"),
    }


def test_the_access_matrix_denies_every_operation_without_side_effects(s3, callers):
    bucket = new_bucket(s3, ObjectLockEnabledForBucket=True)
    for key in ["k", "l"]:
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    service = {"Service": "logging.s3.amazonaws.com"}
    logging = {"Effect": "Allow", "Principal": service, "Action": "s3:PutObject", "Resource": "*"}
    put_policy(s3, bucket, logging)
    rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}
    # The requests are valid except for the caller.
    known = begin_upload(s3, bucket, "k") | {
        "TargetBucket": bucket,
        "CopySource": f"{bucket}/l",
        "MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": "0" * 32}]},
        "Policy": json.dumps({"Statement": logging}),
        "NotificationConfiguration": {},
        "VersioningConfiguration": {"Status": "Enabled"},
        "AccessControlPolicy": {"Owner": {"ID": s3.list_buckets()["Owner"]["ID"]}},
        "CORSConfiguration": {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]},
        "Retention": {"Mode": "GOVERNANCE", "RetainUntilDate": FUTURE},
        "LifecycleConfiguration": {"Rules": [rule]},
        "WebsiteConfiguration": {"IndexDocument": {"Suffix": "index.html"}},
    }
    before = s3.list_object_versions(Bucket=bucket)["Versions"]
    admitted = [
        f"{operation} with {credential}: {answer}"
        for operation in operations()
        for credential, (caller, allowed) in callers.items()
        if not re.fullmatch(allowed, operation) and (answer := admission(caller, operation, known))
    ]
    assert not admitted, "\n".join(admitted)
    assert s3.list_object_versions(Bucket=bucket)["Versions"] == before
