#!/usr/bin/env python3
"""Tests the web API: `api.py URL LOGIN PASSWORD OTHER OTHER_PASSWORD`.

Both accounts must be new, since each first changes its password. Prints one line per case, then the totals.
"""

from __future__ import annotations

import base64
import gzip
import http.client
import io
import json
import os
import random
import socket
import struct
import sys
import time
import urllib.parse
import zipfile
from collections.abc import Callable
from typing import Any

from pictures import png, size_of

BASE = "/api/v1"
Json = dict[str, Any]
PATCH_HEADERS = {"tus_resumable": "1.0.0", "content_type": "application/offset+octet-stream"}


def exact_in_javascript(digits: str) -> int:
    """Parses an integer. One that a browser would round must be sent as a string."""
    assert abs(int(digits)) <= 2**53, digits
    return int(digits)


class Response:
    """A buffered HTTP response."""

    def __init__(self, response: http.client.HTTPResponse) -> None:
        self.status = response.status
        self.headers = response.headers
        self.body = response.read()

    def json(self) -> Json:
        """The body as JSON."""
        parsed: Json = json.loads(self.body, parse_int=exact_in_javascript)
        return parsed


class Browser:
    """An HTTP client with a session cookie."""

    def __init__(self, url: str) -> None:
        self.host = urllib.parse.urlsplit(url).netloc
        self.cookie = ""

    def request(self, method: str, path: str, body: bytes | None = None, **headers: str) -> Response:
        """Sends a request. Underscores in header names become dashes."""
        dashed = {name.replace("_", "-"): value for name, value in headers.items()}
        connection = http.client.HTTPConnection(self.host, timeout=60)
        connection.request(method, BASE + path, body, {"cookie": self.cookie, **dashed})
        response = Response(connection.getresponse())
        for line in response.headers.get_all("set-cookie") or []:
            self.cookie = line.split(";")[0]
        connection.close()
        return response

    def request_json(self, method: str, path: str, payload: Json, **headers: str) -> Response:
        """Sends a JSON request."""
        return self.request(method, path, json.dumps(payload).encode(), content_type="application/json", **headers)

    def change(self, *changes: Json, **more: Any) -> list[Json]:
        """Applies changes and returns their results."""
        response = self.request_json("POST", "/changes", {"changes": changes, **more})
        expect(response, 200)
        results: list[Json] = response.json()["results"]
        return results

    def names(self, path: str, **more: str) -> list[str]:
        """Lists the names in a folder."""
        response = self.request("GET", "/entries?" + urllib.parse.urlencode({"path": path, **more}))
        expect(response, 200)
        return [entry["name"] for entry in response.json()["entries"]]

    def put(self, path: str, content: bytes, **headers: str) -> Response:
        """Stores a file."""
        return self.request("PUT", "/content?" + urllib.parse.urlencode({"path": path}), content, **headers)

    def get(self, path: str, **headers: str) -> Response:
        """Reads a file."""
        return self.request("GET", "/content?" + urllib.parse.urlencode({"path": path}), **headers)

    def live(self) -> LiveSocket:
        """Opens the live update WebSocket."""
        return LiveSocket(self)


class Upload:
    """A resumable upload."""

    def __init__(self, browser: Browser, path: str, length: int, prefix: str = "", **fields: str) -> None:
        created = self.begin(browser, path, length, prefix, **fields)
        expect(created, 201)
        self.browser = browser
        self.address = created.headers["location"].removeprefix(BASE)

    @staticmethod
    def begin(browser: Browser, path: str, length: int, prefix: str = "", **fields: str) -> Response:
        """Creates an upload and returns the response."""
        pairs = {"path": path, **fields}.items()
        metadata = ",".join(f"{name} {base64.b64encode(value.encode()).decode()}" for name, value in pairs)
        headers = {"tus_resumable": "1.0.0", "upload_length": str(length), "upload_metadata": metadata}
        return browser.request("POST", f"{prefix}/uploads", **headers)

    def offset(self) -> int:
        """The number of bytes received so far."""
        response = self.browser.request("HEAD", self.address, tus_resumable="1.0.0")
        expect(response, 200)
        return int(response.headers["upload-offset"])

    def send(self, offset: int, content: bytes) -> Response:
        """Appends content at an offset."""
        return self.browser.request("PATCH", self.address, content, **PATCH_HEADERS, upload_offset=str(offset))

    def send_and_disconnect(self, offset: int, content: bytes, size: int) -> None:
        """Starts sending the remaining content, then drops the connection after `size` bytes."""
        connection = http.client.HTTPConnection(self.browser.host, timeout=60)
        connection.putrequest("PATCH", BASE + self.address)
        headers = {"cookie": self.browser.cookie, **PATCH_HEADERS, "upload_offset": offset, "content_length": len(content) - offset}
        for name, value in headers.items():
            connection.putheader(name.replace("_", "-"), str(value))
        connection.endheaders(content[offset : offset + size])
        connection.sock.shutdown(socket.SHUT_WR)
        connection.sock.recv(1000)
        connection.close()


