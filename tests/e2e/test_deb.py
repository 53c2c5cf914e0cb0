"""Installs the package in a fresh Debian 12 root and starts it with the packaged unit, user and configuration.

The root has no systemd, so the test runs the unit's command and listens for its notifications. It needs debootstrap,
lintian and a Debian mirror.
"""

import re
import shutil
import socket
from pathlib import Path

import pytest

from harness import eventually
from harness.network import machine_network
from harness.package import build_package
from harness.systemd import Notifications
from harness.tour import TOUR_COMMAND, prepare_tour
from harness.trees import write

pytestmark = [pytest.mark.acceptance, pytest.mark.root]

# The publisher supplies the maintainer's address.
LINTIAN_EXCEPTIONS = "bogus-mail-host,bogus-mail-host-in-debian-changelog"
UNIT = "usr/lib/systemd/system/cloudsync.service"
ENVIRONMENT = ("/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive")


class Debian:
    """A new root. Its mounts are in a namespace of their own, so deleting the directory cannot reach into them."""

    def __init__(self, sandbox):
        self.root = sandbox.directory / "root"
        holder = sandbox.program("unshare", "--mount", "sleep", "infinity").spawn().pid
        eventually(lambda: Path(f"/proc/{holder}/comm").read_text() == "sleep\n")
        apart = sandbox.program("nsenter", "--mount", "--target", holder)
        mirrors = re.findall(r"(http\S*) bookworm/main", sandbox.run("apt-cache", "policy").text)
        created = apart("debootstrap", "--variant=minbase", "bookworm", self.root, *mirrors[:1])
        assert created, "a fresh Debian 12 root is created"
        apart("mount", "--bind", "/dev", self.root / "dev")
        apart("mount", "-t", "proc", "proc", self.root / "proc")
        shutil.copytree("/etc/apt/apt.conf.d", self.root / "etc/apt/apt.conf.d", dirs_exist_ok=True)
        # Both take variables before the command.
        self.run = apart.with_options("chroot", self.root, *ENVIRONMENT)
        self.as_user = self.run.with_options(
            "setpriv", "--reuid=cloudsync", "--regid=cloudsync", "--clear-groups", "env"
        )


def broken_links(top):
    return [
        f"{page}: {link}"
        for page in top.rglob("*.md")
        for link in re.findall(r"\]\(([^)#\n]+)", page.read_text())
        if not link.startswith(("http:", "https:")) and not (page.parent / link).exists()
    ]


def check_contents(debian, sandbox):
    root, share = debian.root, debian.root / "usr/share"
    assert debian.run("getent", "passwd", "cloudsync"), "the service user exists"
    assert (share / "man/man1/cloudsync-put.1.gz").stat().st_size, "man pages are installed"
    completions = (share / "bash-completion/completions/cloudsync").read_text()
    assert "_cloudsync" in completions, "shell completions are installed"
    assert broken_links(share / "doc/cloudsync") == [], "the documentation has no broken links"
    assert "librocksdb-sys" in debian.run("cloudsync", "version", "--licenses"), "the binary lists its licences"
    unit = (root / UNIT).read_text().replace("\nExecStart=", f"\nExecStart={root}")
    verified = sandbox.run("systemd-analyze", "verify", write(sandbox.directory / "cloudsync.service", unit))
    assert verified, "the systemd unit is valid"
    assert "OOMPolicy=continue" in unit.splitlines(), "a decoder that runs out of memory does not stop the node"


def check_service(debian, sandbox):
    root = debian.root
    assert debian.as_user("cloudsync", "init", "--config", "/etc/cloudsync/node.toml"), "the first node is prepared"
    notifications = Notifications(sandbox, str(root / "run/notify"))
    (root / "run/notify").chmod(0o777)
    [command] = re.findall("^ExecStart=(.*)", (root / UNIT).read_text(), re.MULTILINE)
    node = debian.as_user.spawn("NOTIFY_SOCKET=/run/notify", *command.split())
    eventually(lambda: "READY=1" in notifications or not node.is_running)
    assert "READY=1" in notifications, "the unit's command reports readiness"
    prepare_tour(root / "tour")
    variables = ("CLOUDSYNC_BIN=/usr/bin/cloudsync", "CLOUDSYNC_CREDENTIALS=/var/lib/cloudsync/admin.cred")
    assert debian.run("env", "--chdir=/tour", *variables, *TOUR_COMMAND), "the README tour works"
    assert node.stop() == 0, "SIGTERM: exit code 0"


def check_containers(debian):
    def container(name, port, first_host):
        """Runs the image's entry point. It listens everywhere, which is only loopback in this network."""
        return debian.as_user.spawn(
            f"FIRST_HOST={first_host}",
            "ADVERTISE_NAME=localhost",
            "TOKEN_FILE=/tmp/token",
            f"CLOUDSYNC_DATA=/tmp/{name}",
            "CLOUDSYNC_DISKS=" + "".join(f"/tmp/{name}/{disk}," for disk in (1, 2, 3)),
            f"CLOUDSYNC_NATIVE=0.0.0.0:{port}",
            f"CLOUDSYNC_CONTROL=0.0.0.0:{port + 1}",
            "CLOUDSYNC_ADMIN=off",
            "/usr/lib/cloudsync/start-container",
        )

    def is_up(process):
        process.wait_for("node is up")
        return process.is_running

    first, second = container("first", 7500, socket.gethostname()), container("second", 7600, "other")
    assert is_up(first), "a container prepares the first node of a cluster"
    admin = debian.as_user.with_options("cloudsync", "--credentials", "/tmp/first/admin.cred", "admin")
    write(debian.root / "tmp/token", admin("token", "create", "--role", "meta").stdout)
    assert is_up(second), "another joins once there is a token"
    nodes = admin.attempt("node", "list")
    assert "127.0.0.1:7600" in nodes, "the node advertises its reachable address, not its listen address"
    assert first.stop() == 0, "the first container stops: exit code 0"
    assert second.stop() == 0, "the second container stops"


@pytest.fixture
def package(sandbox):
    return build_package(sandbox)


def test_lintian_has_no_errors(package, sandbox):
    sandbox.run("lintian", "--fail-on", "error", "--suppress-tags", LINTIAN_EXCEPTIONS, package)


@pytest.mark.timeout(1800)
def test_the_package_installs_serves_and_leaves_its_data(private_network, package, sandbox):
    assert shutil.which("debootstrap"), "debootstrap is installed"
    with machine_network():
        debian = Debian(sandbox)
        shutil.copy(package, debian.root / "tmp/cloudsync.deb")
        debian.run("apt-get", "update", "-qq")
        installed = debian.run("apt-get", "install", "-y", "--no-install-recommends", "/tmp/cloudsync.deb")
        assert installed, "apt installs the package and its dependencies"
    write(debian.root / "etc/hosts", "127.0.0.1 localhost\n")

    check_contents(debian, sandbox)
    check_service(debian, sandbox)
    check_containers(debian)

    assert debian.run("apt-get", "purge", "-y", "cloudsync"), "apt purges the package"
    assert not (debian.root / "usr/bin/cloudsync").exists(), "the program is gone"
    assert (debian.root / "var/lib/cloudsync/keys/cluster.key").exists(), "the data is kept"
