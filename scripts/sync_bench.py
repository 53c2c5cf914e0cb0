#!/usr/bin/env python3
"""The measurements of bench-sync.sh: `sync_bench.py PEER|scale BINARY WORK`, and `sync_bench.py report <RESULTS`.

A change is made in folder a. The clock stops when it is visible in folder b and `sync` has returned, so that every peer
is durable on both ends. Byte counts include all packets until a second later. For CloudSync they cover both hops,
but not the server's internal traffic: its daemons reach it over a virtual link, which is counted instead of
loopback.
"""

from __future__ import annotations

import contextlib
import json
import math
import os
import random
import shutil
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from linked_network import entering, linked_namespace

MIB = 1 << 20
FILES = int(os.environ.get("SYNC_FILES", 10_000))
LARGE_MIB = int(os.environ.get("SYNC_MIB", 1024))
EDITS = int(os.environ.get("SYNC_EDITS", 100))
TIMEOUT_SECONDS = 900

SMALL = f"first sync, {FILES:,} files of 4 KiB"
LARGE = f"first sync, {LARGE_MIB:,} MiB"
CHANGED = f"one byte changed in {LARGE_MIB:,} MiB"
INSERTED = f"one byte inserted in {LARGE_MIB:,} MiB"
RENAMED = f"folder of {FILES:,} files renamed"
NEW = "new small file"
P50, P99 = "edit visible, p50", "edit visible, p99"
# Upper bounds in seconds and bytes. In addition, CloudSync should be ahead of every peer in every row.
GOALS = {CHANGED: (1.0, 64_000), RENAMED: (0.1, 2_000), P50: (0.3, math.inf), P99: (1.0, math.inf)}


