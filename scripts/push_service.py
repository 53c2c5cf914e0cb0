#!/usr/bin/env python3
"""A Web Push service on loopback that also plays the browser: `push_service.py DIRECTORY`.

It serves HTTPS with `web.pem` and `web.key` from the directory, and first prints its port and the subscription keys. For each message
it verifies the VAPID token against the key in `server-key` (PyJWT), decrypts the body (http_ece) and prints one line. Endpoints that
start with /gone respond with 410.
"""

import base64
import json
import os
import re
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import http_ece
import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

work = Path(sys.argv[1])
browser_key = ec.generate_private_key(ec.SECP256R1())
auth_secret = os.urandom(16)


class PushService(BaseHTTPRequestHandler):
    """Accepts push messages."""

    def do_POST(self) -> None:
        """Prints the message, or why it is invalid."""
        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            self.verify_headers()
            message = json.loads(http_ece.decrypt(body, private_key=browser_key, auth_secret=auth_secret))
            line = "{type} {name} by {by}".format(**message)
            status = 410 if self.path.startswith("/gone") else 201
        except Exception as error:  # The test is waiting for a line, whatever went wrong.
            line, status = repr(error), 400
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()
        print(self.path, line, flush=True)

    def verify_headers(self) -> None:
        """Checks what RFC 8030 and RFC 8292 require."""
        assert self.headers["content-encoding"] == "aes128gcm" and int(self.headers["ttl"]) > 0
        token, key = re.fullmatch(r"vapid t=(\S+), k=(\S+)", self.headers["authorization"]).groups()
        assert key == (work / "server-key").read_text().strip(), "not the key that the browser subscribed with"
        point = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), base64.urlsafe_b64decode(key + "="))
        claims = jwt.decode(token, point, ["ES256"], audience=f"https://localhost:{self.server.server_port}")
        assert claims["sub"].startswith("https://") and claims["exp"] <= time.time() + 24 * 3600, claims


def main() -> None:
    """Serves until killed."""
    server = HTTPServer(("127.0.0.1", 0), PushService)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(work / "web.pem", work / "web.key")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    point = browser_key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
    p256dh, auth = (base64.urlsafe_b64encode(key).decode().rstrip("=") for key in (point, auth_secret))
    print(server.server_port, json.dumps({"p256dh": p256dh, "auth": auth}), flush=True)
    server.serve_forever()


main()
