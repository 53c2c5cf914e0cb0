"""Measures the disk space and the download time of small files, as copies and after they are erasure coded.

Variables, with their defaults: SMALL_FILES=100000, each with 20 kB of large files beside it, and REDUNDANCY=4+2.
"""

import os
import random
import time
from pathlib import Path

from harness import Cluster
from harness.baseline import random_files, reads_back
from harness.machines import Machine
from harness.trees import KIB
from measuring import print_load, scratch, setting, timed, until
from units import size_of

LARGE_FILE_SIZE = 20_000_000
# Compaction has ended when no segment comes or goes for this long.
QUIET_SECONDS = 30


def run() -> None:
    count, profile = setting("SMALL_FILES", 100_000), os.environ.get("REDUNDANCY", "4+2")
    print_load()
    with scratch() as sandbox:
        cluster, tree = Cluster(sandbox), sandbox.directory / "tree"
        settings = {"cluster.profile": profile, "gc.stripe_after": 1, "search.enabled": False}
        node = Machine(cluster, "node", sum(map(int, profile.split("+"))), settings)
        node.found()
        admin, sizes = cluster.admin, random.Random(0)
        random_files(tree / "small", (sizes.randint(KIB, 64 * KIB) for _ in range(count)))
        random_files(tree / "large", [LARGE_FILE_SIZE] * (count // 1000))
        admin("put", tree, "/tree")
        content = admin.json("du", "/")["cluster"]["unique_bytes"]

        def report(state: str) -> None:
            seconds = timed(admin, "get", "/tree/small", state)
            stored = size_of(path for disk in node.disks for path in disk.rglob("*"))
            print(f"{state}: {stored / content:.3f} bytes stored per byte; the small files download in {seconds:.1f} s")

        def collect(cycle_count: int, result: str) -> None:
            for _ in range(cycle_count):
                admin("admin", "gc", "start", "--now", "--wait")
            until(lambda: node.log.count(result) >= len(node.disks), 1)

        def segments() -> set[Path]:
            return set(node.directory.glob("disk*/seg/*"))

        def is_compacted() -> bool:
            before = segments()
            time.sleep(QUIET_SECONDS)
            return segments() == before

        report("copies")
        print(f"recoding takes {timed(collect, 1, 'recoded small chunks'):.0f} s", flush=True)
        collect(2, "deleted orphaned shards")
        until(is_compacted, 1)
        report("stripes")
        assert reads_back(admin, "/tree", tree)
