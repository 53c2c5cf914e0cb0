#!/usr/bin/env python3
"""Does random work in several synced folders while their daemons fail, then checks convergence and durability.

Each device must be signed in as the same new user, with the credential file WORK/NAME.cred. The seed fixes the random
choices, but the timing of real processes differs from run to run. Network cuts need PRIVATE_NETWORK (see
private-network.sh).
"""

from __future__ import annotations

import argparse
import contextlib
import hashlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from linked_network import entering, linked_namespace

REMOTE = "/storm"
# Few names, so that devices collide often.
FILE_NAMES = [f"{stem}.{kind}" for stem in "abcdef" for kind in ("txt", "bin")]
DIR_NAMES = ["p", "q", "r", "s"]
SETTLE_SECONDS = 180


def digest(content: bytes) -> str:
    """The hash that identifies a file's content."""
    return hashlib.sha256(content).hexdigest()


def walk(top: Path) -> Iterator[Path]:
    """All entries below a directory except sync's own, in a stable order."""
    for parent, dirs, files in os.walk(top):
        dirs[:] = sorted(name for name in dirs if name != ".cloudsync")
        yield from (Path(parent, name) for name in [*dirs, *sorted(files)])


def snapshot(top: Path) -> dict[str, str]:
    """Everything about a tree that sync preserves, except times."""

    def describe(path: Path) -> str:
        if path.is_symlink():
            return f"link {os.readlink(path)}"
        return "dir" if path.is_dir() else f"{digest(path.read_bytes())[:12]} {path.stat().st_mode & 0o100:o}"

    return {str(path.relative_to(top)): describe(path) for path in walk(top)}


def digests(top: Path) -> set[str]:
    """The contents of all files below a directory."""
    return {digest(path.read_bytes()) for path in walk(top) if path.is_file() and not path.is_symlink()}


class Device:
    """A folder, its daemon and, if networks can be cut, its own network namespace."""

    def __init__(self, binary: str, work: Path, name: str) -> None:
        self.name, self.root, self.log = name, work / name, work / f"{name}.log"
        self.command = [binary, "--credentials", str(work / f"{name}.cred")]
        self.daemon: subprocess.Popen[bytes] | None = None
        self.namespace: subprocess.Popen[bytes] | None = None

    def run(self, *arguments: str, check: bool = True) -> bytes:
        """Runs a command as this device."""
        done = subprocess.run([*self.command, *arguments], capture_output=True, timeout=SETTLE_SECONDS, check=False)
        if check and done.returncode:
            sys.exit(f"{self.name}: {' '.join(arguments)}: {done.stderr.decode()}")
        return done.stdout

    def query(self, *arguments: str) -> Any:
        """Runs a command and parses its JSON."""
        return json.loads(self.run("-o", "json", *arguments))

    def isolate(self, number: int) -> None:
        """Creates a namespace that reaches our loopback addresses through a link that can be cut."""
        self.namespace = linked_namespace(f"to-{self.name}", number)

    def prefix(self) -> list[str]:
        """The prefix that runs a command in the device's network namespace."""
        return entering(self.namespace) if self.namespace else []

    def set_link(self, state: str) -> None:
        """Cuts or restores the network."""
        subprocess.run(["ip", "link", "set", f"to-{self.name}", state], check=True)

    def start(self) -> None:
        """Starts the daemon."""
        with self.log.open("ab") as log:
            command = [*self.prefix(), *self.command, "--timeout", "5", "sync", "daemon", "--page", "off", "--no-tray"]
            self.daemon = subprocess.Popen(command, stdout=log, stderr=log)

    def send(self, number: signal.Signals) -> None:
        """Signals the daemon, which must still be running."""
        assert self.daemon and self.daemon.poll() is None, f"the daemon of {self.name} has died: see {self.log}"
        self.daemon.send_signal(number)
        if number in (signal.SIGKILL, signal.SIGTERM):
            self.daemon.wait()

    def close(self) -> None:
        """Kills all of the device's processes."""
        for process in (self.daemon, self.namespace):
            if process:
                process.kill()
                process.wait()


