"""Measures an edge that can cache a tenth of the content, 50 ms from its cluster. ZIPF sets the load's exponent."""

import os
import statistics

import pytest

from harness import network
from harness.delay import DelayingRelay
from harness.edge import (
    CLIP_SIZE,
    FILES,
    NAMES,
    READERS,
    REQUESTS,
    ROUND_TRIP_SECONDS,
    VIDEO_SIZE,
    distant_edge,
    popular_names,
)

pytestmark = [pytest.mark.acceptance, pytest.mark.root]

ZIPF = float(os.environ.get("ZIPF", "1.0"))
START_SIZE = 1 << 20


@pytest.fixture
def site(cluster):
    with distant_edge(cluster) as started:
        if not started:
            pytest.skip("this user cannot create network namespaces")
        yield started


def hit_rate(grown):
    return 1 - grown["origin_bytes_total"] / grown["served_bytes_total"]


def test_a_distant_edge_meets_its_goals(sandbox, site):
    cold = site.load(["clip"] * READERS)
    reads, chunks = cold["origin_reads_total"], cold["cache_chunks"]
    print(f"{READERS} readers of a cold file: {reads} origin reads for {chunks} chunks")
    assert (reads, cold["origin_bytes_total"]) == (chunks, CLIP_SIZE), "each chunk is read from the origin once"

    rate = hit_rate(site.load(popular_names(ZIPF)))
    print(f"Zipf {ZIPF}, {REQUESTS} requests from cold: {rate:.1%} of bytes hit")
    assert rate >= 0.6, "60% of the bytes hit"
    site.load(NAMES[FILES // 2 :])
    rate = hit_rate(site.load(NAMES[:30]))
    print(f"after a scan of 5 times the cache: {rate:.1%} of the 30 most popular files hit")
    assert rate >= 0.9, "popular files survive a scan"

    near, distant = site.edge.port("web"), network.free_port()
    DelayingRelay(sandbox, ROUND_TRIP_SECONDS).listen(distant, near)
    ports = {"cold": near, "cached": near, "cached, viewer 50 ms from the edge": distant}
    times = {scenario: [] for scenario in ports}
    for offset in range(0, VIDEO_SIZE, VIDEO_SIZE // 4):
        for scenario, port in ports.items():
            times[scenario].append(site.read("video", offset, START_SIZE, port))
            # Waits until it has stopped reading ahead.
            site.edge.metrics()
    for scenario, measured in times.items():
        figures = f"median {statistics.median(measured):.0f} ms, worst {max(measured):.0f} ms of {len(measured)}"
        print(f"first MiB of a video, {scenario}: {figures}")
    assert max(map(max, times.values())) < 500, "a video starts within 500 ms"
