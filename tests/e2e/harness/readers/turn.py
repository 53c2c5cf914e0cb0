"""What a step is, and its means to choose, to act and to say what it did."""

import json
import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from harness.programs import Argument, Result
from harness.readers.atlas import Atlas
from harness.readers.observer import Observer, Reach, Spot
from harness.readers.people import WITNESS, People, Reader
from harness.readers.replicas import Replica
from harness.readers.rules import Claim, Gift, Judge
from harness.twins import child
from harness.web_api import Json

T = TypeVar("T")

FOLDER_NAMES = ("a", "b", "c")
FILE_NAMES = ("x.txt", "y.txt")
DEPTH_MAX = 3
# How often a step stays with the last one's item, its parent or its child; and otherwise, takes a shared one.
NEAR_CHANCE = 0.65
# How often the actor is chosen without regard to their role.
CARELESS_CHANCE = 0.1
# These take a whole tree along, so half of them prefer a folder that has a shared one in it.
TREE_OPERATIONS = ("copy", "move", "remove", "rewind")
EDITORS = ("editor", "manager", "owner")
MANAGERS = ("manager", "owner")


class Impossible(Exception):
    """There is nothing to take this step on. It is raised before anything was done."""


class World:
    def __init__(self, people: People) -> None:
        self.people, self.atlas, self.judge = people, Atlas(), Judge()
        self.observer = Observer(people, self.atlas, self.written_at)
        self.replicas: list[Replica] = []
        self.write_count = 0
        # The first and last millisecond of each write that went straight to the cluster.
        self.write_times: dict[int, tuple[int, int]] = {}
        # Times between two steps, in milliseconds, with the number of writes until then.
        self.moments: list[tuple[int, int]] = []
        # Where each reader last saw what is gone now.
        self.former: dict[tuple[str, str], Spot] = {}
        self.focus: set[str] = set()

    def written_at(self, time: int) -> int:
        return next((write for write, (first, last) in self.write_times.items() if first < time <= last), 0)

    def spots(self, reader: Reader | None = None) -> list[Spot]:
        """All that steps can be about. It leaves out what programs keep for themselves."""
        looks = self.observer.looks
        names = [reader.name] if reader else [name for name in looks if name != WITNESS]
        return [spot for name in names for spot in looks[name].spots if not spot.path.startswith("/programs")]


