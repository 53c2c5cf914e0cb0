"""Real S3 clients by domain name, with 1,000 files and a 200 MB multipart upload each way.

FILES and LARGE_MB set these sizes. Root defines the host names in a mount namespace.
"""

import os
import signal
from pathlib import Path

import pytest

from harness import ROOT, environments, eventually
from harness.network import machine_network
from harness.programs import CACHE
from harness.s3_fixtures import DOMAIN
from harness.s3_programs import aws_cli, rclone_cli, restic_cli, s3cmd_cli, with_gateway
from harness.trees import write, write_random

pytestmark = [
    pytest.mark.acceptance,
    pytest.mark.root,
    pytest.mark.parametrize("gateway", ["http", "https"], indirect=True),
]

FILES = int(os.environ.get("FILES", "1000"))
LARGE_SIZE = int(os.environ.get("LARGE_MB", "200")) * 1_000_000


@pytest.fixture(autouse=True)
def files(work):
    for number in range(1, FILES + 1):
        write(work / f"tree/{number % 20}/file {number}", os.urandom(number % 97 * 211))
    write_random(work / "large", LARGE_SIZE)


@pytest.fixture
def name():
    """A name for the bucket that the client creates."""
    return f"case-{os.urandom(8).hex()}"


@pytest.fixture
def inside(sandbox, work, name):
    """Moves a program into a mount namespace where the gateway and the bucket have host names."""
    pid = sandbox.program("unshare", "--mount", "--propagation", "private", "sleep", "infinity").spawn().pid
    # By then, mounts no longer propagate to ours.
    eventually(lambda: Path(f"/proc/{pid}/comm").read_text() == "sleep\n")

    def inside(program):
        return program.under("nsenter", "--mount", "--target", pid, "env", "--chdir", work)

    hosts = write(work / "hosts", f"127.0.0.1 localhost {DOMAIN} {name}.{DOMAIN}\n")
    inside(sandbox.program("mount"))("--bind", hosts, "/etc/hosts")
    return inside


@pytest.fixture
def run(sandbox, inside):
    """Runs a command there."""
    return inside(sandbox.program())


@pytest.mark.parametrize("version", ["new", pytest.param("old", marks=pytest.mark.environment("old-aws"))])
def test_the_aws_cli_round_trips_files(sandbox, gateway, inside, run, name, version):
    aws = inside(aws_cli(sandbox, gateway, environments.program("old-aws", "aws") if version == "old" else None))
    aws("s3", "mb", f"s3://{name}")
    aws("s3", "sync", "--quiet", "tree", f"s3://{name}/t")
    aws("s3", "sync", "--quiet", f"s3://{name}/t", "back")
    assert run("diff", "-r", "tree", "back"), "files round-trip"
    aws("s3", "cp", "--quiet", "large", f"s3://{name}/l")
    aws("s3", "cp", "--quiet", f"s3://{name}/l", "l")
    assert run("cmp", "large", "l"), "a 200 MB file round-trips"
    with_gateway(run, gateway)("curl", "-sSf", aws("s3", "presign", f"s3://{name}/l").text.strip(), "-o", "presigned")
    assert run("cmp", "large", "presigned"), "a presigned URL works"


def test_rclone_round_trips_files(sandbox, gateway, inside, run, name):
    rclone = inside(rclone_cli(sandbox, gateway))
    rclone("copy", "tree", f"cs:{name}/t")
    rclone("check", "tree", f"cs:{name}/t")
    rclone("copy", f"cs:{name}/t", "back")
    assert run("diff", "-r", "tree", "back"), "files round-trip"
    rclone("copyto", "large", f"cs:{name}/l")
    rclone("copyto", f"cs:{name}/l", "l")
    assert run("cmp", "large", "l"), "a 200 MB file round-trips"


