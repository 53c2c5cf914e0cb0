"""A rolling upgrade from a release, with search on. No write may fail, and both builds must read and find every file.

OLD_BIN names the released build to upgrade from; without it the test is skipped.
"""

import base64
import os
import re
from pathlib import Path

import pytest

from harness import binary, eventually
from harness.baseline import Baseline, reads_back
from harness.repeating import Repeating

OLD_BIN = os.environ.get("OLD_BIN")

pytestmark = [pytest.mark.acceptance, pytest.mark.skipif(not OLD_BIN, reason="OLD_BIN is not set")]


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


def test_a_release_is_upgraded_while_clients_of_both_builds_write(cluster, sandbox, work):
    new_build, cluster.cloudsync = cluster.cloudsync, sandbox.program(Path(OLD_BIN).resolve())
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
