"""Backups of metadata, and restores after all of it is lost. FILES sets the size of the acceptance run."""

import os
import shutil

import pytest

from harness import ROOT, eventually
from harness.baseline import Baseline, reads_back
from harness.damage import flip
from harness.network import free_port
from harness.trees import write

HEAL_SECONDS = 300
SIZES = [
    pytest.param(2000, marks=pytest.mark.slow, id="small"),
    pytest.param(
        int(os.environ.get("FILES", "1000000")), marks=[pytest.mark.acceptance, pytest.mark.timeout(7200)], id="large"
    ),
]


@pytest.fixture
def baseline(cluster):
    cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    assert cluster.wait_for_voters(), "all three become voters"
    return Baseline(cluster)


def newest_backup(cluster):
    return max(backup["name"] for backup in cluster.admin.json("admin", "backup", "list", "backups"))


def restore(cluster, node, *options, source=("backups",)):
    return cluster.admin.attempt(
        "admin", "backup", "restore", *source, "--config", cluster.nodes.config(node), *options
    )


def lose_metadata(nodes, *numbers):
    for number in numbers:
        shutil.rmtree(nodes.data(number) / "meta")


def contents(cluster):
    """A restore adds rows to every partition, so their digests change. The trees' positions and contents do not."""
    trees = [partition for partition in cluster.status()["partitions"] if partition["kind"] == "tree"]
    return {
        "positions": [max(replica["applied"] for replica in tree["replicas"]) for tree in trees],
        "listing": hash(cluster.admin("-o", "json", "ls", "-R", "/").stdout),
        "namespaces": cluster.admin.json("admin", "namespace", "list"),
    }


def heals(cluster):
    cluster.nodes.dev("up")
    return cluster.wait_until_healed(HEAL_SECONDS)


@pytest.mark.parametrize("files", SIZES)
def test_a_backup_restores_all_metadata(cluster, baseline, work, files):
    admin, nodes, tree = cluster.admin, cluster.nodes, work / "tree"
    for number in range(files):
        write(tree / f"{number // 1000}/{number}", f"file {number}")
    assert admin("put", tree, "/tree"), f"{files} files are stored"
    admin("put", baseline.files, "/more")
    assert admin("rm", "/more/29"), "some files are removed or changed"
    admin("put", ROOT / "README.md", "/more/5")
    with baseline.load("backup"):
        assert admin.json("admin", "backup", "create", "backups"), "a backup is made and verified"
    # A backup is audited after its snapshot, so it lacks its own entries.
    before = contents(cluster)
    assert admin("admin", "backup", "create", "backups"), "a second backup is made while the cluster is idle"
    assert len(admin("admin", "backup", "list", "backups").text.splitlines()) == 3, "both are listed"
    check_damaged_backups(cluster)

    assert restore(cluster, 1).code == 4, "restore refuses a running node"
    nodes.stop(1, 2, 3)
    assert restore(cluster, 1).code == 4, "restore refuses to overwrite metadata"
    lose_metadata(nodes, 1, 2, 3)
    damaged = ("damaged", newest_backup(cluster))
    assert restore(cluster, 1, source=damaged).code == 1, "restore refuses a damaged backup"
    assert "there is no backup" in restore(cluster, 1, source=[work]), "restore reports a missing backup"

    assert restore(cluster, 1), "one node is restored"
    nodes.start(1)
    assert restore(cluster, 2).code == 4, "restore refuses a second node while the first runs"
    nodes.start(2, 3)
    assert cluster.wait_until_healed(HEAL_SECONDS), "the other nodes replicate from the first"
    renewals = ["backup.restore", "certificate.issue", "certificate.issue"]
    assert eventually(lambda: [event["action"] for event in admin.json("admin", "audit")][-3:] == renewals)
    before["positions"][0] += 2
    assert contents(cluster) == before, "the partitions hold the same, and the two nodes' audit entries"
    assert admin("-o", "json", "ls", "-R", "/tree").stdout.count(b'"kind":"file"') == files, "all files are listed"
    assert reads_back(admin, "/tree", tree), "all files are readable"
    assert admin("get", "/more", "more"), "chunked files are readable"
    assert (work / "more/12").read_bytes() == (baseline.files / "12").read_bytes()
    assert (work / "more/5").read_bytes() == (ROOT / "README.md").read_bytes()
    admin("restore", "/more/29")
    assert reads_back(admin, "/more/29", baseline.files / "29"), "a removed file can be restored from the trash"
    assert admin("put", ROOT / "docs", "/docs"), "new writes succeed"
    cluster.wait_until_healthy()
    assert admin("admin", "lost", "list"), "nothing is missing on any disk"

    check_restore_of_an_older_state(cluster, baseline)
    check_restore_on_two_nodes(cluster, baseline)
    check_restore_from_disks_and_key(cluster, baseline)


def check_damaged_backups(cluster):
    """Leaves the copy `damaged`."""
    work, name, backup = cluster.work, newest_backup(cluster), cluster.admin.with_options("admin", "backup")
    shutil.copytree(work / "backups", work / "partial")
    for file in (work / "partial" / name).glob("partition-1-*"):
        file.unlink()
    assert backup.attempt("list", "partial").code == 3, "a backup that lacks a file is listed as damaged"
    shutil.copytree(work / "backups", work / "damaged")
    flip(min((work / "damaged" / name).glob("partition-1*")))
    assert "does not match its checksum" in backup.refusal("verify", "damaged", name), "verify detects the damage"


