"""What a fault or a procedure is given, and the catalogue of all of them."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from chaos.history import Step
from chaos.workloads.base import Workload
from chaos.world.fleet import DOWN_OUT_SECONDS, Fleet
from chaos.world.node import Node


class NotNow(Exception):
    """The cluster's present shape does not allow the step. Raised before anything is changed."""


@dataclass
class Context:
    fleet: Fleet
    workloads: list[Workload]
    random: Random
    step: Step
    # How long faults last; random if None.
    outage_seconds: float | None

    def hit(self, *nodes: Node) -> list[Node]:
        """Notes the targets for the report. A fault's time counts from here."""
        if not self.step.is_procedure and not self.step.nodes:
            self.step.start = self.fleet.recorder.now()
        self.step.nodes += [node.name for node in nodes]
        return list(nodes)

    def pick(self, nodes: list[Node] | None = None) -> Node:
        """One of these, or of all nodes."""
        if nodes == []:
            raise NotNow
        return self.hit(self.random.choice(nodes or self.fleet.nodes))[0]

    def expendable(self) -> list[Node]:
        """The nodes whose data the others can rebuild."""
        return self.fleet.at_home if len(self.fleet.at_home) >= 3 else []

    def duration(self) -> float:
        """Some outages go unnoticed, most cause elections, and one in twelve has voters and disks replaced."""
        drawn = self.random.uniform(0.3, 7) + DOWN_OUT_SECONDS * (self.random.randrange(12) == 0)
        return drawn if self.outage_seconds is None else self.outage_seconds

    def hold(self) -> None:
        time.sleep(self.duration())


Action = Callable[[Context], None]


@dataclass(frozen=True)
class StepKind:
    name: str
    perform: Action
    # A capability of the `Site`, or nothing.
    need: str
    is_procedure: bool
    # A passing fault may strike during a procedure that is not `is_alone`.
    is_passing: bool
    is_alone: bool


KINDS: dict[str, StepKind] = {}


def step(
    need: str = "", *, is_procedure: bool = False, is_passing: bool = False, is_alone: bool = False
) -> Callable[[Action], Action]:
    """Adds a function to the catalogue under its own name. `chaos list` shows its docstring."""

    def register(perform: Action) -> Action:
        name = perform.__name__.replace("_", "-")
        KINDS[name] = StepKind(name, perform, need, is_procedure, is_passing, is_alone)
        return perform

    return register
