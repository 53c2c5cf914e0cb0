"""Three regions of real processes, 80 to 140 ms apart. Run the acceptance tests as root on a quiet machine.

They print what they measure, which `-s` shows.
"""

import itertools
import json
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually
from harness.regions import NODES, Regions, failures, latency_ms, percentiles, write_more, writes
from harness.trees import write_random

AMERICA = ("us-east", "us-west")

acceptance = pytest.mark.acceptance


@pytest.fixture
def regions(cluster):
    regions = Regions(cluster)
    assert "kept apart by" in regions.nodes.dev("up"), "nine nodes in three regions start"
    assert regions.lead_from("europe"), "the namespace moves to europe, and its leader is there"
    return regions


@pytest.fixture
def only(regions, work):
    """The content of /only in the namespace `local`, which only europe has."""
    europe = regions.at("europe")
    assert europe("admin", "namespace", "create", "local"), "a namespace is created"
    assert europe("admin", "region", "policy", "local", "one-region"), "the namespace is set to one-region"
    file = write_random(work / "only", 100_000)
    assert europe("--namespace", "local", "put", file, "/only"), "it gets a file in europe"
    return file.read_bytes()


def shown(regions, field, *command):
    return [row[field] for row in regions.at("us-east").attempt("-o", "json", "admin", "region", *command).json()]


def heals(regions, region):
    return eventually(lambda: regions.at(region)("admin", "cluster", "status"))


@pytest.mark.parametrize(
    ("files", "limit_ms"),
    [
        # This limit only catches hangs.
        pytest.param(3, 60_000, marks=[pytest.mark.slow, pytest.mark.alone], id="small"),
        pytest.param(20, 5000, marks=acceptance, id="large"),
    ],
)
def test_the_leading_region_is_lost_while_all_regions_write(regions, only, files, limit_ms):
    east, west, europe = map(regions.at, NODES)
    *american, european = [regions.start_writer(region, region, 300_000) for region in NODES]
    assert write_more(files, *american, european), "all regions write at once"
    for node in NODES["europe"]:
        regions.nodes.send(node, signal.SIGKILL)
    assert write_more(files, *american), "the other regions continue writing"
    regions.stop_writers()
    print("milliseconds per write of 300 kB:", latency_ms(*american))
    assert failures(*american) == [], "no write failed"
    assert latency_ms(*american)["max"] <= limit_ms, "or took longer than the limit"
    assert eventually(lambda: shown(regions, "state", "list") == ["up", "up", "down"]), "the region shows as down"
    assert regions.lost_in("us-west") == [], "no acknowledged file is lost"
    assert shown(regions, "path", "stranded") == ["/only"], "the file that only europe had is listed as stranded"
    assert "region europe is down" in east.attempt("admin", "region", "lag"), "the lag report does not call it safe"
    assert east("--namespace", "local", "put", "only", "/only"), "a plain put repairs it"
    assert west("--namespace", "local", "cat", "/only").stdout == only, "so that it is readable"
    assert regions.nodes.dev("restart", *NODES["europe"]), "europe starts again"
    assert heals(regions, "europe"), "the cluster heals"
    assert regions.lost_in("europe") == [], "no acknowledged file is lost"
    assert east("admin", "region", "stranded", "--all"), "no file is stranded"
    assert eventually(lambda: europe("admin", "meta", "compare")), "the replicas are equal"


def restore_with_europe(regions):
    east, nodes = regions.at("us-east"), regions.nodes
    nodes.stop(*range(1, 7))
    for node in range(1, 10):
        shutil.rmtree(nodes.data(node) / "meta")
    assert east("admin", "backup", "restore", "backups", "--config", nodes.config(1))
    nodes.forget_logs()
    nodes.dev("up")
    assert heals(regions, "us-east"), "the restored cluster heals, with europe"
    recounted = "the audit of regional copies has finished missing=0"
    assert eventually(lambda: any(recounted in nodes.log(node) for node in range(1, 10))), "the copies are counted"
    assert east("admin", "region", "stranded", "--all"), "and none is missing"
    assert east.attempt("-o", "json", "admin", "lost", "list").json()["missing_chunks"] == 0


@pytest.mark.release
@pytest.mark.alone
def test_a_backup_from_an_outage_keeps_what_only_that_region_has(regions, only, work):
    east, europe = regions.at("us-east"), regions.at("europe").with_options("--namespace", "local")
    files = [write_random(work / str(size), size) for size in (20_000, 300_000, 40_000_000)]
    assert eventually(lambda: east("admin", "backup", "create", "backups"))
    for file in files:
        assert europe("put", file, f"/{file.name}")
    regions.nodes.kill(*NODES["europe"])
    assert eventually(lambda: shown(regions, "state", "list") == ["up", "up", "down"])
    assert east("admin", "backup", "create", "backups")

    restore_with_europe(regions)
    for _ in range(3):
        assert east("admin", "gc", "start", "--now", "--wait")
    for file in files:
        assert europe("cat", f"/{file.name}").stdout == file.read_bytes()


