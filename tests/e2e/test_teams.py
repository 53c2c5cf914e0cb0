"""Finding people, proving addresses, the life of links, file requests, and items by their ids."""

import json
import uuid

import pytest

from harness import eventually
from harness.frozen_files import thaw
from harness.mailbox import Mailbox
from harness.twins import Person, done, link, share
from harness.web_api import PASSWORD, Browser, Upload, expect, link_prefix, sign_in


@pytest.fixture(scope="module")
def mailbox(module_cluster):
    return Mailbox(module_cluster.sandbox, skips=" shared .* with you$")


@pytest.fixture(scope="module")
def site(module_cluster, mailbox):
    listen, logo = f"127.0.0.1:{module_cluster.port + 3}", module_cluster.work / "logo.svg"
    logo.write_text('<svg xmlns="http://www.w3.org/2000/svg"/>')
    web = {"ADDRESS": f"http://{listen}", "NAME": "Acme Files", "LOGO_FILE": logo}
    variables = {f"CLOUDSYNC_WEB__{name}": value for name, value in web.items()}
    module_cluster.cloudsync = module_cluster.cloudsync.with_env(**variables, **mailbox.variables)
    module_cluster.up("--web", listen, "--no-search")
    return module_cluster


@pytest.fixture(scope="module")
def ann(site):
    return Person.join(site, "ann", "--name", "Ann Lee")


@pytest.fixture(scope="module")
def bob(site):
    return Person.join(site, "bob", "--name", "Bob Müller")


@pytest.fixture(scope="module")
def fay(site):
    return Person.join(site, "fay", "--name", "Fay Miller", "--email", "Fay@Example.org")


@pytest.fixture
def guest(site):
    return Browser(site.web)


@pytest.fixture
def team(ann):
    """A new folder of ann's with the file `notes`."""
    team = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(team)
    expect(ann.web.put(f"{team}/notes", b"first"), 200)
    return team


def found(person, text):
    return [one["login"] for one in person.web.query("/people", q=text)["people"]]


def grant(owner, ns, who, role="editor", **more):
    answer = owner.web.post("/access", {"ns": ns, "changes": [{"who": who, "role": role}], **more})
    return expect(answer, 200).json()["results"][0].get("problem", {}).get("code")


def namespace_of(owner, path):
    return expect(owner.web.post("/shares", {"path": path}), 200).json()["ns"]


def links_of(person, **place):
    return person.web.query("/links", **place)["links"]


def edit(person, link_id, **changes):
    return person.web.request_json("PATCH", f"/links/{link_id}", changes)


def test_the_first_run_is_quiet_and_has_the_command_line_in_my_files(site):
    assert " INFO " not in site.server.output.split("CloudSync is up")[0]
    site.admin("put", "-", "/tour.txt", stdin="tour")
    me = sign_in(Browser(site.web), "me", site.announced(r"with the password (\S+)"))
    assert (me.names("/"), me.get("/Command line/tour.txt").body) == (["Command line"], b"tour")
    (node,) = me.query("/cluster")["nodes"]
    assert (len(node["disks"]), len({disk["device"] for disk in node["disks"]})) == (6, 1)


def test_the_site_has_the_organisations_name_and_logo(guest):
    assert guest.query("/site") == {"name": "Acme Files", "has_logo": True, "can_send_mail": True, "history": "0"}
    logo = expect(guest.request("GET", "/site/logo"), 200)
    assert (logo.headers["content-type"], logo.headers["content-security-policy"][:7]) == ("image/svg+xml", "sandbox")


def test_people_are_found_by_name_and_by_a_proved_address(site, ann, bob, fay, team):
    assert [found(ann, text) for text in ("muller", "MÜL bo", "fay mil", "Ann Miller", "")] == [
        ["bob"],
        ["bob"],
        ["fay"],
        [],
        [],
    ]
    assert (found(ann, "fay@example.org"), found(ann, "fay@example")) == (["fay"], [])
    assert grant(ann, ns := namespace_of(ann, team), "fay@example.org") is None
    assert fay.web.names("/", ns=ns) == ["notes"]
    assert ann.cli("unshare", team, "fay@example.org")
    assert fay.ask("/entries", ns=ns) == "denied"
    expect(ann.web.post("/invitations", {"email": "fay@example.org"}), 409, "exists")

    site.admin("admin", "tenant", "create")
    site.create_account("other", "--tenant", "2", "--name", "Bob Other", "--email", "other@example.org")
    assert (found(ann, "bob"), found(ann, "other"), found(ann, "other@example.org")) == (["bob"], [], [])


