"""A Web Push service on loopback that also plays the browser."""

# mypy: disable-error-code="import-untyped"

import base64
import json
import os
import re
import time

import http_ece
import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.certificates import Certificate
from harness.http_server import HttpServer, Reply, Request
from harness.programs import Sandbox
from harness.waiting import eventually


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class PushService:
    """Verifies and decrypts each message. Endpoints that start with /gone respond with 410."""

    def __init__(self, sandbox: Sandbox, certificate: Certificate) -> None:
        # The VAPID key that the browser subscribed with.
        self.server_key = ""
        # For each message, its endpoint and what it says or why it is invalid.
        self.unread: list[str] = []
        self._browser_key = ec.generate_private_key(ec.SECP256R1())
        self._auth_secret = os.urandom(16)
        point = self._browser_key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        self.subscription_keys = {"p256dh": base64url(point), "auth": base64url(self._auth_secret)}
        server = HttpServer(sandbox, self._receive, certificate)
        self.url, self.port = server.url, server.port

    def next_message(self) -> str:
        return eventually(lambda: self.unread.pop(0) if self.unread else None)

    def _receive(self, request: Request) -> Reply:
        try:
            self._verify_headers(request)
            plain = http_ece.decrypt(request.body, private_key=self._browser_key, auth_secret=self._auth_secret)
            line = "{type} {name} by {by}".format(**json.loads(plain))
            status = 410 if request.path.startswith("/gone") else 201
        except Exception as error:  # The test is waiting for a line, whatever went wrong.
            line, status = repr(error), 400
        self.unread.append(f"{request.path} {line}")
        return Reply(status)

    def _verify_headers(self, request: Request) -> None:
        """Checks what RFC 8030 and RFC 8292 require."""
        assert request.headers["content-encoding"] == "aes128gcm"
        assert int(request.headers["ttl"]) > 0
        vapid = re.fullmatch(r"vapid t=(\S+), k=(\S+)", request.headers["authorization"])
        assert vapid, request.headers["authorization"]
        token, key = vapid.groups()
        assert key == self.server_key, "not the key that the browser subscribed with"
        point = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), base64.urlsafe_b64decode(key + "="))
        claims = jwt.decode(token, point, ["ES256"], audience=self.url)
        assert claims["sub"].startswith("https://"), claims
        assert claims["exp"] <= time.time() + 24 * 3600, claims
