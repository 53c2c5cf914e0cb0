"""Compares the everyday build with the release build, in alternating runs on a single node. RUNS sets their number (3).

EVERYDAY_BIN selects a prebuilt everyday binary.
"""

import os
import shutil
import statistics
import subprocess
from collections.abc import Callable
from pathlib import Path

from harness import ROOT, Cluster, binary
from measuring import install, print_load, private_network, scratch, setting, timed
from search_node import SearchNode
from thumbnails import SCREEN, fetch, make_photos

FOLDER_COUNT, FILES_PER_FOLDER = 100, 100


def put(cluster: Cluster, source: Path) -> float:
    cluster.up()
    return timed(cluster.admin, "put", source / "large", "/large")


def sync(cluster: Cluster, source: Path) -> float:
    """From one device to another."""
    cluster.up()
    cluster.create_account("ann")
    devices = {name: cluster.sign_in("ann", name) for name in ("first", "second")}
    shutil.copytree(source / "tree", cluster.work / "first")
    return sum(timed(device, "sync", "--once", f"./{name}") for name, device in devices.items())


def thumbnails(cluster: Cluster, source: Path) -> float:
    node = SearchNode(cluster, has_search=False)
    node.user("put", source / "photos", "/photos")
    cluster.stop()
    cluster.up()
    return timed(fetch, node, sorted((source / "photos").iterdir()))


WORKLOADS: dict[str, Callable[[Cluster, Path], float]] = {
    "Put 1 GiB": put,
    f"Sync {FOLDER_COUNT * FILES_PER_FOLDER:,} files of 4 KiB": sync,
    f"{SCREEN} thumbnails": thumbnails,
}


def make_input(source: Path) -> None:
    with (source / "large").open("wb") as large:
        for _ in range(1024):
            large.write(os.urandom(1 << 20))
    for folder in (source / f"tree/{number}" for number in range(FOLDER_COUNT)):
        folder.mkdir(parents=True)
        for number in range(FILES_PER_FOLDER):
            (folder / f"file-{number}").write_bytes(os.urandom(4096))
    (source / "photos").mkdir()
    make_photos(source / "photos", SCREEN)


def measure(workload: Callable[[Cluster, Path], float], build: Path, source: Path) -> float:
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.cloudsync = sandbox.program(build)
        os.sync()
        return workload(cluster, source)


def run() -> None:
    if not shutil.which("vips"):
        install("libvips-tools")
    variables = os.environ | {"PROFILE": "dev", "CLOUDSYNC_BIN": os.environ.get("EVERYDAY_BIN", "")}
    builds = Path(subprocess.check_output(ROOT / "tools/binary.sh", env=variables, text=True).strip()), binary()
    print_load()
    print("\n| | Everyday | Release | Ratio |\n|---|--:|--:|--:|")
    with private_network(), scratch() as source:
        make_input(source.directory)
        for name, workload in WORKLOADS.items():
            runs = [[measure(workload, build, source.directory) for build in builds] for _ in range(setting("RUNS", 3))]
            everyday, release = map(statistics.median, zip(*runs, strict=True))
            print(f"| {name} | {everyday:.2f} s | {release:.2f} s | {everyday / release:.2f} |", flush=True)
