"""The command line."""

import argparse
import contextlib
import os
import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from chaos.scenarios import ALL_WORKLOADS, SCENARIOS, Scenario
from chaos.steps import KINDS
from chaos.world.fleet import Shape

WORKLOADS = [workload.name for workload in ALL_WORKLOADS]
OTHER_COMMANDS = {
    "list": "Describe the faults and procedures",
    "check DIR": "Check a stored run again, and rewrite its report",
    "mutants [NAME…]": "Plant bugs of different kinds, and see whether the checks find each",
    "overload": "Offer a node ten times what it can do, and see who suffers; see its --help",
    "etcd": "Measure how long etcd takes to replace its leader, as `recovery` does for CloudSync",
    "revoke, write, flood": "Workloads for a running cluster; see their --help",
}


@dataclass
class Options:
    scenario: str
    seed: int
    seeds: int
    minutes: float | None
    steps: int | None
    nodes: int | None
    only: list[str] | None
    workloads: list[str] | None
    outage: float | None
    load: int | None
    release: Path | None
    mutant: str | None
    dir: Path | None

    def chosen(self) -> Scenario:
        scenario = SCENARIOS[self.scenario]
        if self.only:
            scenario = replace(scenario, opening="", deck=" ".join(self.only))
        if self.workloads:
            scenario = replace(scenario, workloads=tuple(it for it in ALL_WORKLOADS if it.name in self.workloads))
        return scenario if self.outage is None else replace(scenario, outage_seconds=self.outage)

    def shape(self) -> Shape:
        shapes = SCENARIOS[self.scenario].shapes
        shape = shapes[self.seed % len(shapes)]
        return replace(shape, nodes=self.nodes or shape.nodes)

    def arguments(self, *more: str) -> list[str]:
        """What repeats this run, with these further options."""
        words = [self.scenario]
        for name in ("seed", "nodes", "only", "workloads", "outage", "load", "release", "mutant", *more):
            if (value := getattr(self, name)) is not None:
                words += [f"--{name}", ",".join(value) if isinstance(value, list) else str(value)]
        return words


def within(kind: Callable[[str], float], least: float, most: float) -> Callable[[str], float]:
    def number(text: str) -> float:
        with contextlib.suppress(ValueError):
            if least <= kind(text) <= most:
                return kind(text)
        raise argparse.ArgumentTypeError(f"give a {'whole ' * (kind is int)}number from {least} to {most}")

    return number


def some_of(known: list[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if unknown := set(text.split(",")) - set(known):
            raise argparse.ArgumentTypeError(f"{unknown.pop()!r} is unknown: choose from {', '.join(known)}")
        return text.split(",")

    return names


def mutant(name: str) -> str:
    known = os.environ.get("CHAOS_MUTANTS", "").split()
    if not known:
        raise argparse.ArgumentTypeError("this build has no planted bugs: start it with `make chaos`")
    if name not in known:
        raise argparse.ArgumentTypeError(f"{name!r} is unknown: choose from {', '.join(known)}")
    return name


def program(text: str) -> Path:
    if not Path(text).is_file() or not os.access(text, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text} is not a program: give the path of a `cloudsync` binary")
    return Path(text).resolve()


def parse(arguments: list[str]) -> Options:
    lists = {"scenarios": {name: it.summary for name, it in SCENARIOS.items()}, "other commands": OTHER_COMMANDS}
    parser = argparse.ArgumentParser(
        "chaos",
        description="Injects faults into a cluster of its own and checks the invariants (docs/operations/chaos.md).",
        epilog="\n".join(
            f"{title}:\n" + "".join(f"  {name:17}{text}\n" for name, text in rows.items())
            for title, rows in lists.items()
        ),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    add, length = parser.add_argument, parser.add_mutually_exclusive_group().add_argument
    add("scenario", nargs="?", default="run", choices=SCENARIOS, metavar="SCENARIO")
    add("--seed", type=within(int, 0, 2**64 - 1), help="decides the shape, the steps and the workloads")
    add("--seeds", type=within(int, 1, 10_000), default=1, help="run this many seeds, one after the other")
    length("--minutes", type=within(float, 0.1, 65_535), help="begin no further step after this time")
    length("--steps", type=within(int, 0, 1_000_000), help="end after this step")
    add("--nodes", type=within(int, 3, 64), help="the number of nodes in the first region")
    add("--only", type=some_of(list(KINDS)), metavar="STEP,…", help="use these steps instead of the scenario's")
    add("--workloads", type=some_of(WORKLOADS), metavar="NAME,…", help=f"some of {', '.join(WORKLOADS)}")
    add("--outage", type=within(float, 0, 60), metavar="SECONDS", help="how long each fault lasts")
    add("--load", type=within(int, 10, 1000), metavar="PERCENT", help="how busy the clients are; 100 by default")
    add("--release", type=program, metavar="FILE", help="a build of this protocol, which nodes run until an upgrade")
    add("--mutant", type=mutant, metavar="NAME", help="plant this bug, to see whether the checks find it")
    add("--dir", type=lambda text: Path(text).resolve(), help="for the report and the logs; temporary unless given")
    options = Options(**vars(parser.parse_args(["--help"] if arguments[:1] == ["help"] else arguments)))
    scenario = SCENARIOS[options.scenario]
    if options.seed is None:
        # Short enough to be retyped.
        options.seed = scenario.seed or random.randrange(1_000_000)
    if options.nodes and options.nodes < (least := max(shape.nodes for shape in scenario.shapes)):
        parser.error(f"{options.scenario} needs at least {least} nodes")
    if options.scenario == "upgrade" and not options.release:
        parser.error("name the binary to upgrade from with --release")
    return options
