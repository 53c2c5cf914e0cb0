"""The problems of distance and loss: long links, regions, edges, phones and disasters."""

import filecmp
import os
import random
import re
import shutil
import signal
import time

import browser
import distance
import recovery
from harness import Cluster
from harness.edge import Edge
from harness.network import traffic
from harness.regions import Regions
from harness.web_api import new_user
from measuring import private_network, require, scratch, timed, until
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
    return [Row(10, "Read in Europe what was just saved in the US", "After 2 to 5 min", result)]


def edge() -> list[Row]:
    """A few files are popular, by Zipf's law."""
    size, files, download_count = 1_000_000, range(50), 1000
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        ann = cluster.user("ann")
        for number in files:
            ann("put", "-", f"/{number}", stdin=random.Random(number).randbytes(size))
        cluster.admin("admin", "cert", "issue", "edge/asia", "--out", "asia.cred")
        cache = Edge(cluster.acting_as("asia"), "--cache", "cache", "--cache-size", "1GB", "--listen", "127.0.0.1:0")
        with cache.growth() as grown:
            for number in random.Random(11).choices(files, [1 / (1 + rank) for rank in files], k=download_count):
                assert len(ann("--edge", cache.addresses["native"], "cat", f"/{number}").stdout) == size
    whole, fetched = size * download_count, grown["origin_bytes_total"]
    assert grown["served_bytes_total"] >= whole, "some downloads went past the edge"
    problem = f"{download_count:,} downloads of {len(files)} files, through an edge"
    before, result = (f"{count / 1e6:,.0f} MB leave the centre" for count in (whole, fetched))
    return [Row(11, problem, before, result)]


def phone() -> list[Row]:
    figures = "\n".join(browser.figures("phone", hidden_seconds=60))

    def figure(label: str) -> float:
        found = re.search(rf"{label}\D+([\d.]+)", figures)
        assert found, figures
        return float(found[1])

    seconds, moved = figure("a warm start has a working list after") / 1000, figure("a warm start moves")
    result = f"{duration(seconds)} and {moved:.0f} kB; {figure('hidden seconds move'):.0f} bytes in a hidden minute"
    return [Row(13, "Open the app on a slow phone, with 100,000 files", "30 to 60 s", result)]


def disaster() -> list[Row]:
    batch, count = 100_000, 1_000_000
    with private_network(), scratch() as sandbox:
        cluster, archive = recovery.new_cluster(sandbox), str(sandbox.directory / "archive")
        cluster.admin("admin", "archive", "set", archive)
        recovery.write_small_files(sandbox.directory / "files", batch)
        for number in range(count // batch):
            cluster.admin("put", "files", f"/{number}")
        shutil.rmtree(sandbox.directory / "files")
        recovery.wait_for_archive(cluster)
        web = new_user(cluster, "ann")
        writer = recovery.Writer(lambda at: web.put(f"/{at}", recovery.body(at)).json()["version"], 0.1)
        time.sleep(10)
        killed = time.monotonic()
        recovery.burn(cluster)
        writer.join()
        seconds = timed(recovery.restore, cluster, archive, "--read-only")
        assert cluster.admin.json("du", "--quick", "/")["files"] == count
        kept = len(cluster.admin.json("--namespace", "~ann", "ls", "/"))
        assert kept, "nothing of the last ten seconds is left"
        assert all(web.get(f"/{at}").body == recovery.body(at) for at in range(kept))
    lost = writer.loss(kept, killed)
    return [
        Row(14, "Work lost with the whole site", "Up to 24 h", duration(lost)),
        Row(14, "Serve a million small files again", "8 to 12 h, for 5 PB", duration(seconds)),
    ]
