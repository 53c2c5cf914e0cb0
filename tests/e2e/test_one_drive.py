"""What sharing means for members, guests and synced devices when folders are moved, deleted and restored."""

import io
import shutil
import time
import urllib.parse
import uuid
import zipfile

import pytest

from harness import eventually
from harness.devices import agree, synced_pair
from harness.trees import write
from harness.twins import Person, done, link, share
from harness.web_api import Browser, expect, link_prefix


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up()
    return Person.join(module_cluster, "ann")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return Person.join(module_cluster, "bob")


@pytest.fixture(scope="module")
def eve(module_cluster, ann):
    return Person.join(module_cluster, "eve")


@pytest.fixture
def guest(ann):
    return Browser(ann.web.url)


@pytest.fixture
def top(ann):
    """A new folder of ann's with the file `team/notes`."""
    top = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(f"{top}/team")
    expect(ann.web.put(f"{top}/team/notes", b"first"), 200)
    return top


def received(person):
    return [folder["ns"] for folder in person.web.query("/shared")["namespaces"]]


def archived(response):
    return zipfile.ZipFile(io.BytesIO(expect(response, 200).body)).namelist()


def test_access_ends_in_the_trash_and_returns_with_the_folder(ann, bob, guest, top):
    ns = share(ann, f"{top}/team", "bob")
    links = [link(ann, f"{top}/team"), link(ann, f"{top}/team", "uploader"), link(ann, f"{top}/team/notes")]
    used = ann.web.query("/session")["used"]
    assert "closed to its members and links" in ann.cli("rm", "-r", top).output
    assert [guest.request("GET", prefix).status for prefix in links] == [404] * 3
    assert bob.ask("/entries", ns=ns) == "denied"
    expect(bob.web.request("PUT", f"/content?ns={ns}&path=/late", b"late"), 403)
    assert ns not in received(bob)
    assert ann.web.query("/session")["used"] == used - 5, "the trash does not count against the quota"

    assert ann.cli("restore", top)
    assert [guest.query(prefix)["name"] for prefix in links] == ["team", "team", "notes"]
    assert bob.web.names("/", ns=ns) == ["notes"]
    assert ann.web.query("/session")["used"] == used


def test_emptying_the_trash_ends_a_shared_folder_for_good(ann, bob, top):
    ns = share(ann, f"{top}/team", "bob")
    expect(ann.web.put(f"{top}/team/poem.txt", b"quinquireme"), 200)
    assert eventually(lambda: "poem.txt" in ann.cli("find", "quinquireme"))
    done(ann, {"op": "remove", "path": f"{top}/team"})
    assert "poem.txt" not in ann.cli.attempt("find", "quinquireme").text
    assert expect(ann.web.request("DELETE", f"/trash?path={top}"), 200).json() == {"count": 1, "problems": []}
    assert ann.trash(top) == []
    assert bob.ask("/entries", ns=ns) in ("denied", "not_found")
    assert ann.ask("/content", ns=ns, path="/notes") == "not_found"


def test_a_member_who_deletes_a_received_folder_only_leaves_it(ann, bob, top):
    ns = share(ann, f"{top}/team", "bob", "manager")
    done(bob, {"op": "mount", "path": top, "shared": ns})
    done(bob, {"op": "remove", "path": f"{top}/notes"})
    (row,) = bob.trash(top)
    assert (row["path"], row["size"]) == (f"{top}/notes", 5)
    expect(bob.web.request("DELETE", "/trash"), 200)
    (row,) = (row for row in bob.trash() if row["received"])
    done(bob, {"op": "restore_removed", "removed": row["removed"]})
    assert "from here only" in bob.cli("rm", top)
    assert ann.web.names(f"{top}/team") == bob.web.names("/", ns=ns) == ["notes"]


