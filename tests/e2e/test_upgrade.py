"""This build beside the release that OLD_BIN names: a rolling upgrade, and each one's client with the other's node."""

import base64
import contextlib
import os
import re
from pathlib import Path

import pytest

from harness import binary, eventually
from harness.baseline import Baseline, reads_back, round_trip
from harness.delay import DelayingRelay
from harness.devices import Device
from harness.network import new_namespace
from harness.office import connection
from harness.released import released_binary
from harness.repeating import Repeating
from harness.trees import write_random
from test_archive import archived

pytestmark = pytest.mark.slow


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
def test_a_release_is_upgraded_while_clients_of_both_builds_write(cluster, sandbox, work):
    """Search is on. No write may fail, and both builds must read and find every file."""
    new_build, cluster.cloudsync = cluster.cloudsync, sandbox.program(released_binary())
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


def test_an_archive_goes_on_through_a_rolling_upgrade(cluster, sandbox, work):
    """Whichever build leads the root partition, it has nodes of the other beside it."""
    new_build, cluster.cloudsync = cluster.cloudsync, sandbox.program(released_binary())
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


@contextlib.contextmanager
def only_over(transport, cluster):
    """Programs that start in the block have no other way to the node. Yields the address to sign in at."""
    line = cluster.accounts["ann"].cluster
    if transport == "QUIC":
        # A client that is slow to connect may let TCP win the race.
        rule = f"type filter hook input priority 0; tcp dport {cluster.port} reject with tcp reset;"
        cluster.sandbox.run("nft", f"table inet no_tcp {{ chain firewall {{ {rule} }}; }}")
        yield line
        return
    address, port = (line, cluster.port) if transport == "TCP" else (cluster.web, int(cluster.web.rsplit(":", 1)[1]))
    relay = DelayingRelay(cluster.sandbox, 0)
    with new_namespace():
        relay.listen(port, port)
        yield address


@pytest.mark.parametrize("transport", ["QUIC", "TCP", "tunnel"])
@pytest.mark.parametrize("released", ["client", "node"], ids=["released_client", "released_node"])
def test_a_release_and_this_build_connect(private_network, cluster, sandbox, released, transport):
    old, new = sandbox.program(released_binary()), cluster.cloudsync
    if "--no-browser" not in old("login", "--help"):
        pytest.skip("OLD_BIN names a release from before clients had a choice of transports")
    client, cluster.cloudsync = (old, new) if released == "client" else (new, old)
    cluster.up("--no-search")
    ann, up, down = cluster.user("ann"), os.urandom(200_000), os.urandom(200_000)
    laptop = Device(client.with_options("--credentials", cluster.work / "laptop.cred"), "laptop")
    with only_over(transport, cluster) as address:
        login = ("login", "ann", "--device", "laptop", "--cluster", address, "--password-stdin")
        assert "wrong name or password" in laptop.cloudsync.refusal(*login, stdin="wrong horse"), "an error arrives"
        assert laptop.cloudsync(*login, stdin=cluster.accounts["ann"].password), "the client signs in"
        assert transport in connection(laptop.cloudsync), "over this transport"
        assert round_trip(laptop.cloudsync, "/inline", size=1000), "it stores and reads an inline file"
        assert round_trip(laptop.cloudsync, "/chunked", size=3_000_000), "and a chunked one"
        laptop.once()
        laptop.launch("daemon", "--page", "off")
        laptop.settle()
    ann("put", "-", "/box/down", stdin=down)
    assert eventually(lambda: (laptop.folder / "down").read_bytes() == down), "its daemon hears of a change"
    (laptop.folder / "up").write_bytes(up)
    assert eventually(lambda: ann("cat", "/box/up").stdout == up), "and sends its own"
    assert laptop.quit()
