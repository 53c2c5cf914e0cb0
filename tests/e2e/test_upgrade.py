"""Upgrades under load: node by node between builds of one protocol, and with all nodes stopped together."""

import base64
import os
import re
import shutil
from pathlib import Path

import pytest

from harness import binary, eventually
from harness.archives import archived
from harness.baseline import Baseline, reads_back
from harness.devices import Device
from harness.repeating import Repeating
from harness.trees import write_random

pytestmark = pytest.mark.slow


@pytest.fixture
def new_build(cluster, sandbox, work):
    """The build under test. The cluster begins with a copy of it, which stands for another build of its protocol."""
    (work / "old").mkdir()
    build, cluster.cloudsync = cluster.cloudsync, sandbox.program(shutil.copy(binary(), work / "old"))
    return build


def start_writing(files, label, writer, reader):
    """Stores inline and chunked files, and reads each one back with the other build."""

    def write(number):
        name = f"{label}-{number}.txt"
        content = f"lighthouse {name}\n".encode() + base64.encodebytes(os.urandom(number % 2 * 40_000))
        (files / name).write_bytes(content)
        writer("put", files / name, f"/load/{name}")
        assert reader("cat", f"/load/{name}").stdout == content

    return Repeating(writer.sandbox, write, pause=0.2)


def found_by_content(client):
    return sorted(re.findall(r"(?m)^/load/(\S+)", client("find", "lighthouse", "--limit", 1000).text))


@pytest.mark.long
def test_nodes_are_upgraded_one_by_one_while_clients_of_both_builds_write(cluster, work, new_build):
    """Search is on. No write may fail, and both builds must read and find every file."""
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "2+1")
    old, new = cluster.admin, new_build.with_env(CLOUDSYNC_CREDENTIALS=cluster.credentials)
    new_dev = new_build.with_options("dev", "cluster", "--dir", nodes.directory)
    assert cluster.wait_until_healed(), "all three vote"
    baseline, files = Baseline(cluster), work / "files"
    old("mkdir", "/load")
    files.mkdir()
    writers = [start_writing(files, "old", old, new), start_writing(files, "new", new, old)]
    with baseline.load("upgrade"):
        assert all(writer.wait_for_more(3) for writer in writers), "both clients write to the old nodes"
        for node in (1, 2, 3):
            assert new_dev("restart", node), f"node {node} is upgraded"
            assert Path(f"/proc/{nodes.pids()[node]}/exe").samefile(binary()), "it runs the new build"
            assert cluster.wait_until_healed(), "all three vote"
            healthy = eventually(lambda: old("admin", "cluster", "status") and new("admin", "cluster", "status"))
            assert healthy, "both clients see a healthy cluster"
            assert all(writer.wait_for_more(3) for writer in writers), "both clients write"
        assert all(writer.stop() for writer in writers), "no write or read failed"
    names = sorted(file.name for file in files.iterdir())
    assert reads_back(old, "/load", files), "the old client reads every file"
    assert eventually(lambda: found_by_content(old) == names), "and finds every file by its content"
    assert reads_back(new, "/load", files), "the new client reads every file"
    assert eventually(lambda: found_by_content(new) == names), "and finds every file by its content"
    assert eventually(lambda: new("admin", "meta", "compare")), "all replicas are equal"
    assert eventually(lambda: " old" in new.attempt("admin", "cluster", "status")), "the cluster has a backup"
    assert new_dev("down"), "all nodes stop when asked"


def test_an_archive_goes_on_through_a_rolling_upgrade(cluster, work, new_build):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "2+1")
    assert cluster.wait_until_healed()
    cluster.admin("admin", "archive", "set", work / "archive")
    archived(cluster)
    for node in (2, 1, 3):
        new_build("dev", "cluster", "--dir", nodes.directory, "restart", node)
        assert cluster.wait_until_healed()
        (work / f"files/{node}").mkdir(parents=True)
        for number in range(40):
            write_random(work / f"files/{node}/{number}", 10_000)
        cluster.admin("put", f"files/{node}", f"/{node}")
        archived(cluster)
    assert cluster.admin("admin", "archive", "drill")
    offline = (work / "archive", "--key", nodes.data(1) / "keys/cluster.key")
    assert len(new_build.json("admin", "archive", "points", *offline)) == 1, "no second is missing"
    assert new_build("admin", "archive", "verify", *offline)


def test_all_nodes_are_stopped_together_and_upgraded_while_clients_write(cluster, sandbox, work, new_build):
    """Requests fail during the outage. Nothing that was acknowledged is lost, and sync catches up by itself."""
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "2+1")
    assert cluster.wait_until_healed(), "all three vote"
    baseline, ann = Baseline(cluster), cluster.user("ann")
    laptop = Device.join(cluster, "ann", "laptop")
    laptop.once()
    laptop.launch("daemon", "--page", "off")
    acknowledged, failed = {}, {}

    def store(number):
        content = os.urandom(50_000 if number % 2 else 500)
        (laptop.folder / str(number)).write_bytes(content)
        result = ann.attempt("--timeout", 5, "put", "-", f"/load/{number}", stdin=content)
        (acknowledged if result else failed)[str(number)] = content

    def wait_for_more(results, count):
        target = len(results) + count
        return eventually(lambda: len(results) >= target)

    ann("mkdir", "/load")
    writer = Repeating(sandbox, store, pause=0.1)
    with baseline.load("outage") as history:
        assert wait_for_more(acknowledged, 6), "files are stored"
        nodes.stop(1, 2, 3)
        assert wait_for_more(failed, 1), "the client meets the outage"
        assert new_build("dev", "cluster", "--dir", nodes.directory, "up"), "all nodes start"
        assert all(Path(f"/proc/{pid}/exe").samefile(binary()) for pid in nodes.pids().values()), "with the new build"
        assert wait_for_more(acknowledged, 6), "files are stored again"
        assert history.wait_for_writes(3)
        writer.stop()
    ann("get", "/load", "back")
    stored, sent = {file.name: file.read_bytes() for file in (work / "back").iterdir()}, acknowledged | failed
    assert stored.keys() >= acknowledged.keys(), "every acknowledged file is there"
    assert [name for name in stored if stored[name] != sent[name]] == [], "and every file is whole"
    assert eventually(laptop.settle), "the daemon resumes"
    ann("get", "/box", "synced")
    assert {file.name: file.read_bytes() for file in (work / "synced").iterdir()} == sent, "and has sent everything"
    assert cluster.wait_until_healed(), "all three vote"
    assert eventually(lambda: cluster.admin("admin", "meta", "compare")), "all replicas are equal"
