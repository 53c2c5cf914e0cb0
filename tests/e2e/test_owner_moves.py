"""A move to another owner keeps an item's past and all that names it, and shows all or nothing."""

import os
import signal
import uuid

import pytest

from harness import eventually
from harness.dav import Dav, share
from harness.devices import transfer_code
from harness.mounts import Mount
from harness.twins import Person, done, link
from harness.web_api import Browser, expect


@pytest.fixture(scope="module")
def people(module_cluster):
    module_cluster.up("--no-search")
    return [Person.join(module_cluster, login) for login in ("ann", "bob", "eve")]


@pytest.fixture
def places(people):
    """Ann's folder with sub/a, which all can see, and Bob's, which Ann can edit."""
    (ann, bob, eve), own, team = people, f"/{uuid.uuid4().hex}", f"/{uuid.uuid4().hex}"
    ann.web.mkdir(f"{own}/sub")
    bob.web.mkdir(team)
    expect(ann.web.put(f"{own}/sub/a", b"one"), 200)
    for member in (bob, eve):
        share(ann.web, own, member.web, "viewer", own)
    share(bob.web, team, ann.web, "editor", team)
    return own, team


def favourites(person):
    return [item["path"] for item in person.web.query("/marks")["favourites"]]


@pytest.mark.parametrize("is_shared", [False, True])
def test_addresses_favourites_and_mentions_follow_for_those_with_access(people, places, is_shared):
    (ann, bob, eve), (own, team), names = people, places, ["sub", "sub/a"]
    if is_shared:
        link(ann, f"{own}/sub")
    ids = [ann.web.query("/entry", path=f"{own}/{name}")["id"] for name in names]
    expect(bob.web.post("/marks", {"op": "favourite", "path": f"{own}/sub/a"}), 204)
    expect(ann.web.post(f"/comments/{ids[1]}", {"text": "@bob look", "mentions": ["bob"]}), 200)
    for source, target in [(own, team), (team, own), (own, team)]:
        ann.cli("mv", f"{source}/sub", target)
        ann.cli("trash", "empty", "--yes")
        assert [bob.web.query(f"/items/{each}")["path"] for each in ids] == [f"{target}/{name}" for name in names]
        assert favourites(bob) == [f"{target}/sub/a"]
    assert eve.ask(f"/items/{ids[1]}") == "not_found"
    (notice,) = bob.web.query("/mentions")["mentions"]
    assert notice["item"] == bob.web.query("/entry", path=f"{team}/sub/a")["id"]
    expect(bob.web.request("DELETE", f"/mentions?file={notice['item']}"), 204)
    expect(bob.web.post("/marks", {"op": "unfavourite", "path": f"{team}/sub/a"}), 204)
    assert (bob.web.query("/mentions")["mentions"], favourites(bob)) == ([], [])


def test_a_link_that_ends_is_named_and_returns_with_the_original(people, places):
    ann, (own, team) = people[0], places
    file, prefix = ann.web.query("/entry", path=f"{own}/sub/a")["id"], link(ann, f"{own}/sub/a")
    assert "have ended" in ann.cli("mv", f"{own}/sub/a", team).output
    assert ann.web.query(f"/items/{file}")["path"] == f"{team}/a"
    ann.cli("restore", f"{own}/sub/a")
    assert ann.web.query(f"/items/{file}")["path"] == f"{own}/sub/a"
    assert Browser(ann.web.url).request("GET", f"{prefix}/content?path=/a").text == "one"


def test_a_move_over_a_file_is_a_save_from_any_folder(people, places):
    (ann, bob, _), (own, team) = people, places
    expect(bob.web.put(f"{team}/b", b"old"), 200)
    expect(Dav.of(ann.web).move(f"{own}/sub/a", f"{team}/b"), 204)
    assert [each["author"] for each in bob.web.query("/versions", path=f"{team}/b")["versions"]] == ["ann", "bob"]
    assert (bob.web.get(f"{team}/b").text, ann.web.names(f"{own}/sub")) == ("one", [])


