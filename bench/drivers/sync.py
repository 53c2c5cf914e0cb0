"""Compares sync with Syncthing, Unison and rsync, each in its own network namespace, and measures it at scale.

A change is made in folder a. The clock stops when it is visible in folder b and `sync` has returned, so that every peer
is durable on both ends. Byte counts include all packets until a second later. For CloudSync they cover both hops,
but not the server's internal traffic: its daemons reach it over a virtual link, which is counted instead of
loopback.

Variables, with their defaults: PEERS="cloudsync syncthing unison rsync", SYNC_RUNS=3, SYNC_FILES=10000, SYNC_MIB=1024,
SYNC_EDITS=100, SCALE_FILES=1000000, SCALE_IDLE_SECONDS=60, SCALE_DIRS=100000. SCALE_DROP_CACHES=yes empties the
machine's page cache before the restart. CLIENT_BIN names another client, such as the program of `make desktop`.
"""

import math
import os
import random
import shutil
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from harness import Cluster, Process, Sandbox
from harness.devices import Device
from harness.network import Host, traffic
from measuring import listens, memory_bytes, print_load, private_network, require, scratch, setting, timed, until

MIB = 1 << 20
FILES, LARGE_MIB, EDITS = setting("SYNC_FILES", 10_000), setting("SYNC_MIB", 1024), setting("SYNC_EDITS", 100)

# The goal for rescanning 100,000 unchanged directories.
RESCAN_SECONDS_MAX = 5

# The seconds and bytes of a run.
Cost = tuple[float, int]

SMALL = f"first sync, {FILES:,} files of 4 KiB"
LARGE = f"first sync, {LARGE_MIB:,} MiB"
CHANGED = f"one byte changed in {LARGE_MIB:,} MiB"
INSERTED = f"one byte inserted in {LARGE_MIB:,} MiB"
RENAMED = f"folder of {FILES:,} files renamed"
NEW = "new small file"
P50, P99 = "edit visible, p50", "edit visible, p99"


class Peer:
    """A sync tool that carries changes from folder a to folder b."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, self.work = sandbox, sandbox.directory
        self.a, self.b = self.work / "a", self.work / "b"
        self.a.mkdir()
        self.b.mkdir()

    def start(self) -> None:
        """Starts the tool on empty folders."""
        raise NotImplementedError

    def push(self) -> None:
        """Runs a tool that does not watch the folder."""

    def wire_bytes(self) -> int:
        """Bytes exchanged so far. Loopback counts each packet as both received and sent."""
        return traffic("lo")[0]


class CloudSync(Peer):
    """Two daemons and a single-process cluster."""

    def __init__(self, sandbox: Sandbox) -> None:
        """Starts the cluster and adds both folders."""
        super().__init__(sandbox)
        self.host = Host(sandbox, "devices")
        self.host.share_loopback(0)
        cluster = Cluster(sandbox)
        cluster.up("--s3", "off", "--web", "off")
        cluster.create_account("ann")
        if client := os.environ.get("CLIENT_BIN"):
            cluster.cloudsync = sandbox.program(client)
        self.devices = {name: Device.join(cluster, "ann", name) for name in "ab"}
        for device in self.devices.values():
            device.sync("add", device.folder)

    def wire_bytes(self) -> int:
        return sum(traffic(self.host.link))

    def launch(self, name: str) -> Process:
        """Starts a daemon and waits until it is synced."""
        device = self.devices[name]
        daemon = self.host.runs(device.sync).spawn("daemon", "--page", "off")
        until(lambda: any(folder["state"] == "synced" for folder in device.sync.json("status")["folders"]), 0.25)
        return daemon

    def start(self) -> None:
        self.launch("a")
        self.launch("b")


class Syncthing(Peer):
    """Two instances that know each other's address, with the shortest watcher delay and nothing else enabled."""

    def start(self) -> None:
        homes, ids = [self.work / "home-a", self.work / "home-b"], []
        for home in homes:
            self.sandbox.run("syncthing", "generate", "--home", home, "--no-port-probing")
            ids.append(self.sandbox.run("syncthing", "device-id", "--home", home).text.strip())
        addresses = ["tcp://127.0.0.1:22001", "tcp://127.0.0.1:22002"]
        members = "".join(f'<device id="{id}"/>' for id in ids)
        devices = "".join(
            f'<device id="{id}"><address>{at}</address></device>' for id, at in zip(ids, addresses, strict=True)
        )
        off = "globalAnnounceEnabled localAnnounceEnabled relaysEnabled natEnabled crashReportingEnabled startBrowser"
        options = "".join(f"<{name}>false</{name}>" for name in [*off.split(), "setLowPriority"])
        for home, folder, address in zip(homes, (self.a, self.b), addresses, strict=True):
            (folder / ".stfolder").mkdir()
            (home / "config.xml").write_text(f"""<configuration version="36">
                <folder id="bench" path="{folder}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true"
                    fsWatcherDelayS="1">{members}<minDiskFree unit="%">0</minDiskFree></folder>
                {devices}<gui enabled="false"/>
                <options>{options}<listenAddress>{address}</listenAddress><urAccepted>-1</urAccepted>
                    <autoUpgradeIntervalH>0</autoUpgradeIntervalH><reconnectionIntervalS>5</reconnectionIntervalS>
                    <stunKeepaliveStartS>0</stunKeepaliveStartS></options></configuration>""")
            self.sandbox.program("syncthing").spawn(
                "serve", "--home", home, "--no-browser", "--no-restart", "--no-upgrade"
            )


