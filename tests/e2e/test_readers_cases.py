"""Who reads the past, closed folders and what is left after an `unshare`, case by case (I-READERS)."""

import shutil
import uuid

import pytest

from harness.devices import Device
from harness.readers.file_steps import now
from harness.readers.replicas import GUARDED, Replica
from harness.s3 import announced_gateway
from harness.twins import Person, link
from harness.waiting import eventually
from harness.web_api import Browser, expect

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def people(module_cluster):
    module_cluster.up("--no-search")
    return [Person.join(module_cluster, login) for login in ("ann", "bob", "cy", "dee")]


@pytest.fixture
def top():
    return f"/{uuid.uuid4().hex[:12]}"


@pytest.fixture
def team(module_cluster, people, top):
    """A team folder at `top`, which Ann and Bob manage. Returns its namespace."""
    module_cluster.admin("admin", "team", "create", top[1:], "--manager", "ann", "--manager", "bob")
    return eventually(lambda: namespace_of(people[0], top))


def namespace_of(person, path):
    entry = person.ask("/entry", path=path)
    return f"id:{entry['ns']}" if isinstance(entry, dict) else None


def put(person, path, text):
    person.cli("mkdir", "-p", path.rpartition("/")[0])
    expect(person.web.put(path, text.encode()), 200)


def share(owner, path, *arguments):
    return f"id:{owner.cli.json('share', path, *arguments)['namespace']}"


def reads(person, namespace, path, *options):
    result = person.cli.attempt("--namespace", namespace, "cat", path, *options)
    return result.text if result else None


def trash(person, namespace):
    return [row["path"] for row in person.web.query("/trash", ns=namespace[3:], path="/")["removed"]]


def moment():
    then = now()
    eventually(lambda: now() > then)
    return then


def test_the_past_begins_with_a_readers_access(people, top):
    ann, bob, cy, _ = people
    for text in ("secret", "clean"):
        put(ann, f"{top}/f", text)
    # What is deleted before a folder is first shared stays in the trash of the one around it.
    share(ann, top, "dee")
    put(ann, f"{top}/gone", "deleted")
    put(ann, f"{top}/inner/x", "deleted with its folder")
    inner = share(ann, f"{top}/inner", "dee")
    ann.cli("rm", "-r", f"{top}/gone", f"{top}/inner")
    folder = share(ann, top, "bob", "--role", "editor")
    put(ann, f"{top}/f", "later")

    assert [reads(bob, folder, "/f", "--version", n) for n in "123"] == [None, "clean", "later"]
    assert (trash(bob, folder), reads(bob, inner, "/x")) == ([], None)
    assert "gone" not in str(bob.web.query("/activity", ns=folder[3:], path="/"))
    for command in (["cp", "/f", "/g", "--version", "1"], ["restore", "/f", "--version", "1"], ["restore", "/gone"]):
        assert not bob.cli.attempt("--namespace", folder, *command), command
    share(ann, top, "bob", "--role", "viewer")
    assert reads(bob, folder, "/f", "--version", "2") == "clean", "another role is no new access"

    share(ann, top, "cy", "--history")
    assert (reads(cy, folder, "/f", "--version", "1"), len(trash(cy, folder))) == ("secret", 2)


def test_restoring_one_file_shows_a_late_reader_no_other(people, top):
    ann, bob, _, _ = people
    for name in ("wanted", "secret"):
        put(ann, f"{top}/old/{name}", name)
    folder = share(ann, top, "cy")
    ann.cli("rm", "-r", f"{top}/old")
    share(ann, top, "bob", "--role", "editor")
    ann.cli("restore", f"{top}/old/wanted")
    assert (reads(bob, folder, "/old/wanted"), trash(bob, folder), trash(ann, folder)) == ("wanted", [], ["/old"])


