"""Everybody reads all that they can.

A namespace is listed once for each position of its journal, by anybody who can open it. Its past is read by each
reader, again when it or their rights have changed. Rights are tried again at and below what a step has shared or moved.
A sweep asks for everything anew, and downloads it.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Set
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple
from urllib.parse import quote

from harness.readers.atlas import Atlas
from harness.readers.people import BUCKET, STRANGER, People, Reader
from harness.readers.rules import Route, Seen, Sight
from harness.readers.writes import WORD, content, write_of
from harness.twins import child
from harness.web_api import Json, expect, link_prefix

HIDDEN = "/.cloudsync"
WATCH_COUNT_MAX = 32


class Reach(Enum):
    """How much a step may have changed."""

    NOTHING = auto()
    # Only files that the actor can read, and nobody's rights or trash.
    CONTENT = auto()
    ANYTHING = auto()
    SWEEP = auto()


class Item(NamedTuple):
    path: str
    parent: str
    entry: Json


@dataclass
class Space:
    position: int
    items: list[Item]


@dataclass(frozen=True)
class Spot:
    """A file or folder, as one reader addresses it."""

    reader: Reader
    # The namespace in which the path starts. It is empty for a home and a link.
    top: str
    path: str
    place: str
    # The namespace that it lies in, or is.
    ns: str
    is_folder: bool = True
    is_namespace: bool = False
    write: int = 0
    version: int = 0

    def __str__(self) -> str:
        return self.path


@dataclass
class Look:
    """One reader's sight while it is gathered."""

    seen: set[Seen] = field(default_factory=set)
    places: set[str] = field(default_factory=set)
    spots: list[Spot] = field(default_factory=list)

    def add(self, size: int, route: Route, place: str = "") -> None:
        if write := write_of(size):
            self.seen.add(Seen(write, route, place))
        if route == Route.FILE:
            self.places.add(place)