@dataclass
class Turn:
    world: World
    random: random.Random
    # The command, route or protocol to use.
    how: str
    claim: Claim
    reach: Reach = Reach.ANYTHING
    # The readers whose rights it is about.
    concerned: set[str] = field(default_factory=set)
    places: set[str] = field(default_factory=set)
    writes: set[int] = field(default_factory=set)
    words: list[str] = field(default_factory=list)
    # It runs once everybody has read.
    afterwards: Callable[[], None] = lambda: None

    # Choosing

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def one_of(self, choices: Sequence[T]) -> T:
        if not choices:
            raise Impossible
        return self.random.choice(choices)

    def prefer_near(self, choices: Sequence[T], place_of: Callable[[T], str]) -> list[T]:
        near = self.world.atlas.near(self.world.focus)
        close = [choice for choice in choices if place_of(choice) in near]
        shared = [choice for choice in choices if len(self.world.atlas.readers.get(place_of(choice), ())) > 1]
        return next((group for group in (close, shared) if self.chance(NEAR_CHANCE) and group), [*choices])

    def can_use(self, spot: Spot) -> bool:
        """Whether the spot's reader has this turn's way to it."""
        reader = spot.reader
        if self.how.startswith("S3 "):
            return bool(reader.cli) and spot.top == self.world.people.bucket
        if self.how.startswith(("WebDAV ", "mount ")):
            return bool(reader.cli) and not spot.top
        if " /" in self.how:
            return not reader.prefix or self.claim.operation in ("write", "move", "remove")
        return bool(reader.cli)

    def pick(
        self,
        fits: Callable[[Spot], object] = lambda _: True,
        roles: Sequence[str] = (),
        among: Iterable[Spot] | None = None,
    ) -> Spot:
        """Somebody's spot, mostly with one of these roles. That person becomes the actor."""
        spots = [spot for spot in (self.world.spots() if among is None else among) if self.can_use(spot) and fits(spot)]
        if self.claim.operation in TREE_OPERATIONS and not self.claim.actor and self.chance(0.5):
            atlas = self.world.atlas
            shared = (root for root in self.world.observer.roots.values() if root in atlas.live)
            around = {atlas.parents.get(root) for root in shared}
            spots = [spot for spot in spots if spot.place in around and spot.place in atlas.parents] or spots
        spots = self.prefer_near(spots, lambda spot: spot.place)
        tried = self.random.sample(spots, min(len(spots), 5))
        if roles and not self.chance(CARELESS_CHANCE):
            tried = next(([spot] for spot in tried if self.world.observer.role(spot) in roles), [])
        spot = self.one_of(tried)
        self.claim.actor = spot.reader.name
        self.places.add(spot.place)
        return spot

    def pick_target(self, source: Spot, crosses: bool = False) -> tuple[Spot, str]:
        """A folder of the same reader's, and a path in it that is free or has another file."""

        def fits(spot: Spot) -> bool:
            is_reached = spot.top == source.top or crosses
            is_inside = source.place in self.world.atlas.chain(spot.place)
            return spot.is_folder and is_reached and not is_inside and spot.path.count("/") < DEPTH_MAX

        folder = self.pick(fits, EDITORS, self.world.spots(source.reader))
        paths = [child(folder.path, name) for name in (FOLDER_NAMES if source.is_folder else FILE_NAMES)]
        taken = {path: spot for path in paths if (spot := self.at(folder, path))}
        return folder, self.one_of(
            [path for path in paths if path not in taken or not (source.is_folder or taken[path] == source)]
        )

    def at(self, beside: Spot, path: str) -> Spot | None:
        spots = self.world.spots(beside.reader)
        return next((spot for spot in spots if (spot.top, spot.path) == (beside.top, path)), None)

    # Saying

    def new_write(self) -> int:
        self.world.write_count += 1
        self.writes.add(self.world.write_count)
        return self.world.write_count

    def shown(self, top: Spot) -> set[int]:
        """The current content that the reader sees in an item, down to any closed folder inside it."""
        spots = self.world.spots(top.reader)
        inside = [spot for spot in spots if spot.top == top.top and spot.path.startswith(child(top.path, ""))]
        closed = tuple(f"{spot.path}/" for spot in inside if spot.place in self.world.atlas.closed and spot != top)
        return {spot.write for spot in (top, *inside) if not spot.path.startswith(closed)} - {0}

    def give_to_path(self, writes: set[int], folder: Spot, path: str, with_past: bool = False) -> None:
        """To the readers of a folder, and to those of the file that is replaced."""
        places = {folder.place, *([replaced.place] if (replaced := self.at(folder, path)) else [])}
        self.places |= places
        self.claim.gifts.append(Gift(writes, {self.claim.actor}, places, with_past))

    def say(self, *words: object) -> None:
        self.words += map(str, words)

    def label(self, ns: str) -> str:
        """A name for a namespace that is the same in each run of a seed."""
        namespaces = self.world.observer.namespaces
        return f"ns{namespaces.index(ns)}" if ns in namespaces else "ns"

    def name(self, spot: Spot, path: str | None = None) -> str:
        return (f"{self.label(spot.top)}:" if spot.top else "") + (path or spot.path)

    # Acting. Each sets `claim.is_done`.

    def run(self, reader: Reader, ns: str, *arguments: Argument, stdin: bytes = b"") -> Result:
        """Runs this turn's command."""
        assert reader.cli
        namespace = ("--namespace", f"id:{ns}") if ns else ()
        result = reader.cli.attempt(*namespace, *self.how.split(), *arguments, stdin=stdin)
        assert result.code in (0, 1, 4), repr(result)
        self.claim.is_done = bool(result)
        return result

    def call(self, reader: Reader, payload: Json | bytes | None = None, key: str = "", **query: str) -> Json:
        """Calls this turn's route. `key` fills the blank in its path."""
        method, path, *op = self.how.split()
        if isinstance(payload, dict):
            payload = {name: value for name, value in payload.items() if value != ""}
            if op:
                ns = {"ns": payload.pop("ns")} if "ns" in payload else {}
                payload = {"changes": [{"op": op[0], **payload}], **ns}
        body = json.dumps(payload).encode() if isinstance(payload, dict) else payload
        headers = {"content_type": "application/json"} if isinstance(payload, dict) else {}
        path = path.partition("{")[0] + key
        response = reader.web.request(method, reader.address(path, **query), body, **headers)
        assert response.status < 500 or response.status == 507, (self.how, payload, response)
        answer = response.json() if response.body else {}
        self.claim.is_done = response.status < 300 and all(result["ok"] for result in answer.get("results", []))
        return answer

    @property
    def is_route(self) -> bool:
        return " /" in self.how


@dataclass(frozen=True)
class Step:
    operation: str
    how: str
    weight: float
    take: Callable[[Turn], None]


def steps(operation: str, take: Callable[[Turn], None], weights: dict[str, float]) -> list[Step]:
    """One step for each way to do the same. Commands and routes are named as `coverage` finds them."""
    return [Step(operation, how, weight, take) for how, weight in weights.items()]
