"""What the S3 gateway does besides storing objects: folder buckets, websites, events, expiry and access logs."""

import json
import os

import pytest

from harness import eventually
from harness.http_server import HttpServer, Reply
from harness.s3 import MIB, all_keys, begin_upload, complete, keys, new_bucket, read, refusal

pytestmark = pytest.mark.parametrize("gateway", ["ip"], indirect=True)


@pytest.fixture(scope="module")
def events():
    """What the webhook has received."""
    return []


@pytest.fixture(scope="module")
def s3_settings(module_cluster, events):
    """A lifecycle day lasts one second."""

    def receive(request):
        events.append(json.loads(request.body)["Records"][0])
        return Reply(204)

    hook = HttpServer(module_cluster.sandbox, receive)
    return ['web_domain = "web.test"', "log_period = 1", f'webhook = "{hook.url}/"', "[meta]", "expiry_day = 1"]


def test_folders_are_buckets_too(module_cluster, s3_owners, s3):
    module_cluster.admin("admin", "namespace", "create", "team", "--owner", "user/ann")
    team = s3_owners.ann.with_options("--namespace", "team")
    (module_cluster.work / "note.txt").write_text("by hand\n")
    assert team("put", "note.txt", "/note.txt"), "files are stored in a namespace"
    assert "team" in [found["Name"] for found in s3.list_buckets()["Buckets"]]
    assert "note.txt" in all_keys(s3, "team"), "the files are visible as objects"
    note = s3.get_object(Bucket="team", Key="note.txt")
    assert note["Body"].read() == b"by hand\n"
    assert "-1" in note["ETag"]

    deep = {"Bucket": "team", "Key": "new/deep/k"}
    etag = s3.put_object(**deep, Body=b"by S3", ContentType="a/b", Metadata={"x": "1"})["ETag"]
    got = s3.get_object(**deep)
    assert (got["Body"].read(), got["ContentType"], got["Metadata"], got["ETag"]) == (b"by S3", "a/b", {"x": "1"}, etag)
    s3.put_object(Bucket="team", Key="sum", Body=b"x", ChecksumAlgorithm="SHA1")
    listed = {line["Key"]: line.get("ChecksumAlgorithm") for line in s3.list_objects_v2(Bucket="team")["Contents"]}
    assert (listed["sum"], listed["note.txt"]) == (["SHA1"], None)
    s3.delete_object(Bucket="team", Key="sum")
    for key in ["a//b", "../b", "/a"]:
        assert "InvalidArgument" in refusal(s3.put_object, Bucket="team", Key=key, Body=b"x")
    assert 409 in refusal(s3.put_object, Bucket="team", Key="new", Body=b"x")
    assert "PreconditionFailed" in refusal(s3.put_object, **deep, Body=b"", IfNoneMatch="*")

    data, upload = os.urandom(5 * MIB), begin_upload(s3, "team", "big")
    complete(s3, upload, *(s3.upload_part(**upload, PartNumber=number, Body=data) for number in (1, 2)))
    assert read(s3, "team", "big") == data * 2
    s3.copy_object(Bucket="team", Key="copy/big", CopySource={"Bucket": "team", "Key": "big"})
    s3.delete_object(Bucket="team", Key="big")
    assert all_keys(s3, "team", StartAfter="new") == ["new/deep/k", "note.txt"], "a folder sorts after its bare name"
    page = s3.list_objects_v2(Bucket="team", Delimiter="/")
    assert (keys(page), [each["Prefix"] for each in page["CommonPrefixes"]]) == (["note.txt"], ["copy/", "new/"])
    assert team("cat", "/new/deep/k").text == "by S3", "an object stored through S3 is visible as a file"