def test_an_editor_cannot_end_a_folder_that_is_closed_to_him(ann, bob, eve, guest, top):
    outer, inner = share(ann, top, "bob"), share(ann, f"{top}/team", "eve")
    expect(ann.web.post("/access", {"ns": inner, "changes": [], "closed": True}), 200)
    done(ann, {"op": "copy", "path": f"{top}/team/notes", "to": f"{top}/team/secret"})
    done(ann, {"op": "remove", "path": f"{top}/team/secret"})
    assert bob.web.query("/trash", ns=outer)["removed"] == []
    assert bob.web.query("/entry", ns=outer)["bytes"] == 0
    assert "secret" in str(ann.web.query("/activity", ns=outer))
    assert "secret" not in str(bob.web.query("/activity", ns=outer))
    response = bob.web.request("GET", f"/zip?ns={outer}&path=/")
    assert archived(response) == [f"{top[1:]}/", f"{top[1:]}/team/", "not-included.txt"]
    omitted = zipfile.ZipFile(io.BytesIO(response.body)).read("not-included.txt").decode()
    assert omitted.splitlines()[2:] == [f"{top[1:]}/team/: you cannot open this folder"]
    (refused,) = bob.web.change({"op": "move", "path": "/team/notes", "to": "/taken"}, ns=outer)
    assert not refused["ok"]
    done(bob, {"op": "mkdir", "path": "/above"}, ns=outer)
    move = {"op": "move", "path": "/team", "to": "/above/team"}
    assert "the folder team is closed to you" in str(bob.web.change(move, ns=outer))
    done(ann, move, ns=outer)
    for path in ("/above/team", "/above"):
        removal = {"changes": [{"op": "remove", "path": path}]}
        for answer in (
            bob.web.post("/changes", removal | {"ns": outer}),
            guest.post(f"{link(ann, top, 'editor')}/changes", removal),
        ):
            assert "the folder team is closed to you" in answer.text
    share(ann, f"{top}/above/team", "bob")
    done(bob, {"op": "remove", "path": "/above"}, ns=outer)
    assert eve.ask("/entries", ns=inner) == "denied", "it is in the trash for all its members"
    bob.cli("--namespace", f"id:{outer}", "restore", "/above")
    assert eve.web.names("/", ns=inner) == ["notes"]


def test_a_file_keeps_its_versions_when_it_moves_to_another_owner(ann, bob, top):
    ns = share(ann, f"{top}/team", "bob", "manager")
    for content in (b"one", b"two!", b"three"):
        expect(bob.web.put(top, content), 200)
    done(bob, {"op": "pin", "path": top, "version": 2, "name": "sent"})
    done(bob, {"op": "move", "path": top, "to": "/draft", "to_ns": ns})
    versions = bob.web.query("/versions", ns=ns, path="/draft")["versions"]
    assert [(one["size"], one["pin"]) for one in versions] == [(5, None), (4, "sent"), (3, None)]
    assert len(ann.web.query("/versions", path=f"{top}/team/draft")["versions"]) == 1, "the past stays the mover's"


def test_a_move_needs_no_free_quota(module_cluster, ann):
    full = Person.join(module_cluster, "full")
    full.web.mkdir("/team")
    expect(full.web.put("/large", bytes(1000)), 200)
    share(full, "/team", "ann")
    assert module_cluster.admin("admin", "user", "quota", "full", "500B")
    done(full, {"op": "move", "path": "/large", "to": "/team/large"})
    removed = done(full, {"op": "remove", "path": "/team"})["removed"]
    (refused,) = full.web.change({"op": "restore_removed", "removed": removed})
    assert "quota" in refused["problem"]["detail"], "a restore has to fit"


def test_a_hold_covers_shared_folders_and_moves(module_cluster, ann):
    held = Person.join(module_cluster, "held")
    held.web.mkdir("/team")
    expect(held.web.put("/team/minutes", b"kept"), 200)
    share(held, "/team", "ann")
    assert held.cli("policy", "set", "--hold")
    done(held, {"op": "remove", "path": "/team/minutes"})
    assert "on hold" in held.cli.refusal("trash", "empty", "--yes")


