"""OpenLDAP and Samba's Active Directory feed people and groups, and check their passwords (I-ROSTER)."""

import csv
import io

import pytest

from harness import eventually
from harness.directories import (
    BASE,
    PASSWORD,
    ActiveDirectory,
    Employee,
    OpenLdap,
    applied,
    ldif,
    members,
    read_now,
    signed_in,
    states,
)
from harness.ldap_stand_in import LdapStandIn
from harness.trees import write
from harness.twins import Person, share
from harness.web_api import Browser, expect

pytestmark = pytest.mark.slow

UNCHANGED = "0 created, 0 changed, 0 disabled, 0 groups changed"


@pytest.fixture
def slapd(sandbox):
    directory = OpenLdap(sandbox)
    directory.start()
    return directory


@pytest.fixture
def samba(private_network, sandbox):
    return ActiveDirectory(sandbox)


@pytest.fixture(params=["slapd", pytest.param("samba", marks=[pytest.mark.release, pytest.mark.root])])
def directory(request):
    return request.getfixturevalue(request.param)


def shared_with(cluster, group):
    """Shares a folder with a group. Returns what tells whether somebody can read it."""
    owner = Person.join(cluster, f"owner-of-{group}")
    owner.web.mkdir("/plans")
    namespace = share(owner, "/plans", f"group/{group}")
    return lambda browser: browser.request("GET", f"/entries?ns={namespace}&path=/").status == 200


def test_a_person_joins_is_renamed_moves_and_leaves(directory, cluster):
    directory.add_people("bob")
    directory.add_group("Sales Team", "bob")
    directory.add_group("Support", "bob")
    directory.feed(cluster, "--no-search")
    applied(cluster)
    sees_sales, sees_support = shared_with(cluster, "sales-team"), shared_with(cluster, "support")

    directory.add_people("ann", displayName="Ann Lee")
    directory.add_member("Sales Team", "ann")
    assert applied(cluster)["summary"].startswith("1 created, 0 changed, 0 disabled")
    ann = Employee.start(cluster, "ann")
    assert (ann.open_ways(), sees_sales(ann.web), sees_support(ann.web)) == (Employee.WAYS, True, False)
    assert signed_in(cluster, "ann@example.test").query("/session")["name"] == "Ann Lee"
    for wrong in ("", " ", "wrong horse"):
        expect(Browser(cluster.web).open_session("ann", wrong), 401, "wrong_password")

    directory.rename("ann", "o'brien")
    directory.move("o'brien", "abroad")
    eventually(lambda: directory.places["o'brien"] in directory.members("Sales Team"))
    directory.move("Sales Team", new_name="Vertrieb, Süd")
    assert applied(cluster)["problems"] == []
    assert signed_in(cluster, "O'Brien").get("/box/report.txt").body == b"figures"
    assert (ann.open_ways(), sees_sales(ann.web)) == (Employee.WAYS, True), "new names and places cost nothing"
    assert "Vertrieb, Süd" in [group["label"] for group in cluster.admin.json("group", "list")]

    directory.remove_member("Vertrieb, Süd", "o'brien")
    directory.add_member("Support", "o'brien")
    applied(cluster)
    assert (sees_sales(ann.web), sees_support(ann.web)) == (False, True)

    directory.disable("o'brien")
    expect(Browser(cluster.web).open_session("o'brien", PASSWORD), 401, "wrong_password")
    assert applied(cluster)["summary"].startswith("0 created, 0 changed, 1 disabled")
    assert (ann.open_ways(), states(cluster)["ann"]) == ((), "disabled")
    assert applied(cluster)["summary"] == UNCHANGED


def test_a_reused_name_inherits_nothing(directory, cluster):
    directory.add_people("ann", "bob")
    directory.add_group("Board", "ann")
    directory.feed(cluster, "--no-search")
    applied(cluster)
    sees_board, first = shared_with(cluster, "board"), signed_in(cluster, "ann")
    expect(first.put("/diary", b"private"), 200)

    directory.delete("ann", "Board")
    directory.add_people("ann")
    directory.add_group("Board", "ann")
    expect(Browser(cluster.web).open_session("ann", PASSWORD), 401, "wrong_password")
    applied(cluster)
    assert first.get("/diary").status == 401
    for name in ("ann", "ann@example.test"):
        second = signed_in(cluster, name)
        assert (second.query("/session")["login"], second.names("/"), sees_board(second)) == ("ann-2", [], False)
    assert "enable them there" in cluster.admin.refusal("admin", "user", "enable", "ann")
    assert first.get("/diary").status == 401
    assert "diary" in cluster.admin("--namespace", "~ann", "ls", "/"), "the first one's files are kept"


