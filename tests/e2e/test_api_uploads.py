"""Uploads through the web API: batches of small files, and resumable uploads (tus)."""

import itertools
import json
import os
import random
import signal
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
from tusclient.client import TusClient

from harness import eventually
from harness.flaky_proxy import FlakyProxy
from harness.web_api import BASE, PATCH_HEADERS, Upload, expect, new_user

pytestmark = pytest.mark.both_http_versions

FILM_SIZE = 40_000_000


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up()
    return new_user(module_cluster, "ann", "--quota", "100MB")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return new_user(module_cluster, "bob")


def test_small_files_upload_in_one_batch(ann):
    def send(header, content):
        return ann.request("POST", "/content/batch", json.dumps({"files": header}).encode() + b"\n" + content)

    files = {f"/batch {number}.txt": os.urandom(number * 20) for number in range(300)}
    # The largest allowed size, spanning two chunks.
    files["/batch largest.bin"] = random.Random(8).randbytes(262_144)
    header = [{"path": path, "size": len(content), "replace": False} for path, content in files.items()]
    for _ in range(2):
        results = expect(send(header, b"".join(files.values())), 200).json()["results"]
        assert results == [{"ok": True, "version": 1}] * len(files), "the request is idempotent"
    assert all(ann.get(path).body == content for path, content in files.items())
    assert len(ann.query("/content/pieces", path="/batch largest.bin")["pieces"]) == 2

    mixed = [
        {"path": "/batch 1.txt", "size": 3, "replace": False},
        {"path": "/batch 1.txt", "size": 3, "modified": 1_700_000_000_123, "type": "text/x-new"},
        {"path": "/nowhere/a", "size": 3},
        {"path": "relative", "size": 3},
    ]
    codes = [result.get("problem", {}).get("code") for result in send(mixed, b"oldnewabcdef").json()["results"]]
    assert codes == ["exists", None, "not_found", "invalid"], "files succeed or fail independently"
    entry = ann.query("/entry", path="/batch 1.txt")
    assert (entry["version"], entry["modified"], entry["media_type"]) == (2, 1_700_000_000_123, "text/x-new")
    assert ann.get("/batch 1.txt").body == b"new"

    expect(send([{"path": "/short", "size": 9}], b"short"), 400, "invalid")
    expect(send([{"path": "/large", "size": 262_145}], b""), 413, "too_large")
    expect(ann.request("POST", "/content/batch", b"no json\n"), 400, "invalid")
    assert all(result["ok"] for result in ann.change(*({"op": "remove", "path": path} for path in files)))


def test_times_before_1970_are_kept(ann):
    modified = -157_766_400_123
    header = {"files": [{"path": "/old batch", "size": 1, "modified": modified}]}
    expect(ann.request("POST", "/content/batch", json.dumps(header).encode() + b"\nx"), 200)
    expect(ann.request("PUT", f"/content?path=/old%20put&modified={modified}", b"x"), 200)
    expect(Upload(ann, "/old tus", 1, modified=str(modified)).send(0, b"x"), 204)
    assert [ann.query("/entry", path=f"/old {way}")["modified"] for way in ("batch", "put", "tus")] == [modified] * 3


def test_a_client_without_patch_uploads_with_post(ann):
    upload = Upload(ann, "/posted", 2)

    def post(method, body=None, **headers):
        return ann.request("POST", upload.address, body, x_http_method_override=method, **{**PATCH_HEADERS, **headers})

    expect(post("PATCH", b"a", upload_offset="0", content_type="text/plain"), 415, "invalid")
    expect(post("PATCH", b"a", upload_offset="0"), 204)
    assert upload.offset() == 1
    expect(post("DELETE"), 204)
    expect(ann.request("HEAD", upload.address, tus_resumable="1.0.0"), 404)