def test_a_link_reaches_only_the_present(ann, guest, top):
    expect(ann.web.put(f"{top}/team/notes", b"second"), 200)
    prefix = link(ann, f"{top}/team", "editor")
    expect(ann.web.put(f"{top}/team/gone", b"gone"), 200)
    done(ann, {"op": "remove", "path": f"{top}/team/gone"})
    changes = [
        {"op": "copy", "path": "/notes", "to": "/old", "version": 1},
        {"op": "restore_version", "path": "/notes", "version": 1},
        *({"op": "restore_removed", "removed": number} for number in range(1, 6)),
    ]
    for change in changes:
        answer = guest.post(f"{prefix}/changes", {"changes": [change]})
        assert answer.status == 403 or not answer.json()["results"][0]["ok"], change
    assert ann.web.names(f"{top}/team") == ["notes"]
    assert ann.web.get(f"{top}/team/notes").body == b"second"
    current = {"op": "copy", "path": "/notes", "to": "/copy"}
    assert guest.post(f"{prefix}/changes", {"changes": [current]}).json()["results"][0]["ok"]


def test_conflict_records_stay_out_of_links_and_archives(ann, bob, guest, top):
    ns = share(ann, f"{top}/team", "bob")
    prefix, record = link(ann, f"{top}/team", "editor"), "/.cloudsync/conflicts/draft"
    ann.web.mkdir(f"{top}/team/.cloudsync/conflicts")
    expect(ann.web.put(f"{top}/team{record}", b"the losing side"), 200)
    listing = guest.query(f"{prefix}/entries", limit=1)
    assert ([entry["name"] for entry in listing["entries"]], listing["count"]) == (["notes"], 1)
    for endpoint in ("content", "entry", "zip"):
        expect(guest.request("GET", f"{prefix}/{endpoint}?path={record}"), 404)
    for op in ("move", "copy"):
        answer = guest.post(f"{prefix}/changes", {"changes": [{"op": op, "path": record, "to": "/out"}]})
        assert answer.status == 403 or not answer.json()["results"][0]["ok"], op
    assert archived(guest.request("GET", f"{prefix}/zip?path=/")) == ["team/", "team/notes"]
    assert archived(ann.web.request("GET", f"/zip?path={top}/team")) == ["team/", "team/notes"]
    assert expect(bob.web.request("GET", f"/content?ns={ns}&path={record}"), 200), "members' devices read them"


def test_a_player_that_probes_a_file_uses_one_download(ann, guest, top):
    made = ann.web.post("/links", {"path": f"{top}/team/notes", "role": "viewer", "download_limit": 1})
    content = f"{link_prefix(made.json()['url'])}/content?path=/"
    assert [guest.request("GET", content, range=span).body for span in ("bytes=0-1", "bytes=0-")] == [b"fi", b"first"]
    expect(guest.request("GET", content), 403)


def test_a_long_selection_is_posted(ann, top):
    form = urllib.parse.urlencode([("path", f"{top}/team/notes")] * 400).encode()
    names = archived(ann.web.request("POST", "/zip", form, content_type="application/x-www-form-urlencoded"))
    assert len(set(names)) == 400


def test_pages_of_the_trash_and_the_activity_have_everything_once(ann, bob, top):
    share(ann, f"{top}/team", "bob")
    paths = [f"{top}{'/team' * (number // 150 % 2)}/{number}" for number in range(1200)]
    for op in ("mkdir", "remove"):
        for start in range(0, len(paths), 400):
            assert all(one["ok"] for one in ann.web.change(*({"op": op, "path": path} for path in paths[start:][:400])))
    first = ann.web.query("/trash", path=top)
    second = ann.web.query("/trash", path=top, before=first["removed"][-1]["removed"])
    assert (first["more"], second["more"]) == (True, False)
    assert sorted(row["path"] for row in first["removed"] + second["removed"]) == sorted(paths)
    removed, page = [], {"next": None}
    while page := ann.web.query("/activity", path=top, **({"before": page["next"]} if page["next"] else {})):
        removed += [one["path"] for one in page["activities"] if one["what"] == "removed"]
        if not page["next"]:
            break
    assert sorted(removed) == sorted(paths)


