"""A team folder's alarms, its life, and its editors' links (I-READERS, I-HOLD)."""

import os

import pytest

from harness import eventually
from harness.devices import Device
from harness.ransomware import contents, write_documents
from harness.s3 import announced_gateway, read, refusal
from harness.twins import Person, link, share
from harness.web_api import Browser, expect
from test_organisation import administrator

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def boss(module_cluster):
    module_cluster.up("--no-search")
    return administrator(module_cluster)


@pytest.fixture
def admin(module_cluster, boss):
    return module_cluster.admin.with_options("admin")


def join(cluster, *logins):
    return [Person.join(cluster, login) for login in logins]


def put(person, path, text):
    person.cli("put", "-", path, stdin=text)


def alarms(program):
    return program.attempt("-o", "json", "alarm", "list").json()


def listed(admin, name):
    return next((team for team in admin.json("team", "list") if team["name"] == name), None)


def visit(person, prefix, path="/"):
    return Browser(person.web.url).request("GET", f"{prefix}/content?path={path}")


def scramble(folder):
    for path in sorted(folder.glob("*/*.txt")):
        path.write_bytes(os.urandom(4096))


def test_an_alarm_reaches_a_team_and_one_command_undoes_all_that_the_device_did(cluster):
    cluster.up("--no-search")
    ann, bob, cy = join(cluster, "ann", "bob", "cy")
    cluster.admin("admin", "team", "create", "Jobs", "--manager", "ann", "--editor", "bob", "--viewer", "cy")
    laptop, desk = Device.join(cluster, "bob", "laptop"), Device.join(cluster, "cy", "desk")
    laptop.sync("--once", laptop.folder, "/")
    write_documents(laptop.folder / "Jobs", 70)
    write_documents(laptop.folder / "own", 5)
    for device in (laptop, desk):
        device.sync("--once", device.folder, "/")
    before, intact = contents(laptop.folder), contents(desk.folder)

    scramble(laptop.folder / "Jobs")
    laptop.try_sync("--once", laptop.folder, "/")
    (alarm,) = eventually(lambda: alarms(ann.cli))
    assert (alarm["folder"], alarm["by"]) == ("Jobs", "user/bob")
    assert [len(person.web.query("/alarms")["alarms"]) for person in (ann, bob, cy)] == [1, 1, 0]
    assert [(each["rewind"], each["example"]) for each in alarms(cy.cli)] == [(None, "")]
    assert len(alarms(cluster.admin)) == 1
    assert "in Jobs" in cluster.admin.attempt("doctor")
    assert all("manager" in person.cli.refusal("alarm", "dismiss", alarm["device"]) for person in (bob, cy))
    desk.try_sync("--once", desk.folder, "/")
    assert contents(desk.folder) == intact, "a member's device holds the changes back"

    scramble(laptop.folder / "own")
    laptop.try_sync("--once", laptop.folder, "/")
    bob.cli(*alarms(bob.cli)[-1]["rewind"].split()[1:])
    assert all(bob.cli("cat", f"/{path}").stdout == data for path, data in before.items())
    expect(ann.web.request("DELETE", f"/alarms/{alarm['device']}"), 204)
    desk.sync("--once", desk.folder, "/")
    assert (contents(desk.folder), alarms(cy.cli)) == (intact, [])


def test_a_team_folder_is_archived_deleted_and_restored(module_cluster, admin):
    dee, eli, fay = join(module_cluster, "dee", "eli", "fay")
    team = admin.json("team", "create", "Plans", "--manager", "dee", "--editor", "eli")
    dee.web.mkdir("/Plans/inner")
    put(dee, "/Plans/inner/roof", "tiles")
    inner, public = share(dee, "/Plans/inner", "fay", "viewer"), link(dee, "/Plans/inner/roof")
    eli.cli("mv", "/Plans", "/Mine")
    assert (listed(admin, "Plans")["used"], listed(admin, "Plans")["has_manager"]) == (5, True)

    admin("team", "archive", "Plans")
    for command in (("mkdir", "/Plans/new"), ("rm", "/Plans/inner/roof"), ("mv", "/Plans/inner/roof", "/Plans")):
        assert "archived" in dee.cli.refusal(*command)
    assert (eli.cli("cat", "/Mine/inner/roof").text, visit(dee, public).text) == ("tiles", "tiles")

    assert "--yes" in admin.refusal("team", "delete", "Plans")
    admin("team", "delete", "Plans", "--yes")
    assert [dee.web.names("/"), eli.web.names("/"), listed(admin, "Plans")["state"]] == [[], [], "deleted"]
    assert visit(dee, public).status == 404
    assert all(person.cli.refusal("--namespace", f"id:{inner}", "cat", "/roof") for person in (dee, fay))

    admin("team", "restore", "Plans")
    put(eli, "/Mine/wall", "bricks")
    assert (visit(dee, public).text, fay.cli("--namespace", f"id:{inner}", "cat", "/roof").text) == ("tiles", "tiles")
    admin("team", "set", "Plans", "--remove", "dee", "--viewer", "fay", "--quota", "1MB")
    assert (fay.cli("cat", "/Plans/wall").text, dee.web.names("/")) == ("bricks", [])
    assert "no manager" in admin("team", "list")
    for command, *more in (("delete", "--yes"), ("disable",), ("erase", "--yes")):
        assert "admin team" in admin.refusal("user", command, team["login"], *more)
    admin("user", "quota", team["login"], "2000")
    assert admin.json("user", "show", team["login"])["quota"] == 2000


