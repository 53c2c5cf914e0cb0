"""An identity provider feeds people and groups through SCIM (I-ROSTER)."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import environments, eventually
from harness.directories import Employee, members, states
from harness.provider import Provider
from harness.scim import USERS, Scim, refusal
from harness.trees import write
from harness.web_api import PASSWORD, Browser, expect, new_user, token_in

LEAVE = {"op": "Replace", "path": "active", "value": "False"}


@pytest.fixture
def scim(cluster):
    cluster.up("--no-search")
    return Scim(cluster)


def take_over(cluster, scim, login):
    """Somebody with a password here, whom the provider then names. Returns their browser and id."""
    browser = new_user(cluster, login, "--email", f"{login}@example.test")
    return browser, scim.add_user(login)


def test_a_person_joins_is_renamed_and_leaves(cluster, scim):
    browser, ann = take_over(cluster, scim, "ann")
    group = scim.add_group("Domain Users", ann)
    assert members(cluster, "domain-users") == ["user/ann"], "her account is the provider's user"
    expect(browser.put("/note", b"mine"), 200)

    expect(scim.patch(f"{USERS}/{ann}", {"op": "replace", "value": {"userName": "o'brien"}}), 200)
    assert (scim.find("/Users", 'userName eq "O\'Brien"'), scim.find("/Users", 'userName eq "ann"')) == ([ann], [])
    expect(Browser(cluster.web).open_session("o'brien", PASSWORD), 200)

    assert expect(scim.patch(f"{USERS}/{ann}", LEAVE), 200).json()["active"] is False
    assert browser.get("/note").status == 401, "her session ends before the reply"
    expect(scim.patch(f"{USERS}/{ann}", {"op": "replace", "value": {"active": True}}), 200)
    expect(browser.open_session("o'brien", PASSWORD), 200)
    assert browser.get("/note").body == b"mine", "her files were kept"

    expect(scim.send("DELETE", f"{USERS}/{ann}"), 204)
    assert refusal(scim.send("GET", f"{USERS}/{ann}")) == (404, None)
    assert (states(cluster)["ann"], scim.members(group)) == ("disabled", [])
    assert scim.add_user("ann") != ann, "whoever gets her name has an account of their own"
    assert states(cluster)["ann"] == "disabled"


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_leaver_is_out_everywhere_when_the_provider_has_its_reply(cluster, scim, is_deleted):
    _, ann = take_over(cluster, scim, "ann")
    employee = Employee.start(cluster, "ann", PASSWORD)
    assert employee.open_ways() == Employee.WAYS
    reply = scim.send("DELETE", f"{USERS}/{ann}") if is_deleted else scim.patch(f"{USERS}/{ann}", LEAVE)
    assert (reply.status, employee.open_ways()) == (204 if is_deleted else 200, ())
    assert (employee.device.folder / "report.txt").read_text() == "figures"


@pytest.mark.slow
def test_a_leaver_comes_back_neither_as_somebody_else_nor_after_a_hand_over(cluster, scim):
    ann, _ = scim.add_user("ann", externalId="first"), scim.add_user("bob")
    unnamed = scim.add_user("cy", active=True)
    expect(scim.patch(f"{USERS}/{unnamed}", LEAVE), 200)
    assert scim.send("PUT", f"{USERS}/{unnamed}", {"userName": "cy", "active": True, "externalId": "new"}).status == 409
    expect(scim.patch(f"{USERS}/{ann}", LEAVE), 200)
    for other in ({"externalId": "second"}, {}):
        newcomer = scim.send("PUT", f"{USERS}/{ann}", {"userName": "ann", "active": True, **other})
        assert refusal(newcomer) == (409, "uniqueness")
    expect(scim.patch(f"{USERS}/{ann}", {"op": "replace", "value": {"active": True}}), 200)
    renumber = {"op": "replace", "path": "externalId", "value": "second"}
    assert refusal(scim.patch(f"{USERS}/{ann}", renumber)) == (409, "uniqueness"), "nor in two steps"
    assert "fixedExternalId" not in scim.get(f"{USERS}/{ann}")
    expect(scim.patch(f"{USERS}/{ann}", renumber, LEAVE), 200)
    assert states(cluster)["ann"] == "disabled", "another id keeps no leaver in"
    assert scim.patch(f"{USERS}/{ann}", {"op": "replace", "value": {"active": True}}).status == 409
    cluster.admin("admin", "user", "hand-over", "ann", "--to", "bob", "--yes")
    expect(scim.send("PUT", f"{USERS}/{ann}", {"userName": "ann", "active": True, "externalId": "first"}), 200)
    assert states(cluster)["ann"] == "disabled"


@pytest.mark.slow
def test_a_providers_group_neither_makes_nor_appoints_an_administrator(cluster, scim):
    browser, ann = take_over(cluster, scim, "ann")
    scim.add_group("staff", ann)
    cluster.admin("group", "create", "it")
    cluster.admin("group", "add", "cloudsync-administrators", "group/it")
    for group in ("cloudsync-administrators", "it"):
        cluster.admin("group", "add", group, "group/staff", "--manager")
        assert browser.post(f"/groups/{group}", {"add": ["ann"]}).status == 403
    assert browser.query("/session")["is_admin"] is False


@pytest.fixture
def single_sign_on(cluster, sandbox, work):
    """SCIM, and a function that signs in and returns the login, or None."""
    provider = Provider(sandbox)
    settings = f'[sign_in]\nissuer = "{provider.issuer}"\nclient_id = "cloudsync"\nlogin_claim = "upn"\n'
    cluster.up("--no-search", "--sign-in", write(work / "sign-in.toml", settings))
    scim, address = Scim(cluster), cluster.create_account("local").cluster

    def login_of(subject, name):
        provider.claims = {"sub": subject, "upn": name}
        login = cluster.acting_as(subject).spawn("login", "--sso", "--cluster", address)
        url = eventually(lambda: re.search(r"(http://\S*/authorize\S*)\s", login.output))[1]
        sandbox.run("curl", "--silent", "--location", url)
        return None if login.wait() else re.search(r"user/(\S+)", cluster.acting_as(subject)("whoami").text)[1]

    return scim, login_of


@pytest.mark.slow
def test_a_deleted_user_who_returns_has_their_account_after_their_own_sign_in(cluster, single_sign_on):
    scim, login_of = single_sign_on
    fay = scim.add_user("fay", externalId="7")
    group = scim.add_group("Board", fay)
    assert login_of("1", "fay") == "fay"
    expect(scim.send("DELETE", f"{USERS}/{fay}"), 204)
    assert scim.add_user("fay", externalId="7") == fay
    assert (scim.members(group), members(cluster, "board")) == ([], []), "her groups ended with the deletion"
    for is_active in (False, True):
        expect(scim.patch(f"{USERS}/{fay}", {"op": "replace", "value": {"active": is_active}}), 200)
        assert cluster.acting_as("1").refusal("ls", "/"), "the id alone wakes no device"
    assert login_of("2", "fay") is None
    assert "single sign-on" in cluster.admin.refusal("admin", "user", "enable", "fay")
    assert login_of("1", "fay") == "fay"

    expect(scim.send("DELETE", f"{USERS}/{fay}"), 204)
    cluster.admin("admin", "user", "disable", "fay")
    assert scim.add_user("fay", externalId="7") != fay, "an administrator has closed it"
    assert (login_of("1", "fay"), states(cluster)["fay"]) == (None, "disabled")


@pytest.mark.slow
def test_an_external_id_that_is_a_name_identifies_nobody(single_sign_on):
    scim, login_of = single_sign_on
    first = scim.add_user("gus@example.test", externalId="Gus", emails=[])
    assert login_of("1", "gus@example.test") == "gus@example.test"
    expect(scim.send("DELETE", f"{USERS}/{first}"), 204)
    scim.add_user("gus@example.test", externalId="Gus", emails=[])
    scim.add_user("gus@elsewhere.test", externalId="Gus", emails=[])
    assert login_of("2", "gus@example.test") == "gus@example.test-2"


@pytest.mark.slow
def test_two_users_cannot_have_one_external_id(cluster, scim):
    ann, bob = scim.add_user("ann", externalId="1"), scim.add_user("bob", externalId="2")
    assert refusal(scim.send("POST", "/Users", {"userName": "cy", "externalId": "1"})) == (409, "uniqueness")
    renumber = {"op": "replace", "path": "externalId", "value": "1"}
    assert refusal(scim.patch(f"{USERS}/{bob}", renumber)) == (409, "uniqueness")
    expect(scim.patch(f"{USERS}/{bob}", renumber, LEAVE), 200)
    assert states(cluster)["bob"] == "disabled", "that keeps no leaver in"
    expect(scim.send("DELETE", f"{USERS}/{ann}"), 204)
    assert scim.add_user("ann", externalId="1") != ann, "no subject could tell whether it is her"


@pytest.mark.slow
def test_an_administrator_enables_a_leaver_only_once_scim_is_given_up(cluster, scim):
    browser, ann = take_over(cluster, scim, "ann")
    expect(scim.patch(f"{USERS}/{ann}", LEAVE), 200)
    assert "enable them there" in cluster.admin.refusal("admin", "user", "enable", "ann")
    assert browser.get("/").status == 401
    cluster.admin("admin", "user", "delete", "ann", "--yes")
    assert "admin user disable ann" in cluster.admin.refusal("admin", "user", "enable", "ann")
    cluster.admin("admin", "user", "disable", "ann")
    assert states(cluster)["ann"] == "disabled", "a deletion can still be undone"
    cluster.admin("group", "remove", "cloudsync-provisioners", "cloudsync-scim-1")
    cluster.admin("admin", "user", "enable", "ann")
    expect(browser.open_session("ann", PASSWORD), 200)
    assert refusal(Scim(cluster).send("GET", f"{USERS}/{ann}")) == (404, None), "she has left the directory"


@pytest.mark.slow
def test_a_user_signs_in_through_the_provider(single_sign_on):
    scim, login_of = single_sign_on
    first = scim.add_user("Ann@example.test", emails=[])
    assert login_of("1", "ann@example.test") == "ann@example.test"
    expect(scim.send("DELETE", f"{USERS}/{first}"), 204)
    scim.add_user("Ann@example.test", emails=[])
    assert (login_of("1", "ann@example.test"), login_of("2", "ann@example.test")) == (None, "ann@example.test-2")


@pytest.mark.slow
def test_members_change_as_entra_and_okta_ask(cluster, scim):
    ann, bob, cy = (scim.add_user(name) for name in ("ann", "bob", "cy"))
    group = scim.add_group("Sales", ann, "user-unknown")
    for operation, want in [
        ({"op": "Add", "path": "members", "value": [{"$ref": None, "value": bob}, {"value": cy}]}, [ann, bob, cy]),
        ({"op": "Remove", "path": "members", "value": [{"$ref": None, "value": bob}]}, [ann, cy]),
        ({"op": "Remove", "path": "members", "value": []}, [ann, cy]),
        ({"op": "replace", "value": {"id": group, "displayName": "Vertrieb & Co"}}, [ann, cy]),
        ({"op": "remove", "path": f'members[value eq "{ann}"]'}, [cy]),
        ({"op": "replace", "path": "members", "value": [{"value": ann}, {"value": bob}]}, [ann, bob]),
    ]:
        expect(scim.patch(f"/Groups/{group}", operation), 204)
        assert scim.members(group) == want, operation
    expect(scim.send("PUT", f"/Groups/{group}", {"displayName": "Verkauf"}), 200)
    assert members(cluster, "sales") == ["user/ann", "user/bob"], "a rename keeps the group and its members"
    assert scim.find("/Groups", f'displayName eq "verkauf" and members[value eq "{bob}"]') == [group]
    assert "members" not in scim.get("/Groups", excludedAttributes="members")["Resources"][0]

    outer = scim.add_group("Everybody", group)
    for member in (outer, group):
        circle = scim.patch(f"/Groups/{group}", {"op": "add", "path": "members", "value": [{"value": member}]})
        assert refusal(circle) == (400, "invalidValue")
    assert (scim.members(outer), scim.members(group)) == ([group], [ann, bob]), "a circle changes nothing"

    expect(scim.send("DELETE", f"/Groups/{group}"), 204)
    assert (members(cluster, "sales"), scim.members(outer)) == ([], [])
    assert scim.add_group("Sales") != group, "a reused name is another group"


@pytest.mark.slow
def test_a_provider_reaches_only_what_it_has_made(cluster, scim):
    cluster.user("bob", "--email", "bob@elsewhere.test")
    cluster.admin("group", "create", "board")
    for token, status in [("", 401), (token_in(cluster.work / "bob.cred"), 403)]:
        assert refusal(Scim(cluster, token).send("GET", "/Groups")) == (status, None)
    assert refusal(scim.send("POST", "/Users", {"userName": "bob"})) == (409, "uniqueness")
    for path in (f"{USERS}/user-bob", "/Groups/group-board", f"{USERS}/user-cloudsync-scim-1"):
        assert {scim.send(method, path, {}).status for method in ("GET", "DELETE")} == {404}
    assert scim.get("/Users")["totalResults"] == scim.get("/Groups")["totalResults"] == 0

    ann = scim.add_user("ann")
    for name in ("board", "cloudsync-administrators"):
        assert scim.members(scim.add_group(name, ann, "user-bob")) == [ann]
        assert members(cluster, f"{name}-2") == ["user/ann"], "it takes over no group"
    assert "still comes from SCIM" in cluster.admin.refusal("admin", "user", "erase", "ann", "--yes")
    cluster.admin("admin", "user", "disable", "ann")
    expect(scim.send("PUT", f"{USERS}/{ann}", {"userName": "ann", "active": True, "title": "Dr"}), 200)
    assert states(cluster)["ann"] == "disabled", "it does not undo what an administrator did"

    (key,) = cluster.admin.json("admin", "service", "keys", "cloudsync-scim-1")
    cluster.admin("device", "remove", key["device"], "--user", "cloudsync-scim-1")
    assert refusal(scim.send("GET", "/Users")) == (401, None)


@pytest.mark.slow
def test_odd_names_are_only_names(cluster, scim):
    names = ["o'brien", "<img src=x>", "*)(uid=*", "=1+1", 'a" or userName pr', "山田", "Ann+x@Example.test"]
    ids = [scim.add_user(name, displayName=name, emails=[], password="never kept") for name in names]
    for name, user in zip(names, ids, strict=True):
        quoted = name.replace('"', '\\"')
        assert scim.find("/Users", f'userName eq "{quoted}"') == [user]
        assert scim.get(f"/Groups/{scim.add_group(name, user)}")["displayName"] == name
        assert refusal(scim.send("POST", "/Users", {"userName": name.upper()})) == (409, "uniqueness")
    pages = [scim.get("/Users", startIndex=start, count=3) for start in (1, 4, 7)]
    assert sorted(user["id"] for page in pages for user in page["Resources"]) == sorted(ids)
    assert [page["totalResults"] for page in pages] == [7] * 3
    assert "never kept" not in str(pages)
    for bad in ({"userName": "a\nb"}, {"userName": "x" * 256}, {"userName": "a", "title": "x" * 20_000}, {}):
        assert refusal(scim.send("POST", "/Users", bad)) == (400, "invalidValue")

    flaw = {"op": "add", "path": 'emails[type eq "work"].value', "value": "no address"}
    assert refusal(scim.patch(f"{USERS}/{ids[0]}", flaw, LEAVE)) == (400, "invalidValue")
    assert states(cluster)["obrien"] == "disabled", "a flaw in the same request keeps no leaver in"
    assert scim.get(f"{USERS}/{ids[0]}")["active"] is False


@pytest.mark.slow
def test_requests_at_once_neither_duplicate_a_user_nor_bring_one_back(cluster, scim):
    with ThreadPoolExecutor(8) as pool:
        created = pool.map(lambda _: scim.send("POST", "/Users", {"userName": "ann", "active": True}).status, range(8))
        assert sorted(created) == [201] + [409] * 7
        titles = [{"op": "replace", "path": "title", "value": str(number)} for number in range(7)]
        assert set(pool.map(lambda change: scim.patch(f"{USERS}/user-ann", change).status, [LEAVE, *titles])) == {200}
    assert states(cluster)["ann"] == "disabled"


@pytest.mark.slow
def test_requests_at_once_give_an_external_id_to_one_user(scim):
    users = [{"userName": f"person{number}", "externalId": "x"} for number in range(8)]
    others = [scim.add_user(f"other{number}") for number in range(8)]
    renumber = {"op": "replace", "path": "externalId", "value": "y"}
    with ThreadPoolExecutor(8) as pool:
        created = pool.map(lambda user: scim.send("POST", USERS, user).status, users)
        assert sorted(created) == [201] + [409] * 7
        changed = pool.map(lambda user: scim.patch(f"{USERS}/{user}", renumber).status, others)
        assert sorted(changed) == [200] + [409] * 7


@pytest.mark.slow
def test_a_deleted_group_returns_by_its_external_id(cluster, scim):
    (_, ann), bob = take_over(cluster, scim, "ann"), scim.add_user("bob")
    ops = scim.add_group("Ops", ann, bob, externalId="7")
    staff = scim.add_group("Staff", ops)
    cluster.admin("admin", "team", "create", "Plans", "--editor", "group/ops")
    browser = Browser(cluster.web)
    expect(browser.open_session("ann", PASSWORD), 200)
    eventually(lambda: browser.put("/Plans/note", b"ours").status == 200)
    expect(scim.send("DELETE", f"/Groups/{ops}"), 204)
    eventually(lambda: browser.get("/Plans/note").status != 200)

    assert scim.add_group("Ops", externalId="8") != ops
    assert refusal(scim.send("POST", "/Groups", {"displayName": "Ops", "externalId": "7"})) == (409, "uniqueness")
    assert scim.add_group("Operations", ann, externalId="7") == ops
    assert (scim.members(ops), scim.members(staff)) == ([ann], []), "its memberships ended with the deletion"
    eventually(lambda: browser.get("/Plans/note").body == b"ours")


@pytest.mark.slow
def test_a_group_does_not_return_by_a_name_or_a_shared_external_id(scim):
    twin = scim.add_group("Twin", externalId="7")
    for attributes in ({}, {"externalId": "Big Board"}, {"externalId": "big-board"}, {"externalId": "7"}):
        made = []
        for _ in range(2):
            made.append(scim.add_group("Big Board", **attributes))
            expect(scim.send("DELETE", f"/Groups/{made[-1]}"), 204)
        assert len({twin, *made}) == 3, attributes


@pytest.mark.slow
def test_a_mass_removal_suspends_everybody_and_can_be_undone(cluster, scim):
    _, ann = take_over(cluster, scim, "ann")
    employee = Employee.start(cluster, "ann", PASSWORD)
    users = [*(scim.add_user(f"person{number}") for number in range(20)), ann]
    assert [scim.patch(f"{USERS}/{user}", LEAVE).status for user in users] == [200] * 21
    cookie = employee.web.cookie
    assert employee.open_ways() == ()
    for command in (["admin", "directory", "status"], ["doctor"]):
        told = cluster.admin.attempt(*command)
        assert told.code != 0
        assert "has suspended 21 accounts" in told

    expect(scim.patch(f"{USERS}/{ann}", {"op": "replace", "value": {"active": True}}), 200)
    # A browser that was refused has been told to forget it.
    employee.web.cookie = cookie
    expect(employee.web.get("/box/report.txt"), 200)
    eventually(lambda: employee.open_ways() == Employee.WAYS)
    assert (employee.device.folder / "report.txt").read_text() == "figures"
    cluster.admin("admin", "directory", "allow-removals")
    assert cluster.admin("admin", "directory", "status"), "the alarm has ended"


@pytest.mark.slow
@pytest.mark.environment("scim")
def test_the_public_tester_passes(cluster, scim):
    tester = cluster.sandbox.program(environments.program("scim", "scim2"), "--url", scim.url)
    result = tester.with_env(SCIM_CLI_HEADERS=f"Authorization: Bearer {scim.token}").attempt("test")
    verdicts = result.text.replace("\n  ", ": ").splitlines()[1:]
    print(len(verdicts), "checks")
    assert [verdict for verdict in verdicts if not verdict.startswith("SUCCESS")] == []
    assert result, result
    assert len(verdicts) > 100