def test_synced_devices_follow_moves_across_shared_folders(cluster):
    a, b = synced_pair(cluster)
    ann = cluster.sign_in("ann")
    for name in ("team/keep", "other/keep", "loose", "photos/2024/one", "photos/two"):
        write(a.folder / name, name)
    assert agree(a, b)
    cluster.create_account("bob")
    assert all(ann("share", f"/box/{name}", "bob") for name in ("team", "other"))
    assert agree(a, b)
    for moves in (
        [("loose", "team/loose"), ("photos", "team/photos")],
        [("team/loose", "other/loose"), ("other/loose", "loose"), ("team/photos", "other/photos")],
        [("other", "team/other"), ("team/other/photos/2024", "2024"), ("loose", "team/other/loose")],
    ):
        assert b.quit()
        assert all(ann("mv", f"/box/{source}", f"/box/{target}") for source, target in moves)
        b.launch()
        assert agree(a, b)
        stored = sorted(entry["path"] for entry in ann.json("ls", "-R", "/box") if entry["kind"] == "file")
        files = (path for path in b.folder.rglob("*") if path.is_file() and ".cloudsync" not in path.parts)
        assert sorted(f"/box/{path.relative_to(b.folder)}" for path in files) == stored
        assert len(stored) == 5


def test_a_tree_that_sync_deleted_is_one_row_and_comes_back_whole(cluster, sandbox):
    a, b = synced_pair(cluster)
    ann = cluster.sign_in("ann")
    for number in range(40):
        write(a.folder / f"photos/{number % 3}/{number}.jpg", str(number))
    assert agree(a, b)
    sandbox.run("cp", "-r", a.folder / "photos", "expected")
    sandbox.run("rm", "-r", a.folder / "photos")
    assert agree(a, b)
    assert [(row["path"], row["files"]) for row in ann.json("trash", "list")] == [("/box/photos", 40)]
    assert ann("restore", "/box/photos")
    assert agree(a, b)
    assert sandbox.run("diff", "-r", "expected", b.folder / "photos")


def test_an_atomic_batch_spans_shared_folders(ann, bob, top):
    share(ann, f"{top}/team", "bob")
    changes = [
        {"op": "mkdir", "path": f"{top}/new"},
        {"op": "mkdir", "path": f"{top}/team/new"},
        {"op": "move", "path": f"{top}/team/notes", "to": f"{top}/new/notes"},
    ]
    refused = ann.web.change(*changes, {"op": "remove", "path": f"{top}/team/missing"}, mode="all")
    assert [one["problem"]["code"] for one in refused] == ["conflict"] * 3 + ["not_found"]
    assert (ann.web.names(top), ann.web.names(f"{top}/team")) == (["team"], ["notes"])
    first, again = (ann.web.post("/changes", {"changes": changes, "mode": "all"}, idempotency_key=top) for _ in "12")
    assert first.json() == again.json()
    assert (ann.web.names(f"{top}/new"), ann.web.names(f"{top}/team")) == (["notes"], ["new"])


@pytest.mark.parametrize("role", ["manager", "editor"])
def test_a_folder_with_shared_folders_moves_to_another_owner(ann, bob, eve, guest, top, role):
    """Its members and links follow only if the mover may share there."""
    bob.web.mkdir(top)
    destination = share(bob, top, "ann", role)
    expect(ann.web.put(f"{top}/team/notes", b"second"), 200)
    share(ann, f"{top}/team", "eve", "viewer")
    links = [link(ann, f"{top}/team"), link(ann, f"{top}/team/notes")]
    assert all(guest.query(prefix) for prefix in links)
    before = received(eve)
    done(ann, {"op": "move", "path": top, "to": "/moved", "to_ns": destination})
    for person, sizes in ((ann, [6, 5]), (bob, [6])):
        versions = person.web.query("/versions", ns=destination, path="/moved/team/notes")["versions"]
        assert [one["size"] for one in versions] == sizes
    expect(bob.web.put(f"{top}/moved/team/notes", b"third"), 200)
    answers = [guest.request("GET", f"{prefix}/content?path=/notes") for prefix in links]
    new = [eve.web.names("/", ns=ns) for ns in received(eve) if ns not in before]
    if role == "manager":
        assert ([answer.body for answer in answers], new) == ([b"third"] * 2, [["notes"]])
    else:
        assert ([answer.status for answer in answers], new) == ([404] * 2, [])


