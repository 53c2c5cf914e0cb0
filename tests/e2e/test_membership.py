"""Faults that change the nodes of a cluster: new addresses, broken joins, removal, and the loss of a majority."""

import json
import shutil
import signal
import time

import pytest

from harness import eventually
from harness.baseline import Baseline
from harness.history import History, violations
from harness.machines import Machine
from harness.network import free_port
from harness.nodes import ABANDONED, REFUSED

pytestmark = pytest.mark.acceptance

NODES = range(1, 7)


@pytest.fixture
def nodes(cluster):
    """Six, four of them with metadata. Absent voters are replaced after the minimum of 5 s."""
    nodes = cluster.up_nodes("--nodes", 6, "--zones", 4, "--profile", "2+1")
    nodes.dev("down")
    nodes.configure(down_out=5)
    nodes.dev("up")
    cluster.wait_until_healed()
    return nodes


@pytest.fixture
def baseline(cluster, nodes):
    return Baseline(cluster)


def survived(cluster, history, name):
    return violations(history, History(cluster.admin, f"/h/{name}", is_writing=False)) == []


def is_one_down(status):
    return status["nodes_up"] == status["nodes"] - 1


def wait_for_rebuild(admin, node):
    """Waits until a down node's slots have been rebuilt on other disks."""
    return eventually(lambda: "add --yes" in admin.attempt("admin", "node", "remove", node))


def move_addresses(cluster):
    """Returns the arguments of `readdress`."""
    nodes, plan, ports = cluster.nodes, cluster.nodes.plan(), set()
    while len(ports) < 3 * len(NODES):
        ports.add(free_port())
    for node in plan["nodes"]:
        for key in ("native", "control", "admin"):
            old, node[key] = node[key], f"127.0.0.1:{ports.pop()}"
            for file in (nodes.config(node["number"]), cluster.credentials):
                file.write_text(file.read_text().replace(old, node[key]))
    (nodes.directory / "cluster.json").write_text(json.dumps(plan))
    return [f"{node['number']}={node['native']}" for node in plan["nodes"]]


def test_all_addresses_change_while_all_nodes_are_stopped(cluster, nodes, baseline):
    with baseline.load("moved") as history:
        history.wait_for_writes(5)
        history.stop()
        assert nodes.dev("down"), "all nodes stop"
        readdress = cluster.admin.with_options("admin", "node", "readdress", *move_addresses(cluster))
        for node in NODES:
            assert readdress("--config", nodes.config(node)), f"node {node} is readdressed"
        assert nodes.dev("up"), "all nodes start"
        assert cluster.wait_until_healed(), "the cluster is healthy"
        assert survived(cluster, history, "moved"), "earlier writes survive"


def test_a_node_dies_three_times_before_it_records_its_join(cluster, nodes, baseline):
    admin, late = cluster.admin, Machine(cluster, "late", 1, {"zone": "zone1", "admin": "off"})
    late.disks[0].mkdir()
    with baseline.load("half_joined"):
        token = admin("admin", "token", "create", "--role", "meta", "--uses", 2).text.strip()
        # The file size limit kills it when it saves the map.
        limited = cluster.cloudsync.under("prlimit", "--core=0", "--fsize=1024")
        for _ in range(3):
            limited.refusal("join", "--config", late.config, "--token", token)
        assert cluster.status()["nodes"] == 7, "the cluster has one more node"
        assert admin.attempt("admin", "node", "list").code == 3, "node list exits with code 3"
        assert admin("--timeout", 10, "mkdir", "/h/half"), "writes continue"
        assert cluster.wait_for_status(lambda status: status["nodes"] == 6), "the unconfirmed node is dropped"
        assert cluster.wait_until_healed(), "the cluster is healthy"
        shutil.rmtree(late.data)
        assert late.attempt_join(token), "the fourth join succeeds"
        status = cluster.status()
        assert status["nodes"] == 7, "the cluster has exactly one more node"

        # Registering a new disk needs a quorum, so the first start waits and must still honour signals.
        voters = status["partitions"][0]["voters"][:2]
        nodes.stop(*voters)
        process = late.start()
        # Time in which it could give up.
        time.sleep(2)
        assert process.is_running, "its first start waits for a quorum"
        process.send(signal.SIGTERM)
        assert eventually(lambda: not process.is_running, 5), "it stops within 5 s of SIGTERM"
        nodes.start(*voters)
        cluster.wait_for_voters()

        # The node confirmed its join, so it must be removed explicitly.
        number = max(node["id"] for node in cluster.report("node", "list"))
        assert cluster.wait_for_status(is_one_down), "it is down"
        # Its disk may have been registered and assigned slots once the voters returned.
        assert wait_for_rebuild(admin, number), "its slots are rebuilt elsewhere"
        assert admin("admin", "node", "remove", number, "--yes"), "it is removed by hand"
        assert cluster.wait_for_voters(), "three voters are up to date"


