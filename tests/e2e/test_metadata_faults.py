"""Faults in one node's metadata, and of leaders, on real processes under load.

After each, acknowledged writes must survive, stale reads must have been marked, and the cluster must recover by itself.
test_membership.py has the faults that change the set of nodes. Clock skew is left to `sim`, since faking a real clock
needs a preloaded library, and 5,000 long polls to metaserver/src/server/tests/lanes.rs.
"""

import contextlib
import os
import re
import shutil
import signal
import time

import pytest

from harness import eventually
from harness.baseline import Baseline
from harness.damage import flip
from harness.history import History, violations
from harness.machines import Machine
from harness.mounts import mount_small_disk
from harness.nodes import ABANDONED, REFUSED

OPEN = "the metadata store is open"
GONE, REBUILDING = "is gone", "is rebuilding its state"
LEADER_LOSSES = int(os.environ.get("LEADERS", "20"))
STALL_SECONDS_MAX = 10

slow, acceptance = pytest.mark.slow, pytest.mark.acceptance


@pytest.fixture(scope="module")
def baseline(module_cluster):
    """Six nodes, four of them with metadata."""
    nodes = module_cluster.up_nodes("--nodes", 6, "--zones", 4, "--profile", "2+1")
    yield Baseline(module_cluster)
    assert nodes.dev("down"), "all nodes stop when asked"


@pytest.fixture
def six(baseline):
    baseline.cluster.nodes.dev("up")
    baseline.cluster.wait_for_voters()
    return baseline.cluster


@pytest.fixture
def nodes(six):
    return six.nodes


@pytest.fixture
def load(baseline, six, request):
    """The load of this test, with the checks that follow it."""
    return baseline.load(re.sub(r"\W", "_", request.node.name))


def files_in(directory):
    return [path for path in directory.rglob("*") if path.is_file()]


def store(meta):
    """The active one: the most recently written."""
    return meta / max(files_in(meta), key=lambda file: file.stat().st_mtime_ns).relative_to(meta).parts[0]


def empty(meta):
    for file in files_in(meta):
        file.unlink()


def remove_current(meta):
    files = list(store(meta).glob("state*/CURRENT"))
    assert files, "its store is damaged"
    for file in files:
        file.unlink()


def flip_table(meta):
    flip(max(store(meta).rglob("*.sst"), key=lambda file: file.stat().st_size), 60)


def flip_log(meta):
    flip(min(file for file in (store(meta) / "log").rglob("*.raftlog") if file.stat().st_size))


def flip_label(meta):
    flip(store(meta) / "log/STORE")


def damage_while_down(cluster, node, damage, *messages):
    cluster.nodes.stop(node)
    cluster.nodes.forget_logs()
    damage(cluster.nodes.data(node) / "meta")
    cluster.nodes.start(node)
    for text in (*messages, OPEN):
        assert cluster.nodes.wait_for_log(node, text), f"node {node} says: {text}"
    assert cluster.wait_for_voters(), "three voters are up to date"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("node", "damage", "messages"),
    [
        pytest.param(2, shutil.rmtree, (GONE, ABANDONED), id="removed", marks=slow),
        pytest.param(1, shutil.rmtree, (GONE, ABANDONED), id="first_removed", marks=slow),
        pytest.param(3, flip_log, (ABANDONED,), id="log_bit", marks=slow),
        pytest.param(3, empty, (GONE, ABANDONED), id="emptied", marks=acceptance),
        pytest.param(2, remove_current, (REBUILDING,), id="current", marks=acceptance),
        pytest.param(3, flip_table, (REBUILDING,), id="table_bit", marks=acceptance),
        pytest.param(2, flip_label, (ABANDONED,), id="label_bit", marks=acceptance),
    ],
)
def test_a_damaged_store_is_replaced(six, load, node, damage, messages):
    with load:
        damage_while_down(six, node, damage, *messages)


@acceptance
def test_two_stores_are_lost_one_after_the_other(six, nodes, baseline):
    for node in (2, 3):
        with baseline.load(f"two_apart_{node}"):
            damage_while_down(six, node, shutil.rmtree, ABANDONED)
    assert nodes.dev("kill", 1), "the only node that was never damaged is killed"
    assert baseline.is_intact(), "the files are intact"
    assert "/h/two_apart_3/1" in six.admin("-o", "json", "ls", "/h/two_apart_3"), "writes made meanwhile survive"
    nodes.start(1)
    assert six.wait_for_voters(), "three voters are up to date"


@slow
def test_all_metadata_disappears_and_returns_while_the_nodes_run(six, nodes, load):
    """As if it were unmounted."""
    places = {nodes.data(node) / "meta": six.work / f"meta{node}" for node in (1, 2, 3, 4)}
    with load:
        nodes.stop(1, 2, 3, 4)
        for meta, away in places.items():
            meta.rename(away)
        nodes.start(1, 2, 3, 4)
        for node in (1, 2, 3):
            assert nodes.wait_for_log(node, "admin backup restore"), f"node {node} logs the remedy"
        assert GONE in six.admin.refusal("--timeout", 5, "ls", "/"), "clients see the cause too"
        for meta, away in places.items():
            away.rename(meta)
        assert six.wait_for_voters(), "three voters are up to date"


