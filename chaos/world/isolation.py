"""Puts a run into namespaces of its own. When it dies, the kernel removes its processes, networks and mounts."""

import os
import signal
import subprocess
import sys
from pathlib import Path

UNSHARE = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--net")


def prefix() -> tuple[str, ...]:
    """The command that isolates another; empty if this machine allows none."""
    for command in (UNSHARE, (*UNSHARE, "--map-root-user")):
        if (
            subprocess.run([*command, "ip", "link", "set", "lo", "up"], capture_output=True, check=False).returncode
            == 0
        ):
            return command
    return ()


def run(module: str, *arguments: str) -> bool:
    """Runs a Python module, as process 1 if it is isolated. It ends with this process, however that ends."""
    isolating = prefix()
    # Without namespaces, it must clean up by itself.
    number = signal.SIGKILL if isolating else signal.SIGTERM
    command = ["setpriv", "--pdeathsig", number.name, *isolating, sys.executable, "-Pm", module, *arguments]
    with subprocess.Popen(command) as child:
        try:
            return child.wait() == 0
        finally:
            child.send_signal(number)
            child.wait()


def furnish(visible: list[Path]) -> None:
    """In the new namespaces: covers the machine's own /run and /dev/shm, except for these directories."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for place in ("/run", "/dev/shm"):
        below = {path: os.open(path, os.O_PATH) for path in visible if path.is_relative_to(place)}
        subprocess.run(["mount", "--no-mtab", "-t", "tmpfs", "tmpfs", place], check=True)
        for path, descriptor in below.items():
            path.mkdir(parents=True, exist_ok=True)
            subprocess.run(["mount", "--no-canonicalize", "--bind", f"/proc/1/fd/{descriptor}", path], check=True)
