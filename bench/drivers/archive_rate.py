"""Measures how fast clusters of several sizes copy chunks into a bucket that is 100 ms away.

Variables, with their defaults: ARCHIVE_WORKERS="2 4 6", and ARCHIVE_FILES=800 of 8 kB for each worker.
"""

import os
from datetime import datetime

from harness import Cluster
from harness.baseline import random_files
from harness.delay import DelayingRelay
from harness.network import free_port
from harness.outside_buckets import BUCKET, StandIn, access_to
from measuring import print_load, scratch, setting, until

ROUND_TRIP_SECONDS = 0.1


def rate(worker_count: int, file_count: int) -> float:
    """Chunks a second in the first full copy, from the first that arrives to the last."""
    with scratch() as sandbox:
        cluster, bucket, port = Cluster(sandbox), StandIn(sandbox), free_port()
        DelayingRelay(sandbox, ROUND_TRIP_SECONDS).listen(port, bucket.port)
        # It has a meta node for each zone, and the root leader copies nothing.
        cluster.up_nodes("--nodes", worker_count + 1, "--zones", worker_count + 1, "--profile", "2+1")
        cluster.wait_until_healed()
        random_files(sandbox.directory / "files", [8000] * file_count)
        cluster.admin("put", "files", "/files")

        def arrivals() -> list[str]:
            with bucket.lock:
                return [versions[0].modified for key, versions in bucket.versions.items() if "/content/" in key]

        admin = cluster.admin.with_env(**access_to(f"http://127.0.0.1:{port}"))
        admin("admin", "archive", "set", f"s3://{BUCKET}/cluster")
        until(lambda: len(arrivals()) >= file_count, 0.5)
        first, last = (datetime.fromisoformat(pick(arrivals())) for pick in (min, max))
        return file_count / (last - first).total_seconds()


def run() -> None:
    print_load()
    first = None
    for count in map(int, os.environ.get("ARCHIVE_WORKERS", "2 4 6").split()):
        each = rate(count, count * setting("ARCHIVE_FILES", 800)) / count
        first = first or each
        print(f"workers: {count}; {each * count:.0f} chunks a second; {each / first:.0%} per worker", flush=True)
