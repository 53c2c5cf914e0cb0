"""Takes a trial to production as the manual says: a configuration file, more machines, and the first one retired.

Every client must still find the cluster. Each loopback address stands for a machine.
"""

import re
import shutil
import signal

import pytest

from harness import eventually
from harness.certificates import issue_certificate
from harness.machines import Machine
from harness.trees import write, write_random

pytestmark = pytest.mark.slow


def log_in(cluster, name, *options):
    password = cluster.accounts["ann"].password
    return cluster.acting_as(name)("login", "ann", "--password-stdin", *options, stdin=password)


def run_trial(cluster):
    misspelt = cluster.cloudsync.with_env(CLOUDSYNC_S3__DOMIAN="x").refusal("up", "--data", "data")
    assert "did you mean `s3.domain`" in misspelt, "a misspelt variable is refused"
    plain, cluster.cloudsync = cluster.cloudsync, cluster.cloudsync.with_env(CLOUDSYNC_CLUSTER__PG_COUNT=64)
    assert cluster.up(), "a trial starts"
    cluster.cloudsync = plain
    disks = cluster.admin.json("admin", "layout", "show")["disks"]
    assert sum(disk["slots"] for disk in disks) == 64 * 6, "with the variable's setting"
    assert cluster.user("ann")("put", "file", "/file"), "Ann signs in and stores a file"
    assert cluster.stop(signal.SIGINT) == 0, "the trial stops"


def start_with_configuration(cluster):
    port, certificate = cluster.port, issue_certificate(cluster.sandbox)
    address = f"https://localhost:{port}"
    web = ["[web]", f'listen = "127.0.0.9:{port}"', f'address = "{address}"', *certificate.settings]
    write(cluster.work / "up.toml", "\n".join(['data = "data"', f'native = "{cluster.listen}"', *web]))
    server = cluster.cloudsync.spawn("up", "--config", "up.toml")
    server.wait_for("Ctrl-C stops it")
    assert "Found cluster" in server.output, "it starts with a configuration file"
    assert f"In a browser: {address}" in server.output, "and names its public address"
    curl = cluster.sandbox.program("curl", "-fsS", "--cacert", certificate.authority)
    assert curl("--resolve", f"localhost:{port}:127.0.0.9", f"{address}/"), "which serves TLS"
    return server


def check_host_name(cluster):
    work, endpoint, named = cluster.work, f"localhost:{cluster.port}", cluster.acting_as("named")
    write(
        work / "named.cred",
        re.sub("(?m)^endpoints = .*", f'endpoints = ["{endpoint}"]', cluster.credentials.read_text()),
    )
    assert named("admin", "node", "list"), "a host name works as the only endpoint"
    named("admin", "cert", "issue", "edge/e", "--out", "edge.cred")
    assert endpoint in (work / "edge.cred").read_text(), "issued credentials inherit it"
    log_in(cluster, "invited", "--cluster", named("admin", "user", "invite").text.split()[-1])
    assert endpoint in (work / "invited.cred").read_text(), "so does a user's, through the connection string"


def add_machine(cluster, number):
    addresses = {"native": f"127.0.0.{number}:{cluster.port}", "control": f"127.0.0.{number}:{cluster.port + 1}"}
    machine = Machine(cluster, f"node{number}", 2, {"zone": f"zone{number}"} | addresses)
    assert machine.join(), f"machine {number} joins"
    machine.start().wait_for("node is up")


def text_of(file):
    return file.read_text() if file.exists() else ""


def test_a_trial_grows_and_its_first_machine_is_retired(cluster, work):
    content = write_random(work / "file", 300_000).read_bytes()
    run_trial(cluster)
    first = start_with_configuration(cluster)
    check_host_name(cluster)
    ann, idle, syncing, fixed, bob, copy = map(cluster.acting_as, ("ann", "idle", "syncing", "fixed", "bob", "copy"))
    for name in ("idle", "syncing", "fixed"):
        shutil.copy(work / "ann.cred", work / f"{name}.cred")
    (work / "fixed.cred.nodes").mkdir()
    (work / "synced").mkdir()
    syncing.spawn("sync", "synced")
    synced = work / "synced/file"
    assert eventually(lambda: synced.exists() and synced.read_bytes() == content), "a folder is synced"

    for number in (2, 3, 4):
        add_machine(cluster, number)
    newest, layout = f"127.0.0.4:{cluster.port}", cluster.admin.with_options("admin", "layout")
    assert eventually(lambda: ann("ls", "/")), "Ann uses the cluster"
    assert eventually(lambda: fixed("ls", "/")), "also where she cannot write beside her credentials"
    staged = layout.attempt("stage", "drain", "node:1")
    assert "only admin/admin can" in staged, "a drain warns about the only administrator"
    shutil.copy(cluster.credentials, work / "copy.cred")
    assert newest in (work / "copy.cred").read_text(), "a copy of that file names the new machines"
    issued = cluster.admin("admin", "cert", "issue", "bob", "--out", "bob.cred")
    assert issued, "a second administrator is issued credentials"
    assert "can administer" not in layout.attempt("plan"), "which ends the warning"
    assert eventually(lambda: layout("apply", 1)), "the drain is applied"
    assert cluster.wait_for(
        "layout show", lambda shown: all(disk["state"] == "drained" for disk in shown["disks"] if disk["node"] == 1)
    ), "the first machine is drained"
    learned = eventually(lambda: newest in text_of(work / "syncing.cred.nodes"))
    assert learned, "the running sync has learned the new machines"

    assert first.stop() == 0, "the first machine stops"
    assert eventually(lambda: copy("admin", "node", "remove", 1, "--yes")), "and is removed"
    assert bob("admin", "node", "list"), "the second administrator reaches the cluster"
    for session in work.glob("*.pass"):
        session.unlink()
    assert ann("cat", "/file").stdout == content, "ann.cred still reads the file"
    assert fixed("cat", "/file").stdout == content, "fixed.cred still reads the file"
    assert log_in(cluster, "ann"), "Ann signs in again without a connection string"
    bob("group", "create", "team")
    assert bob("group", "add", "team", "ann"), "Ann joins a group, which ends her sessions"
    write(work / "synced/later", content)
    assert eventually(lambda: ann("stat", "/later")), "the running sync signs in again and uploads"
    advice = idle.with_env(XDG_STATE_HOME=work / "elsewhere").refusal("--timeout", 3, "ls", "/")
    assert "in `endpoints` of" in advice, "a client that never saw the new machines is told what to do"
