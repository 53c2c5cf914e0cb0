"""The planner's disk operations, which decide its count of machines, against those that are counted.

It prints both, which `-s` shows.
"""

import math
import re
from statistics import NormalDist

import pytest

from harness import binary
from harness.archives import archived
from harness.ransomware import contents
from harness.trees import write_random

DAY_SECONDS = 86_400
READS = "read,pread64,readv,preadv,preadv2"


def log_normal_sizes(count, mean_size, spread):
    deviations = (NormalDist().inv_cdf((number + 0.5) / count) for number in range(count))
    return [round(mean_size * math.exp(spread * each - spread**2 / 2)) for each in deviations]


def compare_with_plan(cloudsync, profile, files, writes, reads, objects):
    """Each file was uploaded, archived and downloaded once."""
    count, mean_size, spread = files
    demand = ("--users", 1, "--files", 1000, "--bytes", 1000 * mean_size, f"--size-spread={spread}")
    # So many a day that the rate of one second is this test's work.
    load = ("--operations", 2 * count * DAY_SECONDS, "--write-percent", 50, "--peak", 1, "--profile", profile)
    plan = cloudsync.attempt("-o", "json", "admin", "plan", *demand, *load, "--keep-copies").json()
    predicted = plan["peak"]["disk_operations_per_s"]
    predicted_objects = plan["archive"]["monthly_objects"] / (30 * DAY_SECONDS)
    print(f"{profile}: {predicted} operations predicted, {writes} shards written and {reads} reads counted")
    print(f"{profile}: {predicted_objects:.0f} archived objects predicted, {objects} counted")
    assert plan["disk_index"] == "data"
    assert predicted == pytest.approx(writes + reads, rel=0.2)
    assert predicted_objects == pytest.approx(objects, rel=0.2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("nodes", "profile", "files"),
    [
        (3, "2+1", (30, 1_000_000, 1.0)),
        pytest.param(9, "4+2", (300, 100_000, 1.5), marks=pytest.mark.release),
        pytest.param(27, "6+3", (3000, 30_000, 2.0), marks=pytest.mark.release),
    ],
)
def test_a_plan_predicts_the_operations_of_simulated_clusters(cluster, sandbox, nodes, profile, files):
    sim = sandbox.program(binary("sim"))
    counts = sim("operations", "--nodes", nodes, "--profile", profile, *log_normal_sizes(*files)).json()
    compare_with_plan(cluster.cloudsync, profile, files, **counts)


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.root
@pytest.mark.parametrize(
    ("profile", "files"), [("4+2", (1000, 100_000, 2.4)), ("2+1", (100, 1_000_000, 1.5)), ("3+3", (500, 30_000, 1.0))]
)
def test_a_plan_predicts_the_operations_of_the_disks(cluster, sandbox, work, profile, files):
    sandbox.env |= {"CLOUDSYNC_DISK_INDEX": "data", "CLOUDSYNC_CLUSTER__PROFILE": profile}
    (work / "files").mkdir()
    for number, size in enumerate(log_normal_sizes(*files)):
        write_random(work / "files" / str(number), size)
    server = cluster.up("--no-search")
    cluster.admin("admin", "archive", "set", "archive")
    archived(cluster)
    # A plan lists its sequential reading apart.
    cluster.admin("admin", "disk", "scrub", "pause")
    # A look into the page cache that fails does not reach the disk.
    strace = sandbox.program("strace").with_options("-fy", "--successful-only", f"--trace={READS}", "-o", "trace")
    tracer = strace.spawn("-p", server.child.pid)
    tracer.wait_for("attached")
    cluster.admin("put", "files", "/files")
    archived(cluster)
    cluster.admin("get", "/files", "back")
    tracer.stop()
    assert contents(work / "back") == contents(work / "files")
    reads = len(re.findall(r"read\w*\(\d+<[^>]*/disk\d+/", (work / "trace").read_text()))
    writes = sum(disk["records"] for disk in cluster.report("disk", "list"))
    compare_with_plan(cluster.cloudsync, profile, files, writes, reads, len(list(work.glob("archive/content/*/*"))))
