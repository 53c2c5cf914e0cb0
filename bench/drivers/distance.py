"""Moves a large file over a long, lossy link: by QUIC, by the web app's requests, and by rsync.

Variables, with their defaults: LINK_MBIT=200, LINK_MS=80, LINK_LOSS=1 (percent), DISTANCE_MIB=512, DISTANCE_RUNS=3,
DISTANCE_TCP=bbr (the congestion control of both kernels, which get large buffers), PEERS="quic web rsync".
"""

import filecmp
import os
import statistics
import sys
from pathlib import Path

from harness import Cluster, Sandbox
from harness.network import Host, traffic
from harness.web_api import Upload, new_user
from measuring import listens, print_load, private_network, require, scratch, setting, timed, until

MIB = 1 << 20
MEGABITS, SIZE = setting("LINK_MBIT", 200), setting("DISTANCE_MIB", 512) * MIB
# What the web app sends in one request.
REQUEST_SIZE = 64 * MIB
RSYNC_PORT = 22001


class Site:
    """A cluster and an rsync daemon at one end of the link, and a laptop at the other."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, self.laptop = sandbox, Host(sandbox, "laptop")
        self.source, self.copy = sandbox.directory / "source", sandbox.directory / "copy"
        self.cluster = cluster = Cluster(sandbox)
        cluster.up("--s3", "off")
        self.cloudsync, self.browser = self.laptop.runs(cluster.user("ann")), new_user(cluster, "bob")
        self.curl = self.laptop.runs(sandbox.program("curl", "--silent", "--fail", "--cookie", self.browser.cookie))
        self.rsync = self.laptop.runs(sandbox.program("rsync"))
        self._start_rsync()
        self._connect()

    def _start_rsync(self) -> None:
        config, module = self.sandbox.directory / "rsyncd.conf", self.sandbox.directory / "module"
        module.mkdir()
        owner = f"uid = {os.getuid()}\ngid = {os.getgid()}"
        config.write_text(f"use chroot = no\nreverse lookup = no\n{owner}\n[b]\npath = {module}\nread only = no\n")
        daemon = self.sandbox.program("rsync", "--daemon", "--no-detach", f"--config={config}")
        daemon.spawn("--address=127.0.0.1", f"--port={RSYNC_PORT}")
        until(lambda: listens(RSYNC_PORT), 0.05)

    def _connect(self) -> None:
        wire = self.sandbox.program(sys.executable, Path(__file__).with_name("wire.py"), self.laptop.link, "far")
        wire.spawn(MEGABITS, setting("LINK_MS", 80), os.environ.get("LINK_LOSS", "1")).wait_for("created")
        self.laptop.share_loopback_over("far", 0)
        route, control = self.sandbox.program("ip", "route", "replace"), os.environ.get("DISTANCE_TCP", "bbr")
        route("10.77.0.2", "dev", self.laptop.link, "congctl", control)
        self.laptop.runs(route)("127.0.0.0/8", "via", "10.77.0.1", "congctl", control)
        for name in ("rmem", "wmem"):
            buffers = self.sandbox.program("tee", f"/proc/sys/net/ipv4/tcp_{name}")
            for end in (buffers, self.laptop.runs(buffers)):
                end(stdin=f"4096 131072 {32 * MIB}")

    def put(self, way: str, name: str) -> None:
        if way == "quic":
            self.cloudsync("put", self.source, f"/{name}")
        elif way == "rsync":
            self.rsync("--fsync", self.source, f"rsync://127.0.0.1:{RSYNC_PORT}/b/{name}")
        else:
            self._upload(name)

    def _upload(self, name: str) -> None:
        """Sends the requests one after the other on one connection, as a browser does."""
        address = self.browser.url.rstrip("/") + self.browser.base + Upload(self.browser, f"/{name}", SIZE).address
        requests: list[str | Path] = []
        for offset in range(0, SIZE, REQUEST_SIZE):
            headers = ("Tus-Resumable: 1.0.0", "Content-Type: application/offset+octet-stream", "Expect:")
            requests += [f"-H{header}" for header in (*headers, f"Upload-Offset: {offset}")]
            requests += ["-XPATCH", "--fail", "-b", self.browser.cookie, "-T", self.part(offset), address, "--next"]
        self.curl(*requests[:-1])

    def part(self, offset: int) -> Path:
        return self.sandbox.directory / f"part-{offset}"

    def get(self, way: str, name: str) -> None:
        if way == "quic":
            self.cloudsync("get", f"/{name}", self.copy)
        elif way == "rsync":
            self.rsync("--fsync", f"rsync://127.0.0.1:{RSYNC_PORT}/b/{name}", self.copy)
        else:
            self.curl("-o", self.copy, f"{self.browser.url.rstrip('/')}{self.browser.base}/content?path=/{name}")

    def measure(self, way: str, name: str) -> list[float]:
        """Up and down: the share of the link that is content, and the bytes on it per byte of content."""
        with self.source.open("wb") as file:
            for offset in range(0, SIZE, REQUEST_SIZE):
                file.write(part := os.urandom(min(REQUEST_SIZE, SIZE - offset)))
                self.part(offset).write_bytes(part)
        os.sync()
        figures = []
        for move in (self.put, self.get):
            before = sum(traffic(self.laptop.link))
            seconds = timed(move, way, name)
            figures += [SIZE * 8e-6 / seconds / MEGABITS, (sum(traffic(self.laptop.link)) - before) / SIZE]
        assert filecmp.cmp(self.source, self.copy, shallow=False)
        self.copy.unlink()
        return figures


def run() -> None:
    require("curl", "rsync")
    print_load()
    with private_network(), scratch() as sandbox:
        site = Site(sandbox)
        print("| | Up | Down |\n|---|--:|--:|")
        for way in os.environ.get("PEERS", "quic web rsync").split():
            runs = [site.measure(way, f"{way}-{number}") for number in range(setting("DISTANCE_RUNS", 3))]
            up, sent_up, down, sent_down = (statistics.median(column) for column in zip(*runs, strict=True))
            print(f"| {way} | {up:.0%}, {sent_up:.2f} bytes a byte | {down:.0%}, {sent_down:.2f} |", flush=True)
