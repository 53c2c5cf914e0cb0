"""The web API on a single node: listings, downloads, changes, search and thumbnails."""

import contextlib
import gzip
import io
import json
import os
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually
from harness.pictures import png, size_of
from harness.web_api import PASSWORD, Browser, expect, new_user

pytestmark = pytest.mark.both_http_versions


@pytest.fixture(scope="module")
def ann(module_cluster):
    assert "In a browser: http://" in module_cluster.up().output, "up prints the web address"
    return new_user(module_cluster, "ann")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return new_user(module_cluster, "bob")


@pytest.fixture(scope="module")
def many(ann):
    """The names in `/many`."""
    names = [f"{number:03}" for number in range(250)]
    results = ann.change(*({"op": "mkdir", "path": f"/many/{name}", "parents": True} for name in names))
    assert all(result["ok"] for result in results)
    return names


def test_folders_are_listed_in_pages(ann, many):
    pages = [ann.query("/entries", path="/many", limit=100)]
    while after := pages[-1]["next"]:
        pages.append(ann.query("/entries", path="/many", limit=100, after=after))
    assert {page["count"] for page in pages} == {250}
    assert [entry["name"] for page in pages for entry in page["entries"]] == many, "every entry comes once, in order"
    assert ann.names("/many", descending="true", limit="1") == ["249"]


def test_long_lists_are_compressed(ann, many):
    plain = ann.request("GET", "/entries?path=/many")
    compressed = ann.request("GET", "/entries?path=/many", accept_encoding="gzip")
    assert compressed.headers["content-encoding"] == "gzip"
    assert "content-encoding" not in plain.headers, "only clients that accept compression get it"
    assert gzip.decompress(compressed.body) == plain.body
    assert len(compressed.body) * 4 < len(plain.body)


def test_names_are_text(ann):
    names = ["<b>x", "a%2Fb", "100%", "q?a=1&b=2", "#top", " leading", "\u202ecod.exe", "=1+1", "ä" * 127, "🦀"]
    for name in names:
        expect(ann.put(f"/{name}", name.encode()), 200)
        assert ann.get(f"/{name}").body == name.encode(), name
    assert set(names) <= set(ann.names("/")), "names that look like markup are preserved"
    assert all(result["ok"] for result in ann.change(*({"op": "remove", "path": f"/{name}"} for name in names)))
    refused = ann.change({"op": "mkdir", "path": "/" + "ä" * 128}, {"op": "mkdir", "path": "/a/../b"})
    assert [result["problem"]["code"] for result in refused] == ["invalid", "invalid"]


def test_downloads_support_ranges_conditions_and_versions(ann):
    content = os.urandom(3_000_000)
    entry = expect(ann.put("/film.bin", content, content_type="video/mp4"), 200).json()
    assert (entry["size"], entry["media_type"], entry["version"]) == (3_000_000, "video/mp4", 1)
    full = ann.get("/film.bin")
    assert full.body == content
    assert full.headers["content-type"] == "video/mp4"
    part = expect(ann.get("/film.bin", range="bytes=1000000-2000000"), 206)
    assert part.body == content[1_000_000:2_000_001]
    assert part.headers["content-range"] == "bytes 1000000-2000000/3000000"
    expect(ann.get("/film.bin", range="bytes=3000000-"), 416)

    tag = full.headers["etag"]
    assert tag == f'"{entry["etag"]}"'
    expect(ann.get("/film.bin", if_none_match=tag), 304)
    expect(ann.put("/film.bin", b"new", if_match='"other"'), 412, "changed")
    expect(ann.put("/film.bin", b"new", if_none_match="*"), 409, "exists")
    expect(ann.put("/film.bin", b"new", content_range="bytes 5-7/3000000"), 400, "invalid")
    expect(ann.put("/film.bin", b"new", if_match=tag), 200)
    changed = ann.get("/film.bin", range="bytes=1-", if_range=tag)
    assert (changed.status, changed.body) == (200, b"new")

    versions = ann.query("/versions", path="/film.bin")["versions"]
    assert [version["version"] for version in versions] == [2, 1]
    assert versions[0]["author"] == "ann"
    assert ann.change({"op": "restore_version", "path": "/film.bin", "version": 1})[0]["ok"]
    assert ann.get("/film.bin").body == content


def test_a_condition_holds_until_the_upload_ends(ann):
    def status_after(browser, interruption):
        tag = f'"{browser.put("/race.txt", b"one").json()["etag"]}"'
        with contextlib.closing(browser.connect()) as slow:
            headers = browser.headers(if_match=tag, content_length="5", expect="100-continue")
            slow.request("PUT", f"{browser.base}/content?path=/race.txt", headers=headers)
            assert slow.sock.recv(1000).startswith(b"HTTP/1.1 100")
            interruption()
            slow.send(b"three")
            return slow.getresponse().status

    assert status_after(ann, lambda: expect(ann.put("/race.txt", b"two"), 200)) == 412
    assert ann.get("/race.txt").body == b"two"
    other = Browser(ann.url)
    expect(other.open_session("ann", PASSWORD), 200)
    assert status_after(other, lambda: expect(other.request("DELETE", "/session"), 204)) == 401, "nothing has changed"


