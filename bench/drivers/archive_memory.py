"""Measures the memory that the archive's jobs take on three nodes, as the number of chunks grows.

Variable, with its default: ARCHIVE_CHUNKS="2000 20000 200000".
"""

import os
import shutil
import threading
from collections.abc import Callable
from pathlib import Path

from harness import Cluster
from harness.baseline import random_files
from measuring import TIMEOUT_SECONDS, memory_bytes, print_load, scratch, timed, until

NODES = (1, 2, 3)
# The least that a node accepts, so that its caches are full early.
BUDGET_MIB = 512
# Just too large to be kept in the metadata.
FILE_SIZE = 4200
FOLDER_FILE_COUNT = 10_000
SAMPLE_SECONDS = 0.05
# The day after which an archive is pruned.
DAY_SECONDS = 20


def restart(cluster: Cluster) -> None:
    cluster.nodes.stop(*NODES)
    cluster.nodes.start(*NODES)
    cluster.wait_until_healthy()


def measure(cluster: Cluster, name: str, job: Callable[[], object]) -> str:
    """The nodes start afresh, so that no memory is left from earlier work."""
    restart(cluster)
    pids, is_over = cluster.nodes.pids().values(), threading.Event()
    samples = [max(memory_bytes(pid, "RssAnon") for pid in pids)]

    def watch() -> None:
        while not is_over.wait(SAMPLE_SECONDS):
            samples.append(max(memory_bytes(pid, "RssAnon") for pid in pids))

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        seconds = timed(job)
    finally:
        is_over.set()
        watcher.join()
    return f"{name} {samples[0] / 1e6:.0f} to {max(samples) / 1e6:.0f} MB in {seconds:.0f} s"


def plant_garbage(archive: Path) -> Path:
    """An object that nothing needs, and a base whose removal makes the next round look for such objects."""
    (archive / "base/2000-01-01T00-00-00-000").mkdir()
    garbage = archive / f"content/00/{0:032x}-1"
    garbage.parent.mkdir(exist_ok=True)
    garbage.write_bytes(b"garbage")
    return garbage


def run_size(count: int) -> None:
    with scratch() as sandbox:
        cluster, archive = Cluster(sandbox), sandbox.directory / "archive"
        cluster.up_nodes("--nodes", len(NODES), "--profile", "2+1")
        cluster.wait_until_healed()
        # The checkpoints of a search index would be further chunks.
        sandbox.env |= {"CLOUDSYNC_MEMORY_MIB": str(BUDGET_MIB), "CLOUDSYNC_SEARCH__ENABLED": "false"}
        # Otherwise a node keeps freed memory until it nears its budget.
        sandbox.env["MIMALLOC_PURGE_DELAY"] = "0"
        restart(cluster)
        for first in range(0, count, FOLDER_FILE_COUNT):
            files = random_files(sandbox.directory / "files", [FILE_SIZE] * min(FOLDER_FILE_COUNT, count - first))
            cluster.admin("put", files, f"/{first}")
            shutil.rmtree(files)

        def copy() -> None:
            cluster.admin("admin", "archive", "set", archive)
            cluster.wait_for("archive status", lambda status: status["content_lag_ms"] is not None, TIMEOUT_SECONDS)
            # A name with a dot is that of an unfinished write.
            copied = sum(1 for _ in archive.glob("content/*/[!.]*"))
            assert copied == count, f"the archive has {copied} of {count} chunks"

        # It fills the same caches, and so shows what is not the archive's.
        figures = [measure(cluster, "reading all files", lambda: cluster.admin("admin", "verify"))]
        figures.append(measure(cluster, "first copy", copy))
        figures.append(measure(cluster, "drill", lambda: cluster.admin("admin", "archive", "drill")))
        sandbox.env["CLOUDSYNC_META__EXPIRY_DAY"] = str(DAY_SECONDS)

        def prune() -> None:
            garbage = plant_garbage(archive)
            until(lambda: not garbage.exists(), 0.5)

        figures.append(measure(cluster, "base and pruning", prune))
        print(f"{count} chunks: {'; '.join(figures)}", flush=True)


def run() -> None:
    print_load()
    for count in map(int, os.environ.get("ARCHIVE_CHUNKS", "2000 20000 200000").split()):
        run_size(count)