class Unison(Peer):
    """One run per change, against a socket server."""

    def start(self) -> None:
        unison = self.sandbox.program("unison").with_env(UNISON=self.work / "unison-b")
        unison.spawn("-socket", 22001, "-listen", "127.0.0.1").wait_for("server started")

    def push(self) -> None:
        self.sandbox.run(
            "unison", self.a, f"socket://127.0.0.1:22001/{self.b}", "-batch", "-silent", "-confirmbigdel=false"
        )


class Rsync(Peer):
    """One run per change, against a daemon. The final `sync` makes it durable, which is faster than --fsync."""

    def start(self) -> None:
        config = self.work / "rsyncd.conf"
        owner = f"uid = {os.getuid()}\ngid = {os.getgid()}"
        config.write_text(f"use chroot = no\nreverse lookup = no\n{owner}\n[b]\npath = {self.b}\nread only = no\n")
        self.sandbox.program("rsync").spawn(
            "--daemon", "--no-detach", "--address=127.0.0.1", "--port=22001", f"--config={config}"
        )
        until(lambda: listens(22001), 0.05)

    def push(self) -> None:
        self.sandbox.run("rsync", "-a", "--delete", "--modify-window=-1", f"{self.a}/", "rsync://127.0.0.1:22001/b/")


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
        while left and (top / left[-1]).exists():
            left.pop()
        return not left

    return is_done


def byte_at(path: Path, offset: int) -> bytes:
    """Reads one byte."""
    with path.open("rb", buffering=0) as file:
        return os.pread(file.fileno(), 1, offset)


