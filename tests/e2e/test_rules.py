"""An organisation's rules hold in every protocol, and for what is older than they are (I-RULES)."""

import pytest

from harness.dav import Dav
from harness.s3 import announced_gateway, new_bucket, refusal
from harness.twins import Person, link
from harness.web_api import PASSWORD, Browser, expect, link_prefix
from test_api_accounts import totp_code
from test_archive_sequences import public
from test_organisation import administrator

DAY_MS = 86_400_000


@pytest.fixture(scope="module")
def boss(module_cluster):
    module_cluster.up("--no-search")
    boss = administrator(module_cluster)
    module_cluster.admin("group", "create", "exempt")
    return boss


@pytest.fixture
def rules(module_cluster, boss):
    yield module_cluster.admin.with_options("admin", "rules", "set")
    optional = [word for rule in ("link-password", "second-factor") for word in (f"--{rule}", "optional")]
    everybody = ("--links", "everybody", "--invitations", "everybody", "--public-buckets", "allowed")
    unbounded = ("--link-days", "none", "--default-quota", "none", "--exempt", "nobody")
    module_cluster.admin("admin", "rules", "set", *optional, *everybody, *unbounded, "--yes")


def test_old_links_obey_new_rules(module_cluster, boss, rules):
    ann, visitor, native = Person.join(module_cluster, "ann"), Browser(boss.web.url), module_cluster.acting_as("link")
    ann.web.mkdir("/public")
    old = link(ann, "/public")
    ann.cli("link", "create", "/public", "--out", "link.cred")
    preview = rules.attempt("-o", "json", "--link-password", "required")
    assert (preview.code, len(preview.json()["stopped_links"])) == (4, 2)
    expect(visitor.request("GET", old), 200)
    rules("--link-password", "required", "--link-days", "7", "--yes")
    assert (visitor.request("GET", old).status, bool(native.attempt("ls", "/"))) == (404, False)
    new = {"path": "/public", "role": "viewer"}
    assert "requires a password" in expect(ann.web.post("/links", new), 403).text
    new["password"] = "a long password"
    assert "7 days" in expect(ann.web.post("/links", {**new, "valid_ms": 30 * DAY_MS}), 403).text
    made = expect(ann.web.post("/links", new), 200).json()
    expect(visitor.request("GET", link_prefix(made["url"])), 401)
    (line, *_) = boss.web.query("/organisation/links", q="ann")["links"]
    assert abs(line["expires"] - line["created"] - 7 * DAY_MS) < DAY_MS
    expect(boss.web.request("DELETE", f"/links/{line['id']}"), 204)
    expect(visitor.request("GET", link_prefix(made["url"])), 404)

    module_cluster.admin("group", "add", "exempt", "ann")
    rules("--exempt", "exempt", "--yes")
    expect(visitor.request("GET", old), 200)
    module_cluster.admin("group", "remove", "exempt", "ann")
    expect(visitor.request("GET", old), 404)


def test_only_some_invite_and_publish(module_cluster, boss, rules):
    bob = Person.join(module_cluster, "bob")
    gateway = announced_gateway(module_cluster, bob.cli)
    s3 = gateway.client()
    by_policy, by_object = new_bucket(s3), new_bucket(s3)
    s3.put_object(Bucket=by_policy, Key="k")
    s3.put_bucket_policy(Bucket=by_policy, Policy=public(by_policy))
    s3.put_object(Bucket=by_object, Key="k", ACL="public-read")
    assert [gateway.fetch(f"/{bucket}/k").status for bucket in (by_policy, by_object)] == [200, 200]
    preview = boss.web.post("/organisation/rules/preview", {"forbids_public_buckets": True})
    assert preview.json()["closed_buckets"] == [by_policy]
    done = rules.json("--public-buckets", "forbidden", "--invitations", "nobody", "--yes")
    assert (done["closed_buckets"], "bob" in done["former_inviters"]) == ([by_policy], True)
    assert [gateway.fetch(f"/{bucket}/k").status for bucket in (by_policy, by_object)] == [403, 403]
    assert refusal(s3.put_bucket_policy, Bucket=by_object, Policy=public(by_object))[1] == 403
    assert "does not allow you" in expect(bob.web.post("/invitations", {"email": "x@example.org"}), 403).text
    assert "nobody could sign in" in rules.refusal("--single-sign-on", "required", "--yes")
    module_cluster.admin("group", "create", "gone")
    rules("--exempt", "gone", "--yes")
    module_cluster.admin("group", "delete", "gone", "--yes")
    assert rules("--link-days", "9", "--yes"), "a deleted group blocks no other rule"
    assert "no group" in rules.refusal("--links", "typo", "--yes")
    expect(bob.web.request_json("PUT", "/organisation/rules", {}), 403)


def test_a_required_second_factor_stops_every_protocol_until_it_is_set_up(module_cluster, boss, rules):
    cyd = Person.join(module_cluster, "cyd")
    dav, s3 = Dav.of(cyd.web), announced_gateway(module_cluster, cyd.cli).client()
    assert "cyd" in rules.json("--second-factor", "required", "--yes")["without_codes"]
    assert "two-factor" in cyd.cli.refusal("ls", "/")
    assert (dav("PROPFIND", "/").status, cyd.web.request("GET", "/entries?path=/").status) == (401, 401)
    assert refusal(s3.list_buckets)[1] == 403
    fresh = Browser(boss.web.url)
    assert expect(fresh.open_session("cyd", PASSWORD), 200).json()["needs_codes"]
    expect(fresh.request("GET", "/entries?path=/"), 403)
    expect(fresh.post("/tokens", {"name": "around"}), 403)
    created = fresh.request("POST", "/codes/new").json()
    enabled = expect(fresh.post("/codes", {"code": totp_code(created["secret"]), "sealed": created["sealed"]}), 200)
    assert (fresh.names("/"), dav.names("/"), bool(cyd.cli("ls", "/"))) == ([], [], True)
    assert "stays on" in expect(fresh.post("/codes/end", {"code": enabled.json()["codes"][0]}), 403).text


def test_the_default_quota_bounds_those_without_their_own(module_cluster, boss, rules):
    dee, eli = module_cluster.user("dee"), module_cluster.user("eli", "--quota", "1MB")
    dee("put", "-", "/first", stdin=bytes(900))
    rules("--default-quota", "1kB", "--yes")
    assert "quota" in dee.refusal("put", "-", "/second", stdin=bytes(900))
    assert eli("put", "-", "/large", stdin=bytes(9000))
    rules("--default-quota", "none", "--yes")
    assert dee("put", "-", "/second", stdin=bytes(900))
