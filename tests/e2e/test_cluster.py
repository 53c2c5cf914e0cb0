"""Eight processes in three zones with 4+2: kills during an upload, deduplication, and the admission of nodes.

The acceptance run uploads the directory TREE, if that is set, and a file of 1 GiB, and it limits how long writes stall.
"""

import json
import os
import random
import re
import signal
import time
from itertools import pairwise
from pathlib import Path

import pytest

from harness import eventually
from harness.baseline import reads_back
from harness.damage import flip
from harness.machines import Machine
from harness.repeating import Repeating
from harness.trees import MIB, write, write_random

slow = pytest.mark.slow
# Only meta nodes vote, and these have no metadata.
BLOCK_NODES = (5, 7)


def generate(tree):
    """About 120 MB in 1,500 files."""
    generator, sizes = random.Random(7), [0, 1, 300, 5000, 9000, 20_000, 40_000, 70_000]
    for i in range(1500):
        write(tree / f"a{i % 23}/ä {i % 4}/file {i}", generator.randbytes(sizes[i % 8] if i % 100 else 6_000_000))
    return tree


def size_of(*directories):
    return sum(path.stat().st_size for directory in directories for path in directory.rglob("*") if path.is_file())


def put_while_nodes_die(cluster, tree, stall_seconds_max):
    """Leaves the two block nodes down."""
    admin, nodes, written = cluster.admin, cluster.nodes, []

    def write_probe(number):
        if admin.attempt("put", write_random(cluster.work / "probe", 5000), f"/probe/{number % 50}"):
            written.append(time.monotonic())

    def stored():
        return size_of(*(nodes.disk(node) / "seg" for node in range(1, 9)))

    def reaches(percent):
        """The full tree uses 150%, or 50% if it compresses well."""
        eventually(lambda: not put.is_running or stored() >= before + total * percent / 100)
        return put.is_running

    admin("mkdir", "/probe")
    writer, before, total, leader = Repeating(cluster.sandbox, write_probe), stored(), size_of(tree), nodes.leader()
    put = admin.spawn("-o", "json", "put", tree, "/tree")
    assert reaches(10), "the put is in progress"
    # `nodes.kill` waits until the cluster has noticed, which can take longer than the put.
    for node in BLOCK_NODES:
        nodes.send(node, signal.SIGKILL)
    assert reaches(25), "the put continues without them"
    nodes.send(leader, signal.SIGKILL)
    assert put.is_running, "the put is still running"
    assert put.wait() == 0, "the put completes"
    nodes.kill(*BLOCK_NODES, leader)
    assert json.loads(put.out.read_text())["failures"] == [], "nothing was left out"
    assert eventually(lambda: len(written) >= 5), "other writes continued"
    writer.stop()
    longest = max(later - earlier for earlier, later in pairwise(written))
    assert longest <= stall_seconds_max, "and never waited longer than the limit"
    assert nodes.dev("restart", leader), "the leader starts again"