def move(person, way, source, target):
    """Moves a path of the person's files in one of the ways that they have."""
    if way == "cli":
        person.cli("mv", source, target)
    elif way == "web":
        done(person, {"op": "move", "path": source, "to": target})
    elif way == "dav":
        expect(Dav.of(person.web).move(source, target), 201)
    elif way == "mount":
        top = Mount(person.cli, uuid.uuid4().hex).start("/").path
        (top / source[1:]).rename(top / target[1:])
    else:
        person.cli("sync", "--once", top := person.cli.sandbox.directory / "sync", "/")
        (top / source[1:]).rename(top / target[1:])
        person.cli("sync", "--once", top, "/")


@pytest.mark.parametrize("way", ["cli", "web", "dav", "sync", "mount"])
def test_every_way_of_moving_keeps_versions_authors_pins_and_comments(people, places, way):
    (ann, bob, _), (own, team) = people, places

    def past(path):
        versions = ann.web.query("/versions", path=path)["versions"]
        threads = ann.web.query(f"/comments/{ann.web.query('/entry', path=path)['id']}")["threads"]
        return versions, [(one["author"], one["text"]) for thread in threads for one in thread["comments"]]

    ann.cli("share", own, "bob", "--role", "editor")
    ann.cli("pin", file := f"{own}/sub/a", "--name", "signed")
    bob.cli("put", "-", file, stdin="second")
    expect(bob.web.post(f"/comments/{bob.web.query('/entry', path=file)['id']}", {"text": "Better?"}), 200)
    before = past(file)
    assert [(one["author"], one["pin"]) for one in before[0]] == [("bob", None), ("ann", "signed")]
    move(ann, way, f"{own}/sub", f"{team}/sub")
    assert (past(f"{team}/sub/a"), ann.web.names(own)) == (before, [])


def test_a_mover_keeps_versions_that_are_older_than_her_membership(people, places):
    (ann, bob, _), (own, team) = people, places
    expect(ann.web.put(f"{own}/sub/a", b"second"), 200)
    bob.web.mkdir(late := f"{team}-late")
    share(bob.web, late, ann.web, "editor", late)
    ann.cli("mv", f"{own}/sub", late)
    seen = [person.web.query("/versions", path=f"{late}/sub/a")["versions"] for person in (ann, bob)]
    assert [[one["size"] for one in versions] for versions in seen] == [[6, 3], [6]]


def test_an_offline_edit_follows_its_file(module_cluster, people, places):
    (ann, bob, _), (own, team), laptop = people, places, module_cluster.sign_in("ann", "offline")
    laptop("sync", "--once", top := laptop.sandbox.directory / "offline", "/")
    (top / own[1:] / "sub/a").write_text("edited")
    ann.cli("mv", f"{own}/sub", team)
    laptop("sync", "--once", top, "/")
    assert (bob.web.get(f"{team}/sub/a").text, ann.web.names(own)) == ("edited", [])


def test_a_move_over_the_quota_shows_nothing(module_cluster, people, places):
    ann, own, small = people[0], places[0], Person.join(module_cluster, "small")
    module_cluster.admin("admin", "user", "quota", "small", "1MB")
    small.web.mkdir("/tight")
    share(small.web, "/tight", ann.web, "editor", f"{own}-tight")
    for name in ("b", "c"):
        expect(ann.web.put(f"{own}/sub/{name}", os.urandom(700_000)), 200)
    before = small.web.query("/activity")
    assert "quota" in ann.cli.refusal("mv", f"{own}/sub", f"{own}-tight")
    assert (small.web.names("/tight"), small.trash(), small.web.query("/activity")) == ([], [], before)
    ann.cli("rm", f"{own}/sub/c")
    ann.cli("mv", f"{own}/sub", f"{own}-tight")
    assert small.web.names("/tight/sub") == ["a", "b"]