def test_a_file_that_is_moved_in_keeps_its_past_from_new_readers(people, top):
    ann, bob, cy, _ = people
    put(ann, f"{top}/old", "one")
    folder = share(ann, top, "bob", "cy", "--role", "editor")
    bob.cli("shared", "add", folder, top)
    put(ann, f"{top}/old", "two")
    for person, name in ((ann, "anns"), (bob, "bobs")):
        for text in ("draft", "final"):
            put(person, f"{top}-own/{name}/f", text)
        person.cli("mv", f"{top}-own/{name}", f"{top}/{name}")
        person.cli("mv", f"{top}/{name}/f", f"{top}/{name}.txt")
    drafts = [[reads(it, folder, path, "--version", "1") for path in ("/anns.txt", "/bobs.txt")] for it in people[:3]]
    assert drafts == [["draft", None], [None, "draft"], [None, None]]
    ann.cli("mv", f"{top}/old", f"{top}/anns/old")
    assert reads(cy, folder, "/anns/old", "--version", "1") == "one"


def test_a_teams_new_editor_reads_its_past_but_not_a_closed_folders(people, top, team):
    ann, _, cy, dee = people
    for name in ("open/a", "hr/old", "hr/sub/deep"):
        put(ann, f"{top}/{name}", name)
        ann.cli("rm", f"{top}/{name}")
    ann.cli("rm", "-r", f"{top}/hr/sub")
    share(ann, f"{top}/hr", "ann", "--only", "--role", "manager")
    share(ann, top, "cy", "--role", "editor")
    share(ann, top, "dee")
    assert (trash(cy, team), trash(dee, team)) == (["/open/a"], [])
    assert "old" not in str(cy.web.query("/activity", ns=team[3:], path="/"))


def test_unshare_ends_all_at_and_below_a_path_or_fails(module_cluster, people, top):
    ann, bob, cy, _ = people
    put(ann, f"{top}/sub/f", "text")
    share(ann, top, "bob")
    sub = share(ann, f"{top}/sub", "bob", "cy")
    ann.cli("share", f"{top}/sub/f", "bob")
    visitor, prefix = Browser(module_cluster.web), link(ann, top)

    def routes(path):
        return sorted(
            (it["kind"], it["place"]) for it in ann.cli.json("access", "who", path)["routes"] if it["role"] != "owner"
        )

    assert routes(f"{top}/sub/f") == [("file-share", "here"), ("link", "above"), *[("member", "above")] * 3]
    assert "still has access" in ann.cli.refusal("unshare", f"{top}/sub", "bob")
    share(ann, f"{top}/sub", "bob")
    ann.cli("share", f"{top}/sub/f", "bob")
    put(ann, f"{top}/gone/f", "text")
    gone = share(ann, f"{top}/gone", "bob")
    ann.cli("rm", "-r", f"{top}/gone")
    ann.cli("unshare", top, "bob")
    ann.cli("restore", f"{top}/gone")
    assert reads(bob, gone, "/f") is None
    assert (reads(bob, sub, "/f"), routes(top)) == (None, [("link", "here"), ("member", "below")])
    ann.cli("unshare", top)
    assert (reads(cy, sub, "/f"), routes(top)) == (None, [])
    assert visitor.request("GET", f"{prefix}/entries?path=/").status >= 400


def test_leaving_a_team_ends_all_in_it_and_its_managers_control_closed_folders(module_cluster, people, top, team):
    ann, bob, _, dee = people
    put(ann, f"{top}/pay/f", "salaries")
    put(ann, f"{top}/memo", "memo")
    pay = share(ann, f"{top}/pay", "dee", "--only")
    bob.cli("share", f"{top}/memo", "ann")
    visitor, prefix = Browser(module_cluster.web), link(ann, f"{top}/pay")
    bob.cli("--namespace", team, "access", "revoke", "ann")
    bob.cli("--namespace", team, "access", "grant", "viewer", "ann")

    assert [reads(it, pay, "/f") for it in (ann, bob, dee)] == [None, None, "salaries"]
    assert visitor.request("GET", f"{prefix}/entries?path=/").status >= 400
    assert [it["who"] for it in bob.cli.json("--namespace", pay, "access", "list")["grants"]] == ["user/dee"]
    assert "file-share" not in str(bob.cli.json("access", "who", f"{top}/memo"))
    bob.cli("rm", "-r", f"{top}/pay")
    assert reads(dee, pay, "/f") is None
    bob.cli("restore", f"{top}/pay")
    assert [reads(it, pay, "/f") for it in (ann, bob, dee)] == [None, None, "salaries"]
    bob.cli("share", f"{top}/pay", "bob")
    assert reads(bob, pay, "/f") == "salaries"


