"""What particular WebDAV and Nextcloud clients rely on."""

import hashlib
import io
import os
import uuid
import zipfile
from urllib.parse import urlsplit

import pytest

from harness.dav import Dav, resources_in, share
from harness.twins import Person, link
from harness.web_api import Browser, expect

PAGE = "https://notes.test"


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.cloudsync = module_cluster.cloudsync.with_env(CLOUDSYNC_WEB__DAV_ORIGINS=PAGE)
    module_cluster.up("--no-search")
    return Person.join(module_cluster, "ann")


@pytest.fixture(scope="module")
def dav(ann):
    return Dav.of(ann.web)


@pytest.fixture
def top(ann):
    top = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(top)
    expect(ann.web.put(f"{top}/a", b"one"), 200)
    return top


def test_extensions_and_allowed_pages_use_webdav(dav, top):
    assert (
        "Access-Control-Allow-Origin"
        not in expect(dav("PUT", f"{top}/a", b"x", origin="moz-extension://1"), 204).headers
    )
    for method in ("OPTIONS", "PROPFIND"):
        assert dav(method, top, origin=PAGE).headers["Access-Control-Allow-Origin"] == PAGE


def test_a_whole_tree_is_listed(ann, dav, top):
    ann.web.mkdir(f"{top}/b/c")
    link(ann, f"{top}/b")
    found = resources_in(dav("PROPFIND", top, depth="infinity"))
    assert sorted(href.split(top)[1] for href in found) == ["/", "/a", "/b/", "/b/c/"]


def test_a_checksum_lasts_as_long_as_its_content(ann, dav, top):
    ask = b'<propfind xmlns="DAV:"><prop><checksums xmlns="http://owncloud.org/ns"/></prop></propfind>'
    stated = f"SHA1:{hashlib.sha1(b'two').hexdigest()}"
    expect(dav("PUT", f"{top}/a", b"two", oc_checksum=stated), 204)
    assert stated in dav("PROPFIND", f"{top}/a", ask).text
    expect(dav("PUT", f"{top}/a", b"six"), 204)
    assert "SHA1" not in dav("PROPFIND", f"{top}/a", ask).text


def test_a_date_names_a_version_unless_two_have_it(dav, top):
    for content, statuses in [(b"two", [304, 206]), (b"six", [200, 200])]:
        expect(dav("PUT", f"{top}/a", content, x_oc_mtime="1000000000"), 204)
        date = dav("GET", f"{top}/a").headers["Last-Modified"]
        conditions = [{"if_modified_since": date}, {"if_range": date, "range": "bytes=1-"}]
        assert [dav("GET", f"{top}/a", **each).status for each in conditions] == statuses
    expect(dav("PUT", f"{top}/a", b"late", x_oc_mtime="4420000000"), 204)
    assert "2110" not in dav("GET", f"{top}/a").headers["Last-Modified"]


def test_a_dead_link_does_not_publish_the_next_document(ann, dav, top):
    prefix = link(ann, f"{top}/a")
    expect(dav("DELETE", f"{top}/a"), 204)
    expect(dav("PUT", f"{top}/a", b"another"), 201)
    expect(Browser(dav.url).request("GET", prefix), 404)


def test_what_a_client_cannot_see_it_neither_deletes_nor_collides_with(module_cluster, ann, dav, top, work):
    (work / "link").symlink_to("elsewhere")
    ann.cli("put", work, f"{top}/links")
    assert "symbolic link" in expect(dav("DELETE", f"{top}/links"), 403).text
    bob = Person.join(module_cluster, "bob")
    share(ann.web, top, bob.web, "editor", "/team")
    expect(Dav.of(bob.web)("MKCOL", "/team"), 405)
    ann.cli("unshare", top, "bob")
    expect(Dav.of(bob.web)("MKCOL", "/team"), 201)


def test_no_download_passes_over_a_symbolic_link_in_silence(ann, dav, top, work):
    (work / "link").symlink_to("elsewhere")
    ann.cli("put", work, f"{top}/links")
    for route in (f"/content?path={top}/links/link", f"/content/pieces?path={top}/links/link"):
        assert "symbolic link" in expect(ann.web.request("GET", route), 400).text
    guest, prefix = Browser(dav.url), link(ann, f"{top}/links")
    assert "symbolic link" in expect(guest.request("GET", f"{prefix}/content?path=/link"), 400).text
    expect(dav("GET", f"{top}/links/link"), 404)

    expect(ann.web.put(f"{top}/not-included.txt", b"her own"), 200)
    response = expect(ann.web.request("GET", f"/zip?path={top}/links&path={top}/not-included.txt"), 200)
    archive = zipfile.ZipFile(io.BytesIO(response.body))
    assert archive.read("not-included.txt") == b"her own"
    assert archive.read("not-included (2).txt").decode().splitlines()[2:] == ["links/link: it is a symbolic link"]


def test_the_parts_of_a_file_that_does_not_fit_are_dropped(module_cluster, ann):
    cyd = Person.join(module_cluster, "cyd")
    module_cluster.admin("admin", "user", "quota", "cyd", "50KB")
    parts = Dav.of(cyd.web).at("/remote.php/dav/uploads/cyd")
    expect(parts("MKCOL", "/u"), 201)
    assert [parts("PUT", f"/u/{number}", os.urandom(30_000)).status for number in (1, 2)] == [201, 507]
    assert cyd.web.query("/session")["used"] == 0


def test_a_players_address_ends_with_its_app(ann, top):
    app, player, file = Dav.of(ann.web), Dav(ann.web.url, "", ""), ann.web.query("/entry", path=f"{top}/a")["id"]
    made = app.send("POST", f"/ocs/v2.php/apps/dav/api/v1/direct?format=json&fileId={file}", ocs_apirequest="true")
    path = urlsplit(made.json()["ocs"]["data"]["url"]).path
    assert player.send("GET", path, range="bytes=1-").body == b"ne"
    expect(player.send("GET", path[:-9] + "A" * 9), 404)
    assert app.send("GET", f"/index.php/core/preview?fileId={file}").status != 503
    expect(app.send("DELETE", "/ocs/v2.php/core/apppassword", ocs_apirequest="true"), 200)
    assert player.send("GET", path).status in (403, 404)


def test_names_in_a_zip_stay_apart(ann, dav, top):
    for name in ("10_30.txt", "10:30.txt", "10?30.txt", "A"):
        expect(dav("PUT", f"{top}/{name}", b"x"), 201)
    names = zipfile.ZipFile(io.BytesIO(ann.web.request("GET", f"/zip?path={top}").body)).namelist()
    assert len({name.lower().replace("?", "_") for name in names}) == 6
