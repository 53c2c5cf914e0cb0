"""The web API as the administrator uses it: history, keys, accounts, groups and the state of the cluster."""

import base64
import time

import pytest
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP

from harness import eventually
from harness.web_api import PASSWORD, Browser, expect, new_user, sign_in

pytestmark = pytest.mark.both_http_versions


@pytest.fixture(scope="module")
def me(module_cluster):
    module_cluster.up()
    password = module_cluster.announced(r"sign in as me with the password (.+)")
    return sign_in(Browser(module_cluster.web), "me", password)


def now():
    """Unix milliseconds. The pauses keep earlier and later changes out of the same millisecond."""
    time.sleep(0.01)
    millis = time.time_ns() // 1_000_000
    time.sleep(0.01)
    return millis


def totp_code(secret):
    key = base64.b32decode(secret + "=" * (-len(secret) % 8))
    return TOTP(key, 6, SHA1(), 30, enforce_key_length=False).generate(time.time()).decode()


def test_a_folder_is_shown_and_restored_as_it_was(me):
    me.mkdir("/was/inner")
    for path, text in {"/was/kept": b"1", "/was/saved": b"old", "/was/gone": b"3", "/was/inner/deep": b"4"}.items():
        expect(me.put(path, text), 200)
    then = now()

    def sizes_then(path):
        return {entry["name"]: entry["size"] for entry in me.query("/past", path=path, time=then)["entries"]}

    expect(me.put("/was/saved", b"newer"), 200)
    expect(me.put("/was/new", b"5"), 200)
    me.change({"op": "remove", "path": "/was/gone"}, {"op": "move", "path": "/was/kept", "to": "/kept elsewhere"})
    expect(me.put("/was/tmp", b"replaced"), 200)
    me.change({"op": "move", "path": "/was/tmp", "to": "/was/saved", "replace": True})
    assert sizes_then("/was") == {"kept": 1, "saved": 3, "gone": 1, "inner": 0}, "a folder is shown as it was"
    me.change({"op": "remove", "path": "/was"})
    assert list(sizes_then("/was/inner")) == ["deep"], "also after the removal of its parent"
    assert "was" in sizes_then("/")

    restored = expect(me.post("/past", {"path": "/", "time": then, "names": ["was", "never"]}), 200)
    first, second = restored.json()["results"]
    assert first == {"ok": True}, "a folder is restored as it was"
    assert second["problem"]["code"] == "not_found"
    assert me.names("/was") == ["gone", "inner", "kept", "new", "saved"], "newer entries are kept"
    assert me.get("/was/saved").body == b"old"
    assert me.get("/was/kept").body == b"1"
    activities = me.query("/activity", path="/was/new")["activities"]
    assert [(each["what"], each["who"]) for each in activities] == [("created", "me")], "activity is listed"


def test_keys_and_tokens_are_created(me):
    key = expect(me.post("/keys", {"name": "backup", "role": "viewer"}), 200).json()
    assert key["endpoint"].startswith("http://127.0.0.1:")
    token = me.post("/tokens", {"name": "script", "valid_ms": 60_000}).json()["token"]
    expect(Browser(me.url).request("GET", "/session", authorization=f"Bearer {token}"), 200)


def test_two_factor_sign_in_requires_a_code(me):
    created = me.request("POST", "/codes/new").json()
    assert created["secret"] in created["uri"]
    enabled = expect(me.post("/codes", {"code": totp_code(created["secret"]), "sealed": created["sealed"]}), 200)
    recovery = enabled.json()["codes"]
    assert me.query("/session")["recovery_count"] == len(recovery)
    credentials = {"login": "me", "password": PASSWORD}
    expect(Browser(me.url).post("/session", credentials), 401, "code_needed")
    expect(Browser(me.url).post("/session", {**credentials, "code": recovery[0]}), 200)
    expect(me.post("/codes/end", {"code": recovery[1]}), 204)


def test_a_malformed_two_factor_secret_is_the_clients_fault(me):
    assert 400 <= me.post("/codes", {"code": "", "sealed": ""}).status < 500


def test_administrators_manage_accounts(me):
    assert me.query("/session")["is_admin"] is True
    created = expect(me.post("/accounts", {"login": "carol", "name": "Carol", "quota": 1000}), 200)
    carol = sign_in(Browser(me.url), "carol", created.json()["password"])
    for path in ("/accounts", "/audit", "/cluster", "/cluster/maintenance"):
        expect(carol.request("GET", path), 403, "denied")
    expect(carol.post("/accounts", {"login": "dave"}), 403, "denied")

    pages = [me.query("/accounts")]
    while (after := pages[-1]["next"]) is not None:
        pages.append(me.query("/accounts", after=after))
    logins = [account["login"] for page in pages for account in page["accounts"]]
    assert {"me", "carol"} <= set(logins)
    assert len(logins) == len(set(logins))

    expect(me.post("/accounts/carol", {"change": "disable"}), 200)
    expect(carol.request("GET", "/session"), 401, "sign_in_needed")
    expect(me.post("/accounts/carol", {"change": "enable"}), 200)
    sign_in(carol, "carol", me.post("/accounts/carol", {"change": "reset"}).json()["password"])
    assert {"account.create", "account.reset"} <= {line["action"] for line in me.query("/audit")["lines"]}


def test_group_and_direct_access_can_be_removed(module_cluster, me):
    erin = new_user(module_cluster, "erin")
    expect(me.post("/groups", {"name": "band"}), 204)
    expect(me.post("/groups/band", {"add": ["erin"]}), 200)
    assert [each["who"] for each in erin.query("/groups/band")["members"]] == ["erin"]
    me.mkdir("/songs")
    ns = me.post("/shares", {"path": "/songs"}).json()["ns"]
    changes = [{"who": "erin", "role": "viewer"}, {"who": "group/band", "role": "editor"}]
    expect(me.post("/access", {"ns": ns, "changes": changes}), 200)
    assert {reason["who"] for reason in me.query("/access/why", ns=ns, who="erin")["reasons"]} == {"erin", "group/band"}
    expect(me.request("DELETE", "/groups/band"), 204)
    assert [each["ns"] for each in erin.query("/shared")["namespaces"]] == [ns]
    expect(erin.request("DELETE", f"/shared/{ns}"), 204)
    assert erin.query("/shared")["namespaces"] == [], "a user can leave a shared folder"
    expect(erin.request("GET", f"/entries?ns={ns}"), 403, "denied")


def test_the_cluster_overview_is_served(me):
    overview = me.query("/cluster")
    (node,) = overview["nodes"]
    assert (len(node["disks"]), node["region"]) == (6, "")
    assert overview["problems"] == []
    assert overview["in_place"] == 1
    eventually(lambda: me.query("/cluster/maintenance")["last_backup"])
    jobs = me.query("/cluster/maintenance")
    assert jobs.pop("last_backup")["bytes"] > 0
    assert jobs == {"gc": "idle", "last_gc": None}


def test_failed_jobs_are_listed_and_retried(me):
    expect(me.put("/broken.jpg", b"\xff\xd8\xff not a picture"), 200)
    expect(me.request("GET", "/thumbnail?path=/broken.jpg"), 404, "not_found")

    def is_listed():
        (node,) = me.query("/cluster/jobs")["nodes"]
        return any(job["name"] == "broken.jpg" and job["reason"] for job in node["failures"])

    assert eventually(is_listed), "a picture that cannot be decoded is listed with its reason"
    expect(me.request("POST", "/cluster/jobs/retry"), 200)