def test_a_files_share_that_a_closing_has_ended_stays_ended(people, top):
    ann, bob, _, _ = people
    put(ann, f"{top}/hr/f", "text")
    bob.cli("shared", "add", share(ann, top, "bob", "--role", "manager"), top)
    bob.cli("share", f"{top}/hr/f", "cy")
    share(ann, f"{top}/hr", "dee", "--only")
    ann.cli("mv", f"{top}/hr/f", f"{top}/f")
    assert "file-share" not in str(ann.cli.json("access", "who", f"{top}/f"))


@pytest.fixture
def closed(people, top):
    """Ann's folder, which Bob edits, and in which 2026/hr is closed to all but Dee. Returns its namespace."""
    ann, bob, _, _ = people
    put(ann, f"{top}/2026/hr/s", "salaries")
    put(ann, f"{top}/2026/plan", "plan")
    folder = share(ann, top, "bob", "--role", "editor")
    bob.cli("shared", "add", folder, top)
    share(ann, f"{top}/2026/hr", "dee", "--only")
    return folder


def test_the_copy_of_a_closed_folder_is_closed(people, top, closed):
    ann, bob, _, dee = people
    ann.cli("cp", "-r", f"{top}/2026", f"{top}/2027")
    assert (reads(bob, closed, "/2027/plan"), reads(bob, closed, "/2027/hr/s")) == ("plan", None)
    assert reads(dee, namespace_of(ann, f"{top}/2027/hr"), "/s") == "salaries"
    ann.cli("cp", "-r", f"{top}/2026", f"{top}-own")
    assert reads(dee, namespace_of(ann, f"{top}-own/hr"), "/s") is None
    assert "closed to you" in bob.cli.refusal("cp", "-r", f"{top}/2026", f"{top}/2028")
    assert ann.web.names(f"{top}/2028") == ["plan"]


def test_the_api_says_that_a_copy_lacks_a_closed_folder(people, top, closed):
    ann, bob, _, _ = people
    [result] = bob.web.change({"op": "copy", "path": f"{top}/2026", "to": f"{top}/2027"})
    assert not result["ok"]
    assert result["problem"]["reason"] == {"id": "copied_without_closed", "path": f"{top}/2026/hr"}
    assert ann.web.names(f"{top}/2027") == ["plan"]


def test_one_file_is_not_said_to_be_closed(people, top, closed):
    assert "only a folder can be closed" in people[0].cli.refusal("share", f"{top}/2026/plan", "dee", "--only")


def test_an_outsider_leaves_a_closed_folder_where_it_is(people, top, closed):
    bob, hr = people[1], f"{top}/2026/hr"
    for command in (["mv", hr, f"{hr}2"], ["mv", hr, top], ["rm", "-r", f"{top}/2026"], ["cp", "-r", hr, f"{hr}2"]):
        assert "closed to you" in bob.cli.refusal(*command), command


