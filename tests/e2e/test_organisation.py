"""Team folders, leavers, service accounts, account lists and the audit log's search."""

import io
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually
from harness.archives import archived
from harness.dav import Dav
from harness.devices import Device
from harness.s3 import Gateway, Key, new_bucket, read
from harness.scim import Scim
from harness.twins import Person, link, share
from harness.web_api import PASSWORD, Browser, expect
from test_archive_sequences import go_back

ADMINISTRATORS = "cloudsync-administrators"


@pytest.fixture(scope="module")
def boss(module_cluster):
    module_cluster.up("--no-search")
    return administrator(module_cluster)


@pytest.fixture
def admin(module_cluster, boss):
    return module_cluster.admin


def administrator(cluster):
    boss = Person.join(cluster, "boss")
    cluster.admin.attempt("group", "create", ADMINISTRATORS)
    cluster.admin("group", "add", ADMINISTRATORS, "boss")
    return boss


def act(boss, login, action, **more):
    return boss.web.post(f"/organisation/people/{login}", {"action": action, **more})


@pytest.mark.slow
@pytest.mark.parametrize("way", ["new", "taken-over"])
def test_a_team_folder_is_renamed_for_those_who_have_not_named_it(module_cluster, boss, admin, way):
    plain, crowded, own, late = (Person.join(module_cluster, f"{way}-{number}") for number in range(4))
    old, new, options = f"Old {way}", f"New {way}", [f"--editor={way}-{number}" for number in range(3)]
    if way == "taken-over":
        plain.web.mkdir(f"/{old}")
        options.append(f"--from=id:{share(plain, f'/{old}', f'{way}-2')}")
    team = admin.json("admin", "team", "create", old, *options)
    admin("admin", "team", "create", f"Other {way}")
    expect(plain.web.put(f"/{old}/plan", b"plan"), 200)
    crowded.web.mkdir(f"/{new}")
    own.cli("mv", f"/{old}", "/Mine")
    address = f"/organisation/teams/{team['login']}"
    expect(plain.web.request_json("PATCH", address, {"name": new}), 403)
    expect(boss.web.request_json("PATCH", address, {"name": f"other {way}"}), 409, "exists")
    assert all(admin.refusal("admin", "team", "rename", old, name) for name in ("", "a/b", ".cloudsync"))

    admin("admin", "team", "rename", old, new)
    admin("--namespace", f"id:{team['namespace_str']}", "access", "grant", "viewer", f"{way}-3")
    for person, name in ((plain, new), (crowded, f"{new} (2)"), (own, "Mine"), (late, new)):
        assert (person.cli("cat", f"/{name}/plan").text, old in person.web.names("/")) == ("plan", False)
    assert "already" in admin.refusal("admin", "team", "create", new)
    assert admin.json("admin", "team", "create", old)["login"] != team["login"], "the former name is free"


def test_a_team_folder_appears_for_its_members_and_outlives_them(module_cluster, boss, admin):
    ann, bob = (Person.join(module_cluster, login) for login in ("ann", "bob"))
    assert admin.json("group", "create", "Sales & Marketing")["group"] == "sales-marketing"
    admin("group", "add", "sales-marketing", "bob")
    bob.web.mkdir("/Sales")
    options = ("--manager", "ann", "--editor", "group/sales-marketing", "--quota", "1kB")
    team = admin.json("admin", "team", "create", "Sales", *options)
    expect(ann.web.put("/Sales/plan", b"plan"), 200)
    assert bob.cli("cat", "/Sales (2)/plan").text == "plan", "his own folder keeps its name"
    expect(bob.web.put("/Sales (2)/large", bytes(2000)), 507)
    assert boss.web.request("GET", f"/entries?path=/&ns={team['namespace_str']}").status == 403
    assert ann.cli.refusal("--namespace", f"id:{team['namespace_str']}", "access", "give", "ann", "--yes")

    admin("admin", "user", "erase", "ann", "--yes")
    cyd = Person.join(module_cluster, "cyd")
    admin("group", "add", "sales-marketing", "cyd")
    assert Dav.of(cyd.web)("GET", "/Sales/plan").text == "plan"
    removal = {"ns": team["namespace_str"], "changes": [{"who": "group/sales-marketing", "role": None}]}
    assert boss.web.post("/access", removal).json()["results"] == [{"ok": True}]
    assert bob.cli.refusal("cat", "/Sales (2)/plan")
    assert [each["used"] for each in admin.json("admin", "team", "list") if each["name"] == "Sales"] == [4]


