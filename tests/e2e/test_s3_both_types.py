"""S3's rules hold in object buckets and folder buckets alike, and for files that other clients wrote."""

import json
import uuid

import pytest

from harness.s3 import all_keys, begin_upload, complete, create_key, new_bucket, read, refusal


@pytest.fixture(scope="module")
def s3_settings():
    return ['web_domain = "web.test"']


@pytest.fixture
def folders(module_cluster, gateway):
    name = f"f{uuid.uuid4().hex}"
    module_cluster.admin("admin", "namespace", "create", name, "--owner", "user/ann")
    return name


@pytest.fixture
def files(s3_owners, folders):
    return s3_owners.ann.with_options("--namespace", folders)


@pytest.fixture(params=["objects", "folders"])
def either(request, s3):
    name = new_bucket(s3) if request.param == "objects" else request.getfixturevalue("folders")
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    return name


def test_acls_and_tags_change_the_named_version(gateway, s3, either):
    key = {"Bucket": either, "Key": "k"}
    old, new = (s3.put_object(**key, Body=body, ACL="public-read", Tagging="a=1")["VersionId"] for body in (b"1", b"2"))

    def statuses():
        return [gateway.fetch(f"/{either}/k?versionId={version}").status for version in (old, new)]

    assert statuses() == [200, 200]
    s3.put_object_acl(**key, VersionId=old, ACL="private")
    assert statuses() == [403, 200]
    s3.put_object_acl(**key, ACL="private")
    s3.delete_object_tagging(**key)
    assert statuses() == [403, 403]
    assert [len(s3.get_object_tagging(**key, VersionId=version)["TagSet"]) for version in (old, new)] == [1, 0]


def test_no_other_client_publishes_a_file(gateway, s3, folders, files):
    s3.put_object(Bucket=folders, Key="k", Body=b"1", ACL="public-read")
    files("cp", "/k", "/copy")
    s3.put_object(Bucket=folders, Key="k", Body=b"2")
    files("restore", "/k", "--version", 1)
    assert [(read(s3, folders, key), gateway.fetch(f"/{folders}/{key}").status) for key in ("k", "copy")] == [
        (b"1", 403)
    ] * 2


def test_a_version_id_never_names_other_bytes(gateway, s3, either):
    first = s3.put_object(Bucket=either, Key="k", Body=b"old")["VersionId"]
    s3.delete_object(Bucket=either, Key="k")
    ids = [s3.put_object(Bucket=either, Key="k", Body=b"%d" % number)["VersionId"] for number in range(5)]
    answer = gateway.send("GET", f"/{either}/k?versionId={first}")
    assert answer.status == 404 or answer.body == b"old"
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=either, PaginationConfig={"PageSize": 2})
    assert list(pages.search("Versions[].VersionId"))[:5] == ids[::-1]


@pytest.mark.slow
@pytest.mark.sampled(1)
def test_all_versions_of_one_key_are_listed(s3, either):
    for number in range(1010):
        s3.put_object(Bucket=either, Key="k", Body=b"%d" % number)
    assert (
        len(set(s3.get_paginator("list_object_versions").paginate(Bucket=either).search("Versions[].VersionId")))
        == 1010
    )


def test_a_deleted_key_leaves_only_the_folders_that_were_asked_for(s3, either):
    for key in ("a/b/c", "d/e/f", "d/"):
        s3.put_object(Bucket=either, Key=key)
    for key in ("a/b/c", "d/e/f"):
        s3.delete_object(Bucket=either, Key=key)
    assert all_keys(s3, either) == ["d/"]


def test_a_deleted_key_returns_from_the_trash(s3, folders, files):
    s3.put_object(Bucket=folders, Key="a/b/c", Body=b"1")
    s3.delete_object(Bucket=folders, Key="a/b/c")
    files("restore", "/a/b/c")
    assert read(s3, folders, "a/b/c") == b"1"


