"""The archive in stores other than our own: their fences, locks and listings, and the way to them."""

import json
import os
import re
import shutil
import signal
from datetime import timedelta

import pytest

from harness import ROOT, Cluster, binary, eventually
from harness.archives import archived, burn, is_refilled
from harness.baseline import random_files
from harness.certificates import issue_certificate
from harness.connect_proxy import ConnectProxy
from harness.file_systems import FileSystem
from harness.network import free_port
from harness.outside_buckets import BUCKET, Backblaze, Google, Lagging, StandIn, StrictGoogle, access_to, start_minio
from harness.ransomware import contents, write_documents
from harness.s3 import all_keys
from harness.trees import write_random

pytestmark = pytest.mark.slow

PLACE = f"s3://{BUCKET}/cluster-1"
KEY = ("--key", "cluster.key")


def start_archiving(cluster, variables, place=PLACE):
    """Returns the owner of the files that the archive then has."""
    cluster.up("--no-search")
    write_documents(cluster.work / "files", 10)
    write_random(cluster.work / "files/large", 3_000_000)
    ann = cluster.user("ann")
    ann("put", "files", "/files")
    cluster.admin.with_env(**variables)("admin", "archive", "set", place)
    archived(cluster)
    return ann


def offline(cluster, variables):
    return cluster.cloudsync.with_env(**variables).with_options("admin", "archive")


def restored_files(cluster, variables, ann):
    offline(cluster, variables)("restore", PLACE, *KEY, "--data", "data", "--read-only")
    cluster.up("--no-search")
    ann("get", "/files", "back")
    return contents(cluster.work / "back")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("kind", [pytest.param("MinIO", marks=pytest.mark.root), Backblaze, Google, StrictGoogle])
def test_the_runbook_works_word_for_word(cluster, sandbox, work, kind):
    variables = access_to(start_minio(sandbox).url) if kind == "MinIO" else kind(sandbox).variables
    ann = start_archiving(cluster, variables)
    burn(cluster)

    disks = [f"disk{number}" for number in range(6)]
    settings = {"data": "data", "native": cluster.listen, "control": f"127.0.0.1:{free_port()}", "disks": disks}
    (work / "node.toml").write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
    manual = (ROOT / "docs/operations/archive.md").read_text()
    runbook = re.search(r"<!-- runbook -->\n```sh\n(.*?)```", manual, re.DOTALL)[1]
    shell = sandbox.program("bash", "-ec").with_env(PATH=f"{binary().parent}:{os.environ['PATH']}", **variables)
    shell.spawn(runbook + "echo the runbook has ended; wait").wait_for("the runbook has ended")
    ann("get", "/files", "back")
    assert contents(work / "back") == contents(work / "files")
    cluster.credentials = work / "admin.cred"
    assert cluster.wait_for("archive status", is_refilled)["place"] == PLACE


@pytest.mark.sampled(1)
@pytest.mark.parametrize("kind", [Backblaze, Google, StandIn])
def test_a_paused_cluster_cannot_overwrite_its_successor(cluster, sandbox, work, kind):
    store = kind(sandbox)
    start_archiving(cluster, store.variables)
    shutil.copy(cluster.data / "keys/cluster.key", work)
    cluster.server.send(signal.SIGSTOP)

    successor = Cluster(sandbox)
    successor.data, successor.credentials = work / "new", work / "new/admin.cred"
    offline(cluster, store.variables)("restore", PLACE, *KEY, "--data", successor.data)
    successor.up("--no-search")
    archived(successor)

    cluster.server.send(signal.SIGCONT)
    cluster.admin("put", "-", "/late", stdin="of the old cluster")
    cluster.wait_for_status(lambda status: store.overwritten() or "taken it over" in str(status["problems"]))
    assert store.overwritten() == []
    assert successor.admin.json("admin", "archive", "drill", "--full")["passed"]


def test_a_store_without_any_fence_is_refused(cluster, sandbox):
    cluster.up("--no-search")
    admin = cluster.admin.with_env(**Lagging(sandbox).variables)
    assert "cannot keep two writers apart" in admin.refusal("admin", "archive", "set", PLACE)
    assert cluster.report("archive", "status")["place"] is None


@pytest.mark.root
def test_a_directory_needs_no_hard_links(cluster, sandbox):
    place = FileSystem(sandbox, "exfat").path / "archive"
    start_archiving(cluster, {}, place)
    assert (place / ".claims").is_dir()
    assert cluster.admin.json("admin", "archive", "drill", "--full")["passed"]