def test_a_leaver_is_handed_over_in_one_step(module_cluster, boss, admin):
    dee, eli, fay = (Person.join(module_cluster, login) for login in ("dee", "eli", "fay"))
    dee.web.mkdir("/project/inner")
    for path in ("/notes", "/project/inner/plan"):
        expect(dee.web.put(path, path.encode()), 200)
    project, public = share(dee, "/project", "fay"), link(dee, "/notes")
    details = boss.web.query("/organisation/people/dee")
    assert ([each["name"] for each in details["owned"]], len(details["links"])) == (["project"], 1)
    assert "end their 1 link" in admin.refusal("admin", "user", "hand-over", "dee", "--to", "eli")
    expect(act(boss, "dee", "hand_over", to="nobody"), 404)
    assert dee.cli("ls", "/"), "a refusal disables nobody"
    for _ in range(2):
        expect(act(boss, "dee", "hand_over", to="eli"), 200)
    assert dee.cli.refusal("ls", "/")
    assert Browser(dee.web.url).request("GET", public).status == 404
    assert eli.web.names("/") == ["Files of dee"]
    assert eli.cli("cat", "/Files of dee/notes").text == "/notes"
    assert fay.cli("--namespace", f"id:{project}", "cat", "/inner/plan").text == "/project/inner/plan"
    share(eli, "/Files of dee/project", "fay", None)
    assert fay.cli.refusal("--namespace", f"id:{project}", "ls", "/")
    admin("admin", "user", "erase", "dee", "--yes")
    assert eli.web.get("/Files of dee/project/inner/plan").text == "/project/inner/plan"


@pytest.mark.slow
def test_a_successor_without_room_is_refused_before_the_leaver_is_disabled(module_cluster, boss, admin):
    leaver, heir = (Person.join(module_cluster, login) for login in ("leaver", "heir"))
    expect(leaver.web.put("/report", b"x" * 3000), 200)
    admin("admin", "user", "quota", "heir", "2999")
    command = ("admin", "user", "hand-over", "leaver", "--to", "heir", "--yes")
    assert "leaves 2999 bytes, and this needs 3000" in admin.refusal(*command)
    expect(act(boss, "leaver", "hand_over", to="heir"), 507)
    assert leaver.web.names("/") == ["report"]
    admin("admin", "user", "quota", "heir", "4000")
    admin(*command)
    assert heir.web.names("/Files of leaver") == ["report"]


@pytest.mark.slow
def test_a_copy_of_a_folder_without_room_leaves_nothing(module_cluster, admin):
    person = Person.join(module_cluster, "copier")
    person.web.mkdir("/folder")
    for name in ("a", "b"):
        expect(person.web.put(f"/folder/{name}", b"x" * 1000), 200)
    admin("admin", "user", "quota", "copier", "3500")
    assert "this needs 2000" in person.cli.refusal("cp", "-r", "/folder", "/copy")
    [result] = person.web.change({"op": "copy", "path": "/folder", "to": "/copy"})
    assert not result["ok"], result
    assert person.web.names("/") == ["folder"]


