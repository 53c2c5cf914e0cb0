"""A client of the web API: sessions, files, resumable uploads and live updates."""

import base64
import contextlib
import http.client
import json
import socket
import ssl
import tomllib
import urllib.parse
from pathlib import Path
from typing import Any

from harness import http2
from harness.cluster import Cluster
from harness.waiting import DEADLINE_SECONDS
from harness.web_socket import PING, PONG, TEXT, WebSocket

BASE = "/api/v1"
PATCH_HEADERS = {"tus_resumable": "1.0.0", "content_type": "application/offset+octet-stream"}
# The password that `sign_in` chooses.
PASSWORD = "another horse"

Json = dict[str, Any]


def exact_in_javascript(digits: str) -> int:
    """Parses an integer. One that a browser would round must be sent as a string."""
    assert abs(int(digits)) <= 2**53, digits
    return int(digits)


def token_in(credentials: Path) -> str:
    """The bearer token in a credential file."""
    return str(tomllib.loads(credentials.read_text())["token"])


def link_prefix(url: str) -> str:
    """The path below which the API serves a public link."""
    return "/link/" + url.rsplit("/", 1)[1]


class Response:
    """A buffered HTTP response."""

    def __init__(self, status: int, headers: http.client.HTTPMessage, body: bytes) -> None:
        self.status, self.headers, self.body = status, headers, body

    @classmethod
    def read(cls, response: http.client.HTTPResponse) -> "Response":
        return cls(response.status, response.headers, response.read())

    @property
    def text(self) -> str:
        return self.body.decode(errors="replace")

    def json(self) -> Json:
        parsed: Json = json.loads(self.body, parse_int=exact_in_javascript)
        return parsed

    def __repr__(self) -> str:
        return f"{self.status} {self.body[:500]!r}"


def expect(response: Response, status: int, code: str | None = None) -> Response:
    """Asserts the status and the problem's code."""
    assert response.status == status, f"{response!r} instead of {status}"
    if code:
        assert response.headers["content-type"] == "application/problem+json"
        assert response.json()["code"] == code, response
    return response


class Browser:
    """An HTTP client with a session cookie or a token. Underscores in header names become dashes."""

    # The fixture `http_version` sets it.
    uses_http2 = False
    timeout = DEADLINE_SECONDS

    def __init__(self, url: str, authority: Path | None = None, **headers: str) -> None:
        """`authority` signed the server's certificate. `headers` go with every request."""
        self.url = url
        self.host = urllib.parse.urlsplit(url).netloc
        self.base = urllib.parse.urlsplit(url).path + BASE
        self.cookie = ""
        # The cookie by which a link's guest continues a download.
        self.ticket = ""
        self._tls = ssl.create_default_context(cafile=authority) if authority else None
        self._headers = headers

    def connect(self) -> http.client.HTTPConnection:
        connection = (
            http.client.HTTPSConnection(self.host, timeout=self.timeout, context=self._tls)
            if self._tls
            else http.client.HTTPConnection(self.host, timeout=self.timeout)
        )
        connection.connect()
        return connection

    def headers(self, **more: str) -> dict[str, str]:
        headers = {"cookie": "; ".join(filter(None, [self.cookie, self.ticket])), **self._headers, **more}
        return {name.replace("_", "-"): value for name, value in headers.items()}

    def request(self, method: str, path: str, body: bytes | None = None, **headers: str) -> Response:
        if self.uses_http2:
            response = Response(
                *http2.exchange(self.host, method, self.base + path, self.headers(**headers), body or b"")
            )
        else:
            with contextlib.closing(self.connect()) as connection:
                connection.request(method, self.base + path, body, self.headers(**headers))
                response = Response.read(connection.getresponse())
        for line in response.headers.get_all("set-cookie") or []:
            if line.startswith("cloudsync-download="):
                self.ticket = line.split(";")[0]
            else:
                self.cookie = line.split(";")[0]
        return response

    def request_json(self, method: str, path: str, payload: Json, **headers: str) -> Response:
        return self.request(method, path, json.dumps(payload).encode(), content_type="application/json", **headers)

    def post(self, path: str, payload: Json, **headers: str) -> Response:
        return self.request_json("POST", path, payload, **headers)

    def query(self, endpoint: str, **parameters: str | int) -> Json:
        """The answer to a GET that must succeed."""
        path = f"{endpoint}?{urllib.parse.urlencode(parameters)}" if parameters else endpoint
        return expect(self.request("GET", path), 200).json()

    def open_session(self, login: str, password: str) -> Response:
        return self.post("/session", {"login": login, "password": password})

    def change(self, *changes: Json, **more: Any) -> list[Json]:
        """Applies changes and returns their results."""
        results: list[Json] = expect(self.post("/changes", {"changes": changes, **more}), 200).json()["results"]
        return results

    def mkdir(self, path: str) -> None:
        (result,) = self.change({"op": "mkdir", "path": path, "parents": True})
        assert result["ok"], result

    def names(self, path: str, **more: str) -> list[str]:
        """Lists the names in a folder."""
        return [entry["name"] for entry in self.query("/entries", path=path, **more)["entries"]]

    def put(self, path: str, content: bytes, **headers: str) -> Response:
        """Stores a file."""
        return self.request("PUT", "/content?" + urllib.parse.urlencode({"path": path}), content, **headers)

    def get(self, path: str, **headers: str) -> Response:
        """Reads a file."""
        return self.request("GET", "/content?" + urllib.parse.urlencode({"path": path}), None, **headers)

    def live(self) -> "LiveSocket":
        return LiveSocket(self)


