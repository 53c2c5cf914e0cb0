"""Measures what a lost site costs, beside Litestream, and how fast ransomware is noticed and undone.

ROUNDS sets the number of losses (20), FILES the size of the restored cluster (1,000,000), COMMITS the files whose
upload is timed (100,000), and DOCUMENTS the files that are encrypted (100,000).
"""

import contextlib
import os
import random
import shutil
import signal
import sqlite3
import statistics
import sys
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from harness import Cluster, Sandbox
from harness.devices import Device
from harness.ransomware import contents, encrypt, write_documents
from harness.s3 import Gateway, Key
from harness.trees import write
from harness.web_api import new_user
from measuring import listens, print_load, private_network, scratch, setting, timed, until

ROUNDS, FILES = setting("ROUNDS", 20), setting("FILES", 1_000_000)
COMMITS, DOCUMENTS = setting("COMMITS", 100_000), setting("DOCUMENTS", 100_000)
PORT, KEY = 9000, Key("benchmark", "benchmark-secret")
ENDPOINT = f"http://127.0.0.1:{PORT}"
VARIABLES = {"AWS_ENDPOINT_URL": ENDPOINT, "AWS_ACCESS_KEY_ID": KEY.access_key, "AWS_SECRET_ACCESS_KEY": KEY.secret_key}


def start_bucket(sandbox: Sandbox) -> None:
    if not (shutil.which("minio") and shutil.which("litestream")):
        sys.exit("bench: put minio and litestream on the path; conda-forge has minio-server and litestream")
    settings = {"MINIO_ROOT_USER": KEY.access_key, "MINIO_ROOT_PASSWORD": KEY.secret_key}
    minio = sandbox.program("minio").with_env(MINIO_BROWSER="off", MINIO_UPDATE="off", **settings)
    minio.spawn("server", "--quiet", "--address", f"127.0.0.1:{PORT}", "minio")
    until(lambda: listens(PORT), 0.1)
    s3, rule = Gateway(ENDPOINT, KEY).client(), {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
    s3.create_bucket(Bucket="plain")
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    lock = {"ObjectLockEnabled": "Enabled", "Rule": rule}
    s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=lock)


def new_cluster(sandbox: Sandbox, variables: Mapping[str, str] = VARIABLES) -> Cluster:
    cluster = Cluster(sandbox)
    cluster.cloudsync = cluster.cloudsync.with_env(**variables)
    cluster.up("--no-search")
    shutil.copy(cluster.data / "keys/cluster.key", cluster.work)
    return cluster


def burn(cluster: Cluster) -> None:
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data)


def restore(cluster: Cluster, place: str, *options: str) -> None:
    cluster.cloudsync("admin", "archive", "restore", place, "--key", "cluster.key", "--data", cluster.data, *options)
    cluster.up("--no-search")


class Writer(threading.Thread):
    """Writes numbered items at a steady pace, until one fails."""

    def __init__(self, write_item: Callable[[int], object], period: float) -> None:
        super().__init__(daemon=True)
        self.write_item, self.period, self.is_stopped = write_item, period, False
        # When each item was acknowledged.
        self.times: list[float] = []
        self.start()

    def run(self) -> None:
        with contextlib.suppress(Exception):
            while not self.is_stopped:
                self.write_item(len(self.times))
                self.times.append(time.monotonic())
                time.sleep(self.period)

    def loss(self, kept: int, killed: float) -> float:
        return max(killed - self.times[kept], 0) if kept < len(self.times) else 0


def body(number: int) -> bytes:
    return random.Random(number).randbytes(256 * 1024)


def lose_site(number: int) -> tuple[float, float, float]:
    """The seconds of metadata, of content and of Litestream's database that are lost."""
    place, replica = f"s3://locked/{number}", f"s3://plain/{number}?endpoint={ENDPOINT}&force-path-style=true"
    with scratch() as sandbox:
        cluster, database = new_cluster(sandbox), sandbox.directory / "database"
        cluster.admin("admin", "archive", "set", place)
        web = new_user(cluster, "ann")
        for folder in ("/small", "/large"):
            web.mkdir(folder)
        connection = sqlite3.connect(database, isolation_level=None, check_same_thread=False)
        connection.executescript("pragma journal_mode = wal; create table items (number)")
        litestream = sandbox.program("litestream").with_env(AWS_REGION="us-east-1", **VARIABLES)
        replicating = litestream.spawn("replicate", database, replica)
        small = Writer(lambda at: web.put(f"/small/{at}", b"x").json()["version"], 0.01)
        large = Writer(lambda at: web.put(f"/large/{at}", body(at)).json()["version"], 0.1)
        rows = Writer(lambda at: connection.execute("insert into items values (?)", (at,)), 0.01)
        time.sleep(4 + random.random() * 2)
        killed, rows.is_stopped = time.monotonic(), True
        replicating.send(signal.SIGKILL)
        burn(cluster)
        for writer in (small, large, rows):
            writer.join()
        restore(cluster, place, "--read-only", "--accept-missing-content")
        metadata = small.loss(len(cluster.admin.json("--namespace", "~ann", "ls", "/small")), killed)
        burn(cluster)
        restore(cluster, place, "--read-only")
        count = len(cluster.admin.json("--namespace", "~ann", "ls", "/large"))
        assert all(web.get(f"/large/{at}").body == body(at) for at in range(count))
        litestream("restore", "-o", "restored", replica)
        (kept,) = sqlite3.connect(sandbox.directory / "restored").execute("select count(*) from items").fetchone()
        return metadata, large.loss(count, killed), rows.loss(kept, killed)


