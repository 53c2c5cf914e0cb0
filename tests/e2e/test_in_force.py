"""Lists, pages and the audit log show what is in force, and call things what they are."""

import uuid

import pytest

from harness import eventually
from harness.mailbox import Mailbox
from harness.trees import write
from harness.twins import Person, done, link, share
from harness.web_api import Browser, expect, link_prefix

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def mailbox(module_cluster):
    return Mailbox(module_cluster.sandbox, skips=" shared .* with you$|have requested")


@pytest.fixture(scope="module")
def site(module_cluster, mailbox):
    listen = f"127.0.0.1:{module_cluster.port + 3}"
    variables = {"CLOUDSYNC_WEB__ADDRESS": f"http://{listen}", **mailbox.variables}
    module_cluster.cloudsync = module_cluster.cloudsync.with_env(**variables)
    module_cluster.up("--web", listen)
    return module_cluster


@pytest.fixture(scope="module")
def ann(site):
    return Person.join(site, "ann")


@pytest.fixture(scope="module")
def bob(site):
    return Person.join(site, "bob")


@pytest.fixture
def top(ann):
    top = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(top)
    return top


def new_link(person, path, role="viewer", **more):
    return expect(person.web.post("/links", {"path": path, "role": role, **more}), 200).json()


def test_a_lost_team_folder_leaves_the_home_and_returns_to_its_place(site):
    cy = Person.join(site, "cy")
    site.admin("group", "create", "sales")
    site.admin("group", "add", "sales", "cy")
    site.admin("admin", "team", "create", "Sales", "--editor", "group/sales")
    cy.web.mkdir("/jobs")
    cy.cli("mv", "/Sales", "/jobs/Deals")
    site.admin("group", "remove", "sales", "cy")
    assert (cy.web.names("/jobs"), cy.trash()) == ([], [])
    site.admin("group", "add", "sales", "cy")
    assert eventually(lambda: cy.web.names("/jobs") == ["Deals"])
    assert cy.web.names("/") == ["jobs"]


def test_commands_say_that_access_has_ended_and_put_nothing_in_the_folders_place(ann, bob, top, work):
    bob.cli("shared", "add", f"id:{share(ann, top, 'bob')}", top)
    ann.cli("unshare", top, "bob")
    eventually(lambda: top[1:] not in bob.web.names("/"))
    (work / "report").write_text("for the team")
    write(work / "all" / top[1:] / "report", "for the team")
    write(work / "all" / "own", "Bob's")
    bob.cli("put", work / "report", "/report")
    bob.cli("put", work / "all", "/copy")
    for command in (
        ("ls", top),
        ("rm", f"{top}/a", f"{top}/b"),
        ("trash", "empty", top, "--yes"),
        ("put", work / "report", f"{top}/"),
        ("mv", "/report", top),
        ("mkdir", "-p", f"{top}/sub"),
        ("put", work / "all", "/"),
        ("put", work / "all" / top[1:], work / "report", "/"),
        ("cp", "-r", f"/copy{top}", "/"),
    ):
        assert f"your access to {top} has ended" in bob.cli.refusal(*command)
    assert {top[1:], "own"} & set(bob.web.names("/")) == {"own"}, "put stores the rest"
    bob.cli("mkdir", top)
    bob.cli("mv", "/report", top)
    assert "access" not in bob.cli.refusal("ls", f"{top}/a")


def test_a_folder_in_its_owners_trash_keeps_its_mount(site, ann, top):
    dee = Person.join(site, "dee")
    dee.cli("shared", "add", f"id:{share(ann, top, 'dee')}", "/from ann")
    done(ann, {"op": "remove", "path": top})
    site.admin("group", "create", "others")
    site.admin("group", "add", "others", "dee")
    site.sign_in("dee", "phone")
    assert dee.web.names("/") == ["from ann"]


def test_a_person_who_is_added_again_is_told_again(ann, bob, top):
    def is_new():
        return next(it["is_new"] for it in bob.web.query("/shared")["namespaces"] if it["ns"] == ns)

    ns = share(ann, top, "bob")
    expect(bob.web.post("/shared/seen", {}), 204)
    share(ann, top, "bob", "viewer")
    assert not is_new()
    share(ann, top, "bob", None)
    share(ann, top, "bob")
    assert is_new()


