#!/usr/bin/env python3
"""Packs, unpacks and verifies frozen data directories.

  scripts/frozen.py describe BIN LISTEN LINE     prints a cluster's state as JSON; LINE is its connection string, or "" if the
                                                 cluster predates accounts
  scripts/frozen.py sign-in BIN LINE DIR         signs ann in; DIR/cred is for commands, DIR/key for S3 clients
  scripts/frozen.py same WANT NOW ASPECT         exit code 0 if NOW contains that aspect of WANT; NOW may have more
  scripts/frozen.py contents BIN MANIFEST DIR    exit code 0 if every version of every file reads back unchanged; old
                                                 versions are copied to DIR
  scripts/frozen.py pack ARCHIVE DIR…
  scripts/frozen.py unpack ARCHIVE DIR
  scripts/frozen.py adopt DIR                    makes an unpacked synced folder count as the original, not as a copy

Aspects: entries, totals, history, contents, trash, journal, keys, namespaces, people, fields, metrics.
"""

import contextlib
import hashlib
import json
import os
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import urllib.request
from typing import Any


# Programs parse these commands' JSON output, so its fields must stay.
JSON_COMMANDS = """
admin backup list | admin bloom status | admin cert list | admin cluster status | admin disk list | admin gc status | admin key list
admin lost list | admin meta compare | admin namespace list | admin node list | admin tenant list | admin token list | admin user list
admin user show ann | access list | du / | group list | group members family | history /dir/versions | ls -R / | policy preview
policy show | stat /dir/chunked | trash list | version
"""
USER_JSON_COMMANDS = "access reach | device list | key list | token list | whoami"


def with_twins(fields: dict[str, object]) -> dict[str, object]:
    """Exits if a number that a double would round has no string beside it."""
    for name, value in fields.items():
        numbers = value if isinstance(value, list) else [value]
        if any(isinstance(number, int) and abs(number) > 2**53 for number in numbers):
            want = [str(number) for number in numbers] if isinstance(value, list) else str(value)
            if fields.get(f"{name}_str") != want:
                sys.exit(f"{name} exceeds 2^53 and has no {name}_str: {fields}")
    return fields


def parse(text: str | bytes) -> Any:
    return json.loads(text, object_hook=with_twins)


class Cluster:
    """A running cluster, accessed through the CLI."""

    def __init__(self, binary):
        self.binary = binary
        self.credentials = {}

    def as_owner(self, namespace):
        """Acts as the namespace's owner, since administrators cannot read user files."""
        if namespace not in self.credentials:
            found = self.json("admin", "namespace", "list")
            owner = next(item["owner"] for item in found if namespace in (item["name"], f"id:{item['namespace']}"))
            self.credentials[namespace] = []
            if owner.startswith("user/"):
                file = os.path.join(tempfile.mkdtemp(), "owner.cred")
                self.run("admin", "cert", "issue", owner, "--days", "1", "--out", file)
                self.credentials[namespace] = ["--credentials", file]
        return self.credentials[namespace]

    def run(self, *args):
        if "--namespace" in args:
            args = (*self.as_owner(args[args.index("--namespace") + 1]), *args)
        result = subprocess.run([self.binary, *args], capture_output=True)
        if result.returncode != 0:
            sys.exit(f"{' '.join(args)}: {result.stderr.decode(errors='replace')}")
        return result.stdout

    def json(self, *args):
        return parse(self.run("-o", "json", *args))

    def printed(self, *args):
        """A command's JSON output. Some commands report degraded health in their exit code."""
        result = subprocess.run([self.binary, "-o", "json", *args], capture_output=True)
        if result.returncode not in (0, 3):
            sys.exit(f"{' '.join(args)}: {result.stderr.decode(errors='replace')}")
        return parse(result.stdout)

    def digest(self, namespace, path):
        return hashlib.sha256(self.run("--namespace", namespace, "cat", path)).hexdigest()


def describe_namespace(cluster, name):
    query = lambda *args: cluster.json("--namespace", name, *args)
    journal = cluster.run("-o", "json", "--namespace", name, "watch", "--after", "0", "--once").decode().splitlines()
    # An object bucket has totals and a journal, but refuses to be listed.
    is_bucket = any(parse(line)["action"] == "stored" for line in journal)
    listed = lambda *args: [] if is_bucket else query(*args)
    entries = {entry["path"]: entry for entry in listed("ls", "-R", "/")}
    files = [path for path, entry in entries.items() if entry["kind"] == "file"]
    dirs = ["/"] + [path for path, entry in entries.items() if entry["kind"] == "dir"]
    return {
        "entries": entries,
        "totals": {path: {key: value for key, value in query("du", path).items() if key != "cluster"} for path in dirs},
        "history": {path: {str(item["version"]): item for item in query("history", path)} for path in files},
        "contents": {path: cluster.digest(name, path) for path in files},
        "trash": {str(item["id"]): item for item in listed("trash", "list")},
        "journal": {str(item["cursor"]): item for item in map(parse, journal)},
    }


def fields(value, path=""):
    """All field names, except keys that are numbers or dates."""
    if isinstance(value, dict):
        for name, child in value.items():
            yield from fields(child, f"{path}.{name}" if not name[:1].isdigit() else path)
    elif isinstance(value, list):
        for child in value:
            yield from fields(child, f"{path}[]")
    else:
        yield path