def test_a_folder_bucket_is_the_same_with_shared_folders(module_cluster, s3_owners, gateway, s3):
    def use(bucket, shared):
        module_cluster.admin("admin", "namespace", "create", bucket, "--owner", "user/ann")
        ann = s3_owners.ann.with_options("--namespace", bucket)
        for key in ("a/one", "a/b/two", "a-", "empty/", "z"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"" if key.endswith("/") else key.encode())
        assert all(ann("share", path, "bob") for path in shared)
        s3.put_object(Bucket=bucket, Key="a/b/", Body=b"")
        s3.put_object(Bucket=bucket, Key="a/b/new/three", Body=b"3", Metadata={"x": "1"})
        s3.put_object_tagging(Bucket=bucket, Key="a/one", Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
        s3.copy_object(Bucket=bucket, Key="a/b/copy", CopySource={"Bucket": bucket, "Key": "a/one"})
        upload = begin_upload(s3, bucket, "a/b/parts")
        complete(s3, upload, s3.upload_part(**upload, PartNumber=1, Body=b"part"))
        s3.rename_object(Bucket=bucket, Key="a/z", RenameSource=f"/{bucket}/z")
        s3.rename_object(Bucket=bucket, Key="a/b/2", RenameSource=f"/{bucket}/a/b/two")
        s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a/one"}, {"Key": "a/b/none"}]})
        page = s3.list_objects_v2(Bucket=bucket, Prefix="a/", Delimiter="/")
        listed = all_keys(s3, bucket, PaginationConfig={"PageSize": 2})
        return [
            [(key, read(s3, bucket, key)) for key in listed],
            (keys(page), page["CommonPrefixes"]),
            s3.head_object(Bucket=bucket, Key="a/b/new/three")["Metadata"],
            refusal(s3.put_object, Bucket=bucket, Key="a/b/2", Body=b"", IfNoneMatch="*"),
            refusal(s3.get_object, Bucket=bucket, Key="a/one"),
            s3.list_multipart_uploads(Bucket=bucket).get("Uploads"),
        ]

    plain = use("plain", [])
    assert len(plain[0]) == 7
    assert use("sharing", ["/a/b", "/a", "/empty"]) == plain


def test_a_bucket_policy_does_not_open_a_closed_folder(module_cluster, s3_owners, s3, other_s3):
    module_cluster.admin("admin", "namespace", "create", "office", "--owner", "user/ann")
    module_cluster.create_account("carl")
    ann = s3_owners.ann.with_options("--namespace", "office")
    for folder, options in (("open", []), ("pay", ["--only"])):
        s3.put_object(Bucket="office", Key=f"{folder}/file", Body=b"x")
        ann("share", f"/{folder}", "carl", *options)
    resources = ["arn:aws:s3:::office", "arn:aws:s3:::office/*"]
    statement = {"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::any:user/bob"}, "Action": "s3:*"}
    policy = {"Version": "2012-10-17", "Statement": [{**statement, "Resource": resources}]}
    s3.put_bucket_policy(Bucket="office", Policy=json.dumps(policy))
    other_s3.put_object(Bucket="office", Key="open/new", Body=b"y")
    assert 403 in refusal(other_s3.put_object, Bucket="office", Key="pay/new", Body=b"y")
    assert refusal(other_s3.get_object, Bucket="office", Key="pay/file")
    assert all_keys(other_s3, "office") == ["open/file", "open/new"]
    assert all_keys(s3, "office") == ["open/file", "open/new", "pay/file"]


def test_websites_are_served_under_their_own_domain(gateway, s3, bucket):
    def put_website(rule):
        site = {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "oops"}, "RoutingRules": [rule]}
        s3.put_bucket_website(Bucket=bucket, WebsiteConfiguration=site)

    rule = {"Condition": {"KeyPrefixEquals": "old/"}, "Redirect": {"ReplaceKeyPrefixWith": "new/"}}
    assert "InvalidRequest" in refusal(put_website, {**rule, "Redirect": {"Protocol": "ftp"}})
    put_website(rule)
    for key in ["index.html", "new/index.html", "oops"]:
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode(), ContentType="text/html", ACL="public-read")
    s3.put_object(Bucket=bucket, Key="private", Body=b"x")
    for path, expected in {
        "/": (200, b"index.html"),
        "/new/": (200, b"new/index.html"),
        "/new": (302, "/new/"),
        "/old/x": (301, "/new/x"),
        "/private": (403, b"oops"),
        "/none": (403, b"oops"),
    }.items():
        response = gateway.fetch(path, headers={"Host": f"{bucket}.web.test"})
        assert (response.status, response.headers["Location"] or response.body) == expected, path
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    deny["Condition"] = {"StringLike": {"aws:Referer": "https://other.test/*"}}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": deny}))
    for referer, status in [("https://own.test/", 200), ("https://other.test/", 403)]:
        assert gateway.fetch("/", headers={"Host": f"{bucket}.web.test", "Referer": referer}).status == status


def test_events_reach_the_webhook(module_cluster, gateway, s3, bucket, events):
    def subscribe(topic, bucket=bucket):
        configuration = {"TopicConfigurations": [topic]}
        s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration=configuration)

    topic = {"TopicArn": "arn:cloudsync:s3:::webhook", "Events": ["s3:ObjectCreated:*"]}
    me = s3.list_buckets()["Owner"]["ID"]
    subscribe(topic)
    s3.put_object(Bucket=bucket, Key="a b", Body=b"123")
    event = eventually(lambda: events and events.pop(0))
    stored = event["s3"]["object"]
    assert (event["eventName"], stored["key"], stored["size"]) == ("ObjectCreated:Put", "a+b", 3)
    assert (event["userIdentity"]["principalId"], event["requestParameters"]["sourceIPAddress"]) == (me, "127.0.0.1")
    assert event["responseElements"]["x-amz-request-id"]
    assert gateway.send_form(s3.generate_presigned_post(bucket, "form"), b"x").status == 204
    event = eventually(lambda: events and events.pop(0))
    assert (event["eventName"], event["userIdentity"]["principalId"]) == ("ObjectCreated:Post", me)
    for wrong in [{"TopicArn": "arn:aws:sns:us-east-1:1:x"}, {"Events": ["s3:ObjectTagging:*"]}]:
        assert "InvalidArgument" in refusal(subscribe, topic | wrong)
    module_cluster.admin("admin", "namespace", "create", "folders", "--owner", f"user/{me}")
    assert "NotImplemented" in refusal(subscribe, topic, "folders")


