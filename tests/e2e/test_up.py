"""The first run of `cloudsync up`: start, the README's tour, Ctrl-C, restart, kill -9 and error messages."""

import contextlib
import os
import pty
import re
import signal
import stat
import subprocess
import termios

import pytest
import requests

from harness import binary, eventually
from harness.tour import TOUR_COMMAND, prepare_tour
from harness.trees import open_to_others

CONTENT = os.urandom(3_000_000)


@pytest.fixture
def admin(cluster):
    assert cluster.up(), "the node starts"
    return cluster.admin


def test_mistakes_are_explained_without_a_cluster(cluster):
    admin = cluster.admin
    listed = admin.attempt("ls", "/")
    assert "run `cloudsync up` here" in listed, "without credentials the error says what to do"
    assert listed.code == 1, "and the exit code is 1"
    for command in (["stat"], ["history"], ["restore"], ["link", "create"], ["ls"]):
        assert admin.attempt(*command, "relative/path").code == 2, "a bad path is a usage error"
    assert admin.attempt("share", "relative/path", "bob").code == 2, "also for a folder to share"
    assert admin.attempt("stat", "/a/../b").code == 2, "so is one with '..'"
    assert admin.attempt("stat", b"/a\xff").code == 2, "so is one that is not UTF-8"
    assert admin.attempt("stat", "").code == 2, "so is an empty one"
    as_json = admin.refusal("-o", "json", "stat", "relative/path")
    assert '{"error":{"kind":"invalid"' in as_json, "errors are available as JSON"


def test_the_first_start_guides_and_guards(cluster, admin):
    assert "cloudsync put README.md" in cluster.server.out.read_text(), "it says what to try next"
    assert stat.S_IMODE(cluster.credentials.stat().st_mode) == 0o600, "credentials are readable only by their owner"
    assert eventually(lambda: not open_to_others(cluster.data)), "and so is all else that the node writes"
    up = admin.with_options("up", "--listen", cluster.listen, "--data")
    assert "in use by a running node" in up.refusal(cluster.data), "a second start on the same data is refused"
    other = up.attempt("other")
    assert cluster.listen in other, "a port in use is named"
    assert other.code == 1, "and is an error"


def test_the_tour_of_the_readme_works(cluster, admin, sandbox, work):
    assert prepare_tour(work / "tour"), "the README has a tour"
    tour = sandbox.program(*TOUR_COMMAND).with_env(CLOUDSYNC_BIN=binary(), CLOUDSYNC_CREDENTIALS=cluster.credentials)
    assert tour.within(work / "tour")(), "the tour works line by line"


def top_ends(admin, end):
    """The exit status of `top` after `end(terminal, process)`. It must restore the terminal."""
    terminal, inside = pty.openpty()
    admin.sandbox.cleanup.callback(os.close, terminal)
    before, shown = termios.tcgetattr(terminal), b""
    environment = {**admin.sandbox.env, **admin.env}
    top = subprocess.Popen([*admin.command, "top"], stdin=inside, stdout=inside, stderr=inside, env=environment)
    admin.sandbox.cleanup.callback(top.kill)
    os.close(inside)
    while b"nodes up" not in shown:
        shown += os.read(terminal, 4096)
    end(terminal, top)
    # Reading fails once the program has closed the terminal.
    with contextlib.suppress(OSError):
        while piece := os.read(terminal, 4096):
            shown += piece
    assert shown.startswith(b"\x1b[?1049h")
    assert shown.endswith(b"\x1b[?1049l")
    assert termios.tcgetattr(terminal) == before
    return top.wait()


def test_a_node_reports_its_health(cluster, admin):
    def page_has(path, status, pattern):
        with requests.Session() as session:
            session.trust_env = False
            answer = session.get(f"http://127.0.0.1:{cluster.port + 2}{path}")
        assert answer.status_code == status, answer.text
        return re.search(pattern, answer.text, re.MULTILINE)

    assert page_has("/healthz", 200, "^ok$"), "/healthz reports ok"
    assert eventually(lambda: page_has("/readyz", 200, "^ready$")), "/readyz reports ready"
    leading = '^cloudsync_partition_leading.partition="0". 1$'
    assert eventually(lambda: page_has("/metrics", 200, leading)), "/metrics serves metrics"
    expiry = '^cloudsync_certificate_expiry_seconds.certificate="node". [1-9]'
    assert eventually(lambda: page_has("/metrics", 200, expiry)), "among them the time left for the node's certificate"
    assert page_has("/else", 404, "^404"), "other paths return 404"
    assert admin("admin", "cluster", "status"), "a healthy cluster: exit code 0"
    assert top_ends(admin, lambda terminal, _: os.write(terminal, b"q")) == 0, "top exits on q"
    assert top_ends(admin, lambda _, top: top.terminate()) == -signal.SIGTERM, "and on SIGTERM"