def test_creating_something_twice_opens_nothing(module_cluster, boss, admin):
    ida, jon = (Person.join(module_cluster, login) for login in ("ida", "jon"))
    assert "typo" in admin.refusal("admin", "team", "create", "Legal", "--viewer", "typo")
    admin("admin", "team", "create", "Legal", "--manager", "ida")
    assert "already" in admin.refusal("admin", "team", "create", "legal", "--viewer", "jon")
    admin("admin", "service", "create", "robot")
    assert "already" in admin.refusal("admin", "service", "create", "robot")
    expect(ida.web.put("/file", b"1"), 200)
    for role in ("editor", "viewer"):
        ida.cli("share", "/file", "jon", "--role", role)
    assert (jon.web.names("/"), [each["role"] for each in jon.web.query("/shared")["files"]]) == ([], ["viewer"])
    assert "the file /file of ida" in admin("admin", "user", "show", "jon")

    def imported(line, *options):
        return admin.json("admin", "user", "import", "-", *options, stdin=f"login,email\n{line}\n")

    (first,) = imported("Eva Möller,a@example.org")["created"]
    admin("admin", "user", "rename", first["login"], "Eva Berg")
    assert imported("Eva Möller,a@example.org", "--update")["created"] == []
    assert imported("Eva Möller,b@example.org")["created"][0]["login"] == first["login"] + "-2"
    assert "somebody else" in admin.refusal("admin", "user", "rename", "jon", "a@example.org")
    imported("later,a@example.org")
    assert Browser(ida.web.url).open_session("a@example.org", first["password"]).status == 200
    Scim(module_cluster).add_user("provided")
    admin("admin", "user", "disable", "later")
    exported = admin("admin", "user", "export").text
    assert admin.json("admin", "user", "import", "-", "--update", "--dry-run", stdin=exported)["changed"] == []


@pytest.mark.slow
def test_a_list_that_is_sent_twice_at_once_is_imported_once(boss):
    rows = "login,email\n" + "".join(f"Jürgen Müller {at},jm{at}@example.org\n" for at in range(6))

    def send(_):
        done = boss.web.request("POST", "/organisation/import?apply=true", rows.encode(), content_type="text/csv")
        return expect(done, 200).json()

    with ThreadPoolExecutor(2) as pool:
        answers = list(pool.map(send, range(2)))
    assert sorted(len(answer["created"]) for answer in answers) == [0, 6]
    assert [answer["problems"] for answer in answers] == [[], []]


def test_nobody_loses_access_when_a_folder_changes_hands(module_cluster, boss, admin):
    kim, lou, max_, ned = (Person.join(module_cluster, login) for login in ("kim", "lou", "max", "ned"))
    kim.web.mkdir("/plans/pay")
    for path in ("/plans/pay/list", "/notes"):
        expect(kim.web.put(path, b"kept"), 200)
    work, public = share(kim, "/plans", "lou"), link(kim, "/plans")
    kim.cli("share", "/plans/pay", "max", "--only")
    kim.cli("access", "grant", "viewer", "ned")
    assert "plans (id:" in admin.refusal("admin", "user", "hand-over", "kim", "--to", "lou")
    admin("admin", "team", "create", "plans", "--from", f"id:{work}")
    assert (kim.web.get("/plans/pay/list").text, Browser(kim.web.url).request("GET", public).status) == ("kept", 200)
    assert lou.cli.refusal("--namespace", f"id:{work}", "cat", "/pay/list")
    assert ned.cli("--namespace", f"id:{work}", "ls", "/")

    kim.web.mkdir("/own")
    share(kim, "/own", "ned")
    admin("admin", "user", "hand-over", "kim", "--to", "lou", "--yes")
    (files,) = (each["ns"] for each in boss.web.query("/organisation/people/lou")["owned"] if "kim" in each["name"])
    assert ned.cli("--namespace", f"id:{files}", "cat", "/notes").text == "kept"
    admin("admin", "user", "enable", "kim")
    assert kim.cli.refusal("ls", "/"), "her devices have ended for good"
    admin("admin", "user", "hand-over", "lou", "--to", "max", "--yes")
    assert (max_.web.names("/Files of kim"), "own" in max_.web.names("/")) == (["notes", "own"], False)
    assert "to max" in admin("admin", "audit", "--search", "hand-over")


