"""The S3 gateway of `cloudsync up` with the AWS CLI, rclone, restic, s3cmd and curl."""

import hashlib
import os
import shutil

import pytest

from harness import ROOT, binary
from harness.s3 import announced_gateway, create_key
from harness.s3_programs import aws_cli, rclone_cli, restic_cli, s3cmd_cli
from harness.trees import write


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up("--s3", "127.0.0.1:0")
    return module_cluster.user("ann")


@pytest.fixture(scope="module")
def gateway(module_cluster, ann):
    return announced_gateway(module_cluster, ann)


@pytest.fixture
def tree(work):
    for number in range(1, 41):
        write(work / f"tree/a/file {number}", os.urandom(number * 700))
    write(work / "tree/a/b/large", os.urandom(12_000_000))


@pytest.fixture
def same(sandbox, tree):
    """Compares a directory with the tree."""
    return sandbox.program("diff", "-r", "tree")


def test_the_aws_cli_round_trips_a_tree(sandbox, work, gateway, ann, same):
    aws = aws_cli(sandbox, gateway)
    assert aws("s3", "mb", "s3://tree"), "aws: a bucket is created"
    assert aws("s3", "sync", "--quiet", "tree", "s3://tree/t"), "aws: a tree is uploaded"
    aws("s3", "sync", "--quiet", "s3://tree/t", "aws")
    assert same("aws"), "aws: the tree is downloaded intact"

    (work / "mounted").mkdir()
    files = ann.with_options("--namespace", "tree").within(work)
    commands = ["get --delete --allow-empty / aws", "ls /", "stat /t", "cat /t", "du /t", "find a", "history /t"]
    for command in [*commands, "trash list", "mount mounted"]:
        assert "tree is a bucket of objects" in files.refusal(*command.split()), f"{command} refuses an object bucket"
    assert same("aws"), "and the local copy is intact"


def test_rclone_round_trips_a_tree(sandbox, gateway, bucket, same):
    rclone, remote = rclone_cli(sandbox, gateway), f"cs:{bucket}/r"
    assert rclone("copy", "tree", remote), "rclone: a tree is uploaded"
    assert rclone("check", "tree", remote), "rclone: check finds no difference"
    rclone("copy", remote, "rclone")
    assert same("rclone"), "rclone: the tree is downloaded intact"
    rclone("purge", remote)
    assert rclone.attempt("lsf", remote).text == "", "rclone: purge leaves nothing"


def test_restic_backs_up_and_restores_a_tree(sandbox, gateway, same):
    restic = restic_cli(sandbox, gateway, "backup")
    restic("init")
    assert restic("backup", "tree"), "restic: backup"
    restic("check", "--read-data")
    restic("restore", "latest", "--target", "restic")
    assert same("restic/tree"), "restic: check, restore"


def test_s3cmd_round_trips_a_file(sandbox, work, gateway, bucket):
    s3cmd, file = s3cmd_cli(sandbox, gateway), write(work / "file 9", os.urandom(6300))
    s3cmd("put", file, f"s3://{bucket}/c")
    s3cmd("get", f"s3://{bucket}/c", "c")
    assert (work / "c").read_bytes() == file.read_bytes(), "s3cmd: put, get"


@pytest.mark.slow
def test_a_key_is_printed_listed_and_expired(sandbox, gateway, ann, bucket):
    printed = ann("key", "create", "shell").text
    exported = sandbox.run("sh", "-e", stdin=f"{printed}\nprintenv AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY")
    assert len(exported.text.split()) == 2, "the printed key can be evaluated by a shell"
    key = create_key(ann, "passing")
    assert "passing" in ann("key", "list"), "a key is listed"
    (listed,) = (each for each in ann.json("key", "list") if each["name"] == "passing")
    ann("key", "expire", listed["device"])
    aws = aws_cli(sandbox, gateway.with_key(key))
    assert "AccessDenied" in aws.refusal("s3", "ls", f"s3://{bucket}"), "an expired key is denied"


@pytest.mark.slow
def test_the_commands_in_the_manual_work_line_by_line(cluster, sandbox, work):
    cluster.up("--s3", "127.0.0.1:0")
    after_mark = (ROOT / "docs/guide/s3.md").read_text().partition("<!-- s3 -->")[2]
    lines = after_mark.partition("```sh\n")[2].partition("```")[0]
    assert "http://127.0.0.1:7480" in lines
    write(work / "manual.sh", lines.replace("http://127.0.0.1:7480", cluster.announced(r"(http://[0-9.]+:[0-9]+)")))
    shutil.copy(ROOT / "README.md", work)
    shutil.copytree(ROOT / "docs", work / "docs")
    path = f"{binary().parent}:{os.environ['PATH']}"
    shell = sandbox.program("bash").with_env(PATH=path, HOME=work, CLOUDSYNC_CREDENTIALS=cluster.credentials)
    assert shell("-euxo", "pipefail", "manual.sh"), "the commands in the manual work line by line"


@pytest.mark.slow
def test_a_quota_refuses_a_body_before_it_is_sent(module_cluster, sandbox, work, gateway):
    quinn = module_cluster.user("quinn", "--quota", "3MB")
    assert quinn, "a user with a small quota signs in"
    key = create_key(quinn)
    s3api = aws_cli(sandbox, gateway.with_key(key)).with_options("s3api")
    curl = (
        sandbox.program("curl", "-s", "-o", "answer", "-w", "%{http_code} %{size_upload}")
        .with_options("--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{key.access_key}:{key.secret_key}")
        .with_options("-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
        .with_options("-H", "Expect: 100-continue", "--expect100-timeout", 60)
    )

    def put(size, path):
        """The status, and how many bytes were sent."""
        return curl("-T", write(work / "body", os.urandom(size)), f"{gateway.url}/{path}").text

    def begin(bucket):
        return s3api("create-multipart-upload", "--bucket", bucket, "--key", "key").json()

    def part(upload, number, size):
        return put(size, f"{upload['Bucket']}/key?partNumber={number}&uploadId={upload['UploadId']}")

    def complete_with_last_part(upload):
        parts = f"Parts=[{{PartNumber=1,ETag={hashlib.md5((work / 'body').read_bytes()).hexdigest()}}}]"
        target = ("--bucket", upload["Bucket"], "--key", "key", "--upload-id", upload["UploadId"])
        return s3api("complete-multipart-upload", *target, "--multipart-upload", parts)

    assert put(0, "small") == "200 0", "the user creates a bucket"
    assert put(2_000_000, "small/key") == "200 2000000", "an object within the quota is stored"
    assert put(2_500_000, "small/key") == "200 2500000", "an overwrite within the quota is stored"
    assert put(20_000_000, "small/key") == "409 0", "an object over the quota is refused before its body is sent"
    upload = begin("small")
    assert upload, "a multipart upload starts"
    assert part(upload, 1, 300_000) == "200 300000", "a part within the quota is stored"
    assert part(upload, 2, 300_000) == "409 0", "a part over the quota is refused before its body is sent"
    assert part(upload, 1, 400_000) == "200 400000", "the first part can be replaced"
    assert complete_with_last_part(upload), "completion counts the replaced object as freed"

    module_cluster.admin("admin", "namespace", "create", "papers", "--owner", "user/quinn")
    upload = begin("papers")
    assert part(upload, 1, 2_000_000) == "200 2000000"
    assert complete_with_last_part(upload), "multipart uploads to a folder bucket are not counted twice"