def test_a_save_answers_with_its_own_version(ann):
    """An editor that got a later writer's ETag would overwrite that version unasked."""
    contents = [b"x" * size for size in range(1, 400)]
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda content: ann.put("/contested", content), contents))
    assert {answer.status for answer in answers} - {409} == {200}
    for content, answer in zip(contents, answers, strict=True):
        if answer.status == 200:
            stored = ann.request("GET", f"/content?path=/contested&version={answer.json()['version']}")
            assert (stored.body, stored.headers["etag"]) == (content, f'"{answer.json()["etag"]}"')


def test_storage_usage_is_totalled(ann):
    ann.mkdir("/usage")
    for content in [b"a" * 5_000, b"b" * 7_000]:
        expect(ann.put("/usage/a", content), 200)
    for path in ["/usage/b", "/usage/c"]:
        expect(ann.put(path, b"c" * 11_000), 200)
    expect(ann.put("/usage/gone", b"d" * 13_000), 200)
    assert ann.change({"op": "remove", "path": "/usage/gone"})[0]["ok"]
    usage = ann.query("/usage", path="/usage")
    assert usage == {"newest": 18_000, "old": 5_000, "trash": 13_000, "purgeable": 18_000}, "shared data counts once"


@pytest.mark.parametrize("name", ["x.html", "x.svg", "x.js"])
def test_uploaded_markup_is_never_executed(ann, name):
    expect(ann.put(f"/{name}", b"<svg onload=alert(1)>"), 200)
    headers = ann.get(f"/{name}").headers
    assert headers["x-content-type-options"] == "nosniff"
    assert "sandbox" in headers["content-security-policy"]
    is_text = headers["content-type"].startswith("text/plain")
    assert is_text or headers["content-disposition"].startswith("attachment"), "it is served as text or as a download"


def test_removed_files_can_be_restored(ann):
    expect(ann.put("/lost", b"found"), 200)
    (removed,) = ann.change({"op": "remove", "path": "/lost"})
    expect(ann.get("/lost"), 404, "not_found")
    newest = ann.query("/trash")["removed"][0]
    assert (newest["path"], newest["removed"]) == ("/lost", removed["removed"])
    assert ann.change({"op": "restore_removed", "removed": removed["removed"]})[0]["ok"]
    assert ann.get("/lost").body == b"found"


def test_changes_are_atomic_and_idempotent(ann):
    results = ann.change({"op": "mkdir", "path": "/t"}, {"op": "remove", "path": "/none"}, mode="all")
    assert [result["ok"] for result in results] == [False, False]
    assert "t" not in ann.names("/")
    once = {"op": "mkdir", "path": "/once"}
    first, second = (ann.post("/changes", {"changes": [once]}, idempotency_key="k1").json() for _ in range(2))
    assert first["results"][0]["ok"]
    assert second == first, "a retry does not apply the changes twice"
    assert not ann.change(once)[0]["ok"]
    expect(ann.put("/original", b"x"), 200)
    move, copy = {"op": "move", "path": "/once", "to": "/twice"}, {"op": "copy", "path": "/original", "to": "/copy"}
    assert [result["ok"] for result in ann.change(move, copy)] == [True, True]


def test_archives_can_be_read(ann):
    ann.mkdir("/pack/empty")
    files = {"pack/ä.txt": b"text" * 1000, "pack/none": b"", "pack/large": os.urandom(5_000_000), "single": b"one"}
    for name, content in files.items():
        expect(ann.put(f"/{name}", content), 200)
    response = expect(ann.request("GET", "/zip?path=/pack&path=/single&name=all.zip"), 200)
    with zipfile.ZipFile(io.BytesIO(response.body)) as archive:
        assert archive.testzip() is None
        assert set(archive.namelist()) == {"pack/", "pack/empty/", *files}
        assert all(archive.read(name) == content for name, content in files.items())


def test_only_real_conflicts_are_listed(ann):
    """The tests of sync resolve real conflicts."""
    assert ann.query("/conflicts") == {"conflicts": []}
    ann.mkdir("/.cloudsync/conflicts")
    expect(ann.put("/.cloudsync/conflicts/7-ab", b"stray"), 200)
    assert ann.query("/conflicts") == {"conflicts": []}, "other files among the records are ignored"
    expect(ann.post("/conflicts", {"id": "7-ab", "keep": "mine"}), 404, "not_found")
    expect(ann.post("/conflicts", {"id": "7-ab", "keep": "neither"}), 400, "invalid")


