"""The problems of distance: long links, regions, edges and phones."""

import filecmp
import os
import re
import signal
import time

import browser
import distance
from harness import Cluster
from harness.edge import NAMES, distant_edge, popular_names
from harness.network import traffic
from harness.regions import Regions
from measuring import private_network, require, scratch, until
from scenario.row import Row, duration


def upload() -> list[Row]:
    size = 1 << 30
    require("curl", "rsync")
    with private_network(), scratch() as sandbox:
        site = distance.Site(sandbox)
        site.source.write_bytes(os.urandom(size))

        def sent() -> int:
            return traffic(site.laptop.link)[0]

        started = time.monotonic()
        first = site.cloudsync.spawn("put", site.source, "/video")
        until(lambda: not first.is_running or sent() > size * 0.95, 0.05)
        assert first.stop(signal.SIGKILL) == 128 + signal.SIGKILL, first.output
        site.cloudsync("put", site.source, "/video")
        seconds, excess = time.monotonic() - started, sent() / size - 1
        site.cluster.acting_as("ann")("get", "/video", site.copy)
        assert filecmp.cmp(site.source, site.copy, shallow=False)
    problem = f"Upload 1 GiB over {distance.MEGABITS} Mbit/s with loss, killed near the end"
    result = f"{duration(seconds)}, with {excess:.0%} more bytes than the file"
    return [Row(1, problem, "20 to 30 min, and all again", result)]


def regions() -> list[Row]:
    with private_network(), scratch() as sandbox:
        world = Regions(Cluster(sandbox))
        writer, reader, times = world.at("us-east"), world.at("europe"), []
        world.lead_from("us-east")
        until(lambda: writer("admin", "cluster", "status"), 0.5)
        for number in range(20):
            content = os.urandom(1_000_000)
            writer("put", "-", f"/{number}", stdin=content)
            started = time.monotonic()
            assert reader("cat", f"/{number}").stdout == content
            times.append(time.monotonic() - started)
    result = f"At the first attempt, which takes {duration(max(times))} at worst"
    problem = "Read a new file of 1 MB in another region, simulated by delays on one machine"
    return [Row(10, problem, "After 2 to 5 min", result)]


def edge() -> list[Row]:
    with private_network(), scratch() as sandbox, distant_edge(Cluster(sandbox)) as site:
        assert site, "cannot create the edge's network"
        names = popular_names(exponent=1.0)
        grown = site.load(names)
        whole = sum((site.media / name).stat().st_size for name in names)
    assert grown["served_bytes_total"] >= whole, "some downloads went past the edge"
    fetched = grown["origin_bytes_total"]
    problem = f"{len(names):,} downloads of {len(NAMES):,} files, through an edge that holds a tenth of them"
    result = f"{fetched / 1e6:,.0f} of {whole / 1e6:,.0f} MB leave the centre: {1 - fetched / whole:.0%} hit the cache"
    return [Row(11, problem, "Every byte leaves the centre", result)]


def phone() -> list[Row]:
    figures = "\n".join(browser.figures("phone", hidden_seconds=60))

    def figure(label: str) -> float:
        found = re.search(rf"{label}\D+([\d.]+)", figures)
        assert found, figures
        return float(found[1])

    seconds, moved = figure("a warm start has a working list after") / 1000, figure("a warm start moves")
    result = f"{duration(seconds)} and {moved:.0f} kB; {figure('hidden seconds move'):.0f} bytes in a hidden minute"
    problem = "Open the web app again in a browser slowed like a phone, with 100,000 files"
    return [Row(13, problem, "30 to 60 s", result)]