class LiveSocket:
    """A minimal WebSocket client."""

    def __init__(self, browser: Browser) -> None:
        host, port = browser.host.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=60)
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall(
            f"GET {BASE}/live HTTP/1.1\r\nHost: {browser.host}\r\nCookie: {browser.cookie}\r\nConnection: Upgrade\r\n"
            f"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n\r\n".encode()
        )
        self.source = self.socket.makefile("rb")
        self.status = int(self.source.readline().split()[1])
        while self.source.readline().strip():
            pass

    def send(self, message: Json) -> None:
        """Sends a message with an all-zero mask."""
        text = json.dumps(message).encode()
        assert len(text) < 65536
        self.socket.sendall(b"\x81" + struct.pack(">BH", 0x80 | 126, len(text)) + bytes(4) + text)

    def receive(self) -> Json:
        """Receives the next JSON message."""
        while True:
            head = self.source.read(2)
            if len(head) < 2 or head[0] & 15 == 8:
                return {"closed": True}
            size = head[1] & 127
            if size == 126:
                (size,) = struct.unpack(">H", self.source.read(2))
            text = self.source.read(size)
            if head[0] & 15 == 1:
                message: Json = json.loads(text)
                return message


def expect(response: Response, status: int, code: str | None = None) -> None:
    """Asserts the status and code, showing the response on failure."""
    assert response.status == status, f"{response.status} instead of {status}: {response.body[:500]!r}"
    if code:
        assert response.headers["content-type"] == "application/problem+json"
        assert response.json()["code"] == code, response.body


def eventually(is_done: Callable[[], object]) -> None:
    """Waits for background work."""
    deadline = time.monotonic() + 30
    while not is_done():
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.05)


def sign_in(browser: Browser, login: str, password: str) -> None:
    """Signs in as a new user."""
    expect(browser.request("GET", "/session"), 401, "sign_in_needed")
    wrong = {"login": login, "password": "wrong horse"}
    expect(browser.request_json("POST", "/session", wrong), 401, "wrong_password")
    session = browser.request_json("POST", "/session", {"login": login, "password": password})
    expect(session, 200)
    assert session.json()["is_temporary"]
    attributes = session.headers["set-cookie"].split("; ")
    assert "HttpOnly" in attributes and "SameSite=Lax" in attributes, attributes
    expect(browser.request_json("POST", "/password", {"old": password, "new": "another horse"}), 204)
    assert not browser.request("GET", "/session").json()["is_temporary"]


