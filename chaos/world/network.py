"""A network namespace per host, joined by the development cluster's router. Host 0 has the clients."""

import contextlib
import json
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path

from harness import Program, Sandbox, binary, eventually
from harness.network import enter_namespace

CLIENTS = 0
HOME = "home"
# One way.
HOME_DELAY_MS, ABROAD_DELAY_MS = 40, 70

Link = tuple[int, int]


def between(ones: Iterable[int], others: Iterable[int]) -> set[Link]:
    """Both directions."""
    others = list(others)
    return {link for one in ones for other in others if one != other for link in ((one, other), (other, one))}


class Network:
    def __init__(self, sandbox: Sandbox, host_count: int) -> None:
        """Moves this thread, and all that it starts, to the clients' host."""
        self.hosts = range(host_count)
        self._sandbox = sandbox
        self._regions = [HOME] * host_count
        self._impaired: dict[Link, tuple[int, int]] = {}
        self._lock = threading.Lock()
        self._save()
        route = sandbox.program(binary(), "dev", "cluster", "route", "--dir", sandbox.directory)
        router = route.with_env(TOKIO_WORKER_THREADS=1).spawn()
        last = self.on(host_count - 1, sandbox.program("ip", "link", "show", "wan"))
        eventually(lambda: not router.is_running or "LOWER_UP" in last())
        assert router.is_running, router.output
        enter_namespace(self._namespace(CLIENTS))

    @staticmethod
    def address(host: int) -> str:
        return f"10.77.{host}.1"

    def on(self, host: int, program: Program) -> Program:
        # `ip netns exec` would keep a copy of every mount, which a power cut must be able to remove.
        return program.under("nsenter", f"--net={self._namespace(host)}")

    def place(self, host: int, region: str) -> None:
        self._regions[host] = region
        self._save()

    def plug(self, host: int, is_plugged: bool) -> None:
        self.on(host, self._sandbox.program("ip"))("link", "set", "wan", "up" if is_plugged else "down")

    @contextlib.contextmanager
    def impaired(self, links: set[Link], delay_ms: int = 0, loss_percent: int = 100) -> Iterator[None]:
        self._impaired = dict.fromkeys(links, (delay_ms, loss_percent))
        self._save()
        try:
            yield
        finally:
            self._impaired = {}
            self._save()

    @staticmethod
    def _namespace(host: int) -> Path:
        return Path(f"/run/netns/host-{host}")

    def _link(self, source: int, target: int) -> dict[str, int]:
        regions = {self._regions[source], self._regions[target]}
        distance = 0 if len(regions) == 1 else HOME_DELAY_MS if HOME in regions else ABROAD_DELAY_MS
        delay, loss = self._impaired.get((source, target), (0, 0))
        return {"delay_ms": distance + delay, "loss_percent": loss}

    def _save(self) -> None:
        """To the router, each host is a region of a development cluster. It rereads the file five times a second."""
        with self._lock:
            links = [[self._link(source, target) for target in self.hosts] for source in self.hosts]
            wan = {"regions": [*map(str, self.hosts)], "links": links, "namespaces": "host"}
            draft = self._sandbox.directory / "cluster.new"
            draft.write_text(json.dumps({"profile": "", "nodes": [], "wan": wan}))
            draft.replace(draft.with_suffix(".json"))
