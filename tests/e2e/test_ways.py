"""Each promise about a file, for every way in. The gate takes each way and each promise once."""

import os
import uuid
from pathlib import Path

import pytest

from harness.dav import Dav
from harness.twins import Person, link, share
from harness.ways import WAYS, Link, Live, Place
from harness.web_api import Browser, expect

pytestmark = pytest.mark.sampled(4)

# An import is no person and reads nothing. test_import.py holds it to the promises about a save.
NO_WAYS = "daemon device backup edge etag extract follow front import node rules search web-assets"
ODD_NAMES = ["a b+c%20#?&.txt", "é文😀.txt", "back\\slash:<'\">.txt", f"{'n' * 251}.txt"]
ODD_DATES = {"1950.txt": -631_152_000, "1970.txt": 0, "2110.txt": 4_417_977_600}
SAFE_SAVES = {
    "over": [("new", "k.txt")],
    "deletion": [("k.txt", None), ("new", "k.txt")],
    "backup": [("k.txt", "k.bak"), ("new", "k.txt")],
    "brief backup": [("k.txt", "k.txt~"), ("new", "k.txt"), ("k.txt~", None)],
    "office": [("k.txt", "~WRL1.tmp"), ("new", "k.txt"), ("~WRL1.tmp", None)],
}


def cells(ways, cases):
    return [
        pytest.param(way, case, marks=[] if row % len(cases) == column else [pytest.mark.slow])
        for row, way in enumerate(ways)
        for column, case in enumerate(cases)
    ]


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up("--no-search")
    return Person.join(module_cluster, "ann")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return Person.join(module_cluster, "bob")


@pytest.fixture
def place(module_cluster, ann, bob, work):
    """Ann's bucket with the script k.txt, as Bob reaches it."""
    name = f"b{uuid.uuid4().hex[:8]}"
    module_cluster.admin("admin", "namespace", "create", name, "--owner", "user/ann")
    (ns,) = (each["ns"] for each in ann.web.query("/shared")["namespaces"] if each["name"] == name)
    ann.change({"op": "mount", "path": f"/{name}", "shared": ns})
    share(ann, f"/{name}", "bob", "manager")
    bob.change({"op": "mount", "path": f"/{name}", "shared": ns})
    (work / "k.txt").write_text("one")
    (work / "k.txt").chmod(0o700)
    ann.cli("put", work / "k.txt", f"/{name}/k.txt")
    return Place(module_cluster, bob, name)


def test_every_way_in_has_a_driver():
    top = Path(__file__).parents[2]
    crates = {
        f"{part}/{found.parent.name}" for part in ("server", "desktop") for found in (top / part).glob("*/Cargo.toml")
    }
    assert {crate for crate in crates if crate.split("/")[1] not in NO_WAYS.split()} == {way.crate for way in WAYS}


@pytest.mark.parametrize("way", WAYS)
def test_a_save_is_its_authors_version_and_keeps_the_attributes(ann, place, work, way):
    path, dav = f"/{place.name}/k.txt", Dav.of(ann.web)
    expect(dav.patch(path, '<d:set><d:prop><colour xmlns="urn:x">teal</colour></d:prop></d:set>'), 207)
    assert way(place).save("k.txt", b"second")
    authors = [each["author"] for each in ann.web.query("/versions", path=path)["versions"]]
    assert (authors[0] == "bob", authors[1:]) == (way is not Link, ["ann"]), "a link's visitor is not its creator"
    assert "teal" in dav("PROPFIND", path).text
    ann.cli("get", path, work / "back")
    assert ((work / "back").read_text(), (work / "back").stat().st_mode & 0o100) == ("second", 0o100)


