"""Runs the same S3 load against CloudSync, MinIO and SeaweedFS in turn, on one disk.

CloudSync and MinIO are one durable node with six disks and 4+2. SeaweedFS keeps one copy, without fsync.

Variables, with their defaults: RUNS=3, SECONDS_EACH=5 for each case, CASES (all), PEERS="minio weed".
OTHER_BIN names another build that takes turns.
"""

import os
import shutil
import statistics
import sys
from dataclasses import dataclass
from typing import Any

from harness import Cluster, Process, Program, Sandbox, binary, eventually
from harness.network import free_port
from measuring import memory_bytes, print_load, private_network, running_seconds, scratch, setting

RUNS, SECONDS = setting("RUNS", 3), setting("SECONDS_EACH", 5)
CASES = (os.environ.get("CASES") or "put4k get4k put64k get64k put1m parts64m get64m list delete mixed").split()
# Enough to read every large object twice: CloudSync caches it only at the second read.
WARM_UP_SECONDS = 4
LARGE_CASES = ("put1m", "parts64m", "get64m")
PEERS = os.environ.get("PEERS", "minio weed").split()
KEY, SECRET = "bench", "bench-secret"
PEER_KEYS = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


@dataclass(frozen=True)
class System:
    name: str
    server: Process
    # `s3-load`, aimed at the system's bucket.
    load: Program

    def megabytes(self, field: str) -> str:
        return f"{memory_bytes(self.server, field) / 2**20:.0f} MB"


def with_bucket(sandbox: Sandbox, name: str, server: Process, address: str, keys: dict[str, str]) -> System:
    # In CloudSync this is an object bucket; `admin namespace create` would make a folder bucket.
    aws = sandbox.program("aws", "--endpoint-url", f"http://{address}", "--region", "us-east-1").with_env(**keys)
    eventually(lambda: not server.is_running or aws("s3", "mb", "s3://bench"))
    assert server.is_running, server.output
    load = sandbox.program(binary("s3-load"), "--server", address, "--bucket", "bench").with_env(**keys)
    return System(name, server, load)


def start_cloudsync(sandbox: Sandbox, program: str | None = None) -> System:
    cluster, address = Cluster(sandbox), f"127.0.0.1:{free_port()}"
    if program:
        cluster.cloudsync = sandbox.program(program)
    server = cluster.up("--s3", address)
    printed = cluster.user("ann")("key", "create", "bench").text
    keys = {name: printed.split(f"{name}=")[1].split()[0] for name in PEER_KEYS}
    return with_bucket(sandbox, "The other build" if program else "CloudSync", server, address, keys)


def start_minio(sandbox: Sandbox) -> System:
    minio, address = (
        sandbox.program("minio").with_env(MINIO_ROOT_USER=KEY, MINIO_ROOT_PASSWORD=SECRET),
        "127.0.0.1:9000",
    )
    # The last setting lets it use directories on the system's disk.
    minio = minio.with_env(
        MINIO_BROWSER="off", MINIO_UPDATE="off", MINIO_STORAGE_CLASS_STANDARD="EC:2", MINIO_CI_CD="1"
    )
    server = minio.spawn("server", "--quiet", "--address", address, sandbox.directory / "minio/disk{1...6}")
    return with_bucket(sandbox, "MinIO", server, address, PEER_KEYS)


def start_seaweedfs(sandbox: Sandbox) -> System:
    directory = sandbox.directory / "seaweedfs"
    directory.mkdir()
    options = (f"-dir={directory}", "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=4000")
    server = sandbox.program("weed").with_env(**PEER_KEYS).spawn("server", "-s3", "-volume.max=32", *options)
    return with_bucket(sandbox, "SeaweedFS", server, "127.0.0.1:8333", PEER_KEYS)


def measure(system: System, case: str) -> list[Any]:
    """The figures of one run, or none if it failed."""
    load = system.load.with_options("--objects", 5000 if case in ("list", "delete") else 2000)
    if case == "get64m":
        # Neither storing the objects nor filling the page cache must count as the cost of reading them.
        load("--seconds", WARM_UP_SECONDS, case)
        load = load.with_options("--prepared")
    os.sync()
    used = running_seconds(system.server)
    done = load.attempt("--seconds", SECONDS, case)
    if not done:
        print(f"{system.name}: {case}: {done.output.strip()[:300]}", file=sys.stderr)
        return []
    figures = done.json()
    if figures["errors"]:
        print(f"{system.name}: {case}: {figures['errors']} errors, such as {figures['error'][:200]}", file=sys.stderr)
    return [figures | {"core_seconds_per_gb": (running_seconds(system.server) - used) * 1e9 / max(figures["bytes"], 1)}]


def cell(case: str, runs: list[Any]) -> str:
    def median(name: str) -> float:
        return float(statistics.median(figures[name] for figures in runs))

    if not runs:
        return "—"
    if case in LARGE_CASES:
        return f"{median('mb_per_second'):,.0f} MB/s, {median('core_seconds_per_gb'):.1f} core-s/GB"
    return f"{median('per_second'):,.0f}/s, p50 {median('p50_ms'):.1f} ms, p99 {median('p99_ms'):.1f} ms"


def print_limits(ours: dict[str, list[Any]]) -> None:
    """The rates if the server paid only for the required passes, and the load generator what it just has."""
    with scratch() as sandbox:
        table = sandbox.run(binary("bench"), "--only", "passes", "--runs", RUNS, "--dir", sandbox.directory).text
    print(table[table.index("###") :])
    for case, verb in (("parts64m", "put"), ("get64m", "get")):
        if runs := ours.get(case):
            passes = float(table.split(f"{verb}: all passes |")[1].split()[0])
            client = statistics.median(figures["cpu_seconds"] * 1e9 / figures["bytes"] for figures in runs)
            limit = 1000 * len(os.sched_getaffinity(0)) / (passes + client)
            share = statistics.median(figures["mb_per_second"] for figures in runs) / limit
            print(f"{case}: limit {limit:,.0f} MB/s with {client:.2f} core-s/GB for the client; reached {share:.0%}")


def run() -> None:
    starts = {"minio": start_minio, "weed": start_seaweedfs}
    peers = [peer for peer in starts if peer in PEERS and shutil.which(peer)]
    if missing := sorted(set(PEERS) - set(peers)):
        print(f"bench: without {', '.join(missing)}; conda-forge has minio-server and seaweedfs", file=sys.stderr)
    print_load()
    ours = {}
    with private_network(), scratch() as sandbox, scratch() as other:
        systems = [start_cloudsync(sandbox), *(starts[peer](sandbox) for peer in peers)]
        if program := os.environ.get("OTHER_BIN"):
            systems.append(start_cloudsync(other, program))
        idle = [system.megabytes("VmRSS") for system in systems]
        for system in systems:
            eventually(system.load.with_options("--seconds", 1, "--objects", 1, "put4k"))
        print(f"| | {' | '.join(system.name for system in systems)} |\n|---|{'---|' * len(systems)}")
        for case in CASES:
            found: dict[str, list[Any]] = {system.name: [] for system in systems}
            for system in systems * RUNS:
                found[system.name] += measure(system, case)
            ours[case] = found[systems[0].name]
            print(f"| {case} | {' | '.join(cell(case, runs) for runs in found.values())} |", flush=True)
        peaks = [system.megabytes("VmHWM") for system in systems]
        cells = [f"{first} at first, {peak} at most" for first, peak in zip(idle, peaks, strict=True)]
        print(f"| memory | {' | '.join(cells)} |")
    print_limits(ours)
