"""A thousand accounts on five meta nodes: roles, tenants, quotas under 32 writers, and revocations during faults.

REVOKES sets the number of revocations.
"""

import os
import random
import re
import signal
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import binary
from harness.trees import write

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(3600)]

REVOKES = int(os.environ.get("REVOKES", "200"))
CONTENT = os.urandom(100_000)
ABILITIES = {
    "viewer": ["see", "read"],
    "uploader": ["add"],
    "commenter": ["see", "read"],
    "editor": ["see", "read", "add", "edit"],
    "manager": ["see", "read", "add", "edit", "manage"],
}


@pytest.fixture(scope="module")
def cluster(module_cluster):
    """It has the accounts person0 to person999."""
    assert module_cluster.up_nodes("--nodes", 5, "--zones", 5, "--profile", "2+1"), "five nodes start"
    assert module_cluster.wait_until_healed(), "the cluster is healthy"
    rows = "".join(f"person{n},Person {n},p{n}@example.org,1,,active\n" for n in range(1000))
    table = write(module_cluster.work / "people.csv", f"login,name,email,tenant,quota,state\n{rows}")
    users = module_cluster.admin.with_options("admin", "user")
    assert "created 1000 accounts" in users("import", table), "1,000 accounts are imported"
    logins = [user["login"] for user in users.json("list")]
    assert len(set(logins)) == 1000, "all of them are listed"
    assert len(logins) == 1000, "each is listed once"
    return module_cluster


@pytest.fixture(scope="module")
def ann(cluster):
    ann = cluster.user("ann")
    assert ann("put", write(cluster.work / "file", CONTENT), "/secret"), "ann stores a file"
    return ann


@pytest.fixture(scope="module")
def visitor(cluster, ann):
    """Bob, in ann's home."""
    return cluster.user("bob").with_options("--namespace", f"id:{cluster.accounts['ann'].home}")


def test_a_grant_to_a_thousand_names_is_all_or_partly(ann):
    names = [f"person{n}" for n in range(993)] + [f"nobody{n}" for n in range(7)]
    grant = ann.with_options("access", "grant")
    assert grant.attempt("viewer", *names).code == 1, "a grant to 1,000 names fails if 7 are unknown"
    listed = ann.json("access", "list")
    assert listed, "the grants are listed"
    assert listed["grants"] == [], "no grant was made"
    partly = grant.attempt("--partly", "viewer", *names)
    assert "nobody3: there is no account" in partly, "--partly reports the unknown names"
    assert len(ann.json("access", "list")["grants"]) == 993, "--partly grants the other 993"


def test_each_role_has_exactly_its_abilities(cluster, ann, visitor):
    cluster.create_account("carl")
    bob = visitor.attempt

    def abilities():
        outcomes = {
            "see": bob("ls", "/"),
            "read": bob("cat", "/secret").stdout == CONTENT,
            "add": bob("put", "file", f"/{uuid.uuid4().hex}"),
            "edit": bob("mv", "/secret", "/moved") and bob("mv", "/moved", "/secret"),
            "manage": bob("access", "grant", "viewer", "carl") and bob("access", "revoke", "carl"),
            "own": bob("access", "give", "carl", "--yes"),
        }
        return [ability for ability, is_allowed in outcomes.items() if is_allowed]

    assert abilities() == [], "a user without a grant can do nothing"
    for role, expected in ABILITIES.items():
        assert ann("access", "grant", role, "bob"), f"bob is granted {role}"
        assert abilities() == expected, role
    assert ann("access", "revoke", "bob"), "bob's access is revoked"
    assert ann.attempt("access", "grant", "king", "bob").code == 2, "an unknown role is a usage error"


def test_tenants_share_nothing(cluster, ann):
    assert cluster.admin("admin", "tenant", "create"), "a second tenant is created"
    assert cluster.create_account("mia", "--tenant", 2), "mia gets an account in it"
    mia = cluster.sign_in("mia")
    assert mia, "mia signs in"
    stored = mia.json("put", "file", "/file")
    assert stored, "mia stores the same file as ann"
    assert stored["bytes_sent"] >= len(CONTENT), "it is not deduplicated across tenants"
    refusal = ann.refusal("access", "grant", "viewer", "mia")
    assert "there is no account mia in this organisation" in refusal, "the first tenant cannot grant mia access"
    assert cluster.admin("group", "create", "design"), "the first tenant creates a group"
    assert mia.json("group", "list") == [], "mia sees no groups"


def test_a_quota_holds_under_32_writers(cluster):
    dora, quarter = cluster.user("dora"), write(cluster.work / "quarter", os.urandom(250_000))
    assert cluster.admin("admin", "user", "quota", "dora", "3MB"), "dora gets a 3 MB quota"
    with ThreadPoolExecutor(32) as writers:
        results = list(writers.map(lambda number: dora.attempt("put", quarter, f"/{number}"), range(32)))
    assert sum(map(bool, results)) == 12, "12 of 32 writers succeed"
    assert dora.json("du", "/")["bytes"] <= 3_000_000, "usage stays within the quota"


def test_a_tampered_token_is_refused(cluster, ann):
    def alter(found):
        return found[1] + ("B" if found[2] == "A" else "A")

    write(cluster.work / "guess.cred", re.sub(r'(token = ".{40})(.)', alter, (cluster.work / "ann.cred").read_text()))
    assert cluster.acting_as("guess").attempt("ls", "/").code == 1, "a tampered token is refused"


def disturb(nodes):
    """Pauses or kills a node for a few seconds, then lets the load run on the whole cluster."""
    fault, node = random.choice(["pause", "kill", "kill the leader"]), random.randint(1, 5)
    if fault == "pause":
        nodes.send(node, signal.SIGSTOP)
        time.sleep(3)
        nodes.send(node, signal.SIGCONT)
    else:
        node, seconds = (node, 2) if fault == "kill" else (nodes.leader(), 1)
        nodes.kill(node)
        time.sleep(seconds)
        nodes.start(node)
    time.sleep(2)


def test_revocations_hold_while_nodes_are_paused_and_killed(cluster, visitor):
    chaos = cluster.sandbox.program(binary("chaos"))
    revoking = chaos.spawn("revoke", "--owner", "ann.cred", "--reader", "bob.cred", "--rounds", REVOKES)
    while revoking.is_running:
        disturb(cluster.nodes)
    print(revoking.output)
    assert revoking.wait() == 0, "no request succeeds after a revocation"
    assert cluster.wait_until_healed(), "the cluster is healthy"
    assert "ask its owner" in visitor.refusal("ls", "/"), "bob is denied"
    changes = sum(line["action"] == "access.change" for line in cluster.admin.json("admin", "audit"))
    assert changes >= 2 * REVOKES, "the audit log records all changes"
