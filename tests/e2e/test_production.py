"""Follows the production guide word for word, on three machines that have only their kernel in common."""

import json
import os
import re
import shutil
import sys
from pathlib import Path

import pytest

from harness import ROOT, eventually, systemctl
from harness.certificates import issue_certificate
from harness.network import Host
from harness.package import build_package
from harness.pebble import Pebble

pytestmark = [pytest.mark.release, pytest.mark.root]

GUIDE = (ROOT / "docs/operations/production.md").read_text()
NAME = "files.example.org"


def new_machine(sandbox, number):
    host = Host(sandbox, f"machine{number}")
    host.join_bridge("lan", f"10.0.0.{number}", gateway="10.0.0.254")
    return new_system(sandbox, number, host.runs)


def new_system(sandbox, number, runs):
    """A shell on a private copy of this system. All machines share the working directory."""
    init = (
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
        "bash",
        "-c",
        "echo up; sleep infinity & wait",
    )
    holder = runs(sandbox.program("unshare", *init)).spawn()
    holder.wait_for("up")
    namespaces = Path(f"/proc/{holder.pid}/ns")
    entries = (f"--net={namespaces}/net", f"--mount={namespaces}/mnt", f"--pid={namespaces}/pid_for_children")
    run = sandbox.program("nsenter", *entries, "env", f"--chdir={sandbox.directory}")
    for top in ("etc", "usr", "var"):
        upper, scratch = (sandbox.directory / f"machine{number}/{top}.{part}" for part in ("upper", "work"))
        run("mkdir", "-p", upper, scratch)
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir=/{top},upperdir={upper},workdir={scratch}", f"/{top}")
    for top in ("/run", "/srv", "/mnt"):
        run("mount", "-t", "tmpfs", "tmpfs", top)
    run("mkdir", "/srv/disk1", "/srv/disk2", "/srv/disk3", "/mnt/backups")
    run("mount", "--bind", "backups", "/mnt/backups")
    run("tee", "/usr/local/bin/systemctl", stdin=f'#!/bin/sh\nexec "{sys.executable}" -I "{systemctl.__file__}" "$@"\n')
    run("chmod", "+x", "/usr/local/bin/systemctl")
    return run.with_options(f"N={number}", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-euc")


def follow(machines, first, last):
    """Runs the commands of these sections, and returns what the last ones printed."""
    text = GUIDE.partition(f"\n## {first}.")[2].partition(f"\n## {last + 1}.")[0]
    blocks = re.findall(r"<!-- machines: ([\d ]+) -->\n```sh\n(.*?)```", text, re.DOTALL)
    assert len(blocks) == text.count("```sh") > 0, "every command says where it runs"
    for numbers, commands in blocks:
        token = machines[1]("cat token").stdout if "cat token" in commands else None
        for number in map(int, numbers.split()):
            if token:
                machines[number]("cat >token", stdin=token)  # The reader copies it to each machine.
            done = machines[number](commands)
            for export in re.findall("^export (.*)", commands, re.MULTILINE):
                machines[number] = machines[number].with_env(**dict([export.split("=")]))
    return done.text


def test_the_guide_leads_from_the_package_to_a_restore(private_network, sandbox, work):
    work.chmod(0o755)
    (work / "backups").mkdir()
    shutil.copy(build_package(sandbox), work)
    certificate = issue_certificate(sandbox, NAME)
    shutil.copy(certificate.chain, work / "files.pem")
    shutil.copy(certificate.key, work / "files.key")
    sandbox.run("ip", "link", "add", "lan", "up", "type", "bridge")
    sandbox.run("ip", "address", "add", "10.0.0.254/24", "dev", "lan")
    machines = {number: new_machine(sandbox, number) for number in (1, 2, 3)}

    def browse(number, path, *options):
        trust = ("--cacert", certificate.authority, "--resolve", f"{NAME}:7490:10.0.0.{number}")
        session = ("--cookie", "cookies", "--cookie-jar", "cookies", "--header", f"Origin: https://{NAME}:7490")
        return sandbox.run("curl", "-sS", "--fail-with-body", *trust, *session, *options, f"https://{NAME}:7490{path}")

    created = follow(machines, 1, 4)
    assert "/assets/" in browse(1, "/"), "the package serves the web app over HTTPS"
    sign_in = {"login": "ann", "password": re.search(r"password:? +(\S+)$", created, re.MULTILINE)[1]}
    assert browse(2, "/api/v1/session", "--json", json.dumps(sign_in)), "the first user signs in"
    content = os.urandom(3_000_000)
    (work / "film").write_bytes(content)
    assert browse(3, "/api/v1/content?path=/film", "--upload-file", "film"), "and uploads a file"
    assert browse(1, "/api/v1/accounts"), "she is an administrator"

    assert "all can be read" in follow(machines, 5, 5), "the restored cluster has every file"
    assert machines[1]("systemctl stop cloudsync"), "the first machine stops"
    assert eventually(lambda: browse(2, "/api/v1/content?path=/film")).stdout == content, "the others serve the file"
    (work / "sequel").write_bytes(os.urandom(3_000_000))
    assert eventually(lambda: browse(3, "/api/v1/content?path=/sequel", "--upload-file", "sequel")), "and take uploads"

    machines[1]("chown -R root: /var/lib/cloudsync/store")
    refused = machines[1].refusal("runuser -u cloudsync -- cloudsync node --config /etc/cloudsync/node.toml")
    assert "chown -R USER: /var/lib/cloudsync /srv/disk1" in refused, "files that root has left are explained"


def test_one_machine_serves_port_443_with_a_certificate_of_its_own(private_network, sandbox, work):
    work.chmod(0o755)
    (work / "backups").mkdir()
    shutil.copy(build_package(sandbox), work)
    pebble, machine = Pebble(sandbox, 443), new_system(sandbox, 1, lambda program: program)
    (commands,) = re.findall("```sh\n(.*?)```", (ROOT / "docs/operations/one-machine.md").read_text(), re.DOTALL)
    authority = f'ca_file = "{pebble.authority}"\nacme.directory = "{pebble.directory}"\n'
    assert "password" in machine(commands.replace("\nEND\n", f"\n{authority}END\n")).text
    assert eventually(lambda: pebble.fetch(NAME, 443, "/"))[1] == 200
