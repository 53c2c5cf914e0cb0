"""Describes a running cluster as the manifest of a frozen directory does, and compares descriptions."""

import hashlib
import json
import tempfile
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness.cluster import Cluster
from harness.devices import losing_side
from harness.programs import Program

# Programs parse these commands' JSON output, so its fields must stay.
JSON_COMMANDS = [
    *(f"admin {subject} list" for subject in ("backup", "cert", "disk", "key", "lost", "namespace", "node")),
    *(f"admin {subject} list" for subject in ("tenant", "token", "user")),
    *(f"admin {subject} status" for subject in ("bloom", "cluster", "gc")),
    "admin meta compare",
    "admin user show ann",
    "access list",
    "du /",
    "group list",
    "group members family",
    "history /dir/versions",
    "ls -R /",
    "policy preview",
    "policy show",
    "stat /dir/chunked",
    "trash list",
    "version",
]
USER_JSON_COMMANDS = ["access reach", "device list", "key list", "token list", "whoami"]
TREE_ASPECTS = ["entries", "totals", "history", "contents", "trash", "journal"]
# The homes from `v16` on that have no files of their own. Describing them would only take time.
BARE_HOMES = {"~app", "~cloudsync-scim-1", "~guest@example.org", "~team-sales"}


def with_twins(fields: dict[str, object]) -> dict[str, object]:
    """Fails if a number that a double would round has no string beside it."""
    for name, value in fields.items():
        numbers = value if isinstance(value, list) else [value]
        if any(isinstance(number, int) and abs(number) > 2**53 for number in numbers):
            want = [str(number) for number in numbers] if isinstance(value, list) else str(value)
            assert fields.get(f"{name}_str") == want, f"{name} exceeds 2^53 and has no {name}_str: {fields}"
    return fields


def parse(text: str) -> Any:
    return json.loads(text, object_hook=with_twins)


def ask(program: Program, *arguments: str) -> Any:
    return parse(program("-o", "json", *arguments).text)


def digest(program: Program, path: str) -> str:
    return hashlib.sha256(program("cat", path).stdout).hexdigest()


def digests(program: Program, files: list[str]) -> dict[str, str]:
    """Downloads the whole tree, since starting the program for each file costs more than reading it."""
    with tempfile.TemporaryDirectory(dir=program.sandbox.directory) as directory:
        program("get", "/", f"{directory}/tree")
        return {path: hashlib.sha256(Path(f"{directory}/tree{path}").read_bytes()).hexdigest() for path in files}


def field_names(value: object, path: str = "") -> Iterator[str]:
    """All field names, except keys that are numbers or dates."""
    if isinstance(value, dict):
        for name, child in value.items():
            yield from field_names(child, path if name[:1].isdigit() else f"{path}.{name}")
    elif isinstance(value, list):
        for child in value:
            yield from field_names(child, f"{path}[]")
    else:
        yield path


def printed_fields(program: Program, commands: list[str]) -> dict[str, dict[str, bool]]:
    found = {}
    for command in commands:
        result = program.attempt("-o", "json", *command.split())
        # Some commands report degraded health in their exit code.
        assert result.code in (0, 3), repr(result)
        found[command] = dict.fromkeys(field_names(parse(result.text)), True)
    return found


def describe_tree(owner: Program) -> dict[str, Any]:
    journal = [parse(line) for line in owner("-o", "json", "watch", "--after", "0", "--once").text.splitlines()]
    # An object bucket has totals and a journal, but refuses to be listed.
    is_bucket = any(change["action"] == "stored" for change in journal)
    entries = {} if is_bucket else {entry["path"]: entry for entry in ask(owner, "ls", "-R", "/")}
    files = [path for path, entry in entries.items() if entry["kind"] == "file"]
    directories = ["/"] + [path for path, entry in entries.items() if entry["kind"] == "dir"]
    return {
        "entries": entries,
        "totals": {
            path: {key: value for key, value in ask(owner, "du", path).items() if key != "cluster"}
            for path in directories
        },
        "history": {path: {str(item["version"]): item for item in ask(owner, "history", path)} for path in files},
        "contents": digests(owner, files) if files else {},
        "trash": {} if is_bucket else {str(item["id"]): item for item in ask(owner, "trash", "list")},
        "journal": {str(change["cursor"]): change for change in journal},
    }


