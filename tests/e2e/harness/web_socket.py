"""A minimal WebSocket client."""

import base64
import http.client
import os
import struct

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10


class WebSocket:
    def __init__(self, connection: http.client.HTTPConnection, path: str, headers: dict[str, str]) -> None:
        key = base64.b64encode(os.urandom(16)).decode()
        upgrade = {"connection": "Upgrade", "upgrade": "websocket", "sec-websocket-version": "13"}
        connection.request("GET", path, headers={**headers, **upgrade, "sec-websocket-key": key})
        self._connection = connection
        self._source = connection.sock.makefile("rb")
        if not (line := self._source.readline()):
            raise ConnectionResetError("the server closed the connection")
        self.status = int(line.split()[1])
        # The code of the server's close frame.
        self.close_code: int | None = None
        while self._source.readline().strip():
            pass

    def send_frame(self, opcode: int, payload: bytes) -> None:
        size = len(payload)
        if size < 126:
            length = bytes([0x80 | size])
        else:
            length = struct.pack(">BH", 0x80 | 126, size) if size < 2**16 else struct.pack(">BQ", 0x80 | 127, size)
        mask = bytes(4)
        self._connection.sock.sendall(bytes([0x80 | opcode]) + length + mask + payload)

    def receive_frame(self, opcode: int) -> bytes | None:
        """Skips frames of other kinds. None if the connection closes first."""
        while len(head := self._source.read(2)) == 2:
            size = head[1] & 127
            if size >= 126:
                size = int.from_bytes(self._source.read(2 if size == 126 else 8))
            payload: bytes = self._source.read(size)
            if len(payload) < size:
                break
            if head[0] & 15 == CLOSE:
                self.close_code = int.from_bytes(payload[:2])
                break
            if head[0] & 15 == opcode:
                return payload
        return None

    def close(self) -> None:
        self._source.close()
        self._connection.close()