def test_a_node_is_removed(cluster, nodes, baseline):
    remove = cluster.admin.with_options("admin", "node", "remove", 6)
    with baseline.load("node_removed"):
        assert remove.attempt().code == 4, "removing a running node is refused: exit code 4"
        assert "is up: stop it first" in remove.refusal("--yes"), "the error says to stop it first"
        nodes.stop(6)
        assert cluster.wait_for_status(is_one_down), "it is down"
        assert wait_for_rebuild(cluster.admin, 6), "its data is elsewhere"
        assert remove.attempt().code == 4, "without --yes only the plan is shown: exit code 4"
        assert "add --yes" in remove.refusal(), "the plan asks for --yes"
        assert remove("--yes"), "--yes removes the node"
        assert 6 not in [node["id"] for node in cluster.report("node", "list")], "the node is no longer listed"
        nodes.forget_logs()
        nodes.start(6)
        assert nodes.wait_for_log(6, "join again with a new data directory"), "the node logs how to rejoin"
        nodes.kill(6)
        assert cluster.wait_until_healed(), "the cluster is healthy"


def test_two_of_four_meta_nodes_are_declared_lost_and_return(cluster, nodes, baseline):
    """That costs the root and other partitions their quorum."""
    admin = cluster.admin
    # The files are checked only at the end: they tolerate one lost node, and two are down.
    with baseline.load("majority_lost") as history:
        history.wait_for_writes(5)
        history.stop()
        survivor, *lost = cluster.status()["partitions"][0]["voters"]
        (other,) = {1, 2, 3, 4} - {survivor, *lost}
        assert nodes.dev("kill", *lost), "two voters are killed"
        # The leader may serve reads until its lease expires.
        time.sleep(3)
        prompt = admin.under("timeout", 15).with_options("--timeout", 5)
        assert prompt.attempt("admin", "cluster", "status").code == 3, "the status has no quorum: exit code 3"
        assert prompt.attempt("mkdir", "/h/no").code == 1, "a write fails promptly"
        recover = admin.with_options("admin", "meta", "recover", "--lost", f"{lost[0]},{lost[1]}", "--config")
        assert recover.attempt(nodes.config(survivor), "--yes").code == 1, "recover is refused while the node runs"
        nodes.stop(survivor, other)
        plan = recover.attempt(nodes.config(survivor))
        assert plan.code == 4, "without --yes only the plan is shown: exit code 4"
        assert "Changes that only they held are lost" in plan, "the plan says what may be lost"
        assert recover(nodes.config(survivor), "--yes"), "recover --yes succeeds"
        assert recover(nodes.config(other), "--yes"), "recover succeeds on the other survivor"
        nodes.forget_logs()
        nodes.start(survivor, other)
        assert eventually(lambda: admin("--timeout", 5, "mkdir", "-p", "/h/alone")), "the survivors continue alone"
        assert survived(cluster, history, "majority_lost"), "all acknowledged writes survive"
        nodes.start(lost[0])
        assert nodes.wait_for_log(lost[0], REFUSED), "a voter comes back and is refused"
        assert nodes.wait_for_log(lost[0], ABANDONED), "it discards its old store"
        nodes.start(lost[1])
        assert nodes.wait_for_log(lost[1], ABANDONED), "the other voter discards its old store"
        assert cluster.wait_for_voters(), "three voters are up to date"