def test_files_are_found_by_name_and_text(ann, bob):
    def paths(browser=ann, **filters):
        return sorted(hit["path"] for hit in browser.query("/search", q="kingfisher", **filters)["hits"])

    ann.mkdir("/birds")
    expect(ann.put("/birds/notes.txt", b"a <b>kingfisher</b> flew by"), 200)
    expect(ann.put("/kingfisher.zip", b"x" * 5000), 200)
    eventually(lambda: paths() == ["/birds/notes.txt", "/kingfisher.zip"])
    (hit,) = ann.query("/search", q="kingfisher", fields="text")["hits"]
    assert (hit["entry"]["name"], hit["owner"], "ns" in hit) == ("notes.txt", "ann", False)
    assert [part["text"] for part in hit["snippet"] if part["is_match"]] == ["kingfisher"]
    assert "<b>kingfisher</b>" in "".join(part["text"] for part in hit["snippet"])
    assert paths(path="/birds") == paths(size_max=100) == ["/birds/notes.txt"]
    assert paths(kind="pdf,archive") == paths(fields="names") == ["/kingfisher.zip"]
    assert paths(before=1000) == paths(shared="true") == []
    assert ann.query("/search", q="kingfisher", limit=1)["more"]
    assert paths(bob) == [], "a user finds only files that he may read"
    expect(bob.request("GET", f"/search?q=kingfisher&ns={ann.query('/session')['home']}"), 403, "denied")
    for bad in ("kind=bird", "limit=0", "limit=1001", "fields=all", "path=birds", "q=" + "x" * 1025):
        expect(ann.request("GET", f"/search?{bad}"), 400, "invalid")


def test_thumbnails_follow_the_content_and_stay_out_of_caches(ann, bob):
    ann.mkdir("/views")
    expect(ann.put("/views/notes.txt", b"no picture"), 200)
    etag = ann.put("/views/sky.png", png(1200, 600)).json()["etag"]
    address = "/thumbnail?path=/views/sky.png"
    small = expect(ann.request("GET", f"{address}&etag={etag}"), 200)
    assert size_of(small.body) == (256, 128)
    assert small.headers["content-type"] in ("image/jpeg", "image/png")
    assert small.headers["x-content-type-options"] == "nosniff"
    for viewed in (f"{address}&etag={etag}", f"{address}&size=1024", "/content?path=/views/sky.png"):
        assert expect(ann.request("GET", viewed), 200).headers["cache-control"] == "no-store", viewed
    cached = {"if_none_match": small.headers["etag"]}
    expect(ann.request("GET", address, **cached), 304)
    assert size_of(ann.request("GET", f"{address}&size=300", **cached).body) == (1024, 512), "sizes are rounded up"

    def listed_sizes():
        entries = ann.query("/entries", path="/views")["entries"]
        return [(entry["picture"]["width"], entry["picture"]["height"]) for entry in entries if "picture" in entry]

    eventually(lambda: listed_sizes() == [(1200, 600)])
    expect(ann.put("/views/sky.png", png(600, 1200)), 200)
    changed = ann.request("GET", f"{address}&etag={etag}", **cached)
    assert (size_of(changed.body), changed.headers["cache-control"]) == ((128, 256), "no-store")
    for path in ("/views", "/views/notes.txt", "/views/none.png"):
        expect(ann.request("GET", f"/thumbnail?path={path}"), 404, "not_found")
    expect(bob.request("GET", f"{address}&ns={ann.query('/session')['home']}"), 403, "denied")


def test_jobs_are_for_administrators(ann):
    """Their failures name other users' files."""
    expect(ann.request("GET", "/cluster/jobs"), 403, "denied")
    expect(ann.request("POST", "/cluster/jobs/retry"), 403, "denied")


def test_cross_site_writes_are_rejected(ann):
    expect(ann.put("/kept", b"x"), 200)
    payload = {"changes": [{"op": "remove", "path": "/kept"}]}
    expect(ann.post("/changes", payload, origin="https://evil.example.org"), 403, "denied")
    expect(ann.request("POST", "/changes", json.dumps(payload).encode(), content_type="text/plain"), 400, "invalid")
    assert "kept" in ann.names("/")


def test_malformed_requests_are_rejected(ann):
    for path in ("/entries?limit=x", "/entries?path=photos", "/entries?ns=x", "/live"):
        expect(ann.request("GET", path), 400, "invalid")
    expect(ann.request("GET", "/nothing"), 404, "not_found")
    expect(ann.post("/changes", {"changes": [{"op": "burn", "path": "/"}]}), 400, "invalid")
    expect(ann.request("POST", "/changes", b"{", content_type="application/json"), 400, "invalid")
    expect(ann.post("/changes", {"changes": [{"op": "mkdir", "path": "/x"}] * 501}), 400, "invalid")
