"""The socket on which systemd receives a service's notifications."""

import contextlib
import socket

from harness.programs import Sandbox


class Notifications:
    """`"READY=1" in notifications` is true once that has arrived."""

    def __init__(self, sandbox: Sandbox, address: str) -> None:
        """The address is a value for NOTIFY_SOCKET: a path, or an abstract name after `@`."""
        self._socket = sandbox.cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self._socket.bind("\0" + address[1:] if address.startswith("@") else address)
        self._socket.setblocking(False)
        self._received = ""

    def __contains__(self, text: str) -> bool:
        with contextlib.suppress(BlockingIOError):
            while True:
                self._received += self._socket.recv(4096).decode() + "\n"
        return text in self._received