@pytest.mark.slow
def test_a_move_outlives_its_client_and_the_node(cluster):
    cluster.up("--no-search")
    ann, bob, files = cluster.user("ann"), cluster.user("bob"), cluster.work / "files"
    files.mkdir()
    for number in range(10_000):
        (files / str(number)).write_text(str(number))
    ann("put", files, "/large")
    bob("mkdir", "/team")
    ann("shared", "add", f"id:{bob.json('share', '/team', 'ann', '--role', 'editor')['namespace']}", "/team")
    moving = ann.spawn("mv", "/large", "/team")
    assert eventually(lambda: ann.attempt("pin", "/large/0").code), "it is locked, or has gone"
    moving.stop(signal.SIGKILL)
    cluster.stop(signal.SIGKILL)
    cluster.up("--no-search")
    assert eventually(lambda: ann.attempt("ls", "/large").code)
    assert [entry["name"] for entry in bob.json("ls", "/team")] == ["large"]
    assert (len(bob.json("ls", "/team/large")), bob("cat", "/team/large/9999").text) == (10_000, "9999")
    assert bob.json("trash", "list") == []


def test_a_member_is_told_that_the_folder_has_moved(people, places):
    (ann, _, eve), (own, team) = people, places
    assert ann.cli.json("mv", own, team)["ended_sharing"]
    assert "has moved to another owner" in eve.cli.refusal("ls", own)


@pytest.mark.parametrize("way", ["sync", "mount"])
@pytest.mark.parametrize("is_shared", [False, True])
def test_addresses_follow_a_move_on_a_device(people, places, way, is_shared):
    (ann, bob, _), (own, team), names = people, places, ["sub", "sub/a"]
    ids = [ann.web.query("/entry", path=f"{own}/{name}")["id"] for name in names]
    if is_shared:
        link(ann, f"{own}/sub")
    if way == "mount":
        top = Mount(ann.cli, own[1:]).start("/").path
    else:
        ann.cli("sync", "--once", top := ann.cli.sandbox.directory / way, "/")
    (top / own[1:] / "sub").rename(moved := top / team[1:] / "sub")
    if way == "sync":
        ann.cli("sync", "--once", top, "/")
    assert (moved / "a").read_text() == "one"
    assert [bob.web.query(f"/items/{each}")["path"] for each in ids] == [f"{team}/{name}" for name in names]


@pytest.mark.parametrize("role", ["manager", pytest.param("editor", marks=pytest.mark.slow)])
def test_links_and_members_follow_a_move_by_sync_or_it_says_so(module_cluster, people, places, role):
    (ann, bob, eve), (own, team) = people, places
    bob.cli("share", team, "ann", "--role", role)
    expect(ann.web.put(f"{own}/b", b"two"), 200)
    share(ann.web, f"{own}/sub", eve.web, "viewer", f"{own}-sub")
    links = {"/a": link(ann, f"{own}/sub"), "/b": link(ann, f"{own}/b")}
    laptop = module_cluster.sign_in("ann", role)
    laptop("sync", "--once", top := laptop.sandbox.directory / role, "/")
    for name in ("sub", "b"):
        (top / own[1:] / name).rename(top / team[1:] / name)
    said = laptop("sync", "--once", top, "/").output
    visitor = Browser(ann.web.url)
    texts = [visitor.request("GET", f"{prefix}/content?path={path}").text for path, prefix in links.items()]
    if role == "manager":
        assert (texts, eve.web.names(f"{own}-sub"), "have ended" in said) == (["one", "two"], ["a"], False)
    else:
        for name in ("sub", "b"):
            assert f"have ended with the move to: {team[1:]}/{name}" in said
        (top / team[1:] / "b").rename(top / own[1:] / "b")
        assert f"others had made end with the move to: {own[1:]}/b" in laptop("sync", "--once", top, "/")