def test_folder_sizes_include_shared_folders(ann, bob, top):
    ann.web.mkdir(f"{top}/outer/inner")
    expect(ann.web.put(f"{top}/outer/inner/file", bytes(20)), 200)
    request = {"path": top, "names": ["team", "outer", "missing"]}
    for path in (f"{top}/team", f"{top}/outer/inner", f"{top}/outer"):
        assert ann.web.post("/sizes", request).json() == {"sizes": [5, 20, None]}
        share(ann, path, "bob")
    assert ann.web.post("/sizes", request).json() == {"sizes": [5, 20, None]}


def test_a_namespace_beside_the_home_is_listed_and_searched(module_cluster, ann):
    module_cluster.admin("admin", "namespace", "create", "solo", "--owner", "user/ann")
    ann.cli("--namespace", "solo", "put", "-", "/alone.txt", stdin="hermitage")
    assert "solo" in [folder["name"] for folder in ann.web.query("/shared")["namespaces"]]
    assert eventually(lambda: "alone.txt" in ann.cli("find", "hermitage"))


@pytest.mark.slow
def test_a_folder_stays_searchable_when_it_is_shared(ann, bob, top, work):
    for number in range(300):
        write(work / f"texts/{number}.txt", f"marzipan {number}")
    ann.cli("put", work / "texts", f"{top}/team")

    def hit_count():
        return len(ann.web.query("/search", q="marzipan", limit=1000)["hits"])

    def name_count():
        return len(ann.web.query("/search", q="txt", path=f"{top}/team", fields="names", limit=1000)["hits"])

    assert eventually(lambda: hit_count() == 300)
    share(ann, f"{top}/team", "bob")
    assert eventually(lambda: name_count() == 300, longest_pause=0.01)
    assert hit_count() == 300, "the texts are there as soon as the names are"


def test_a_move_made_by_sync_keeps_the_file(cluster):
    a, b = synced_pair(cluster)
    ann, bob = cluster.sign_in("ann"), cluster.user("bob")
    for name in ("team/keep", "other/keep", "loose", "photos/2024/one", "photos/two"):
        write(a.folder / name, name)
    assert agree(a, b)
    assert all(ann("share", f"/box/{name}", "bob") for name in ("team", "other"))
    bob("mkdir", "/his")
    ann("shared", "add", f"id:{bob.json('share', '/his', 'ann', '--role', 'editor')['namespace']}", "/box/his")
    assert agree(a, b)

    def inodes():
        return sorted(entry["inode"] for entry in ann.json("ls", "-R", "/box") if entry["kind"] == "file")

    before = inodes()
    for moves in (
        [("loose", "team/loose"), ("photos", "team/photos")],
        [("team/loose", "other/renamed"), ("team/photos/2024", "2024")],
        [("other", "team/other"), ("2024", "team/other/2024")],
    ):
        a.sync("pause")
        for source, target in moves:
            (a.folder / source).rename(a.folder / target)
        write(a.folder / "team/photos/two", str(moves))
        a.sync("resume")
        assert agree(a, b)
        assert (inodes(), a.conflicts()) == (before, []), moves
    (a.folder / "team/photos").rename(a.folder / "his/photos")
    assert agree(a, b)
    assert bob("cat", "/his/photos/two").text == str(moves), "to another owner, it is copied"