class User:
    """Works in one folder, and records the contents that must survive."""

    def __init__(self, device: Device, rng: random.Random) -> None:
        self.root, self.name, self.rng = device.root, device.name, rng
        self.outside = device.root.with_name(f"{device.name}.deleted")
        self.count = 0
        # Content that this user wrote and has not overwritten or deleted since: the size and first path, by digest.
        self.expected: dict[str, tuple[int, Path]] = {}

    def act(self) -> bool:
        """Makes one random change. False if it was impossible, for example because sync had moved the file."""
        weights: dict[Callable[[], None], int] = {
            self.create: 20, self.edit: 25, self.save: 15, self.move: 12, self.swap: 3, self.delete: 8,
            self.make_dir: 6, self.move_dir: 5, self.delete_dir: 1, self.link: 2, self.toggle_executable: 3,
        }  # fmt: skip
        try:
            self.rng.choices(list(weights), list(weights.values()))[0]()
        except (OSError, IndexError):
            return False
        return True

    def file(self) -> Path:
        """A random file."""
        return self.rng.choice([path for path in walk(self.root) if path.is_file() and not path.is_symlink()])

    def dirs(self) -> list[Path]:
        """All directories below the root."""
        return [path for path in walk(self.root) if path.is_dir()]

    def free_path(self, names: list[str]) -> Path:
        """A random unused path."""
        shallow = [path for path in self.dirs() if len(path.relative_to(self.root).parts) < 3]
        path = self.rng.choice([self.root, *shallow]) / self.rng.choice(names)
        if os.path.lexists(path):
            raise FileExistsError(path)
        return path

    def content(self, path: Path, old: bytes) -> bytes:
        """Generates unique content: text with a changed line, or binary data."""
        self.count += 1
        mark = f"{self.name} {self.count}\n".encode()
        if path.suffix == ".txt" and b"\0" not in old:
            lines = old.splitlines(keepends=True) or [f"line {number}\n".encode() for number in range(30)]
            lines[self.rng.randrange(len(lines))] = mark
            return b"".join(lines)
        size = self.rng.choices([100, 20_000, 1_500_000], [70, 27, 3])[0]
        return b"\0" + mark + (old[100:size] or self.rng.randbytes(size))

    def wrote(self, path: Path, new: bytes, old: bytes = b"") -> None:
        """Records that `new` replaced `old`."""
        self.expected.pop(digest(old), None)
        self.expected[digest(new)] = (len(new), path)

    def create(self) -> None:
        """Creates a file."""
        path = self.free_path(FILE_NAMES)
        new = self.content(path, b"")
        with path.open("xb") as file:
            file.write(new)
        self.wrote(path, new)

    def edit(self) -> None:
        """Overwrites a file in place."""
        path = self.file()
        with path.open("r+b") as file:
            old = file.read()
            new = self.content(path, old)
            file.seek(0)
            file.write(new)
            file.truncate()
        self.wrote(path, new, old)

    def save(self) -> None:
        """Replaces a file as editors do, through a temporary file."""
        path = self.file()
        new = self.content(path, path.read_bytes())
        temporary = path.with_name(f"save-{self.name}-{self.count}")
        temporary.write_bytes(new)
        self.wrote(path, new)
        with path.open("rb") as old:
            temporary.replace(path)
            self.wrote(path, new, old.read())

    def move(self) -> None:
        """Moves a file."""
        self.file().rename(self.free_path(FILE_NAMES))

    def swap(self) -> None:
        """Exchanges the names of two files."""
        one, other = self.file(), self.file()
        self.count += 1
        temporary = one.with_name(f"swap-{self.name}-{self.count}")
        if one != other:
            one.rename(temporary)
            other.rename(one)
            temporary.rename(other)

    def delete(self) -> None:
        """Deletes a file."""
        path = self.file()
        with path.open("rb") as old:
            path.unlink()
            self.expected.pop(digest(old.read()), None)

    def make_dir(self) -> None:
        """Creates a directory."""
        self.free_path(DIR_NAMES).mkdir()

    def move_dir(self) -> None:
        """Moves a directory, possibly creating a cycle with a move on another device."""
        self.rng.choice(self.dirs()).rename(self.free_path(DIR_NAMES))

    def delete_dir(self) -> None:
        """Moves a directory out of the folder, as a file manager's trash does."""
        self.rng.choice(self.dirs()).rename(self.outside)
        for gone in digests(self.outside):
            self.expected.pop(gone, None)
        shutil.rmtree(self.outside)

    def link(self) -> None:
        """Creates a dangling symbolic link."""
        self.free_path(["link"]).symlink_to(f"nowhere-{self.rng.randrange(3)}")

    def toggle_executable(self) -> None:
        """Flips a file's executable bit."""
        path = self.file()
        path.chmod(path.stat().st_mode ^ 0o111)


