"""The cluster under test, built and watched through the commands of the manual."""

import shutil
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from chaos.history import Recorder, Sample
from chaos.world.network import HOME
from chaos.world.node import Node
from chaos.world.site import Site
from harness import Cluster, Program, Result, eventually
from harness.programs import Argument

# A rebuild takes seconds, or minutes on a busy machine.
PATIENCE_SECONDS = 180
DOWN_OUT_SECONDS = 20
# Everything that takes days in production happens several times in a run.
SETTINGS = {
    "cluster.pg_count": 64,
    "cluster.tree_partitions": 2,
    "cluster.index_partitions": 2,
    "cluster.protection_window": 0,
    "meta.down_out": DOWN_OUT_SECONDS,
    "gc.period": 30,
    "gc.grace": 30,
    "gc.stripe_after": 1,
    "memory_mib": 512,
    "search.jobs": 1,
}
# A rebalance follows a repair, so one healthy status is not enough.
HEALTHY_COUNT = 3


@dataclass(frozen=True)
class Shape:
    nodes: int = 4
    disks: int = 2
    profile: str = "4+2"
    # The others only store chunks.
    meta_nodes: int = 99
    # Besides the home region, with one node each.
    regions: int = 0

    @property
    def shard_count(self) -> int:
        return sum(map(int, self.profile.split("+")))

    def __str__(self) -> str:
        regions = f", {self.regions + 1} regions" if self.regions else ""
        return f"nodes: {self.nodes + self.regions}, disks per node: {self.disks}, profile {self.profile}{regions}"


