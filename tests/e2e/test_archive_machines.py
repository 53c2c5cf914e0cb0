"""A restore that several machines share: after nine nodes are destroyed under load, and of a release's archive (I-CUT).

It prints how far the archive was behind, which `-s` shows.
"""

import os
import shutil
import signal
import time

import pytest

from harness.archives import ARCHIVE, archived, is_refilled
from harness.backup_rows import rows_of
from harness.frozen_files import thaw
from harness.network import free_port
from harness.outside_buckets import BUCKET, access_to, start_minio
from harness.regions import NODES, Regions, acknowledged, write_more

PLACE = f"s3://{BUCKET}/cluster-1"
# A row that a running cluster of this release writes.
AUDIT_CURSOR = b"\0\0_"


def configure(work, number):
    port = free_port()
    lines = [f'data = "new{number}"', f'disks = ["new{number}-disk"]', f'zone = "zone{number}"']
    lines += [f'native = "127.0.0.1:{port}"', f'control = "127.0.0.1:{port + 1}"', "[cluster]", 'profile = "2+1"']
    (work / f"new{number}.toml").write_text("\n".join(lines))
    return "--config", f"new{number}.toml"


@pytest.mark.release
@pytest.mark.alone
@pytest.mark.root
def test_three_machines_restore_nine_nodes_from_minio(cluster, sandbox, work):
    program = cluster.cloudsync.with_env(**access_to(start_minio(sandbox).url))
    # Without privileges the regions get no networks of their own, so they reach the bucket.
    cluster.cloudsync = program.under("unshare", "--user")
    regions = Regions(cluster)
    cluster.admin("admin", "archive", "set", PLACE)
    archived(cluster)
    writers = [regions.start_writer(region, region, 300_000) for region in NODES]
    write_more(15, *writers)
    shutil.copy(regions.nodes.data(1) / "keys/cluster.key", work)
    pids, lost_ms = regions.nodes.pids(), time.time() * 1000
    for pid in pids.values():
        os.kill(pid, signal.SIGKILL)
    for writer in writers:
        writer.stop(signal.SIGKILL)

    configs = [configure(work, number) for number in (1, 2, 3, 4)]
    restore = program.with_options("-o", "json", "admin", "archive", "restore", PLACE, "--key", "cluster.key")
    restore = restore.with_options("--machines", 3)
    assert "is in the archive" in restore.refusal(*configs[0], "--meet", f"{PLACE}/meet")
    assert "choose an empty place" in restore.refusal(*configs[0], "--meet", f"s3://{BUCKET}")
    assert "a directory of this node" in restore.refusal(*configs[0], "--meet", "new1/meta")
    restore = restore.with_options("--meet", f"s3://{BUCKET}/restore-1")
    first = restore.spawn(*configs[0])
    first.wait_for("waiting for 2 more machines")
    first.stop(signal.SIGKILL)
    assert "--read-only is set here" in restore.refusal(*configs[1], "--read-only")
    others = [restore.spawn(*config) for config in configs[:2]]
    restored = restore(*configs[2]).json()
    assert [other.wait() for other in others] == [0, 0]
    assert "3 machines have met here already" in restore.refusal(*configs[3])
    assert "so start it" in restore.refusal(*configs[0])
    print("milliseconds lost:", {key: round(lost_ms - restored[key]) for key in ("newest_ms", "time_ms")})

    for node in [program.spawn("node", *config) for config in configs[:3]]:
        node.wait_for("node is up")
    cluster.cloudsync, cluster.credentials = program, work / "new3/admin.cred"
    cluster.wait_for("archive status", is_refilled)
    cluster.wait_until_healed()
    cluster.admin("admin", "meta", "compare")
    cluster.admin("get", "/", "back")
    names = [write.name for write in acknowledged(*writers) if write.ended_ms < restored["time_ms"]]
    assert names
    assert all((work / "back" / name).read_bytes() == (regions.files / name).read_bytes() for name in names)


def slot_rows(backups, trees):
    """The rows of all slots in the directory's one backup, each with its partition."""
    (backup,) = backups.iterdir()
    rows = {(tree, key): value for tree in trees for key, value in rows_of(backup, tree).items()}
    return {(tree, key): value for (tree, key), value in rows.items() if key < b"\xff" and key != AUDIT_CURSOR}


@pytest.mark.slow
def test_three_machines_restore_the_rows_that_a_release_did(cluster, work):
    """The archive is the release's, and has a move, a split, an erasure and a crash in it."""
    alone = slot_rows(work / "alone", thaw(cluster, "v15-restore")["trees"])
    restore = cluster.cloudsync.with_options("admin", "archive", "restore", *ARCHIVE, "--read-only")
    configs = [configure(work, number) for number in (1, 2, 3)]
    machines = [restore.spawn("--machines", 3, "--meet", "meet", *config) for config in configs]
    assert [machine.wait() for machine in machines] == [0, 0, 0]
    for node in [cluster.cloudsync.spawn("node", *config) for config in configs]:
        node.wait_for("node is up")
    cluster.credentials = work / "new1/admin.cred"
    cluster.wait_for_voters()
    cluster.admin("admin", "backup", "create", "together")
    together = slot_rows(work / "together", [each["id"] for each in cluster.report("slot", "list")["partitions"]])
    print(len(alone), "rows in", len({tree for tree, _ in alone}), "partitions")
    assert len(alone) > 100
    # The upgrade to the present level marks the slots whose ACLs it has checked.
    assert {row: value for row, value in together.items() if not row[1].endswith(b"earlier-acls")} == alone
