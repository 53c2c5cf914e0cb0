"""Live documents and their files on one node (I-DOC), with other writers, changing rights and bad input."""

import itertools
import os
import uuid

import pytest
from pycrdt import Doc, Map, Text

from harness import eventually
from harness.editor import STEP_1, UPDATE, Closed, Editor
from harness.twins import Person, done, link, share
from harness.web_api import Browser, expect, link_prefix

MIB = 2**20


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up()
    return Person.join(module_cluster, "ann", "--name", "Ann Miller")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return Person.join(module_cluster, "bob")


@pytest.fixture
def top(ann):
    top = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(top)
    return top


def create(person, path, content):
    return expect(person.web.put(path, content), 200).json()["id"]


def edit(person, path, content):
    return Editor(person.web, create(person, path, content)).connect()


def conflicts(person, path):
    """The losing contents."""
    found = [each["mine"] for each in person.web.query("/conflicts")["conflicts"] if each["path"] == path]
    addresses = [f"/content?ns={side['ns']}&path={side['path']}&version={side['version']}" for side in found]
    return [person.web.request("GET", address).body for address in addresses]


def test_typing_reaches_the_others_and_the_file(ann, bob, top):
    path = f"{top}/notes.md"
    first = edit(ann, path, b"# Plan\n")
    share(ann, top, "bob")
    assert first.close_code() == 1012, "sharing moves the file, so its editors are authorized again"
    file = ann.web.query("/entry", path=path)["id"]
    first, second = first.connect(), Editor(bob.web, file).connect()
    assert [version["version"] for version in ann.web.query("/versions", path=path)["versions"]] == [1]
    first.type("Ann's line\n").save()
    second.wait_for("# Plan\nAnn's line\n").type("Bob's 😀\n", 7).save()
    first.wait_for("# Plan\nBob's 😀\nAnn's line\n")
    first.disconnect()
    second.disconnect()
    assert eventually(lambda: ann.cli("cat", path).text == first.text), "although nobody is left"
    contributors = [version["contributors"] for version in ann.web.query("/versions", path=path)["versions"]]
    assert (set(itertools.chain(*contributors)), contributors[-1]) == ({"ann", "bob"}, [])
    assert Editor(bob.web, file).connect().text == first.text


def test_files_keep_their_encoding_and_line_endings(ann, top):
    before, after = "Größe\nzwei\n", "Größe\nzwei\ndrei €\n"
    forms = [("utf-8", "\r\n"), ("utf-8-sig", "\n"), ("utf-16", "\r\n"), ("utf-16-be", "\n"), ("cp1252", "\r")]
    editors = [edit(ann, f"{top}/{name}.txt", before.replace("\n", end).encode(name)) for name, end in forms]
    assert [editor.text for editor in editors] == [before] * len(forms)
    for editor in editors:
        editor.type("drei €\n")
    for editor, (name, end) in zip(editors, forms, strict=True):
        editor.wait_for_file()
        assert ann.web.get(f"{top}/{name}.txt").body == after.replace("\n", end).encode(name), name


def test_a_save_from_outside_merges_by_word(ann, top):
    path = f"{top}/notes.md"
    editor = edit(ann, path, b"one two three")
    generation = editor.status["generation"]
    ann.web.put(path, b"one 2 three")
    editor.wait_for("one 2 three").wait_for_file()
    assert editor.status["version"] == 2, "a save that needs no merge is not saved again"
    editor.type("1", 0, 3).save()
    # If the typing has reached the file by now, this save is based on it.
    current = ann.web.get(path)
    saved = ann.web.put(path, current.body.replace(b"three", b"3"), if_match=current.headers["etag"])
    if saved.status == 412:
        ann.web.put(path, b"1 2 3")
    editor.wait_for("1 2 3").wait_for_file()
    assert (ann.web.get(path).text, conflicts(ann, path), editor.status["generation"]) == ("1 2 3", [], generation)


@pytest.fixture
def full(module_cluster, ann):
    """A person whose edits cannot reach their files, so that a test decides what a save meets."""
    login = uuid.uuid4().hex[:12]
    person = Person.join(module_cluster, login)
    return person, lambda size: module_cluster.admin("admin", "user", "quota", login, size)


