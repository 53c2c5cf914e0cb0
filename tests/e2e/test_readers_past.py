"""Quotes in comments, and restoring a received folder (I-READERS)."""

import uuid

import pytest

from harness.readers.file_steps import now
from harness.twins import Person
from harness.waiting import eventually
from harness.web_api import expect

pytestmark = pytest.mark.slow

WITHHELD = {"quote": "", "start": "", "end": ""}


@pytest.fixture(scope="module")
def people(module_cluster):
    module_cluster.up("--no-search")
    return [Person.join(module_cluster, login) for login in ("ann", "bob", "cy")]


@pytest.fixture
def top():
    return f"/{uuid.uuid4().hex[:12]}"


def put(person, path, text):
    person.cli("mkdir", "-p", path.rpartition("/")[0])
    return expect(person.web.put(path, text.encode()), 200).json()["id"]


def moment():
    """A time after all that has happened, and before all that will."""
    then = now() + 1
    eventually(lambda: now() > then)
    return then


def give(owner, path, person, *options):
    shared = owner.cli.json("share", path, person.web.query("/session")["login"], "--role", "editor", *options)
    person.cli("shared", "add", f"id:{shared['namespace']}", path)
    moment()


def passage(words):
    return {"quote": words, "start": "AA==", "end": "AQ=="}


def quote(person, file, words):
    return expect(person.web.post(f"/comments/{file}", {"text": "Look", "passage": passage(words)}), 200).json()["id"]


def passages(person, file):
    return [thread["passage"] for thread in person.web.query(f"/comments/{file}")["threads"]]


def test_a_quote_is_part_of_the_past(people, top):
    ann, bob, cy = people
    file = put(ann, f"{top}/f", "secret")
    quote(ann, file, "secret")
    put(ann, f"{top}/f", "clean")
    give(ann, top, bob)
    give(ann, top, cy, "--history")
    quote(ann, file, "clean")
    assert passages(bob, file) == [WITHHELD, passage("clean")]
    assert passages(ann, file) == passages(cy, file) == [passage("secret"), passage("clean")]


def test_a_files_share_shows_no_earlier_quote(people, top):
    ann, bob, _ = people
    file = put(ann, f"{top}/f", "secret")
    quote(ann, file, "secret")
    ann.cli("share", f"{top}/f", "bob")
    moment()
    quote(ann, file, "later")
    assert passages(bob, file) == [WITHHELD, passage("later")]


def test_a_move_to_another_owner_shows_no_earlier_quote(people, top):
    ann, bob, cy = people
    bob.cli("mkdir", top)
    give(bob, top, ann)
    give(bob, top, cy)
    quote(ann, put(ann, f"{top}-own/f", "clean"), "secret")
    ann.cli("mv", f"{top}-own/f", f"{top}/f")
    file = bob.web.query("/entry", path=f"{top}/f")["id"]
    assert passages(bob, file) == passages(cy, file) == [WITHHELD]


def test_editing_a_comment_keeps_a_withheld_quote(people, top):
    ann, bob, _ = people
    file = put(ann, f"{top}/f", "words")
    give(ann, top, bob)
    thread = quote(bob, file, "words")
    ann.cli("unshare", top, "bob")
    ann.cli("share", top, "bob", "--role", "editor")
    expect(bob.web.request_json("PATCH", f"/comments/{file}/{thread}", {"text": "Changed"}), 204)
    assert (passages(ann, file), passages(bob, file)) == ([passage("words")], [WITHHELD])


def test_a_received_folder_is_restored_by_its_name_to_how_it_was_given(people, top):
    ann, bob, _ = people
    put(ann, f"{top}/f", "secret")
    early = moment()
    put(ann, f"{top}/f", "given")
    give(ann, top, bob)
    then = moment()
    for time in (then, early):
        put(bob, f"{top}/f", "edited by Bob")
        assert [entry["size"] for entry in bob.web.query("/past", path=top, time=time)["entries"]] == [len("given")]
        done = expect(bob.web.post("/past", {"path": "/", "time": time, "names": [top[1:]]}), 200).json()
        assert (done["results"], ann.cli("cat", f"{top}/f").text) == ([{"ok": True}], "given")

    # The command takes a relative time, so it needs a gap to aim at.
    eventually(lambda: now() > then + 3000)
    put(bob, f"{top}/f", "edited by Bob")
    bob.cli("restore", "/", "--ago", f"{(now() - then) // 1000}s")
    assert ann.cli("cat", f"{top}/f").text == "edited by Bob", "only a received folder that is named is entered"
    bob.cli("restore", top, "--ago", "1h")
    assert ann.cli("cat", f"{top}/f").text == "given"


def test_a_replaced_file_that_has_left_the_trash_is_named(people, top):
    ann, bob, _ = people
    for name in ("lost", "edited"):
        put(ann, f"{top}/{name}", "given")
    give(ann, top, bob)
    for name in ("new", "edited"):
        put(ann, f"{top}/{name}", "later")
    ann.cli("mv", "-f", f"{top}/new", f"{top}/lost")
    ann.cli("trash", "empty", top, "--yes")
    for path in (top, f"{top}/lost"):
        assert "lost was replaced" in bob.cli.refusal("restore", path, "--ago", "1h")
    assert [ann.cli("cat", f"{top}/{name}").text for name in ("lost", "edited")] == ["later", "given"]