class Observer:
    def __init__(self, people: People, atlas: Atlas, written_at: Callable[[int], int]) -> None:
        """`written_at` gives the write that was made at a time, or 0."""
        self.people, self.atlas, self.written_at = people, atlas, written_at
        # In the order of their discovery, since ids differ between runs.
        self.namespaces = [*(member.home for member in people.members), people.bucket]
        self.roots: dict[str, str] = {}
        self.looks: dict[str, Look] = {}
        self.has_conflicts = False
        self._spaces: dict[str, Space] = {}
        # The namespace and the size of each.
        self._files: dict[str, tuple[str, int]] = {}
        self._open: dict[str, list[str]] = defaultdict(list)
        self._ever_open: dict[str, set[str]] = defaultdict(set)
        # The namespaces whose owner, and whether they are closed, need not be asked.
        self._settled: set[str] = set()
        # It rises whenever somebody's rights may have changed.
        self._epoch = 0
        # Each reader's answers, with the state of things for which they hold.
        self._answers: dict[str, dict[tuple[str | int, ...], tuple[Hashable, Json]]] = defaultdict(dict)
        self._downloaded: set[tuple[str, str, int]] = set()
        self._reach = Reach.SWEEP

    def observe(self, reach: Reach, actor: str, concerned: Set[str], places: Set[str]) -> dict[str, Sight]:
        """The step was about the rights of the `concerned` readers, and about `places`."""
        self._reach, persons, mounts = reach, self.people.persons, self._mounts()
        was_open = {name: set(opened) for name, opened in self._open.items()}
        if reach == Reach.SWEEP:
            concerned, places = self.people.names, set(self.roots.values())
            self._spaces.clear()
        known = len(self.namespaces)
        suspects = self._namespaces_below(places) if concerned else set()
        self._epoch += bool(concerned)
        self._settled -= suspects
        for person in persons:
            if person.name in concerned:
                self._begin_anew(person, suspects)
        polled = [person for person in persons if person.name in (actor, *concerned)] or persons
        self._poll(polled, self.namespaces)
        # Rights also change where a shared folder has appeared, moved or gone.
        moved = {self.roots.get(inner, "") for _, _, inner in mounts ^ self._mounts()}
        if suspects := suspects | self._namespaces_below(moved) | set(self.namespaces[known:]):
            self._epoch += 1
            self._poll([person for person in persons if person not in polled], suspects)
        self._settled = set(self.roots)
        self._map()
        self.looks = {person.name: self._look(person, was_open.get(person.name, set())) for person in persons}
        self.looks |= {link.name: self._look_through(link) for link in self.people.links}
        self._read_bucket()
        self.has_conflicts = any(seen.route == Route.CONFLICT for look in self.looks.values() for seen in look.seen)
        return {name: Sight(look.seen, look.places) for name, look in self.looks.items()}

    def role(self, spot: Spot) -> str:
        """As of the last step that was about the reader's rights. It only guides choices."""
        if spot.reader.prefix:
            return str(self._answers[spot.reader.name]["/entry", "/"][1].get("role", ""))
        return str(self._ask(spot.reader, None, "/entry", ns=spot.ns, path="/").get("role", ""))

    def _ask(self, reader: Reader, state: Hashable, endpoint: str, **parameters: str | int) -> Json:
        key, answers = (endpoint, *parameters.values()), self._answers[reader.name]
        if key not in answers or answers[key][0] != state:
            answers[key] = state, reader.ask(endpoint, **parameters)
        return answers[key][1]

    # What there is

    def _discover(self, ns: str) -> None:
        if ns not in self.namespaces:
            self.namespaces.append(ns)

    def _mounts(self) -> set[tuple[str, str, str]]:
        items = ((ns, item) for ns, space in self._spaces.items() for item in space.items)
        return {(ns, item.path, item.entry["ns"]) for ns, item in items if item.entry["shared"]}

    def _namespaces_below(self, places: Set[str]) -> set[str]:
        return {ns for ns, root in self.roots.items() if places & {*self.atlas.chain(root)}}

    def _begin_anew(self, person: Reader, suspects: Set[str]) -> None:
        answers = self._answers[person.name]
        for key in [key for key in answers if key[0] != "/activity" or key[1] in suspects]:
            del answers[key]
        # A team's folder may be placed only when the home is listed.
        self._spaces.pop(person.home, None)
        shared = self._ask(person, None, "/shared")
        for namespace in sorted(shared["namespaces"], key=lambda row: (row["name"], row["owner"])):
            self._discover(namespace["ns"])
        person.file_shares |= {link_prefix(file["url"]): file["item"] for file in shared["files"]}

    def _poll(self, persons: list[Reader], wanted: Collection[str]) -> None:
        """Finds which of these namespaces each person opens, and lists them. That may reveal more."""
        left = [ns for ns in self.namespaces if ns in wanted]
        while batch := left[:WATCH_COUNT_MAX]:
            known = len(self.namespaces)
            for person in persons:
                watch = [{"id": ns, "ns": ns, "path": "/"} for ns in batch]
                rows = expect(person.web.post("/live", {"watch": watch}), 200).json()["positions"]
                positions = {row["id"]: row.get("seq") for row in rows}
                opened = {ns for ns in batch if self._enter(person, ns, positions[ns])}
                opened |= set(self._open[person.name]) - set(batch)
                self._open[person.name] = [ns for ns in self.namespaces if ns in opened]
            left = left[len(batch) :] + self.namespaces[known:]

    def _enter(self, person: Reader, ns: str, position: int | None) -> bool:
        """`position` is None if the person may not watch the namespace."""
        if position is None and self._reach == Reach.SWEEP and ns in self._ever_open[person.name]:
            position = person.ask("/entries", ns=ns, path="/").get("seq")
        if position is None:
            return False
        if ns not in self.roots:
            self.roots[ns] = person.ask("/entry", ns=ns, path="/")["id"]
        root = self.roots[ns]
        if ns not in self._spaces or self._spaces[ns].position != position:
            self._spaces[ns] = Space(position, list(self._list(person, ns, "/", root)))
        if ns not in self._settled and (access := self._ask(person, self._epoch, "/access", ns=ns)):
            self._settled.add(ns)
            self.atlas.owners[root] = access["owner"]
            (self.atlas.closed.add if access["closed"] else self.atlas.closed.discard)(root)
        self._ever_open[person.name].add(ns)
        return True

    def _list(self, person: Reader, ns: str, folder: str, parent: str) -> Iterator[Item]:
        for entry in person.ask("/entries", ns=ns, path=folder, limit=1000).get("entries", []):
            path = child(folder, entry["name"])
            yield Item(path, parent, entry)
            if "ns" in entry and entry["shared"]:
                self._discover(entry["ns"])
            elif entry["kind"] == "dir":
                yield from self._list(person, ns, path, entry["id"])

    def _map(self) -> None:
        atlas, self._files = self.atlas, {}
        for ns in self.namespaces:
            if ns not in self._spaces or not any(ns in opened for opened in self._open.values()):
                continue
            owner = atlas.owners.setdefault(self.roots[ns], "")
            for _, parent, entry in self._spaces[ns].items:
                if not entry["shared"]:
                    self._files[entry["id"]] = ns, entry["size"]
                    atlas.parents[entry["id"]], atlas.owners[entry["id"]] = parent, owner
                elif (root := self.roots.get(entry.get("ns", ""))) and atlas.owners.get(root) == owner:
                    atlas.parents[root] = parent

    # What each reader gets

    def _look(self, person: Reader, was_open: Set[str]) -> Look:
        look, opened = Look(), self._open[person.name]
        # A received folder whose place lies in a deleted one is still reached under *Shared*.
        left = list(opened)
        while tops := self._outermost(left):
            shared = self._ask(person, tops, "/shared")["namespaces"] if set(tops) - {person.home} else []
            left = [ns for ns in left if ns not in tops]
            for ns in tops:
                top = "" if ns == person.home else ns
                if top and not any(row["ns"] == ns for row in shared):
                    deleted = Look()
                    self._walk(deleted, person, top, "/", ns, lambda ns, _: ns in opened)
                    look.seen |= {seen._replace(route=Route.DELETED) for seen in deleted.seen}
                    continue
                reached = self._walk(look, person, top, "/", ns, lambda ns, _: ns in opened)
                left = [ns for ns in left if ns not in reached]
                state = tuple((ns, self._spaces[ns].position) for ns in reached)
                self._read_past(look, person, ns, state)
        for ns in opened:
            self._read_activity(look, self._ask(person, None, "/activity", ns=ns, path="/"))
        for ns in set(self.namespaces) - set(opened):
            self._answers[person.name].pop(("/activity", ns, "/"), None)
        for prefix, place in person.file_shares.items():
            if entry := self._ask(person, (self._epoch, self._files.get(place)), f"{prefix}/entry", path="/"):
                person.file_shares[prefix] = entry["id"]
                look.add(entry["size"], Route.FILE, entry["id"])
        is_sweep = self._reach == Reach.SWEEP
        if (lost := (self._ever_open[person.name] if is_sweep else was_open) - set(opened)) or is_sweep:
            self._try_former(look, person, lost)
            for hit in person.ask("/search", q=WORD, limit=1000).get("hits", []):
                look.add(hit["entry"]["size"], Route.SEARCH, hit["entry"]["id"])
        return look

    def _outermost(self, namespaces: Collection[str]) -> tuple[str, ...]:
        inner = {item.entry.get("ns") for ns in namespaces for item in self._spaces[ns].items}
        return tuple(ns for ns in namespaces if ns not in inner)

    def _walk(
        self, look: Look, reader: Reader, top: str, base: str, ns: str, opens: Callable[[str, str], bool]
    ) -> list[str]:
        """Reads a namespace that the reader has at `base`, and those in it. Returns them all."""
        reached = [ns]
        look.places.add(self.roots[ns])
        look.spots.append(Spot(reader, top, base, self.roots[ns], ns, is_namespace=True))
        for inner_path, _, entry in self._spaces[ns].items:
            path, place = base.rstrip("/") + inner_path, entry["id"]
            if inner_path.startswith(HIDDEN):
                if not reader.prefix:
                    look.add(entry["size"], Route.CONFLICT)
            elif entry["shared"] and (inner := entry.get("ns")):
                if inner in self._spaces and opens(inner, path) and path.count("/") < 12:
                    reached += self._walk(look, reader, top, path, inner, opens)
                else:
                    look.spots.append(Spot(reader, top, path, self.roots.get(inner) or place, inner, is_namespace=True))
            elif entry["kind"] == "dir":
                look.places.add(place)
                look.spots.append(Spot(reader, top, path, place, ns))
            else:
                write = write_of(entry["size"])
                look.spots.append(Spot(reader, top, path, place, ns, False, False, write, entry["version"]))
                self._read_file(look, look.spots[-1], entry["size"])
        return reached

    def _read_file(self, look: Look, spot: Spot, size: int) -> None:
        reader, where = spot.reader, {"ns": spot.top, "path": spot.path}
        look.add(size, Route.FILE, spot.place)
        listed = {}
        if spot.version > 1 and not reader.prefix:
            rows = self._ask(reader, (spot.place, spot.version, spot.ns), "/versions", **where).get("versions", [])
            listed = {row["version"]: row["size"] for row in rows if row["version"] != spot.version}
        for old_size in listed.values():
            look.add(old_size, Route.VERSION, spot.place)
        if self._reach != Reach.SWEEP or not spot.write:
            return
        for version, expected in (dict.fromkeys(range(1, spot.version), 0) | listed | {0: size}).items():
            key = reader.name, spot.place, write_of(expected)
            if key in self._downloaded:
                continue
            response = reader.get("/content", **where, version=version or "")
            if expected:
                assert response, f"{reader.name} is shown {spot}, version {version}, and cannot download it"
                assert response.body == content(write_of(expected)), (reader.name, spot.path, version, response)
                self._downloaded.add(key)
            elif response:
                look.add(len(response.body), Route.VERSION, spot.place)

    def _read_past(self, look: Look, person: Reader, ns: str, state: Hashable) -> None:
        if self._reach == Reach.CONTENT:
            state = self._answers[person.name].get(("/trash", ns, "/"), (state,))[0]
        self._read_trash(look, self._ask(person, state, "/trash", ns=ns, path="/"))
        if self.has_conflicts or self._reach == Reach.SWEEP:
            answer = self._ask(person, state, "/conflicts", ns=ns)
            self._read_conflicts(look, answer)
            folders = [spot for spot in look.spots if spot.is_folder and (spot.top or person.home) == ns]
            for conflict in answer.get("conflicts", []):
                around = (spot for spot in folders if conflict["path"].startswith(child(spot.path, "")))
                nearest = max(around, key=lambda spot: len(spot.path))
                self.atlas.conflicts[nearest.place].add(write_of(conflict["mine"]["size"]))

    def _read_trash(self, look: Look, answer: Json) -> None:
        for row in answer.get("removed", []):
            if row["kind"] == "file":
                look.add(row["size"], Route.TRASH)

    def _read_conflicts(self, look: Look, answer: Json) -> None:
        for conflict in answer.get("conflicts", []):
            look.add(conflict["mine"]["size"], Route.CONFLICT)

    def _read_activity(self, look: Look, answer: Json) -> None:
        for row in answer.get("activities", []):
            if row["what"] in ("created", "changed") and "." in row["path"] and (write := self.written_at(row["time"])):
                look.seen.add(Seen(write, Route.ACTIVITY))

    def _try_former(self, look: Look, person: Reader, namespaces: Set[str]) -> None:
        """Whatever is still shown of namespaces that no longer open."""
        for ns in namespaces:
            shown = Look()
            self._read_trash(shown, person.ask("/trash", ns=ns, path="/"))
            self._read_activity(shown, person.ask("/activity", ns=ns, path="/"))
            self._read_conflicts(shown, person.ask("/conflicts", ns=ns))
            look.seen |= {seen._replace(place=self.roots[ns]) for seen in shown.seen}

    def _look_through(self, link: Reader) -> Look:
        look = Look()
        if not (entry := self._ask(link, (self._epoch, self._files.get(link.target)), "/entry", path="/")):
            return look
        link.target = entry["id"]
        if entry["kind"] == "file":
            look.add(entry["size"], Route.FILE, entry["id"])
            return look
        ns = next((ns for ns, root in self.roots.items() if root == entry["id"]), None)
        if ns and any(ns in opened for opened in self._open.values()):
            self._walk(
                look, link, "", "/", ns, lambda _, path: bool(self._ask(link, self._epoch, "/entries", path=path))
            )
        else:
            # No person reads what this link serves.
            look.places.add(entry["id"])
            self._list_through(look, link, "/")
        return look

    def _list_through(self, look: Look, link: Reader, folder: str) -> None:
        for entry in link.ask("/entries", path=folder).get("entries", []):
            if entry["kind"] == "file":
                look.add(entry["size"], Route.FILE, entry["id"])
            else:
                self._list_through(look, link, child(folder, entry["name"]))

    def _read_bucket(self) -> None:
        """The stranger, and those with a key, try each file of the bucket that they do not read anyway."""
        stranger = self.looks[STRANGER] = Look()
        holders = [(member.name, member.s3) for member in self.people.members if member.s3]
        spots = (spot for look in self.looks.values() for spot in look.spots if spot.top == self.people.bucket)
        for path, place in {spot.path: spot.place for spot in spots if not spot.is_folder and holders}.items():
            key = quote(f"/{BUCKET}{path}")
            if (response := holders[0][1].fetch(key)).status == 200:
                stranger.add(len(response.body), Route.FILE, place)
                continue
            for name, gateway in holders:
                if place not in self.looks[name].places and (response := gateway.send("GET", key)).status == 200:
                    self.looks[name].add(len(response.body), Route.FILE, place)