def stall(person, set_quota, path, content):
    """An editor with a stored edit that the file lacks."""
    editor = edit(person, path, content)
    set_quota(100)
    editor.type("x" * 100 + " ", 0).save().wait_until(lambda: editor.status["problem"])
    assert (editor.status["problem"]["code"], editor.status["is_in_file"]) == ("no_room", False)
    return editor


def test_edits_wait_for_room_and_meet_what_was_saved_meanwhile(full):
    person, set_quota = full
    cases = {"/merged.txt": b"one TWO", "/code.py": b"one TWO", "/binary.txt": b"\x89PNG\0\0\0\r"}
    merged, code, binary = (stall(person, set_quota, path, b"one two") for path in cases)
    for path, content in cases.items():
        expect(person.web.put(path, content), 200)
    set_quota("1GB")
    typed = "x" * 100 + " one "
    assert merged.wait_for(typed + "TWO").wait_for_file().status["problem"] is None
    assert (person.web.get("/merged.txt").text, conflicts(person, "/merged.txt")) == (typed + "TWO", [])
    code.wait_for_file()
    assert (person.web.get("/code.py").text, conflicts(person, "/code.py")) == (typed + "two", [b"one TWO"])
    assert binary.close_code() == 4409
    assert eventually(lambda: conflicts(person, "/binary.txt")) == [f"{typed}two".encode()]
    assert person.web.get("/binary.txt").body == cases["/binary.txt"]
    with pytest.raises(Closed, match="4415"):
        binary.connect()


@pytest.mark.parametrize("is_replaced", [False, True])
def test_edits_to_a_deleted_file_return_with_it(full, is_replaced):
    person, set_quota = full
    create(person, "/other.txt", b"other")
    editor = stall(person, set_quota, "/notes.txt", b"one")
    replace = {"op": "move", "path": "/other.txt", "to": "/notes.txt", "replace": True}
    done(person, replace if is_replaced else {"op": "remove", "path": "/notes.txt"})
    assert editor.close_code() == 4404
    set_quota("1GB")
    if is_replaced:
        person.cli("mv", "/notes.txt", "/other.txt")
    person.cli("restore", "/notes.txt")
    assert eventually(lambda: person.web.get("/notes.txt").text == editor.text)


def test_a_move_to_another_owner_leaves_no_edit_behind(full, bob):
    person, set_quota = full
    team = f"/team-{uuid.uuid4().hex}"
    bob.web.mkdir(team)
    destination = share(bob, team, person.web.query("/session")["login"])
    move = {"op": "move", "path": "/notes.txt", "to": "/notes.txt", "to_ns": destination}
    editor = stall(person, set_quota, "/notes.txt", b"one")
    assert "not moved: the edits may be waiting for room" in person.web.change(move)[0]["problem"]["detail"]
    assert bob.web.names(team) == []
    set_quota("1GB")
    editor.wait_for_file()
    done(person, move)
    assert (bob.web.get(f"{team}/notes.txt").text, editor.close_code()) == (editor.text, 4404)


def test_a_rename_does_not_interrupt_typing(ann, top):
    editor = edit(ann, f"{top}/a.txt", b"").type("before ").save()
    ann.cli("mv", f"{top}/a.txt", f"{top}/b.txt")
    editor.type("after").wait_for_file()
    assert (ann.web.names(top), ann.web.get(f"{top}/b.txt").text) == (["b.txt"], "before after")


def test_offline_edits_merge_or_are_rescued(ann, top):
    path = f"{top}/notes.txt"
    away = edit(ann, path, b"one two three")
    away.disconnect()
    away.type("1", 0, 3)
    Editor.open(ann.web, path).type("!").wait_for_file()
    assert away.connect().wait_for_file().text == ann.web.get(path).text == "1 two three!"

    path = f"{top}/unedited.txt"
    away = edit(ann, path, b"one two three")
    away.disconnect()
    ann.web.put(path, b"one two 3")
    eventually(lambda: Editor.open(ann.web, path).text == "one two 3")
    address = f"/collab/{ann.web.query('/entry', path=path)['id']}"
    for text, outcome in [("1 two three", "merged"), ("1 two three", "merged"), ("one two drei", "conflict")]:
        assert ann.web.post(address, {"base": "one two three", "text": text}).json() == {"outcome": outcome}
    assert (ann.web.get(path).text, conflicts(ann, path)) == ("1 two 3", [b"one two drei"])


