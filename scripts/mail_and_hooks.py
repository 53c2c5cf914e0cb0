#!/usr/bin/env python3
"""A mail server and a webhook receiver: `mail_and_hooks.py DIRECTORY` writes their ports to `ports` in that directory.

Emails are saved in `mail`. Webhooks are verified with the secret in `secret` and appended to `deliveries`. The receiver
uses the certificate `web.pem` and the key `web.key`.
"""

from __future__ import annotations

import socket
import ssl
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Mailbox
from standardwebhooks import Webhook, WebhookVerificationError

work = Path(sys.argv[1])


class Hook(BaseHTTPRequestHandler):
    """Accepts correctly signed webhooks."""

    def do_POST(self) -> None:
        """Handles one delivery."""
        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            Webhook((work / "secret").read_text().strip()).verify(body, dict(self.headers))
        except (WebhookVerificationError, OSError) as error:
            (work / "refused").write_text(f"{error!r} {body!r} {self.headers}")
            self.send_error(401)
            return
        with (work / "deliveries").open("ab") as deliveries:
            deliveries.write(body + b"\n")
        self.send_response(204)
        self.end_headers()


def main() -> None:
    """Receives emails and webhooks until killed."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    Controller(Mailbox(str(work / "mail")), hostname="127.0.0.1", port=port).start()
    web = HTTPServer(("127.0.0.1", 0), Hook)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(work / "web.pem", work / "web.key")
    web.socket = context.wrap_socket(web.socket, server_side=True)
    (work / "ports.new").write_text(f"{port} {web.server_port}\n")
    (work / "ports.new").rename(work / "ports")
    web.serve_forever()


main()
