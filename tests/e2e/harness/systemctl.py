"""Starts and stops an installed unit of `Type=notify` on a machine without systemd: `systemctl.py VERB… UNIT`.

It applies the unit's command, user, group and capability, but none of its restrictions.
"""

import os
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

NOTIFY_SOCKET = "/run/notify"


def start(name: str) -> None:
    lines = Path(f"/usr/lib/systemd/system/{name}.service").read_text().splitlines()
    unit = dict(line.split("=", 1) for line in lines if "=" in line)
    identity = ["--reuid", unit["User"], "--regid", unit["Group"], "--clear-groups"]
    capability = unit["AmbientCapabilities"].removeprefix("CAP_").lower()
    capabilities = [f"--{kind}-caps=+{capability}" for kind in ("inh", "ambient")]
    Path(NOTIFY_SOCKET).unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, Path(f"{name}.log").open("a") as log:
        notifications.bind(NOTIFY_SOCKET)
        Path(NOTIFY_SOCKET).chmod(0o777)
        service = subprocess.Popen(
            ["setpriv", *identity, *capabilities, *unit["ExecStart"].split()],
            cwd="/",
            env={"NOTIFY_SOCKET": NOTIFY_SOCKET},
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        )
        Path(f"/run/{name}.pid").write_text(str(service.pid))
        ended = os.pidfd_open(service.pid)
        while ended not in select.select([ended, notifications.fileno()], [], [])[0]:
            if b"READY=1" in notifications.recv(4096):
                return
    sys.exit(f"{name} has ended:\n{Path(log.name).read_text()}")


def stop(name: str) -> None:
    service = os.pidfd_open(int(Path(f"/run/{name}.pid").read_text()))
    signal.pidfd_send_signal(service, signal.SIGTERM)
    select.select([service], [], [])


if __name__ == "__main__":
    {"start": start, "enable --now": start, "stop": stop}[" ".join(sys.argv[1:-1])](sys.argv[-1])
