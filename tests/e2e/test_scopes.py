"""No credential makes a stronger one, and a guest has only what was shared (I-SCOPE)."""

from dataclasses import replace

import pytest

from harness.dav import Dav, app_password, share
from harness.twins import Person
from harness.web_api import PASSWORD, Browser, expect, link_prefix, sign_in

BEYOND_FILES = [
    ("/tokens", {"name": "t"}),
    ("/keys", {"name": "k"}),
    ("/invitations", {"email": "x@example.org"}),
    ("/accounts", {"login": "eve"}),
]


@pytest.fixture(scope="module")
def ann(module_cluster):
    """An administrator."""
    module_cluster.up("--no-search")
    ann = Person.join(module_cluster, "ann")
    module_cluster.admin.attempt("group", "create", "cloudsync-administrators")
    module_cluster.admin("group", "add", "cloudsync-administrators", "ann")
    ann.web.mkdir("/notes/inner")
    expect(ann.web.put("/secret", b"secret"), 200)
    assert ann.web.query("/session")["is_admin"]
    return ann


def bearer(person, token):
    return Browser(person.web.url, Authorization=f"Bearer {token}")


def by_login_flow(browser):
    app = Dav(browser.url, "", "")
    begun = app.send("POST", "/index.php/login/v2").json()
    expect(browser.post(f"/approvals/{begun['login'].split('=')[1]}", {"approve": True}), 204)
    return app.send("POST", f"/index.php/login/v2/poll?token={begun['poll']['token']}").json()["appPassword"]


def invite(person, address, **more):
    url = expect(person.web.post("/invitations", {"email": address, **more}), 200).json()["url"]
    return sign_in(Browser(person.web.url), address, url.rsplit(":", 1)[1])


def script_token(browser):
    return browser.post("/tokens", {"name": "backup"}).json()["token"]


@pytest.mark.parametrize("make", [app_password, by_login_flow, script_token])
def test_an_app_password_or_token_opens_files_and_nothing_else(ann, make):
    app = bearer(ann, make(ann.web))
    assert app.get("/secret").text == "secret"
    code = app.post("/approvals", {"secret": make.__name__ * 4, "device": "d"}).json()["code"]
    for path, body in [
        *BEYOND_FILES,
        ("/app-passwords", {"name": "a"}),
        ("/access", {"ns": "home", "changes": [{"who": "group/cloudsync-administrators", "role": "viewer"}]}),
        ("/access", {"ns": "home", "changes": [{"who": "group/cloudsync-administrators", "role": None}]}),
        (f"/approvals/{code}", {"approve": True}),
        ("/profile", {"name": "Eve", "email": "eve@example.org"}),
        ("/password", {"old": PASSWORD, "new": "another long password"}),
    ]:
        assert app.post(path, body).status == 403, path
    assert [app.request("GET", path).status for path in ("/devices", "/accounts", "/cluster", "/groups")] == [403] * 4
    expect(app.request("DELETE", f"/devices/{ann.web.query('/devices')['devices'][0]['id']}"), 403)


def test_an_app_password_for_one_folder_sees_it_as_the_top(ann):
    dav = Dav.of(ann.web, folder="/notes")
    assert dav.names("/") == dav.as_nextcloud().names("/") == ["inner"]
    expect(dav("PUT", "/inner/note", b"note"), 201)
    assert ann.web.get("/notes/inner/note").text == "note"
    app, home = bearer(ann, dav.password), ann.web.query("/session")["home"]
    for path in (f"/content?ns={home}&path=/secret", "/shared", "/links", "/people?q=a"):
        assert app.request("GET", path).status == 403, path
    ann.cli("rm", "-r", "/notes")
    expect(dav("PROPFIND", "/"), 404)


def test_a_script_gets_more_than_files_only_by_asking(module_cluster, ann):
    ann.cli("token", "create", "plain", "--out", "plain.cred")
    ann.cli("token", "create", "wide", "--account", "--out", "wide.cred")
    plain, wide = module_cluster.acting_as("plain"), module_cluster.acting_as("wide")
    plain("put", "-", "/by-script", stdin="saved")
    assert plain("cat", "/by-script").text == "saved"
    assert "--account" in plain.refusal("admin", "user", "reset", "ann")
    assert "ann" in wide("admin", "user", "list")


