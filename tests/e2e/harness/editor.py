"""A client of live documents (docs/reference/collab.md)."""

import json
import time
from collections.abc import Callable

from pycrdt import Decoder, Doc, Text, write_var_uint

from harness.waiting import DEADLINE_SECONDS
from harness.web_api import Browser, Json
from harness.web_socket import BINARY, WebSocket

STEP_1, STEP_2, UPDATE, AWARENESS, DENIED = b"\0\0", b"\0\1", b"\0\2", b"\1", b"\2\0"
ACKNOWLEDGEMENT, STATUS = bytes([102]), bytes([103])


class Closed(ConnectionError):
    """The connection has ended, with this code."""


def sized(payload: bytes) -> bytes:
    return write_var_uint(len(payload)) + payload


class Editor:
    """It reads messages only while it waits for something. Positions count UTF-8 bytes."""

    def __init__(self, browser: Browser, file: str, prefix: str = "") -> None:
        self.browser, self._path = browser, f"{prefix}/collab/{file}"
        self.doc: Doc[Text] = Doc()
        self.content = self.doc.get("content", type=Text)
        self.status: Json = {}
        self.cursors: dict[int, Json] = {}
        self.was_denied = False
        self._socket: WebSocket | None = None
        self._asked = self._acknowledged = self._step_2_count = 0

    @classmethod
    def open(cls, browser: Browser, path: str, prefix: str = "") -> "Editor":
        return cls(browser, browser.query(f"{prefix}/entry", path=path)["id"], prefix).connect()

    @property
    def text(self) -> str:
        return str(self.content)

    def connect(self, query: str = "") -> "Editor":
        """Returns once it has the server's text, or was refused. Its own edits follow."""
        self.disconnect()
        path = f"{self.browser.base}{self._path}?status=true{query}"
        self._socket = WebSocket(self.browser.connect(), path, self.browser.headers())
        if self._socket.status != 101:
            raise Closed(self._socket.status)
        self.send(STEP_1, self.doc.get_state())
        count, self.was_denied = self._step_2_count, False
        return self.wait_until(lambda: self._step_2_count > count or self.was_denied)

    def disconnect(self) -> None:
        if self._socket:
            self._socket.close()
        self._socket = None

    def send(self, kind: bytes, payload: bytes) -> None:
        if self._socket:
            self._socket.send_frame(BINARY, kind + sized(payload))

    def type(self, text: str, at: int | None = None, deleted: int = 0) -> "Editor":
        """Replaces a range, or appends."""
        before = self.doc.get_state()
        with self.doc.transaction():
            at = len(self.content) if at is None else at
            if deleted:
                del self.content[at : at + deleted]
            self.content.insert(at, text)
        self.send(UPDATE, self.doc.get_update(before))
        return self

    def show_cursor(self, state: Json, clock: int = 1) -> None:
        entry = write_var_uint(self.doc.client_id) + write_var_uint(clock) + sized(json.dumps(state).encode())
        self.send(AWARENESS, write_var_uint(1) + entry)

    def save(self) -> "Editor":
        """Waits for the acknowledgement of all edits."""
        self._asked += 1
        self.send(ACKNOWLEDGEMENT, str(self._asked).encode())
        return self.wait_until(lambda: self._acknowledged == self._asked)

    def wait_for(self, text: str) -> "Editor":
        return self.wait_until(lambda: self.text == text)

    def wait_for_file(self) -> "Editor":
        """Waits until the server says that the file has all edits."""
        return self.save().wait_until(lambda: self.status["is_in_file"])

    def close_code(self) -> int:
        try:
            self.wait_until(lambda: False)
        except Closed as closed:
            return int(closed.args[0])
        raise AssertionError("unreachable")

    def wait_until(self, condition: Callable[[], object]) -> "Editor":
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not condition():
            assert self._socket, "it is connected"
            assert time.monotonic() < deadline, f"still waiting, with {self.text[:500]!r} and {self.status}"
            message = self._socket.receive_frame(BINARY)
            if message is None:
                code = self._socket.close_code
                self.disconnect()
                raise Closed(code)
            kind = message[: 2 if message[0] in (0, 2) else 1]
            self._receive(kind, Decoder(message[len(kind) :]).read_message() or b"")
        return self

    def _receive(self, kind: bytes, payload: bytes) -> None:
        if kind == STEP_1:
            self.send(STEP_2, self.doc.get_update(payload))
        elif kind in (STEP_2, UPDATE):
            self.doc.apply_update(payload)
            self._step_2_count += kind == STEP_2
        elif kind == STATUS:
            self.status = json.loads(payload)
        elif kind == ACKNOWLEDGEMENT:
            self._acknowledged = int(payload)
        elif kind == DENIED:
            self.was_denied = True
        elif kind == AWARENESS:
            decoder = Decoder(payload)
            for _ in range(decoder.read_var_uint()):
                client, _, state = decoder.read_var_uint(), decoder.read_var_uint(), decoder.read_var_string()
                self.cursors.pop(client, None)
                self.cursors |= {} if state == "null" else {client: json.loads(state)}