class Inspector:
    """`line` is the cluster's connection string, or empty if the cluster predates accounts."""

    def __init__(self, cluster: Cluster, line: str) -> None:
        self._cluster, self._admin, self._line = cluster, cluster.admin, line
        self._owners: dict[str, Program] = {}
        self._ann: Program | None = None
        # For curl's --user.
        self.s3_key = ""

    def ann(self) -> Program:
        """Signs her in once. That resets her password, because the original is not saved."""
        if self._ann is None:
            password = ask(self._admin, "admin", "user", "secure", "ann")["secrets"][0]
            self._ann = self._cluster.acting_as("signed-in")
            self._ann("login", "ann", "--cluster", self._line, "--password-stdin", stdin=password)
            key = ask(self._ann, "key", "create", "frozen")
            self.s3_key = f"{key['access_key']}:{key['secret_key']}"
        return self._ann

    def sign_in_again(self) -> Program:
        self._ann = None
        return self.ann()

    def _namespaces(self) -> dict[str, Any]:
        found = ask(self._admin, "admin", "namespace", "list")
        return {item["name"] or f"id:{item['namespace']}": item for item in found}

    def inside(self, namespace: str, owner: str) -> Program:
        """Acts as the namespace's owner, since administrators cannot read user files."""
        if owner.startswith("user/") and owner not in self._owners:
            name = f"owner-{len(self._owners)}"
            self._admin("admin", "cert", "issue", owner, "--days", 1, "--out", f"{name}.cred")
            self._owners[owner] = self._cluster.acting_as(name)
        return self._owners.get(owner, self._admin).with_options("--namespace", namespace)

    def _metrics(self) -> dict[str, bool]:
        """The metric names served on the node's third port."""
        port = int(self._cluster.listen.rpartition(":")[2]) + 2
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{port}/metrics") as page:
            lines = page.read().decode().splitlines()
        return {line.split()[2]: True for line in lines if line.startswith("# TYPE ")}

    def describe(self) -> dict[str, Any]:
        admin, namespaces = self._admin, self._namespaces()
        owners = {name: item["owner"] for name, item in namespaces.items() if name not in BARE_HOMES}
        described = {
            "namespaces": {str(item["namespace"]): item for item in namespaces.values()},
            "keys": {str(item["key"]): item for item in ask(admin, "admin", "key", "list")["keys"]},
            "trees": {name: describe_tree(self.inside(name, owner)) for name, owner in owners.items()},
            "metrics": self._metrics(),
            "policies": {str(item["namespace"]): item["policy"] for item in ask(admin, "admin", "region", "lag")},
        }
        if self._line:
            described["fields"] = printed_fields(self.ann(), USER_JSON_COMMANDS) | printed_fields(admin, JSON_COMMANDS)
            accounts = ask(admin, "admin", "user", "list")
            described["people"] = {
                "accounts": {item["login"]: {**item, "signed_in_ms": None} for item in accounts},
                "groups": ask(admin, "group", "list"),
                "members": ask(admin, "group", "members", "family"),
                "access": ask(admin, "access", "list"),
                "policy": ask(admin, "policy", "show"),
            }
        return described

    def read_conflicts(self, name: str) -> list[str]:
        """The digests of the edits that lost in a namespace."""
        owner = self.inside(name, self._namespaces()[name]["owner"])
        sides = map(losing_side, ask(owner, "sync", "conflicts"))
        return sorted(hashlib.sha256(owner("cat", *side).stdout).hexdigest() for side in sides)

    def read_versions(self, versions: dict[str, dict[str, dict[str, str]]], target: str) -> dict[str, Any]:
        """The digests of these versions, by namespace, path and number. It copies each one into `target`."""
        namespaces = self._namespaces()
        found: dict[str, Any] = {}
        for name, paths in versions.items():
            owner = self.inside(name, namespaces[name]["owner"])
            owner("mkdir", "-p", target)
            wanted = [(path, number) for path, numbers in paths.items() for number in numbers]
            for index, (path, number) in enumerate(wanted):
                owner("cp", "--version", number, path, f"{target}/{index}")
                found.setdefault(name, {}).setdefault(path, {})[number] = digest(owner, f"{target}/{index}")
        return found


