"""Waits for a cluster's archive, and loses the site that wrote it."""

import shutil
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness.cluster import Cluster
from harness.trees import write_random

ARCHIVE = ("archive", "--key", "cluster.key")
# A cluster knows its archive by an absolute path. This one is the same in every test's directory.
PORTABLE_ARCHIVE = "/proc/self/cwd/archive"
MISSING = "missing or damaged"


def set_portable_archive(cluster: Cluster) -> None:
    # To create it, the node would sync the directories above, which /proc refuses.
    (cluster.work / "archive").mkdir()
    cluster.admin("admin", "archive", "set", PORTABLE_ARCHIVE)


def archived(cluster: Cluster) -> int:
    """Waits until the archive has all that was done so far, and returns a second whose point has it."""
    now = cluster.sandbox.now
    second = int(now()) + 1

    def is_past(status: Any) -> bool:
        return status["content_lag_ms"] is not None and now() - status["content_lag_ms"] / 1000 > second + 1.5

    cluster.wait_for("archive status", is_past)
    return second


def burn(cluster: Cluster) -> None:
    shutil.copy(cluster.data / "keys/cluster.key", cluster.work)
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data)


def is_refilled(status: Any) -> bool:
    return status["restoring_from"] is None


def restore_without_some_objects(cluster: Cluster, damage: Callable[[Path], object]) -> list[str]:
    """The cluster has `files`. Returns the damaged objects' paths in `archive`. `intact` has their content."""
    work = cluster.work
    cluster.up("--no-search")
    (work / "files").mkdir()
    for number in range(6):
        write_random(work / f"files/{number}", 50_000)
    cluster.admin("put", "files", "/files")
    set_portable_archive(cluster)
    archived(cluster)
    burn(cluster)
    objects = [str(path.relative_to(work / "archive")) for path in sorted(work.glob("archive/content/*/*"))[::2]]
    for name in objects:
        (work / "intact" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(work / "archive" / name, work / "intact" / name)
        damage(work / "archive" / name)
    cluster.cloudsync("admin", "archive", "restore", PORTABLE_ARCHIVE, "--key", "cluster.key", "--data", "data")
    cluster.up("--no-search")
    cluster.wait_for_problem(MISSING)
    return objects


def end_a_restore_without_damaged_objects(cluster: Cluster) -> list[str]:
    """Like `restore_without_some_objects`, but gives them up, and stops the cluster."""
    objects = restore_without_some_objects(cluster, lambda path: path.write_bytes(b"damaged"))
    cluster.admin.attempt("admin", "archive", "off", "--yes")
    cluster.wait_for("archive status", is_refilled)
    cluster.stop()
    return objects
