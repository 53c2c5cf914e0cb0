"""Measures what shared folders cost, by comparing two drives on one node: one with shared folders, one without.

FILES sets the size of the folder that is shared and moved (100,000), and FOLDERS the number of shared folders (600).
"""

import statistics
from collections.abc import Callable

from harness import Cluster
from harness.twins import Person, done
from harness.web_api import Json, expect
from measuring import print_load, private_network, scratch, setting, timed

FILES, FOLDERS = setting("FILES", 100_000), setting("FOLDERS", 600)
BATCH, WRITE_COUNT, READ_COUNT = 500, 200, 15


def apply(person: Person, changes: list[Json]) -> None:
    for start in range(0, len(changes), BATCH):
        results = person.web.change(*changes[start : start + BATCH])
        assert all(result["ok"] for result in results), results


def share(person: Person, path: str) -> None:
    expect(person.web.post("/shares", {"path": path}), 200)


def move(person: Person, path: str, to: str) -> None:
    done(person, {"op": "move", "path": path, "to": to})


def show(label: str, seconds: list[float]) -> None:
    p99 = statistics.quantiles(seconds, n=100, method="inclusive")[-1]
    print(f"{label:<52} p50 {statistics.median(seconds) * 1000:7.1f} ms   p99 {p99 * 1000:7.1f} ms", flush=True)


def measure_sharing(person: Person) -> None:
    """A folder is shared only once, so each round moves the files into a new one."""
    expect(person.web.put("/file", b"x"), 200)
    apply(person, [{"op": "mkdir", "path": f"/{name}"} for name in ("large", *range(WRITE_COUNT))])
    apply(person, [{"op": "copy", "path": "/file", "to": f"/large/{number}"} for number in range(FILES)])
    times: dict[str, list[float]] = {}

    def measure(label: str, work: Callable[..., None], *paths: str) -> None:
        times.setdefault(label, []).append(timed(work, person, *paths))

    for number in range(WRITE_COUNT):
        measure(f"Move {FILES:,} files into a plain folder", move, "/large", f"/{number}/large")
        measure(f"Share a folder of {FILES:,} files", share, f"/{number}")
        measure(f"Move {FILES:,} files out of a shared folder", move, f"/{number}/large", "/large")
        measure(f"Move {FILES:,} files into a shared folder", move, "/large", f"/{number}/large")
        move(person, f"/{number}/large", "/large")
        measure("Move one file into a shared folder", move, "/file", f"/{number}/file")
        move(person, f"/{number}/file", "/file")
    for label, seconds in times.items():
        show(label, seconds)


def measure_many(plain: Person, shared: Person) -> None:
    for person in (plain, shared):
        apply(person, [{"op": "mkdir", "path": f"/{number}/inner", "parents": True} for number in range(FOLDERS)])
    for number in range(FOLDERS):
        share(shared, f"/{number}")
    reads: dict[str, Callable[[Person], object]] = {
        "ls -R": lambda person: person.cli("ls", "-R", "/"),
        "List the top folder": lambda person: person.web.query("/entries"),
        "Totals": lambda person: person.web.query("/entry"),
        "Trash": lambda person: person.web.query("/trash"),
        "Activity": lambda person: person.web.query("/activity"),
    }
    for label, read in reads.items():
        for kind, person in (("plain", plain), ("shared", shared)):
            show(f"{label}, {FOLDERS} {kind} folders", [timed(read, person) for _ in range(READ_COUNT)])


def run() -> None:
    print_load()
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        measure_many(Person.join(cluster, "plain"), Person.join(cluster, "shared"))
        measure_sharing(Person.join(cluster, "mover"))