def test_a_service_account_owns_its_buckets(module_cluster, boss, admin):
    admin("admin", "service", "create", "backup")
    key = admin.json("admin", "service", "key", "backup", "nightly")
    url = module_cluster.announced(r"(http://[0-9.]+:[0-9]+)")
    s3 = Gateway(url, Key(key["access_key"], key["secret_key"], key["device"])).client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="k", Body=b"1")
    assert read(s3, bucket, "k") == b"1"
    assert [each["name"] for each in boss.web.query("/organisation/people/backup")["owned"]] == [bucket]
    assert "no password" in admin.refusal("admin", "user", "reset", "backup")
    assert "no service account" in admin.refusal("admin", "service", "key", "boss", "stolen")
    (listed,) = admin.json("admin", "service", "keys", "backup")
    admin("device", "remove", listed["device"], "--user", "backup")
    with pytest.raises(s3.exceptions.ClientError):
        read(s3, bucket, "k")


def test_people_sign_in_by_name_and_address(module_cluster, boss, admin):
    text = "login;name;email\nO'Brien;=1+1 <b>;ob@example.org\n"
    (made,) = admin.json("admin", "user", "import", "-", stdin=text)["created"]

    def status(name):
        return Browser(module_cluster.web).open_session(name, made["password"]).status

    assert [status(name) for name in (made["login"], "o'brien", "OB@example.org", "other")] == [200, 200, 200, 401]
    for name in ("O'Brien", "ob@example.org"):
        login = module_cluster.acting_as("ob").with_options("login", name, "--password-stdin")
        assert login("--cluster", module_cluster.accounts["boss"].cluster, stdin=made["password"])
    assert "holds a certificate" in admin.refusal("login", "o'brien", "--password-stdin", stdin=made["password"])
    admin("admin", "user", "rename", made["login"], "Ó Briain")
    assert [status(name) for name in ("o'brien", "ó briain")] == [401, 200]
    assert "somebody else" in admin.refusal("admin", "user", "rename", made["login"], "boss")
    assert [each["name"] for each in boss.web.query("/organisation/people", q="ob@")["people"]] == ["=1+1 <b>"]


def test_an_administrator_signs_out_a_phone_and_finds_it_in_the_log(module_cluster, boss, admin):
    gus = Person.join(module_cluster, "gus")
    phone = module_cluster.sign_in("gus", "phone")
    (lost,) = (each for each in boss.web.query("/organisation/people/gus")["devices"] if each["name"] == "phone")
    expect(act(boss, "gus", "sign_out", device=lost["id"]), 200)
    assert (bool(phone.attempt("ls", "/")), bool(gus.cli.attempt("ls", "/"))) == (False, True)
    page, found = {"next": None}, []
    while page := (not found or page["next"]) and boss.web.query(
        "/audit", q="GUS", limit=2, **({"after": page["next"]} if found else {})
    ):
        found += page["lines"]
    assert sorted(line["action"] for line in found) == sorted(
        event["action"] for event in admin.json("admin", "audit", "--search", "gus")
    )
    assert (found[0]["who"], found[0]["action"]) == ("boss", "device.remove")
    for path in ("/audit", "/organisation/people", "/organisation/people/boss", "/organisation/links"):
        expect(gus.web.request("GET", path), 403)
    expect(act(gus, "boss", "open_files", reason="curious"), 403)


@pytest.mark.slow
def test_an_administrator_holds_rewinds_exports_and_erases_from_the_browser(module_cluster, boss, admin):
    hal = Person.join(module_cluster, "hal")
    hal.web.mkdir("/shared")
    share(hal, "/shared", "boss", "uploader")
    for path in ("/plan", "/shared/plan"):
        expect(hal.web.put(path, b"good"), 200)
    then = hal.web.query("/versions", path="/shared/plan")["versions"][0]["committed"]
    expect(hal.web.put("/plan", b"spoiled"), 200)
    assert expect(act(boss, "hal", "rewind", time=then), 200).json()["count"] == 1
    expect(act(boss, "hal", "rewind", time=then, apply=True), 200)
    assert eventually(lambda: hal.web.get("/plan").text == "good")
    expect(boss.web.request("GET", "/export?user=hal"), 403)
    expect(act(boss, "hal", "open_files", reason="her request"), 200)
    exported = zipfile.ZipFile(io.BytesIO(expect(boss.web.request("GET", "/export?user=hal"), 200).body))
    assert [exported.read(name) for name in exported.namelist() if name.endswith("plan") and "files/" in name] == [
        b"good"
    ] * 2
    assert "her request" in admin("admin", "audit")
    expect(act(boss, "hal", "hold", reason="case 7"), 200)
    assert "case 7" in expect(act(boss, "hal", "erase", apply=True), 409).text
    (hold,) = boss.web.query("/organisation/people/hal")["holds"]
    expect(act(boss, "hal", "lift_hold", name=hold["name"]), 200)
    expect(act(boss, "hal", "erase", apply=True), 200)
    expect(Browser(hal.web.url).open_session("hal", PASSWORD), 401)


