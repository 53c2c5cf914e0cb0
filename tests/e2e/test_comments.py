"""Comments, threads and mentions."""

import uuid

import pytest

from harness import eventually
from harness.mailbox import Mailbox
from harness.network import free_port
from harness.twins import Person, done, link, share
from harness.web_api import Browser, expect


@pytest.fixture(scope="module")
def mailbox(module_cluster):
    return Mailbox(module_cluster.sandbox, skips=" shared .* with you$| answered you ")


@pytest.fixture(scope="module")
def people(module_cluster, mailbox):
    listen = f"127.0.0.1:{free_port()}"
    variables = {**mailbox.variables, "CLOUDSYNC_WEB__ADDRESS": f"http://{listen}"}
    module_cluster.cloudsync = module_cluster.cloudsync.with_env(**variables)
    module_cluster.up("--web", listen, "--no-search")
    return [Person.join(module_cluster, login, "--email", f"{login}@example.org") for login in ("ann", "bob", "eve")]


@pytest.fixture
def top(people):
    top = f"/{uuid.uuid4().hex}"
    people[0].web.mkdir(top)
    return top


@pytest.fixture
def address(people, top):
    """The comments of a picture of ann's."""
    return f"/comments/{expect(people[0].web.put(f'{top}/photo.png', bytes(10)), 200).json()['id']}"


def comment(person, address, text, **more):
    return expect(person.web.post(address, {"text": text, **more}), 200).json()


def texts(person, address):
    return [[each["text"] for each in thread["comments"]] for thread in person.web.query(address)["threads"]]


def test_threads_follow_their_file(people, top, address):
    ann, bob, _ = people
    passage = {"quote": "<b>", "start": "AA==", "end": "AQ=="}
    share(ann, top, "bob", "commenter")
    thread = comment(ann, address, "Too dark?", passage=passage)["id"]
    answer = comment(bob, address, "Yes", thread=thread)["id"]
    comment(bob, address, "Another")
    expect(bob.web.request_json("PATCH", f"{address}/{answer}", {"text": "Yes, a little"}), 204)
    expect(bob.web.request_json("PATCH", f"{address}/{thread}", {"is_resolved": True}), 204)
    ann.web.put(f"{top}/photo.png", b"brighter")
    ann.cli("mv", f"{top}/photo.png", f"{top}/bright.png")
    done(ann, {"op": "remove", "path": f"{top}/bright.png"})
    expect(ann.web.request("GET", address), 404)
    ann.cli("restore", f"{top}/bright.png")
    assert texts(ann, address) == [["Too dark?", "Yes, a little"], ["Another"]]
    first = bob.web.query(address)["threads"][0]
    assert (first["passage"], first["resolved"]["by"]["login"]) == (passage, "bob")
    assert [(each["can_remove"], bool(each["edited"])) for each in first["comments"]] == [(False, False), (True, True)]
    expect(ann.web.request("DELETE", f"{address}/{thread}"), 204)
    assert texts(bob, address) == [["Another"]], "a thread goes with its first comment"
    expect(bob.web.post(address, {"text": "Late", "thread": thread}), 404)


def test_each_role_may_do_its_own(people, top, address):
    ann, bob, eve = people
    own = comment(ann, address, "Mine")["id"]
    share(ann, top, "bob", "viewer")
    assert (texts(bob, address), bob.web.query(address)["can_comment"]) == ([["Mine"]], False)
    expect(bob.web.post(address, {"text": "Hello"}), 403)
    expect(eve.web.request("GET", address), 403)
    assert Browser(ann.web.url).request("GET", link(ann, top, "editor") + address).status == 404
    share(ann, top, "bob", "commenter")
    theirs = comment(bob, address, "Hello")["id"]
    assert not bob.web.query(address.replace("comments", "collab"))["can_edit"]
    expect(bob.web.request("DELETE", f"{address}/{own}"), 403)
    expect(ann.web.request_json("PATCH", f"{address}/{theirs}", {"text": "Forged"}), 403)
    expect(ann.web.request("DELETE", f"{address}/{theirs}"), 204)
    for bad in [{"text": " "}, {"text": "x" * 10_001}, {"text": "x", "mentions": ["bob"] * 51}]:
        expect(ann.web.post(address, bad), 400)


def test_a_mention_reaches_only_people_with_access(module_cluster, people, mailbox, top, address):
    ann, bob, eve = people
    module_cluster.admin("group", "create", "design")
    module_cluster.admin("group", "add", "design", "bob")
    share(ann, top, "group/design", "viewer")
    found = [[each["login"] for each in ann.web.query(f"{address}/people", q=q)["people"]] for q in ("bob", "eve")]
    assert found == [["bob"], []]
    added = comment(ann, address, "@eve @bob look", mentions=["eve", "nobody", "bob"])
    assert added["without_access"] == ["eve", "nobody"]
    (notice,) = eventually(lambda: bob.web.query("/mentions")["mentions"])
    assert (notice["text"], notice["author"]["login"], notice["thread"]) == ("@eve @bob look", "ann", added["id"])
    mail = mailbox.next_text("bob@example.org")
    assert f"{module_cluster.web.rstrip('/')}/item/{notice['item']}?comment={added['id']}" in mail
    share(ann, top, "eve", "viewer")
    assert eve.web.query("/mentions")["mentions"] == []
    edit = {"text": "Now @eve", "mentions": ["eve", "bob"]}
    expect(ann.web.request_json("PATCH", f"{address}/{added['id']}", edit), 204)
    assert "Now @eve" in mailbox.next_text("eve@example.org"), "this is the first email to her"

    share(ann, top, "group/design", None)
    assert bob.web.query("/mentions")["mentions"] == [], "a notice shows nothing once access has ended"
    expect(eve.web.request("DELETE", f"/mentions?file={notice['item']}"), 204)
    assert eve.web.query("/mentions")["mentions"] == []


def test_a_member_is_offered_among_many_namesakes(module_cluster, people, top, address):
    for number in range(22):
        module_cluster.create_account(f"kim{number:02}", "--name", "Kim Öz")
    share(people[0], top, "kim21", "viewer")
    found = [[each["login"] for each in people[0].web.query(f"{address}/people", q=q)["people"]] for q in ("oz k", "")]
    assert found == [["kim21"], ["ann", "kim21"]]


@pytest.mark.parametrize("role", ["editor", "manager"])
@pytest.mark.parametrize("moved", ["/photo.png", ""])
def test_comments_move_to_another_owner(people, top, address, moved, role):
    ann, bob, _ = people
    share(ann, top, "bob", "commenter")
    thread = comment(bob, address, "Too dark?")["id"]
    comment(ann, address, "No", thread=thread)
    expect(ann.web.request_json("PATCH", f"{address}/{thread}", {"is_resolved": True}), 204)
    before = ann.web.query(address)["threads"]
    bob.web.mkdir(top)
    destination = share(bob, top, "ann", role)
    done(ann, {"op": "move", "path": top + moved, "to": moved or "/folder", "to_ns": destination})
    copy = bob.web.query("/entry", path=top + (moved or "/folder/photo.png"))["id"]
    before[0]["comments"][0]["can_remove"] = role == "manager"
    assert f"/comments/{copy}" != address
    assert ann.web.query(f"/comments/{copy}")["threads"] == before