def test_a_name_that_stands_for_two_people_is_refused(slapd, cluster):
    slapd.add_people("ann")
    slapd.feed(cluster, "--no-search")
    applied(cluster)
    owner = Person.join(cluster, "owner")
    owner.web.mkdir("/plans")
    slapd.rename("ann", "anna")
    slapd.add_people("ann", mail="newcomer@example.test")
    assert applied(cluster)["problems"] == []
    former, newcomer = signed_in(cluster, "anna"), signed_in(cluster, "ann")

    for command in ("share", "unshare"):
        assert "the second as ann-2" in owner.cli.refusal(command, "/plans", "ann")
    namespace = share(owner, "/plans", "anna")
    listing = f"/entries?ns={namespace}&path=/"
    assert [each.request("GET", listing).status for each in (former, newcomer)] == [200, 403]
    share(owner, "/plans", "ann", None)
    assert former.request("GET", listing).status == 403, "the list of members goes by login"
    again = owner.web.post("/access", {"ns": namespace, "changes": [{"who": "ann", "role": "viewer"}]})
    assert not again.json()["results"][0]["ok"]
    assert [each["login"] for each in owner.web.query("/people", q="anna")["people"]] == ["ann"]

    for kind in ("user", "service"):
        for name in ("anna", "newcomer@example.test"):
            assert "somebody else signs in" in cluster.admin.refusal("admin", kind, "create", name)


def test_nested_groups_count_and_a_circle_costs_nothing(directory, cluster):
    directory.add_people("ann", "bob")
    directory.add_group("inner", "ann")
    directory.add_group("middle", "inner")
    directory.add_group("outer", "middle", "bob")
    directory.feed(cluster, "--no-search")
    applied(cluster)
    sees_outer, ann = shared_with(cluster, "outer"), signed_in(cluster, "ann")
    assert sees_outer(ann)
    directory.add_member("inner", "outer")
    status = applied(cluster)
    (problem,) = status["problems"]
    assert problem.startswith("group inner: it is in a circle")
    assert (status["summary"], sees_outer(ann)) == (UNCHANGED, True)


def test_members_count_through_groups_that_the_filter_leaves_out(directory, cluster):
    directory.add_people("ann", "bob", "cyd")
    directory.add_group("north", "ann")
    directory.add_group("sales", "north", "bob")
    directory.add_group("files-sales", "sales")
    directory.feed(cluster, "--no-search", groups="(cn=files-*)")
    assert applied(cluster)["problems"] == []
    assert [group["name"] for group in cluster.admin.json("group", "list") if group["source"]] == ["files-sales"]
    assert members(cluster, "files-sales") == ["user/ann", "user/bob"]
    directory.remove_member("sales", "north")
    applied(cluster)
    assert members(cluster, "files-sales") == ["user/bob"]


def test_a_leaver_is_out_after_a_period_without_any_command(slapd, cluster):
    slapd.add_people("ann", "bob")
    slapd.feed(cluster, "--no-search", period=1)
    cluster.create_account("local")
    eventually(lambda: "ann" in states(cluster))
    ann = Employee.start(cluster, "ann")
    assert ann.open_ways() == Employee.WAYS
    slapd.delete("ann")
    assert eventually(lambda: ann.open_ways() == ())
    assert states(cluster)["ann"] == "disabled"


def test_the_directory_alone_decides_about_an_account_that_it_took_over(slapd, cluster):
    slapd.add_people("bob")
    slapd.feed(cluster, "--no-search")
    own = cluster.admin.json("admin", "user", "create", "ann", "--email", "ann@example.test")["password"]
    expect(Browser(cluster.web).open_session("ann", own), 200)
    slapd.add_people("ann")
    applied(cluster)
    expect(Browser(cluster.web).open_session("ann", own), 401, "wrong_password")
    assert signed_in(cluster, "ann").query("/session")["is_temporary"] is False
    assert "comes from LDAP" in cluster.admin.refusal("admin", "user", "reset", "ann")

    cluster.stop()
    cluster.up("--no-search")
    own = eventually(lambda: cluster.admin.json("admin", "user", "reset", "ann"))["password"]
    expect(Browser(cluster.web).open_session("ann", own), 200)


def test_nobody_is_erased_whom_the_directory_would_create_again(slapd, cluster):
    slapd.add_people("ann", "bob")
    slapd.feed(cluster, "--no-search")
    applied(cluster)
    erase = cluster.admin.with_options("admin", "user", "erase", "ann")
    for yes in ((), ("--yes",)):
        assert "still comes from LDAP" in erase.refusal(*yes)
    cluster.admin("admin", "user", "delete", "ann", "--yes")
    assert "still comes from LDAP" in erase.refusal("--yes")
    slapd.delete("ann")
    erase("--yes")
    assert (applied(cluster)["summary"], states(cluster)) == (UNCHANGED, {"bob": "active"})