def test_no_path_or_marker_counts_as_damage(s3, folders, files):
    deep = f"/{'文' * 60}" * 6
    files("mkdir", "-p", f"{deep}/empty")
    for path in (f"{deep}/file", "/page.html"):
        files("put", "-", path, stdin="text")
    assert all_keys(s3, folders) == ["page.html"]
    for marker in ("a" * 1100, "a//b", "a"):
        page = s3.list_object_versions(Bucket=folders, KeyMarker=marker, VersionIdMarker="v0000000000000001")
        assert [version["Key"] for version in page["Versions"]] == ["page.html"]
    assert s3.head_object(Bucket=folders, Key="page.html")["ContentType"] == "text/html"


def test_a_rule_that_files_would_not_obey_is_refused(s3, folders):
    rules = {"Rules": [{"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]}
    assert refusal(s3.put_bucket_lifecycle_configuration, Bucket=folders, LifecycleConfiguration=rules)[1] == 501


def test_a_statement_that_can_never_match_is_malformed(s3, bucket):
    arn = f"arn:aws:s3:::{bucket}"

    def put(**changes):
        statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"{arn}/private/*"}
        return s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": statement | changes}))

    for changes in [
        {"Action": "s3:GetObjects"},
        {"Action": ["s3:PutObject", "s3:Gett*"]},
        {"Action": ["s3:GetObject", "s3:ListBucket"]},
        {"Resource": arn},
        {"Resource": [f"{arn}/a", f"{arn}x/*"]},
        {"Resource": arn + "/${aws:usrname}/*"},
        {"Principal": {"AWS": ["bob", "bop"]}},
        {"Principal": {"AWS": []}},
        {"Condition": {"StringEquals": {"aws:referer": "${nothing}"}}},
        {"Effect": "Allow", "Resource": "arn:aws:s3:::other/*"},
    ]:
        assert refusal(put, **changes) == ("MalformedPolicy", 400), changes
    assert put(Action=["s3:Get*", "s3:RestoreObject"], Resource=[arn + "/${aws:username}", "arn:aws:s3:::*"])


def test_doctor_names_a_stored_policy_that_cannot_match(module_cluster, s3, bucket):
    module_cluster.create_account("gone")
    statement = {"Effect": "Deny", "Principal": {"AWS": "gone"}, "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}"}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": statement}))
    module_cluster.admin("admin", "user", "delete", "gone", "--yes")
    assert f"the policy of {bucket} never matches" in module_cluster.admin.attempt("doctor").text


def test_a_composite_checksum_needs_no_count(s3, either):
    def upload(**more):
        begun = begin_upload(s3, either, "k", ChecksumAlgorithm="CRC32")
        return complete(s3, begun, s3.upload_part(**begun, PartNumber=1, Body=b"1", ChecksumAlgorithm="CRC32"), **more)

    assert upload(ChecksumCRC32=upload()["ChecksumCRC32"].removesuffix("-1"))
    assert refusal(upload, ChecksumCRC32="AAAAAA==") == ("BadDigest", 400)


def test_every_answer_to_an_allowed_origin_says_so(gateway, s3, bucket):
    s3.put_bucket_cors(
        Bucket=bucket, CORSConfiguration={"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["POST"]}]}
    )
    form = s3.generate_presigned_post(bucket, "k")
    answers = [
        gateway.send_form(each, b"1", Origin="https://a.test") for each in (form, form | {"fields": {"key": "k"}})
    ]
    assert [(each.status, each.headers["Access-Control-Allow-Origin"]) for each in answers] == [(204, "*"), (403, "*")]


def test_restricted_keys_work_within_their_bounds(gateway, s3, s3_owners, either, bucket):
    editor, uploader = (
        gateway.with_key(create_key(s3_owners.ann, role, "--role", role, "--only", either)).client()
        for role in ("editor", "uploader")
    )
    assert [each["Name"] for each in editor.list_buckets()["Buckets"]] == [either]
    assert [refusal(editor.create_bucket, Bucket=name)[0] for name in (either, bucket)] == [
        "BucketAlreadyOwnedByYou",
        "AccessDenied",
    ]
    uploader.put_object(Bucket=either, Key="k", Body=b"1")
    assert refusal(uploader.put_object, Bucket=either, Key="k", Body=b"2")[1] == 412
    assert read(s3, either, "k") == b"1"


def test_no_old_tag_or_former_file_opens_a_key(gateway, s3, folders, files):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{folders}/*"}
    statement["Condition"] = {"StringEquals": {"s3:ExistingObjectTag/open": "yes"}}
    s3.put_bucket_policy(Bucket=folders, Policy=json.dumps({"Statement": statement}))
    s3.put_object(Bucket=folders, Key="k", Body=b"1", Tagging="open=yes")
    assert gateway.fetch(f"/{folders}/k").status == 200
    files("cp", "/k", "/copy")
    s3.put_object(Bucket=folders, Key="k", Body=b"2")
    files("restore", "/k", "--version", 1)
    s3.put_object(Bucket=folders, Key="x", Body=b"1", ACL="public-read")
    successor = gateway.with_key(create_key(files, "successor")).client()
    successor.delete_object(Bucket=folders, Key="x")
    successor.put_object(Bucket=folders, Key="x", Body=b"2")
    files("rewind", "/", "--ago", "1h", "--device", files.json("key", "list")[-1]["device"], "--yes")
    assert read(s3, folders, "x") == b"1"
    assert [gateway.fetch(f"/{folders}/{key}").status for key in ("k", "copy", "x", "x/below")] == [403] * 4


def test_tags_close_new_content_but_do_not_open_it(gateway, s3, folders, files):
    def statuses():
        return [gateway.fetch(f"/{folders}/{key}").status for key in tags]

    def statement(effect, keys, tag=None):
        arn = f"arn:aws:s3:::{folders}/{keys}"
        condition = {"Condition": {"StringEquals": {"s3:ExistingObjectTag/class": tag}}} if tag else {}
        return {"Effect": effect, "Principal": "*", "Action": "s3:GetObject", "Resource": arn, **condition}

    policy = [statement("Allow", "all-*"), statement("Allow", "*", tag="open"), statement("Deny", "*", tag="secret")]
    s3.put_bucket_policy(Bucket=folders, Policy=json.dumps({"Statement": policy}))
    tags = {"all-closed": "secret", "all-plain": "plain", "opened": "open"}
    for key, tag in tags.items():
        s3.put_object(Bucket=folders, Key=key, Body=b"1", Tagging=f"class={tag}")
    assert statuses() == [403, 200, 200]
    for key in tags:
        files("put", "-", f"/{key}", stdin="new")
    assert statuses() == [403, 200, 403]
    kept = s3.get_object_tagging(Bucket=folders, Key="opened")["TagSet"]
    s3.put_object_tagging(Bucket=folders, Key="opened", Tagging={"TagSet": kept})
    assert statuses() == [403, 200, 200]


def test_an_append_opens_nothing_and_keeps_the_metadata(gateway, s3, folders):
    bucket = new_bucket(s3)
    statement = {"Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    if_secret = {"StringEquals": {"s3:ExistingObjectTag/class": "secret"}}
    policy = [{"Effect": "Allow", **statement}, {"Effect": "Deny", "Condition": if_secret, **statement}]
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": policy}))
    append = {"Body": b"+", "WriteOffsetBytes": 3}
    for key in ("secret", "plain"):
        described = {"Tagging": f"class={key}", "ContentType": "text/x-log", "Metadata": {"m": "1"}}
        s3.put_object(Bucket=bucket, Key=key, Body=b"one", **described)
        for stated in ({"Tagging": "class=other"}, {"ACL": "private"}):
            assert refusal(s3.put_object, Bucket=bucket, Key=key, **append, **stated) == ("InvalidArgument", 400)
        s3.put_object(Bucket=bucket, Key=key, **append)
    assert [gateway.fetch(f"/{bucket}/{key}").status for key in ("secret", "plain")] == [403, 200]
    got = s3.get_object(Bucket=bucket, Key="plain")
    assert (got["Body"].read(), got["ContentType"], got["Metadata"]) == (b"one+", "text/x-log", {"m": "1"})

    s3.put_object(Bucket=bucket, Key="sealed", Body=b"one", ServerSideEncryption="aws:kms")
    s3.put_object(Bucket=folders, Key="file", Body=b"one")
    for name, key in ((bucket, "sealed"), (folders, "file")):
        assert refusal(s3.put_object, Bucket=name, Key=key, **append)[1] == 400
        assert read(s3, name, key) == b"one"


@pytest.mark.slow
def test_the_audit_log_names_whom_a_bucket_admits(request, module_cluster, gateway, s3, other_s3, either):
    """I-AUDIT"""
    for key in ("guest", "bob", "copied", "index.html"):
        s3.put_object(Bucket=either, Key=f"{either}/{key}", Body=b"x")
    s3.put_object(Bucket=either, Key=f"{either}-listed", Body=b"x", GrantRead="id=bob")
    allow = {"Effect": "Allow", "Principal": "*", "Resource": f"arn:aws:s3:::{either}/{either}/*"}
    allow["Action"] = ["s3:GetObject", "s3:PutObjectAcl"]
    s3.put_bucket_policy(Bucket=either, Policy=json.dumps({"Statement": allow}))
    s3.put_bucket_website(Bucket=either, WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
    admin = module_cluster.admin.with_options("admin")
    admin("protection", "audit-reads", "on")
    request.addfinalizer(lambda: admin("protection", "audit-reads", "off"))

    assert gateway.fetch(f"/{either}/{either}/guest").body == b"x"
    assert gateway.fetch(f"/{either}/", headers={"Host": f"{either}.web.test"}).body == b"x"
    assert read(other_s3, either, f"{either}/bob") == read(other_s3, either, f"{either}-listed") == b"x"
    other_s3.copy_object(Bucket=new_bucket(other_s3), Key="k", CopySource=f"{either}/{either}/copied")
    other_s3.put_object_acl(Bucket=either, Key=f"{either}/bob", ACL="private")
    events = [event for event in admin.json("audit") if event["action"].startswith("object.")]
    events = [event for event in events if f" {either}" in event["target"]]
    assert {(event["action"], event["actor"], event["target"].rpartition(either)[2]) for event in events} == {
        ("object.read", "anonymous", "/guest"),
        ("object.read", "anonymous", "/index.html"),
        ("object.read", "user/bob", "/bob"),
        ("object.read", "user/bob", "-listed"),
        ("object.read", "user/bob", "/copied"),
        ("object.acl", "user/bob", "/bob"),
    }


@pytest.mark.slow
def test_the_audit_log_says_how_a_bucket_was_changed(module_cluster, s3):
    bucket = new_bucket(s3)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    events = module_cluster.admin.json("admin", "audit")
    changes = [event["target"] for event in events if event["action"] == "bucket.change"]
    assert any(change.endswith(f" {bucket}: versioning on") for change in changes), changes


def test_a_default_key_that_files_would_not_get_is_refused(s3, folders):
    rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]}
    assert 501 in refusal(s3.put_bucket_encryption, Bucket=folders, ServerSideEncryptionConfiguration=rules)


@pytest.mark.slow
def test_a_member_neither_publishes_nor_keeps_what_he_wrote(gateway, s3_owners, s3, other_s3, either):
    """I-READERS"""
    access = s3_owners.ann.with_options("--namespace", either, "access")
    s3.put_object(Bucket=either, Key="hers", Body=b"x")
    access("grant", "editor", "bob")
    other_s3.put_object(Bucket=either, Key="his", Body=b"x", ACL="private")
    public = {"Bucket": either, "Key": "hers", "ACL": "public-read"}
    assert "AccessDenied" in refusal(other_s3.put_object_acl, **public)
    assert "AccessDenied" in refusal(other_s3.put_object, **public, Body=b"y")
    assert "AccessDenied" in refusal(other_s3.copy_object, **public, CopySource=f"{either}/his")
    assert "AccessDenied" in refusal(other_s3.create_multipart_upload, **public)
    assert gateway.fetch(f"/{either}/hers").status == 403

    access("grant", "manager", "bob")
    other_s3.put_object(**public, Body=b"y")
    access("revoke", "bob")
    assert gateway.fetch(f"/{either}/hers").body == b"y", "a manager has published it"
    assert "AccessDenied" in refusal(other_s3.get_object, Bucket=either, Key="his")
    for key in ("his", "hers"):
        assert "AccessDenied" in refusal(other_s3.put_object_acl, **{**public, "Key": key})