def test_another_generation_is_never_mixed_in(ann, top):
    one, other = edit(ann, f"{top}/one.txt", b"one"), create(ann, f"{top}/other.txt", b"other")
    for kind, payload in [(STEP_1, one.doc.get_state()), (UPDATE, one.doc.get_update())]:
        mixed = Editor(ann.web, other).connect()
        mixed.send(kind, payload)
        assert mixed.close_code() == 4409
    with pytest.raises(Closed, match="4409"):
        Editor(ann.web, other).connect(f"&generation={one.status['generation']}")
    assert Editor(ann.web, other).connect().text == "other"


def test_rights_are_those_of_the_file(ann, bob, top):
    file = create(ann, f"{top}/notes.txt", b"text")
    expect(bob.web.request("GET", f"/collab/{file}"), 403)
    expect(Browser(ann.web.url).request("GET", f"/collab/{file}"), 401)
    share(ann, top, "bob", "viewer")
    owner, viewer = Editor(ann.web, file).connect(), Editor(bob.web, file).connect()
    owner.type("!").save()
    assert viewer.wait_for("text!").status["can_edit"] is False
    viewer.type("vandalism").wait_until(lambda: viewer.was_denied)
    expect(bob.web.post(f"/collab/{file}", {"base": "text", "text": "vandalism"}), 403)
    assert Editor(ann.web, file).connect().text == "text!"

    share(ann, top, "bob", "editor")
    editor = Editor(bob.web, file).connect().type("?").save()
    share(ann, top, "bob", None)
    owner.wait_for("text!?").type(" secret").save()
    assert (editor.close_code(), editor.text) == (4403, "text!?"), "nothing is shown after the revocation (I-ACL)"


def test_guests_edit_through_a_link_and_see_no_logins(ann, bob, top):
    file, outside = create(ann, f"{top}/notes.txt", b"text"), create(ann, f"{top}.txt", b"private")
    share(ann, top, "bob")
    editing, viewing, visitor = link(ann, top, "editor"), link(ann, top), Browser(ann.web.url)
    expect(visitor.request("GET", f"{editing}/collab/{outside}"), 403)
    expect(visitor.request("GET", f"{link(ann, top, 'uploader')}/collab/{file}"), 403)
    expect(visitor.request("GET", f"{link(ann, f'{top}.txt')}/collab/{file}"), 403)
    assert visitor.query(f"{viewing}/collab/{file}") == {"can_edit": False, "can_comment": False, "has_conflict": False}
    editors = [
        Editor(ann.web, file).connect(),
        Editor(bob.web, file).connect(),
        Editor(visitor, file, editing).connect(),
    ]
    owner, member, guest = editors
    for editor in editors:
        editor.show_cursor({"user": {"name": "The Boss"}, "cursor": 1})

    def names(editor, count):
        editor.wait_until(lambda: len(editor.cursors) == count)
        return sorted(state["user"]["name"] for state in editor.cursors.values())

    assert (names(owner, 3), names(guest, 3)) == (["Ann Miller", "Guest", "bob"], ["Ann Miller", "Guest", "Someone"])
    assert len({state["user"]["color"] for state in owner.cursors.values()}) == 3
    member.disconnect()
    assert names(owner, 2) == ["Ann Miller", "Guest"]
    guest.type(" by a guest").wait_for_file()
    assert ann.web.query("/versions", path=f"{top}/notes.txt")["versions"][0]["author"].startswith("link/")
    for each in ann.web.query("/links", path=top)["links"]:
        expect(ann.web.request("DELETE", f"/links/{each['id']}"), 204)
    assert guest.close_code() == 4403


def test_bad_updates_close_only_their_sender(ann, top):
    good = edit(ann, f"{top}/notes.txt", b"text")
    mapped, bold = Doc({"map": Map({"key": 1})}), Doc({"content": Text("a")})
    bold["content"].format(0, 1, {"bold": True})
    for update in [
        b"",
        b"\xff" * 40,
        os.urandom(100),
        b"\1\1\5\0\x84\5\7\1a\0",
        mapped.get_update(),
        bold.get_update(),
    ]:
        bad = Editor.open(ann.web, f"{top}/notes.txt")
        bad.send(UPDATE, update)
        assert bad.close_code() == 4400, update
    assert good.type("!").wait_for_file().text == ann.web.get(f"{top}/notes.txt").text == "text!"