@pytest.mark.parametrize(
    ("node", "part", "text"),
    [
        pytest.param(3, "meta", "is an old copy", id="copied_back", marks=slow),
        # The whole node is rolled back, which only its peers can detect.
        pytest.param(2, "", REFUSED, id="set_back", marks=acceptance),
    ],
)
def test_a_store_that_is_rolled_back_by_writes_and_a_restart_is_discarded(six, nodes, load, node, part, text):
    directory, copy = nodes.data(node) / part, six.work / "copy"
    with load as history:
        nodes.stop(node)
        six.sandbox.run("cp", "-a", directory, copy)
        nodes.forget_logs()
        nodes.start(node)
        nodes.wait_for_log(node, "node is up")
        six.wait_for_voters()
        history.wait_for_writes(10)
        nodes.stop(node)
        shutil.rmtree(directory)
        copy.rename(directory)
        nodes.forget_logs()
        nodes.start(node)
        assert nodes.wait_for_log(node, text), f"it says: {text}"
        assert nodes.wait_for_log(node, ABANDONED), "the node discards the store"
        assert nodes.wait_for_log(node, OPEN), "the node opens a new store"
        assert six.wait_for_voters(), "three voters are up to date"


@acceptance
def test_a_copy_of_another_nodes_store_is_discarded(six, nodes, load):
    """A true swap would lose two stores, possibly a majority."""
    with load:
        nodes.stop(3, 4)
        shutil.rmtree(nodes.data(3) / "meta")
        six.sandbox.run("cp", "-a", nodes.data(4) / "meta", nodes.data(3) / "meta")
        nodes.start(3, 4)
        assert nodes.wait_for_log(3, ABANDONED), "node 3 discards the foreign store"
        assert nodes.wait_for_log(4, OPEN), "node 4 keeps its own"
        assert six.wait_for_voters(), "three voters are up to date"


@acceptance
def test_a_clone_of_a_running_node_is_refused(six, nodes, load):
    clone = Machine(six, "clone", 0, {"zone": "zone2", "roles": ["meta"], "admin": "off"})
    with load:
        nodes.send(2, signal.SIGSTOP)
        six.sandbox.run("cp", "-a", nodes.data(2), clone.data)
        nodes.send(2, signal.SIGCONT)
        process = clone.start()
        assert eventually(lambda: REFUSED in clone.log + nodes.log(2)), "one of the two is refused"
        named = eventually(lambda: "is running as node 2: stop it, or this one" in clone.log + nodes.log(2))
        assert named, "the log names the process that runs as node 2"
        # Both keep sending heartbeats: first to settle, then to be observed.
        time.sleep(3)
        settled = six.status()["epoch"]
        time.sleep(5)
        assert six.status()["epoch"] <= settled + 1, "the map does not flap between them"
        assert six.admin("--timeout", 10, "mkdir", "/h/meanwhile"), "writes continue meanwhile"
        process.send(signal.SIGTERM)
        assert eventually(lambda: not process.is_running, 10), "the copy stops when asked"
        assert six.wait_for_voters(), "three voters are up to date"


@pytest.mark.parametrize("rounds", [pytest.param(1, marks=slow), pytest.param(3, marks=acceptance)])
def test_a_leader_that_was_frozen_serves_nothing_stale(six, nodes, baseline, rounds):
    """Not even to a client that contacts no other node."""
    name = f"frozen_{rounds}"
    with baseline.load(name) as history:
        leader, readers = nodes.leader(), []
        only_leader = f'endpoints = ["{nodes.plan()["nodes"][leader - 1]["native"]}"]'
        (six.work / f"{name}.cred").write_text(re.sub("(?m)^endpoints.*", only_leader, six.credentials.read_text()))
        for _ in range(rounds):
            nodes.send(leader, signal.SIGSTOP)
            readers.append(reader := History(six.acting_as(name), f"/h/{name}", is_writing=False))
            assert eventually(lambda: nodes.leader() != leader), "another node takes over"
            history.wait_for_writes(3)
            nodes.send(leader, signal.SIGCONT)
            reader.wait_for_reads(10)
            reader.stop()
        assert violations(history, *readers) == [], "the old leader serves no stale reads to its own clients"
        assert six.wait_for_voters(), "three voters are up to date"


@acceptance
@pytest.mark.parametrize("how", ["killed", "silent"])
def test_writes_hardly_stall_when_leaders_are_lost(six, nodes, load, how):
    with load as history:
        began = time.monotonic()
        for _ in range(LEADER_LOSSES):
            leader = nodes.leader()
            if how == "killed":
                nodes.kill(leader)
            else:
                nodes.send(leader, signal.SIGSTOP)
            # The length of the outage.
            time.sleep(2.5)
            if how == "killed":
                nodes.start(leader)
            else:
                nodes.send(leader, signal.SIGCONT)
            assert six.wait_for_voters(), "three voters are up to date"
        history.wait_for_writes(1)
        print(f"writes waited {history.longest_stall(began):.3f} s at most")
        assert history.longest_stall(began) <= STALL_SECONDS_MAX, "writes never waited longer than the limit"


