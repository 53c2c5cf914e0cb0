"""A minimal OpenID Connect provider on loopback."""

import base64
import hashlib
import json
import secrets
import time
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa
from jwt.algorithms import RSAAlgorithm

from harness.http_server import HttpServer, Reply, Request
from harness.programs import Sandbox

ACCESS_TOKEN = "a"


def json_reply(content: object, status: int = 200) -> Reply:
    return Reply(status, json.dumps(content).encode(), {"Content-Type": "application/json"})


class Provider:
    """Signs every visitor in as the user whom `claims` and `user_info` describe."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.claims: dict[str, Any] = {}
        # Claims that only the UserInfo endpoint serves.
        self.user_info: dict[str, Any] = {}
        self._key = rsa.generate_private_key(65537, 2048)
        self._grants: dict[str, dict[str, str]] = {}
        # The subject of each refresh token.
        self._refreshable: dict[str, str] = {}
        self._server = HttpServer(sandbox, self._respond)
        self.issuer = self._server.url

    def knows_visitor_as(self, subject: str, name: str, *groups: str) -> None:
        self.claims = {"sub": subject, "preferred_username": name, **({"groups": groups} if groups else {})}

    def dismiss(self, subject: str) -> None:
        """Refuses the refresh tokens that this user has so far."""
        self._refreshable = {token: owner for token, owner in self._refreshable.items() if owner != subject}

    def close(self) -> None:
        self._server.close()

    def _respond(self, request: Request) -> Reply:
        url = urlsplit(request.path)
        match url.path:
            case "/.well-known/openid-configuration":
                return json_reply(self._configuration())
            case "/keys":
                key = RSAAlgorithm.to_jwk(self._key.public_key(), as_dict=True)
                return json_reply({"keys": [{"kty": "RSA", "use": "sig", "kid": "1", "n": key["n"], "e": key["e"]}]})
            case "/authorize":
                return self._authorize(dict(parse_qsl(url.query)))
            case "/token":
                return self._issue_token(dict(parse_qsl(request.body.decode())))
            case "/userinfo" if request.headers["Authorization"] == f"Bearer {ACCESS_TOKEN}":
                return json_reply({"sub": self.claims["sub"], **self.user_info})
        return json_reply({}, 404)

    def _configuration(self) -> dict[str, object]:
        return {
            "issuer": self.issuer,
            "authorization_endpoint": f"{self.issuer}/authorize",
            "token_endpoint": f"{self.issuer}/token",
            "jwks_uri": f"{self.issuer}/keys",
            "userinfo_endpoint": f"{self.issuer}/userinfo",
            "scopes_supported": ["openid", "profile", "email", "offline_access"],
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256"],
        }

    def _authorize(self, grant: dict[str, str]) -> Reply:
        code = secrets.token_hex(8)
        self._grants[code] = grant
        query = urlencode({"code": code, "state": grant["state"]})
        return Reply(302, headers={"Location": f"{grant['redirect_uri']}?{query}"})

    def _issue_token(self, form: dict[str, str]) -> Reply:
        if form["grant_type"] == "refresh_token":
            return self._refresh(form["refresh_token"])
        grant = self._grants.pop(form["code"], None)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(form["code_verifier"].encode()).digest()).rstrip(b"=")
        if grant is None or grant["code_challenge"] != challenge.decode():
            return json_reply({"error": "invalid_grant"}, 400)
        now = int(time.time())
        claims = {"iss": self.issuer, "aud": grant["client_id"], "iat": now, "exp": now + 300, "nonce": grant["nonce"]}
        token = jwt.encode(claims | self.claims, self._key, "RS256", {"kid": "1"})
        answer = {"access_token": ACCESS_TOKEN, "token_type": "Bearer", "id_token": token}
        if "offline_access" in grant["scope"].split():
            answer["refresh_token"] = secrets.token_hex(8)
            self._refreshable[answer["refresh_token"]] = self.claims["sub"]
        return json_reply(answer)

    def _refresh(self, token: str) -> Reply:
        if token not in self._refreshable:
            return json_reply({"error": "invalid_grant"}, 400)
        return json_reply({"access_token": ACCESS_TOKEN, "token_type": "Bearer"})
