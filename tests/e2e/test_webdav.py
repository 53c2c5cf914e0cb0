"""WebDAV's methods, conditions and refusals, with litmus and by hand."""

import contextlib
import gzip
import itertools
import os
import socket
import unicodedata
import uuid

import pytest

from harness.dav import Dav, document, litmus, resources_in, share
from harness.web_api import PASSWORD, Browser, Response, expect, link_prefix, new_user

MIB = 1 << 20


@pytest.fixture(scope="module")
def bob(module_cluster):
    module_cluster.up("--no-search")
    return new_user(module_cluster, "bob")


@pytest.fixture
def ann(module_cluster, bob):
    return new_user(module_cluster, f"ann{uuid.uuid4().hex[:8]}", "--quota", f"{40 * MIB}B")


@pytest.fixture
def dav(ann):
    return Dav.of(ann)


def versions(browser, path):
    return len(browser.query("/versions", path=path)["versions"])


@contextlib.contextmanager
def unfinished_put(dav, path, first, size, **headers):
    """Yields the connection after the first bytes."""
    with contextlib.closing(dav.connect()) as connection:
        connection.request("PUT", dav.root + path, first, dav.headers(content_length=str(size), **headers))
        yield connection


@pytest.mark.parametrize("root", ["/dav", "/remote.php/webdav"])
def test_litmus_passes(sandbox, dav, root):
    assert litmus(sandbox, dav.at(root)) == (104, 104)


def test_only_an_app_password_opens_it(ann, dav):
    for password, headers in [(PASSWORD, {}), ("", {"authorization": "", "cookie": ann.cookie})]:
        refusal = expect(Dav(dav.url, dav.login, password)("PROPFIND", "/", **headers), 401)
        assert refusal.headers["www-authenticate"].startswith("Basic ")
        assert ("app password" in refusal.text, refusal.headers["set-cookie"]) == (True, None)
    assert all(dav.send("OPTIONS", top, authorization="").headers["dav"] == "1, 2" for top in ("/", "/dav", "/dav/a"))
    reader = Dav.of(ann, role="viewer")
    expect(dav("PUT", "/a", b"a"), 201)
    assert (reader("GET", "/a").body, reader("PUT", "/a", b"b").status) == (b"a", 403)
    expect(dav.send("PROPFIND", "/remote.php/dav/files/bob/"), 404)
    assert [dav.send("GET", path).status for path in ("/dav/b", "/index.php/b", "/ocs/v2.php/b")] == [404] * 3


def test_a_password_that_is_revoked_during_an_upload_stores_nothing(ann, dav):
    with unfinished_put(dav, "/a", os.urandom(2 * MIB), 2 * MIB + 3) as connection:
        (token,) = (device for device in ann.query("/devices")["devices"] if device["kind"] == "app_password")
        expect(ann.request("DELETE", f"/devices/{token['id']}"), 204)
        connection.send(b"end")
        expect(Response.read(connection.getresponse()), 401)
    assert ann.names("/") == []


def test_a_short_body_changes_nothing(dav):
    expect(dav("PUT", "/a", b"old"), 201)
    with unfinished_put(dav, "/a", b"new", 100) as connection:
        connection.sock.shutdown(socket.SHUT_WR)
        connection.sock.recv(1000)
    expect(dav("PUT", "/a", iter([b"new"]), x_expected_entity_length="100"), 400)
    expect(dav("PUT", "/a", b"new", content_range="bytes 0-2/100"), 400)
    assert dav("GET", "/a").body == b"old"


def test_a_condition_holds_at_the_commit(ann, dav):
    etag = expect(dav("PUT", "/a", b"one"), 201).headers["etag"]
    for path, condition in [("/a", {"if_match": etag}), ("/b", {"if_none_match": "*"})]:
        with unfinished_put(dav, path, os.urandom(16 * MIB), 16 * MIB + 3, **condition) as connection:
            expect(ann.put(path, b"theirs"), 200)
            connection.send(b"end")
            expect(Response.read(connection.getresponse()), 412)
        assert dav("GET", path).body == b"theirs"
    expect(dav("DELETE", "/a", if_match=etag), 412)
    expect(dav("PUT", "/a", b"mine", if_unmodified_since="Sun, 06 Nov 1994 08:49:37 GMT"), 412)
    expect(dav("PUT", "/a", b"mine", if_none_match="Joplin-dummy"), 204)


def test_the_quota_is_shown_and_kept(dav):
    expect(dav("PUT", "/a", os.urandom(30 * MIB)), 201)
    assert [int(dav.value("/", f"d:quota-{kind}-bytes")) for kind in ("used", "available")] == [30 * MIB, 10 * MIB]
    with unfinished_put(dav, "/b", b"", 11 * MIB, expect="100-continue") as connection:
        assert "quota" in expect(Response.read(connection.getresponse()), 507).text
    expect(dav("PUT", "/b", iter([os.urandom(11 * MIB)])), 507)
    expect(dav("PUT", "/new", os.urandom(9 * MIB)), 201)
    expect(dav("PUT", "/small", b"old"), 201)
    expect(dav.move("/new", "/small"), 204)