def test_an_address_counts_only_once_its_owner_has_proved_it(site, mailbox, ann, bob, fay, team):
    eve, ns = Person.join(site, "eve"), namespace_of(ann, team)
    expect(eve.web.post("/profile", {"name": "Eve Adams", "email": "boss@example.org"}), 204)
    assert (found(ann, "adams"), found(ann, "boss@example.org")) == (["eve"], [])
    assert grant(ann, ns, "boss@example.org") == "not_found"
    expect(eve.web.post("/email/send", {}), 204)
    (token,) = mailbox.next_link("boss@example.org")
    expect(bob.web.post("/email/confirm", {"token": token}), 403)
    expect(eve.web.post("/email/confirm", {"token": token}), 204)
    assert eve.web.query("/session")["is_email_confirmed"]
    assert found(ann, "boss@example.org") == ["eve"]
    expect(eve.web.post("/profile", {"email": "chief@example.org"}), 204)
    assert found(ann, "boss@example.org") == found(ann, "chief@example.org") == []
    expect(eve.web.post("/email/confirm", {"token": token}), 403)
    expect(eve.web.post("/profile", {"email": "fay@example.org"}), 204)
    expect(eve.web.post("/email/send", {}), 409, "exists")


def test_an_inviter_who_uses_the_invitation_gets_nothing(site, mailbox, ann, bob, guest, team):
    address, ns = "newhire@example.org", namespace_of(ann, team)
    invited = expect(bob.web.post("/invitations", {"email": address}), 200).json()
    assert len(mailbox.next_link(address)) == 3
    impostor = sign_in(Browser(site.web), *invited["url"].split("#")[1].split(":"))
    site.admin("admin", "user", "promote", address)
    expect(impostor.post("/access", {"changes": [{"who": "bob", "role": "viewer"}]}), 200)
    home = impostor.query("/session")["home"]
    assert ann.web.query("/people", q=address)["people"] == [{"login": address, "name": "", "invited_by": "Bob Müller"}]
    assert impostor.query("/people", q="an")["people"] == [], "a guest does not browse the organisation"

    assert grant(ann, ns, address) == "unconfirmed"
    expect(ann.web.post("/links", {"path": f"{team}/notes", "role": "viewer", "with": address}), 409, "unconfirmed")
    site.admin("group", "create", "staff")
    for refusal in (ann.cli.refusal("share", team, address), site.admin.refusal("group", "add", "staff", address)):
        assert "has not confirmed" in refusal
    expect(impostor.request("GET", f"/entries?ns={ns}"), 403)

    expect(guest.post("/password/forgot", {"login": address}), 204)
    login, token = mailbox.next_link(address)
    expect(guest.post("/password/reset", {"login": login, "token": token, "password": "her own horse"}), 204)
    assert grant(ann, ns, address) is None
    expect(impostor.request("GET", f"/entries?ns={ns}"), 401)
    assert bob.ask("/entries", ns=home) == "denied"
    assert expect(guest.open_session(address, "her own horse"), 200).json()["invited_by"] is None
    assert guest.names("/", ns=ns) == ["notes"]


def test_an_invitation_is_confirmed_by_its_email_or_by_an_administrator(site, mailbox, ann, bob, guest, team):
    ns = namespace_of(ann, team)
    for address in ("mailed@example.org", "vouched@example.org", "trusted@example.org"):
        expect(bob.web.post("/invitations", {"email": address}), 200)
        login, _, token = mailbox.next_link(address)
        assert grant(bob, "home", address, "viewer") is None, "the inviter may share with them"
        assert grant(ann, ns, address) == "unconfirmed"
        if address.startswith("mailed"):
            expect(guest.post("/password/reset", {"login": login, "token": token, "password": PASSWORD}), 204)
        elif address.startswith("vouched"):
            site.admin("admin", "user", "confirm", address)
        assert grant(ann, ns, address, allow_unconfirmed=address.startswith("trusted")) is None
        assert grant(bob, "home", address, None) is None