def test_an_outsider_neither_restores_nor_purges_a_closed_folder(people, top, closed):
    ann, bob, _, dee = people
    hr, before = f"{top}/2026/hr", moment()
    inner = namespace_of(ann, hr)
    share(ann, top, "bob", "--role", "manager")
    ann.cli("rm", "-r", hr)
    assert "closed to you" in bob.cli.refusal("restore", hr)
    bob.cli.attempt("rewind", top, "--to", before, "--everyone", "--yes")
    bob.cli.attempt("--namespace", closed, "trash", "empty", "--yes")
    assert reads(dee, inner, "/s") is None
    ann.cli("restore", hr)
    assert reads(dee, inner, "/s") == "salaries"


def test_only_an_owner_opens_the_past_and_that_changes_no_role(people, top):
    ann, bob, _, _ = people
    for text in ("secret", "clean"):
        put(ann, f"{top}/f", text)
    folder = share(ann, top, "bob", "--role", "manager")
    bob.cli("shared", "add", folder, top)
    assert "only its owner" in bob.cli.refusal("share", top, "bob", "--history")
    assert reads(bob, folder, "/f", "--version", "1") is None
    ann.cli("share", top, "bob", "--history")
    assert reads(bob, folder, "/f", "--version", "1") == "secret"
    assert [it["role"] for it in bob.cli.json("--namespace", folder, "access", "list")["grants"]] == ["manager"]


def test_unshare_names_the_acls_of_the_files_below(module_cluster, people, top):
    ann, name = people[0], top[1:]
    module_cluster.admin("admin", "namespace", "create", name, "--owner", "user/ann")
    owner = ann.cli.with_options("--namespace", name)
    owner("mkdir", "/e")
    announced_gateway(module_cluster, ann.cli).client().put_object(Bucket=name, Key="e/p", Body=b"x", ACL="public-read")
    owner("share", "/e", "cy")
    acls = [it["path"] for it in owner.json("access", "who", "/e")["routes"] if it["kind"] == "object-acl"]
    assert acls == ["/e/p"]
    assert "everybody" in owner.refusal("unshare", "/e")


def test_a_restore_takes_nothing_out_of_a_closed_folder(people, top, closed):
    ann, bob, _, _ = people
    hr = f"{top}/2026/hr"
    put(ann, f"{hr}/earlier", "earlier")
    ann.cli("rm", f"{hr}/earlier")
    ann.cli("rm", "-r", hr)
    for name in ("s", "earlier"):
        assert "closed folder" in ann.cli.refusal("restore", f"{hr}/{name}")
    for path in (hr, f"{hr}/earlier"):
        ann.cli("restore", path)
    assert [reads(it, closed, "/2026/hr/earlier") for it in (ann, bob)] == ["earlier", None]


@pytest.fixture
def left(people, top, team):
    """`f` and `g` were deleted from a team's old/d, which is now hr/d. Bob edits the closed hr, and Cy views it."""
    ann = people[0]
    for name in ("old/d/f", "old/d/g", "hr/s"):
        put(ann, f"{top}/{name}", name)
    share(ann, top, "cy", "--role", "editor")
    old = share(ann, f"{top}/old", "dee", "--role", "editor")
    hr = share(ann, f"{top}/hr", "bob", "--only", "--role", "editor")
    share(ann, f"{top}/hr", "cy", "--role", "viewer")
    moment()
    for name in "fg":
        ann.cli("rm", f"{top}/old/d/{name}")
    ann.cli("mv", f"{top}/old/d", f"{top}/hr/d")
    return old, hr, [row["removed"] for row in ann.web.query("/trash", ns=old[3:], path="/")["removed"]]


def test_a_restore_follows_its_folder_into_a_closed_one_outside_the_drive(people, left):
    ann, bob, cy, dee = people
    old, hr, (g, f) = left
    for person in (cy, dee):
        assert not person.cli.attempt("--namespace", old, "trash", "restore", f)
    bob.cli("--namespace", old, "trash", "restore", f)
    change = {"op": "restore_removed", "removed": g}
    assert expect(ann.web.post("/changes", {"ns": old[3:], "changes": [change]}), 200).json()["results"][0]["ok"]
    for name in "fg":
        assert [reads(it, hr, f"/d/{name}") for it in (bob, dee)] == [f"old/d/{name}", None]
    assert (trash(ann, old), ann.web.query("/entries", ns=old[3:], path="/")["entries"]) == ([], [])


