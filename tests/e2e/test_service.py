"""A node as a service: addresses, variables, shutdown, systemd notifications, logs, and hanging or full disks."""

import json
import os
import re
import signal

import pytest

from harness import ROOT, eventually
from harness.mounts import mount_small_disk
from harness.systemd import Notifications
from harness.trees import write, write_random

pytestmark = pytest.mark.slow

# Kubernetes sets these for services named `cloudsync` and `cloudsync-admin`.
KUBERNETES = {
    "CLOUDSYNC_SERVICE_HOST": "10.96.0.12",
    "CLOUDSYNC_SERVICE_PORT": "7400",
    "CLOUDSYNC_PORT": "tcp://10.96.0.12:7400",
    "CLOUDSYNC_PORT_7400_TCP_ADDR": "10.96.0.12",
    "CLOUDSYNC_ADMIN_PORT_7402_TCP": "tcp://10.96.0.13:7402",
}


@pytest.fixture(autouse=True)
def kubernetes_variables(sandbox):
    sandbox.env |= KUBERNETES


def config(cluster, name, address):
    """Writes the configuration of a six-disk node, and returns the option that selects it."""
    data = cluster.work / name
    settings = {
        "data": str(data),
        "native": f"{address}:{cluster.port}",
        "control": f"{address}:{cluster.port + 1}",
        "disks": [f"{data}/disk{number}" for number in range(1, 7)],
    }
    lines = "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())
    return "--config", write(cluster.work / f"{name}.toml", lines)


def test_unusable_settings_are_refused(cluster):
    cloudsync = cluster.cloudsync
    for command in ("init", "join --token x", "node"):
        refusal = cloudsync.refusal(*command.split(), *config(cluster, "everywhere", "0.0.0.0"))
        assert "set the key `advertise`" in refusal, f"{command}: 0.0.0.0 needs an advertised address"
    up = cloudsync.with_options("up", "--data", cluster.data, "--listen")
    assert "--advertise" in up.refusal(f"[::]:{cluster.port}"), "up: [::] needs an advertised address"
    assert "specify a port" in up.refusal("127.0.0.1:0"), "port 0 is refused"
    assert not cluster.data.exists(), "nothing was created"
    one = config(cluster, "one", "[::1]")
    refusal = cloudsync.refusal("node", *one)
    assert "mount the disk that it is on" in refusal, "a node that was never initialised says what to do"
    misspelt = cloudsync.with_env(CLOUDSYNC_ZNOE="a")
    assert "did you mean `zone`" in misspelt.refusal("init", *one), "a variable with a typo is named"


def test_a_node_runs_under_systemd_and_over_ipv6(cluster, sandbox, work):
    cloudsync, one, two = cluster.cloudsync, config(cluster, "one", "[::1]"), config(cluster, "two", "127.0.0.2")
    assert cloudsync("init", *one), "Kubernetes service variables are ignored"
    address, log = f"@{work.name}", work / "one.log"
    assert (notifications := Notifications(sandbox, address)), "a fake systemd socket listens"
    service = cloudsync.with_env(NOTIFY_SOCKET=address, WATCHDOG_USEC=500_000)
    node = service.spawn("node", *one, "--log-format", "json", "--log-file", log)
    assert eventually(lambda: "READY=1" in notifications), "systemd is notified of readiness"
    assert eventually(lambda: "WATCHDOG=1" in notifications), "systemd receives watchdog pings"
    eventually(lambda: "node is up" in log.read_text())
    lines = [json.loads(line) for line in log.read_text().splitlines()]
    levels = [line["level"] for line in lines if line["message"] == "node is up" and line["timestamp"]]
    assert levels == ["INFO"], "the log has a JSON object per line"
    admin = cluster.acting_as("one/admin")
    assert admin("put", ROOT / "README.md", "/"), "a client connects over IPv6"
    token = admin("admin", "token", "create", "--role", "meta").text.strip()
    assert cloudsync("join", *two, "--token", token), "an IPv4 node joins over IPv6"
    # A full socket would hold back the last notification.
    assert "STOPPING=1" not in notifications
    assert node.stop() == 0, "SIGTERM: exit code 0"
    assert "STOPPING=1" in notifications, "systemd is notified of the shutdown"

    lonely = cloudsync.spawn("node", *two)
    assert eventually(lambda: lonely.output and lonely.is_running), "a node waits while its peers are down"
    assert lonely.stop() == 0, "SIGTERM still stops it: exit code 0"


def test_a_node_moves_to_another_address(cluster):
    assert cluster.up(), "the node starts"
    assert cluster.stop(signal.SIGINT) == 0, "it stops"
    cluster.listen = f"[::1]:{cluster.port}"
    assert cluster.up(), "it starts at another address"
    assert cluster.admin("ls", "/"), "the credentials and the node use the new address"


def test_a_node_stops_although_its_disks_hang(cluster, work):
    rules, hang = work / "rules", f"{cluster.data} any hang\n"
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_DISK_FAULTS=rules)
    server = cluster.up()
    cluster.admin("ls", "/")
    write(rules, hang)
    server.send(signal.SIGTERM)
    assert eventually(lambda: "stopping" in server.log.read_text()), "shutdown begins while all disks hang"
    assert cluster.stop() == 143, "a second signal ends it at once"
    rules.unlink()
    assert cluster.up(), "it starts after that"
    write(rules, hang)
    assert cluster.stop() == 3, "with a single signal it stops promptly: exit code 3"


@pytest.mark.root
def test_a_node_fills_a_small_disk(cluster, sandbox, work):
    mount_small_disk(sandbox, cluster.data, "250m")
    unasked = cluster.cloudsync.attempt("up", "--data", cluster.data, "--listen", cluster.listen)
    assert unasked.code == 4, "an empty disk is not formatted without consent: exit code 4"
    assert cluster.up("--new"), "a node starts on a 250 MB disk"
    admin, small = cluster.admin, os.urandom(1_000_000)
    assert admin("put", write(work / "small", small), "/small"), "a 1 MB file fits"
    assert (refusal := admin.refusal("put", write_random(work / "large", 200_000_000), "/large")), (
        "a 200 MB file is refused"
    )
    # Either the chunks or the metadata run out of space first.
    assert re.search(r"no space|the metadata disk of node \d+ is full", refusal), "the refusal names the full disk"
    assert admin("cat", "/small").stdout == small, "the existing file is readable"
    assert cluster.stop() == 0, "it stops"