def test_first_commands_say_what_they_did(admin, work):
    (work / "mixed").mkdir()
    (work / "mixed/good").write_bytes(CONTENT)
    assert admin("put", "mixed/good", "/kept"), "a file is stored"
    assert (again := admin.json("put", "mixed/good", "/kept")), "the same file is stored again"
    assert again["unchanged"] == 1, "the second put changes nothing and sends almost nothing"
    assert again["bytes_sent"] < 10_000
    part = admin("cat", "--range", "1000000-1999999", "/kept")
    assert part.stdout == CONTENT[1_000_000:2_000_000], "cat reads a range"
    os.mkfifo(work / "mixed/pipe")
    assert "a named pipe" in admin.attempt("put", "mixed/pipe", "/pipe"), "put reports a named pipe"
    mixed = admin.attempt("put", "mixed", "/mixed")
    assert mixed.code == 1, "a tree with a pipe: exit code 1"
    assert "mixed/pipe" in mixed, "the error names the pipe"
    assert admin("cat", "/mixed/good").stdout == CONTENT, "the rest of the tree is stored"
    assert admin.attempt("rm", "/mixed").code == 4, "rm of a non-empty directory is refused as unsafe"
    assert admin.attempt("stat", "/missing").code == 1, "a missing path: exit code 1"


def test_foreign_credentials_and_bad_configurations_are_explained(cluster, admin, work):
    config = f'data = "{work}/foreign"\nnative = "127.0.0.1:1"\ncontrol = "127.0.0.1:2"\n'
    (work / "foreign.toml").write_text(config)
    assert admin("init", "--config", "foreign.toml"), "another cluster is created"
    assert "already" in admin.refusal("init", "--config", "foreign.toml"), "a second init is refused"
    (work / "foreign.cred").write_text((work / "foreign/admin.cred").read_text().replace("127.0.0.1:1", cluster.listen))
    listed = cluster.acting_as("foreign").attempt("ls", "/")
    assert "cluster" in listed, "its credentials are not accepted here"
    assert listed.code == 1, "and that is an error"
    (work / "typo.toml").write_text(config.replace("\nnative", "\nnatvie"))
    assert "did you mean `native`" in admin.refusal("node", "--config", "typo.toml"), "a misspelt key gets a suggestion"
    joined = admin.refusal("join", "--config", "foreign.toml", "--token", "x")
    assert "admin token create" in joined, "a bad token is explained"


def test_files_survive_a_stop_and_a_kill(cluster, admin):
    admin("put", "-", "/kept", stdin=CONTENT)
    assert cluster.stop(signal.SIGINT) == 0, "Ctrl-C stops it, exit code 0"
    # Only a client that ignores its own timeout reaches the outer one.
    assert admin.under("timeout", 20).attempt("--timeout", 1, "ls", "/").code == 1, "commands then fail promptly"
    assert cluster.up(), "it starts again"
    assert admin("cat", "/kept").stdout == CONTENT, "the file is intact"
    assert cluster.stop(signal.SIGKILL) == 137, "kill -9"
    assert cluster.up(), "it starts after that"
    assert admin("cat", "/kept").stdout == CONTENT, "the file is still intact"
    assert admin("admin", "cluster", "status"), "and is healthy"
    assert cluster.stop() == 0, "SIGTERM stops it, exit code 0"


def test_a_node_reopens_its_log_and_misses_a_disk(cluster, work):
    log = work / "node.log"
    server = cluster.up("--log-file", log)
    log.rename(work / "node.log.old")
    server.send(signal.SIGHUP)
    assert eventually(log.exists), "SIGHUP reopens the log"
    assert server.is_running, "SIGHUP does not stop it"
    assert cluster.stop() == 0, "SIGTERM still stops it"
    (cluster.data / "disk3").rename(work / "disk3")
    assert cluster.up(), "without one of its disks it starts"

    def names_the_disk():
        disks = cluster.admin.attempt("admin", "disk", "list")
        return disks.code == 3 and any("missing" in line and "disk3" in line for line in disks.text.splitlines())

    assert eventually(names_the_disk), "and names it: exit code 3"


@pytest.mark.parametrize("command", [("--credentials", "huge", "ls"), ("node", "--config", "huge")])
def test_a_huge_file_is_refused_by_its_size(cluster, work, command):
    with (work / "huge").open("wb") as file:
        file.truncate(3 << 30)
    assert "larger than 256 MiB" in cluster.cloudsync.refusal(*command)
