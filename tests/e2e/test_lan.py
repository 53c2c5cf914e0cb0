"""Devices in network namespaces on one bridge fetch files from each other instead of the cluster."""

import os
import re

import pytest

from harness import eventually
from harness.devices import Device
from harness.mounts import Mount
from harness.network import Host, traffic

SIZE = 12_000_000
GATEWAY = "10.77.0.1"

pytestmark = [pytest.mark.slow, pytest.mark.root]


def sent_by_cluster(read):
    before = traffic("switch")[1]
    assert read()
    return traffic("switch")[1] - before


def test_devices_fetch_from_each_other(private_network, cluster, sandbox, work):
    ip = sandbox.program("ip")
    if not ip.attempt("link", "add", "switch", "type", "bridge"):
        pytest.skip("this kernel has no bridges")
    ip("address", "add", f"{GATEWAY}/24", "dev", "switch")
    ip("link", "set", "switch", "up")
    cluster.listen = f"{GATEWAY}:{cluster.port}"
    cluster.up()
    ann, bob = cluster.user("ann"), cluster.user("bob")
    files = {name: os.urandom(SIZE) for name in ("one", "two", "three")}
    ann("mkdir", "/team")
    for name, content in files.items():
        ann("put", "-", f"/team/{name}", stdin=content)
    ann("share", "/team", "bob")
    bob("shared", "add", f"id:{bob.json('shared')[0]['namespace']}", "/team")

    hosts, programs = {}, {}
    for number, (name, login) in enumerate({"a": "ann", "b": "bob", "c": "ann", "d": "ann"}.items(), 2):
        host = hosts[name] = Host(sandbox, name)
        host.join_bridge("switch", f"10.77.0.{number}", GATEWAY)
        programs[name] = host.runs(cluster.sign_in(login, name)).with_env(XDG_CACHE_HOME=work / f"{name}.cache")

    def reads(folder, name):
        return (folder / "team" / name).read_bytes() == files[name]

    def cost(mount, name):
        return sent_by_cluster(lambda: reads(mount.path, name))

    a, b = (Mount(programs[name], name).start("--lan") for name in "ab")
    c = Mount(programs["c"], "c").start()
    assert eventually(lambda: re.search(r"found a LAN peer.*10\.77\.0\.2", b.process.output)), (
        "two devices find each other"
    )
    assert cost(a, "one") >= SIZE, "the first reader gets a file from the cluster"
    # At the end of a ticket's time step, the chunks in flight come from the cluster.
    assert cost(b, "one") < SIZE / 2, "another user of the folder gets it from the first"
    assert cost(c, "one") >= SIZE, "a device without --lan asks no peer"
    assert not hosts["c"].runs(sandbox.program("ss"))("-Hltun", "sport = 7420").text, "and does not listen"

    assert reads(a.path, "two")
    assert reads(a.path, "three")
    for chunk in work.glob("a.cache/cloudsync/lan-*/*"):
        with chunk.open("r+b") as file:
            file.write(b"damaged")
    assert cost(b, "two") >= SIZE, "a peer's wrong bytes are replaced from the cluster"
    assert re.search("skipping a LAN peer.*wrong bytes", b.process.output), "and that peer is skipped"
    assert a.stop() == 0, "a peer stops cleanly"
    assert cost(b, "three") >= SIZE, "without it the cluster serves"

    def syncs():
        d = Device(programs["d"], "d")
        d.launch(d.folder, "--lan", "--lan-peer", "10.77.0.3:7420")
        return eventually(lambda: all(reads(d.folder, name) for name in files))

    assert sent_by_cluster(syncs) < 3 * SIZE / 2, "a synced folder fetches from a given peer"