@pytest.mark.slow
def test_a_deleted_bucket_holds_up_no_expiry(module_cluster, s3):
    names, rule = (
        [f"expiring-{number}" for number in range(16)],
        {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}},
    )
    for name in names:
        s3.create_bucket(Bucket=name)
        s3.put_bucket_lifecycle_configuration(Bucket=name, LifecycleConfiguration={"Rules": [rule]})
    for name in names[:8]:
        module_cluster.admin("admin", "namespace", "delete", name, "--yes")
    for name in names[8:]:
        s3.put_object(Bucket=name, Key="k", Body=b"x")
    assert eventually(lambda: not any(s3.list_objects_v2(Bucket=name)["KeyCount"] for name in names[8:]))


def test_expiration_follows_lifecycle_rules(s3, bucket):
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    for key in ["logs/1", "kept"]:
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    assert eventually(lambda: all_keys(s3, bucket) == ["kept"])


def logging_to(target):
    return {"BucketLoggingStatus": {"LoggingEnabled": {"TargetBucket": target, "TargetPrefix": "log/"}}}


def test_logs_go_to_a_bucket_whose_policy_allows_it(gateway, s3, bucket):
    target = new_bucket(s3)
    assert "AccessDenied" in refusal(s3.put_bucket_logging, Bucket=bucket, **logging_to(target))
    allow = {
        "Effect": "Allow",
        "Principal": {"Service": "logging.s3.amazonaws.com"},
        "Action": "s3:PutObject",
        "Resource": f"arn:aws:s3:::{target}/log/*",
        "Condition": {"ArnLike": {"aws:SourceArn": f"arn:aws:s3:::{bucket}"}},
    }
    s3.put_bucket_policy(Bucket=target, Policy=json.dumps({"Statement": allow}))
    s3.put_bucket_logging(Bucket=bucket, **logging_to(target))
    assert s3.get_bucket_logging(Bucket=bucket)["LoggingEnabled"]["TargetBucket"] == target
    s3.put_object(Bucket=bucket, Key="a b", Body=b"123")
    assert "NoSuchKey" in refusal(s3.get_object, Bucket=bucket, Key="none")
    # s3s does not implement this operation, but its caller must still be logged.
    assert gateway.send("PUT", f"/{bucket}/c?renameObject=", {"x-amz-rename-source": "a%20b"}).status == 200
    assert gateway.send("PUT", f"/{bucket}/a%20b?renameObject=", {"x-amz-rename-source": "c"}).status == 200
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a b"}]})

    def complete_log():
        log = "".join(read(s3, target, key).decode() for key in all_keys(s3, target, Prefix="log/"))
        return "BATCH.DELETE.OBJECT a+b" in log and log

    log = eventually(complete_log)
    assert 'REST.PUT.OBJECT a%20b "PUT' in log
    assert "404 NoSuchKey" in log
    renames = [line.split(" ") for line in log.splitlines() if "renameObject" in line]
    assert [line[0] == line[5] for line in renames] == [True, True], "renames must be logged as the owner's"
    s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={})
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=bucket)


def test_logs_go_to_a_bucket_whose_acl_allows_it(s3, other_s3, bucket):
    target = new_bucket(s3, ACL="log-delivery-write")
    grants, group = s3.get_bucket_acl(Bucket=target)["Grants"], "http://acs.amazonaws.com/groups/s3/LogDelivery"
    assert {grant["Permission"] for grant in grants if grant["Grantee"].get("URI") == group} == {"WRITE", "READ_ACP"}
    assert "AccessDenied" in refusal(other_s3.put_object, Bucket=target, Key="k", Body=b"")
    assert "AccessDenied" in refusal(other_s3.put_bucket_logging, Bucket=new_bucket(other_s3), **logging_to(target))
    s3.put_bucket_logging(Bucket=bucket, **logging_to(target))
    assert eventually(lambda: s3.head_bucket(Bucket=bucket) and all_keys(s3, target, Prefix="log/"))
