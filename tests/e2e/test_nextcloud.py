"""What Nextcloud's apps rely on when they sync: folder ETags, chunked uploads, push and restores."""

import os
import shutil
import signal
import uuid

import pytest

from harness.dav import Dav, NextcloudClient, share
from harness.trees import write
from harness.web_api import PASSWORD, Browser, expect, new_user
from harness.web_socket import TEXT, WebSocket

MIB = 1 << 20


@pytest.fixture(scope="module")
def node(module_cluster):
    module_cluster.up("--no-search")
    return module_cluster


@pytest.fixture
def ann(node):
    return new_user(node, f"ann{uuid.uuid4().hex[:8]}", "--quota", f"{20 * MIB}B")


@pytest.fixture
def bob(node):
    return new_user(node, f"bob{uuid.uuid4().hex[:8]}@example.org", "--quota", "1MB")


def begin(app, target=None, **headers):
    upload = app.at(f"/remote.php/dav/uploads/{app.login}/{uuid.uuid4().hex}")
    expect(upload("MKCOL", "", destination=app.address(target) if target else "", **headers), 201)
    return upload


def test_every_change_reaches_the_etags_above_it(ann, bob):
    ours, theirs = Dav.of(ann).as_nextcloud(), Dav.of(bob).as_nextcloud()
    for browser, path in [(ann, "/a/team/b/nested/c"), (ann, "/other"), (bob, "/in")]:
        browser.mkdir(path)
    expect(ann.post("/shares", {"path": "/a/team/b/nested"}), 200)
    share(ann, "/a/team", bob, "editor", "/in/team")
    above = [(ours, path) for path in ("/", "/a", "/a/team", "/a/team/b", "/a/team/b/nested", "/a/team/b/nested/c")]
    above += [(theirs, path) for path in ("/", "/in", "/in/team", "/in/team/b", "/in/team/b/nested")]
    seen, other, file = set(), ours.value("/other", "d:getetag"), "/in/team/b/nested/c/file"
    for method, body in [
        ("PUT", b"1"),
        ("PUT", b"2"),
        ("PUT", b"1"),
        ("DELETE", None),
        ("MKCOL", None),
        ("DELETE", None),
    ]:
        assert theirs(method, file, body).status in (201, 204)
        etags = {(app.login, path, app.value(path, "d:getetag")) for app, path in above}
        assert not etags & seen, "none repeats"
        seen |= etags
        for app, path in above:
            listed = app.find(path.rpartition("/")[0] or "/", "d:getetag", depth=1)[path]["d:getetag"].text
            assert (app.login, path, listed) in etags, "its parent lists the same"
    assert ours.value("/other", "d:getetag") == other


def test_parts_may_come_out_of_order_and_twice(ann):
    app, content = Dav.of(ann).as_nextcloud(), os.urandom(15 * MIB)
    upload, whole = begin(app), {"destination": app.address("/film"), "oc_total_length": str(len(content))}
    for number in (3, 1, 3):
        expect(upload("PUT", f"/{number}", content[(number - 1) * 5 * MIB :][: 5 * MIB]), 201)
    assert "missing" in expect(upload("MOVE", "/.file", destination=whole["destination"]), 400).text
    expect(upload("PUT", "/2", b"wrong"), 201)
    expect(upload("MOVE", "/.file", **whole), 400)
    expect(upload("DELETE", "/2"), 204)
    assert upload.names("") == ["1", "3"]
    expect(upload("PUT", "/2", content[5 * MIB : 10 * MIB]), 201)
    etag = expect(app("PUT", "/film", b"theirs"), 201).headers["etag"]
    expect(upload("MOVE", "/.file", overwrite="F", **whole), 412)
    condition = f"<{app.root}/film> ([{{}}])"
    expect(upload("MOVE", "/.file", if_=condition.format('"older"'), **whole), 412)
    expect(upload("MOVE", "/.file", if_=condition.format(etag), **whole), 204)
    assert (app("GET", "/film").body, app.value("/", "d:quota-available-bytes")) == (content, str(5 * MIB))
    expect(upload("PROPFIND", ""), 404)


def test_parts_count_against_the_quota_of_their_destination(ann, bob):
    app, content = Dav.of(bob).as_nextcloud(), os.urandom(4 * MIB)
    ann.mkdir("/team")
    share(ann, "/team", bob, "editor", "/team")
    refused = app.at(f"/remote.php/dav/uploads/{app.login}/1")
    expect(refused("MKCOL", "", destination=app.address("/film"), oc_total_length=str(len(content))), 507)
    upload = begin(app, "/team/film", oc_total_length=str(len(content)))
    for start in (0, 2 * MIB):  # rclone names parts by their ranges.
        expect(upload("MOVE", "/.file", destination=app.address("/team/film")), 400)
        expect(upload("PUT", f"/{start:015}-{start + 2 * MIB - 1:015}", content[start:][: 2 * MIB]), 201)
    expect(upload("MOVE", "/.file", destination=app.address("/team/film")), 201)
    assert (ann.get("/team/film").body, ann.query("/session")["used"]) == (content, len(content))


def test_push_announces_a_change_in_a_received_folder(ann, bob):
    app = Dav.of(bob)
    capabilities = app.send("GET", "/ocs/v1.php/cloud/capabilities?format=json").json()["ocs"]["data"]["capabilities"]
    path = capabilities["notify_push"]["endpoints"]["websocket"].removeprefix(f"ws://{bob.host}")
    for password, answer in [(PASSWORD, b"err: Invalid credentials"), (app.password, b"authenticated")]:
        socket = WebSocket(bob.connect(), path, {})
        for text in (app.login, password):
            socket.send_frame(TEXT, text.encode())
        assert socket.receive_frame(TEXT) == answer
    ann.mkdir("/team")
    share(ann, "/team", bob, "viewer", "/team")
    assert socket.receive_frame(TEXT) == b"notify_file"
    expect(ann.put("/team/a", b"a"), 200)
    assert socket.receive_frame(TEXT) == b"notify_file"


@pytest.mark.slow
def test_a_restore_makes_the_desktop_client_delete_nothing(cluster, work):
    cluster.up("--no-search")
    laptop = NextcloudClient(cluster.sandbox, Dav.of(new_user(cluster, "ann")), "laptop")
    write(laptop.folder / "docs/edited", "old", time=10**18)
    assert laptop.sync()
    cluster.admin("admin", "backup", "create", work / "backups")
    later = {"docs/edited": "newer", "docs/added": "added", "later/large": "x" * (12 * MIB)}
    for path, text in later.items():
        write(laptop.folder / path, text)
    assert laptop.sync()
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data / "meta")
    cluster.admin("admin", "backup", "restore", work / "backups", "--data", cluster.data)
    cluster.up("--no-search")
    ann = Browser(cluster.web)
    expect(ann.open_session("ann", PASSWORD), 200)
    laptop.dav = Dav.of(ann)
    assert laptop.sync()
    assert set(later.values()) <= {file.read_text(errors="replace") for file in laptop.folder.glob("*/*")}
    assert [ann.get(f"/{path}").text == later[path] for path in ("docs/added", "later/large")] == [True, True]