def test_changes_below_a_folder_survive_its_move_across_a_share(cluster):
    a, b = synced_pair(cluster)
    ann, _ = cluster.sign_in("ann"), cluster.user("bob")
    for number in range(4):
        for name in ("edited", "deleted", "renamed", "gone/too", "leaves"):
            write(a.folder / f"{'team/' * (number % 2)}{number}/{name}", name)
    assert agree(a, b)
    assert ann("share", "/box/team", "bob")
    assert agree(a, b)
    for number in range(4):
        source, target = (a.folder / f"{'team/' * (at % 2)}{number}" for at in (number, number + 1))
        a.sync("pause")
        source.rename(target)
        write(target / "edited", "anew")
        (target / "deleted").unlink()
        shutil.rmtree(target / "gone")
        (target / "renamed").rename(target / "other")
        (target / "leaves").rename(a.folder / f"left{number}")
        a.sync("resume")
        assert agree(a, b)
        assert {path.name: path.read_text() for path in target.iterdir()} == {"edited": "anew", "other": "renamed"}
        assert a.conflicts() == []


def test_activity_shows_no_temporary_names(ann, bob, top):
    ns = share(ann, top, "bob")
    for content in (b"one", b"two"):
        expect(bob.web.put("/travelling", content), 200)
    done(bob, {"op": "move", "path": "/travelling", "to": "/arrived", "to_ns": ns})
    done(ann, {"op": "remove", "path": f"{top}/team"})
    ann.web.mkdir(f"{top}/team")
    ann.cli("restore", f"{top}/team/notes")
    events = ann.web.query("/activity", path=top)["activities"]
    assert [(event["what"], event["path"].removeprefix(top)) for event in events[:4]] == [
        ("restored", "/team/notes"),
        ("created", "/team"),
        ("removed", "/team"),
        ("created", "/arrived"),
    ]
    assert ".moving" not in str(events)


def test_a_members_history_says_that_a_folder_has_left(ann, bob, top):
    ns = share(ann, top, "bob")
    done(ann, {"op": "mkdir", "path": f"{top}/later"})
    moment = ann.web.query("/activity", path=top)["activities"][0]["time"]
    assert eventually(lambda: time.time() * 1000 > moment + 1)
    done(ann, {"op": "move", "path": f"{top}/team", "to": f"{top}-private"})
    refusal = expect(bob.web.request("GET", f"/past?ns={ns}&path=/team&time={moment}"), 404)
    assert "has since been moved out of this folder" in refusal.text


def test_errors_name_the_whole_path(ann, bob, top, work):
    team = f"{top}/team"
    write(work / "tree/notes/inner", "text")
    ann.web.mkdir(f"{team}/sub")
    commands = [
        *((command, f"{team}/x") for command in ("cat", "stat", "ls", "history", "du", "rm")),
        *((command, f"{team}/notes/x") for command in ("cat", "stat", "du", "mkdir")),
        ("cat", team),
        ("get", f"{team}/notes", work / "old", "--version", "9"),
        ("mkdir", f"{team}/x/y"),
        ("mv", f"{team}/notes", f"{team}/x/y"),
        ("mv", f"{team}/sub", f"{team}/sub/x"),
        ("put", work / "tree/notes/inner", f"{team}/notes/x"),
        ("put", work / "tree", f"{team}/notes/x"),
        ("put", "-", f"{team}/sub"),
    ]

    def errors():
        refusals = [ann.cli.attempt(*command, stdin="") for command in commands]
        assert not any(refusals), refusals
        answers = [
            *(ann.web.request("GET", f"/{to}?path={team}/x") for to in ("content", "entries", "entry", "versions")),
            ann.web.request("GET", f"/entries/all?path={team}/notes"),
            ann.web.put(f"{team}/sub", b""),
            ann.web.put(f"{team}/notes/x", b""),
        ]
        (moved,) = ann.web.change({"op": "move", "path": f"{team}/notes", "to": f"{team}/x/y"})
        problems = [*(answer.json() for answer in answers), moved["problem"]]
        return [refusal.stderr.decode() for refusal in refusals] + [problem["detail"] for problem in problems]

    plain = errors()
    assert [error for error in plain if team not in error] == []
    share(ann, team, "bob")
    assert errors() == plain