def test_a_directory_that_is_down_changes_nothing(slapd, cluster):
    slapd.add_people("ann")
    slapd.add_group("sales", "ann")
    slapd.feed(cluster, "--no-search")
    applied(cluster)
    sees_sales, ann = shared_with(cluster, "sales"), Employee.start(cluster, "ann")
    slapd.server.stop()
    assert "cannot connect" in read_now(cluster)["failure"]
    assert (ann.open_ways(), sees_sales(ann.web)) == (Employee.WAYS, True)
    assert "cannot be checked now" in Browser(cluster.web).open_session("ann", PASSWORD).json()["detail"]
    slapd.start()
    assert applied(cluster)["summary"] == UNCHANGED


def test_only_a_complete_read_is_applied(slapd, cluster):
    names = [f"person{number}" for number in range(510)]
    slapd.add_people(*names)
    slapd.add_group("all", *names)
    slapd.feed(cluster, "--no-search")
    applied(cluster)
    before = states(cluster)
    assert len(before) == len(members(cluster, "all")) == 510, "all pages are read"

    slapd.server.stop()
    slapd.configure(total="500")
    slapd.start()
    assert "cut its answer short" in read_now(cluster)["failure"]
    slapd.server.stop()
    slapd.configure()
    elsewhere = ("objectClass", ["referral", "extensibleObject"]), ("ou", "far"), ("ref", f"{slapd.url}/o=far")
    slapd.load(ldif(f"ou=far,{BASE}", *elsewhere))
    slapd.start()
    assert "the read is not complete" in read_now(cluster)["failure"]
    assert states(cluster) == before


def test_members_come_in_ranges_and_an_answer_that_breaks_off_is_not_applied(cluster, sandbox, work):
    server = LdapStandIn(sandbox, [f"person{number}" for number in range(10)])
    cluster.up("--config", write(work / "ldap.toml", f'[ldap]\nserver = "{server.url}"\nbase = "o=x"\n'), "--no-search")
    applied(cluster)
    for fault, reason in [("connection", "connection"), ("paging", "stopped paging"), ("range", "only a part")]:
        server.fault = fault
        assert reason in read_now(cluster)["failure"]
        assert members(cluster, "all") == [f"user/{name}" for name in server.names]
        assert set(states(cluster).values()) == {"active"}


def test_a_mass_removal_suspends_and_raises_an_alarm(slapd, cluster):
    names = [f"person{number}" for number in range(10)]
    slapd.add_people(*names)
    slapd.feed(cluster, "--no-search")
    applied(cluster)
    slapd.delete(*names[:6])
    status = applied(cluster)
    assert (status["is_paused"], status["removal_count"]) == (True, 6)
    assert [states(cluster)[name] for name in names] == ["disabled"] * 6 + ["active"] * 4
    cluster.admin("admin", "directory", "allow-removals")
    assert not applied(cluster)["is_paused"]
    slapd.delete(*names[6:])
    assert "shows no people" in read_now(cluster)["failure"], "an empty directory is never believed"


def test_odd_names_are_only_names(slapd, cluster):
    names = ["<img src=x>", "*)(uid=*", "*", "=1+1", "Lee, Ann", "Jürgen", "山田", "cloudsync-administrators"]
    for number, name in enumerate(names):
        slapd.add_people(name, mail=f"{number}@example.test", userPassword=f"horse {number}")
        slapd.apply(slapd.group(name, [name]))
    slapd.add_people("flawed", mail="no address", cn="two\nlines")
    slapd.feed(cluster, "--no-search")
    assert all(problem.startswith("uid=flawed") for problem in applied(cluster)["problems"])
    assert signed_in(cluster, "flawed"), "an unfit detail keeps nobody out"
    groups = {group["label"]: group["name"] for group in cluster.admin.json("group", "list") if group["source"]}
    for number, name in enumerate(names):
        session = signed_in(cluster, name, f"horse {number}").query("/session")
        assert (session["name"], session["is_admin"]) == (name, False)
        assert members(cluster, groups[name]) == [f"user/{session['login']}"]
        expect(Browser(cluster.web).open_session(name, f"horse {number + 1}"), 401, "wrong_password")
    exported = csv.DictReader(io.StringIO(cluster.admin("admin", "user", "export").text))
    assert "'=1+1" in [row["name"] for row in exported]


@pytest.mark.release
@pytest.mark.root
def test_active_directory_has_primary_groups_and_accounts_of_its_own(samba, cluster):
    samba.add_people("ann")
    samba.add_people("former", accountExpires="132000000000000000")
    samba.feed(cluster, "--no-search")
    assert applied(cluster)["problems"] == []
    assert states(cluster) == {"ann": "active"}, "neither its own nor expired accounts are made"
    assert members(cluster, "domain-users") == ["user/ann"], "the directory lists nobody in a primary group"

    cluster.stop()
    samba.feed(cluster, "--no-search", ca_file="")
    assert "cannot connect" in read_now(cluster)["failure"], "an unknown certificate gets no password"