def test_a_password_is_reset_by_mail_once(site, mailbox, ann, guest):
    gus = Person.join(site, "gus", "--email", "gus@example.org")
    expect(gus.web.put("/a", b"a"), 200)
    prefix = link(gus, "/a")
    for login in ("nobody", "nobody@example.org", "ann", "GUS@example.org"):
        expect(guest.post("/password/forgot", {"login": login}), 204)
    login, token = mailbox.next_link("gus@example.org")
    reset = {"login": login, "token": token, "password": "a third horse"}
    for wrong in ({"login": "nobody"}, {"login": "me"}, {"token": token[:-1]}):
        expect(guest.post("/password/reset", {**reset, **wrong}), 403)
    expect(guest.post("/password/reset", {**reset, "password": "short"}), 400)
    expect(guest.post("/password/reset", reset), 204)
    expect(guest.post("/password/reset", reset), 403)
    expect(gus.web.request("GET", "/entries"), 200)
    assert guest.query(prefix)["name"] == "a", "his links stay"
    expect(guest.open_session("gus", "a third horse"), 200)


def test_a_link_is_copied_again_and_edited(ann, bob, guest, team):
    made = ann.web.post("/links", {"path": team, "role": "editor", "message": "Hello\n<b>"}).json()
    prefix, (listed,) = link_prefix(made["url"]), links_of(ann, path=team)
    assert (listed["url"], listed["place"]) == (made["url"], {"ns": "home", "path": team})
    opened = guest.query(prefix)
    assert (opened["owner_name"], opened["message"], opened["downloads_left"]) == ("Ann Lee", "Hello\n<b>", None)
    expect(edit(bob, made["id"], role="viewer"), 404)
    expect(edit(ann, made["id"], message="x" * 1001), 400)

    assert expect(edit(ann, made["id"], role="viewer", download_limit=2), 200).json() == made
    expect(guest.request("PUT", f"{prefix}/content?path=/late", b"late"), 403)
    assert (guest.query(prefix)["role"], guest.query(prefix)["downloads_left"]) == ("viewer", 2)
    expect(edit(ann, made["id"], password="open sesame"), 200)
    expect(guest.request("GET", f"{prefix}/entries"), 401, "wrong_password")
    expect(edit(ann, made["id"], password=None, expires=1), 200)
    expect(guest.request("GET", f"{prefix}/entries"), 404)
    expect(edit(ann, made["id"], expires=None), 200)
    assert guest.query(prefix)["message"] == "Hello\n<b>"
    token = next(one["token"] for one in ann.cli.json("link", "list") if one["link"] == int(made["id"]))
    assert guest.query(f"/link/{token}")["name"] == team[1:], "the command line's token works in a browser"


def test_an_owner_sees_and_revokes_a_managers_links(ann, bob, fay, guest, team):
    ns = share(ann, team, "bob", "manager")
    share(ann, team, "fay")
    made = [bob.web.post("/links", {"ns": ns, "path": path, "role": "viewer"}).json() for path in ("/", "/notes")]
    ids = [one["id"] for one in made]
    assert [one["id"] for path in (team, f"{team}/notes") for one in links_of(ann, path=path)] == ids
    assert [one["by"]["name"] for one in links_of(ann) if one["id"] in ids] == ["Bob Müller"] * 2
    assert links_of(fay, ns=ns, path="/") == []
    for method in ("GET", "DELETE"):
        expect(fay.web.request(method, f"/links/{ids[0]}"), 404)
    expect(ann.web.request("GET", f"/links/{ids[0]}"), 200)
    expect(ann.web.request("DELETE", f"/links/{ids[0]}"), 204)
    assert ann.cli("link", "remove", ids[1])
    assert [guest.request("GET", link_prefix(one["url"])).status for one in made] == [404, 404]


def test_a_manager_learns_nothing_of_links_outside_the_folder(ann, bob, team):
    ann.web.mkdir(f"{team}/inner")
    ns, outer = share(ann, f"{team}/inner", "bob", "manager"), ann.web.post("/links", {"path": team, "role": "viewer"})
    expect(ann.web.put(f"{team}/inner/moved", b"x"), 200)
    moved = ann.web.post("/links", {"path": f"{team}/inner/moved", "role": "viewer"}).json()
    assert [one["id"] for one in links_of(bob, ns=ns, path="/moved")] == [moved["id"]]
    done(ann, {"op": "move", "path": f"{team}/inner/moved", "to": f"{team}/moved"})
    for link_id in (outer.json()["id"], moved["id"]):
        expect(edit(bob, link_id), 404)
        expect(bob.web.request("DELETE", f"/links/{link_id}"), 404)


