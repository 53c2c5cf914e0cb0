"""One request over HTTP/2 without TLS, with the headers that a browser would send."""

import http.client
import socket
from collections.abc import Mapping

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection

from harness.waiting import DEADLINE_SECONDS

STREAM = 1


def exchange(
    host: str, method: str, target: str, headers: Mapping[str, str], body: bytes
) -> tuple[int, http.client.HTTPMessage, bytes]:
    """Returns the status, headers and body. There is no Host header, and each cookie has a line of its own."""
    lines = [(":method", method), (":scheme", "http"), (":authority", host), (":path", target)]
    for name, value in {"content-length": str(len(body)), **headers}.items():
        lines += [(name, part) for part in (value.split("; ") if name == "cookie" else [value]) if part]
    connection = H2Connection(H2Configuration(header_encoding="latin-1"))
    connection.initiate_connection()
    connection.send_headers(STREAM, [(name.encode(), value.encode("latin-1")) for name, value in lines], not body)
    answer, received, rest = http.client.HTTPMessage(), bytearray(), memoryview(body)
    name, _, port = host.rpartition(":")
    with socket.create_connection((name, int(port)), DEADLINE_SECONDS) as line:
        line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            while rest and (size := min(connection.local_flow_control_window(STREAM), 16384)) > 0:
                connection.send_data(STREAM, bytes(rest[:size]), end_stream=len(rest) <= size)
                rest = rest[size:]
            line.sendall(connection.data_to_send())
            data = line.recv(1 << 20)
            assert data, "the server has closed the connection"
            for event in connection.receive_data(data):
                assert not isinstance(event, events.StreamReset), event
                if isinstance(event, events.ResponseReceived):
                    rest = rest[:0]
                    for field, text in event.headers:
                        answer[str(field)] = str(text)
                elif isinstance(event, events.DataReceived):
                    received += event.data
                    connection.acknowledge_received_data(event.flow_controlled_length, STREAM)
                elif isinstance(event, events.StreamEnded):
                    return int(answer[":status"]), answer, bytes(received)