def test_a_limited_token_neither_administers_nor_invites(ann):
    token = bearer(ann, ann.web.post("/tokens", {"name": "t", "role": "viewer"}).json()["token"])
    assert [token.post(*request).status for request in BEYOND_FILES] == [403] * 4
    expect(token.request("GET", "/cluster"), 403)
    expect(ann.web.post("/locks", {"path": "/secret"}), 204)
    expect(token.request("DELETE", "/locks?path=/secret"), 403)


def test_removing_a_device_can_keep_what_it_has_made_and_end_that_later(ann):
    laptop = ann.cli.json("token", "create", "laptop", "--account")
    thief = bearer(ann, laptop["token"])
    middle = thief.post("/tokens", {"name": "middle", "opens_account": True}).json()
    hidden = bearer(ann, middle["token"]).post("/tokens", {"name": "hidden", "opens_account": True}).json()
    last = bearer(ann, hidden["token"])
    expect(last.request("DELETE", f"/devices/{middle['id']}?keep_made=true"), 204)
    link = link_prefix(last.post("/links", {"path": "/secret", "role": "viewer"}).json()["url"])
    assert "hidden" in ann.cli("device", "remove", laptop["device"], "--keep-made")
    expect(last.get("/secret"), 200)
    assert len(ann.cli.json("device", "remove", laptop["device"], "--with-made")["made_ids"]) == 2
    expect(last.get("/secret"), 401)
    expect(Browser(ann.web.url).request("GET", link), 404)


def test_a_removed_device_ends_its_tokens_and_pauses_its_links_but_signing_out_does_not(module_cluster, ann):
    def make_token_and_link():
        browser = Browser(ann.web.url)
        expect(browser.open_session("ann", PASSWORD), 200)
        link = browser.post("/links", {"path": "/secret", "role": "viewer"}).json()
        return browser, bearer(ann, script_token(browser)), link

    def statuses(token, link):
        return token.get("/secret").status, Browser(ann.web.url).request("GET", link_prefix(link["url"])).status

    browser, token, link = make_token_and_link()
    expect(browser.request("DELETE", "/session"), 204)
    assert statuses(token, link) == (200, 200)

    browser, token, link = make_token_and_link()
    assert statuses(token, link) == (200, 200)
    (device,) = (each["id"] for each in browser.query("/devices")["devices"] if each["is_this"])
    assert "link resume" in ann.cli("device", "remove", device)
    assert statuses(token, link) == (401, 404)
    assert "is paused" in Browser(ann.web.url).request("GET", link_prefix(link["url"])).json()["detail"]
    assert [each["id"] for each in ann.web.query("/links")["links"] if each["is_paused"]] == [link["id"]]
    ann.cli("token", "create", "narrow", "--out", "narrow.cred")
    assert "can resume" in module_cluster.acting_as("narrow").refusal("link", "resume", link["id"])
    ann.cli("link", "resume", link["id"])
    assert statuses(token, link) == (401, 200)


def test_a_guest_has_only_what_was_shared_until_promoted(module_cluster, ann):
    guest = invite(ann, "cyd@example.org")
    ann.web.mkdir("/team")
    share(ann.web, "/team", guest, "manager", "/team")
    expect(guest.put("/team/work", b"work"), 200)
    assert Dav.of(guest)("GET", "/team/work").text == "work"
    expect(guest.put("/own", b"own"), 507)
    for path, body in [*BEYOND_FILES, ("/links", {"path": "/team/work", "role": "viewer"})]:
        assert guest.post(path, body).status == 403, path
    expect(guest.request("GET", "/groups"), 403)
    assert all(guest.query(endpoint, path="/team") for endpoint in ("/rewinds", "/usage", "/alarms"))
    module_cluster.accounts["cyd@example.org"] = replace(module_cluster.accounts["ann"], login="cyd@example.org")
    assert module_cluster.sign_in("cyd@example.org")("export", "exported")
    module_cluster.admin("admin", "user", "promote", "cyd@example.org")
    for member in (guest, invite(ann, "dee@example.org", as_member=True)):
        expect(member.put("/own", b"own"), 200)
        expect(member.post("/links", {"path": "/own", "role": "viewer"}), 200)
    expect(guest.post("/invitations", {"email": "eve@example.org", "as_member": True}), 403)