def test_uploads_resume_at_any_offset(ann):
    content = os.urandom(3_000_000)
    upload = Upload(ann, "/parts.bin", len(content), filetype="video/mp4", modified="1700000000123")
    for start, end in itertools.pairwise([0, 1, 5_000, 1_200_000, 1_200_001, 2_900_000, 3_000_000]):
        assert upload.offset() == start
        expect(upload.send(start, content[start:end]), 204)
    assert upload.offset() == len(content)
    expect(ann.put("/whole.bin", content), 200)
    parts, whole = ann.get("/parts.bin"), ann.get("/whole.bin")
    assert parts.body == content
    assert parts.headers["etag"] == whole.headers["etag"], "any sequence of request sizes produces the same file"
    (entry,) = (entry for entry in ann.query("/entries")["entries"] if entry["name"] == "parts.bin")
    assert (entry["media_type"], entry["modified"], entry["version"]) == ("video/mp4", 1700000000123, 1)
    for size in (0, 10, 4096, 4097):
        upload = Upload(ann, f"/short-{size}", size)
        for start, end in itertools.pairwise(sorted({0, size // 2, size})):
            expect(upload.send(start, content[start:end]), 204)
        assert ann.get(f"/short-{size}").body == content[:size], size


def test_an_interrupted_upload_keeps_received_data(ann):
    content = os.urandom(2_000_000)
    upload = Upload(ann, "/broken.bin", len(content))
    known = 0
    while known < 1_600_000:
        upload.send_and_disconnect(known, content, 300_000)
        found = upload.offset()
        assert known + 200_000 < found <= known + 300_000, "even a partial chunk is kept"
        known = found
    expect(upload.send(known - 1, content[known - 1 :]), 409, "conflict")
    expect(upload.send(known, content[known:]), 204)
    assert ann.get("/broken.bin").body == content


def test_resumable_uploads_are_validated(ann, bob):
    expect(ann.request("POST", "/uploads", upload_length="1"), 412, "changed")
    described = ann.request("OPTIONS", "/uploads").headers
    assert described["tus-version"] == "1.0.0"
    assert "creation" in described["tus-extension"]
    expect(ann.put("/taken", b"x"), 200)
    expect(Upload.begin(ann, "/taken", 10, replace="false"), 409, "exists")
    expect(Upload.begin(ann, "/none/x", 10), 404, "not_found")
    expect(Upload.begin(ann, "/huge", 200_000_000), 507, "no_room")
    upload = Upload(ann, "/rules", 10, replace="false")
    # Users cannot resume each other's uploads.
    expect(bob.request("PATCH", upload.address, b"x", **PATCH_HEADERS, upload_offset="0"), 404, "not_found")
    expect(bob.request("HEAD", upload.address, tus_resumable="1.0.0"), 404)
    expect(upload.send(0, b"more than the declared length"), 400, "invalid")
    expect(upload.send(0, b"12345"), 204)
    expect(ann.put("/rules", b"first"), 200)
    expect(upload.send(5, b"67890"), 409, "exists")
    assert upload.offset() == 5
    assert ann.get("/rules").body == b"first"
    expect(ann.request("DELETE", upload.address, tus_resumable="1.0.0"), 204)
    expect(ann.request("HEAD", upload.address, tus_resumable="1.0.0"), 404)


def test_unchanged_ranges_are_copied_not_resent(ann, bob):
    before = os.urandom(3_000_000)
    after = before[:1_500_000] + b"inserted" + before[1_500_000:]
    expect(ann.put("/edited", before), 200)
    page = ann.query("/content/pieces", path="/edited")
    sizes = [piece["size"] for piece in page["pieces"]]
    assert (page["version"], page["start"], sum(sizes)) == (1, 0, len(before))
    assert "next" not in page
    later = ann.query("/content/pieces", path="/edited", start=sizes[0])
    assert (later["start"], later["pieces"]) == (sizes[0], page["pieces"][1:])
    upload = Upload(ann, "/edited", len(after))

    def copy(offset, start, end):
        return ann.post(f"{upload.address}/copy", {"offset": offset, "version": 1, "start": start, "end": end})

    assert copy(0, 0, 1_500_000).json() == {"offset": 1_500_000}
    expect(copy(1_500_000, 0, 4_000_000), 400, "invalid")
    expect(upload.send(1_500_000, b"inserted"), 204)
    assert copy(1_500_008, 1_500_000, 3_000_000).json() == {"offset": len(after)}
    assert ann.get("/edited").body == after
    expect(bob.request("GET", "/content/pieces?path=/edited"), 404, "not_found")


def flaky_proxy(cluster, cuts):
    """It cuts the upload of a film at even intervals."""
    proxy = FlakyProxy(urlsplit(cluster.web).port, FILM_SIZE // (cuts + 1), cuts)
    cluster.sandbox.cleanup.callback(proxy.close)
    return proxy


def upload_with_stock_client(browser, proxy, film):
    """The client retries after dropped connections and outages."""
    tus = TusClient(f"{proxy.url}{BASE}/uploads", headers={"Cookie": browser.cookie})
    tus.uploader(str(film), metadata={"path": "/film"}, retries=240, retry_delay=0.5).upload()


@pytest.fixture
def film(work):
    (work / "film").write_bytes(os.urandom(FILM_SIZE))
    return work / "film"


@pytest.mark.slow
def test_a_stock_client_is_cut_off_ten_times(module_cluster, ann, film):
    proxy = flaky_proxy(module_cluster, cuts=10)
    upload_with_stock_client(ann, proxy, film)
    assert proxy.cuts == 0, "a stock client is cut off ten times"
    assert ann.get("/film").body == film.read_bytes(), "the uploaded file is intact"


@pytest.mark.slow
def test_an_upload_survives_a_killed_server(cluster, film):
    cluster.up()
    ann, proxy = new_user(cluster, "ann", "--quota", "100MB"), flaky_proxy(cluster, cuts=5)
    # After the second cut, and early enough for three more whatever the server has kept.
    proxy.pause_after = FILM_SIZE * 3 // 8
    with ThreadPoolExecutor() as pool:
        upload = pool.submit(upload_with_stock_client, ann, proxy, film)
        eventually(lambda: proxy.paused.is_set() or upload.done())
        code = cluster.stop(signal.SIGKILL)
        proxy.resume.set()
        assert code == 137, "the server is killed meanwhile"
        assert cluster.up("--web", ann.host), "the server starts again"
        assert upload.exception() is None, "the upload resumes by itself"
    assert proxy.cuts == 0
    assert ann.get("/film").body == film.read_bytes(), "the second file is intact"


@pytest.mark.slow
def test_an_upload_leaves_the_history_of_folders_readable(ann):
    ann.mkdir("/reports")
    expect(ann.put("/reports/one", b"1"), 200)
    then = ann.query("/activity", path="/reports")["activities"][0]["time"]
    upload = Upload(ann, "/in-parts.bin", 2)
    expect(upload.send(0, b"a"), 204)
    assert [entry["name"] for entry in ann.query("/past", path="/reports", time=then)["entries"]] == ["one"]