def test_an_atomic_batch_does_not_move_a_folder_into_itself(ann, bob, top):
    changes = [{"op": "mkdir", "path": f"{top}/team/new"}, {"op": "move", "path": top, "to": f"{top}/team/inside"}]
    plain = ann.web.change(*changes, mode="all")
    assert [one["problem"]["code"] for one in plain] == ["conflict", "invalid"]
    share(ann, f"{top}/team", "bob")
    refused = ann.web.change(*changes, mode="all")
    assert (refused[0]["problem"]["code"], refused[1]) == ("conflict", plain[1])
    assert ann.web.names(f"{top}/team") == ["notes"]


@pytest.mark.parametrize("ending", ["purge", "restore_removed"])
def test_the_past_of_a_shared_folder_that_left_the_trash_is_a_folders(ann, bob, top, ending):
    def story(home, is_shared):
        moments = []

        def step(change):
            result = done(ann, change)
            moments.append(moment := int(time.time() * 1000))
            assert eventually(lambda: time.time() * 1000 > moment + 1)
            return result

        step({"op": "mkdir", "path": home})
        step({"op": "mkdir", "path": f"{home}/draft/sub", "parents": True})
        step({"op": "move", "path": f"{home}/draft", "to": f"{home}/team"})
        if is_shared:
            share(ann, f"{home}/team", "bob")
        step({"op": "copy", "path": f"{top}/team/notes", "to": f"{home}/team/sub/notes"})
        step({"op": "mkdir", "path": f"{home}/team/old"})
        step({"op": "remove", "path": f"{home}/team/old"})
        removed = step({"op": "remove", "path": f"{home}/team"})["removed"]
        step({"op": ending, "removed": removed})
        answers = [
            ann.ask("/past", path=home + path, time=moment)
            for moment in moments
            for path in ("", "/draft", "/team", "/team/sub")
        ]
        return [one if isinstance(one, str) else [entry["name"] for entry in one["entries"]] for one in answers]

    plain = story(f"{top}/plain", False)
    assert (plain[0], plain[4], plain[8]) == ([], ["draft"], ["team"])
    assert story(f"{top}/shared", True) == plain


@pytest.mark.parametrize("shared", ["", "/team", "/parent", "/parent/sub"])
def test_a_deleted_folder_is_rewound_after_its_parent_has_moved(ann, bob, top, shared):
    ann.web.mkdir(f"{top}/parent/sub/deep")
    expect(ann.web.put(f"{top}/parent/sub/deep/file", b"then"), 200)
    if shared:
        share(ann, top + shared, "bob")
    moment = int(time.time() * 1000)
    assert eventually(lambda: time.time() * 1000 > moment + 1)
    expect(ann.web.put(f"{top}/parent/sub/deep/file", b"later"), 200)
    done(ann, {"op": "remove", "path": f"{top}/parent/sub"})
    done(ann, {"op": "move", "path": f"{top}/parent", "to": f"{top}/team/moved"})
    answer = ann.web.post("/past", {"path": f"{top}/parent", "time": moment, "names": ["sub"]}).json()
    assert [result["ok"] for result in answer["results"]] == [True], answer
    assert ann.cli("cat", f"{top}/parent/sub/deep/file").text == "then"


def test_a_region_policy_reaches_shared_folders(module_cluster, ann):
    local = Person.join(module_cluster, "local")
    local.web.mkdir("/team")
    module_cluster.admin("admin", "region", "policy", "~local", "one-region")
    ns = int(share(local, "/team", "ann"))

    def policy():
        rows = module_cluster.report("region", "lag")
        return next((row["policy"] for row in rows if row["namespace"] == ns), "region-safe")

    assert policy() == "one-region"
    module_cluster.admin("admin", "region", "policy", "~local", "region-safe")
    assert policy() == "region-safe"


@pytest.mark.slow
def test_use_is_what_is_stored_in_all_that_one_owns(module_cluster, ann):
    gus = Person.join(module_cluster, "gus")
    expect(gus.web.put("/own", bytes(300)), 200)
    module_cluster.admin("admin", "namespace", "create", "second", "--owner", "user/gus")
    gus.cli("--namespace", "second", "put", "-", "/far", stdin="12345")
    assert (gus.web.query("/session")["used"], gus.cli.json("whoami")["used"]) == (305, 305)