@pytest.mark.parametrize("who", ["bob", "group/leads"])
def test_a_removed_managers_links_stay_dead(site, ann, bob, guest, team, who):
    is_group = who.startswith("group")
    if is_group:
        site.admin("group", "create", "leads")
        site.admin("group", "add", "leads", "bob")
    ns = share(ann, team, who, "manager")
    prefix = link_prefix(bob.web.post("/links", {"ns": ns, "path": "/", "role": "viewer"}).json()["url"])
    share(ann, team, who, "manager")
    assert not is_group or site.admin("group", "add", "leads", "bob", "--manager")
    expect(guest.request("GET", f"{prefix}/entries"), 200)
    if is_group:
        site.admin("group", "remove", "leads", "bob")
        site.admin("group", "add", "leads", "bob")
    else:
        share(ann, team, "bob", None)
        share(ann, team, "bob", "manager")
    expect(guest.request("GET", f"{prefix}/entries"), 404)
    assert links_of(ann, path=team) == []
    (dead,) = links_of(bob, ns=ns, path="/")
    assert (dead["is_lapsed"], dead["path"]) == (True, team[1:])
    expect(edit(ann, dead["id"]), 409)
    fresh = bob.web.post("/links", {"ns": ns, "path": "/", "role": "viewer"}).json()["url"]
    expect(guest.request("GET", f"{link_prefix(fresh)}/entries"), 200)


def test_a_single_file_is_shared_with_one_person(ann, bob, fay, guest, team):
    request = {"path": f"{team}/notes", "role": "viewer", "with": "fay@example.org"}
    _, made = (expect(ann.web.post("/links", request), 200).json() for _ in range(2))
    content = f"{link_prefix(made['url'])}/content?path=/other"
    done(ann, {"op": "move", "path": f"{team}/notes", "to": f"{team}/minutes"})
    (file,) = fay.web.query("/shared")["files"]
    assert (file["name"], file["owner_name"], file["url"], file["is_new"]) == ("minutes", "Ann Lee", made["url"], True)
    assert fay.web.request("GET", content).body == b"first"
    assert [use["path"] for use in ann.web.query(f"/links/{made['id']}")["uses"]] == ["/minutes"]
    expect(guest.request("GET", content), 401, "sign_in_needed")
    expect(bob.web.request("GET", content), 403)
    expect(edit(fay, made["id"]), 404)
    expect(ann.web.post("/links", {**request, "path": team}), 400)

    ns = share(ann, team, "fay")
    assert [one["is_new"] for one in fay.web.query("/shared")["namespaces"] if one["ns"] == ns] == [True]
    expect(fay.web.post("/shared/seen", {}), 204)
    shared = fay.web.query("/shared")
    assert not any(one["is_new"] for one in shared["files"] + shared["namespaces"])
    removed = done(ann, {"op": "remove", "path": team})["removed"]
    assert fay.web.query("/shared")["files"] == []
    done(ann, {"op": "restore_removed", "removed": removed})
    assert len(fay.web.query("/shared")["files"]) == 1
    expect(fay.web.request("DELETE", f"/links/{made['id']}"), 204)
    assert fay.web.query("/shared")["files"] == []


def test_uploaders_learn_nothing(site, ann, bob, guest, team):
    ann.web.mkdir(f"{team}/known")
    ann.web.mkdir(f"{team}/closed")
    share(ann, f"{team}/closed", "bob", None)
    prefix, ns = link(ann, team, "uploader"), share(ann, team, "bob", "uploader")
    taken, free = (guest.request("PUT", f"{prefix}/content?path=/{name}", b"2") for name in ("notes", "other"))
    assert {**expect(taken, 200).json(), "name": "other"} == free.json()
    header = json.dumps({"files": [{"path": "/notes", "size": 1, "replace": False}]}).encode()
    assert guest.request("POST", f"{prefix}/content/batch", header + b"\n3").json()["results"][0]["ok"]
    expect(Upload(guest, "/notes", 1, prefix, replace="false").send(0, b"4"), 204)
    assert bob.cli("--namespace", f"id:{ns}", "put", "-", "/notes", stdin="5")
    made = [
        guest.post(f"{prefix}/changes", {"changes": [{"op": "mkdir", "path": path}]}).json()
        for path in ("/known", "/new", "/other")
    ]
    assert made[0] == made[1] == made[2]
    assert made[0]["results"][0]["ok"]
    for path in ("/missing/a", "/closed/a"):
        expect(guest.request("PUT", f"{prefix}/content?path={path}", b"a"), 200)

    names = ["notes", *(f"notes ({number})" for number in range(2, 6))]
    assert [ann.web.get(f"{team}/{name}").body for name in names] == [b"first", b"2", b"3", b"4", b"5"]
    assert {"missing", "new", "other (2)", "closed (2)"} < set(ann.web.names(team))


