#!/usr/bin/env python3
"""A minimal local OpenID Connect provider that signs every visitor in as the user described in FILE.

    provider.py FILE ADDRESS     FILE has the claims as JSON; the provider's URL is written to ADDRESS once it listens

Claims under `user_info` are served by the UserInfo endpoint instead of being put in tokens.
"""

import base64
import hashlib
import json
import random
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, quote, urlsplit

SIZE = 2048  # Key size in bits; libraries reject shorter keys.
EXPONENT = 65537


def is_prime(n):
    if any(n % small == 0 for small in (3, 5, 7, 11, 13, 17, 19, 23, 29, 31, 37)):
        return False
    odd, twos = n - 1, 0
    while odd % 2 == 0:
        odd, twos = odd // 2, twos + 1
    for _ in range(20):
        x = pow(random.randrange(2, n - 1), odd, n)
        if x not in (1, n - 1) and not any((x := pow(x, 2, n)) == n - 1 for _ in range(twos - 1)):
            return False
    return True


def prime():
    while True:
        n = random.getrandbits(SIZE // 2) | 3 << (SIZE // 2 - 2) | 1
        if n % EXPONENT != 1 and is_prime(n):
            return n


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


P, Q = prime(), prime()
MODULUS, SECRET = P * Q, pow(EXPONENT, -1, (P - 1) * (Q - 1))
SHA256 = bytes.fromhex("3031300d060960864801650304020105000420")


def sign(claims):
    """Signs a token with RS256 (RFC 8017, 8.2.1)."""
    head = base64url(json.dumps({"alg": "RS256", "kid": "1"}).encode())
    signed = f"{head}.{base64url(json.dumps(claims).encode())}"
    tail = SHA256 + hashlib.sha256(signed.encode()).digest()
    padded = b"\0\1" + b"\xff" * (SIZE // 8 - 3 - len(tail)) + b"\0" + tail
    return f"{signed}.{base64url(pow(int.from_bytes(padded, 'big'), SECRET, MODULUS).to_bytes(SIZE // 8, 'big'))}"


def user_claims():
    with open(sys.argv[1]) as file:
        return json.load(file)


class Provider(BaseHTTPRequestHandler):
    grants = {}

    def respond(self, status, content, **headers):
        body = json.dumps(content).encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": str(len(body)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        url = urlsplit(self.path)
        if url.path == "/.well-known/openid-configuration":
            self.respond(200, {
                "issuer": issuer,
                "authorization_endpoint": issuer + "/authorize",
                "token_endpoint": issuer + "/token",
                "jwks_uri": issuer + "/keys",
                "userinfo_endpoint": issuer + "/userinfo",
                "response_types_supported": ["code"],
                "subject_types_supported": ["public"],
                "id_token_signing_alg_values_supported": ["RS256"],
            })
        elif url.path == "/userinfo" and self.headers["Authorization"] == "Bearer a":
            claims = user_claims()
            self.respond(200, {"sub": claims["sub"], **claims.get("user_info", {})})
        elif url.path == "/keys":
            numbers = {"n": base64url(MODULUS.to_bytes(SIZE // 8, "big")), "e": base64url(EXPONENT.to_bytes(3, "big"))}
            self.respond(200, {"keys": [{"kty": "RSA", "use": "sig", "kid": "1", **numbers}]})
        elif url.path == "/authorize":
            params = {name: values[0] for name, values in parse_qs(url.query).items()}
            code = str(random.getrandbits(64))
            self.grants[code] = params
            redirect = f"{params['redirect_uri']}?code={code}&state={quote(params['state'])}"
            self.respond(302, {}, Location=redirect)
        else:
            self.respond(404, {})

    def do_POST(self):
        params = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        grant = self.grants.pop(params["code"][0], None)
        challenge = base64url(hashlib.sha256(params["code_verifier"][0].encode()).digest())
        if grant is None or grant["code_challenge"] != challenge:
            return self.respond(400, {"error": "invalid_grant"})
        now = int(time.time())
        claims = {"iss": issuer, "aud": grant["client_id"], "iat": now, "exp": now + 300, "nonce": grant["nonce"]}
        claims.update({name: value for name, value in user_claims().items() if name != "user_info"})
        self.respond(200, {"access_token": "a", "token_type": "Bearer", "id_token": sign(claims)})

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Provider)
issuer = f"http://127.0.0.1:{server.server_port}"
with open(sys.argv[2], "w") as address:
    address.write(issuer)
server.serve_forever()
