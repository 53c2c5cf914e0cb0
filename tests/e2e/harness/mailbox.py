"""A mail server on loopback that keeps what it receives."""

import email
import email.policy
import queue
import re
import socketserver
import ssl
import threading

from harness.programs import Sandbox
from harness.waiting import DEADLINE_SECONDS


class Mailbox:
    def __init__(self, sandbox: Sandbox, skips: str = "^$", tls: ssl.SSLContext | None = None) -> None:
        """`skips` matches the subjects of notices that are sent in the background, and so in no certain order."""
        self._skips = skips
        self._received: queue.Queue[bytes] = queue.Queue()
        received = self._received

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                self.wfile.write(b"220 ready\r\n")
                for line in self.rfile:
                    if line.upper().startswith(b"DATA"):
                        self.wfile.write(b"354 go on\r\n")
                        received.put(b"".join(iter(self.rfile.readline, b".\r\n")))
                    self.wfile.write(b"221 bye\r\n" if line.upper().startswith(b"QUIT") else b"250 ok\r\n")

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads = True
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        self.variables = {
            "CLOUDSYNC_MAIL__SERVER": f"{'smtps' if tls else 'smtp'}://127.0.0.1:{server.server_address[1]}",
            "CLOUDSYNC_MAIL__FROM": "files@example.org",
        }
        threading.Thread(target=server.serve_forever, daemon=True).start()
        sandbox.cleanup.callback(server.server_close)
        sandbox.cleanup.callback(server.shutdown)

    @property
    def is_empty(self) -> bool:
        return self._received.empty()

    def next_text(self, to: str) -> str:
        """The text of the next email, which must be to this address."""
        message = email.message_from_bytes(self._received.get(timeout=DEADLINE_SECONDS), policy=email.policy.default)
        if re.search(self._skips, message["subject"]):
            return self.next_text(to)
        assert message["to"] == to, message
        return str(message.get_content())

    def next_link(self, to: str) -> list[str]:
        """The parts of the fragment of the link in the next email."""
        text = self.next_text(to)
        found = re.search(r"http\S+#(\S+)", text)
        assert found, text
        return found[1].split(":")
