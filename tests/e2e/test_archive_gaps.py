"""A restore while part of the archive is away or damaged: nothing that a file needs is given up or pruned."""

import shutil

import pytest

from harness import eventually
from harness.archives import (
    MISSING,
    PORTABLE_ARCHIVE,
    end_a_restore_without_damaged_objects,
    is_refilled,
    restore_without_some_objects,
)
from harness.frozen_files import thaw
from harness.ransomware import contents

pytestmark = pytest.mark.slow


def put_back_and_check(cluster):
    assert "nothing is lost" not in cluster.admin.refusal("admin", "lost", "list")
    for name, content in contents(cluster.work / "intact").items():
        (cluster.work / "archive" / name).write_bytes(content)
    cluster.wait_for("archive status", is_refilled)
    assert eventually(lambda: "nothing is lost" in cluster.admin.attempt("admin", "lost", "list"))
    cluster.admin("admin", "archive", "off", "--yes")
    shutil.move(cluster.work / "archive", cluster.work / "gone")
    cluster.admin("get", "/files", "back")
    assert contents(cluster.work / "back") == contents(cluster.work / "files"), "every file is on the disks"


def test_a_restore_waits_for_objects_that_are_away(cluster):
    restore_without_some_objects(cluster, lambda path: path.unlink())
    cluster.stop()
    cluster.up("--no-search")
    cluster.wait_for_problem(MISSING)
    assert "stay unreadable" in cluster.admin.refusal("admin", "archive", "off")
    put_back_and_check(cluster)


@pytest.mark.parametrize("restorer", ["this", "released"])
def test_what_a_restore_has_left_behind_outlasts_pruning_and_is_fetched(cluster, work, restorer):
    is_released = restorer == "released"
    objects = thaw(cluster, "v15-gaps")["objects"] if is_released else end_a_restore_without_damaged_objects(cluster)
    earlier = list(work.glob("archive/base/*"))
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_META__EXPIRY_DAY=2)
    cluster.up("--no-search")
    cluster.admin.attempt("admin", "archive", "set", PORTABLE_ARCHIVE, "--days", 1, "--daily", 0, "--years", 0, "--yes")
    assert eventually(lambda: not any(base.exists() for base in earlier)), "no index lists the objects any more"
    assert all((work / "archive" / name).exists() for name in objects), "but files refer to them"
    put_back_and_check(cluster)