def describe_people(cluster):
    """Accounts, groups and grants."""
    return {
        "accounts": {item["login"]: {**item, "signed_in_ms": None} for item in cluster.json("admin", "user", "list")},
        "groups": cluster.json("group", "list"),
        "members": cluster.json("group", "members", "family"),
        "access": cluster.json("access", "list"),
        "policy": cluster.json("policy", "show"),
    }


def sign_in(binary, line, directory):
    """Resets the password first, because the original is not saved."""
    cluster, credentials = Cluster(binary), os.path.join(directory, "cred")
    secrets = cluster.json("admin", "user", "reset", "ann")["secrets"]
    login = [binary, "--credentials", credentials, "login", "ann", "--cluster", line, "--password-stdin"]
    subprocess.run(login, input=secrets[0].encode(), check=True, capture_output=True)
    key = cluster.json("--credentials", credentials, "key", "create", "frozen")
    with open(os.path.join(directory, "key"), "w") as file:
        file.write(f"{key['access_key']}:{key['secret_key']}")
    return credentials


def printed(cluster, commands, *options):
    """The fields that each of the commands prints."""
    lines = [line.strip() for line in commands.replace("\n", "|").split("|") if line.strip()]
    return {line: {field: True for field in fields(cluster.printed(*options, *line.split()))} for line in lines}


def metrics(listen):
    """The metric names served on the node's third port."""
    port = int(listen.rsplit(":", 1)[1]) + 2
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
        lines = page.read().decode().splitlines()
    return {line.split()[2]: True for line in lines if line.startswith("# TYPE ")}


def describe(binary, listen, line):
    cluster = Cluster(binary)
    namespaces = cluster.json("admin", "namespace", "list")
    names = [item["name"] or f"id:{item['namespace']}" for item in namespaces]
    keys = cluster.json("admin", "key", "list")["keys"]
    described = {
        "namespaces": {str(item["namespace"]): item for item in namespaces},
        "keys": {str(item["key"]): item for item in keys},
        "trees": {name: describe_namespace(cluster, name) for name in names},
        "metrics": metrics(listen),
        "policies": {str(item["namespace"]): item["policy"] for item in cluster.json("admin", "region", "lag")},
    }
    if line:
        with tempfile.TemporaryDirectory() as directory:
            credentials = sign_in(binary, line, directory)
            user_fields = printed(cluster, USER_JSON_COMMANDS, "--credentials", credentials)
        described |= {"people": describe_people(cluster), "fields": printed(cluster, JSON_COMMANDS) | user_fields}
    return described


def differences(want, now, where):
    """The parts of `want` that `now` lacks. A later version may add information but not change it."""
    if isinstance(want, dict) and isinstance(now, dict):
        for key, value in want.items():
            if key not in now:
                yield f"{where}/{key} is missing"
            else:
                yield from differences(value, now[key], f"{where}/{key}")
    elif want != now:
        yield f"{where} is {now!r} instead of {want!r}"


def same(want, now, aspect):
    if aspect not in next(iter(want["trees"].values())):
        pairs = [(aspect, want[aspect], now[aspect])]
    else:
        pairs = [(name, tree[aspect], now["trees"].get(name, {}).get(aspect)) for name, tree in want["trees"].items()]
    found = [text for where, left, right in pairs for text in differences(left, right, where)]
    count = sum(len(left) for _, left, _ in pairs)
    print(f"{count} compared", *found[:20], sep="\n")
    # An empty comparison is a failure.
    return not found and count > 0


def contents(binary, manifest, target):
    """`manifest["versions"]` holds every version's digest, by namespace, path and number."""
    cluster, wrong, count = Cluster(binary), [], 0
    for name, paths in manifest["versions"].items():
        for path, versions in paths.items():
            for number, digest in versions.items():
                copy = f"{target}/{count}"
                cluster.run("--namespace", name, "mkdir", "-p", target)
                cluster.run("--namespace", name, "cp", "--version", number, path, copy)
                if cluster.digest(name, copy) != digest:
                    wrong.append(f"{name}:{path} version {number}")
                count += 1
    print(f"{count} versions read", *wrong, sep="\n")
    return not wrong and count > 0


def pack(archive, *directories):
    def strip_owner(info):
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        return info

    # Preallocated space is beyond the end of a file, so it does not enlarge the archive.
    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for directory in directories:
            tar.add(directory, filter=strip_owner)
    return True


def unpack(archive, directory):
    with tarfile.open(archive) as tar:
        tar.extractall(directory)
    return True


def adopt(folder: str) -> bool:
    """Removes only the inode and the machine that the state was bound to."""
    with contextlib.closing(sqlite3.connect(os.path.join(folder, ".cloudsync", "state.db"))) as state, state:
        return state.execute("DELETE FROM settings WHERE name = 'owner'").rowcount == 1


def load(path):
    with open(path) as file:
        return json.load(file)


def main(command, *args):
    if command == "describe":
        print(json.dumps(describe(*args), indent=1, sort_keys=True))
        return True
    if command == "same":
        return same(load(args[0]), load(args[1]), args[2])
    if command == "contents":
        return contents(args[0], load(args[1]), args[2])
    return {"pack": pack, "unpack": unpack, "sign-in": sign_in, "adopt": adopt}[command](*args)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(0 if main(*sys.argv[1:]) else 1)