def test_doctor_names_the_tokens_that_open_a_whole_account(module_cluster, ann):
    dee = Person.join(module_cluster, "dee")
    dee.cli("token", "create", "notes", "--account")
    dee.cli("token", "create", "files")
    dee.cli("token", "create", "reader", "--role", "viewer")
    app_password(dee.web)
    (line,) = (line for line in module_cluster.admin.attempt("doctor").text.splitlines() if "account of dee" in line)
    assert "notes" in line


def test_what_a_device_has_given_to_others_is_named_and_ends_with_it(module_cluster, ann):
    fay, laptop = Person.join(module_cluster, "fay"), module_cluster.sign_in("ann", "stolen")
    token = laptop.json("token", "create", "brief", "--account")
    thief = bearer(ann, token["token"])
    for folder, giver in [("/kept", ann.web), ("/taken", thief), ("/undone", thief)]:
        ann.web.mkdir(folder)
        share(giver, folder, fay.web, "viewer", folder)
    ann.cli("unshare", "/undone", "fay")
    laptop("share", "/kept", "fay", "--role", "viewer")
    expect(thief.post("/invitations", {"email": "gus@example.org"}), 200)
    laptop("token", "revoke", token["device"])
    laptop("group", "add", "cloudsync-administrators", "fay")
    (device,) = (each for each in ann.web.query("/devices")["devices"] if each["name"] == "stolen")
    assert device["made"] == ["taken: user/fay", "group/cloudsync-administrators: user/fay", "gus@example.org"]
    assert "share of taken: user/fay" in ann.cli("device", "remove", device["id"])
    assert fay.run("ls", "/taken") == 0
    ended = ann.cli.json("device", "remove", device["id"], "--with-made")
    assert ended["remaining"] == ["invitation of gus@example.org"]
    assert [fay.run("ls", folder) == 0 for folder in ("/kept", "/taken")] == [True, False]
    assert not fay.web.query("/session")["is_admin"]


@pytest.mark.slow
def test_a_support_bundle_names_nobody_unless_asked(cluster, work):
    cluster.up()
    cluster.user("annabel")("token", "create", "wide", "--account")
    bundle = ("support", "bundle", "--out", work / "bundle.json")
    cluster.admin(*bundle, "--names")
    assert "annabel" in (work / "bundle.json").read_text(), "the doctor names her token"
    cluster.admin(*bundle)
    assert not any(name in (work / "bundle.json").read_text() for name in ("annabel", str(work)))
    assert "--names" in cluster.admin.refusal(*bundle, "--log", work / "bundle.json")


@pytest.mark.slow
def test_replacing_a_temporary_password_ends_only_what_it_let_in(cluster, work):
    cluster.up()
    laptop = cluster.user("ann")
    laptop("passwd", "--password-stdin", stdin=f"{cluster.accounts['ann'].password}\n{PASSWORD}\n")
    temporary = cluster.admin.json("admin", "user", "reset", "ann")["password"]
    cluster.accounts["ann"] = replace(cluster.accounts["ann"], password=temporary)
    laptop("token", "create", "backup", "--out", work / "backup.cred")
    helper, phone = cluster.sign_in("ann", "helper"), cluster.sign_in("ann", "phone")
    phone("passwd", "--password-stdin", stdin=f"{temporary}\nanother {PASSWORD}\n")
    assert all(program("ls", "/") for program in (laptop, cluster.acting_as("backup"), phone))
    assert helper.refusal("ls", "/"), "whoever else knew the temporary password is signed out"
    phone("passwd", "--password-stdin", stdin=f"another {PASSWORD}\na third {PASSWORD}\n")
    assert laptop.refusal("ls", "/"), "an ordinary change signs all others out"