class Fleet:
    def __init__(self, site: Site, recorder: Recorder, shape: Shape, cloudsync: Program, has_clocks: bool) -> None:
        self.site, self.recorder, self.shape, self._has_clocks = site, recorder, shape, has_clocks
        self.cluster = Cluster(site.sandbox)
        self.cluster.cloudsync = cloudsync
        self.work: Path = self.cluster.work
        self.nodes: list[Node] = []
        self.all_nodes: list[Node] = []
        self.region_count = 0
        # The native clients' namespace.
        self.namespace = "home"
        # Held by whoever takes nodes down, so that a fault and the operator never do so at once.
        self.outage = threading.RLock()
        self._problems: list[str] = []
        self._healthy: list[float] = []

    def admin(self, *command: Argument) -> Any:
        """Repeats an `admin` command until it succeeds, as a patient operator would, and returns its JSON."""
        return self.insist(self.cluster.admin, "-o", "json", "admin", *command).json()

    def insist(
        self, program: Program, *command: Argument, unless: str | None = None, passes: Callable[[Result], bool] = bool
    ) -> Result:
        """`unless` is the refusal which shows that an unanswered attempt has succeeded."""

        def attempt() -> list[Result]:
            result = program.under("timeout", "--verbose", PATIENCE_SECONDS).attempt(*command)
            assert passes(result) or (unless and unless in result) or self.has_deaths(), repr(result)
            return [result]

        (result,) = eventually(attempt, PATIENCE_SECONDS, longest_pause=1)
        assert passes(result) or not self.has_deaths(), repr(result)
        return result

    def has_deaths(self) -> bool:
        return bool([node for node in self.all_nodes if node.has_died()])

    @property
    def at_home(self) -> list[Node]:
        return [node for node in self.nodes if node.region in ("", HOME)]

    @property
    def abroad(self) -> list[Node]:
        return [node for node in self.nodes if node.region not in ("", HOME)]

    def leader(self) -> Node:
        """The leader of the native clients' namespace."""
        partition = self.admin("slot", "show", self.namespace)["partition"]

        def leading(nodes: Any) -> list[Node]:
            ids = [node["id"] for node in nodes if node["up"] and partition in node["leads"]]
            return [node for node in self.nodes if node.id in ids]

        return leading(self.cluster.wait_for("node list", leading))[0]

    def build(self) -> None:
        first = self._new_node("zone1", "", is_meta=True)
        first.cloudsync("init", "--config", first.config)
        first.start().wait_for("node is up")
        first.id = 1
        # The first machine may be retired or lose its data.
        self.cluster.credentials = Path(shutil.copy(first.data / "admin.cred", self.work))
        self.nodes.append(first)
        threading.Thread(target=self._watch, daemon=True).start()
        for number in range(1, self.shape.nodes):
            self.join(f"zone{number % 3 + 1}", is_meta=number < self.shape.meta_nodes)
        for _ in range(self.shape.regions):
            self.add_region()
        self.wait_until_healthy()

    def join(self, zone: str, region: str = HOME, is_meta: bool = True) -> Node:
        node = self._new_node(zone, region if self.region_count else "", is_meta)
        place = ("--region", region) if self.region_count else ()
        token = self.admin("token", "create", "--role", "meta", "--valid", "1d", *place)["token"]
        self.insist(node.cloudsync, "join", "--config", node.config, "--token", token)
        node.start()
        listed = self.cluster.wait_for("node list", lambda nodes: any(it["native"] == node.native for it in nodes))
        node.id = max(it["id"] for it in listed if it["native"] == node.native)
        self.nodes.append(node)
        return node

    def add_region(self) -> Node:
        name, first = f"region{self.region_count + 2}", () if self.region_count else ("--first", HOME)
        self.insist(self.cluster.admin, "admin", "region", "add", name, *first, unless="already")
        self.region_count += 1
        return self.join("zone1", name)

    def retire(self, node: Node, number: int) -> None:
        """Stops it for good with this signal. A later machine may get its address."""
        with self.outage:
            self.nodes.remove(node)
            node.stop(number)
        self.site.free_hosts.append(node.host)

    def wait_until_healthy(self) -> float:
        """Returns the time from which it was."""
        since = self.recorder.now()

        def probe() -> list[float]:
            times = [time for time in self._healthy if time > since]
            assert len(times) >= HEALTHY_COUNT or self.has_deaths(), f"the cluster reports {self._problems}"
            return times or [since]

        healed = eventually(probe, PATIENCE_SECONDS, longest_pause=0.1)[0]
        assert not self.has_deaths(), "a node has exited"
        return healed

    def _new_node(self, zone: str, region: str, is_meta: bool) -> Node:
        own = {"zone": zone, "region": region, "roles": ["meta", "block"] if is_meta else ["block"]}
        settings = {**SETTINGS, "cluster.profile": self.shape.profile, **own}
        node = Node(self.site, self.cluster, f"node{len(self.all_nodes) + 1}", self.shape.disks, settings)
        node.has_own_clock = self._has_clocks
        if self.site.network:
            self.site.network.place(node.host, region or HOME)
        self.all_nodes.append(node)
        return node

    def _watch(self) -> None:
        while True:
            asked = self.recorder.now()
            result = self.cluster.admin.attempt("--timeout", 3, "-o", "json", "admin", "cluster", "status")
            if result.stdout:
                self._problems = self._note(result.json(), asked)
            else:
                self._problems = [result.output]
                self.recorder.add(Sample(asked, {}, None))
            self._healthy = [] if self._problems else [*self._healthy, asked]
            time.sleep(0.5)

    def _note(self, status: Any, asked: float) -> list[str]:
        slots, leaders = status["slots"], [partition["leader"] for partition in status["partitions"]]
        deficit = 1 - slots["serving"] / max(sum(slots.values()), 1)
        problems: list[str] = status["problems"] + [f"slots: {slots}"] * (deficit > 0)
        if not status["nodes"] == status["nodes_up"] == len(self.nodes):
            problems.append(f"{status['nodes_up']} of {status['nodes']} nodes up, instead of {len(self.nodes)}")
        if sum(node.is_meta for node in self.nodes) >= 3 > len(status["partitions"][0]["voters"]):
            problems.append("fewer than three voters")
        leads = {node.name: leaders.count(node.id) for node in self.all_nodes if node.id in leaders}
        self.recorder.add(Sample(asked, leads, round(deficit, 3)))
        return problems