def test_odd_names_survive(ann, dav):
    names = sorted(
        [" a ", "%41", "a+b", "#?", "<&\"'>", "a;b=c", "new\nline", "bell\a", "\\", "文件", "x" * 255, "end."]
    )
    for name in names:
        expect(dav("PUT", "/source", name.encode()), 201)
        expect(dav.move("/source", f"/{name}"), 201)
    assert dav.names("/") == ann.names("/") == names
    assert [dav("GET", f"/{name}").text for name in names] == names
    for name in ("a%2Fb", "%ff", "%2e%2e/a", "x" * 256):
        expect(dav.send("PUT", f"/dav/{name}", b""), 400)
    expect(dav("MKCOL", "/.cloudsync"), 403)


def test_both_normal_forms_reach_one_file(ann, dav):
    composed, decomposed = (unicodedata.normalize(form, "/Café") for form in ("NFC", "NFD"))
    expect(dav("MKCOL", composed), 201)
    expect(dav("PUT", decomposed + composed, b"one"), 201)
    expect(dav("PUT", composed + decomposed, b"two"), 204)
    assert (versions(ann, composed * 2), list(dav.find(decomposed, depth=1))) == (
        2,
        [decomposed, decomposed + composed],
    )
    expect(dav.move(composed, decomposed), 201)
    assert ann.names("/") == [decomposed[1:]]


def test_bad_requests_are_refused(dav):
    expect(dav("MKCOL", "/d"), 201)
    expect(dav("PUT", "/d/a", b"a"), 201)
    expect(dav("PROPFIND", "/", depth="2"), 400)
    bomb = b'<!DOCTYPE a [<!ENTITY b "c">]>' + document("d:propfind", "&b;")
    for body, status in [(bomb, 400), (document("d:propfind", "<x:a>" * 100), 400), (b" " * MIB, 413)]:
        expect(dav("PROPFIND", "/", body), status)
    wide = document("d:propfind", "<d:prop><d:getcontentlength/></d:prop>").decode().encode("utf-16")
    assert resources_in(dav("PROPFIND", "/d/a", wide))["/dav/d/a"]["d:getcontentlength"].text == "1"
    expect(dav("MOVE", "/d/a", destination="http://other.example.org/dav/b"), 502)
    expect(dav("MOVE", "/d/a", destination="/api/v1/b"), 403)
    for source, target, status in [("/d/a", "/d", 403), ("/d", "/d/e", 403), ("/d", "/", 403), ("/d/a", "/e/a", 409)]:
        assert [dav.move(source, target, method).status for method in ("MOVE", "COPY")] == [status] * 2
    assert [dav(*call).status for call in [("DELETE", "/"), ("PUT", "/d"), ("PUT", "/d/a/b")]] == [403, 405, 409]
    assert dav("GET", "/d/a").body == b"a"


def test_properties_are_stored_all_or_none(ann, dav):
    def setting(properties):
        return expect(dav.patch("/a", f"<d:set><d:prop>{properties}</d:prop></d:set>"), 207).text

    expect(dav("PUT", "/a", b"a"), 201)
    assert " 507 " in setting(f"<x:large>{'x' * 5000}</x:large>")
    assert " 424 " in setting("<x:colour>red</x:colour><d:getetag>mine</d:getetag>")
    assert not {"x:large", "x:colour"} & dav.find("/a")["/a"].keys()
    time = '<Win32LastModifiedTime xmlns="urn:schemas-microsoft-com:">Sun, 06 Nov 1994 08:49:37 GMT'
    setting(f"<x:colour>&lt;red&gt;</x:colour>{time}</Win32LastModifiedTime>")
    assert ann.query("/entry", path="/a")["modified"] == 784111777_000
    assert dav("HEAD", "/a").headers["last-modified"] == "Sun, 06 Nov 1994 08:49:37 GMT"
    expect(dav("PUT", "/a", b"b"), 204)
    expect(dav.move("/a", "/b", "COPY"), 201)
    assert dav.value("/b", "x:colour") == "<red>"


def test_a_long_listing_is_whole(ann, dav):
    expect(ann.put("/0", b"a"), 200)
    for start in range(1, 2501, 500):
        copies = [{"op": "copy", "path": "/0", "to": f"/{number}"} for number in range(start, start + 499)]
        ann.change(*copies, {"op": "mkdir", "path": f"/{start + 499}"})
    assert dav.names("/") == sorted(map(str, range(2501)))
    packed = dav("PROPFIND", "/", depth="1", accept_encoding="gzip").body
    assert gzip.decompress(packed).count(b"<d:collection/>") == 6