def test_a_skipped_update_is_asked_for(ann, top):
    editor = edit(ann, f"{top}/notes.txt", b"")
    editor.content.insert(0, "never sent ")
    editor.type("sent")
    assert Editor.open(ann.web, f"{top}/notes.txt").text == ""
    editor.wait_until(lambda: editor.status["version"] == 2)
    assert ann.web.get(f"{top}/notes.txt").text == "never sent sent"


def test_limits_are_above_a_large_paste(ann, top):
    path, paste = f"{top}/large.txt", "".join(f"line {number}\n" for number in range(190_000))
    assert len(paste) > 2 * MIB
    editor = edit(ann, path, b"").type(paste).wait_for_file()
    assert ann.web.get(path).text == paste
    assert editor.type("x" * 2 * MIB).close_code() == 4413, "the document would be too long"
    assert Editor.open(ann.web, path).type("x" * 4 * MIB).close_code() == 4413, "the edit is too large"
    assert Editor.open(ann.web, path).text == paste
    with pytest.raises(Closed, match="4413"):
        edit(ann, f"{top}/huge.txt", b"x" * (4 * MIB + 1))


@pytest.mark.slow
def test_a_client_that_never_reads_holds_nobody_up(ann, top):
    typist = edit(ann, f"{top}/notes.txt", b"")
    stuck = Editor.open(ann.web, f"{top}/notes.txt")
    for _ in range(20):
        typist.type(os.urandom(MIB).hex(), 0, len(typist.content)).wait_for_file()
    assert ann.web.get(f"{top}/notes.txt").text == typist.text
    with pytest.raises(Closed):
        stuck.wait_for(typist.text)


@pytest.mark.parametrize(
    ("name", "theirs", "is_typed", "merged"),
    [
        ("a.json", "375 for you", False, None),
        ("a.json", "100 for me", False, None),
        ("a.json", "100 for", False, None),
        ("a.txt", "375 for you", False, None),
        ("a.txt", "375 for you", True, None),
        ("a.txt", "100 for me", False, "250 for me"),
        ("a.txt", "250 for you", False, "250 for you"),
    ],
)
def test_a_late_edit_obeys_the_rules_of_any_save(ann, top, name, theirs, is_typed, merged):
    path = f"{top}/{name}"
    away = edit(ann, path, b"100 for").type(" you").wait_for_file()
    away.disconnect()
    away.type("250", 0, 3)
    if is_typed:
        Editor.open(ann.web, path).type("375", 0, 3).save()
    else:
        create(ann, path, theirs.encode())
    assert away.connect().wait_for_file().text == ann.web.get(path).text == (merged or theirs)
    assert conflicts(ann, path) == ([] if merged else [b"250 for you"])


def test_each_turn_is_its_typists_version(ann, bob, top):
    share(ann, top, "bob")
    file = create(ann, f"{top}/a.txt", b"")
    Editor(ann.web, file).connect().type("ann's").save()
    Editor(bob.web, file).connect().type(" bob's").wait_for_file()
    versions = ann.web.query("/versions", path=f"{top}/a.txt")["versions"]
    assert [(each["author"], each["size"]) for each in versions] == [("bob", 11), ("ann", 5), ("ann", 0)]
    (device,) = (each["id"] for each in bob.web.query("/devices")["devices"] if each["is_this"])
    ann.cli("rewind", top, "--ago", "1h", "--device", device, "--yes")
    assert ann.web.get(f"{top}/a.txt").text == "ann's"


def test_what_two_typed_together_is_not_for_one_to_rewind(ann, bob, top):
    share(ann, top, "bob")
    file = create(ann, f"{top}/a.txt", b"")
    one, other = (Editor(person.web, file).connect() for person in (ann, bob))
    for _ in range(4):
        one.type("a").save()
        other.type("b").save()
    left = ann.cli.attempt("rewind", top, "--ago", "1h", "--by", "bob", "--yes")
    assert (left.code, f"{top}/a.txt" in left) == (1, True), repr(left)
    assert ann.web.get(f"{top}/a.txt").text.count("a") == 4


