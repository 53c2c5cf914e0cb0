"""A folder that two shares lead to is synced once: inside the outer one."""

import shutil
import time
import uuid

import pytest

from harness.dav import Dav, DesktopApp, NextcloudClient, share
from harness.devices import Device
from harness.mounts import Mount
from harness.twins import Person, done
from harness.web_api import expect


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up("--no-search")
    return Person.join(module_cluster, "ann")


@pytest.fixture
def bob(module_cluster, ann):
    bob = Person.join(module_cluster, f"bob{len(module_cluster.admin.json('admin', 'user', 'list'))}")
    bob.web.mkdir("/box")
    return bob


@pytest.fixture
def team(ann, bob):
    """Bob has its subfolder at /box/sub."""
    team = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(f"{team}/sub")
    expect(ann.web.put(f"{team}/sub/a", b"one"), 200)
    share(ann.web, f"{team}/sub", bob.web, "editor", "/box/sub")
    return team


def files_in(folder):
    return sorted(str(path.relative_to(folder)) for path in folder.glob("[st]*/**/*") if path.is_file())


@pytest.mark.parametrize(("removed", "left"), [("sub", "team/sub"), ("team", "sub")])
def test_sync_moves_the_folder_with_its_unsent_work(ann, bob, team, removed, left):
    laptop = Device(bob.cli, f"laptop-{removed}")
    laptop.once()
    (laptop.folder / "sub/b").write_text("unsent")
    share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.launch(laptop.folder, "/box")
    laptop.settle()
    assert files_in(laptop.folder) == ["team/sub/a", "team/sub/b"]
    assert "is synced as team/sub" in laptop.sync.attempt("why", laptop.folder / "sub").output
    assert laptop.quit()
    (laptop.folder / "team/sub/a").write_text("edited")
    done(bob, {"op": "remove", "path": f"/box/{removed}"})
    laptop.once()
    assert files_in(laptop.folder) == [f"{left}/a", f"{left}/b"]
    assert [ann.web.get(f"{team}/sub/{name}").text for name in "ab"] == ["edited", "unsent"]


@pytest.mark.parametrize("loss", ["move", "unshare"])
def test_sync_goes_on_in_the_other_place_when_the_first_is_lost(ann, bob, team, loss):
    laptop, login, place = Device(bob.cli, f"laptop-{loss}"), bob.web.query("/session")["login"], f"{team}/sub"
    outer = share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.once()
    (laptop.folder / "team/sub/b").write_text("unsent")
    if loss == "move":
        ann.cli("mv", place, place := f"{team}-sub")
    else:
        ann.cli("--namespace", f"id:{outer}", "access", "revoke", login)
    laptop.sync.attempt("--once", laptop.folder, "/box")
    assert (files_in(laptop.folder), ann.web.names(place)) == (["sub/a", "sub/b"], ["a", "b"])
    if loss == "move":
        assert ann.web.names(team) == []
        ann.cli("mv", place, f"{team}/sub")
    else:
        share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.once()
    assert files_in(laptop.folder) == ["team/sub/a", "team/sub/b"]


def test_a_place_that_returns_takes_in_no_private_folder(ann, bob, team):
    laptop = Device(bob.cli, "laptop-private")
    share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.once()
    (laptop.folder / "sub").mkdir()
    (laptop.folder / "sub/p").write_text("private")
    shutil.rmtree(laptop.folder / "team")
    laptop.sync.attempt("--once", laptop.folder, "/box")
    laptop.once()
    assert (ann.web.names(f"{team}/sub"), files_in(laptop.folder)) == (["a"], ["sub (2)/p", "sub/a"])


def test_an_app_is_shown_one_place_and_learns_when_the_other_returns(ann, bob, team):
    plain = Dav.of(bob.web)
    app = DesktopApp(plain.url, plain.login, plain.password, plain.as_nextcloud().root)
    share(ann.web, team, bob.web, "editor", "/team")
    assert (app.names("/box"), app.names("/team"), plain.names("/box")) == ([], ["sub"], ["sub"])
    assert app.names("/box/sub") == ["a"], "an app that syncs only that folder goes on"
    before = app.value("/box", "d:getetag")
    done(bob, {"op": "remove", "path": "/team"})
    assert app.value("/box", "d:getetag") != before
    assert app.names("/box") == ["sub"]
    share(ann.web, team, bob.web, "editor", "/team")
    expect(app("PUT", "/box/sub", b"a file"), 201)


