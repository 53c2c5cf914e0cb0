"""Two drives that get the same random operations, while one of them is also shared, linked and unshared (I-DRIVE)."""

import io
import random
import time
import urllib.parse
import zipfile
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from harness.cluster import Cluster
from harness.programs import Program
from harness.web_api import PASSWORD, Browser, Json, expect, link_prefix, sign_in

NAMES = "abcde"
# Above this many entries or trash rows, operations that take some away get likelier.
ENTRY_COUNT_MAX = 40
ROW_COUNT_MAX = 25
DEPTH_MAX = 6
# A plain drive's paths, each with its entry.
Tree = dict[str, Json]


def child(folder: str, name: str) -> str:
    return f"{folder.rstrip('/')}/{name}"


def only(entry: Json, *fields: str) -> tuple[Any, ...]:
    return tuple(entry.get(field) for field in fields)


@dataclass
class Person:
    """One user's two ways in."""

    web: Browser
    cli: Program

    @classmethod
    def join(cls, cluster: Cluster, login: str, *options: str) -> "Person":
        account = cluster.create_account(login, "--quota", "1GB", *options)
        web = sign_in(Browser(cluster.web), login, account.password)
        cluster.accounts[login] = replace(account, password=PASSWORD)
        return cls(web, cluster.sign_in(login))

    def ask(self, endpoint: str, **parameters: str | int) -> Json | str:
        """The answer to a GET, or its problem's code."""
        response = self.web.request("GET", f"{endpoint}?{urllib.parse.urlencode(parameters)}")
        return response.json() if response.status == 200 else str(response.json()["code"])

    def change(self, *changes: Json, **more: str) -> list[tuple[Any, ...]]:
        results = self.web.change(*changes, **more)
        return [(done["ok"], done.get("version"), done.get("problem", {}).get("code")) for done in results]

    def run(self, *command: str) -> int:
        return self.cli.attempt(*command).code

    def trash(self, path: str = "/") -> list[Json]:
        rows: list[Json] = self.web.query("/trash", path=path)["removed"]
        return sorted(rows, key=lambda row: (row["path"], row["kind"], row["size"]))


def share(owner: Person, path: str, who: str, role: str | None = "editor") -> str:
    """Returns the folder's namespace."""
    ns: str = expect(owner.web.post("/shares", {"path": path}), 200).json()["ns"]
    granted = owner.web.post("/access", {"ns": ns, "changes": [{"who": who, "role": role}]})
    assert granted.json()["results"] == [{"ok": True}], granted
    return ns


def link(owner: Person, path: str, role: str = "viewer") -> str:
    """Returns the path below which the API serves the new link."""
    return link_prefix(expect(owner.web.post("/links", {"path": path, "role": role}), 200).json()["url"])


def done(person: Person, change: Json, **more: str) -> Json:
    """Makes a change that must succeed."""
    (result,) = person.web.change(change, **more)
    assert result["ok"], result
    return result


