#!/usr/bin/env python3
"""A stock tus client on an unreliable connection: `uploads.py URL COOKIE FILE PATH CUTS`.

The connection is cut CUTS times, each after a share of the file. The client retries dropped connections and server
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


class Line:
    """A slow proxy that cuts long connections a set number of times."""

    def __init__(self, server: str, share: int, cuts: int) -> None:
        host, port = server.rsplit(":", 1)
        self.server = (host, int(port))
        self.share = share
        self.cuts = cuts
        self.sent = 0
        self.door = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.listen, daemon=True).start()

    def address(self) -> str:
        """The proxy's address."""
        return f"127.0.0.1:{self.door.getsockname()[1]}"

    def listen(self) -> None:
        """Accepts connections in a loop."""
        while True:
            near, _ = self.door.accept()
            try:
                far = socket.create_connection(self.server)
            except OSError:
                near.close()
                continue
            threading.Thread(target=self.back, args=(far, near), daemon=True).start()
            threading.Thread(target=self.forth, args=(near, far), daemon=True).start()

    def forth(self, near: socket.socket, far: socket.socket) -> None:
        """Forwards client data, up to the connection's limit."""
        passed = 0
        try:
            while piece := near.recv(65536):
                far.sendall(piece)
                passed += len(piece)
                self.sent += len(piece)
                if self.cuts > 0 and passed > self.share:
                    self.cuts -= 1
                    break
        except OSError:
            pass
        end(near, far)

    @staticmethod
    def back(far: socket.socket, near: socket.socket) -> None:
        """Forwards server data."""
        try:
            while piece := far.recv(65536):
                near.sendall(piece)
        except OSError:
            pass
        end(near, far)


def end(*sockets: socket.socket) -> None:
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
    line = Line(urllib.parse.urlsplit(url).netloc, size // (int(cuts) + 1), int(cuts))
    tus = client.TusClient(f"http://{line.address()}/api/v1/uploads", headers={"Cookie": cookie})
    uploader = tus.uploader(file, metadata={"path": path}, retries=RETRIES, retry_delay=0.5)
    uploader.set_url(uploader.create_url())
    uploader.offset = 0
    print("it has begun", flush=True)
    uploader.upload()
    assert line.cuts == 0, f"{line.cuts} cuts are left"
    print(f"{line.sent} bytes were sent of {size}")


if __name__ == "__main__":
    main()