def test_a_rewind_takes_nothing_out_of_a_closed_folder(people, top, closed):
    ann, bob, _, _ = people
    before = moment()
    ann.cli("mv", f"{top}/2026/plan", f"{top}/2026/hr/plan")
    put(ann, f"{top}/2026/hr/plan", "confidential")
    assert "closed folder" in ann.cli.attempt("rewind", top, "--to", before, "--yes")
    assert (reads(bob, closed, "/2026/plan"), reads(ann, closed, "/2026/hr/plan")) == (None, "plan")


def restore_past(person, folder, time, name):
    response = person.web.post("/past", {"path": folder, "time": time, "names": [name]})
    return response.status == 200 and response.json()["results"][0]["ok"]


def test_a_folders_past_takes_nothing_out_of_a_closed_folder(people, top, closed):
    ann, bob, _, _ = people
    year, before = f"{top}/2026", moment()
    ann.cli("mv", f"{year}/hr", f"{year}/staff")
    ann.cli("mv", f"{year}/plan", f"{year}/staff/plan")
    for folder, name in ((top, "2026"), (year, "hr"), (f"{year}/hr", "s"), (year, "plan")):
        restore_past(ann, folder, before, name)
    assert [reads(bob, closed, path) for path in ("/2026/hr/s", "/2026/plan")] == [None, None]
    assert ann.web.names(year) == ["staff"]


def test_a_folders_past_stays_out_of_a_shared_folder_that_has_its_name_now(people, top):
    ann, bob, _, _ = people
    put(ann, f"{top}/sales/f", "private")
    before = moment()
    ann.cli("mv", f"{top}/sales", f"{top}/mine")
    put(ann, f"{top}/sales/g", "for Bob")
    folder = share(ann, f"{top}/sales", "bob")
    done = [restore_past(ann, top, before, "sales"), restore_past(ann, f"{top}/sales", before, "f")]
    assert (reads(bob, folder, "/f"), done) == (None, [False, False])


@pytest.mark.parametrize("how", ["rewind", "past"])
@pytest.mark.parametrize("deleted", ["d/f", "d"])
def test_going_back_shows_a_late_reader_nothing_that_came_in_between(people, top, how, deleted):
    ann, bob, _, _ = people
    put(ann, f"{top}/d/f", "clean")
    folder, before = share(ann, top, "cy"), moment()
    put(ann, f"{top}/d/f", "secret")
    ann.cli("rm", "-r", f"{top}/{deleted}")
    share(ann, top, "bob")
    if how == "rewind":
        ann.cli("rewind", top, "--to", before, "--yes")
    else:
        assert restore_past(ann, top, before, "d")
    assert [reads(bob, folder, "/d/f", *options) for options in ([], ["--version", "2"])] == ["clean", None]


def test_a_rewind_shows_a_late_reader_no_file_that_came_in_between(people, top):
    ann, bob, _, _ = people
    put(ann, f"{top}/d/f", "clean")
    folder, before = share(ann, top, "cy"), moment()
    put(ann, f"{top}/d/secret", "secret")
    ann.cli("rm", "-r", f"{top}/d")
    share(ann, top, "bob", "--role", "editor")
    ann.cli("rewind", top, "--to", before, "--yes")
    assert (reads(bob, folder, "/d/f"), trash(bob, folder), trash(ann, folder)) == ("clean", [], ["/d/secret"])


