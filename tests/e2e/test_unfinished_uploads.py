"""The parts of an upload are shown, can be dropped, and keep no file out."""

import os
import time

import pytest

from harness.dav import Dav, share
from harness.twins import Person
from harness.web_api import expect


@pytest.fixture
def ann(cluster):
    cluster.up("--no-search")
    ann = Person.join(cluster, "ann")
    cluster.admin("admin", "user", "quota", "ann", "100KB")
    return ann


def send(dav, name, *sizes, **headers):
    parts = dav.at(f"/remote.php/dav/uploads/{dav.login}")
    expect(parts("MKCOL", f"/{name}", **headers), 201)
    return [parts("PUT", f"/{name}/{number}", os.urandom(size)).status for number, size in enumerate(sizes, 1)]


def finish(dav, name, path):
    source = f"/remote.php/dav/uploads/{dav.login}/{name}/.file"
    return dav.send("MOVE", source, destination=dav.address(path)).status


def test_parts_count_against_their_destination_whose_owner_can_drop_them(cluster, ann):
    bob = Person.join(cluster, "bob")
    cluster.admin("admin", "user", "quota", "bob", "1")
    ann.web.mkdir("/team")
    share(ann.web, "/team", bob.web, "editor", "/team")
    dav = Dav.of(bob.web).as_nextcloud()
    assert send(dav, "large", 60_000, 60_000) == [201, 507]
    for path, status in [("/own", 507), ("/team/a", 201)]:
        assert (send(dav, "u", 20_000, 20_000), finish(dav, "u", path)) == ([201, 201], status)
    assert send(dav, "left", 30_000, destination=dav.address("/team/b")) == [201]
    (left,) = ann.cli.json("uploads")
    assert (left["name"], left["author"], left["bytes"]) == ("b", "user/bob", 30_000)
    ann.cli("uploads", "--drop")
    assert [person.web.query("/session")["used"] for person in (ann, bob)] == [40_000, 0]


def test_a_file_that_replaces_another_counts_once(ann):
    dav = Dav.of(ann.web).as_nextcloud()
    expect(dav("PUT", "/a", os.urandom(60_000)), 201)
    for headers in ({}, {"destination": dav.address("/a")}):
        assert send(dav, "u", *[30_000] * 3, **headers) == [201] * 3
        assert finish(dav, "u", "/a") == 204
    assert send(dav, "new", 30_000, destination=dav.address("/b")) == [507]
    assert send(dav, "endless", *[30_000] * 4) == [201, 201, 201, 507]
    assert ann.web.query("/session")["used"] == 90_000


@pytest.mark.slow
def test_a_stalled_upload_gives_way_to_a_file_that_then_fits(cluster, ann):
    dav = Dav.of(ann.web).as_nextcloud()
    for name in ("first", "second"):
        assert send(dav, name, 40_000, destination=dav.address(f"/{name}")) == [201]
    expect(dav("PUT", "/a", os.urandom(50_000)), 507)
    cluster.stop()
    cluster.sandbox.set_clock(int(time.time()) + 120)
    cluster.up("--no-search")
    expect(dav("PUT", "/a", os.urandom(200_000)), 507)
    expect(dav("PUT", "/a", os.urandom(50_000)), 201)
    assert [each["name"] for each in ann.web.query("/unfinished")["uploads"]] == ["second"]
    assert finish(dav, "second", "/second") == 201


def test_parts_end_with_their_senders_access(cluster, ann):
    ann.web.mkdir("/team")
    cluster.admin("group", "create", "staff")
    for login in ("bob", "cyd", "dee"):
        member = Person.join(cluster, login)
        share(ann.web, "/team", member.web, "editor", "/team")
        dav = Dav.of(member.web).as_nextcloud()
        assert send(dav, "u", 20_000, destination=dav.address(f"/team/{login}")) == [201]
    cluster.admin("group", "add", "staff", "cyd")
    ann.cli("share", "/team", "group/staff", "--role", "editor")
    assert "cyd still has access" in ann.cli.refusal("unshare", "/team", "bob", "cyd")
    assert ann.web.query("/session")["used"] == 40_000
    cluster.admin("group", "remove", "staff", "cyd")
    assert [each["name"] for each in ann.cli.json("uploads")] == ["dee"]


def test_parts_end_with_their_device(ann):
    for name in ("kept", "stolen"):
        known = {each["id"] for each in ann.web.query("/devices")["devices"]}
        dav = Dav.of(ann.web).as_nextcloud()
        assert send(dav, name, 20_000, destination=dav.address(f"/{name}")) == [201]
    (stolen,) = {each["id"] for each in ann.web.query("/devices")["devices"]} - known
    ann.cli("device", "remove", stolen)
    assert [each["name"] for each in ann.cli.json("uploads")] == ["kept"]
    assert ann.web.query("/session")["used"] == 20_000