def begin_fault(kind: str, device: Device, cluster: str, rng: random.Random) -> Callable[[], object]:
    """Starts a fault and returns the function that ends it."""
    if kind == "kills":
        device.send(signal.SIGKILL)
        return device.start
    if kind == "suspends":
        device.send(signal.SIGSTOP)
        return lambda: device.send(signal.SIGCONT)
    if kind == "cuts":
        device.set_link("down")
        return lambda: device.set_link("up")
    node = str(rng.randint(1, 3))
    device.run("dev", "cluster", "--dir", cluster, "kill", node)
    return lambda: device.run("dev", "cluster", "--dir", cluster, "restart", node)


def storm(devices: list[Device], users: list[User], options: argparse.Namespace) -> Counter[str]:
    """Runs the work and the faults, and counts them."""
    rng, counts = random.Random(options.seed), Counter[str]()
    kinds = ["kills", "suspends", *(["cuts"] if devices[0].namespace else []), *(["node kills"] if options.cluster else [])]
    faults: dict[str, tuple[int, Callable[[], object]]] = {}
    for step in range(options.steps):
        counts["changes"] += rng.choice(users).act()
        # Mostly bursts, with pauses in which sync catches up.
        time.sleep(rng.choices([0, 0.03, 0.6], [50, 47, 3])[0])
        for victim in [victim for victim, (end, _) in faults.items() if end <= step]:
            faults.pop(victim)[1]()
        kind, device = rng.choice(kinds), rng.choice(devices)
        victim = "cluster" if kind == "node kills" else device.name
        if rng.random() < (0.015 if victim == "cluster" else 0.03) and victim not in faults:
            faults[victim] = (step + rng.randint(1, 80), begin_fault(kind, device, options.cluster, rng))
            counts[kind] += 1
    for _, end in faults.values():
        end()
    return counts


def settle(devices: list[Device]) -> None:
    """Waits until every device reports that it is synced, and all trees are equal."""
    deadline = time.monotonic() + SETTLE_SECONDS
    while True:
        statuses = []
        for device in devices:
            output = device.run("-o", "json", "sync", "status", "--wait", check=False)
            statuses.append(json.loads(output)["folders"][0] if output else {"state": "not running"})
            if "mass-deletion" in str(statuses[-1].get("guard")):
                device.run("sync", "resume", "--delete", str(device.root))
        with contextlib.suppress(OSError):  # A tree may still be changing.
            trees = [snapshot(device.root) for device in devices]
            paths = sorted({path for tree in trees for path in tree})
            unequal = [path for path in paths if len({tree.get(path) for tree in trees}) > 1]
            if not unequal and all(status["state"] == "synced" for status in statuses):
                return
            if time.monotonic() > deadline:
                lines = [f"{path}: {[tree.get(path) for tree in trees]}" for path in unequal[:10]]
                sys.exit("\n".join(["the devices do not converge", *lines, *map(json.dumps, statuses)]))
        time.sleep(0.2)


