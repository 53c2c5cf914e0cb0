#!/usr/bin/env python3
"""Tests the web API's history and account endpoints: `past_and_people.py URL LOGIN PASSWORD`, as an administrator.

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

from api import Browser, Json, eventually, expect, sign_in, try_all


def now() -> int:
    """Unix milliseconds, later than every earlier response."""
    time.sleep(0.01)
    told = int(time.time() * 1000)
    time.sleep(0.01)
    return told


def code_of(secret: str) -> str:
    """The current authenticator code (RFC 6238)."""
    key = base64.b32decode(secret + "=" * (-len(secret) % 8))
    digest = hmac.new(key, struct.pack(">Q", int(time.time()) // 30), hashlib.sha1).digest()
    place = digest[-1] & 15
    number: int = struct.unpack(">I", digest[place : place + 4])[0] & 0x7FFFFFFF
    return f"{number % 1_000_000:06}"


class Cases:
    """Cases run in order and build on each other's state."""

    def __init__(self, me: Browser) -> None:
        self._me = me
        self._url = f"http://{me.host}"

    def _past(self, path: str, moment: int) -> list[Json]:
        answer = self._me.ask("GET", "/past?" + urllib.parse.urlencode({"path": path, "time": moment}))
        expect(answer, 200)
        entries: list[Json] = answer.json()["entries"]
        return entries

    def a_folder_is_shown_as_it_was(self) -> None:
        """Survives later saves, renames, replacements, moves and removal of a parent."""
        me = self._me
        me.change({"op": "mkdir", "path": "/was/inner", "parents": True})
        for path, text in {"/was/kept": b"1", "/was/saved": b"old", "/was/gone": b"3", "/was/inner/deep": b"4"}.items():
            expect(me.put(path, text), 200)
        self.moment = now()
        expect(me.put("/was/saved", b"newer"), 200)
        expect(me.put("/was/new", b"5"), 200)
        me.change({"op": "remove", "path": "/was/gone"}, {"op": "move", "path": "/was/kept", "to": "/kept elsewhere"})
        expect(me.put("/was/tmp", b"replaced"), 200)
        me.change({"op": "move", "path": "/was/tmp", "to": "/was/saved", "replace": True})
        sizes = {entry["name"]: entry["size"] for entry in self._past("/was", self.moment)}
        assert sizes == {"kept": 1, "saved": 3, "gone": 1, "inner": 0}, sizes
        me.change({"op": "remove", "path": "/was"})
        assert [entry["name"] for entry in self._past("/was/inner", self.moment)] == ["deep"]
        assert "was" in [entry["name"] for entry in self._past("/", self.moment)]

    def and_comes_back_as_it_was(self) -> None:
        """Restores the old contents and keeps newer entries."""
        told = {"path": "/", "time": self.moment, "names": ["was", "never"]}
        answer = self._me.tell("POST", "/past", told)
        expect(answer, 200)
        first, second = answer.json()["results"]
        assert first == {"ok": True}, first
        assert second["problem"]["code"] == "not_found", second
        assert self._me.names("/was") == ["gone", "inner", "kept", "new", "saved"]
        assert self._me.get("/was/saved").body == b"old"
        assert self._me.get("/was/kept").body == b"1"

    def what_has_happened_is_told(self) -> None:
        """Activity is listed newest first."""
        answer = self._me.ask("GET", "/activity?path=/was/new")
        expect(answer, 200)
        told = [(each["what"], each["who"]) for each in answer.json()["activities"]]
        assert told == [("created", "me")], told

    def keys_and_tokens_are_made(self) -> None:
        """A new token authenticates."""
        key = self._me.tell("POST", "/keys", {"name": "backup", "role": "viewer"})
        expect(key, 200)
        assert key.json()["endpoint"].startswith("http://127.0.0.1:"), key.json()
        token = self._me.tell("POST", "/tokens", {"name": "script", "valid_ms": 60_000}).json()["token"]
        expect(Browser(self._url).ask("GET", "/session", authorization=f"Bearer {token}"), 200)

    def a_code_is_asked_for_besides_the_password(self) -> None:
        """Two-factor authentication can be turned on and off."""
        made = self._me.ask("POST", "/codes/new").json()
        assert made["secret"] in made["uri"]
        answer = self._me.tell("POST", "/codes", {"code": code_of(made["secret"]), "sealed": made["sealed"]})
        expect(answer, 200)
        recovery = answer.json()["codes"]
        assert self._me.ask("GET", "/session").json()["recovery_count"] == len(recovery)
        other = {"login": "me", "password": "another horse"}
        expect(Browser(self._url).tell("POST", "/session", other), 401, "code_needed")
        expect(Browser(self._url).tell("POST", "/session", {**other, "code": recovery[0]}), 200)
        expect(self._me.tell("POST", "/codes/end", {"code": recovery[1]}), 204)

    def administrators_look_after_people(self) -> None:
        """Other users are denied."""
        me = self._me
        assert me.ask("GET", "/session").json()["is_admin"] is True
        made = me.tell("POST", "/accounts", {"login": "carol", "name": "Carol", "quota": 1000})
        expect(made, 200)
        carol = Browser(self._url)
        sign_in(carol, "carol", made.json()["password"])
        for method, path in [("GET", "/accounts"), ("GET", "/audit"), ("GET", "/cluster"), ("GET", "/cluster/maintenance")]:
            expect(carol.ask(method, path), 403, "denied")
        expect(carol.tell("POST", "/accounts", {"login": "dave"}), 403, "denied")
        logins: list[str] = []
        after: str | None = ""
        while after is not None:
            page = me.ask("GET", "/accounts?" + urllib.parse.urlencode({"after": after} if after else {})).json()
            logins += [account["login"] for account in page["accounts"]]
            after = page["next"]
        assert {"me", "carol"} <= set(logins) and len(logins) == len(set(logins)), logins
        expect(me.tell("POST", "/accounts/carol", {"change": "disable"}), 200)
        expect(carol.ask("GET", "/session"), 401, "sign_in_needed")
        expect(me.tell("POST", "/accounts/carol", {"change": "enable"}), 200)
        password = me.tell("POST", "/accounts/carol", {"change": "reset"}).json()["password"]
        sign_in(carol, "carol", password)
        actions = {line["action"] for line in me.ask("GET", "/audit").json()["lines"]}
        assert {"account.create", "account.reset"} <= actions, actions

    def groups_are_made_and_left(self) -> None:
        """A user can leave a shared folder."""
        me, carol = self._me, Browser(self._url)
        expect(carol.tell("POST", "/session", {"login": "carol", "password": "another horse"}), 200)
        expect(me.tell("POST", "/groups", {"name": "band"}), 204)
        expect(me.tell("POST", "/groups/band", {"add": ["carol"]}), 200)
        assert [each["who"] for each in carol.ask("GET", "/groups/band").json()["members"]] == ["carol"]
        ns = me.tell("POST", "/shares", {"path": "/was"}).json()["ns"]
        changes = [{"who": "carol", "role": "viewer"}, {"who": "group/band", "role": "editor"}]
        expect(me.tell("POST", "/access", {"ns": ns, "changes": changes}), 200)
        reasons = me.ask("GET", f"/access/why?ns={ns}&who=carol").json()["reasons"]
        assert {reason["who"] for reason in reasons} == {"carol", "group/band"}, reasons
        expect(me.ask("DELETE", "/groups/band"), 204)
        assert [each["ns"] for each in carol.ask("GET", "/shared").json()["namespaces"]] == [ns]
        expect(carol.ask("DELETE", f"/shared/{ns}"), 204)
        assert carol.ask("GET", "/shared").json()["namespaces"] == []
        expect(carol.ask("GET", f"/entries?ns={ns}"), 403, "denied")

    def the_cluster_is_seen_at_a_glance(self) -> None:
        """The overview lists disks and problems."""
        told = self._me.ask("GET", "/cluster").json()
        assert len(told["nodes"]) == 1 and len(told["nodes"][0]["disks"]) == 6, told
        assert told["problems"] == [], told["problems"]
        assert told["in_place"] == 1 and told["nodes"][0]["region"] == "", told
        jobs = self._me.ask("GET", "/cluster/maintenance").json()
        assert jobs == {"gc": "idle", "last_gc": None, "last_backup": None}, jobs

    def failed_jobs_are_listed_and_retried(self) -> None:
        """A picture that cannot be decoded is listed with its reason."""
        me = self._me
        expect(me.put("/broken.jpg", b"\xff\xd8\xff not a picture"), 200)
        expect(me.ask("GET", "/thumbnail?path=/broken.jpg"), 404, "not_found")

        def is_listed() -> bool:
            (node,) = me.ask("GET", "/cluster/jobs").json()["nodes"]
            return any(job["name"] == "broken.jpg" and job["reason"] for job in node["failures"])

        eventually(is_listed)
        expect(me.ask("POST", "/cluster/jobs/retry"), 200)


def main() -> int:
    """Runs all cases and returns the number of failures."""
    url, login, password = sys.argv[1:]
    me = Browser(url)
    return try_all([("the administrator signs in", lambda: sign_in(me, login, password))], Cases(me))


if __name__ == "__main__":
    sys.exit(min(main(), 1))
