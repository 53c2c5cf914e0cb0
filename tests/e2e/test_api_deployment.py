"""What the web API meets outside a laboratory: other applications' headers, time zones, and no WebSocket."""

import pytest

from harness.web_api import Browser, expect, link_prefix, new_user

pytestmark = pytest.mark.both_http_versions


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up()
    return new_user(module_cluster, "ann")


def test_headers_for_other_applications_are_ignored(ann):
    expect(ann.request("GET", "/session", cookie=f"city=Köln; {ann.cookie}; other=ß"), 200)
    expect(ann.request("GET", "/session", authorization="Basic YTpi"), 200)
    expect(Browser(ann.url).request("GET", "/session", cookie=ann.cookie, authorization="Bearer wrong"), 401)


def test_urls_have_the_host_that_was_asked_for(ann):
    expect(ann.put("/linked", b"x"), 200)
    assert ann.post("/links", {"path": "/linked", "role": "viewer"}).json()["url"].startswith(f"{ann.url}/s/")
    assert ann.post("/invitations", {"email": "new@example.org"}).json()["url"].startswith(f"{ann.url}/join")


def test_a_proxy_that_drops_the_port_is_explained(ann):
    refused = ann.post("/live", {"watch": []}, origin="http://nas.example.org:8080", x_forwarded_host="nas.example.org")
    assert "`web.address`" in expect(refused, 403, "denied").json()["detail"]


def test_a_range_of_an_outdated_version_is_refused(ann):
    tags = [f'"{ann.put("/range", content).json()["etag"]}"' for content in (b"old", b"new")]
    expect(ann.get("/range", range="bytes=1-", if_match=tags[0]), 412, "changed")
    assert expect(ann.get("/range", range="bytes=1-", if_match=tags[1]), 206).body == b"ew"


def test_an_archive_has_the_right_times_in_every_zone(ann, sandbox, work):
    evening = 1_766_347_201
    expect(ann.request("PUT", f"/content?path=/evening&modified={evening * 1000}", b"x"), 200)
    (work / "a.zip").write_bytes(expect(ann.request("GET", "/zip?path=/evening"), 200).body)
    sandbox.program("unzip").with_env(TZ="CET-1")("a.zip")
    assert (work / "evening").stat().st_mtime == evening


def test_changes_can_be_polled(ann):
    def poll(browser, *paths, prefix=""):
        watch = [{"id": path, "path": path} for path in paths]
        return expect(browser.post(f"{prefix}/live", {"watch": watch}), 200).json()["positions"]

    ann.mkdir("/polled")
    prefix = link_prefix(ann.post("/links", {"path": "/polled", "role": "viewer"}).json()["url"])
    before, missing = poll(ann, "/polled", "/missing")
    assert missing == {"id": "/missing", "code": "not_found"}
    expect(ann.put("/polled/new", b"x"), 200)
    (after,) = poll(ann, "/polled")
    assert after["seq"] > before["seq"]
    assert poll(Browser(ann.url), "/", prefix=prefix) == [{"id": "/", "seq": after["seq"]}], "a guest can poll too"
    expect(Browser(ann.url).post("/live", {"watch": []}), 401, "sign_in_needed")
    expect(ann.post("/live", {"watch": [{"id": "a"}] * 33}), 400, "invalid")


def test_the_openapi_document_says_how_to_authenticate(ann):
    document = ann.query("/openapi.json")
    assert document["components"]["securitySchemes"] == {"token": {"type": "http", "scheme": "bearer"}}
    assert document["security"] == [{"token": []}]
    assert document["paths"]["/api/v1/session"]["post"]["security"] == [{}]