@pytest.mark.root
def is_extended(s3, key):
    head = s3.head_object(Bucket=BUCKET, Key=key)
    return head["ObjectLockRetainUntilDate"] - head["LastModified"] > timedelta(hours=36)


def lasting_keys(s3):
    return [key for key in all_keys(s3, BUCKET) if key.split("/")[1] in ("archive", "base", "content")]


def test_other_nodes_than_the_root_leader_extend_locks(cluster, sandbox, work):
    minio = start_minio(sandbox)
    s3 = minio.client()
    cluster.up_nodes("--nodes", 3, "--profile", "2+1")
    cluster.wait_until_healed()
    random_files(work / "files", [8000] * 40)
    cluster.admin("put", "files", "/files")
    cluster.admin.with_env(**access_to(minio.url))("admin", "archive", "set", PLACE)
    archived(cluster)
    lasting = lasting_keys(s3)
    assert len(lasting) > 40
    assert eventually(lambda: all(is_extended(s3, key) for key in lasting))
    assert all("do this one's work" not in cluster.nodes.log(node) for node in (1, 2, 3))


def test_locks_are_extended_and_outlast_an_overwrite(cluster, sandbox, work):
    minio = start_minio(sandbox)
    s3, variables = minio.client(), access_to(minio.url)
    ann = start_archiving(cluster, variables)
    lasting = lasting_keys(s3)
    assert eventually(lambda: all(is_extended(s3, key) for key in lasting))
    burn(cluster)
    for key in all_keys(s3, BUCKET):
        s3.put_object(Bucket=BUCKET, Key=key, Body=os.urandom(100))
    assert restored_files(cluster, variables, ann) == contents(work / "files")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("kind", [Backblaze, Google])
def test_a_restore_reads_past_many_overwrites_and_writes_nothing(cluster, sandbox, work, kind):
    store = kind(sandbox)
    ann = start_archiving(cluster, store.variables)
    burn(cluster)
    for key in [*store.live()] * 12:
        store.add(key, os.urandom(100))
    store.requests.clear()
    assert restored_files(cluster, store.variables, ann) == contents(work / "files")
    assert set(store.requests) <= {"GET", "HEAD"}


def test_a_key_that_cannot_keep_locks_is_reported(cluster, sandbox):
    store = Backblaze(sandbox)
    store.is_locked = True
    cluster.up("--no-search")
    said = cluster.admin.with_env(**store.variables).attempt("admin", "archive", "set", PLACE)
    permission = "s3:GetBucketObjectLockConfiguration"
    assert permission in said or cluster.wait_for_problem(permission)


def test_a_full_bucket_says_so(cluster, sandbox):
    store = Backblaze(sandbox)
    ann = start_archiving(cluster, store.variables)
    store.is_full = True
    ann("put", "-", "/note", stdin="waits")
    assert "the bucket is full" in str(cluster.wait_for_problem("storage cap")["problems"])
    store.is_full = False
    archived(cluster)


def test_backups_are_listed_in_googles_namespace(cluster, sandbox):
    cluster.up("--no-search")
    backup = cluster.admin.with_env(**Google(sandbox).variables).with_options("admin", "backup")
    place = f"s3://{BUCKET}/R&D + more"
    backup("create", place)
    assert "is intact" in backup("verify", place)


@pytest.mark.root
def test_a_bucket_is_reached_through_a_proxy(cluster, sandbox):
    """Only the proxy knows the name."""
    certificate = issue_certificate(sandbox, "bucket.test")
    proxy = ConnectProxy(sandbox, Google(sandbox, certificate).port)
    variables = access_to("https://bucket.test") | {"AWS_CA_BUNDLE": certificate.authority}
    cluster.cloudsync = cluster.cloudsync.with_env(HTTPS_PROXY=proxy.url)
    ann = start_archiving(cluster, variables)
    assert "web.hook_networks" in ann.refusal("webhook", "create", proxy.url.replace("http:", "https:"))
    burn(cluster)
    offline(cluster, variables)("points", PLACE, *KEY)
    assert set(proxy.targets) == {"bucket.test:443"}


def test_connections_are_used_again(cluster, sandbox, work):
    store = StandIn(sandbox)
    (work / "files").mkdir()
    for number in range(60):
        write_random(work / f"files/random-{number}", 50_000)
    start_archiving(cluster, store.variables)
    assert store.connection_count < store.requests.total() / 3