def check_deduplication(admin, tree, large):
    before = admin.json("du")["cluster"]
    again = admin.json("put", tree, "/again")
    after = admin.json("du")
    assert again["bytes_sent"] < again["bytes"] / 100, "that put sends less than 1% of its bytes"
    assert after["cluster"]["unique_bytes"] == before["unique_bytes"], "the unique bytes did not grow"
    assert after["cluster"]["disk_bytes"] == before["disk_bytes"], "the bytes on disk did not grow"
    assert after["bytes"] >= 2 * size_of(tree), "the logical bytes doubled"
    assert admin("put", large, "/large"), "a large file is uploaded"
    flip(large, large.stat().st_size // 3)
    assert admin.json("put", large, "/large")["bytes_sent"] <= 4 * MIB, "that put sends 4 MiB or less"


@pytest.mark.parametrize(
    ("given", "large_size", "stall_seconds_max"),
    [
        # Other tests share the machine, so this limit only catches hangs.
        pytest.param(None, 20 * MIB, 30, marks=slow, id="small"),
        pytest.param(os.environ.get("TREE"), 1024 * MIB, 5, marks=pytest.mark.acceptance, id="large"),
    ],
)
def test_a_tree_survives_kills_during_and_after_its_upload(cluster, work, given, large_size, stall_seconds_max):
    tree = Path(given).resolve() if given else generate(work / "tree")
    nodes, admin = cluster.up_nodes("--nodes", 8, "--zones", 3, "--profile", "4+2"), cluster.admin
    assert "already up" in nodes.dev("up"), "starting them again finds them up"
    # A new cluster is still handing partitions to their preferred leaders.
    assert eventually(lambda: admin("admin", "cluster", "status")), "a healthy cluster: exit code 0"
    put_while_nodes_die(cluster, tree, stall_seconds_max)
    assert admin.attempt("admin", "cluster", "status").code == 3, "with two nodes down the status exits with code 3"
    assert admin.attempt("admin", "node", "list").code == 3, "node list says so too"
    assert reads_back(admin, "/tree", tree), "get works with two nodes down, and the tree is equal"
    check_deduplication(admin, tree, write_random(work / "large", large_size))

    assert nodes.dev("kill", *range(1, 9)), "all nodes are killed with -9 at once"
    assert admin.under("timeout", 30).attempt("--timeout", 5, "ls", "/").code == 1, "commands fail promptly"
    assert nodes.dev("up"), "all nodes start again"
    # Displaced shards move back.
    assert cluster.wait_until_healthy(), "the cluster is healthy"
    assert reads_back(admin, "/tree", tree), "get works after the restart, and the tree is still equal"
    assert reads_back(admin, "/again", tree), "the copy is downloaded, and equal"
    assert reads_back(admin, "/large", work / "large"), "the large file is the changed one"
    assert nodes.dev("down"), "all nodes stop when asked"


@slow
def test_without_a_quorum_stale_data_is_returned_only_on_request(cluster, work):
    nodes, admin = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1"), cluster.admin
    for name in ("/tree", "/again", "/probe"):
        admin("mkdir", name)
    eventually(lambda: admin("admin", "meta", "compare"))
    voters = cluster.wait_for_voters()["partitions"][0]["voters"][:2]
    assert nodes.dev("kill", *voters), "two of three voters are killed"
    # No election can finish within the leader's 250 ms lease, so its state stays current until then.
    assert eventually(lambda: admin.refusal("--timeout", 5, "ls", "/"), 3), "a surviving leader stops answering"
    (work / "file").write_text("text")
    commands = (("put", "file", "/tree/file"), ("get", "/again", "copy"), ("rm", "-r", "/probe"))
    waiting = [admin.spawn("--timeout", 120, *command) for command in commands]
    read = admin.under("timeout", 15).attempt("ls", "/")
    assert read.code == 1, "a read fails promptly"
    assert "no leader of partition" in read, "the error names the partition without a leader"
    stale = admin("-o", "json", "ls", "/", "--stale-ok")
    assert [entry["stale"] for entry in stale.json()] == [True] * 3, "the result is marked stale"
    warning = b"no leader is responding: this result comes from a replica and may be stale"
    assert warning in stale.stderr, "a warning says that it may be stale"
    assert nodes.dev("restart", *voters), "the voters start again"
    assert eventually(lambda: "tree" in admin("ls", "/")), "a read is answered again"
    for command in waiting:
        assert command.wait() == 0, f"a transfer or a change has waited for the quorum: {command.output}"


@slow
def test_tokens_admit_nodes_and_certificates_are_revoked(cluster):
    """See docs/operations/certificates.md."""
    nodes = cluster.up_nodes("--nodes", 4, "--zones", 3, "--profile", "1+1")
    admin, bob = cluster.admin.with_options("admin"), cluster.acting_as("bob").with_options("admin")
    # These are never started, so they need no profile.
    one, two, meta = (
        Machine(cluster, name, 1, {"zone": "zone1", "admin": "off", "roles": roles})
        for name, roles in (("one", ["block"]), ("two", ["block"]), ("meta", ["meta", "block"]))
    )
    token = admin("token", "create").text.strip()
    assert "role meta" in meta.attempt_join(token), "a storage token does not admit a meta node"
    assert one.attempt_join(token), "the token admits one node"
    assert "was used already" in two.attempt_join(token), "the token does not admit a second node"
    assert "1/1" in admin("token", "list"), "token list shows it as used"
    second = admin.json("token", "create")
    assert admin("token", "revoke", second["id"]), "a token can be revoked"
    assert "was revoked" in two.attempt_join(second["token"]), "a revoked token admits no node"

    assert "node/4" in admin("cert", "list"), "certificates are listed"
    assert admin.attempt("cert", "revoke", "admin").code == 4, "the last administrator cannot be revoked"
    assert admin("cert", "issue", "bob", "--out", "bob.cred"), "a second administrator is created"
    assert "admin/bob" in bob("cert", "list"), "the second administrator can list certificates"
    assert bob("cert", "revoke", "admin"), "the second administrator revokes the first"
    refused = eventually(lambda: "was revoked" in cluster.admin.refusal("--timeout", 5, "ls", "/"))
    assert refused, "the first is refused with the reason"

    def node_4_is(state):
        """The exit code says that the cluster is degraded, because the spare node never started."""
        return eventually(lambda: re.search(rf"(?m)^ *4 .* {state} ", bob.attempt("node", "list").text))

    assert bob("cert", "revoke", "node/4"), "a node's certificate is revoked"
    assert node_4_is("down"), "the revoked node is reported down"
    nodes.kill(4)
    renewal = bob("token", "create", "--renew", 4).text.strip()
    assert cluster.cloudsync("renew", "--config", nodes.config(4), "--token", renewal), "a token renews its certificate"
    nodes.start(4)
    assert node_4_is("up"), "the node is up again"
    assert nodes.dev("down"), "all nodes stop when asked"