class Twins:
    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.random = random.Random(seed)
        self.plain, self.shared = (Person.join(cluster, f"{login}{seed}") for login in ("plain", "shared"))
        self.member = f"member{seed}"
        cluster.create_account(self.member)
        self.guest = Browser(cluster.web)
        self.tree: Tree = {}
        self.row_count = 0
        # The shared drive's id for each file of the plain one.
        self.ids: dict[str, str] = {}
        # The link to each entry of the plain drive that has one in the shared drive.
        self.links: dict[str, str] = {}
        # Times between two steps, in milliseconds.
        self.moments: list[int] = []
        self.log: list[str] = []

    def step(self) -> None:
        """One operation on both drives, perhaps a change of sharing on one, and a comparison."""
        more, fewer = (1, 6) if len(self.tree) > ENTRY_COUNT_MAX else (6, 2)
        weights: dict[Callable[[], None], int] = {
            self.put: more,
            self.mkdir: more,
            self.copy: more // 3,
            self.move: 6,
            self.remove: fewer,
            self.remove_entry_by_entry: 1,
            self.restore: 3,
            self.restore_path: 2,
            self.restore_version: 1,
            self.pin: 1,
            self.rewind: 1,
            self.several: 1,
            self.all_or_none: 1,
            self.purge: 8 if self.row_count > ROW_COUNT_MAX else 1,
        }
        self.random.choices(list(weights), list(weights.values()))[0]()
        self.moments = [*self.moments[-30:], int(time.time() * 1000)]
        self.compare_trees()
        if self.random.random() < 0.25:
            self.random.choice([self.share, self.share, self.link, self.unshare])()
        self.compare_trash()
        self.compare_listing()
        checks = [self.compare_archive, self.compare_past, self.compare_activity, self.compare_usage]
        self.random.choice([*checks, self.compare_versions, self.compare_totals, self.check_links])()

    def same(self, what: str, observe: Callable[[Person], object]) -> Any:
        want, got = observe(self.plain), observe(self.shared)
        steps = "\n".join(self.log[-40:])
        assert got == want, f"{what} differs:\n plain: {want}\nshared: {got}\nafter:\n{steps}"
        return want

    def do(self, what: str, operation: Callable[[Person], object]) -> None:
        self.log.append(what)
        self.log[-1] += f" -> {self.same(what, operation)}"

    def either(self, change: Json, *command: str) -> None:
        """Makes a change through the API or the command line."""
        if command and self.random.random() < 0.3:
            self.do(" ".join(command), lambda person: person.run(*command))
        else:
            self.do(str(change), lambda person: person.change(change))

    # Choices

    def existing(self, kind: str | None = None) -> str:
        paths = [path for path, entry in self.tree.items() if kind in (None, entry["kind"])]
        return self.random.choice(paths) if paths else "/a"

    def folder(self) -> str:
        shallow = [path for path, entry in self.tree.items() if entry["kind"] == "dir" and path.count("/") < DEPTH_MAX]
        return self.random.choice(["/", *shallow])

    def somewhere(self) -> str:
        return child(self.folder(), self.random.choice(NAMES))

    # Operations

    def put(self) -> None:
        path = self.random.choice([self.somewhere(), self.existing("file")])
        content = self.random.randbytes(self.random.choice([5, 50, 9000]) + self.random.randrange(100))
        self.do(f"put {path}", lambda person: person.web.put(path, content).status)

    def mkdir(self) -> None:
        path = self.somewhere()
        self.either({"op": "mkdir", "path": path}, "mkdir", path)

    def copy(self) -> None:
        source, target = self.existing(), self.somewhere()
        self.either({"op": "copy", "path": source, "to": target}, "cp", "-r", source, target)

    def move(self) -> None:
        source, target, replaces = self.existing(), self.somewhere(), self.random.random() < 0.4
        force = ["-f"] if replaces else []
        self.either({"op": "move", "path": source, "to": target, "replace": replaces}, "mv", *force, source, target)

    def remove(self) -> None:
        path = self.existing()
        self.either({"op": "remove", "path": path}, "rm", *self.random.choice([[], ["-r"], ["-r"]]), path)

    def remove_entry_by_entry(self) -> None:
        top = self.existing("dir")
        for path in sorted((path for path in self.tree if f"{path}/".startswith(f"{top}/")), reverse=True):
            self.either({"op": "remove", "path": path})

    def several(self) -> None:
        """One request whose later changes depend on the earlier ones."""
        source, target = self.existing("dir"), self.somewhere()
        changes: list[Json] = [
            {"op": "move", "path": source, "to": target},
            {"op": "mkdir", "path": child(target, "e"), "parents": True},
            {"op": "move", "path": self.existing("file"), "to": child(target, "e/a")},
        ]
        self.do(str(changes), lambda person: person.change(*changes))

    def all_or_none(self) -> None:
        changes: list[Json] = [
            {"op": "mkdir", "path": self.somewhere()},
            {"op": "move", "path": self.existing("file"), "to": self.somewhere()},
            {"op": "remove", "path": self.existing("file")},
        ]
        self.do(f"all of {changes}", lambda person: person.change(*changes, mode="all"))

    def with_row(self, what: str, operation: Callable[[Person, Json], object]) -> None:
        """Takes the same row of both trashes. Rows that look alike are left alone."""
        rows = [only(row, "path", "kind", "size") for row in self.plain.trash()]
        if unique := [index for index, row in enumerate(rows) if rows.count(row) == 1]:
            index = self.random.choice(unique)
            self.do(f"{what} {rows[index]}", lambda person: operation(person, person.trash()[index]))

    def restore(self) -> None:
        target = self.somewhere() if self.random.random() < 0.3 else None

        def by_command(person: Person, row: Json) -> object:
            return person.run("trash", "restore", str(row["removed"]), *([target] if target else []))

        def by_request(person: Person, row: Json) -> object:
            return person.change({"op": "restore_removed", "removed": row["removed"], "to": target})

        self.with_row(f"restore to {target}", self.random.choice([by_command, by_request, by_request]))

    def restore_path(self) -> None:
        if rows := self.plain.trash():
            path = self.random.choice(rows)["path"]
            path = self.random.choice([path, child(path, self.random.choice(NAMES))])
            self.do(f"restore {path}", lambda person: person.run("restore", path))

    def purge(self) -> None:
        if self.random.random() < 0.2:
            path = self.folder()
            self.do(f"trash empty {path}", lambda person: person.run("trash", "empty", "--yes", path))
        else:
            self.with_row("purge", lambda person, row: person.change({"op": "purge", "removed": row["removed"]}))

    def restore_version(self) -> None:
        path = self.existing("file")
        self.either({"op": "restore_version", "path": path, "version": 1}, "restore", path, "--version", "1")

    def pin(self) -> None:
        path = self.existing("file")
        self.either({"op": "pin", "path": path, "name": "kept"}, "pin", path, "--name", "kept")

    def rewind(self) -> None:
        request = {"path": self.folder(), "time": self.moment(), "names": [self.random.choice(NAMES)]}

        def restore(person: Person) -> object:
            answer = person.web.post("/past", request).json()
            return answer.get("code") or [done.get("problem", {}).get("code") for done in answer["results"]]

        self.do(f"rewind {request}", restore)

    def moment(self) -> int:
        return self.random.choice(self.moments or [0])

    # Sharing, in one drive only

    def share(self, role: str | None = "editor") -> None:
        if (path := self.folder()) != "/":
            self.log.append(f"share {path} as {role}")
            share(self.shared, path, self.member, role)

    def unshare(self) -> None:
        self.share(None)

    def link(self) -> None:
        if (path := self.existing()) in self.tree:
            self.log.append(f"link {path}")
            self.links[self.tree[path]["id"]] = link(self.shared, path)
            if len(self.links) > ROW_COUNT_MAX:
                del self.links[next(iter(self.links))]
                oldest = min(self.shared.web.query("/links")["links"], key=lambda one: one["created"])
                expect(self.shared.web.request("DELETE", f"/links/{oldest['id']}"), 204)

    # Comparisons

    def compare_trees(self) -> None:
        listings = {id(person): person.cli.json("ls", "-R", "/") for person in (self.plain, self.shared)}

        def listed(person: Person) -> object:
            entries = listings[id(person)]
            files = [only(entry, "path", "size", "version", "content") for entry in entries if entry["kind"] == "file"]
            return files, [entry["path"] for entry in entries if entry["kind"] != "file"]

        self.same("ls -R", listed)
        self.tree = {entry["path"]: {**entry, "id": entry["inode_str"]} for entry in listings[id(self.plain)]}
        for mine, theirs in zip(*listings.values(), strict=True):
            if mine["kind"] == "file":
                known = self.ids.setdefault(mine["inode_str"], theirs["inode_str"])
                assert known == theirs["inode_str"], f"{mine['path']} is another file after {self.log[-1]}"

    def compare_trash(self) -> None:
        for path in (self.folder(), "/"):
            self.row_count = len(self.same(f"the trash of {path}", self.trash_of(path)))

    @staticmethod
    def trash_of(path: str) -> Callable[[Person], object]:
        return lambda person: [only(row, "path", "kind", "size") for row in person.trash(path)]

    def compare_listing(self) -> None:
        path = self.folder()
        fields = ("name", "kind", "size", "version", "etag")
        self.same(f"the entries of {path}", self.listing_of("/entries", fields, path=path))

    @staticmethod
    def listing_of(endpoint: str, fields: tuple[str, ...], **parameters: str | int) -> Callable[[Person], object]:
        def observe(person: Person) -> object:
            answer = person.ask(endpoint, **parameters)
            return answer if isinstance(answer, str) else [only(entry, *fields) for entry in answer["entries"]]

        return observe

    def compare_totals(self) -> None:
        path = self.folder()
        fields = ("name", "kind", "entries", "files", "dirs", "bytes")
        self.same(f"the totals of {path}", lambda person: only(person.web.query("/entry", path=path), *fields))
        sizes = {"path": path, "names": list(NAMES)}
        self.same(f"the sizes in {path}", lambda person: person.web.post("/sizes", sizes).json())
        self.same("the storage used", lambda person: person.web.query("/session")["used"])

    def compare_usage(self) -> None:
        path = self.folder()
        self.same(f"the usage of {path}", lambda person: person.web.query("/usage", path=path))
        fields = ("files", "dirs", "bytes", "unique_bytes", "old_version_bytes", "trash_bytes")
        self.same(f"du {path}", lambda person: only(person.cli.json("du", path), *fields))

    def compare_archive(self) -> None:
        path = self.folder()

        def unpacked(person: Person) -> object:
            response = expect(person.web.request("GET", f"/zip?path={path}"), 200)
            return [(member.filename, member.CRC) for member in zipfile.ZipFile(io.BytesIO(response.body)).infolist()]

        self.same(f"the archive of {path}", unpacked)

    def compare_versions(self) -> None:
        path = self.existing("file")

        def versions(person: Person) -> object:
            answer = person.ask("/versions", path=path)
            return (
                answer
                if isinstance(answer, str)
                else [only(one, "version", "size", "pin") for one in answer["versions"]]
            )

        self.same(f"the versions of {path}", versions)

    def compare_past(self) -> None:
        path, moment = self.random.choice([self.folder(), self.somewhere()]), self.moment()
        observe = self.listing_of("/past", ("name", "kind", "size", "version"), path=path, time=moment)
        self.same(f"{path} as it was {self.moments[::-1].index(moment)} steps ago", observe)

    def compare_activity(self) -> None:
        """Activity calls a shared folder by its present name, so only the names of the entries are compared."""

        def recent(person: Person) -> object:
            found = [one for one in person.web.query("/activity")["activities"] if one["time"] > self.moments[0]]
            found = [(one["what"], one["path"].rpartition("/")[2]) for one in found]
            found = [one for one in found if one[0] != "shared"]
            return sorted(found) if len(found) < 50 else "many"

        self.same("the activity", recent)

    def check_links(self) -> None:
        """A link shows its target wherever that is now, and nothing while it is in the trash."""
        paths = {entry["id"]: path for path, entry in self.tree.items()}
        for target, prefix in self.links.items():
            opened, path = self.guest.request("GET", prefix), paths.get(target)
            assert opened.status == (200 if path else 404), (opened, path, self.log[-40:])
            if path:
                assert opened.json()["name"] == path.rpartition("/")[2], (opened, path)
            if path and self.tree[path]["kind"] == "file":
                content = expect(self.guest.request("GET", f"{prefix}/content?path=/"), 200).body
                assert content == self.plain.web.get(path).body, path
            elif path:
                names = [entry["name"] for entry in self.guest.query(f"{prefix}/entries")["entries"]]
                assert names == self.plain.web.names(path), (names, path)
