"""The archive in a directory and in another cluster's bucket, and restores after the site is lost (I-CUT)."""

import json
import os
import re
import shutil
import signal

import pytest

from harness import ROOT, Cluster, Sandbox, binary, eventually
from harness.archives import ARCHIVE, archived, burn, is_refilled
from harness.damage import flip
from harness.devices import Device
from harness.network import free_port
from harness.plaintext import PlaintextSearch
from harness.ransomware import contents, write_documents
from harness.s3 import announced_gateway, new_bucket
from harness.trees import write, write_random

BUCKET = "s3://offsite/cluster-1"


@pytest.fixture
def offsite(cluster):
    """Another cluster, whose bucket has Object Lock. The first one's programs get the variables for it."""
    sandbox = Sandbox(cluster.work / "offsite")
    sandbox.directory.mkdir(exist_ok=True)
    cluster.sandbox.cleanup.callback(sandbox.close)
    other = Cluster(sandbox)
    other.up("--no-search")
    gateway = announced_gateway(other, other.user("keeper"))
    s3, rule = gateway.client(), {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
    s3.create_bucket(Bucket="offsite", ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(
        Bucket="offsite", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule}
    )
    key = gateway.key
    variables = {
        "AWS_ENDPOINT_URL": gateway.url,
        "AWS_ACCESS_KEY_ID": key.access_key,
        "AWS_SECRET_ACCESS_KEY": key.secret_key,
    }
    return other, variables


def test_the_runbook_rebuilds_a_lost_site_from_a_bucket(cluster, offsite, work):
    _, variables = offsite
    cluster.up("--no-search")
    write_documents(work / "files", 20)
    write_random(work / "files/large", 3_000_000)
    cluster.admin.with_env(**variables)("admin", "archive", "set", BUCKET)
    ann = cluster.user("ann")
    ann("put", "files", "/files")
    archived(cluster)
    burn(cluster)

    disks = [f"disk{number}" for number in range(6)]
    settings = {"data": "data", "native": cluster.listen, "control": f"127.0.0.1:{free_port()}", "disks": disks}
    (work / "node.toml").write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
    manual = (ROOT / "docs/operations/archive.md").read_text()
    runbook = re.search(r"<!-- runbook -->\n```sh\n(.*?)```", manual, re.DOTALL)[1]
    shell = cluster.sandbox.program("bash", "-ec").with_env(PATH=f"{binary().parent}:{os.environ['PATH']}", **variables)
    operator = shell.spawn(runbook + "echo the runbook has ended; wait")
    operator.wait_for("the runbook has ended")
    ann("get", "/files", "back")
    assert contents(work / "back") == contents(work / "files"), "a user who is still signed in has all files"
    cluster.credentials = work / "admin.cred"
    assert cluster.wait_for("archive status", is_refilled)["place"] == BUCKET


def test_any_second_is_restored_and_sync_loses_no_file(cluster, work):
    cluster.up("--no-search")
    cluster.create_account("ann")
    laptop = Device.join(cluster, "ann", "laptop")
    write(laptop.folder / "early", os.urandom(200_000))
    laptop.once()
    early = contents(laptop.folder)
    cluster.admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    for name in ("early", "late"):
        write_random(laptop.folder / name, 200_000)
    laptop.once()
    late = contents(laptop.folder)
    archived(cluster)
    burn(cluster)
    assert PlaintextSearch({str(name): data for name, data in late.items()}).runs_in(work / "archive") == []

    offline = cluster.cloudsync.with_options("--namespace", "~ann", "admin", "archive")
    offline("get", *ARCHIVE, "/box", "then", "--to", second)
    offline("get", *ARCHIVE, "/box", "now")
    assert (contents(work / "then"), contents(work / "now")) == (early, late), "files are read without a cluster"
    assert "left as it is" in offline.refusal("get", *ARCHIVE, "/box", "then"), "no file is replaced"
    assert "that far back" in offline.refusal("get", *ARCHIVE, "/", "none", "--ago", "1d")
    (work / "wrong.key").write_text("ab" * 32)
    assert "not the unlock key" in offline.refusal("restore", "archive", "--key", "wrong.key", "--data", "data")

    restore = offline.with_options("restore", *ARCHIVE, "--data", "data", "--to", second)
    interrupted = restore.spawn()
    eventually(lambda: (cluster.data / "LOCK").exists(), longest_pause=0.002)
    interrupted.stop(signal.SIGKILL)
    assert restore.attempt().code in (0, 4), "a restore that was killed is run again, unless it had finished"
    assert restore.attempt().code == 4, "it never replaces a node"
    cluster.up("--no-search")
    laptop.cloudsync("get", "/box", "restored")
    assert contents(work / "restored") == early
    laptop.sync.attempt("--once", laptop.folder, "/box")
    assert contents(laptop.folder) == late, "the device keeps what the cluster has lost"


@pytest.mark.slow
def test_starts_without_a_small_file_of_the_metadata_store_destroy_nothing(cluster):
    """After a restore, the log is too short to rebuild the store from."""
    cluster.up("--no-search")
    cluster.admin("put", "-", "/note", stdin="kept")
    cluster.admin("admin", "archive", "set", "archive")
    archived(cluster)
    burn(cluster)
    cluster.cloudsync("admin", "archive", "restore", *ARCHIVE, "--data", "data")
    cluster.up("--no-search")
    cluster.stop()
    (current,) = cluster.data.glob("meta/*/state*/CURRENT")
    aside = current.rename(cluster.work / "CURRENT")
    before = contents(current.parent)
    for _ in range(3):
        assert cluster.cloudsync.spawn("up", "--data", cluster.data, "--listen", cluster.listen).wait() != 0
        assert contents(current.parent) == before
    aside.rename(current)
    cluster.up("--no-search")
    assert cluster.admin("cat", "/note").text == "kept"


def test_files_are_recovered_into_the_running_cluster(cluster, work):
    cluster.up("--no-search")
    ann, admin = cluster.user("ann"), cluster.admin
    cluster.create_account("bob")
    s3 = announced_gateway(cluster, ann).client()
    bucket, part = new_bucket(s3), os.urandom(9_000_000)
    write_documents(work / "files/team", 3)
    write(work / "files/large", part)
    s3.upload_file(str(work / "files/large"), bucket, "in/parts")
    ann("put", "files", "/files")
    ann("share", "/files/team", "bob")
    admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    ann("rm", "-r", "/files")
    done = admin.json("--namespace", "~ann", "admin", "archive", "recover", "/files", "--to", second)
    ann("get", done["folder"], "back")
    assert contents(work / "back") == contents(work / "files"), "with the folder that was shared"
    admin("admin", "user", "quota", "ann", "20MB")
    assert "quota" in admin.refusal("--namespace", "~ann", "admin", "archive", "recover", "/", "--to", second)
    assert "future" in admin.refusal("--namespace", "~ann", "admin", "archive", "recover", "/", "--to", second + 3600)
    assert ann.refusal("admin", "archive", "recover", "--ago", "1s"), "only administrators recover"
    key = ("--key", cluster.data / "keys/cluster.key")
    admin("--namespace", bucket, "admin", "archive", "get", "archive", *key, "/", "objects")
    assert (work / "objects/in/parts").read_bytes() == part, "a bucket is read out"


def test_drills_are_published_and_name_damage(cluster, work):
    cluster.up("--no-search")
    archive = cluster.admin.with_options("admin", "archive")
    cluster.admin("put", write_random(work / "file", 50_000), "/file")
    archive("set", "archive")
    drill = archive.json("drill")
    files = sum(namespace["files"] for namespace in cluster.admin.json("admin", "namespace", "list"))
    assert (drill["passed"], drill["files"], drill["digests"]) == (True, files, 5)
    assert drill in archive.json("report")
    metrics = cluster.sandbox.run("curl", "-s", f"http://127.0.0.1:{cluster.port + 2}/metrics").text
    assert f"cloudsync_drill_rto_milliseconds {drill['rto_ms']}\n" in metrics

    first = work / "archive/log/000000000/001"
    flip(first)
    failed = archive.attempt("drill")
    assert (failed.code, "log/000000000/001" in failed) == (3, True)
    cluster.wait_for_problem("log/000000000/001")
    burn(cluster)
    assert cluster.cloudsync.attempt("admin", "archive", "verify", *ARCHIVE).code == 3


@pytest.mark.slow
def test_an_outage_of_the_bucket_blocks_no_write(cluster, offsite, work):
    other, variables = offsite
    cluster.up("--no-search")
    admin = cluster.admin.with_env(**variables)
    assert "NoSuchBucket" in admin.refusal("admin", "archive", "set", "s3://missing")
    assert admin.with_env(AWS_SECRET_ACCESS_KEY="wrong").refusal("admin", "archive", "set", BUCKET)
    admin("admin", "archive", "set", BUCKET)
    assert "choose another location" in other.admin.with_env(**variables).refusal("admin", "archive", "set", BUCKET)
    other.stop()
    admin("put", write_random(work / "file", 5_000_000), "/file")
    cluster.wait_for_problem("the archive is not working")
    other.up("--no-search")
    archived(cluster)
    assert admin.json("admin", "archive", "drill", "--full")["passed"]
    cluster.wait_until_healthy()


@pytest.mark.slow
def test_several_nodes_archive_through_failover_and_are_rebuilt(cluster, work):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    cluster.wait_for_voters()
    cluster.admin("admin", "archive", "set", "archive")
    leader = nodes.leader()
    nodes.kill(leader)
    nodes.start(leader)
    write(work / "files/large", os.urandom(20_000_000))
    cluster.admin("put", "files", "/files")
    archived(cluster)
    shutil.copy(nodes.data(1) / "keys/cluster.key", work)
    nodes.kill(1, 2, 3)

    def configure(number):
        port = free_port()
        lines = [f'data = "new{number}"', f'disks = ["new{number}-disk"]', f'zone = "zone{number}"']
        lines += [f'native = "127.0.0.1:{port}"', f'control = "127.0.0.1:{port + 1}"', "[cluster]", 'profile = "2+1"']
        (work / f"new{number}.toml").write_text("\n".join(lines))
        return "--config", f"new{number}.toml"

    cloudsync, first = cluster.cloudsync, configure(1)
    cloudsync("admin", "archive", "restore", *ARCHIVE, *first)
    cloudsync.spawn("node", *first).wait_for("node is up")
    cluster.credentials = work / "new1/admin.cred"
    for number in (2, 3):
        config = configure(number)
        cloudsync("join", *config, "--token", cluster.admin.json("admin", "token", "create", "--role", "meta")["token"])
        cloudsync.spawn("node", *config).wait_for("node is up")
    cluster.wait_for("archive status", is_refilled)
    cluster.wait_until_healed()
    cluster.admin("admin", "archive", "off", "--yes")
    cluster.admin("get", "/files", "back")
    assert contents(work / "back") == contents(work / "files")


@pytest.mark.slow
def test_backups_that_go_to_the_archive_are_its_daily_copies(cluster, work):
    cluster.up("--no-search")
    cluster.admin("admin", "archive", "set", "archive")
    archived(cluster)
    cluster.stop()
    settings = ("[gc]", f'backups = "{work / "archive"}"', "period = 5")
    cluster.serve(*settings)
    write(work / "files/large", os.urandom(3_000_000))
    cluster.admin("put", "files", "/files")
    archived(cluster)
    names = {backup["name"] for backup in cluster.wait_for("backup list", lambda backups: len(backups) > 2)}
    assert names <= {base.name for base in (work / "archive/base").iterdir()}
    assert "is an archive" in cluster.cloudsync.refusal("admin", "backup", "verify", "archive")
    folders = set((work / "archive").iterdir())
    cluster.admin("admin", "archive", "off", "--yes")
    eventually(lambda: max(backup.name for backup in (cluster.data / "backups").iterdir()) > max(names))
    assert set((work / "archive").iterdir()) == folders, "nothing unencrypted is put there"
    cluster.stop()
    shutil.rmtree(cluster.data / "meta")
    restored = cluster.cloudsync("admin", "backup", "restore", "archive", "--config", "node.toml")
    assert "was turned off" in restored.output
    cluster.serve(*settings)
    cluster.admin("get", "/files", "back")
    assert contents(work / "back") == contents(work / "files")


@pytest.mark.slow
def test_the_audit_log_of_a_past_point_is_read_without_a_cluster(cluster):
    cluster.up("--no-search")
    cluster.admin("admin", "archive", "set", "archive")
    cluster.create_account("ann")
    second, then = archived(cluster), cluster.admin.json("admin", "audit")
    cluster.create_account("bob")
    archived(cluster)
    last = cluster.admin.json("admin", "audit")
    burn(cluster)
    assert len(last) > len(then) > 0
    assert cluster.cloudsync.json("admin", "archive", "audit", *ARCHIVE, "--to", f"@{second}") == then
    assert cluster.cloudsync.json("admin", "archive", "audit", *ARCHIVE) == last