def test_a_save_in_place_of_a_backup_keeps_history_links_and_the_lock(ann, dav):
    expect(dav("PUT", "/a", b"0"), 201)
    file = ann.query("/entry", path="/a")["id"]
    link = link_prefix(ann.post("/links", {"path": "/a", "role": "viewer"}).json()["url"])
    expect(ann.post("/locks", {"path": "/a"}), 204)
    for number in range(1, 4):
        saved = [dav.move("/a", "/a~"), dav("PUT", "/a", str(number).encode()), dav("DELETE", "/a~")]
        assert {response.status for response in saved} <= {201, 204}
    assert (ann.names("/"), ann.query("/entry", path="/a")["id"], versions(ann, "/a")) == (["a"], file, 4)
    assert Browser(ann.url).request("GET", f"{link}/content?path=/").body == b"3"
    assert [lock["name"] for lock in ann.query("/locks", path="/")["locks"]] == ["a"]


def test_a_file_that_was_deleted_elsewhere_stays_deleted(ann, dav):
    expect(dav("PUT", "/a", b"public"), 201)
    link = link_prefix(ann.post("/links", {"path": "/a", "role": "viewer"}).json()["url"])
    ann.change({"op": "remove", "path": "/a"})
    expect(dav("PUT", "/a", b"private"), 201)
    expect(Browser(ann.url).request("GET", f"{link}/content?path=/"), 404)


def test_a_rename_by_hand_takes_the_history_along(ann, dav):
    file = expect(dav("PUT", "/plan", b"one"), 201).headers["oc-fileid"]
    for source, target in [("/plan", "/plan.bak"), ("/plan.bak", "/plan"), ("/plan", "/old plan")]:
        expect(dav.move(source, target), 201)
    expect(dav("PUT", "/plan", b"two"), 201)
    assert (dav.value("/old plan", "oc:id"), versions(ann, "/plan"), ann.names("/")) == (file, 1, ["old plan", "plan"])


def test_shared_folders_are_folders(ann, bob, dav):
    theirs, home = Dav.of(bob), f"/{dav.login}"
    ann.mkdir("/team/inner")
    expect(dav("PUT", "/team/inner/a", b"a"), 201)
    folder = dav.value("/team", "oc:fileid")
    namespace = share(ann, "/team", bob, "viewer", home)
    assert dav.value("/team", "oc:fileid") == theirs.value(home, "oc:fileid") == folder
    assert theirs("GET", f"{home}/inner/a").body == b"a"
    found = theirs.find(f"{home}/inner/a", "oc:permissions", "d:supportedlock")[f"{home}/inner/a"]
    assert (found["oc:permissions"].text, len(found["d:supportedlock"])) == ("GS", 0)
    assert [theirs(method, f"{home}/inner/a").status for method in ("PUT", "DELETE")] == [403, 403]
    expect(theirs.ask_lock(f"{home}/inner/a"), 403)

    def change_role(role):
        before = theirs.value("/", "d:getetag")
        expect(ann.post("/access", {"ns": namespace, "changes": [{"who": "bob", "role": role}]}), 200)
        assert theirs.value("/", "d:getetag") != before

    change_role("editor")
    expect(theirs.move(f"{home}/inner", f"{home}-taken"), 201)
    assert (ann.names("/team"), theirs("GET", f"{home}-taken/a").body) == ([], b"a")
    change_role(None)
    assert dav.login not in theirs.names("/")
    expect(theirs("PROPFIND", home), 404)


def test_a_refused_transfer_leaves_its_destination_alone(ann, bob, dav):
    theirs, place = Dav.of(bob), f"/{dav.login}"
    ann.mkdir("/mine")
    for path in ("/mine/kept", "/kept"):
        expect(dav("PUT", path, path.encode()), 201)
    for kind, role in [("viewed", "viewer"), ("locked", "editor"), ("large", "editor")]:
        bob.mkdir(f"{place}-{kind}/folder")
        content = os.urandom(41 * MIB) if kind == "large" else b"theirs"
        for path in ("file", "folder/file"):
            expect(theirs("PUT", f"{place}-{kind}/{path}", content), 201)
            assert kind != "locked" or theirs.lock(f"{place}-{kind}/{path}")
        share(bob, f"{place}-{kind}", ann, role, f"/{kind}")
    refusals = [("MOVE", "viewed", 403), ("MOVE", "locked", 423), ("MOVE", "large", 507), ("COPY", "large", 507)]
    for method, kind, status in refusals:
        for source, target in itertools.product(("file", "folder"), ("/kept", "/mine")):
            expect(dav.move(f"/{kind}/{source}", target, method), status)
            assert [dav("GET", path).text for path in ("/kept", "/mine/kept")] == ["/kept", "/mine/kept"]
    (moved,) = ann.change({"op": "move", "path": "/viewed/file", "to": "/kept", "replace": True})
    assert (moved["ok"], dav("GET", "/kept").text) == (False, "/kept")