def versions(device: Device, top: str, sizes: set[int]) -> set[str]:
    """The contents of all versions below a remote directory that have one of the sizes."""

    def read(path: str) -> list[str]:
        wanted = [str(version["version"]) for version in device.query("history", path) if version["size"] in sizes]
        return [digest(device.run("cat", "--version", version, path)) for version in wanted]

    if not sizes or not device.run("stat", top, check=False):
        return set()
    files = [entry for entry in device.query("ls", "-R", top) if entry["kind"] == "file"]
    with ThreadPoolExecutor(4) as pool:
        found = pool.map(read, [entry["path"] for entry in files if entry["version"] > 1 or entry["size"] in sizes])
        return {content for contents in found for content in contents}


def find_contents(devices: list[Device], expected: dict[str, tuple[int, Path]]) -> Counter[str]:
    """Counts the expected contents found in each location, and removes them from `expected`."""
    first = devices[0]

    def sizes() -> set[int]:
        return {size for size, _ in expected.values()}

    def cluster_trash() -> set[str]:
        first.run("mkdir", "/recovered")
        ids = [str(entry["id"]) for entry in first.query("trash", "list")] if expected else []
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda id: first.run("trash", "restore", id, f"/recovered/{id}"), ids))
        return versions(first, "/recovered", sizes())

    locations: dict[str, Callable[[], set[str]]] = {
        "tree": lambda: digests(first.root),
        "conflict list": lambda: versions(first, "/.cloudsync/conflicts", sizes()),
        "history": lambda: versions(first, REMOTE, sizes()),
        "cluster trash": cluster_trash,
        "local trash": lambda: {content for device in devices for content in digests(device.root / ".cloudsync/trash")},
    }
    counts = Counter[str]()
    for name, contents in locations.items():
        counts[name] = sum(expected.pop(content, None) is not None for content in contents())
    return counts


def format_counts(counts: Counter[str]) -> str:
    """Formats the counts on one line."""
    return ", ".join(f"{name} {count}" for name, count in counts.items())


def main() -> None:
    """Exits with a message if a check fails."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("work", type=Path)
    parser.add_argument("devices", nargs="+")
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--steps", type=int, required=True)
    parser.add_argument("--cluster", help="the directory of a three-node development cluster, whose nodes are killed too")
    options = parser.parse_args()
    devices = [Device(options.binary, options.work, name) for name in options.devices]
    users = [User(device, random.Random(f"{options.seed} {index}")) for index, device in enumerate(devices)]
    with contextlib.ExitStack() as stack:
        # Retention must not thin out the history that is checked.
        devices[0].run("policy", "set", "--hold")
        for number, device in enumerate(devices):
            stack.callback(device.close)
            if os.environ.get("PRIVATE_NETWORK"):
                device.isolate(number)
            device.run("sync", "--once", str(device.root), REMOTE)
            device.start()
        began = time.monotonic()
        counts = storm(devices, users, options)
        ended = time.monotonic()
        print(f"work for {ended - began:.0f} s: {format_counts(counts)}", flush=True)
        settle(devices)
        print(f"all trees are equal {time.monotonic() - ended:.0f} s later", flush=True)
        for device in devices:
            device.send(signal.SIGTERM)
    copy = options.work / f"{devices[0].name}.cluster"
    devices[0].run("get", REMOTE, str(copy))
    if snapshot(copy) != snapshot(devices[0].root):
        sys.exit(f"the cluster's tree in {copy} differs from the devices'")
    expected = {content: where for user in users for content, where in user.expected.items()}
    print(f"{len(expected)} contents must survive; found in: {format_counts(find_contents(devices, expected))}; lost {len(expected)}")
    if expected:
        sys.exit("\n".join(f"lost: {size} bytes written to {path}" for size, path in expected.values()))


if __name__ == "__main__":
    main()
