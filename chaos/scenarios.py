"""The named scenarios, and the steps that a seed draws from them. Pure."""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from types import ModuleType

from chaos.steps import KINDS, disks, network
from chaos.workloads.background import Archive, ColdFiles, Collector
from chaos.workloads.base import Workload
from chaos.workloads.editors import Editors
from chaos.workloads.files import S3, Web, WebDav
from chaos.workloads.native import BusyNative, Native
from chaos.workloads.sharing import Sharing
from chaos.workloads.sync import Sync
from chaos.world.fleet import Shape

# The cold files come first: whatever is on the disks then is theirs.
ALL_WORKLOADS = (ColdFiles, Native, S3, Web, WebDav, Sync, Editors, Sharing, Collector, Archive)
EIGHT_NODES, LAPTOP, REGIONS = Shape(8, 1, meta_nodes=3), Shape(1, 3, "2+1"), Shape(3, 3, "2+1", regions=2)


@dataclass(frozen=True)
class Scenario:
    summary: str
    # Performed once, in this order.
    opening: str = ""
    # Then shuffled and dealt again and again.
    deck: str = ""
    # The seed chooses one.
    shapes: tuple[Shape, ...] = (Shape(),)
    workloads: tuple[type[Workload], ...] = ALL_WORKLOADS
    outage_seconds: float | None = None
    # Unless the user gives them.
    seed: int | None = None
    minutes: float = 3

    @property
    def steps(self) -> list[str]:
        return list(dict.fromkeys([*self.opening.split(), *self.deck.split()]))

    def deal(self, seed: int) -> Iterator[str]:
        yield from self.opening.split()
        random, deck = Random(seed), self.deck.split()
        while deck:
            yield from random.sample(deck, len(deck))


def steps_of(module: ModuleType) -> str:
    return " ".join(name for name, kind in KINDS.items() if kind.perform.__module__ == module.__name__)


SCENARIOS = {
    "run": Scenario(
        "Kills and pauses on eight nodes; the default",
        deck="kill-one kill-two kill-leader pause kill-all",
        shapes=(EIGHT_NODES,),
        workloads=(BusyNative,),
    ),
    "smoke": Scenario(
        "Four fixed faults that must exercise every invariant of the native clients",
        "kill-two kill-leader pause kill-all",
        shapes=(EIGHT_NODES,),
        workloads=(BusyNative,),
        outage_seconds=3,
        seed=7,
    ),
    "quick": Scenario(
        "About a minute of fixed faults under all workloads, for `make test`",
        "kill-leader isolate-leader power-all move-slot one-way power-node",
        shapes=(Shape(3),),
        outage_seconds=2.5,
        seed=7,
    ),
    "power": Scenario(
        "Power cuts", deck="power-node power-twice power-zone power-all power-in-sync", outage_seconds=0.3
    ),
    "network": Scenario("Partitions, loss and delay", deck=steps_of(network).replace("isolate-region", "")),
    "disks": Scenario("Bad disks and damaged directories", deck=steps_of(disks), minutes=6),
    "next-machine": Scenario(
        "Three machines that go away in turn, each as soon as the status is healthy",
        "next-machine " * 4,
        shapes=(Shape(3, 3),),
        workloads=(Native,),
    ),
    "grow": Scenario(
        "From one node to several, which are then drained and replaced",
        "grow drain drain drain",
        "grow drain retire replace-node move-slot rolling-restart",
        (LAPTOP,),
    ),
    "reshape": Scenario(
        "A wider profile, and more partitions and placement groups, between kills",
        "kill-one split-partitions kill-leader widen-profile power-node split-groups kill-two split-partitions",
        "kill-one kill-leader power-all move-slot restore",
        (Shape(4, 3, "2+1"),),
    ),
    "region-loss": Scenario(
        "Three regions that are cut off, lose power, and are lost for good",
        "power-region isolate-region lose-region add-region",
        "power-region isolate-region lose-region evacuate-region add-region add-region",
        (REGIONS,),
    ),
    "upgrade": Scenario(
        "A rolling upgrade from the binary that --release names",
        "power-node upgrade power-all move-slot retire",
        shapes=(Shape(profile="2+1"),),
    ),
    "recovery": Scenario(
        "Recovery times, from twenty repetitions of each loss",
        "kill-leader kill-storage power-all " * 20,
        shapes=(Shape(4, meta_nodes=3),),
        workloads=(BusyNative,),
        outage_seconds=4,
    ),
    "region-recovery": Scenario(
        "Recovery times, from twenty losses of the leader's region",
        "power-region " * 20,
        shapes=(REGIONS,),
        workloads=(BusyNative,),
        outage_seconds=10,
    ),
    "everything": Scenario(
        "All faults, procedures and workloads",
        "grow",
        " ".join(KINDS),
        (Shape(3), LAPTOP, Shape(4, meta_nodes=3), REGIONS),
        minutes=12,
    ),
}
