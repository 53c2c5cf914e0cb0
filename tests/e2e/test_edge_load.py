"""Measures an edge that can cache a tenth of the content, 50 ms from its cluster. ZIPF sets the load's exponent."""

import contextlib
import os
import random
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest

from harness import network
from harness.delay import DelayingRelay
from harness.edge import Edge
from harness.trees import write
from harness.web_api import BASE, Browser, token_in

pytestmark = [pytest.mark.acceptance, pytest.mark.root]

ZIPF = float(os.environ.get("ZIPF", "1.0"))
FILES, REQUESTS, READERS = 1000, 8000, 24
VIDEO_SIZE, START_SIZE, CLIP_SIZE = 40_000_000, 1 << 20, 6_000_000
ROUND_TRIP_SECONDS = 0.05
NAMES = [str(number) for number in range(FILES)]


@pytest.fixture
def media(work):
    rng = random.Random(1)
    sizes = {name: rng.randrange(50_000, 250_000) for name in NAMES} | {"video": VIDEO_SIZE, "clip": CLIP_SIZE}
    for name, size in sizes.items():
        write(work / "media" / name, rng.randbytes(size))
    return work / "media"


@pytest.fixture
def edge(cluster, sandbox, media):
    """The edge and the test are in a network where the cluster's addresses lead through a delaying relay."""
    cluster.up("--web", "127.0.0.1:0", "--s3", "off")
    cluster.user("ann")("put", media, "/media")
    cluster.admin("admin", "cert", "issue", "edge/far", "--out", "far.cred")
    cache_size = sum((media / name).stat().st_size for name in NAMES) // 10
    relay = DelayingRelay(sandbox, ROUND_TRIP_SECONDS)
    with network.new_namespace() as is_entered:
        if not is_entered:
            pytest.skip("this user cannot create network namespaces")
        for port in (cluster.port, urlsplit(cluster.web).port):
            relay.listen(port, port)
        cache = ("--cache", "cache", "--cache-size", cache_size)
        yield Edge(cluster.acting_as("far"), *cache, "--web", "127.0.0.1:0", "--web-origin", cluster.web)


def hit_rate(grown):
    return 1 - grown["origin_bytes_total"] / grown["served_bytes_total"]


def test_a_distant_edge_meets_its_goals(sandbox, work, media, edge):
    authorization, near = f"Bearer {token_in(work / 'ann.cred')}", edge.port("web")

    def read(name, start=0, count=None, port=near):
        """Requests an open range on a new connection, like a player. Returns the milliseconds for `count` bytes."""
        headers = {"Authorization": authorization, "Range": f"bytes={start}-"}
        started = time.monotonic()
        with contextlib.closing(Browser(f"http://127.0.0.1:{port}").connect()) as connection:
            connection.request("GET", f"{BASE}/content?path=/media/{name}", headers=headers)
            received = connection.getresponse().read(count)
            elapsed = time.monotonic() - started
        with (media / name).open("rb") as file:
            file.seek(start)
            if received != file.read(count):
                pytest.fail(f"{name} is wrong: {received[:200]}")
        return elapsed * 1000

    def load(names):
        with edge.growth() as grown, ThreadPoolExecutor(READERS) as readers:
            list(readers.map(read, names))
        return grown

    cold = load(["clip"] * READERS)
    reads, chunks = cold["origin_reads_total"], cold["cache_chunks"]
    print(f"{READERS} readers of a cold file: {reads} origin reads for {chunks} chunks")
    assert (reads, cold["origin_bytes_total"]) == (chunks, CLIP_SIZE), "each chunk is read from the origin once"

    rate = hit_rate(load(random.Random(2).choices(NAMES, [rank**-ZIPF for rank in range(1, FILES + 1)], k=REQUESTS)))
    print(f"Zipf {ZIPF}, {REQUESTS} requests from cold: {rate:.1%} of bytes hit")
    assert rate >= 0.6, "60% of the bytes hit"
    load(NAMES[FILES // 2 :])
    rate = hit_rate(load(NAMES[:30]))
    print(f"after a scan of 5 times the cache: {rate:.1%} of the 30 most popular files hit")
    assert rate >= 0.9, "popular files survive a scan"

    distant = network.free_port()
    DelayingRelay(sandbox, ROUND_TRIP_SECONDS).listen(distant, near)
    ports = {"cold": near, "cached": near, "cached, viewer 50 ms from the edge": distant}
    times = {scenario: [] for scenario in ports}
    for offset in range(0, VIDEO_SIZE, VIDEO_SIZE // 4):
        for scenario, port in ports.items():
            times[scenario].append(read("video", offset, START_SIZE, port))
            # Waits until it has stopped reading ahead.
            edge.metrics()
    for scenario, measured in times.items():
        figures = f"median {statistics.median(measured):.0f} ms, worst {max(measured):.0f} ms of {len(measured)}"
        print(f"first MiB of a video, {scenario}: {figures}")
    assert max(map(max, times.values())) < 500, "a video starts within 500 ms"