def test_a_guest_is_refused_without_the_owners_name_or_figures(site, guest):
    owner = Person.join(site, "cramped")
    site.admin("admin", "user", "quota", "cramped", "10000")
    owner.web.mkdir("/inbox")
    prefix = link(owner, "/inbox", "uploader")
    refusals = [
        expect(guest.request("GET", f"{prefix}/entries"), 403),
        expect(guest.request("PUT", f"{prefix}/content?path=/large", bytes(20_000)), 507),
    ]
    assert [refusal.json()["detail"] for refusal in refusals] == [
        "this link may not look into this folder: ask its sender",
        "this folder's owner has no room for it: tell the sender of this link",
    ]


def test_an_item_has_one_id_for_everybody_and_marks_follow_it(ann, bob, fay, team):
    folder, file = (ann.web.query("/entry", path=path)["id"] for path in (team, f"{team}/notes"))
    for op, path in (("favourite", team), ("favourite", f"{team}/notes"), ("open", f"{team}/notes")):
        expect(ann.web.post("/marks", {"op": op, "path": path}), 204)
    ns = share(ann, team, "bob")
    assert [one["id"] for one in ann.web.query("/entries")["entries"] if one["name"] == team[1:]] == [folder]
    done(ann, {"op": "move", "path": f"{team}/notes", "to": f"{team}/minutes"})
    done(ann, {"op": "move", "path": team, "to": f"{team}-2"})

    def place(person, item):
        answer = person.ask(f"/items/{item}")
        return answer if isinstance(answer, str) else (answer["ns"], answer["path"], answer["name"])

    assert place(ann, file) == ("home", f"{team}-2/minutes", "minutes")
    assert (place(bob, file), place(bob, folder)) == ((ns, "/minutes", "minutes"), (ns, "/", f"{team[1:]}-2"))
    done(bob, {"op": "mount", "path": team, "shared": ns})
    assert place(bob, file) == ("home", f"{team}/minutes", "minutes")
    assert place(fay, file) == place(ann, "x") == "not_found"

    def marked():
        marks = ann.web.query("/marks")
        return [[one["id"] for one in marks[kind]] for kind in ("favourites", "recent")]

    assert marked() == [[file, folder], [file]]
    removed = done(ann, {"op": "remove", "path": f"{team}-2"})["removed"]
    assert (ann.web.query("/marks"), place(bob, file)) == ({"favourites": [], "recent": []}, "not_found")
    done(ann, {"op": "restore_removed", "removed": removed})
    assert marked() == [[file, folder], [file]]
    for op, path in (("unfavourite", f"{team}-2"), ("forget", f"{team}-2/minutes")):
        expect(ann.web.post("/marks", {"op": op, "path": path}), 204)
    assert marked() == [[file], []]


def test_a_deleted_account_cannot_be_disabled(site):
    site.create_account("gone")
    site.admin("admin", "user", "delete", "gone", "--yes")
    assert "is deleted" in site.admin.refusal("admin", "user", "disable", "gone")


@pytest.mark.slow
def test_the_addresses_and_links_of_a_release_keep_working(cluster):
    old = thaw(cluster, "v15-people")["link"]
    cluster.up()
    ann = Person(Browser(cluster.web), cluster.acting_as("ann"))
    expect(ann.web.open_session("ann", PASSWORD), 200)

    (listed,) = eventually(lambda: links_of(ann, path="/team"))
    assert eventually(lambda: found(ann, "miller") == found(ann, "fay@example.org") == ["fay"])
    assert eventually(lambda: found(ann, "ev") == ["eve"])
    assert found(ann, "boss@example.org") == []
    guest = Browser(cluster.web)
    assert link_prefix(listed["url"]) == old
    new = link_prefix(expect(edit(ann, listed["id"]), 200).json()["url"])
    assert [guest.query(prefix)["name"] for prefix in (old, new)] == ["team", "team"]
    share(ann, "/team", "bob", None)
    share(ann, "/team", "bob", "manager")
    assert [guest.request("GET", prefix).status for prefix in (old, new)] == [404, 404]
