"""An identity provider's side of SCIM."""

import json
import urllib.parse
from typing import Any

from harness.cluster import Cluster
from harness.web_api import Browser, Json, Response, expect

CORE = "urn:ietf:params:scim:schemas:core:2.0:"
USERS = "/Users"


class Scim:
    def __init__(self, cluster: Cluster, token: str | None = None) -> None:
        """With a new provisioner's token, unless another is given."""
        self.token = cluster.admin.json("admin", "directory", "scim-token")["token"] if token is None else token
        self._browser = Browser(cluster.web, Authorization=f"Bearer {self.token}")
        self._browser.base = "/scim/v2"
        self.url = f"http://{self._browser.host}/scim/v2"

    def send(self, method: str, path: str, payload: Json | None = None) -> Response:
        body = None if payload is None else json.dumps(payload).encode()
        return self._browser.request(method, path, body, content_type="application/scim+json")

    def get(self, path: str, **parameters: str | int) -> Json:
        return self._browser.query(path, **parameters)

    def find(self, path: str, condition: str) -> list[str]:
        """The ids of those that pass a filter."""
        return [resource["id"] for resource in self.get(path, filter=condition)["Resources"]]

    def add_user(self, name: str, **attributes: Any) -> str:
        """Returns the id. The address is NAME@example.test."""
        user = {"userName": name, "active": True, "emails": [{"type": "work", "value": f"{name}@example.test"}]}
        return self._add("User", user | attributes)

    def add_group(self, name: str, *members: str, **attributes: Any) -> str:
        group = {"displayName": name, "members": [{"value": member} for member in members]}
        return self._add("Group", group | attributes)

    def members(self, group: str) -> list[str]:
        return [member["value"] for member in self.get(f"/Groups/{group}")["members"]]

    def patch(self, path: str, *operations: Json) -> Response:
        schemas = ["urn:ietf:params:scim:api:messages:2.0:PatchOp"]
        return self.send("PATCH", path, {"schemas": schemas, "Operations": operations})

    def _add(self, kind: str, attributes: Json) -> str:
        created = expect(self.send("POST", f"/{kind}s", {"schemas": [CORE + kind], **attributes}), 201)
        assert urllib.parse.unquote(created.headers["location"]) == f"{self.url}/{kind}s/{created.json()['id']}"
        return str(created.json()["id"])


def refusal(response: Response) -> tuple[int, str | None]:
    """The status and the `scimType` of an error."""
    error = response.json()
    assert response.headers["content-type"] == "application/scim+json"
    assert (error["status"], bool(error["detail"])) == (str(response.status), True), response
    return response.status, error.get("scimType")