def test_a_file_request_stays_one_and_its_arrivals_outlive_it(site, ann, top):
    made = new_link(ann, top, "uploader")
    expect(Browser(site.web).request("PUT", f"{link_prefix(made['url'])}/content?path=/offer", b"x"), 200)
    for role in ("viewer", "editor"):
        expect(ann.web.request_json("PATCH", f"/links/{made['id']}", {"role": role}), 400)
    expect(ann.web.request("DELETE", f"/links/{made['id']}"), 204)
    assert [it["text"] for it in ann.web.query("/inbox")["items"] if it["kind"] == "received"] == ["offer"]


def test_a_remembered_password_is_not_called_wrong(site, ann, top):
    made, guest = new_link(ann, top, password="open sesame"), Browser(site.web)
    prefix = link_prefix(made["url"])
    expect(guest.post(prefix, {"password": "open sesame"}), 204)
    expect(ann.web.request_json("PATCH", f"/links/{made['id']}", {"password": "another one"}), 200)
    assert "asks for a password" in expect(guest.request("GET", prefix), 401).json()["detail"]
    expect(ann.web.request_json("PATCH", f"/links/{made['id']}", {"expires": 1}), 200)
    expect(guest.request("GET", prefix), 404)


def test_an_invitation_names_the_folder_and_has_the_message(mailbox, ann):
    invitation = {"email": "gina@example.org", "item": "Offers", "message": "By Friday, please"}
    assert not expect(ann.web.post("/invitations", invitation), 200).json()["has_failed"]
    text = mailbox.next_text("gina@example.org")
    assert "Offers" in text
    assert "By Friday, please" in text


def test_a_rule_shows_on_the_links_that_it_stops_and_in_the_preview_of_its_end(site, ann, top):
    made = new_link(ann, top)
    site.admin("admin", "rules", "set", "--link-password", "required", "--link-days", "3", "--yes")
    (listed,) = ann.web.query("/links", path=top)["links"]
    (route,) = (it for it in ann.web.query("/routes", path=top)["routes"] if it["kind"] == "link")
    demands = ann.web.query("/link-rules")
    relaxed = site.admin.json("admin", "rules", "set", "--link-password", "optional", "--link-days", "none", "--yes")
    end = listed["created"] + 3 * 86_400_000
    assert (listed["stopped_by"], listed["expires"], route["is_paused"], route["until"]) == ("password", end, True, end)
    assert demands == {"needs_password": True, "days_max": 3}
    assert any(line.startswith(made["id"]) for line in relaxed["reopened_links"])


def test_a_files_share_is_no_link_and_an_app_password_no_device(site, ann, bob, top):
    expect(ann.web.put(f"{top}/plan", b"plan"), 200)
    ann.cli("share", f"{top}/plan", "bob", "--role", "editor")
    assert all(it["for"] is None for it in ann.cli.json("link", "list"))
    ann.cli("unshare", f"{top}/plan", "bob")
    expect(ann.web.post("/app-passwords", {"name": "restic"}), 200)
    assert ("restic", "app-password") in {
        (it["name"], it["kind"]) for it in site.admin.json("device", "list", "--user", "ann")
    }
    events = site.admin.json("admin", "audit", "--search", f"{top}/plan")
    assert sorted(it["action"] for it in events if it["detail"].endswith("user/bob=editor")) == [
        "share.create",
        "share.end",
    ]


def test_only_what_nobody_else_reaches_is_private(ann, bob, top):
    def found(word):
        hits = ann.web.query("/search", q="zither", fields="names", shared=word)["hits"]
        return sorted(hit["path"].removeprefix(top) for hit in hits)

    ann.web.mkdir(f"{top}/open")
    for name in ("zither a", "zither b", "zither c", "open/zither d"):
        expect(ann.web.put(f"{top}/{name}", b"x"), 200)
    new_link(ann, f"{top}/zither b", "editor", **{"with": "bob"})
    link(ann, f"{top}/zither c")
    link(ann, f"{top}/open")
    assert eventually(lambda: found("true") == ["/open/zither d", "/zither b", "/zither c"])
    assert eventually(lambda: found("false") == ["/zither a"])
