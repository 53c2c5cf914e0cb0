"""Where every file and folder is, or was when somebody last saw it."""

from collections import defaultdict
from collections.abc import Iterator, Set

from harness.readers.rules import Gift, Route, Sights


class Atlas:
    def __init__(self) -> None:
        # A folder that somebody has only added to their files is not below the folder that shows it.
        self.parents: dict[str, str] = {}
        self.ever_around: dict[str, set[str]] = defaultdict(set)
        self.owners: dict[str, str] = {}
        self.closed: set[str] = set()
        self.live: set[str] = set()
        self.readers: dict[str, set[str]] = {}
        self.current: dict[str, int] = {}
        self.held: dict[str, set[int]] = defaultdict(set)
        # The losing writes of the conflicts that were ever listed in each folder.
        self.conflicts: dict[str, set[int]] = defaultdict(set)
        # The write in each file that a manager has made public through S3.
        self.published: dict[str, int] = {}
        # For each team's folder, who opened something in it when they last were no member.
        self.outsiders: dict[str, set[str]] = defaultdict(set)

    def note(self, sights: Sights) -> None:
        readers = defaultdict(set)
        for reader, sight in sights.items():
            for place in sight.places:
                readers[place].add(reader)
            for write, route, place in sight.seen:
                if route == Route.FILE:
                    self.current[place] = write
                if route in (Route.FILE, Route.VERSION):
                    self.held[place].add(write)
        self.readers |= readers
        self.live = set(readers)
        for place in self.live:
            self.ever_around[place].update(self.chain(place))
        for team in (place for place in self.live if self.is_teams(place) and place not in self.parents):
            inside = {reader for place in self.below(team) for reader in readers[place]}
            self.outsiders[team] = (self.outsiders[team] & readers[team]) | (inside - readers[team])

    def chain(self, place: str) -> list[str]:
        """The place and the folders around it, innermost first."""
        chain = [place]
        while (parent := self.parents.get(chain[-1])) and parent not in chain:
            chain.append(parent)
        return chain

    def open_chain(self, place: str) -> Iterator[str]:
        """The same, up to the first closed folder."""
        for link in self.chain(place):
            yield link
            if link in self.closed:
                return

    def fence(self, place: str) -> str | None:
        """The innermost closed folder around a place."""
        return next((link for link in self.chain(place)[:-1] if link in self.closed), None)

    def below(self, top: str) -> set[str]:
        return {place for place in self.live if top in self.chain(place)}

    def past_below(self, top: str) -> set[int]:
        """All that was ever in a folder's files and conflicts, except in closed folders inside it."""
        holders = (*self.held.items(), *self.conflicts.items())
        return {write for place, writes in holders if top in self.open_chain(place) for write in writes}

    def ever_below(self, top: str) -> set[int]:
        """All that was in files which have lain in a folder at some time."""
        return {write for place, writes in self.held.items() if top in self.ever_around[place] for write in writes}

    def is_teams(self, place: str) -> bool:
        return self.owners.get(place, "").startswith("team-")

    def near(self, places: Set[str]) -> set[str]:
        """The places with their parents and children."""
        children = {child for child, parent in self.parents.items() if parent in places}
        return {*places, *children, *(self.parents[place] for place in places if place in self.parents)}

    def gift_into(self, writes: Set[int], places: Set[str], with_past: bool = False) -> Gift:
        """For the readers of these places. One that was deleted may come back where it was, with its readers."""
        readers, reached = set(), set()
        for place in places:
            for link in self.open_chain(place):
                reached.add(link)
                if link in self.live:
                    break
                readers |= self.readers.get(link, set())
        return Gift(writes, readers, reached, with_past)
