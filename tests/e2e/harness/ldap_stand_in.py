"""An LDAP server with habits that neither real one has: Microsoft's ranges of members, and answers that break off."""

import socketserver
import threading
from collections.abc import Iterator
from io import BufferedIOBase, BytesIO

from harness.programs import Sandbox

RANGE_SIZE = 4
SEQUENCE, SET, TEXT, NUMBER, CODE = 0x30, 0x31, 0x04, 0x02, 0x0A
SEARCH, ENTRY, DONE, CONTROLS = 0x63, 0x64, 0x65, 0xA0


def encode(tag: int, *parts: bytes | str) -> bytes:
    content = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    return bytes([tag, 0x84]) + len(content).to_bytes(4) + content


def elements(stream: BufferedIOBase) -> Iterator[tuple[int, bytes]]:
    while head := stream.read(2):
        yield head[0], stream.read(head[1] if head[1] < 0x80 else int.from_bytes(stream.read(head[1] - 0x80)))


def entry(dn: str, attributes: dict[str, list[str]]) -> bytes:
    listed = (
        encode(SEQUENCE, encode(TEXT, name), encode(SET, *(encode(TEXT, value) for value in values)))
        for name, values in attributes.items()
    )
    return encode(ENTRY, encode(TEXT, dn), encode(SEQUENCE, *listed))


class LdapStandIn:
    """Anybody may read its people, who are all in the group `all`. It tells searches apart by their attributes."""

    def __init__(self, sandbox: Sandbox, names: list[str]) -> None:
        self.names = names
        # "connection", "paging" or "range": what breaks off before the last person.
        self.fault: str | None = None
        serve = self._serve

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                for reply in serve(self.rfile):
                    self.wfile.write(reply)

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads = True
        self.url = f"ldap://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        sandbox.cleanup.callback(server.server_close)
        sandbox.cleanup.callback(server.shutdown)

    def _serve(self, requests: BufferedIOBase) -> Iterator[bytes]:
        for _, message in elements(requests):
            (_, number), (kind, search), *controls = elements(BytesIO(message))
            if kind != SEARCH:
                return
            *_, (_, listed) = elements(BytesIO(search))
            wanted = [name.decode() for _, name in elements(BytesIO(listed))]
            entries, paging = self._entries(wanted), b""
            if "uid" in wanted and self.fault == "paging":
                entries.pop()
                if b"more" not in controls[0][1]:
                    cookie = encode(TEXT, encode(SEQUENCE, encode(NUMBER, b"\0"), encode(TEXT, "more")))
                    paging = encode(CONTROLS, encode(SEQUENCE, encode(TEXT, "1.2.840.113556.1.4.319"), cookie))
            replies = [*entries, encode(DONE, encode(CODE, b"\0"), encode(TEXT), encode(TEXT)) + paging]
            is_cut = "uid" in wanted and self.fault == "connection"
            yield b"".join(encode(SEQUENCE, encode(NUMBER, number), it) for it in (replies[:-2] if is_cut else replies))
            if is_cut:
                return

    def _entries(self, wanted: list[str]) -> list[bytes]:
        if "uid" in wanted:
            return [entry(f"uid={name},o=x", {"entryUUID": [name], "uid": [name]}) for name in self.names]
        asked = next((name for name in wanted if name.startswith("member")), None)
        if asked is None:
            return [entry("", {})] if wanted == ["supportedCapabilities"] else []
        start = int(asked.partition("=")[2].removesuffix("-*") or 0)
        end = "*" if start + RANGE_SIZE >= len(self.names) else str(start + RANGE_SIZE - 1)
        part = {f"member;range={start}-{end}": [f"uid={name},o=x" for name in self.names[start : start + RANGE_SIZE]]}
        is_withheld = end == "*" and self.fault == "range"
        return [entry("cn=all,o=x", {"entryUUID": ["all"], "cn": ["all"], **({} if is_withheld else part)})]
