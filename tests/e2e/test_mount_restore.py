"""A mount whose cluster is restored from a backup."""

import os
import shutil
from pathlib import Path

import pytest

from harness import eventually
from harness.mounts import Mount

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("is_running", [True, False])
def test_a_restore_is_reported_and_what_it_lost_is_saved(cluster, is_running):
    cluster.up()
    ann = cluster.user("ann")
    mount = Mount(ann, "m").start()
    for name in ("kept", "edited"):
        (mount.path / name).write_text("old")
    assert eventually(lambda: mount.status()["pending"] == 0)
    cluster.admin("admin", "backup", "create", "backups")
    lost = {"edited": b"new", "later/small": b"small", "later/large": os.urandom(5_000_000)}
    (mount.path / "later").mkdir()
    for name, content in lost.items():
        (mount.path / name).write_bytes(content)
    assert eventually(lambda: mount.status()["pending"] == 0)
    assert not mount.status()["cluster_restored"]

    assert is_running or mount.stop() == 0
    cluster.stop()
    shutil.rmtree(cluster.data / "meta")
    cluster.admin("admin", "backup", "restore", "backups", "--data", cluster.data)
    cluster.up()
    assert is_running or mount.start()
    assert eventually(lambda: {path.name for path in mount.path.iterdir()} == {"edited", "kept"}), "the old files show"
    assert eventually(lambda: (mount.path / "edited").read_text() == "old")
    status = ann.attempt("mount", "status", "--state", mount.state, "--strict")
    assert (status.code, "restored from a backup" in status) == (4, True)
    [rescued] = Path(mount.status()["rescued"]).iterdir()
    assert {str(path.relative_to(rescued)): path.read_bytes() for path in rescued.rglob("*") if path.is_file()} == lost
    assert mount.stop() == 0
    assert "restored from a backup" in mount.process.output
    assert not mount.status("--acknowledge", "--strict")["cluster_restored"]

    new = Mount(ann, "new").start()
    (new.path / "more").write_text("more")
    assert (new.stop(), new.status()["cluster_restored"]) == (0, False), "a new mount is not told"