@pytest.mark.release
@pytest.mark.alone
def test_backups_and_garbage_collection_go_on_while_a_region_is_down(regions, only, work):
    east, europe, nodes = regions.at("us-east"), regions.at("europe"), regions.nodes
    large, small = write_random(work / "large", 40_000_000), write_random(work / "small", 300_000)
    assert europe("--namespace", "local", "put", large, "/large"), "a file with a manifest is only in europe"
    assert eventually(lambda: east("admin", "backup", "create", "backups")), "a backup has all regions"
    assert europe("put", small, "/between")
    nodes.kill(*NODES["europe"])
    assert eventually(lambda: shown(regions, "state", "list") == ["up", "up", "down"])

    east("admin", "gc", "start", "--now")
    assert eventually(lambda: "region europe is down, and no other has chunk" in east.attempt("admin", "gc", "status"))
    assert east("--namespace", "local", "put", large, "/large"), "the stranded file is uploaded again"
    assert east.json("admin", "gc", "start", "--now", "--wait")["cycles"], "so the next cycle finishes"
    assert east("put", small, "/during")
    assert "chunk index is from an earlier backup" in east("admin", "backup", "create", "backups")

    restore_with_europe(regions)
    assert east("--namespace", "local", "cat", "/only").stdout == only, "europe's own content is readable"
    assert east("admin", "verify"), "and so is every other file"
    assert {entry["name"] for entry in east.json("ls", "/")} == {"between", "during"}


@acceptance
def test_a_commit_in_europe_is_soon_visible_in_us_west(regions, sandbox):
    seen_ms, numbers = {}, itertools.count()

    def stamp(lines):
        for line in lines:
            seen_ms[json.loads(line).get("path", "/")] = round(time.time() * 1000)

    command = regions.at("us-west").with_options("-o", "json", "watch").command
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=sandbox.env) as watcher, ThreadPoolExecutor(1) as thread:
        try:
            thread.submit(stamp, watcher.stdout)
            ready = eventually(lambda: regions.at("europe")("mkdir", f"/ready-{next(numbers)}") and seen_ms)
            assert ready, "the watcher listens"
            writer = regions.start_writer("europe", "commit", 100, "--count", 201)
            writer.wait()
            assert eventually(lambda: "/commit-200" in seen_ms), "it sees the last commit"
        finally:
            watcher.kill()
    # The first write connects.
    visible = percentiles(seen_ms[f"/{write.name}"] - write.began_ms for write in writes(writer)[1:])
    print("milliseconds until acknowledged:", latency_ms(writer), "until visible:", visible)
    assert visible["p99"] <= 400, "p99 is at most 400 ms"


@acceptance
def test_every_policy_ends_with_its_copies(regions, only):
    for policy in ("one-region", "home-first", "region-safe"):
        regions.at("europe")("admin", "region", "policy", "home", policy)
        writer = regions.start_writer("europe", policy, 300_000, "--count", 20)
        writer.wait()
        print(f"{policy}, milliseconds per write of 300 kB:", latency_ms(writer))
    assert eventually(lambda: shown(regions, "name", "lag") == ["local"]), "the second copies are complete"
    assert regions.lost_in("us-east") == [], "no acknowledged file is lost"


@acceptance
def test_writes_continue_over_bad_links(regions):
    if regions.nodes.dev.json("up")["network"] != "network namespaces":
        pytest.skip("only links between network namespaces can be changed")
    faults = {"cut": "--loss 100", "one-way": "--loss 100 --one-way", "slow": "--delay 150", "lossy": "--loss 5"}
    for name, options in faults.items():
        writers = [regions.start_writer(region, f"{name}-{region}", 20_000) for region in AMERICA]
        write_more(2, *writers)
        for region in AMERICA:
            regions.nodes.dev("link", "europe", region, *options.split())
        assert write_more(10, *writers), f"{name}: writes continue"
        regions.stop_writers()
        for region in AMERICA:
            regions.nodes.dev("link", "europe", region)
        print(f"{name}, milliseconds per write:", latency_ms(*writers))
        assert failures(*writers) == [], "no write failed"
        assert heals(regions, "europe"), "the cluster heals"
    assert regions.lost_in("us-east") == [], "no acknowledged file is lost"


@acceptance
def test_a_region_is_evacuated_under_load(regions, only):
    region = regions.at("us-east").with_options("admin", "region")
    writers = [regions.start_writer(name, f"leaving-{name}", 20_000) for name in ("us-east", "europe")]
    assert region.attempt("evacuate", "europe").code == 4, "the evacuation is previewed first"
    assert region.attempt("remove", "europe", "--yes").code == 4, "a region in use cannot be removed"
    assert region("evacuate", "europe", "--yes"), "europe is evacuated"
    assert eventually(lambda: shown(regions, "state", "list")[2] == "evacuated"), "the evacuation completes"
    regions.stop_writers()
    print("milliseconds per write:", latency_ms(*writers))
    assert failures(*writers) == [], "no request failed"
    regions.nodes.kill(*NODES["europe"])
    assert eventually(lambda: region("remove", "europe", "--yes")), "the region is removed"
    assert heals(regions, "us-east"), "the cluster is healthy"
    assert regions.lost_in("us-east") == [], "no acknowledged file is lost"
    moved = regions.at("us-west")("--namespace", "local", "cat", "/only")
    assert moved.stdout == only, "its one-region file has moved"