@pytest.mark.parametrize("count", [1, pytest.param(70, marks=pytest.mark.slow)])
def test_members_keep_the_folder_where_they_have_it(module_cluster, people, places, count):
    (ann, bob, eve), (own, team) = people, places
    bob.cli("share", team, "ann", "--role", "manager")
    members = {login: module_cluster.user(login) for login in (f"m{count}-{number}" for number in range(count))}
    module_cluster.admin("group", "create", f"g{count}")
    module_cluster.admin("group", "add", f"g{count}", *members)
    folder = ann.cli.json("share", own, f"group/g{count}", "eve", "--role", "editor")["namespace"]
    for member in members.values():
        member("shared", "add", f"id:{folder}", "/mine")
    eve.web.mkdir(box := f"/box{count}")
    eve.cli("mv", own, f"{box}/mine")
    eve.cli("sync", "--once", laptop := eve.cli.sandbox.directory / f"member{count}", box)
    (laptop / "mine/draft").write_text("unsent")
    prefix = link(ann, own)
    for source, target in [(own, f"{team}/moved"), (f"{team}/moved", own)]:
        ann.cli("mv", source, target)
        ann.cli("put", "-", f"{target}/sub/a", stdin=target)
        assert {member("cat", "/mine/sub/a").text for member in members.values()} == {target}
        assert Browser(ann.web.url).request("GET", f"{prefix}/content?path=/sub/a").text == target
        assert transfer_code(eve.cli.attempt("-o", "json", "sync", "--once", laptop, box)) == 0
        assert ((laptop / "mine/sub/a").read_text(), ann.web.names(target)) == (target, ["sub"])
    assert (laptop / "Unsent/mine/draft").read_text() == "unsent"


@pytest.mark.parametrize(("role", "loss"), [("editor", "unknown"), ("manager", "certain")])
def test_a_mover_is_warned_of_other_peoples_links(people, places, role, loss):
    (ann, bob, _), (own, team) = people, places
    bob.cli("share", team, "ann", "--role", role)
    bob.web.mkdir(f"{team}/sub")
    expect(bob.web.put(f"{team}/sub/b", b"two"), 200)
    link(bob, f"{team}/sub/b")
    assert "have ended" not in ann.cli("mv", f"{team}/sub/b", team).output
    asked = {"ns": "home", "path": team, "names": ["b"], "to_ns": "home", "to": own}
    assert ann.web.post("/moves/preview", asked).json() == {"certain": [], "unknown": [], loss: ["b"]}
    assert "have ended" in ann.cli("mv", f"{team}/b", own).output


def test_a_link_that_ends_strands_no_member_and_the_new_owner_keeps_her_place(people, places):
    (ann, bob, eve), (own, team) = people, places
    bob.cli("share", team, "ann", "--role", "manager")
    bob.web.mkdir(f"{team}/inner/below")
    for member in (ann, eve):
        share(bob.web, f"{team}/inner", member.web, "viewer", f"{team}-inner")
    link(bob, f"{team}/inner")
    assert ann.cli.json("mv", f"{team}/inner", own)["ended_sharing"]
    assert [member.web.names(f"{team}-inner") for member in (ann, eve)] == [["below"]] * 2


@pytest.mark.parametrize("then", ["purge", "restore", "move-again"])
def test_a_share_that_has_moved_ends_with_its_device(module_cluster, people, places, then):
    (ann, bob, eve), (own, team) = people, places
    bob.cli("share", team, "ann", "--role", "manager")
    ann.cli("share", own, "bob", "--role", "manager")
    laptop = module_cluster.sign_in("ann", then)
    folder = laptop.json("share", f"{own}/sub", "eve")["namespace"]
    eve.cli("shared", "add", f"id:{folder}", f"{own}-sub")
    bob.cli("mv", f"{own}/sub", team)
    ann.cli(*(("trash", "empty", "--yes") if then == "purge" else ("restore", f"{own}/sub")))
    if then == "move-again":
        bob.cli("mv", f"{own}/sub", f"{team}/second")
    assert eve.web.names(f"{own}-sub") == ["a"]
    moved = next(it["ns"] for it in eve.web.query("/entries")["entries"] if f"/{it['name']}" == f"{own}-sub")
    (device,) = (each["device"] for each in ann.cli.json("device", "list") if each["name"] == then)
    ann.cli("device", "remove", device, "--with-made")
    assert eve.ask("/entries", path=f"{own}-sub") == "not_found"
    assert eve.ask("/entries", ns=moved, path="/") == "denied"
