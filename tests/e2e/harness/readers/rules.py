"""No leak, an end is an end, no loss: the rules, over plain values and without a model of sharing.

A write is the number of some unique bytes. A place is the id of a file or folder. A reader is a name.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple


class Route(StrEnum):
    FILE = "file"
    VERSION = "version"
    CONFLICT = "conflict"
    # A shared folder that is in the trash, and opens by its id.
    DELETED = "deleted folder"
    TRASH = "trash"
    ACTIVITY = "activity"
    SEARCH = "search"


# These tell of a write without giving its bytes. Forgiving one does not forgive the bytes.
TRACES = {Route.TRASH, Route.ACTIVITY, Route.SEARCH}


class Seen(NamedTuple):
    write: int
    route: Route = Route.FILE
    place: str = ""


@dataclass(frozen=True)
class Sight:
    """All that one reader gets."""

    seen: Set[Seen] = frozenset()
    # What opens.
    places: Set[str] = frozenset()

    @property
    def writes(self) -> set[int]:
        return {seen.write for seen in self.seen if seen.route not in TRACES}

    @property
    def current(self) -> set[int]:
        return {seen.write for seen in self.seen if seen.route == Route.FILE}


Sights = Mapping[str, Sight]
BLIND = Sight()


@dataclass(frozen=True)
class Gift:
    """Writes that a step means to give to some readers, and to whoever opens some places."""

    writes: Set[int]
    readers: Set[str] = frozenset()
    places: Set[str] = frozenset()
    # Without it, they may arrive only as the current content of a file.
    with_past: bool = False
    # Writes that a folder's activity may tell of.
    traces: Set[int] = frozenset()


@dataclass(frozen=True)
class End:
    readers: Set[str]
    places: Set[str]


@dataclass
class Claim:
    """What a step says that it did."""

    operation: str
    actor: str = ""
    is_done: bool = True
    # It consists of many changes, so a failure does not take its gifts back.
    is_piecemeal: bool = False
    gifts: list[Gift] = field(default_factory=list)
    ends: list[End] = field(default_factory=list)
    # Writes that it has acknowledged.
    stores: set[int] = field(default_factory=set)
    # It may put something into a trash, whose folders and versions nobody can read.
    may_hide: bool = False
    # It empties a trash, and so gives up whatever nobody can read after it.
    destroys: bool = False
    # It may end the access of a folder's last reader. Their trash goes with it.
    abandons: bool = False
    # It may end the access of an old version's last reader. A manager must be able to open that past again.
    narrows: bool = False
    # The places of which the actor's device still has a copy.
    on_device: set[str] = field(default_factory=set)
    # Places that the actor's device deleted under an access that has ended.
    spares: set[str] = field(default_factory=set)


class Violation(NamedTuple):
    # "leak", "failure" (a leak by a step that failed), "end" or "loss".
    rule: str
    operation: str
    what: str
    reader: str = ""
    write: int = 0
    place: str = ""


def all_writes(sights: Sights) -> set[int]:
    return {write for sight in sights.values() for write in sight.writes}


def all_places(sights: Sights) -> set[str]:
    return {place for sight in sights.values() for place in sight.places}


class Judge:
    """Compares what everybody reads after a step with what they read before. A violation is told once."""

    def __init__(self) -> None:
        self.sights: Sights = {}
        # What each reader was given and has not been deprived of.
        self._given: dict[str, set[int]] = defaultdict(set)
        # What each reader was ever given.
        self.ever: dict[str, set[int]] = defaultdict(set)
        self._traced: dict[str, set[int]] = defaultdict(set)
        # The writes that must be in some trash or in a past that nobody reads, with the operation that put them there.
        self._hidden: dict[int, str] = {}

    def step(self, claim: Claim, after: Sights) -> list[Violation]:
        found = [*self._leaks(claim, after), *self._ends(claim, after), *self._losses(claim, after)]
        self._take_away(after)
        self.sights = after
        return found

    def finish(self) -> list[Violation]:
        """Call it once every past is open, and everybody has restored all of their trash."""
        return [Violation("loss", operation, "not in a trash", write=n) for n, operation in self._hidden.items()]

    def _leaks(self, claim: Claim, after: Sights) -> Iterator[Violation]:
        counts = claim.is_done or claim.is_piecemeal
        for reader, sight in after.items():
            given, places = self._given[reader], sight.places | self.sights.get(reader, BLIND).places
            for gift in claim.gifts if counts or reader == claim.actor else ():
                if reader in gift.readers or gift.places & places:
                    given |= gift.writes if gift.with_past else gift.writes & sight.current
                    self._traced[reader] |= gift.traces
            self.ever[reader] |= given
            for write, route, place in sorted(sight.seen, key=lambda seen: (seen.route in TRACES, seen)):
                if write in given or (route in TRACES and write in self.ever[reader] | self._traced[reader]):
                    continue
                yield Violation("leak" if counts else "failure", claim.operation, route, reader, write, place)
                (self._traced[reader] if route in TRACES else given).add(write)
            self.ever[reader] |= given

    def _ends(self, claim: Claim, after: Sights) -> Iterator[Violation]:
        for end in claim.ends if claim.is_done else ():
            for reader in sorted(end.readers):
                sight = after.get(reader, BLIND)
                for place in sorted(end.places & (sight.places | {seen.place for seen in sight.seen})):
                    yield Violation("end", claim.operation, "still read", reader, place=place)
        live = all_places(after)
        for place in sorted((claim.on_device & live) - after.get(claim.actor, BLIND).places):
            yield Violation("end", claim.operation, "left on the device", claim.actor, place=place)
        for place in sorted((claim.spares & all_places(self.sights)) - live):
            yield Violation("end", claim.operation, "deletion replayed", claim.actor, place=place)

    def _losses(self, claim: Claim, after: Sights) -> Iterator[Violation]:
        readable = all_writes(after)
        for write in sorted(claim.stores - readable):
            yield Violation("loss", claim.operation, "not stored", write=write)
        gives_up = claim.destroys or (claim.abandons and not all_places(self.sights) <= all_places(after))
        current = {write for sight in self.sights.values() for write in sight.current}
        for write in sorted(all_writes(self.sights) - readable):
            if claim.may_hide or gives_up or (claim.narrows and write not in current):
                self._hidden[write] = claim.operation
            else:
                yield Violation("loss", claim.operation, "gone", write=write)
        self._hidden = {} if gives_up else {n: by for n, by in self._hidden.items() if n not in readable}

    def _take_away(self, after: Sights) -> None:
        """What lives on out of somebody's sight must be given anew. What was merely deleted may come back."""
        live, existed = all_places(after), all_places(self.sights)
        moved = {seen.write for sight in after.values() for seen in sight.seen if seen.place in live - existed}
        for reader, before in self.sights.items():
            kept = after.get(reader, BLIND).writes
            for write, route, place in before.seen:
                if write not in kept and (place in live or (route == Route.FILE and write in moved)):
                    self._given[reader].discard(write)
