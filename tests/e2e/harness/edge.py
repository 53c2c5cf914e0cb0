"""A running `cloudsync edge`, its metrics, and a load that does not fit into its cache."""

import contextlib
import http.client
import json
import random
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from harness import network
from harness.cluster import Cluster
from harness.delay import DelayingRelay
from harness.programs import Argument, Program
from harness.trees import write
from harness.waiting import eventually
from harness.web_api import BASE, Browser, token_in

PREFIX = "cloudsync_edge_"

FILES, REQUESTS, READERS = 1000, 8000, 24
VIDEO_SIZE, CLIP_SIZE = 40_000_000, 6_000_000
ROUND_TRIP_SECONDS = 0.05
# The most popular comes first.
NAMES = [str(number) for number in range(FILES)]


class Edge:
    def __init__(self, cloudsync: Program, *options: Argument) -> None:
        """Waits until it listens. `cloudsync` has an edge's credentials."""
        self.process = cloudsync.spawn("-o", "json", "edge", "--metrics", "127.0.0.1:0", *options)
        eventually(lambda: not self.process.is_running or "}" in self.process.out.read_text())
        assert self.process.is_running, self.process.output
        # HOST:PORT for `native`, `web`, `s3` and `metrics`.
        self.addresses: dict[str, Any] = json.loads(self.process.out.read_text())

    def port(self, listener: str) -> int:
        return int(self.addresses[listener].rsplit(":", 1)[1])

    def page(self, path: str) -> str:
        """A page of the metrics listener."""
        with contextlib.closing(http.client.HTTPConnection(self.addresses["metrics"])) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def metrics(self) -> dict[str, int]:
        """The edge's own metrics without their prefix, once it is idle."""

        def when_idle() -> dict[str, int] | None:
            rows = (line.split() for line in self.page("/metrics").splitlines() if line.startswith(PREFIX))
            values = {name.removeprefix(PREFIX): int(value) for name, value in rows}
            return None if values["loading_chunks"] else values

        return eventually(when_idle)

    @contextlib.contextmanager
    def growth(self) -> Iterator[dict[str, int]]:
        """Afterwards, the result says by how much each metric grew."""
        before = self.metrics()
        grown: dict[str, int] = {}
        yield grown
        grown.update({name: value - before[name] for name, value in self.metrics().items()})


@dataclass(frozen=True)
class DistantEdge:
    """It serves the files of `media`: NAMES, of whose bytes it can cache a tenth, "video" and "clip"."""

    edge: Edge
    media: Path
    token: str

    def read(self, name: str, start: int = 0, count: int | None = None, port: int | None = None) -> float:
        """Requests an open range on a new connection, like a player. Returns the milliseconds for `count` bytes."""
        headers = {"Authorization": f"Bearer {self.token}", "Range": f"bytes={start}-"}
        started = time.monotonic()
        with contextlib.closing(Browser(f"http://127.0.0.1:{port or self.edge.port('web')}").connect()) as connection:
            connection.request("GET", f"{BASE}/content?path=/media/{name}", headers=headers)
            received = connection.getresponse().read(count)
            elapsed = time.monotonic() - started
        with (self.media / name).open("rb") as file:
            file.seek(start)
            if received != file.read(count):
                raise AssertionError(f"{name} is wrong: {received[:200]!r}")
        return elapsed * 1000

    def load(self, names: Iterable[str]) -> dict[str, int]:
        """Reads these files concurrently, and says by how much each metric grew."""
        with self.edge.growth() as grown, ThreadPoolExecutor(READERS) as readers:
            list(readers.map(self.read, names))
        return grown


def popular_names(exponent: float) -> list[str]:
    """Requests that follow Zipf's law."""
    return random.Random(2).choices(NAMES, [rank**-exponent for rank in range(1, FILES + 1)], k=REQUESTS)


@contextlib.contextmanager
def distant_edge(cluster: Cluster) -> Iterator[DistantEdge | None]:
    """Starts the cluster and an edge. None if this user cannot create network namespaces.

    The edge and the block are in a network where the cluster's addresses lead through a delaying relay.
    """
    rng, media = random.Random(1), cluster.work / "media"
    sizes = {name: rng.randrange(50_000, 250_000) for name in NAMES} | {"video": VIDEO_SIZE, "clip": CLIP_SIZE}
    for name, size in sizes.items():
        write(media / name, rng.randbytes(size))
    cluster.up("--web", "127.0.0.1:0", "--s3", "off")
    cluster.user("ann")("put", media, "/media")
    cluster.admin("admin", "cert", "issue", "edge/far", "--out", "far.cred")
    relay = DelayingRelay(cluster.sandbox, ROUND_TRIP_SECONDS)
    with network.new_namespace() as is_entered:
        if not is_entered:
            yield None
            return
        for port in (cluster.port, urlsplit(cluster.web).port):
            assert port, cluster.web
            relay.listen(port, port)
        cache = ("--cache", "cache", "--cache-size", sum(sizes[name] for name in NAMES) // 10)
        edge = Edge(cluster.acting_as("far"), *cache, "--web", "127.0.0.1:0", "--web-origin", cluster.web)
        yield DistantEdge(edge, media, token_in(cluster.work / "ann.cred"))