def until(is_done: Callable[[], object], pause: float = 0.002) -> None:
    """Polls a condition. A file that cannot be read yet counts as not done."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if is_done():
                return
        time.sleep(pause)
    sys.exit("bench-sync: a change never arrived")


def listens(port: int) -> bool:
    """Whether a TCP server accepts connections."""
    socket.create_connection(("127.0.0.1", port)).close()
    return True


def counters(interface: str) -> tuple[int, int]:
    """Bytes that an interface has received and sent."""
    lines = Path("/proc/net/dev").read_text().splitlines()
    fields = next(line.split(":")[1].split() for line in lines if line.strip().startswith(f"{interface}:"))
    return int(fields[0]), int(fields[8])


class Peer:
    """A sync tool that carries changes from folder a to folder b."""

    def __init__(self, binary: str, work: Path, stack: contextlib.ExitStack) -> None:
        self.binary, self.work, self.stack = binary, work, stack
        self.a, self.b = work / "a", work / "b"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(work)}
        self.a.mkdir()
        self.b.mkdir()

    def spawn(self, *command: str | Path, **variables: str) -> subprocess.Popen[bytes]:
        """Starts a process that is killed at the end."""
        with (self.work / "log").open("ab") as log:
            environment = self.environment | variables
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return process

    def run(self, *command: str | Path, text: str = "") -> str:
        """Runs a command to completion."""
        done = subprocess.run(command, input=text, capture_output=True, text=True, env=self.environment, check=False)
        if done.returncode:
            sys.exit(f"{command}: {done.stdout[-500:]}{done.stderr[-500:]}")
        return done.stdout

    def start(self) -> None:
        """Starts the tool on empty folders."""
        raise NotImplementedError

    def push(self) -> None:
        """Runs a tool that does not watch the folder."""

    def wire_bytes(self) -> int:
        """Bytes exchanged so far. Loopback counts each packet as both received and sent."""
        return counters("lo")[0]


class CloudSync(Peer):
    """Two daemons and a single-process cluster."""

    def __init__(self, binary: str, work: Path, stack: contextlib.ExitStack) -> None:
        super().__init__(binary, work, stack)
        self.devices = stack.enter_context(linked_namespace("devices", 0))

    def wire_bytes(self) -> int:
        return sum(counters("devices"))

    def command(self, device: str) -> list[str]:
        """The start of a command for a device."""
        return [self.binary, "--credentials", str(self.work / f"{device}.cred")]

    def serve(self) -> None:
        """Starts the cluster and adds both folders."""
        self.spawn(self.binary, "up", "--data", self.work / "data", "--s3", "off", "--web", "off")
        until(lambda: "CloudSync is up" in (self.work / "log").read_text(), 0.05)
        user = json.loads(self.run(*self.command("data/admin"), "-o", "json", "admin", "user", "create", "ann"))
        for device in "ab":
            command = self.command(device)
            self.run(*command, "login", "ann", "--cluster", user["cluster"], "--password-stdin", text=user["password"])
            self.run(*command, "sync", "add", self.work / device)

    def launch(self, device: str) -> subprocess.Popen[bytes]:
        """Starts a daemon and waits until it is synced."""
        daemon = self.spawn(*entering(self.devices), *self.command(device), "sync", "daemon", "--page", "off")
        status = [*self.command(device), "-o", "json", "sync", "status"]
        until(lambda: b'"state":"synced"' in subprocess.run(status, capture_output=True, check=False).stdout, 0.25)
        return daemon

    def start(self) -> None:
        self.serve()
        self.launch("a")
        self.launch("b")


class Syncthing(Peer):
    """Two instances that know each other's address, with the shortest watcher delay and nothing else enabled."""

    def start(self) -> None:
        homes, ids = [self.work / "home-a", self.work / "home-b"], []
        for home in homes:
            self.run("syncthing", "generate", "--home", home, "--no-default-folder", "--skip-port-probing")
            ids.append(self.run("syncthing", "serve", "--home", home, "--device-id").strip())
        addresses = ["tcp://127.0.0.1:22001", "tcp://127.0.0.1:22002"]
        members = "".join(f'<device id="{id}"/>' for id in ids)
        devices = "".join(f'<device id="{id}"><address>{at}</address></device>' for id, at in zip(ids, addresses))
        off = "globalAnnounceEnabled localAnnounceEnabled relaysEnabled natEnabled crashReportingEnabled startBrowser"
        options = "".join(f"<{name}>false</{name}>" for name in [*off.split(), "setLowPriority"])
        for home, folder, address in zip(homes, (self.a, self.b), addresses):
            (folder / ".stfolder").mkdir()
            (home / "config.xml").write_text(f"""<configuration version="36">
                <folder id="bench" path="{folder}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true"
                    fsWatcherDelayS="1">{members}<minDiskFree unit="%">0</minDiskFree></folder>
                {devices}<gui enabled="false"/>
                <options>{options}<listenAddress>{address}</listenAddress><urAccepted>-1</urAccepted>
                    <autoUpgradeIntervalH>0</autoUpgradeIntervalH><reconnectionIntervalS>5</reconnectionIntervalS>
                    <stunKeepaliveStartS>0</stunKeepaliveStartS></options></configuration>""")
            self.spawn("syncthing", "serve", "--home", home, "--no-browser", "--no-restart", "--no-upgrade")


class Unison(Peer):
    """One run per change, against a socket server."""

    def start(self) -> None:
        self.spawn("unison", "-socket", "22001", "-listen", "127.0.0.1", UNISON=str(self.work / "unison-b"))
        until(lambda: "server started" in (self.work / "log").read_text(), 0.05)

    def push(self) -> None:
        self.run("unison", self.a, f"socket://127.0.0.1:22001/{self.b}", "-batch", "-silent", "-confirmbigdel=false")


class Rsync(Peer):
    """One run per change, against a daemon. The final `sync` makes it durable, which is faster than --fsync."""

    def start(self) -> None:
        config = self.work / "rsyncd.conf"
        owner = f"uid = {os.getuid()}\ngid = {os.getgid()}"
        config.write_text(f"use chroot = no\nreverse lookup = no\n{owner}\n[b]\npath = {self.b}\nread only = no\n")
        self.spawn("rsync", "--daemon", "--no-detach", "--address=127.0.0.1", "--port=22001", f"--config={config}")
        until(lambda: listens(22001), 0.05)

    def push(self) -> None:
        self.run("rsync", "-a", "--delete", "--modify-window=-1", f"{self.a}/", "rsync://127.0.0.1:22001/b/")