@pytest.mark.parametrize(("way", "obstacle"), cells(WAYS, ["revocation", "viewer", "lock", "quota", "scope"]))
def test_no_save_passes_an_obstacle_or_claims_to(request, ann, place, way, obstacle):
    place.role = "viewer" if obstacle == "scope" else None
    writer, top = way(place), f"/{place.name}"
    assert writer.read("k.txt") == b"one"
    if obstacle == "lock":
        expect(ann.web.post("/locks", {"path": f"{top}/k.txt"}), 204)
    elif obstacle == "quota":
        place.cluster.admin("admin", "user", "quota", "ann", "1")
        request.addfinalizer(lambda: place.cluster.admin("admin", "user", "quota", "ann", "1GB"))
    elif obstacle != "scope":
        share(ann, top, "bob", "viewer" if obstacle == "viewer" else None)
    assert not writer.save("k.txt", b"second")
    assert ann.web.get(f"{top}/k.txt").text == "one"


@pytest.mark.parametrize(("way", "pattern"), cells([way for way in WAYS if hasattr(way, "rearrange")], SAFE_SAVES))
def test_a_safe_save_keeps_history_link_and_lock(ann, bob, place, way, pattern):
    """In the other ways, a rename is a person's own act, and moves the history."""
    writer, path = way(place), f"/{place.name}/k.txt"
    file, prefix = ann.web.query("/entry", path=path)["id"], link(ann, path)
    expect(bob.web.post("/locks", {"path": path}), 204)
    for content in (b"first", b"second"):
        assert writer.save("new", content)
        assert writer.rearrange(SAFE_SAVES[pattern])
    assert ann.web.query("/entry", path=path)["id"] == file
    assert len(ann.web.query("/versions", path=path)["versions"]) == 3
    assert Browser(ann.web.url).request("GET", f"{prefix}/content?path=/k.txt").text == "second"
    assert sorted(ann.web.names(f"/{place.name}")) == ["k.bak"] * (pattern == "backup") + ["k.txt"]
    expect(ann.web.put(path, b"third"), 423)


@pytest.mark.slow
@pytest.mark.parametrize("way", [way for way in WAYS if way is not Live])
def test_all_ways_read_the_names_that_one_accepts(place, way):
    """The editor creates no files."""
    writer = way(place)
    assert all(writer.save(name, name.encode()) for name in ODD_NAMES)
    for reader in [writer if other is way else other(place) for other in WAYS]:
        assert [reader.read(name).decode() for name in ODD_NAMES] == ODD_NAMES, reader


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_a_read_is_audited(request, place, way):
    admin = place.cluster.admin.with_options("admin")
    admin("protection", "audit-reads", "on")
    request.addfinalizer(lambda: admin("protection", "audit-reads", "off"))
    before = len(reads(admin))
    assert way(place).read("k.txt") == b"one"
    assert len(reads(admin)) > before


def reads(admin):
    return [
        each for each in admin.json("audit") if "k.txt" in str(each) and each["action"].endswith((".read", ".open"))
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("way", "is_held"), [(WAYS[0], False), *((way, True) for way in WAYS)])
def test_a_held_version_outlasts_a_save_and_a_purge(ann, place, way, is_held):
    path = f"/{place.name}/k.txt"
    if is_held:
        place.cluster.admin("admin", "hold", "set", place.name, "--reason", "a case")
    assert way(place).save("k.txt", b"second")
    ann.cli("rm", path)
    ann.cli.attempt("--namespace", place.name, "trash", "empty", "--yes")
    ann.cli.attempt("restore", path)
    assert ann.cli.attempt("cat", "--version", "1", path).text == ("one" if is_held else "")


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_a_file_of_any_date_is_read_and_saved(ann, place, work, way):
    for name, seconds in ODD_DATES.items():
        (work / name).write_text(name)
        os.utime(work / name, (seconds, seconds))
        ann.cli("put", work / name, f"/{place.name}/{name}")
    writer = way(place)
    for name in ODD_DATES:
        assert writer.read(name).decode() == name
        assert writer.save(name, b"second")
        assert ann.web.get(f"/{place.name}/{name}").text == "second"
