"""A gift or a hand-over takes everything along, the past too (I-DRIVE, I-HOLD, I-ERASE)."""

import io
import time
import zipfile

import pytest

from harness import eventually
from harness.s3 import announced_gateway, new_bucket, refusal
from harness.twins import Person, link, share
from harness.web_api import Browser, expect
from test_organisation import act, administrator

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def boss(module_cluster):
    module_cluster.up("--no-search")
    return administrator(module_cluster)


@pytest.fixture
def admin(module_cluster, boss):
    return module_cluster.admin.with_options("admin")


def put(person, path, text):
    person.cli("put", "-", path, stdin=text)


def moment():
    """A time that no change shares, in milliseconds."""
    start = time.time_ns() // 1_000_000
    eventually(lambda: time.time_ns() // 1_000_000 > start + 2)
    return start + 1


def status(person, prefix):
    return Browser(person.web.url).request("GET", f"{prefix}/entries?path=/").status


def test_erasing_the_giver_destroys_nothing_in_a_gift(module_cluster, admin):
    ann, bob = (Person.join(module_cluster, login) for login in ("ann", "bob"))
    for path in ("/P/photos", "/P/old", "/own/plans"):
        ann.web.mkdir(path)
    put(ann, "/P/old/draft", "draft")
    public, _ = link(ann, "/P/photos"), link(ann, "/P/old")
    link(ann, "/own/plans")
    folder = f"id:{share(ann, '/P', 'bob')}"
    ann.cli("rm", "-r", "/P/old")
    ann.cli("--namespace", folder, "access", "give", "bob", "--yes")
    bob.cli("shared", "add", folder, "/P")
    put(bob, "/P/photos/new", "new")
    assert status(ann, public) != 200
    assert [each["name"] for each in ann.cli.json("access", "reach")] == ["~ann", ""], "her home and /own/plans"

    preview = admin.refusal("user", "erase", "ann")
    assert ("~ann/own/plans" in preview, "photos" in preview) == (True, False)
    admin("user", "erase", "ann", "--yes")
    bob.cli("restore", "/P/old")
    assert [bob.cli("cat", path).text for path in ("/P/photos/new", "/P/old/draft")] == ["new", "draft"]


def test_a_successor_undoes_the_leavers_last_days(module_cluster, boss, admin):
    cy, dee = (Person.join(module_cluster, login) for login in ("cy", "dee"))
    admin("team", "create", "Staff", "--editor", "cy")
    for path in ("/spoiled", "/deleted", "/junk"):
        put(cy, path, "good")
    cy.cli("rm", "/junk")
    assert "Staff" in cy.web.names("/")
    then = moment()
    put(cy, "/spoiled", "bad")
    cy.cli("rm", "/deleted")
    assert "Files of cy" not in admin("user", "show", "cy")
    admin("user", "hand-over", "cy", "--to", "dee", "--yes")
    assert "Files of cy" in admin("user", "show", "cy")
    assert "handed over" in expect(act(boss, "cy", "rewind", time=then), 400).text

    assert dee.web.names("/Files of cy") == ["spoiled"]
    dee.cli("rewind", "/", "--to", then, "--everyone", "--yes")
    assert dee.web.names("/Files of cy") == ["deleted", "spoiled"], "it stays, and her team does not come"
    assert dee.cli("cat", "/Files of cy/spoiled").text == "good"
    assert [dee.cli.json("du", path)["files"] for path in ("/", "/Files of cy")] == [2, 2]
    assert "/Files of cy/junk" in [row["path"] for row in dee.trash()]
    dee.cli("trash", "empty", "--yes")
    assert dee.trash() == []

    admin("user", "enable", "cy")
    listing = module_cluster.sign_in("cy")("ls", "/")
    assert ("Staff" in listing, "spoiled" in listing) == (True, False)


def test_an_owner_who_deletes_what_was_handed_over_ends_its_links_and_members(module_cluster, admin):
    eve, fay, gus = (Person.join(module_cluster, login) for login in ("eve", "fay", "gus"))
    eve.web.mkdir("/job")
    put(eve, "/job/plan", "plan")
    job = share(eve, "/job", "gus", "manager")
    gus.cli("shared", "add", f"id:{job}", "/job")
    public = link(gus, "/job")
    admin("user", "hand-over", "eve", "--to", "fay", "--yes")
    assert fay.web.names("/") == ["Files of eve"]
    assert len(fay.cli.json("link", "list")) == 1

    assert "use -r" in fay.cli.refusal("rm", "/Files of eve")
    fay.cli("rm", "-r", "/Files of eve")
    assert "deleted" in gus.cli.refusal("cat", "/job/plan")
    assert status(gus, public) != 200
    fay.cli("restore", "/Files of eve")
    assert (gus.cli("cat", "/job/plan").text, status(gus, public)) == ("plan", 200)

    gus.cli("rm", "/job")
    assert fay.cli("cat", "/Files of eve/job/plan").text == "plan", "a member only removes it from their files"


@pytest.mark.parametrize("order", ["first", "last"])
def test_holds_and_exports_cover_what_was_handed_over(module_cluster, boss, admin, order):
    name, successor = f"leaver-{order}", f"heir-{order}"
    leaver, heir = Person.join(module_cluster, name), Person.join(module_cluster, successor)
    put(leaver, "/contract", "signed")
    s3 = announced_gateway(module_cluster, leaver.cli).client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="k", Body=b"evidence")
    steps = [("hold", "set", f"~{name}", "--reason", "case"), ("user", "hand-over", name, "--to", successor, "--yes")]
    for step in steps if order == "first" else reversed(steps):
        admin(*step)

    heir.cli("rm", f"/Files of {name}/contract")
    assert "legal hold" in heir.cli.refusal("trash", "empty", "--yes")
    s3 = announced_gateway(module_cluster, heir.cli).client()
    assert refusal(s3.delete_object, Bucket=bucket, Key="k")[1] == 403
    page = boss.web.query(f"/organisation/people/{name}")
    assert {(each["name"], each["owner"]) for each in page["handed_over"]} == {
        (f"Files of {name}", successor),
        (bucket, successor),
    }
    assert [hold["reason"] for hold in page["holds"]] == ["case"]
    expect(act(boss, name, "open_files", reason="case"), 200)
    archive = zipfile.ZipFile(io.BytesIO(expect(boss.web.request("GET", f"/export?user={name}"), 200).body))
    assert {b"signed", b"evidence"} <= {archive.read(each) for each in archive.namelist()}

    admin("hold", "lift", f"~{name}")
    heir.cli("trash", "empty", "--yes")
    s3.delete_object(Bucket=bucket, Key="k")