def fill(top: Path, count: int, size: int, per_dir: int) -> list[str]:
    """Writes the same random files for every peer, and returns their relative paths."""
    rng, names = random.Random(1), [f"{number // per_dir}/{number}.bin" for number in range(count)]
    for number, name in enumerate(names):
        if number % per_dir == 0:
            (top / name).parent.mkdir(parents=True)
        (top / name).write_bytes(rng.randbytes(size))
    return names


def all_exist(top: Path, names: list[str]) -> Callable[[], bool]:
    """A condition that looks at each file only until it has appeared."""
    left = list(names)

    def is_done() -> bool:
        while left and os.path.exists(f"{top}/{left[-1]}"):
            left.pop()
        return not left

    return is_done


def byte_at(path: Path, offset: int) -> bytes:
    """Reads one byte."""
    with path.open("rb", buffering=0) as file:
        return os.pread(file.fileno(), 1, offset)


def compare(name: str, peer: Peer) -> None:
    """Measures all rows, and prints one line of JSON for each."""
    a, b, stage = peer.a, peer.b, peer.work / "stage"

    def arrival(change: Callable[[], object], is_done: Callable[[], object]) -> float:
        began = time.monotonic()
        change()
        peer.push()
        until(is_done)
        return began

    def measure(row: str, change: Callable[[], object], is_done: Callable[[], object]) -> None:
        os.sync()
        before = peer.wire_bytes()
        began = arrival(change, is_done)
        os.sync()
        seconds = time.monotonic() - began
        time.sleep(1)
        print(json.dumps([row, name, seconds, peer.wire_bytes() - before]), flush=True)
        peer.run("diff", "-rq", "-x", ".cloudsync", "-x", ".stfolder", a, b)

    peer.start()
    arrival(lambda: (a / "ready").write_text("yes"), (b / "ready").exists)
    names = fill(stage, FILES, 4096, 100)
    measure(SMALL, lambda: stage.rename(a / "small"), all_exist(b / "small", names))

    rng, size = random.Random(2), LARGE_MIB * MIB
    with stage.open("wb") as file:
        file.writelines(rng.randbytes(MIB) for _ in range(LARGE_MIB))
    measure(LARGE, lambda: stage.rename(a / "large"), (b / "large").exists)

    flipped = bytes([byte_at(a / "large", size // 2)[0] ^ 1])

    def flip() -> None:
        with (a / "large").open("r+b", buffering=0) as file:
            os.pwrite(file.fileno(), flipped, size // 2)

    measure(CHANGED, flip, lambda: byte_at(b / "large", size // 2) == flipped)

    with stage.open("wb") as file, (a / "large").open("rb") as old:
        file.write(old.read(1000) + b"x")
        shutil.copyfileobj(old, file, MIB)
    measure(INSERTED, lambda: stage.replace(a / "large"), lambda: (b / "large").stat().st_size == size + 1)

    # Check every file only for tools that rebuild the directory. After a real rename, that would be most of the time.
    inode, is_rebuilt = (b / "small").stat().st_ino, all_exist(b / "renamed", names)

    def is_renamed() -> bool:
        return not (b / "small").exists() and ((b / "renamed").stat().st_ino == inode or is_rebuilt())

    measure(RENAMED, lambda: (a / "small").rename(a / "renamed"), is_renamed)
    measure(NEW, lambda: (a / "note").write_text("new"), lambda: (b / "note").read_text() == "new")

    latencies = []
    for number in range(EDITS):
        text = f"edit {number}"
        began = arrival(lambda: (a / "note").write_text(text), lambda: (b / "note").read_text() == text)
        latencies.append(time.monotonic() - began)
        time.sleep(rng.uniform(0.1, 0.3))
    for row, share in ((P50, 0.5), (P99, 0.99)):
        print(json.dumps([row, name, sorted(latencies)[math.ceil(share * EDITS) - 1], None]))


def verdict(is_met: bool) -> str:
    """A goal's outcome."""
    return "met" if is_met else "MISSED"


def report() -> None:
    """Prints the medians of the lines on standard input as a Markdown table."""
    rows: dict[str, dict[str, list[tuple[float, int | None]]]] = {}
    for line in sys.stdin:
        row, peer, seconds, size = json.loads(line)
        rows.setdefault(row, {}).setdefault(peer, []).append((seconds, size))
    peers = list(rows[SMALL])
    print(f"| | {' | '.join(peers)} | goal |\n|{'---|' * (len(peers) + 2)}")
    for row, runs in rows.items():
        seconds = {peer: statistics.median(run[0] for run in runs[peer]) for peer in peers}
        sizes = {peer: statistics.median(run[1] or 0 for run in runs[peer]) for peer in peers}
        cells = [f"{seconds[peer]:.3f} s" + (f", {sizes[peer] / 1000:,.1f} kB" if sizes[peer] else "") for peer in peers]
        goals = []
        if "cloudsync" in peers:
            for unit, values, bound in zip(("s", "bytes"), (seconds, sizes), GOALS.get(row, (math.inf, math.inf))):
                ours = values["cloudsync"]
                if ours and len(peers) > 1:
                    goals.append(f"{'fastest' if unit == 's' else 'fewest bytes'}: {verdict(ours == min(values.values()))}")
                if bound < math.inf:
                    goals.append(f"{bound:,} {unit}: {verdict(ours <= bound)}")
        print(f"| {row} | {' | '.join(cells)} | {'; '.join(goals)} |")


def memory(process: subprocess.Popen[bytes], field: str) -> str:
    """A memory figure of a process, with its goal."""
    lines = Path(f"/proc/{process.pid}/status").read_text().splitlines()
    megabytes = next(int(line.split()[1]) for line in lines if line.startswith(field)) * 1024 / 1e6
    return f"{megabytes:.0f} MB (goal 200 MB: {verdict(megabytes <= 200)})"


def cpu_seconds(process: subprocess.Popen[bytes]) -> float:
    """User and system time of a process."""
    fields = Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def scale(peer: CloudSync) -> None:
    """Measures one daemon with very many files."""
    count, idle = int(os.environ.get("SCALE_FILES", 1_000_000)), int(os.environ.get("SCALE_IDLE_SECONDS", 60))
    peer.serve()
    names = fill(peer.a, count, 100, 1000)

    def launch(device: str) -> tuple[subprocess.Popen[bytes], float]:
        began = time.monotonic()
        return peer.launch(device), time.monotonic() - began

    for device, what in (("a", "upload"), ("b", "download")):
        daemon, seconds = launch(device)
        print(f"first {what} of {count:,} files: {seconds:.1f} s, peak memory {memory(daemon, 'VmHWM')}", flush=True)
        daemon.terminate()
        daemon.wait()
    if not all_exist(peer.b, names)():
        sys.exit("bench-sync: the second device reports being synced, but files are missing")
    os.sync()
    is_cold = bool(os.environ.get("SCALE_DROP_CACHES"))
    if is_cold:
        Path("/proc/sys/vm/drop_caches").write_text("3")
    daemon, seconds = launch("a")
    print(f"restart with {'an empty' if is_cold else 'a warm'} page cache: {seconds:.1f} s", end=" ")
    print(f"(goal 30 s: {verdict(seconds <= 30)}), peak memory {memory(daemon, 'VmHWM')}", flush=True)
    time.sleep(2)
    before = cpu_seconds(daemon)
    time.sleep(idle)
    percent = 100 * (cpu_seconds(daemon) - before) / idle
    print(f"idle for {idle} s: {percent:.2f}% CPU (goal 0.0%: {verdict(percent < 0.05)}), memory {memory(daemon, 'VmRSS')}")


def main() -> None:
    """Runs the part that the arguments name."""
    if sys.argv[1] == "report":
        report()
        return
    name, binary, work = sys.argv[1:]
    peers = {"cloudsync": CloudSync, "syncthing": Syncthing, "unison": Unison, "rsync": Rsync}
    with contextlib.ExitStack() as stack:
        if name == "scale":
            scale(CloudSync(binary, Path(work), stack))
        else:
            compare(name, peers[name](binary, Path(work), stack))


if __name__ == "__main__":
    main()