@pytest.mark.parametrize("moved", ["d/f", "d"])
def test_what_a_device_removes_before_it_moves_something_in_is_not_shared(module_cluster, people, top, moved):
    ann, bob, _, _ = people
    put(ann, f"{top}/own/d/f", "secret")
    put(ann, f"{top}/own/d/g", "secret")
    put(ann, f"{top}/shared/plan", "plan")
    folder = share(ann, f"{top}/shared", "bob", "--role", "editor")
    laptop = Device.join(module_cluster, "ann", top[1:])
    laptop.folder.mkdir(exist_ok=True)
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "own/d/f").write_text("clean")
    (laptop.folder / "own/d/g").unlink()
    (laptop.folder / "own" / moved).rename(laptop.folder / "shared" / moved.rpartition("/")[2])
    laptop.sync("--once", laptop.folder, top)
    path = "/d/f" if moved == "d" else "/f"
    assert reads(bob, folder, path) == "clean"
    assert (reads(bob, folder, path, "--version", "1") == "secret", trash(bob, folder)) == (False, [])


@pytest.mark.parametrize("moved", ["d/f", "d"])
def test_what_a_device_writes_after_it_moves_something_out_is_not_shared(module_cluster, people, top, moved):
    ann, bob, _, _ = people
    put(ann, f"{top}/shared/d/f", "plan")
    folder = share(ann, f"{top}/shared", "bob")
    laptop = Device.join(module_cluster, "ann", top[1:])
    laptop.folder.mkdir(exist_ok=True)
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "shared" / moved).rename(laptop.folder / moved.rpartition("/")[2])
    path = "d/f" if moved == "d" else "f"
    (laptop.folder / path).write_text("private")
    laptop.sync("--once", laptop.folder, top)
    assert ann.cli("cat", f"{top}/{path}").text == "private"
    activities = bob.web.query("/activity", ns=folder[3:], path="/")["activities"]
    assert not [it["path"] for it in activities if it["what"] == "changed"], "it was never saved where Bob reads"


@pytest.mark.parametrize("copies", [0, 1])
@pytest.mark.parametrize("how", ["close", "unshare"])
def test_work_from_before_access_began_anew_is_not_sent(module_cluster, people, top, how, copies):
    ann, bob, _, _ = people
    put(ann, f"{top}/sub/f", "text")
    folder = share(ann, top, "bob", "--role", "editor")
    bob.cli("mkdir", top)
    bob.cli("shared", "add", folder, f"{top}/anns")
    laptop = Device.join(module_cluster, "bob", top[1:])
    laptop.folder.mkdir(exist_ok=True)
    laptop.sync("--once", laptop.folder, top)
    ann.cli(*(("share", f"{top}/sub", "cy", "--only") if how == "close" else ("unshare", top, "bob")))
    (laptop.folder / "anns/sub/late").write_text("unsent")
    if copies:
        old, laptop = laptop, Device.join(module_cluster, "bob", f"{top[1:]}-new")
        shutil.copytree(old.folder, laptop.folder)
    share(ann, f"{top}/sub" if how == "close" else top, "bob", "--role", "editor")
    replica = Replica("laptop", bob, laptop, {})
    if laptop.sync.attempt("--once", laptop.folder, top).code == GUARDED:
        replica.answer_guard()
    assert ann.web.names(f"{top}/sub") == ["f"]
    assert [path.read_text() for path in laptop.folder.rglob("late")] == ["unsent"]


def test_a_refused_share_or_move_shows_nothing(people, top):
    ann, bob, cy, _ = people
    put(ann, f"{top}/sub/f", "text")
    given = share(ann, top, "dee")
    ann.cli("--namespace", given, "access", "give", "bob", "--yes")
    bob.cli("shared", "add", given, top)
    assert "inherits no access" in bob.cli.refusal("share", top, "cy", "--only")
    assert reads(cy, given, "/sub/f") is None

    share(bob, top, "cy")
    cy.cli("shared", "add", given, top)
    cy.cli("mkdir", f"{top}-own")
    cy.cli.refusal("mv", f"{top}/sub", f"{top}-own/sub")
    assert cy.trash(f"{top}-own") == []