@acceptance
@pytest.mark.root
def test_a_voter_with_a_full_disk_recovers_once_space_is_freed(six, nodes, load, sandbox):
    data, kept, status = nodes.data(3), six.work / "full", six.admin.with_options("admin", "cluster", "status")
    with load:
        nodes.stop(3)
        megabytes = int(sandbox.run("du", "-sm", data).text.split()[0])
        small = mount_small_disk(sandbox, sandbox.directory / "small", f"{megabytes + 24}m")
        sandbox.run("cp", "-a", f"{data}/.", small)
        data.rename(kept)
        data.symlink_to(small)
        nodes.start(3)
        assert six.wait_for_voters(), "node 3 starts on a small disk"
        # RocksDB and the log keep their preallocated space, so the load runs on until nothing fits.
        for _ in range(5):
            with contextlib.suppress(OSError), (small / "filler").open("ab", buffering=0) as filler:
                while True:
                    filler.write(bytes(1 << 16))
            time.sleep(1)
        assert six.admin("--timeout", 10, "mkdir", "/h/full-1"), "writes continue"
        assert eventually(lambda: "node 3" in status.attempt()), "the status names the node"
        assert status.attempt().code == 3, "the status exits with code 3"
        (small / "filler").unlink()
        assert six.wait_for_voters(), "with space freed, three voters are up to date"
        nodes.stop(3)
        data.unlink()
        sandbox.run("cp", "-a", small, data)
        nodes.start(3)
        assert six.wait_for_voters(), "node 3 starts on its old disk"


def stops_within_5_seconds(cluster, milliseconds):
    process = cluster.cloudsync.spawn("node", "--config", cluster.nodes.config(3))
    # It selects a point of the startup.
    time.sleep(milliseconds / 1000)
    process.send(signal.SIGTERM)
    return eventually(lambda: not process.is_running, 5)


@acceptance
def test_sigterm_stops_a_node_at_any_point_of_its_startup(six, nodes, load):
    with load:
        nodes.stop(3)
        for milliseconds in (0, 10, 30, 60, 100, 200, 400, 800, 1500, 3000):
            assert stops_within_5_seconds(six, milliseconds), "ten starts end within 5 s of SIGTERM"
        nodes.stop(1, 2)
        for milliseconds in (50, 500, 2000):
            assert stops_within_5_seconds(six, milliseconds), "the same holds without running peers"
        nodes.start(1, 2, 3)
        assert six.wait_for_voters(), "three voters are up to date"


@slow
def test_a_single_node_that_lost_its_metadata_founds_no_new_cluster(cluster, work):
    assert cluster.up(), "a cluster is created"
    assert cluster.admin("mkdir", "/kept"), "a directory is created"
    assert cluster.stop() == 0, "it stops"
    (cluster.data / "meta").rename(work / "away")
    up = cluster.cloudsync.under("timeout", 120).with_options("up", "--data", cluster.data, "--listen", cluster.listen)
    refusal = up.attempt()
    assert refusal.code == 1, "without its metadata it does not start: exit code 1"
    assert "is gone: it was started 1 times" in refusal, "the error describes the problem"
    assert re.search("put the directory meta/.* back as it was", refusal.output), "the error says what to do"
    assert up.attempt().code == 1, "a second start is refused too"
    shutil.rmtree(cluster.data / "meta", ignore_errors=True)
    (work / "away").rename(cluster.data / "meta")
    assert cluster.up(), "the node starts once its metadata is back"
    assert "kept" in cluster.admin("ls", "/"), "the directory still exists"


def test_a_command_connects_to_a_node_that_cannot_check_permissions(cluster):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "2+1")
    cluster.wait_for_voters()
    ann, bob = cluster.user("ann"), cluster.user("bob")
    # A session with a temporary password is not kept, so each of Bob's commands signs in.
    ann("passwd", "--password-stdin", stdin=f"{cluster.accounts['ann'].password}\nanother horse\n")
    ann("mkdir", "/before")
    nodes.kill(2, 3)
    eventually(lambda: not ann.attempt("--timeout", 2, "mkdir", "-p", "/before"))
    patient = bob.spawn("--timeout", 120, "mkdir", "/later")
    assert "no leader" in ann.refusal("--timeout", 4, "mkdir", "/never"), "it has connected, and names the real cause"
    refusal = bob.refusal("--timeout", 2, "ls", "/")
    assert re.search("no leader|cannot check permissions", refusal), "the nodes that are down do not hide the cause"
    nodes.start(2)
    assert patient.wait() == 0, f"signing in waits for the quorum: {patient.output}"