def test_a_deleted_team_folder_is_purged_while_an_archived_one_keeps_everything(cluster):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_META__EXPIRY_DAY=1)
    cluster.up("--no-search")
    admin = cluster.admin.with_options("admin")
    ann = cluster.user("ann")
    kept = admin.json("team", "create", "Kept", "--manager", "ann")["namespace_str"]
    admin("team", "set", "Kept", "--bucket", "kept")
    for name in ("file", "trashed"):
        ann("put", "-", f"/Kept/{name}", stdin=name)
    rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 25}}
    s3 = announced_gateway(cluster, ann).client()
    s3.put_bucket_lifecycle_configuration(Bucket="kept", LifecycleConfiguration={"Rules": [rule]})
    ann("rm", "/Kept/trashed")
    admin("team", "archive", "Kept")
    first = admin.json("team", "create", "Old")
    admin("team", "set", "Old", "--bucket", "old")
    admin("team", "delete", "Old", "--yes")
    eventually(lambda: listed(admin, "Old") is None, seconds=120)
    assert ann("cat", "/Kept/file").text == "file", "in these thirty days, nothing has expired in an archived one"
    assert "trashed" in ann("--namespace", f"id:{kept}", "trash", "list")
    assert admin.json("team", "create", "Old")["namespace"] != first["namespace"]
    admin("team", "set", "Old", "--bucket", "old")


def test_s3_reaches_a_team_folder(module_cluster, admin):
    gus, hal, ida = join(module_cluster, "gus", "hal", "ida")
    admin("team", "create", "Media", "--manager", "gus", "--editor", "hal")
    admin("team", "set", "Media", "--bucket", "media")
    manager, editor, other = (announced_gateway(module_cluster, person.cli).client() for person in (gus, hal, ida))
    editor.put_object(Bucket="media", Key="clip", Body=b"clip")
    assert (gus.cli("cat", "/Media/clip").text, refusal(read, other, "media", "clip")[1]) == ("clip", 403)
    assert refusal(editor.put_object_acl, Bucket="media", Key="clip", ACL="public-read")[1] == 403
    manager.put_object_acl(Bucket="media", Key="clip", ACL="public-read")
    assert read(other, "media", "clip") == b"clip"
    assert refusal(other.create_bucket, Bucket="media")[1] == 409
    assert "keeps its name" in admin.refusal("team", "set", "Media", "--bucket", "films")
    admin("team", "delete", "Media", "--yes")
    gateway = announced_gateway(module_cluster, ida.cli)
    assert eventually(lambda: gateway.fetch("/media/clip").status == 404), "nothing of it is public any more"


def test_an_editors_link_pauses_when_they_leave_and_a_manager_adopts_it(module_cluster, admin):
    jon, kim, lou = join(module_cluster, "jon", "kim", "lou")
    admin("team", "create", "Offers", "--manager", "jon", "--editor", "kim", "--viewer", "lou")
    kim.web.mkdir("/Offers/acme")
    put(kim, "/Offers/acme/offer", "offer")
    file, folder = link(kim, "/Offers/acme/offer"), link(kim, "/Offers/acme")
    assert [visit(kim, file).text, visit(kim, folder, "/offer").text] == ["offer", "offer"]
    assert kim.cli.refusal("link", "create", "/Offers/acme", "--role", "editor")
    assert kim.cli.refusal("share", "/Offers/acme/offer", "jon")
    assert lou.cli.refusal("link", "create", "/Offers/acme/offer")
    ids = [each["link_str"] for each in kim.cli.json("link", "list")]
    expect(kim.web.request_json("PATCH", f"/links/{ids[1]}", {"role": "editor"}), 403)
    assert jon.cli.refusal("link", "adopt", ids[0]), "its maker is still there"

    admin("team", "set", "Offers", "--remove", "kim")
    assert visit(kim, file).status == 404
    assert [item["kind"] for item in jon.web.query("/inbox")["items"]].count("link_paused") == 2
    assert all(person.cli.refusal("link", "adopt", ids[0]) for person in (kim, lou))
    jon.cli("link", "adopt", ids[0])
    admin("user", "erase", "kim", "--yes")
    assert (visit(jon, file).text, visit(jon, folder, "/offer").status) == ("offer", 404)
    assert [each["by"] for each in jon.cli.json("link", "list")] == ["jon"]

    admin("team", "set", "Offers", "--editor", "lou")
    own = link(lou, "/Offers/acme/offer")
    assert lou.cli.refusal("link", "editors", "/Offers", "forbidden")
    jon.cli("link", "editors", "/Offers", "forbidden")
    assert (visit(lou, own).status, visit(jon, file).status) == (404, 200)
    assert lou.cli.refusal("link", "create", "/Offers/acme/offer")


@pytest.mark.parametrize("keeps", [False, True])
def test_a_hand_over_passes_links_on_or_leaves_them_to_the_managers(module_cluster, admin, keeps):
    names = [f"{role}-{keeps}".lower() for role in ("leaver", "heir", "chief")]
    (leaver, _, chief), team = join(module_cluster, *names), f"Crew {keeps}"
    admin("team", "create", team, "--editor", names[0], "--manager", names[2])
    for path in ("/own", f"/{team}/ours"):
        put(leaver, path, "text")
    own, ours = link(leaver, "/own"), link(leaver, f"/{team}/ours")
    admin("user", "hand-over", names[0], "--to", names[1], "--yes", *["--keep-links"] * keeps)
    assert [visit(chief, own).status == 200, visit(chief, ours).status == 200] == [keeps, False]
    (waiting,) = chief.web.query("/links")["links"]
    expect(chief.web.request_json("PATCH", f"/links/{waiting['id']}", {"adopt": True}), 200)
    assert visit(chief, ours).text == "text"
