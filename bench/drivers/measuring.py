"""What all drivers need: a place to work, the compared programs, clocks and memory figures."""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from harness import Process, Sandbox, eventually, network

TIMEOUT_SECONDS = 900


def setting(name: str, default: int) -> int:
    return int(os.environ.get(name) or default)


def install(*packages: str) -> None:
    """Installs Debian packages."""
    if not packages:
        return
    if not shutil.which("apt-get") or os.geteuid() != 0:
        sys.exit(f"bench: install {' '.join(packages)} (Debian's names), or run this as root on Debian")
    print("bench: installing", *packages, file=sys.stderr)
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    for command in (["update"], ["install", "-y", "--no-install-recommends", *packages]):
        subprocess.run(["apt-get", "-qq", *command], env=environment, stdout=subprocess.DEVNULL, check=True)


def require(*programs: str) -> None:
    """Installs programs whose packages have the same names."""
    install(*(program for program in programs if not shutil.which(program)))


def require_postgres() -> Path:
    """The directory of the newest server's programs."""
    versions = Path("/usr/lib/postgresql")
    if not any(versions.glob("*/bin/postgres")):
        if shutil.which("apt-get") and os.geteuid() == 0:
            # Install only the programs, without starting a service.
            settings = Path("/etc/postgresql-common/createcluster.d")
            settings.mkdir(parents=True, exist_ok=True)
            (settings / "cloudsync-bench.conf").write_text("create_main_cluster = false\n")
        install("postgresql")
    return max(versions.glob("*/bin/postgres"), key=lambda server: float(server.parents[1].name)).parent


@contextlib.contextmanager
def scratch(parent: str | None = None) -> Iterator[Sandbox]:
    """A directory that disappears with all programs started in it. It is also their home."""
    with tempfile.TemporaryDirectory(prefix="bench-", dir=parent) as directory:
        sandbox = Sandbox(Path(directory).resolve())
        sandbox.env["HOME"] = directory
        with contextlib.closing(sandbox):
            yield sandbox


@contextlib.contextmanager
def private_network() -> Iterator[None]:
    """Default ports are free in it, and its traffic is only the benchmark's."""
    with network.new_namespace() as is_entered:
        if not is_entered:
            sys.exit("bench: this part needs a network namespace: run it as root")
        yield


def print_load() -> None:
    print(f"load before: {os.getloadavg()[0]:.2f}; {len(os.sched_getaffinity(0))} cores")


def until(is_done: Callable[[], object], pause: float) -> None:
    """The pause between attempts bounds the error of a measured time."""
    eventually(is_done, TIMEOUT_SECONDS, pause)


def listens(port: int) -> bool:
    """Whether a TCP server accepts connections."""
    socket.create_connection(("127.0.0.1", port)).close()
    return True


def timed(work: Callable[..., object], *arguments: object) -> float:
    """Seconds that a call takes."""
    started = time.monotonic()
    work(*arguments)
    return time.monotonic() - started


def memory_bytes(process: Process | int, field: str) -> int:
    """`VmRSS` is the current use, and `VmHWM` the peak. Children are not included."""
    pid = process if isinstance(process, int) else process.pid
    return int(Path(f"/proc/{pid}/status").read_text().split(f"{field}:")[1].split()[0]) * 1024


def running_seconds(process: Process | int) -> float:
    """CPU time of all threads, also of those that have ended, in finer steps than /proc has."""
    # This is how the C library's clock_getcpuclockid names another process's clock.
    pid = process if isinstance(process, int) else process.pid
    return time.clock_gettime((~pid << 3) | 2)