def measure_rows(peer: Peer) -> Iterator[tuple[str, Cost]]:
    a, b, stage = peer.a, peer.b, peer.work / "stage"

    def arrival(change: Callable[[], object], is_done: Callable[[], object]) -> float:
        began = time.monotonic()
        change()
        peer.push()
        until(is_done, 0.002)
        return began

    def measure(change: Callable[[], object], is_done: Callable[[], object]) -> Cost:
        os.sync()
        before = peer.wire_bytes()
        began = arrival(change, is_done)
        os.sync()
        seconds = time.monotonic() - began
        time.sleep(1)
        size = peer.wire_bytes() - before
        peer.sandbox.run("diff", "-rq", "-x", ".cloudsync", "-x", ".stfolder", a, b)
        return seconds, size

    peer.start()
    arrival(lambda: (a / "ready").write_text("yes"), (b / "ready").exists)
    names = fill(stage, FILES, 4096, 100)
    yield SMALL, measure(lambda: stage.rename(a / "small"), all_exist(b / "small", names))

    rng, size = random.Random(2), LARGE_MIB * MIB
    with stage.open("wb") as file:
        file.writelines(rng.randbytes(MIB) for _ in range(LARGE_MIB))
    yield LARGE, measure(lambda: stage.rename(a / "large"), (b / "large").exists)

    flipped = bytes([byte_at(a / "large", size // 2)[0] ^ 1])

    def flip() -> None:
        with (a / "large").open("r+b", buffering=0) as file:
            os.pwrite(file.fileno(), flipped, size // 2)

    yield CHANGED, measure(flip, lambda: byte_at(b / "large", size // 2) == flipped)

    with stage.open("wb") as file, (a / "large").open("rb") as old:
        file.write(old.read(1000) + b"x")
        shutil.copyfileobj(old, file, MIB)
    yield INSERTED, measure(lambda: stage.replace(a / "large"), lambda: (b / "large").stat().st_size == size + 1)

    # Check every file only for tools that rebuild the directory. After a real rename, that would be most of the time.
    inode, is_rebuilt = (b / "small").stat().st_ino, all_exist(b / "renamed", names)

    def is_renamed() -> bool:
        return not (b / "small").exists() and ((b / "renamed").stat().st_ino == inode or is_rebuilt())

    yield RENAMED, measure(lambda: (a / "small").rename(a / "renamed"), is_renamed)
    yield NEW, measure(lambda: (a / "note").write_text("new"), lambda: (b / "note").read_text() == "new")

    def edit(text: str) -> float:
        began = arrival(lambda: (a / "note").write_text(text), lambda: (b / "note").read_text() == text)
        seconds = time.monotonic() - began
        time.sleep(rng.uniform(0.1, 0.3))
        return seconds

    latencies = sorted(edit(f"edit {number}") for number in range(EDITS))
    for row, share in ((P50, 0.5), (P99, 0.99)):
        yield row, (latencies[math.ceil(share * EDITS) - 1], 0)


def report(rows: dict[str, dict[str, list[Cost]]]) -> None:
    """Prints the medians as a Markdown table."""
    peers = list(rows[SMALL])
    print(f"| | {' | '.join(peers)} |\n|{'---|' * (len(peers) + 1)}")
    for row, runs in rows.items():
        seconds = {peer: statistics.median(cost[0] for cost in runs[peer]) for peer in peers}
        sizes = {peer: statistics.median(cost[1] for cost in runs[peer]) for peer in peers}
        cells = [
            f"{seconds[peer]:.3f} s" + (f", {sizes[peer] / 1000:,.1f} kB" if sizes[peer] else "") for peer in peers
        ]
        print(f"| {row} | {' | '.join(cells)} |")


def memory(process: Process, field: str) -> str:
    return f"{memory_bytes(process, field) / 1e6:.0f} MB"


def cpu_seconds(process: Process) -> float:
    """User and system time of a process."""
    fields = Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def scale(peer: CloudSync) -> None:
    """Measures one daemon with very many files."""
    count, idle = setting("SCALE_FILES", 1_000_000), setting("SCALE_IDLE_SECONDS", 60)
    names = fill(peer.a, count, 100, 1000)

    def launch(device: str) -> tuple[Process, float]:
        began = time.monotonic()
        return peer.launch(device), time.monotonic() - began

    for device, what in (("a", "upload"), ("b", "download")):
        daemon, seconds = launch(device)
        print(f"first {what} of {count:,} files: {seconds:.1f} s, peak memory {memory(daemon, 'VmHWM')}", flush=True)
        daemon.stop()
    if not all_exist(peer.b, names)():
        sys.exit("bench: the second device reports being synced, but files are missing")
    os.sync()
    is_cold = bool(os.environ.get("SCALE_DROP_CACHES"))
    if is_cold:
        Path("/proc/sys/vm/drop_caches").write_text("3")
    daemon, seconds = launch("a")
    print(f"restart with {'an empty' if is_cold else 'a warm'} page cache: {seconds:.1f} s,", end=" ")
    print(f"peak memory {memory(daemon, 'VmHWM')}", flush=True)
    time.sleep(2)
    before = cpu_seconds(daemon)
    time.sleep(idle)
    percent = 100 * (cpu_seconds(daemon) - before) / idle
    print(f"idle for {idle} s: {percent:.2f}% CPU,", end=" ")
    print(f"memory {memory(daemon, 'VmRSS')}")


def rescan(peer: CloudSync) -> None:
    """Measures a full scan of an unchanged folder, which `status --wait` asks for, and the one at a start."""
    count, device = setting("SCALE_DIRS", 100_000), peer.devices["a"]
    for number in range(count):
        # One in a hundred holds the others.
        (peer.a / str(number // 100) / str(number % 100 or "")).mkdir()
    daemon = peer.launch("a")
    device.settle()
    seconds = statistics.median(timed(device.settle) for _ in range(setting("SYNC_RUNS", 3)))
    daemon.stop()
    once = timed(peer.host.runs(device.sync), "--once", device.folder)
    print(f"rescan of {count:,} unchanged directories: {seconds:.2f} s (limit {RESCAN_SECONDS_MAX} s),", end=" ")
    print(f"with a start {once:.2f} s", flush=True)
    if seconds > RESCAN_SECONDS_MAX:
        sys.exit("bench: the rescan is slower than its limit")


def has_syncthing_2() -> bool:
    """Debian 12 has version 1."""
    with scratch() as sandbox:
        return bool(shutil.which("syncthing")) and "syncthing v1." not in sandbox.run("syncthing", "--version")


def run() -> None:
    kinds = {"cloudsync": CloudSync, "syncthing": Syncthing, "unison": Unison, "rsync": Rsync}
    names = os.environ.get("PEERS", "").split() or list(kinds)
    if unknown := set(names) - set(kinds):
        sys.exit(f"bench: PEERS may contain {', '.join(kinds)}, but not {unknown.pop()}")
    if "syncthing" in names and not has_syncthing_2():
        print("bench: without Syncthing 2; conda-forge has syncthing", file=sys.stderr)
        names.remove("syncthing")
    require(*(name for name in names if name != "cloudsync"))
    print_load()
    rows: dict[str, dict[str, list[Cost]]] = {}
    for name in names * setting("SYNC_RUNS", 3):
        with private_network(), scratch() as sandbox:
            for row, cost in measure_rows(kinds[name](sandbox)):
                rows.setdefault(row, {}).setdefault(name, []).append(cost)
    report(rows)


def run_at_scale() -> None:
    """Memory, idle CPU time and start time with a million files."""
    print_load()
    with private_network(), scratch() as sandbox:
        scale(CloudSync(sandbox))


def run_rescan() -> None:
    """The time to rescan very many directories."""
    print_load()
    with private_network(), scratch() as sandbox:
        rescan(CloudSync(sandbox))