def differences(want: object, now: object, where: str = "") -> Iterator[str]:
    """What `now` lacks of `want`."""
    if isinstance(want, dict) and isinstance(now, dict):
        for key, value in want.items():
            if key in now:
                yield from differences(value, now[key], f"{where}/{key}")
            else:
                yield f"{where}/{key} is missing"
    elif isinstance(want, list) and isinstance(now, list) and len(want) == len(now):
        for index, pair in enumerate(zip(want, now, strict=True)):
            yield from differences(pair[0], pair[1], f"{where}/{index}")
    elif want != now:
        yield f"{where} is {now!r} instead of {want!r}"


def count_shared_folders(tree: dict[str, Any]) -> None:
    """Corrects the totals that older builds reported: they counted a shared folder as one file, without its content."""
    own = {change["path"] for change in tree["journal"].values() if change["action"] == "split"}
    for mount in (path for path, entry in tree["entries"].items() if entry["kind"] == "shared"):
        below = [entry for path, entry in tree["entries"].items() if mount in own and path.startswith(f"{mount}/")]
        size, dirs = sum(entry["size"] for entry in below), sum(entry["kind"] == "dir" for entry in below)
        for path, totals in tree["totals"].items():
            if mount.startswith(f"{path.rstrip('/')}/"):
                more = {"files": len(below) - dirs - 1, "dirs": dirs + 1, "bytes": size, "unique_bytes": size}
                totals.update({key: totals[key] + value for key, value in more.items()})
                # An estimate from the bytes.
                totals.pop("disk_bytes", None)


def take_conflict_files(manifest: dict[str, Any], name: str) -> list[str]:
    """Takes out the hidden files in which older builds kept a namespace's conflicts, and returns their digests."""
    tree = manifest["trees"][name]
    hidden = [path for path in tree["entries"] if path.split("/")[1] == ".cloudsync"]
    found = sorted(tree["contents"][path] for path in hidden if path in tree["contents"])
    if hidden:
        gone = {key: tree["totals"]["/.cloudsync"][key] for key in ("files", "dirs", "bytes", "unique_bytes")}
        gone["dirs"] += 1
        for totals in [tree["totals"]["/"], *(it for it in manifest["namespaces"].values() if it["name"] == name)]:
            totals.update({key: totals[key] - value for key, value in gone.items() if key in totals})
        # Those builds also counted room that was only leased.
        manifest["people"]["accounts"][name.removeprefix("~")]["used"] = tree["totals"]["/"]["bytes"]
    for aspect in ("entries", "totals", "history", "contents"):
        tree[aspect] = {path: value for path, value in tree[aspect].items() if path not in hidden}
    return found


def changes(want: dict[str, Any], now: dict[str, Any], aspect: str) -> list[str]:
    """What `now` lacks of an aspect of `want`. A later version may add information but not change it."""
    if aspect in TREE_ASPECTS:
        pairs = [(name, tree[aspect], now["trees"].get(name, {}).get(aspect)) for name, tree in want["trees"].items()]
    else:
        pairs = [(aspect, want[aspect], now[aspect])]
    if not any(left for _, left, _ in pairs):
        return ["there is nothing to compare"]
    return [text for where, left, right in pairs for text in differences(left, right, where)]