def test_s3cmd_resumes_and_aborts_uploads(sandbox, work, gateway, s3, inside, run, name):
    s3cmd = inside(s3cmd_cli(sandbox, gateway)).with_options("--multipart-chunk-size-mb=10")

    def uploads():
        return [upload["UploadId"] for upload in s3.list_multipart_uploads(Bucket=name).get("Uploads", [])]

    def interrupt_upload(key):
        """Kills an upload after two parts, and returns its id."""
        sender = s3cmd.spawn("--limit-rate=20m", "put", "large", f"s3://{name}/{key}")
        (upload,) = eventually(uploads)
        eventually(lambda: len(s3.list_parts(Bucket=name, Key=key, UploadId=upload).get("Parts", [])) >= 2)
        assert sender.stop(signal.SIGKILL) == 137
        return upload

    s3cmd("mb", f"s3://{name}")
    s3cmd("sync", "tree/", f"s3://{name}/t/")
    (work / "back").mkdir()
    s3cmd("sync", f"s3://{name}/t/", "back/")
    assert run("diff", "-r", "tree", "back"), "files round-trip"

    upload = interrupt_upload("l")
    assert upload, "a 200 MB upload is interrupted"
    assert s3cmd("--continue-put", f"--upload-id={upload}", "put", "large", f"s3://{name}/l"), "the upload resumes"
    s3cmd("get", f"s3://{name}/l", "l")
    assert run("cmp", "large", "l"), "the object is intact"
    upload = interrupt_upload("m")
    assert upload, "another upload is interrupted"
    assert s3cmd("abortmp", f"s3://{name}/m", upload), "the upload is aborted"
    assert (uploads(), s3cmd("ls", f"s3://{name}/m").text) == ([], ""), "the aborted upload leaves nothing"


def test_restic_prunes_and_restores_backups(sandbox, gateway, inside, run, name):
    restic = inside(restic_cli(sandbox, gateway, name))
    restic("init")
    restic("backup", "tree", "large")
    assert restic("backup", "tree"), "two backups are made"
    assert restic("forget", "--keep-last", 1, "--group-by", "", "--prune"), "one backup is forgotten and pruned"
    restic("check", "--read-data")
    restic("restore", "latest", "--target", "restored")
    assert run("diff", "-r", "tree", "restored/tree"), "check, restore"


def test_s3fs_mounts_a_bucket(work, gateway, s3, run, name):
    key = write(work / "s3fs.key", f"{gateway.key.access_key}:{gateway.key.secret_key}\n", mode=0o600)
    options = f"url={gateway.url},endpoint=us-east-1,passwd_file={key}"
    if gateway.style == "path":
        options += ",use_path_request_style"

    def mount():
        s3fs = with_gateway(run, gateway).spawn("s3fs", name, "mounted", "-f", "-o", options)
        eventually(lambda: not s3fs.is_running or run.attempt("mountpoint", "mounted"))
        assert s3fs.is_running, s3fs.output
        return s3fs

    s3.create_bucket(Bucket=name)
    (work / "mounted").mkdir()
    s3fs = mount()
    assert s3fs, "the bucket is mounted"
    run("cp", "-r", "tree", "large", "mounted")
    run("umount", "mounted")
    assert s3fs.wait() == 0, "files and 200 MB are copied there"
    mount()
    assert run("diff", "-r", "tree", "mounted/tree"), "the files survive a remount"
    assert run("cmp", "large", "mounted/large")
    run("mv", "mounted/large", "mounted/tree/0/l")
    assert run("cmp", "large", "mounted/tree/0/l")
    run("rm", "-r", "mounted/tree")
    assert run("ls", "mounted").text == "", "files are renamed and removed"
    run("umount", "mounted")


def test_the_object_store_crate_works(gateway, s3, sandbox, run, name):
    manifest = ROOT / "tests/e2e/object-store/Cargo.toml"
    test = ("cargo", "test", "--quiet", "--locked", "--manifest-path", manifest, "--target-dir", CACHE / "object-store")
    with machine_network():
        sandbox.run(*test, "--no-run")
    s3.create_bucket(Bucket=name)
    is_virtual = gateway.style == "virtual"
    cargo = with_gateway(run, gateway).with_env(
        AWS_ALLOW_HTTP="true",
        AWS_VIRTUAL_HOSTED_STYLE_REQUEST=str(is_virtual).lower(),
        # In virtual-host style, the endpoint must include the bucket.
        AWS_ENDPOINT_URL=gateway.bucket_url(name) if is_virtual else gateway.url,
        BUCKET=name,
    )
    assert "1 passed" in cargo(*test), "the object_store crate works"
