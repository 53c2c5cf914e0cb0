#!/usr/bin/env python3
"""A stock tus client on an unreliable connection: `uploads.py URL COOKIE FILE PATH CUTS`.

The connection is cut CUTS times, at even intervals. The client retries dropped connections and server
outages. Prints the total number of bytes sent.
"""

from __future__ import annotations

import os
import socket
import sys
import threading
import urllib.parse

from tusclient import client

RETRIES = 60


class FlakyProxy:
    """A slow proxy that cuts long connections a set number of times."""

    def __init__(self, server: str, cut_after: int, cuts: int) -> None:
        host, port = server.rsplit(":", 1)
        self.server = (host, int(port))
        self.cut_after = cut_after
        self.cuts = cuts
        self.sent = 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.listen, daemon=True).start()

    def address(self) -> str:
        """The proxy's address."""
        return f"127.0.0.1:{self.listener.getsockname()[1]}"

    def listen(self) -> None:
        """Accepts connections in a loop."""
        while True:
            downstream, _ = self.listener.accept()
            try:
                upstream = socket.create_connection(self.server)
            except OSError:
                downstream.close()
                continue
            threading.Thread(target=self.forward_responses, args=(upstream, downstream), daemon=True).start()
            threading.Thread(target=self.forward_requests, args=(downstream, upstream), daemon=True).start()

    def forward_requests(self, downstream: socket.socket, upstream: socket.socket) -> None:
        """Forwards client data, up to the connection's limit."""
        forwarded = 0
        try:
            while data := downstream.recv(65536):
                upstream.sendall(data)
                forwarded += len(data)
                self.sent += len(data)
                if self.cuts > 0 and forwarded > self.cut_after:
                    self.cuts -= 1
                    break
        except OSError:
            pass
        close_all(downstream, upstream)

    @staticmethod
    def forward_responses(upstream: socket.socket, downstream: socket.socket) -> None:
        """Forwards server data."""
        try:
            while data := upstream.recv(65536):
                downstream.sendall(data)
        except OSError:
            pass
        close_all(downstream, upstream)


def close_all(*sockets: socket.socket) -> None:
    """Closes both sides."""
    for each in sockets:
        try:
            each.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        each.close()


def main() -> None:
    """Stores the file."""
    url, cookie, file, path, cuts = sys.argv[1:]
    size = os.path.getsize(file)
    proxy = FlakyProxy(urllib.parse.urlsplit(url).netloc, size // (int(cuts) + 1), int(cuts))
    tus = client.TusClient(f"http://{proxy.address()}/api/v1/uploads", headers={"Cookie": cookie})
    uploader = tus.uploader(file, metadata={"path": path}, retries=RETRIES, retry_delay=0.5)
    uploader.set_url(uploader.create_url())
    uploader.offset = 0
    print("started", flush=True)
    uploader.upload()
    assert proxy.cuts == 0, f"{proxy.cuts} cuts are left"
    print(f"{proxy.sent} bytes were sent of {size}")


if __name__ == "__main__":
    main()