def test_typing_does_not_undo_a_later_lock_or_restore(ann, bob, top):
    share(ann, top, "bob")
    path = f"{top}/conf.yaml"
    Editor(bob.web, create(ann, path, b"a: 1")).connect().type("2").save()
    expect(ann.web.post("/locks", {"path": path}), 204)
    create(ann, path, b"a: 3")
    own = Editor.open(ann.web, path).wait_for("a: 3")
    expect(ann.web.request("DELETE", f"/locks?path={path}"), 204)
    own.type("4").save()
    ann.cli("restore", path, "--version", 1)
    assert own.wait_for("a: 1").wait_for_file().text == ann.web.get(path).text


@pytest.mark.slow
def test_a_changed_column_reaches_a_large_open_table(ann, top):
    old, new = (
        "".join(f"{row}, some name and an address, {row * factor}\n" for row in range(80_000)) for factor in (3, 7)
    )
    editor = edit(ann, f"{top}/a.csv", old.encode())
    create(ann, f"{top}/a.csv", new.encode())
    assert editor.wait_for(new)


def test_a_lock_does_not_let_a_late_edit_past_the_rules(ann, bob, top):
    share(ann, top, "bob")
    path = f"{top}/a.txt"
    away = Editor(bob.web, create(ann, path, b"100")).connect().type(" each").wait_for_file()
    away.disconnect()
    away.type("250", 0, 3)
    expect(ann.web.post("/locks", {"path": path}), 204)
    create(ann, path, b"375 each")
    Editor.open(ann.web, path).wait_for("375 each")
    assert away.connect().was_denied
    expect(ann.web.request("DELETE", f"/locks?path={path}"), 204)
    assert (away.connect().wait_for_file().text, conflicts(ann, path)) == ("375 each", [b"250 each"])


def lose(browser, prefix, file, text):
    outcome = browser.post(f"{prefix}/collab/{file}", {"base": "100 each", "text": text}).json()
    assert outcome == {"outcome": "conflict"}


@pytest.mark.slow
def test_a_conflict_is_closed_with_its_folder_and_discarded_by_name(module_cluster, ann, bob, top):
    ann.web.mkdir(f"{top}/hr")
    outer = share(ann, top, "bob", "viewer")
    lose(ann.web, "", create(ann, f"{top}/hr/pay.txt", b"900 each"), "250 each")
    assert len(bob.web.query("/conflicts", ns=outer)["conflicts"]) == 1
    module_cluster.create_account("hal")
    ann.cli("share", f"{top}/hr", "hal", "--only")
    assert bob.web.query("/conflicts", ns=outer)["conflicts"] == []
    assert conflicts(ann, f"{top}/hr/pay.txt") == [b"250 each"]

    [found] = [each for each in ann.web.query("/conflicts")["conflicts"] if each["path"].startswith(top)]
    expect(ann.web.post("/conflicts", {"id": found["id"], "keep": "theirs"}), 200)
    [row] = ann.trash(top)
    assert row["path"].startswith(f"{top}/hr/pay (conflict, ann, ")
    assert ann.web.names(f"{top}/hr") == ["pay.txt"]


@pytest.mark.slow
@pytest.mark.parametrize("is_file", [True, False])
def test_a_visitor_who_edits_reaches_only_their_own_conflicts(ann, bob, top, is_file):
    path, visitor = f"{top}/pay.txt", bob.web if is_file else Browser(ann.web.url)
    file = create(ann, path, b"900 each")
    if is_file:
        shared = expect(ann.web.post("/links", {"path": path, "role": "editor", "with": "bob"}), 200).json()
        editing, inner = link_prefix(shared["url"]), "/"
    else:
        editing, inner = link(ann, top, "editor"), "/pay.txt"
    lose(ann.web, "", file, "375 each")
    lose(visitor, editing, file, "250 each")
    [own] = visitor.query(f"{editing}/collab/{file}")["own_conflicts"]
    assert visitor.request("GET", f"{editing}/content?path={inner}&version={own}").body == b"250 each"
    listed = {each["mine"]["version"] for each in ann.web.query("/conflicts")["conflicts"] if each["path"] == path}
    [other] = listed - {own}
    expect(visitor.request("GET", f"{editing}/content?path={inner}&version={other}"), 404)
