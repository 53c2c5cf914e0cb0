"""What names an item by its id follows it to another owner."""

import uuid

import pytest

from harness.dav import Dav, share
from harness.devices import transfer_code
from harness.mounts import Mount
from harness.twins import Person, link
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
    move = {"ns": "home", "path": team, "names": ["b"], "to_ns": "home", "to": own}
    assert ann.web.post("/moves/preview", move).json() == {"certain": [], "unknown": [], loss: ["b"]}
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