@pytest.mark.slow
def test_nextclouds_client_has_all_files_once(module_cluster, ann, bob, team):
    client = NextcloudClient(module_cluster.sandbox, Dav.of(bob.web), "nextcloud", "/box")
    ann.web.mkdir(f"{team}/plans")
    expect(ann.web.put(f"{team}/plans/b", b"two"), 200)
    assert client.sync()
    share(ann.web, team, bob.web, "editor", "/box/team")
    assert client.sync()
    ann.cli("mv", f"{team}/plans", f"{team}/sub")
    assert client.sync()
    assert files_in(client.folder) == ["team/sub/a", "team/sub/plans/b"]
    (client.folder / "sub").mkdir()
    (client.folder / "sub/a").write_text("private")
    assert client.sync()
    assert (ann.web.get(f"{team}/sub/a").text, bob.web.get("/box/sub/a").text) == ("one", "private")
    done(bob, {"op": "remove", "path": "/box/team"})
    assert client.sync()
    (place,) = (path.name for path in client.folder.glob("sub (*)"))
    assert files_in(client.folder) == [f"{place}/a", f"{place}/plans/b", "sub/a"]
    assert ann.web.get(f"{team}/sub/plans/b").text == "two"


@pytest.mark.slow
def test_a_mount_reads_both_places(ann, bob, team):
    share(ann.web, team, bob.web, "editor", "/box/team")
    mount = Mount(bob.cli, "mount").start("/box")
    assert [(mount.path / place / "a").read_text() for place in ("sub", "team/sub", "sub")] == ["one"] * 3
    ann.cli("rm", "-r", f"{team}/sub")
    with pytest.raises((PermissionError, FileNotFoundError)):
        list((Mount(bob.cli, "later").start("/box").path / "sub").iterdir())


def test_the_innermost_of_three_shares_stays_in_the_middle_one(ann, bob, team):
    laptop = Device(bob.cli, "laptop-three")
    ann.web.mkdir(f"{team}/sub/third")
    expect(ann.web.put(f"{team}/sub/third/b", b"two"), 200)
    share(ann.web, f"{team}/sub/third", bob.web, "editor", "/box/third")
    share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.once()
    ann.cli("mv", f"{team}/sub", f"{team}-sub")
    laptop.once()
    assert files_in(laptop.folder) == ["sub/a", "sub/third/b"]


def test_a_deleted_folder_is_closed_in_both_places_but_keeps_its_history(ann, bob, team):
    laptop = Device(bob.cli, "laptop-deleted")
    share(ann.web, team, bob.web, "editor", "/box/team")
    laptop.once()
    expect(ann.web.put(f"{team}/sub/earlier", b"two"), 200)
    ann.cli("rm", f"{team}/sub/earlier")
    before = time.time_ns() // 1_000_000
    ann.cli("rm", "-r", f"{team}/sub")
    for command in [("ls", "/box/sub"), ("cat", "/box/sub/a"), ("restore", "/box/sub/a")]:
        assert "was deleted" in bob.cli.refusal(*command)
    laptop.once()
    assert files_in(laptop.folder) == [], "as for any member, its copy leaves"
    assert Dav.of(bob.web).names("/box") == ["team"]
    assert "earlier" in str(bob.web.query("/trash", path="/box/team"))
    assert [each["name"] for each in bob.web.query("/past", path="/box/team/sub", time=before)["entries"]] == ["a"]
    bob.cli("restore", "/box/team/sub")
    laptop.once()
    assert (files_in(laptop.folder), bob.cli("cat", "/box/sub/a").text) == (["team/sub/a"], "one")
    ann.cli("rm", "-r", f"{team}/sub")
    bob.cli("restore", "/box/team/sub/a")
    assert ann.web.get(f"{team}/sub/a").text == "one"
