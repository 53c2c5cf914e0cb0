#!/usr/bin/env python3
"""Tests the web API's history and account endpoints: `history_and_accounts.py URL LOGIN PASSWORD`, as an administrator.

Prints one line per case, then the totals.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import struct
import sys
import time
import urllib.parse

from api import Browser, Json, eventually, expect, sign_in, run_cases


def now() -> int:
    """Unix milliseconds, later than every earlier response."""
    time.sleep(0.01)
    millis = int(time.time() * 1000)
    time.sleep(0.01)
    return millis


def totp_code(secret: str) -> str:
    """The current authenticator code (RFC 6238)."""
    key = base64.b32decode(secret + "=" * (-len(secret) % 8))
    digest = hmac.new(key, struct.pack(">Q", int(time.time()) // 30), hashlib.sha1).digest()
    offset = digest[-1] & 15
    number: int = struct.unpack(">I", digest[offset : offset + 4])[0] & 0x7FFFFFFF
    return f"{number % 1_000_000:06}"


class Cases:
    """Cases run in order and build on each other's state."""

    def __init__(self, me: Browser) -> None:
        self._me = me
        self._url = f"http://{me.host}"

    def _entries_at(self, path: str, timestamp: int) -> list[Json]:
        response = self._me.request("GET", "/past?" + urllib.parse.urlencode({"path": path, "time": timestamp}))
        expect(response, 200)
        entries: list[Json] = response.json()["entries"]
        return entries

    def a_folder_is_shown_as_it_was(self) -> None:
        """The listing is unaffected by later saves, renames, replacements, moves and removal of a parent."""
        me = self._me
        me.change({"op": "mkdir", "path": "/was/inner", "parents": True})
        for path, text in {"/was/kept": b"1", "/was/saved": b"old", "/was/gone": b"3", "/was/inner/deep": b"4"}.items():
            expect(me.put(path, text), 200)
        self.timestamp = now()
        expect(me.put("/was/saved", b"newer"), 200)
        expect(me.put("/was/new", b"5"), 200)
        me.change({"op": "remove", "path": "/was/gone"}, {"op": "move", "path": "/was/kept", "to": "/kept elsewhere"})
        expect(me.put("/was/tmp", b"replaced"), 200)
        me.change({"op": "move", "path": "/was/tmp", "to": "/was/saved", "replace": True})
        sizes = {entry["name"]: entry["size"] for entry in self._entries_at("/was", self.timestamp)}
        assert sizes == {"kept": 1, "saved": 3, "gone": 1, "inner": 0}, sizes
        me.change({"op": "remove", "path": "/was"})
        assert [entry["name"] for entry in self._entries_at("/was/inner", self.timestamp)] == ["deep"]
        assert "was" in [entry["name"] for entry in self._entries_at("/", self.timestamp)]

    def a_folder_is_restored_as_it_was(self) -> None:
        """Restores the old contents and keeps newer entries."""
        payload = {"path": "/", "time": self.timestamp, "names": ["was", "never"]}
        response = self._me.request_json("POST", "/past", payload)
        expect(response, 200)
        first, second = response.json()["results"]
        assert first == {"ok": True}, first
        assert second["problem"]["code"] == "not_found", second
        assert self._me.names("/was") == ["gone", "inner", "kept", "new", "saved"]
        assert self._me.get("/was/saved").body == b"old"
        assert self._me.get("/was/kept").body == b"1"

    def activity_is_listed(self) -> None:
        """Activity is listed newest first."""
        response = self._me.request("GET", "/activity?path=/was/new")
        expect(response, 200)
        events = [(each["what"], each["who"]) for each in response.json()["activities"]]
        assert events == [("created", "me")], events

    def keys_and_tokens_are_created(self) -> None:
        """A new token authenticates."""
        key = self._me.request_json("POST", "/keys", {"name": "backup", "role": "viewer"})
        expect(key, 200)
        assert key.json()["endpoint"].startswith("http://127.0.0.1:"), key.json()
        token = self._me.request_json("POST", "/tokens", {"name": "script", "valid_ms": 60_000}).json()["token"]
        expect(Browser(self._url).request("GET", "/session", authorization=f"Bearer {token}"), 200)

    def two_factor_sign_in_requires_a_code(self) -> None:
        """Two-factor authentication can be turned on and off."""
        created = self._me.request("POST", "/codes/new").json()
        assert created["secret"] in created["uri"]
        response = self._me.request_json("POST", "/codes", {"code": totp_code(created["secret"]), "sealed": created["sealed"]})
        expect(response, 200)
        recovery = response.json()["codes"]
        assert self._me.request("GET", "/session").json()["recovery_count"] == len(recovery)
        other = {"login": "me", "password": "another horse"}
        expect(Browser(self._url).request_json("POST", "/session", other), 401, "code_needed")
        expect(Browser(self._url).request_json("POST", "/session", {**other, "code": recovery[0]}), 200)
        expect(self._me.request_json("POST", "/codes/end", {"code": recovery[1]}), 204)

    def administrators_manage_accounts(self) -> None:
        """Other users are denied."""
        me = self._me
        assert me.request("GET", "/session").json()["is_admin"] is True
        created = me.request_json("POST", "/accounts", {"login": "carol", "name": "Carol", "quota": 1000})
        expect(created, 200)
        carol = Browser(self._url)
        sign_in(carol, "carol", created.json()["password"])
        for method, path in [("GET", "/accounts"), ("GET", "/audit"), ("GET", "/cluster"), ("GET", "/cluster/maintenance")]:
            expect(carol.request(method, path), 403, "denied")
        expect(carol.request_json("POST", "/accounts", {"login": "dave"}), 403, "denied")
        logins: list[str] = []
        after: str | None = ""
        while after is not None:
            page = me.request("GET", "/accounts?" + urllib.parse.urlencode({"after": after} if after else {})).json()
            logins += [account["login"] for account in page["accounts"]]
            after = page["next"]
        assert {"me", "carol"} <= set(logins) and len(logins) == len(set(logins)), logins
        expect(me.request_json("POST", "/accounts/carol", {"change": "disable"}), 200)
        expect(carol.request("GET", "/session"), 401, "sign_in_needed")
        expect(me.request_json("POST", "/accounts/carol", {"change": "enable"}), 200)
        password = me.request_json("POST", "/accounts/carol", {"change": "reset"}).json()["password"]
        sign_in(carol, "carol", password)
        actions = {line["action"] for line in me.request("GET", "/audit").json()["lines"]}
        assert {"account.create", "account.reset"} <= actions, actions

    def group_and_direct_access_can_be_removed(self) -> None:
        """A user can leave a shared folder."""
        me, carol = self._me, Browser(self._url)
        expect(carol.request_json("POST", "/session", {"login": "carol", "password": "another horse"}), 200)
        expect(me.request_json("POST", "/groups", {"name": "band"}), 204)
        expect(me.request_json("POST", "/groups/band", {"add": ["carol"]}), 200)
        assert [each["who"] for each in carol.request("GET", "/groups/band").json()["members"]] == ["carol"]
        ns = me.request_json("POST", "/shares", {"path": "/was"}).json()["ns"]
        changes = [{"who": "carol", "role": "viewer"}, {"who": "group/band", "role": "editor"}]
        expect(me.request_json("POST", "/access", {"ns": ns, "changes": changes}), 200)
        reasons = me.request("GET", f"/access/why?ns={ns}&who=carol").json()["reasons"]
        assert {reason["who"] for reason in reasons} == {"carol", "group/band"}, reasons
        expect(me.request("DELETE", "/groups/band"), 204)
        assert [each["ns"] for each in carol.request("GET", "/shared").json()["namespaces"]] == [ns]
        expect(carol.request("DELETE", f"/shared/{ns}"), 204)
        assert carol.request("GET", "/shared").json()["namespaces"] == []
        expect(carol.request("GET", f"/entries?ns={ns}"), 403, "denied")

    def the_cluster_overview_is_served(self) -> None:
        """The overview lists disks and problems."""
        overview = self._me.request("GET", "/cluster").json()
        assert len(overview["nodes"]) == 1 and len(overview["nodes"][0]["disks"]) == 6, overview
        assert overview["problems"] == [], overview["problems"]
        assert overview["in_place"] == 1 and overview["nodes"][0]["region"] == "", overview
        eventually(lambda: self._me.request("GET", "/cluster/maintenance").json()["last_backup"] is not None)
        jobs = self._me.request("GET", "/cluster/maintenance").json()
        assert jobs.pop("last_backup")["bytes"] > 0 and jobs == {"gc": "idle", "last_gc": None}, jobs

    def failed_jobs_are_listed_and_retried(self) -> None:
        """A picture that cannot be decoded is listed with its reason."""
        me = self._me
        expect(me.put("/broken.jpg", b"\xff\xd8\xff not a picture"), 200)
        expect(me.request("GET", "/thumbnail?path=/broken.jpg"), 404, "not_found")

        def is_listed() -> bool:
            (node,) = me.request("GET", "/cluster/jobs").json()["nodes"]
            return any(job["name"] == "broken.jpg" and job["reason"] for job in node["failures"])

        eventually(is_listed)
        expect(me.request("POST", "/cluster/jobs/retry"), 200)


def main() -> int:
    """Runs all cases and returns the number of failures."""
    url, login, password = sys.argv[1:]
    me = Browser(url)
    return run_cases([("the administrator signs in", lambda: sign_in(me, login, password))], Cases(me))


if __name__ == "__main__":
    sys.exit(min(main(), 1))