@pytest.mark.slow
def test_a_complete_list_disables_and_pauses_at_a_mass_removal(cluster):
    cluster.up("--no-search")
    cluster.create_account("local")
    rows = [f"p{number},Person {number}" for number in range(30)]

    def run(rows, *options):
        command = cluster.admin.with_options("-o", "json", "admin", "user", "import", "-", *options)
        return command.attempt(stdin="\n".join(["login,name", *rows]))

    assert len(run(rows).json()["created"]) == 30
    assert run(["p0,Renamed", *rows[2:]], "--complete", "--dry-run").json()["disabled"] == ["p1"]
    done = run(["p0,Renamed", *rows[2:]], "--complete").json()
    assert (done["changed"], done["disabled"]) == (["p0"], ["p1"])
    assert "mass removal" in run(rows[:3], "--complete")
    assert run(rows, "--update").json()["changed"] == ["p0", "p1"]
    cluster.admin("admin", "directory", "allow-removals")
    assert len(run(rows[:3], "--complete").json()["disabled"]) == 27
    assert cluster.admin.json("admin", "user", "show", "local")["state"] == "active"


@pytest.mark.slow
def test_a_shared_folder_becomes_a_teams_while_it_is_synced(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    ann("mkdir", "/project")
    ann("put", "-", "/project/plan", stdin="plan")
    folder = f"id:{ann.json('share', '/project', 'bob', '--role', 'editor')['namespace_str']}"
    bob("shared", "add", folder, "/ours")
    laptops = [Device(ann, "a"), Device(bob, "b")]
    for laptop in laptops:
        laptop.sync("--once", laptop.folder, "/")
    cluster.admin("admin", "team", "create", "project", "--from", folder)
    (laptops[0].folder / "project/plan").write_text("newer")
    for laptop in laptops:
        laptop.sync("--once", laptop.folder, "/")
    cluster.admin("admin", "user", "erase", "ann", "--yes")
    assert [path.name for path in laptops[1].folder.glob("[!.]*")] == ["ours"]
    assert ((laptops[1].folder / "ours/plan").read_text(), bob("cat", "/ours/plan").text) == ("newer", "newer")


@pytest.mark.slow
def test_a_restore_keeps_rules_and_leavers(cluster):
    cluster.up("--no-search")
    ann, bob, admin = cluster.user("ann"), cluster.user("bob"), cluster.admin
    ann("mkdir", "/public")
    ann("link", "create", "/public", "--out", "link.cred")
    bob("put", "-", "/notes", stdin="notes")
    admin("admin", "team", "create", "Staff", "--editor", "ann")
    ann("put", "-", "/Staff/plan", stdin="plan")
    admin("admin", "archive", "set", "archive")
    second = archived(cluster)
    admin("admin", "rules", "set", "--links", "nobody", "--yes")
    admin("admin", "user", "hand-over", "bob", "--to", "ann", "--yes")
    go_back(cluster, second)
    assert cluster.acting_as("link").refusal("ls", "/")
    assert bob.refusal("ls", "/")
    admin("admin", "user", "hand-over", "bob", "--to", "ann", "--yes")
    assert [ann("cat", path).text for path in ("/Staff/plan", "/Files of bob/notes")] == ["plan", "notes"]