class Cases:
    """Each method is a case."""

    def __init__(self, ann: Browser, bob: Browser) -> None:
        self.ann = ann
        self.bob = bob

    def folders_are_listed_in_pages(self) -> None:
        """Paging returns every entry once, in order."""
        changes = [{"op": "mkdir", "path": f"/many/{number:03}", "parents": True} for number in range(250)]
        assert all(result["ok"] for result in self.ann.change(*changes))
        found: list[str] = []
        after = None
        while True:
            query = {"path": "/many", "limit": "100", **({"after": after} if after else {})}
            page = self.ann.request("GET", "/entries?" + urllib.parse.urlencode(query)).json()
            assert page["count"] == 250
            found += [entry["name"] for entry in page["entries"]]
            after = page["next"]
            if not after:
                break
        assert found == [f"{number:03}" for number in range(250)]
        assert self.ann.names("/many", descending="true", limit="1") == ["249"]

    def names_are_text(self) -> None:
        """Names that look like markup are preserved."""
        names = ["<b>x", "a%2Fb", "100%", "q?a=1&b=2", "#top", " leading", "‮cod.exe", "=1+1", "ä" * 127, "🦀"]
        for name in names:
            expect(self.ann.put(f"/{name}", name.encode()), 200)
            assert self.ann.get(f"/{name}").body == name.encode(), name
        assert set(names) <= set(self.ann.names("/"))
        assert all(result["ok"] for result in self.ann.change(*({"op": "remove", "path": f"/{n}"} for n in names)))
        refused = self.ann.change({"op": "mkdir", "path": "/" + "ä" * 128}, {"op": "mkdir", "path": "/a/../b"})
        assert [result["problem"]["code"] for result in refused] == ["invalid", "invalid"]

    def downloads_support_ranges_conditions_and_versions(self) -> None:
        """Reads a file in full and by range, overwrites it conditionally, and restores a version."""
        content = os.urandom(3_000_000)
        stored = self.ann.put("/film.bin", content, content_type="video/mp4")
        expect(stored, 200)
        entry = stored.json()
        assert (entry["size"], entry["media_type"], entry["version"]) == (3_000_000, "video/mp4", 1)
        full = self.ann.get("/film.bin")
        assert full.body == content and full.headers["content-type"] == "video/mp4"
        part = self.ann.get("/film.bin", range="bytes=1000000-2000000")
        expect(part, 206)
        assert part.body == content[1_000_000:2_000_001]
        assert part.headers["content-range"] == "bytes 1000000-2000000/3000000"
        expect(self.ann.get("/film.bin", range="bytes=3000000-"), 416)
        tag = full.headers["etag"]
        assert tag == f'"{entry["etag"]}"'
        expect(self.ann.get("/film.bin", if_none_match=tag), 304)
        expect(self.ann.put("/film.bin", b"new", if_match='"other"'), 412, "changed")
        expect(self.ann.put("/film.bin", b"new", if_none_match="*"), 409, "exists")
        expect(self.ann.put("/film.bin", b"new", if_match=tag), 200)
        changed = self.ann.get("/film.bin", range="bytes=1-", if_range=tag)
        assert (changed.status, changed.body) == (200, b"new")
        versions = self.ann.request("GET", "/versions?path=/film.bin").json()["versions"]
        assert [version["version"] for version in versions] == [2, 1] and versions[0]["author"] == "ann"
        assert self.ann.change({"op": "restore_version", "path": "/film.bin", "version": 1})[0]["ok"]
        assert self.ann.get("/film.bin").body == content

    def small_files_upload_in_one_batch(self) -> None:
        """Files succeed or fail independently, and the request is idempotent."""
        files = {f"/batch {number}.txt": os.urandom(number * 20) for number in range(300)}
        # The largest allowed size, spanning two chunks.
        files["/batch largest.bin"] = random.Random(8).randbytes(262_144)

        def send(header: list[Json], content: bytes) -> Response:
            return self.ann.request("POST", "/content/batch", json.dumps({"files": header}).encode() + b"\n" + content)

        header = [{"path": path, "size": len(content), "replace": False} for path, content in files.items()]
        for _ in range(2):
            stored = send(header, b"".join(files.values()))
            expect(stored, 200)
            assert stored.json()["results"] == [{"ok": True, "version": 1}] * len(files)
        assert all(self.ann.get(path).body == content for path, content in files.items())
        assert len(self.ann.request("GET", "/content/pieces?path=/batch%20largest.bin").json()["pieces"]) == 2
        mixed: list[Json] = [
            {"path": "/batch 1.txt", "size": 3, "replace": False},
            {"path": "/batch 1.txt", "size": 3, "modified": 1_700_000_000_123, "type": "text/x-new"},
            {"path": "/nowhere/a", "size": 3},
            {"path": "relative", "size": 3},
        ]
        results = send(mixed, b"oldnewabcdef").json()["results"]
        assert [result.get("problem", {}).get("code") for result in results] == ["exists", None, "not_found", "invalid"]
        entry = self.ann.request("GET", "/entry?path=/batch%201.txt").json()
        assert (entry["version"], entry["modified"], entry["media_type"]) == (2, 1_700_000_000_123, "text/x-new"), entry
        assert self.ann.get("/batch 1.txt").body == b"new"
        expect(send([{"path": "/short", "size": 9}], b"short"), 400, "invalid")
        expect(send([{"path": "/large", "size": 262_145}], b""), 413, "too_large")
        expect(self.ann.request("POST", "/content/batch", b"no json\n"), 400, "invalid")
        assert all(result["ok"] for result in self.ann.change(*({"op": "remove", "path": path} for path in files)))

    def storage_usage_is_totalled(self) -> None:
        """Data shared between versions counts once."""
        assert self.ann.change({"op": "mkdir", "path": "/usage"})[0]["ok"]
        for content in [b"a" * 5_000, b"b" * 7_000]:
            expect(self.ann.put("/usage/a", content), 200)
        for path in ["/usage/b", "/usage/c"]:
            expect(self.ann.put(path, b"c" * 11_000), 200)
        expect(self.ann.put("/usage/gone", b"d" * 13_000), 200)
        assert self.ann.change({"op": "remove", "path": "/usage/gone"})[0]["ok"]
        usage = self.ann.request("GET", "/usage?path=/usage")
        expect(usage, 200)
        assert usage.json() == {"newest": 18_000, "old": 5_000, "trash": 13_000, "purgeable": 18_000}, usage.body

    def long_lists_are_compressed(self) -> None:
        """Only clients that accept compression get it."""
        plain = self.ann.request("GET", "/entries?path=/many")
        compressed = self.ann.request("GET", "/entries?path=/many", accept_encoding="gzip")
        assert compressed.headers["content-encoding"] == "gzip" and "content-encoding" not in plain.headers
        assert gzip.decompress(compressed.body) == plain.body and len(compressed.body) * 4 < len(plain.body)

    def uploads_resume_at_any_offset(self) -> None:
        """Any sequence of request sizes produces the same file."""
        content = os.urandom(3_000_000)
        upload = Upload(self.ann, "/parts.bin", len(content), filetype="video/mp4", modified="1700000000123")
        ends = [0, 1, 5_000, 1_200_000, 1_200_001, 2_900_000, 3_000_000]
        for start, end in zip(ends, ends[1:]):
            assert upload.offset() == start
            expect(upload.send(start, content[start:end]), 204)
        assert upload.offset() == len(content)
        expect(self.ann.put("/whole.bin", content), 200)
        parts, full = self.ann.get("/parts.bin"), self.ann.get("/whole.bin")
        assert parts.body == content and parts.headers["etag"] == full.headers["etag"]
        (entry,) = (e for e in self.ann.request("GET", "/entries").json()["entries"] if e["name"] == "parts.bin")
        assert (entry["media_type"], entry["modified"], entry["version"]) == ("video/mp4", 1700000000123, 1)
        for size in (0, 10, 4096, 4097):
            upload = Upload(self.ann, f"/short-{size}", size)
            for start, end in ((0, size // 2), (size // 2, size)) if size else ():
                expect(upload.send(start, content[start:end]), 204)
            assert self.ann.get(f"/short-{size}").body == content[:size], size

    def an_interrupted_upload_keeps_received_data(self) -> None:
        """Even a partial chunk is kept."""
        content = os.urandom(2_000_000)
        upload = Upload(self.ann, "/broken.bin", len(content))
        known = 0
        while known < 1_600_000:
            upload.send_and_disconnect(known, content, 300_000)
            found = upload.offset()
            assert known + 200_000 < found <= known + 300_000, (known, found)
            known = found
        expect(upload.send(known - 1, content[known - 1 :]), 409, "conflict")
        expect(upload.send(known, content[known:]), 204)
        assert self.ann.get("/broken.bin").body == content

    def resumable_uploads_are_validated(self) -> None:
        """The usual upload rules apply, and users cannot resume each other's uploads."""
        expect(self.ann.request("POST", "/uploads", upload_length="1"), 412, "changed")
        described = self.ann.request("OPTIONS", "/uploads").headers
        assert described["tus-version"] == "1.0.0" and "creation" in described["tus-extension"]
        expect(Upload.begin(self.ann, "/parts.bin", 10, replace="false"), 409, "exists")
        expect(Upload.begin(self.ann, "/none/x", 10), 404, "not_found")
        expect(Upload.begin(self.ann, "/huge", 200_000_000), 507, "no_room")
        upload = Upload(self.ann, "/rules", 10, replace="false")
        address = upload.address
        expect(self.bob.request("PATCH", address, b"x", **PATCH_HEADERS, upload_offset="0"), 404, "not_found")
        expect(self.bob.request("HEAD", address, tus_resumable="1.0.0"), 404)
        expect(upload.send(0, b"more than the declared length"), 400, "invalid")
        expect(upload.send(0, b"12345"), 204)
        expect(self.ann.put("/rules", b"first"), 200)
        expect(upload.send(5, b"67890"), 409, "exists")
        assert upload.offset() == 5 and self.ann.get("/rules").body == b"first"
        expect(self.ann.request("DELETE", address, tus_resumable="1.0.0"), 204)
        expect(self.ann.request("HEAD", address, tus_resumable="1.0.0"), 404)

    def unchanged_ranges_are_copied_not_resent(self) -> None:
        """An upload can copy ranges from a version that the sender can read."""
        before = os.urandom(3_000_000)
        expect(self.ann.put("/large", before), 200)
        after = before[:1_500_000] + b"inserted" + before[1_500_000:]
        page = self.ann.request("GET", "/content/pieces?path=/large").json()
        sizes = [piece["size"] for piece in page["pieces"]]
        assert (page["version"], page["start"], sum(sizes)) == (1, 0, len(before)) and "next" not in page
        later = self.ann.request("GET", f"/content/pieces?path=/large&start={sizes[0]}").json()
        assert later["start"] == sizes[0] and later["pieces"] == page["pieces"][1:]
        upload = Upload(self.ann, "/large", len(after))
        copy = lambda offset, start, end: self.ann.request_json(
            "POST", f"{upload.address}/copy", {"offset": offset, "version": 1, "start": start, "end": end}
        )
        assert copy(0, 0, 1_500_000).json() == {"offset": 1_500_000}
        expect(copy(1_500_000, 0, 4_000_000), 400, "invalid")
        expect(upload.send(1_500_000, b"inserted"), 204)
        assert copy(1_500_008, 1_500_000, 3_000_000).json() == {"offset": len(after)}
        assert self.ann.get("/large").body == after
        expect(self.bob.request("GET", "/content/pieces?path=/large"), 404, "not_found")

    def uploaded_markup_is_never_executed(self) -> None:
        """Markup is served as text, and scripts as downloads."""
        for name in ("x.html", "x.svg", "x.js"):
            expect(self.ann.put(f"/{name}", b"<svg onload=alert(1)>"), 200)
            response = self.ann.get(f"/{name}")
            assert response.headers["x-content-type-options"] == "nosniff"
            assert "sandbox" in response.headers["content-security-policy"]
            shown = response.headers["content-type"].startswith("text/plain")
            assert shown or response.headers["content-disposition"].startswith("attachment"), name

    def removed_files_can_be_restored(self) -> None:
        """Restores from the trash using the removal's response."""
        expect(self.ann.put("/lost", b"found"), 200)
        (removed,) = self.ann.change({"op": "remove", "path": "/lost"})
        expect(self.ann.get("/lost"), 404, "not_found")
        trash = self.ann.request("GET", "/trash").json()["removed"]
        assert trash[0]["path"] == "/lost" and trash[0]["removed"] == removed["removed"]
        assert self.ann.change({"op": "restore_removed", "removed": removed["removed"]})[0]["ok"]
        assert self.ann.get("/lost").body == b"found"

    def changes_are_atomic_and_idempotent(self) -> None:
        """A retry does not apply the changes twice."""
        payload = {"mode": "all", "changes": [{"op": "mkdir", "path": "/t"}, {"op": "remove", "path": "/none"}]}
        results = self.ann.request_json("POST", "/changes", payload).json()["results"]
        assert [result["ok"] for result in results] == [False, False] and "t" not in self.ann.names("/")
        payload = {"changes": [{"op": "mkdir", "path": "/once"}]}
        repeats = [self.ann.request_json("POST", "/changes", payload, idempotency_key="k1").json() for _ in range(2)]
        assert repeats[0] == repeats[1] and repeats[0]["results"][0]["ok"], repeats
        assert not self.ann.change({"op": "mkdir", "path": "/once"})[0]["ok"]
        moved = self.ann.change({"op": "move", "path": "/once", "to": "/twice"}, {"op": "copy", "path": "/lost", "to": "/copy"})
        assert all(result["ok"] for result in moved), moved

    def archives_can_be_read(self) -> None:
        """Downloads a selection as one archive."""
        self.ann.change({"op": "mkdir", "path": "/pack/empty", "parents": True})
        files = {"pack/ä.txt": b"text" * 1000, "pack/none": b"", "pack/large": os.urandom(5_000_000)}
        for name, content in files.items():
            expect(self.ann.put(f"/{name}", content), 200)
        response = self.ann.request("GET", "/zip?path=/pack&path=/lost&name=all.zip")
        expect(response, 200)
        with zipfile.ZipFile(io.BytesIO(response.body)) as archive:
            assert archive.testzip() is None
            assert set(archive.namelist()) == {"pack/", "pack/empty/", "lost", *files}
            assert all(archive.read(name) == content for name, content in files.items())

    def grants_control_what_others_see(self) -> None:
        """Grants and revocations take effect, including on live connections."""
        home = self.ann.request("GET", "/session").json()["home"]
        expect(self.bob.request("GET", f"/entries?ns={home}"), 403, "denied")
        granted = self.ann.request_json("POST", "/access", {"changes": [{"who": "bob", "role": "viewer"}, {"who": "x y", "role": "viewer"}]})
        assert [result["ok"] for result in granted.json()["results"]] == [True, False]
        assert self.ann.request("GET", "/access").json()["grants"][0]["who"] == "bob"
        shared = self.bob.request("GET", "/shared").json()["namespaces"]
        assert shared == [{"ns": home, "name": "~ann", "owner": "ann", "role": "viewer", "places": []}], shared
        assert "lost" in self.bob.names("/", ns=home)
        expect(self.bob.request("PUT", f"/content?ns={home}&path=/by-bob", b"x"), 403, "denied")
        live = self.bob.live()
        assert live.status == 101
        live.send({"watch": [{"id": "a", "ns": home, "path": "/"}, {"id": "b", "path": "/none"}]})
        first = {message["id"]: message for message in (live.receive(), live.receive())}
        assert first["b"] == {"id": "b", "code": "not_found"}
        expect(self.ann.put("/news", b"new"), 200)
        message = live.receive()
        assert message["id"] == "a" and message["seq"] > first["a"].get("seq", 0), message
        assert "news" in self.bob.names("/", ns=home)
        expect(self.ann.request_json("POST", "/access", {"changes": [{"who": "bob", "role": None}]}), 200)
        message = live.receive()
        while "seq" in message:
            message = live.receive()
        assert message == {"id": "a", "code": "denied"}, message
        expect(self.bob.request("GET", f"/entries?ns={home}"), 403, "denied")

    def a_folder_is_shared_in_place(self) -> None:
        """Members find the folder and see each other's changes."""
        expect(self.ann.request_json("POST", "/changes", {"changes": [{"op": "mkdir", "path": "/plans/2025", "parents": True}]}), 200)
        expect(self.ann.put("/plans/2025/a.txt", b"a"), 200)
        shared = self.ann.request_json("POST", "/shares", {"path": "/plans"})
        expect(shared, 200)
        ns = shared.json()["ns"]
        assert self.ann.request_json("POST", "/shares", {"path": "/plans"}).json()["ns"] == ns
        payload = {"ns": ns, "changes": [{"who": "bob", "role": "editor"}]}
        assert self.ann.request_json("POST", "/access", payload).json()["results"] == [{"ok": True}]
        (found,) = (folder for folder in self.bob.request("GET", "/shared").json()["namespaces"] if folder["ns"] == ns)
        assert (found["name"], found["owner"], found["role"]) == ("plans", "ann", "editor")
        (entry,) = (e for e in self.ann.request("GET", "/entries").json()["entries"] if e["name"] == "plans")
        assert (entry["kind"], entry["shared"], entry["ns"]) == ("dir", True, ns)
        assert self.ann.request("GET", "/entry?path=/plans").json()["ns"] == ns
        assert self.ann.names("/plans/2025") == ["a.txt"] == self.bob.names("/2025", ns=ns)
        expect(self.bob.request("PUT", f"/content?ns={ns}&path=/2025/b.txt", b"b"), 200)
        assert self.ann.get("/plans/2025/b.txt").body == b"b"
        assert self.ann.change({"op": "move", "path": "/plans", "to": "/ideas"})[0]["ok"]
        assert self.ann.names("/ideas/2025") == ["a.txt", "b.txt"]
        removed = self.bob.change({"op": "remove", "path": "/2025/a.txt"}, ns=ns)
        assert removed[0]["ok"] and self.ann.names("/ideas/2025") == ["b.txt"]

    def links_work_without_an_account(self) -> None:
        """Password-protected links work until they are removed."""
        created = self.ann.request_json("POST", "/links", {"path": "/ideas", "role": "viewer", "password": "open sesame"})
        expect(created, 200)
        address = urllib.parse.urlsplit(created.json()["url"])
        assert address.netloc == self.ann.host and address.path.startswith("/s/")
        prefix = "/link/" + address.path.removeprefix("/s/")
        guest = Browser(f"http://{self.ann.host}")
        expect(guest.request("GET", prefix), 401, "wrong_password")
        expect(guest.request_json("POST", prefix, {"password": "open"}), 401, "wrong_password")
        expect(guest.request_json("POST", prefix, {"password": "open sesame"}), 204)
        opened = guest.request("GET", prefix).json()
        assert (opened["kind"], opened["role"], opened["owner"]) == ("dir", "viewer", "ann"), opened
        entries = guest.request("GET", f"{prefix}/entries?path=/2025").json()["entries"]
        assert [entry["name"] for entry in entries] == ["b.txt"]
        assert guest.request("GET", f"{prefix}/content?path=/2025/b.txt").body == b"b"
        home = self.ann.request("GET", "/session").json()["home"]
        assert guest.request("GET", f"{prefix}/entries?ns={home}&path=/lost").status in (400, 404)
        expect(guest.request("PUT", f"{prefix}/content?path=/x", b"x"), 403, "denied")
        expect(guest.request("GET", "/entries"), 401, "sign_in_needed")
        drop = self.ann.request_json("POST", "/links", {"path": "/ideas", "role": "uploader"}).json()["url"]
        upload = Upload(guest, "/dropped", 9_000, "/link/" + drop.rsplit("/", 1)[1])
        expect(upload.send(0, b"x" * 5_000), 204)
        expect(upload.send(5_000, b"y" * 4_000), 204)
        assert self.ann.get("/ideas/dropped").body == b"x" * 5_000 + b"y" * 4_000
        (link,) = (link for link in self.ann.request("GET", "/links?path=/ideas").json()["links"] if link["has_password"])
        assert link["id"] == created.json()["id"]
        expect(self.ann.request("DELETE", f"/links/{link['id']}"), 204)
        assert guest.request("GET", f"{prefix}/entries?path=/2025").status == 404
        file = self.ann.request_json("POST", "/links", {"path": "/lost", "role": "viewer"}).json()["url"]
        prefix = "/link/" + file.rsplit("/", 1)[1]
        assert guest.request("GET", prefix).json()["name"] == "lost"
        assert guest.request("GET", f"{prefix}/content?path=/").body == b"found"

    def downloads_of_a_link_are_counted(self) -> None:
        """A resumed download counts once, and the link's creator sees its usage."""
        created = self.ann.request_json("POST", "/links", {"path": "/lost", "role": "viewer", "download_limit": 2}).json()
        address = f"/link/{created['url'].rsplit('/', 1)[1]}/content?path=/"
        guest = Browser(f"http://{self.ann.host}")
        assert guest.request("GET", address).body == b"found"
        assert guest.request("GET", address, range="bytes=2-").body == b"und"
        expect(guest.request("HEAD", address), 200)
        assert guest.request("GET", address).body == b"found"
        expect(guest.request("GET", address), 403, "denied")
        assert guest.request("GET", address, range="bytes=2-").body == b"und"
        uses = self.ann.request("GET", f"/links/{created['id']}").json()["uses"]
        assert [(use["action"], use["path"]) for use in uses] == [("download", "/lost")] * 2, uses
        expect(self.bob.request("GET", f"/links/{created['id']}"), 404, "not_found")

    def files_move_between_shared_folders(self) -> None:
        """Moves into a shared folder, then out to another user's home."""
        expect(self.ann.put("/letter", b"dear Bob"), 200)
        assert self.ann.change({"op": "move", "path": "/letter", "to": "/ideas/letter"})[0]["ok"]
        assert "letter" not in self.ann.names("/")
        ns = self.ann.request("GET", "/entry?path=/ideas").json()["ns"]
        assert self.bob.change({"op": "move", "path": "/letter", "to": "/mine", "to_ns": "home"}, ns=ns)[0]["ok"]
        assert self.bob.get("/mine").body == b"dear Bob" and "letter" not in self.ann.names("/ideas")

    def a_nested_share_can_stop_inheriting_access(self) -> None:
        """Inheritance can be turned off and on again."""
        assert self.ann.change({"op": "mkdir", "path": "/ideas/secret"})[0]["ok"]
        ns = self.ann.request_json("POST", "/shares", {"path": "/ideas/secret"}).json()["ns"]
        for closed, status in ((False, 200), (True, 403), (False, 200)):
            expect(self.ann.request_json("POST", "/access", {"ns": ns, "changes": [], "closed": closed}), 200)
            assert self.ann.request("GET", f"/access?ns={ns}").json()["closed"] == closed
            expect(self.bob.request("GET", f"/entries?ns={ns}"), status)

    def only_real_conflicts_are_listed(self) -> None:
        """Other files among the records are ignored. `smoke-sync.sh` resolves real conflicts."""
        assert self.ann.request("GET", "/conflicts").json() == {"conflicts": []}
        for path in ("/.cloudsync", "/.cloudsync/conflicts"):
            self.ann.change({"op": "mkdir", "path": path})
        assert self.ann.put("/.cloudsync/conflicts/7-ab", b"stray").status < 300
        assert self.ann.request("GET", "/conflicts").json() == {"conflicts": []}
        expect(self.ann.request_json("POST", "/conflicts", {"id": "7-ab", "keep": "mine"}), 404, "not_found")
        expect(self.ann.request_json("POST", "/conflicts", {"id": "7-ab", "keep": "neither"}), 400, "invalid")

    def files_are_found_by_name_and_text(self) -> None:
        """Search returns snippets, applies filters, and finds only files that the user may read."""

        def paths(browser: Browser = self.ann, **query: str) -> list[str]:
            response = browser.request("GET", "/search?" + urllib.parse.urlencode(query))
            expect(response, 200)
            return sorted(hit["path"] for hit in response.json()["hits"])

        assert self.ann.change({"op": "mkdir", "path": "/birds"})[0]["ok"]
        expect(self.ann.put("/birds/notes.txt", b"a <b>kingfisher</b> flew by"), 200)
        expect(self.ann.put("/kingfisher.zip", b"x" * 5000), 200)
        eventually(lambda: paths(q="kingfisher") == ["/birds/notes.txt", "/kingfisher.zip"])
        (hit,) = self.ann.request("GET", "/search?q=kingfisher&fields=text").json()["hits"]
        assert (hit["entry"]["name"], hit["owner"], "ns" in hit) == ("notes.txt", "ann", False), hit
        assert [part["text"] for part in hit["snippet"] if part["is_match"]] == ["kingfisher"], hit
        assert "<b>kingfisher</b>" in "".join(part["text"] for part in hit["snippet"]), hit
        assert paths(q="kingfisher", path="/birds") == paths(q="kingfisher", size_max="100") == ["/birds/notes.txt"]
        assert paths(q="kingfisher", kind="pdf,archive") == paths(q="kingfisher", fields="names") == ["/kingfisher.zip"]
        assert paths(q="kingfisher", before="1000") == paths(q="kingfisher", shared="true") == []
        assert self.ann.request("GET", "/search?q=kingfisher&limit=1").json()["more"]
        assert paths(self.bob, q="kingfisher") == []
        home = self.ann.request("GET", "/session").json()["home"]
        expect(self.bob.request("GET", f"/search?q=kingfisher&ns={home}"), 403, "denied")
        for bad in ("kind=bird", "limit=0", "limit=1001", "fields=all", "path=birds", "q=" + "x" * 1025):
            expect(self.ann.request("GET", f"/search?{bad}"), 400, "invalid")

    def thumbnails_are_cached_by_content(self) -> None:
        """Sizes are rounded up, and only a tile whose URL names the current content is cached without a check."""
        etag = self.ann.put("/birds/sky.png", png(1200, 600)).json()["etag"]
        address = "/thumbnail?path=/birds/sky.png"
        small = self.ann.request("GET", f"{address}&etag={etag}")
        expect(small, 200)
        assert size_of(small.body) == (256, 128)
        assert small.headers["content-type"] in ("image/jpeg", "image/png")
        assert small.headers["x-content-type-options"] == "nosniff"
        assert (small.headers["cache-control"], small.headers["vary"]) == ("private, max-age=3600", "Cookie")
        assert self.ann.request("GET", f"{address}&etag={etag}&size=1024").headers["cache-control"] == "private, no-cache"
        expect(self.ann.request("GET", address, if_none_match=small.headers["etag"]), 304)
        assert size_of(self.ann.request("GET", f"{address}&size=300", if_none_match=small.headers["etag"]).body) == (1024, 512)

        def pictures() -> list[Json]:
            return [entry["picture"] for entry in self.ann.request("GET", "/entries?path=/birds").json()["entries"] if "picture" in entry]

        eventually(lambda: [(picture["width"], picture["height"]) for picture in pictures()] == [(1200, 600)])
        expect(self.ann.put("/birds/sky.png", png(600, 1200)), 200)
        changed = self.ann.request("GET", f"{address}&etag={etag}", if_none_match=small.headers["etag"])
        assert (size_of(changed.body), changed.headers["cache-control"]) == ((128, 256), "private, no-cache")
        for path in ("/birds", "/birds/notes.txt", "/birds/none.png"):
            expect(self.ann.request("GET", f"/thumbnail?path={path}"), 404, "not_found")
        home = self.ann.request("GET", "/session").json()["home"]
        expect(self.bob.request("GET", f"{address}&ns={home}"), 403, "denied")

    def large_thumbnails_count_against_a_link(self) -> None:
        """Small thumbnails do not count as downloads, and an upload-only link gets none."""
        guest = Browser(f"http://{self.ann.host}")

        def link(**options: Any) -> str:
            return "/link/" + str(self.ann.request_json("POST", "/links", options).json()["url"]).rsplit("/", 1)[1]

        expect(self.ann.put("/birds/sea.png", png(1100, 550)), 200)
        folder = link(path="/birds", role="viewer", download_limit=1)
        for path in ("/sky.png", "/sea.png", "/sky.png&size=1024", "/sky.png&size=2048"):
            expect(guest.request("GET", f"{folder}/thumbnail?path={path}"), 200)
        expect(guest.request("GET", f"{folder}/thumbnail?path=/sea.png&size=1024"), 403, "denied")
        expect(guest.request("GET", f"{folder}/content?path=/sea.png"), 403, "denied")
        file = link(path="/birds/sea.png", role="viewer")
        assert size_of(guest.request("GET", f"{file}/thumbnail?path=/").body) == (256, 128)
        expect(guest.request("GET", link(path="/birds", role="uploader") + "/thumbnail?path=/sky.png"), 403, "denied")

    def jobs_are_for_administrators(self) -> None:
        """The job list is restricted because its failures name other users' files."""
        expect(self.ann.request("GET", "/cluster/jobs"), 403, "denied")
        expect(self.ann.request("POST", "/cluster/jobs/retry"), 403, "denied")

    def cross_site_writes_are_rejected(self) -> None:
        """Cross-origin writes are rejected."""
        payload = {"changes": [{"op": "remove", "path": "/lost"}]}
        expect(self.ann.request_json("POST", "/changes", payload, origin="https://evil.example.org"), 403, "denied")
        expect(self.ann.request("POST", "/changes", json.dumps(payload).encode(), content_type="text/plain"), 400, "invalid")
        assert "lost" in self.ann.names("/")

    def malformed_requests_are_rejected(self) -> None:
        """Malformed requests never cause a server error."""
        expect(self.ann.request("GET", "/entries?limit=x"), 400, "invalid")
        expect(self.ann.request("GET", "/entries?path=photos"), 400, "invalid")
        expect(self.ann.request("GET", "/entries?ns=x"), 400, "invalid")
        expect(self.ann.request("GET", "/nothing"), 404, "not_found")
        expect(self.ann.request("GET", "/live"), 400, "invalid")
        expect(self.ann.request_json("POST", "/changes", {"changes": [{"op": "burn", "path": "/"}]}), 400, "invalid")
        expect(self.ann.request("POST", "/changes", b"{", content_type="application/json"), 400, "invalid")
        large = {"changes": [{"op": "mkdir", "path": "/x"}] * 501}
        expect(self.ann.request_json("POST", "/changes", large), 400, "invalid")

    def signing_out_ends_the_session(self) -> None:
        """Signs out other devices, then this one."""
        other = Browser(f"http://{self.bob.host}")
        expect(other.request_json("POST", "/session", {"login": "bob", "password": "another horse"}), 200)
        live = other.live()
        live.send({"watch": [{"id": "a"}]})
        live.receive()
        assert len(self.bob.request("GET", "/devices").json()["devices"]) == 2
        expect(self.bob.request("DELETE", "/devices"), 204)
        message = live.receive()
        while "seq" in message:
            message = live.receive()
        assert message == {"signed_out": True}, message
        expect(other.request("GET", "/entries"), 401, "sign_in_needed")
        cookie = self.bob.cookie
        expect(self.bob.request("DELETE", "/session"), 204)
        self.bob.cookie = cookie
        expect(self.bob.request("GET", "/session"), 401, "sign_in_needed")


def run_cases(steps: list[tuple[str, Callable[[], None]]], cases: object) -> int:
    """Runs `steps`, then the cases, in order. Returns the number of failures."""
    case_names = [name for name in vars(type(cases)) if not name.startswith("_")]
    steps = [*steps, *((name.replace("_", " "), getattr(cases, name)) for name in case_names)]
    failed = 0
    for name, case in steps:
        try:
            case()
            print(f"ok    {name}")
        except Exception as error:  # Keep running the other cases.
            failed += 1
            frame = error.__traceback__
            while frame and frame.tb_next:
                frame = frame.tb_next
            print(f"FAIL  {name}\n      {type(error).__name__}, line {frame.tb_lineno if frame else 0}: {error}")
    print(f"{len(steps) - failed} passed, {failed} failed")
    return failed


def main() -> int:
    """Runs all cases and returns the number of failures."""
    url, login, password, other, other_password = sys.argv[1:]
    ann, bob = Browser(url), Browser(url)
    setup: list[tuple[str, Callable[[], None]]] = [
        ("ann signs in", lambda: sign_in(ann, login, password)),
        ("bob signs in", lambda: sign_in(bob, other, other_password)),
    ]
    return run_cases(setup, Cases(ann, bob))


if __name__ == "__main__":
    sys.exit(min(main(), 1))
