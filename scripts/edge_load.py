"""Generates the content, load and report for scripts/accept-edge.sh. Every downloaded byte is verified."""

import contextlib
import http.client
import random
import statistics
import subprocess
import sys
import time
import tomllib
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

WORK = Path(sys.argv[2])
FILES, REQUESTS, READERS = 1000, 8000, 24
VIDEO_SIZE, START_SIZE, CLIP_SIZE = 40_000_000, 1 << 20, 6_000_000
ROUND_TRIP_MS = 50
# Ports in the edge's own network namespace. DISTANT leads to EDGE through the relay.
EDGE, METRICS, DISTANT = 7490, 7491, 7492


def create() -> None:
    rng = random.Random(1)
    sizes = {str(n): rng.randrange(50_000, 250_000) for n in range(FILES)} | {"video": VIDEO_SIZE, "clip": CLIP_SIZE}
    (WORK / "media").mkdir()
    for name, size in sizes.items():
        (WORK / "media" / name).write_bytes(rng.randbytes(size))


@contextlib.contextmanager
def running(*command: str) -> Iterator[None]:
    """Runs a server that prints a line when it is ready."""
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout and process.stdout.readline(), command
            yield
        finally:
            process.kill()


def metrics() -> Counter[str]:
    """The edge's metrics, once it is idle."""
    while True:
        connection = http.client.HTTPConnection("127.0.0.1", METRICS)
        connection.request("GET", "/metrics")
        rows = (line.split() for line in connection.getresponse().read().decode().splitlines() if line[0] != "#")
        values = Counter({name.removeprefix("cloudsync_edge_"): int(value) for name, value in rows})
        if not values["loading_chunks"]:
            return values
        time.sleep(0.02)


def read(name: str, start: int = 0, count: int | None = None, port: int = EDGE) -> float:
    """Requests an open range on a new connection, like a player. Returns the milliseconds until `count` bytes arrive."""
    token = tomllib.loads((WORK / "ann.cred").read_text())["token"]
    headers = {"Authorization": f"Bearer {token}", "Range": f"bytes={start}-"}
    started = time.monotonic()
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("GET", f"/api/v1/content?path=/media/{name}", headers=headers)
        received = connection.getresponse().read(count)
        elapsed = time.monotonic() - started
    with (WORK / "media" / name).open("rb") as file:
        file.seek(start)
        assert received == file.read(count), (name, received[:200])
    return elapsed * 1000


def load(names: list[str]) -> Counter[str]:
    before = metrics()
    with ThreadPoolExecutor(READERS) as readers:
        list(readers.map(read, names))
    return metrics() - before


def hit_rate(growth: Counter[str]) -> float:
    return 1 - growth["origin_bytes_total"] / growth["served_bytes_total"]


def results(exponent: float) -> Iterator[tuple[bool, str]]:
    cold = load(["clip"] * READERS)
    reads, chunks = cold["origin_reads_total"], cold["cache_chunks"]
    is_once = reads == chunks and cold["origin_bytes_total"] == CLIP_SIZE
    yield is_once, f"{READERS} readers of a cold file: {reads} origin reads for {chunks} chunks (goal 1 each)"

    names, rng = [str(n) for n in range(FILES)], random.Random(2)
    weights = [rank**-exponent for rank in range(1, FILES + 1)]
    rate = hit_rate(load(rng.choices(names, weights, k=REQUESTS)))
    yield rate >= 0.6, f"Zipf {exponent}, {REQUESTS} requests from cold: {rate:.1%} of bytes hit (goal 60%)"
    load(names[FILES // 2 :])
    rate = hit_rate(load(names[:30]))
    yield rate >= 0.9, f"after a scan of 5 times the cache: {rate:.1%} of the 30 most popular files hit"

    offsets = range(0, VIDEO_SIZE, VIDEO_SIZE // 4)
    scenarios = {"cold": EDGE, "cached": EDGE, f"cached, viewer {ROUND_TRIP_MS} ms from the edge": DISTANT}
    rounds = [[(read("video", at, START_SIZE, port), metrics())[0] for port in scenarios.values()] for at in offsets]
    for scenario, times in zip(scenarios, zip(*rounds)):
        figures = f"median {statistics.median(times):.0f} ms, worst {max(times):.0f} ms of {len(times)}"
        yield max(times) < 500, f"first MiB of a video, {scenario}: {figures} (goal 500)"


def measure(binary: str, native: str, web: str, exponent: str) -> None:
    content = sum((WORK / "media" / str(n)).stat().st_size for n in range(FILES))
    print(f"{FILES} files, {content / 1e6:.0f} MB; cache {content / 1e7:.0f} MB; {ROUND_TRIP_MS} ms round trip to the cluster")
    routes = (f"{native}={WORK}/native.sock", f"{web}={WORK}/web.sock", f"{DISTANT}={EDGE}")
    edge = (
        *(binary, "edge", f"--credentials={WORK}/far.cred", f"--cache={WORK}/cache", f"--cache-size={content // 10}"),
        *(f"--web=127.0.0.1:{EDGE}", f"--web-origin=http://127.0.0.1:{web}", f"--metrics=127.0.0.1:{METRICS}"),
    )
    verdicts: Counter[bool] = Counter()
    with running(sys.executable, "scripts/delay.py", str(ROUND_TRIP_MS), *routes), running(*edge):
        for is_met, text in results(float(exponent)):
            print("ok   " if is_met else "FAIL ", text, flush=True)
            verdicts[is_met] += 1
    print(f"{verdicts[True]} passed, {verdicts[False]} failed")
    sys.exit(verdicts[False] > 0)


if __name__ == "__main__":
    {"create": create, "measure": measure}[sys.argv[1]](*sys.argv[3:])
