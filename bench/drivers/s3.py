"""Runs the same S3 load against CloudSync and Garage in turn, on one disk.

CloudSync is one durable node with six disks and 4+2. Garage is one node with one copy, with and without fsync.

Variables, with their defaults: RUNS=3, SECONDS_EACH=5 for each case, CASES (all). GARAGE_BIN selects a built Garage.
"""

import os
import statistics
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import Cluster, Process, Program, Sandbox, binary, eventually
from harness.network import free_port
from harness.programs import CACHE
from harness.trees import write
from measuring import listens, memory_bytes, scratch, setting

RUNS, SECONDS = setting("RUNS", 3), setting("SECONDS_EACH", 5)
CASES = (os.environ.get("CASES") or "put4k get4k put64k get64k put1m parts64m get64m list delete mixed").split()
LARGE_CASES = ("put1m", "parts64m", "get64m")
GARAGE_VERSION = "2.5.0"
GARAGE_CONFIG = """metadata_dir = "{directory}/meta"
data_dir = "{directory}/data"
db_engine = "lmdb"
metadata_fsync = {fsync}
data_fsync = {fsync}
replication_factor = 1
rpc_bind_addr = "127.0.0.1:{rpc}"
rpc_secret = "{secret}"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:{api}"
[admin]
api_bind_addr = "127.0.0.1:{admin}"
"""


@dataclass(frozen=True)
class System:
    name: str
    server: Process
    # `s3-load`, aimed at the system's bucket.
    load: Program

    def megabytes(self, field: str) -> str:
        return f"{memory_bytes(self.server, field) / 2**20:.0f} MB"


def load_program(sandbox: Sandbox, address: str, keys: dict[str, str]) -> Program:
    return sandbox.program(binary("s3-load"), "--server", address, "--bucket", "bench").with_env(**keys)


def start_cloudsync(sandbox: Sandbox) -> System:
    cluster, address = Cluster(sandbox), f"127.0.0.1:{free_port()}"
    server = cluster.up("--s3", address)
    printed = cluster.user("ann")("key", "create", "bench").text
    keys = {name: printed.split(f"{name}=")[1].split()[0] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    # Create an object bucket; `admin namespace create` would make a folder bucket.
    aws = sandbox.program("aws", "--endpoint-url", f"http://{address}", "--region", "us-east-1").with_env(**keys)
    aws("s3", "mb", "s3://bench")
    return System("CloudSync", server, load_program(sandbox, address, keys))


def require_garage() -> Path:
    garage = Path(os.environ.get("GARAGE_BIN") or CACHE / "garage/bin/garage").resolve()
    if not garage.exists():
        if os.environ.get("GARAGE_BIN"):
            sys.exit(f"bench: GARAGE_BIN names {garage}, which does not exist")
        print("bench: building Garage, once; this takes a quarter of an hour", file=sys.stderr)
        options = ["--quiet", "--locked", "--version", GARAGE_VERSION, "--root", str(CACHE / "garage")]
        subprocess.run(["cargo", "install", "garage", *options], check=True)
    return garage


def start_garage(sandbox: Sandbox, program: Path, has_fsync: bool) -> System:
    fsync, port = str(has_fsync).lower(), free_port()
    directory, key, secret = sandbox.directory / f"garage-{fsync}", f"GK{1:024}", f"{2:064}"
    config = GARAGE_CONFIG.format(
        directory=directory, fsync=fsync, secret=f"{1:064}", rpc=port, api=port + 1, admin=port + 2
    )
    garage = sandbox.program(program, "-c", write(directory / "garage.toml", config)).with_env(
        GARAGE_DEFAULT_ACCESS_KEY=key, GARAGE_DEFAULT_SECRET_KEY=secret, GARAGE_DEFAULT_BUCKET="bench"
    )
    load = load_program(sandbox, f"127.0.0.1:{port + 1}", {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret})
    server = garage.spawn("server", "--single-node", "--default-bucket")
    eventually(lambda: not server.is_running or listens(port + 1))
    assert server.is_running, server.output
    return System("Garage" if has_fsync else "Garage without fsync", server, load)


def measure(system: System, case: str) -> list[Any]:
    """The figures of one run, or none if it failed."""
    done = system.load.attempt("--seconds", SECONDS, "--objects", 5000 if case in ("list", "delete") else 2000, case)
    if not done:
        print(f"{system.name}: {case}: {done.output.strip()[:300]}", file=sys.stderr)
        return []
    figures = done.json()
    if figures["errors"]:
        print(f"{system.name}: {case}: {figures['errors']} errors, such as {figures['error'][:200]}", file=sys.stderr)
    return [figures]


def cell(case: str, runs: list[Any]) -> str:
    def median(name: str) -> float:
        return float(statistics.median(figures[name] for figures in runs))

    if not runs:
        return "—"
    rate = f"{median('mb_per_second'):,.0f} MB/s" if case in LARGE_CASES else f"{median('per_second'):,.0f}/s"
    return f"{rate}, p50 {median('p50_ms'):.1f} ms, p99 {median('p99_ms'):.1f} ms"


def run() -> None:
    garage = require_garage()
    with scratch() as sandbox:
        systems = [start_cloudsync(sandbox), *(start_garage(sandbox, garage, fsync) for fsync in (True, False))]
        idle = [system.megabytes("VmRSS") for system in systems]
        for system in systems:
            eventually(system.load.with_options("--seconds", 1, "--objects", 1, "put4k"))
        print(f"| | {' | '.join(system.name for system in systems)} |\n|---|{'---|' * len(systems)}")
        for case in CASES:
            found: dict[str, list[Any]] = {system.name: [] for system in systems}
            for system in systems * RUNS:
                found[system.name] += measure(system, case)
            print(f"| {case} | {' | '.join(cell(case, runs) for runs in found.values())} |", flush=True)
        peaks = [system.megabytes("VmHWM") for system in systems]
        cells = [f"{first} at first, {peak} at most" for first, peak in zip(idle, peaks, strict=True)]
        print(f"| memory | {' | '.join(cells)} |")
