"""What Nextcloud's desktop app sends by path reaches no reader that it did not know (I-READERS)."""

import shutil
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.dav import Dav, DesktopApp, NextcloudClient, allow_apps, share
from harness.twins import Person
from harness.web_api import expect

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def bob(module_cluster):
    module_cluster.up("--no-search")
    return Person.join(module_cluster, "bob")


@pytest.fixture
def ann(module_cluster, bob):
    return Person.join(module_cluster, f"ann{uuid.uuid4().hex[:8]}")


@pytest.fixture
def app(ann):
    plain = Dav.of(ann.web)
    return DesktopApp(plain.url, plain.login, plain.password, plain.as_nextcloud().root)


def receive(ann, bob, place):
    """Returns the path of Bob's folder, which has a file."""
    folder = f"/{uuid.uuid4().hex}"
    bob.web.mkdir(folder)
    expect(bob.web.put(f"{folder}/old", b"old"), 200)
    share(bob.web, folder, ann.web, "editor", place)
    return folder


def test_unsent_files_stay_out_of_folders_that_took_their_names(ann, bob):
    client = NextcloudClient(ann.cli.sandbox, Dav.of(ann.web), uuid.uuid4().hex)
    ann.web.mkdir("/team/pay")
    assert client.sync()
    ann.cli("share", "/team", "bob")
    ann.cli("share", "/team/pay", "me", "--only")
    (client.folder / "team/plan").write_text("for the team")
    assert client.sync(), "sharing what it syncs asks nothing"
    (client.folder / "team/pay/new").write_text("salaries")
    (client.folder / "HR").mkdir()
    (client.folder / "HR/complaint").write_text("private")
    ann.cli("mv", "/team/pay", "/team/pay-old")
    ann.cli("mkdir", "/team/pay")
    theirs = receive(ann, bob, "/HR")
    client.sync()
    assert (ann.web.names("/team/pay"), bob.web.names(theirs)) == ([], ["old"])
    assert ann.web.get("/team/plan").text == "for the team"
    waiting = {row["path"]: row["device"] for row in ann.cli.json("device", "waiting")}
    ann.cli("device", "allow", str(waiting["/HR"]), "/HR")
    client.retry()
    assert (ann.web.names("/team/pay"), bob.web.names(theirs)) == ([], ["complaint", "old"])


def test_a_first_sync_changes_no_shared_folder_until_it_is_allowed(ann, bob, app):
    theirs = receive(ann, bob, "/Sales")
    assert app.names("/") == ["Sales"]
    expect(app("PUT", "/own", b"private"), 201)
    refusals = [app("PUT", "/Sales/a", b"a"), app("MKCOL", "/Sales/b"), app("DELETE", "/Sales/old")]
    refusals += [app.move("/own", "/Sales/c", method) for method in ("MOVE", "COPY")]
    assert all("inbox" in expect(refusal, 403).text for refusal in refusals)
    assert (bob.web.names(theirs), allow_apps(ann.web)) == (["old"], ["/Sales"])
    expect(app.move("/Sales", "/Deals"), 201)
    expect(app("PUT", "/Deals/a", b"a"), 201)
    assert allow_apps(ann.web) == []


def test_old_deletions_wait_when_access_has_begun_anew(ann, bob, app):
    theirs = receive(ann, bob, "/Sales")
    expect(app("PUT", "/Sales/a", b"a"), 403)
    allow_apps(ann.web)
    bob.cli("unshare", theirs, app.login)
    bob.cli("share", theirs, app.login)
    assert "begun anew" in expect(app("DELETE", "/Sales/old"), 403).text
    assert [row["has_lapsed"] for row in ann.cli.json("device", "waiting")] == [True]
    assert bob.web.names(theirs) == ["old"]


def test_the_app_fetches_again_what_was_tidied_away_without_access(ann, bob):
    theirs, client = receive(ann, bob, "/Sales"), NextcloudClient(ann.cli.sandbox, Dav.of(ann.web), uuid.uuid4().hex)
    (client.folder / "Sales/sub").mkdir(parents=True)
    (client.folder / "Sales/sub/a").write_text("sent")
    client.join(ann.web)
    bob.cli("unshare", theirs, client.dav.login)
    shutil.rmtree(client.folder / "Sales/sub")
    (client.folder / "Sales/old").unlink()
    bob.cli("share", theirs, client.dav.login)
    client.retry()
    assert allow_apps(ann.web) == ["/Sales"]
    client.retry()
    assert (bob.web.names(theirs), (client.folder / "Sales/sub/a").read_text()) == (["old", "sub"], "sent")


def test_a_closed_folder_is_left_out_without_an_error(ann, bob):
    theirs, dav = receive(ann, bob, "/Sales"), Dav.of(ann.web)
    bob.web.mkdir(f"{theirs}/year/pay")
    bob.cli("share", f"{theirs}/year/pay", "me", "--only")
    assert dav.names("/Sales/year") == []
    expect(dav("PROPFIND", "/Sales", depth="infinity"), 207)
    expect(dav.move("/Sales/year", "/copy", "COPY"), 201)
    assert dav.names("/copy") == []


def test_a_missing_parent_is_a_conflict_also_while_it_is_made(ann):
    dav = Dav.of(ann.web)
    requests = [("MKCOL", f"/{number}{rest}") for number in range(40) for rest in ("/sub", "")]
    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(lambda request: dav(*request).status, requests)) <= {201, 409}