def write_small_files(folder: Path, count: int) -> None:
    for number in range(count):
        write(folder / f"{number // 1000}/{number}", os.urandom(50))


def wait_for_archive(cluster: Cluster) -> None:
    started = time.monotonic()
    until(lambda: cluster.report("archive", "status")["content_lag_ms"] / 1000 + 0.5 < time.monotonic() - started, 0.2)


def measure_cost() -> None:
    with scratch() as sandbox:
        write_small_files(sandbox.directory / "files", COMMITS)
        seconds: dict[bool, list[float]] = {False: [], True: []}
        for number, is_on in enumerate([False, True, True, False] * 3):
            cluster = new_cluster(sandbox)
            # A cluster is busy just after its start, so both kinds get the same time to settle.
            cluster.admin("admin", "archive", "set", f"s3://locked/cost-{number}")
            cluster.admin("admin", "archive", "drill")
            if not is_on:
                cluster.admin("admin", "archive", "off", "--yes")
            seconds[is_on].append(timed(cluster.admin, "put", "files", "/files"))
            burn(cluster)
        off, on = (COMMITS / statistics.median(seconds[is_on]) for is_on in (False, True))
        print(f"files per second: {off:,.0f} without the archive, {on:,.0f} with it ({on / off - 1:+.1%})", flush=True)
        for is_on, times in seconds.items():
            print(f"  runs {'with' if is_on else 'without'}: {min(times):.2f} to {max(times):.2f} s", flush=True)


def measure_restore() -> None:
    with scratch() as sandbox:
        cluster, batch = new_cluster(sandbox), min(FILES, 100_000)
        write_small_files(sandbox.directory / "files", batch)
        write(sandbox.directory / "large", body(0))
        cluster.admin("admin", "archive", "set", "s3://locked/log")
        cluster.admin("put", "large", "/large")
        for number in range(FILES // batch):
            cluster.admin("put", "files", f"/{number}")
        wait_for_archive(cluster)
        cluster.admin("admin", "archive", "set", "s3://locked/base")
        until(lambda: cluster.report("archive", "status")["content_lag_ms"] is not None, 0.5)

        def serve(place: str) -> None:
            restore(cluster, place, "--read-only")
            assert cluster.admin.json("du", "--quick", "/")["files"] == FILES + 1
            assert cluster.admin("cat", "/large").stdout == body(0)

        for kind in ("log", "base"):
            burn(cluster)
            print(f"{FILES:,} files in the {kind} serve after {timed(serve, f's3://locked/{kind}'):.1f} s", flush=True)


def run() -> None:
    print_load()
    with private_network(), scratch() as sandbox:
        start_bucket(sandbox)
        losses = zip(*(lose_site(number) for number in range(ROUNDS)), strict=True)
        for label, seconds in zip(("metadata", "content", "Litestream"), losses, strict=False):
            print(f"RPO of {label}: median {statistics.median(seconds):.2f} s, worst {max(seconds):.2f} s", flush=True)
        if COMMITS:
            measure_cost()
        if FILES:
            measure_restore()


def run_rewind() -> None:
    print_load()
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        phone, laptop = cluster.user("ann"), Device.join(cluster, "ann", "laptop")
        write_documents(laptop.folder, DOCUMENTS)
        laptop.once()
        before = contents(laptop.folder)
        laptop.launch(laptop.folder, "/box")
        laptop.settle()
        attack = threading.Thread(target=encrypt, args=(laptop.folder,))
        attack.start()
        noticed = timed(until, lambda: phone.attempt("alarm", "list").code == 3, 0.1)
        print(f"alarm after {noticed:.1f} s", flush=True)
        attack.join()
        until(lambda: laptop.try_sync("status", "--wait") == 0, 1)
        laptop.quit()
        ages = [word for age in ("--every", "--hourly", "--daily", "--weekly") for word in (age, "0h")]
        laptop.cloudsync("policy", "set", *ages, "--newest", 1, "--yes")
        laptop.cloudsync("rm", "-r", "/box")
        laptop.cloudsync("trash", "empty", "--yes")
        alarm, *_ = phone.attempt("-o", "json", "alarm", "list").json()
        print(f"{DOCUMENTS:,} files are rewound in {timed(phone, *alarm['rewind'].split()[1:]):.1f} s", flush=True)
        phone("get", "/box", "after")
        differences = set(contents(sandbox.directory / "after").items()) ^ set(before.items())
        assert not differences, sorted(path for path, _ in differences)[:10]
        print("all are as they were")