def check_restore_of_an_older_state(cluster, baseline):
    """The peers hold a newer one."""
    admin, nodes = cluster.admin, cluster.nodes
    nodes.stop(1, 2, 3)
    lose_metadata(nodes, 1)
    assert restore(cluster, 1), "one node is restored to the older state"
    for node in (2, 3):
        forgotten = admin("admin", "meta", "forget", "--config", nodes.config(node), "--yes")
        assert forgotten, "the other nodes discard their metadata"
    assert heals(cluster), "the other nodes replicate from the restored one"
    assert admin.attempt("stat", "/docs").code == 1, "files written after the backup are gone"
    assert baseline.is_intact(), "files in the backup are readable"


def check_restore_on_two_nodes(cluster, baseline):
    cluster.nodes.stop(1, 2, 3)
    lose_metadata(cluster.nodes, 1, 2, 3)
    for node in (1, 2):
        assert restore(cluster, node), "two nodes are restored independently"
    assert heals(cluster), "the cluster heals from one of the two"
    assert cluster.admin("admin", "meta", "compare"), "the replicas agree"
    assert baseline.is_intact()


def check_restore_from_disks_and_key(cluster, baseline):
    """A machine is lost, but not its disks, which are next to its data directory."""
    nodes = cluster.nodes
    nodes.stop(1, 2, 3)
    shutil.copy(nodes.data(1) / "keys/cluster.key", cluster.work)
    shutil.rmtree(nodes.data(1))
    nodes.data(1).mkdir()
    lose_metadata(nodes, 2, 3)
    assert "--key" in restore(cluster, 1), "restore asks for the cluster key"
    assert restore(cluster, 1, "--key", "cluster.key"), "restore succeeds with the key"
    cluster.credentials = nodes.data(1) / "admin.cred"
    assert heals(cluster), "the cluster heals and serves its files"
    assert baseline.is_intact()


@pytest.mark.slow
def test_a_backup_goes_to_a_bucket(cluster, baseline, sandbox):
    admin, address = cluster.admin, f"127.0.0.1:{free_port()}"
    cluster.nodes.dev.with_env(CLOUDSYNC_S3__LISTEN=address)("restart", 1)
    assert cluster.wait_for_voters(), "a node serves S3"
    key = cluster.user("ann").json("key", "create", "backups")
    keyless = {"AWS_ENDPOINT_URL": f"http://{address}", "AWS_ACCESS_KEY_ID": key["access_key"]}
    variables = keyless | {"AWS_SECRET_ACCESS_KEY": key["secret_key"], "AWS_DEFAULT_REGION": "us-east-1"}
    aws = sandbox.program("aws", "s3").with_env(**variables, HOME=cluster.work)
    backup, place = admin.with_options("admin", "backup"), "s3://backups/here"
    keyed = backup.with_env(**variables)
    assert aws("mb", "s3://backups"), "a user creates a bucket"
    assert keyed("create", place), "a backup is written to the bucket"
    assert "is intact" in keyed("verify", place), "the backup in the bucket verifies"
    before = admin.json("admin", "verify")["bytes"]
    assert aws("cp", "-", "s3://backups/parts", stdin=os.urandom(9_000_000)), "an object is uploaded in parts"
    assert admin.json("admin", "verify")["bytes"] >= before + 9_000_000, "an administrator verifies the user's objects"
    refusal = backup.with_env(**keyless).refusal("list", place)
    assert "AWS_SECRET_ACCESS_KEY" in refusal, "access without an S3 key names the missing variable"
    assert keyed("list", place), "and is listed as whole"
    assert eventually(
        lambda: any("backup" in line and " old" in line for line in admin.attempt("doctor").text.splitlines())
    ), "the cluster has backed itself up"


@pytest.mark.slow
def test_a_restore_passes_over_a_damaged_newer_backup(cluster, work):
    cluster.up()
    admin = cluster.admin
    for directory in ("/older", "/newer"):
        admin("mkdir", directory)
        admin("admin", "backup", "create", "backups")
    flip(work / "backups" / newest_backup(cluster) / "record")
    cluster.stop()
    shutil.rmtree(cluster.data / "meta")
    restored = admin("admin", "backup", "restore", "backups", "--data", cluster.data)
    cluster.up()
    assert eventually(lambda: admin("ls", "/")).text.split() == ["older/"], "the older backup is used"
    assert "a newer backup is damaged" in restored, "the restore says what it passed over"


@pytest.mark.slow
def test_a_backup_that_was_asked_for_outlasts_the_automatic_ones(cluster, work):
    cluster.up()
    asked = cluster.admin.json("admin", "backup", "create", "backups")["name"]
    cluster.stop()
    cluster.serve("[gc]", f'backups = "{work / "backups"}"', "period = 1", "backups_kept = 1")
    first = eventually(lambda: next((work / "backups").glob("*/scheduled"), None)).parent
    assert eventually(lambda: not first.exists()), "an automatic backup is pruned"
    assert "is intact" in cluster.admin("admin", "backup", "verify", "backups", asked)


def test_the_jobs_are_shown_without_search(cluster):
    cluster.up("--no-search")
    found = cluster.report("jobs")
    assert (found["nodes"], type(found["upkeep"])) == ([], list)
    assert "no node is indexing" in cluster.admin.refusal("admin", "jobs", "--retry")
