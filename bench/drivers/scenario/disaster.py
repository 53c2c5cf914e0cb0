"""The problem of a lost site, whose archive is a bucket far away."""

import random
import shutil
import time
from urllib.parse import urlsplit

import recovery
from harness import Cluster
from harness.delay import DelayingRelay
from harness.network import free_port
from harness.s3 import announced_gateway
from harness.trees import write
from harness.web_api import new_user
from measuring import private_network, scratch, setting, until
from scenario.row import Row, duration

LARGE_FILES, ROUND_TRIP_SECONDS = setting("LARGE_FILES", 1000), 0.08
BUCKET = "offsite"
ARCHIVE = f"s3://{BUCKET}/archive"


def large_file(number: int) -> bytes:
    return random.Random(f"large {number}").randbytes(1_000_000)


def start_distant_bucket(offsite: Cluster) -> dict[str, str]:
    """Returns the variables that lead to it through a delaying relay."""
    offsite.up("--no-search")
    gateway = announced_gateway(offsite, offsite.user("keeper"))
    gateway.client().create_bucket(Bucket=BUCKET)
    port, target = free_port(), urlsplit(gateway.url).port
    assert target, gateway.url
    DelayingRelay(offsite.sandbox, ROUND_TRIP_SECONDS).listen(port, target)
    return {
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}",
        "AWS_ACCESS_KEY_ID": gateway.key.access_key,
        "AWS_SECRET_ACCESS_KEY": gateway.key.secret_key,
    }


def fill(cluster: Cluster) -> int:
    """Stores small files, which are only metadata, and large ones, which have chunks. Returns the small ones' count."""
    batch = min(recovery.FILES, 100_000)
    batch_count = recovery.FILES // batch
    recovery.write_small_files(cluster.work / "small", batch)
    for number in range(batch_count):
        cluster.admin("put", "small", f"/{number}")
    for number in range(LARGE_FILES):
        write(cluster.work / f"large/{number}", large_file(number))
    cluster.admin("put", "large", "/large")
    for folder in ("small", "large"):
        shutil.rmtree(cluster.work / folder)
    return batch * batch_count


def lose_site() -> list[Row]:
    with private_network(), scratch() as far_away, scratch() as sandbox:
        offsite = Cluster(far_away)
        cluster = recovery.new_cluster(sandbox, start_distant_bucket(offsite))
        cluster.admin("admin", "archive", "set", ARCHIVE)
        small_count = fill(cluster)
        recovery.wait_for_archive(cluster)
        web = new_user(cluster, "ann")
        writer = recovery.Writer(lambda at: web.put(f"/{at}", recovery.body(at)).json()["version"], 0.1)
        time.sleep(10)
        assert writer.is_alive(), "the writer failed before the loss"
        killed = time.monotonic()
        recovery.burn(cluster)
        writer.join()

        started = time.monotonic()
        recovery.restore(cluster, ARCHIVE, "--read-only")
        assert cluster.admin("cat", "/large/0").stdout == large_file(0)
        serving = time.monotonic() - started
        until(lambda: cluster.report("archive", "status")["restoring_from"] is None, 0.5)
        refilled = time.monotonic() - started

        # Otherwise a read would fetch whatever the restore has left out.
        offsite.stop()
        assert cluster.admin.json("du", "--quick", "/")["files"] == small_count + LARGE_FILES
        cluster.admin("get", "/large", "restored")
        assert all((cluster.work / f"restored/{at}").read_bytes() == large_file(at) for at in range(LARGE_FILES))
        kept = len(cluster.admin.json("--namespace", "~ann", "ls", "/"))
        assert kept, "nothing of the last ten seconds is left"
        assert all(web.get(f"/{at}").body == recovery.body(at) for at in range(kept))
    loss = f"Work lost in one loss of the site, with the archive {duration(ROUND_TRIP_SECONDS)} away"
    restore = f"Restore {small_count:,} files of 50 bytes and {LARGE_FILES:,} of 1 MB from it"
    result = f"A large file is read after {duration(serving)}; all content is back after {duration(refilled)}"
    return [
        Row(14, loss, "Up to 24 h", duration(writer.loss(kept, killed))),
        Row(14, restore, "8 to 12 h, for 5 PB", result),
    ]