def sign_in(browser: Browser, login: str, password: str) -> Browser:
    """Signs in as a new user, who must first choose a password."""
    expect(browser.request("GET", "/session"), 401, "sign_in_needed")
    expect(browser.open_session(login, "wrong horse"), 401, "wrong_password")
    session = expect(browser.open_session(login, password), 200)
    assert session.json()["is_temporary"]
    attributes = session.headers["set-cookie"].split("; ")
    assert {"HttpOnly", "SameSite=Lax"} <= set(attributes), attributes
    expect(browser.post("/password", {"old": password, "new": PASSWORD}), 204)
    assert not browser.query("/session")["is_temporary"]
    return browser


def new_user(cluster: Cluster, login: str, *options: str) -> Browser:
    """Creates an account and signs it in."""
    return sign_in(Browser(cluster.web), login, cluster.create_account(login, *options).password)


class Upload:
    """A resumable upload."""

    def __init__(self, browser: Browser, path: str, length: int, prefix: str = "", **fields: str) -> None:
        created = expect(self.begin(browser, path, length, prefix, **fields), 201)
        self.browser = browser
        assert created.headers["location"].startswith(browser.base)
        self.address = created.headers["location"].removeprefix(browser.base)

    @staticmethod
    def begin(browser: Browser, path: str, length: int, prefix: str = "", **fields: str) -> Response:
        pairs = {"path": path, **fields}.items()
        metadata = ",".join(f"{name} {base64.b64encode(value.encode()).decode()}" for name, value in pairs)
        headers = {"tus_resumable": "1.0.0", "upload_length": str(length), "upload_metadata": metadata}
        return browser.request("POST", f"{prefix}/uploads", None, **headers)

    def offset(self) -> int:
        """The number of bytes received so far."""
        response = expect(self.browser.request("HEAD", self.address, tus_resumable="1.0.0"), 200)
        return int(response.headers["upload-offset"])

    def send(self, offset: int, content: bytes) -> Response:
        return self.browser.request("PATCH", self.address, content, **PATCH_HEADERS, upload_offset=str(offset))

    def send_and_disconnect(self, offset: int, content: bytes, size: int) -> None:
        """Starts sending the remaining content, then drops the connection after `size` bytes."""
        remaining = str(len(content) - offset)
        headers = self.browser.headers(**PATCH_HEADERS, upload_offset=str(offset), content_length=remaining)
        with contextlib.closing(self.browser.connect()) as connection:
            connection.request("PATCH", self.browser.base + self.address, content[offset : offset + size], headers)
            connection.sock.shutdown(socket.SHUT_WR)
            connection.sock.recv(1000)


class LiveSocket(WebSocket):
    """The WebSocket for live updates."""

    def __init__(self, browser: Browser) -> None:
        super().__init__(browser.connect(), f"{browser.base}/live", browser.headers())

    def send(self, message: Json) -> None:
        self.send_frame(TEXT, json.dumps(message).encode())

    def receive(self) -> Json:
        """The next message."""
        payload = self.receive_frame(TEXT)
        message: Json = {"closed": True} if payload is None else json.loads(payload)
        return message

    def ping(self, payload: bytes) -> bytes | None:
        """The payload of the pong."""
        self.send_frame(PING, payload)
        return self.receive_frame(PONG)
