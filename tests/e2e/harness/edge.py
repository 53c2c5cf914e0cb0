"""A running `cloudsync edge`, and its metrics."""

import contextlib
import http.client
import json
from collections.abc import Iterator
from typing import Any

from harness.programs import Argument, Program
from harness.waiting import eventually

PREFIX = "cloudsync_edge_"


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
