"""The image's entry point without a container engine: each node has a host name, an address and a directory."""

import os
import shutil
from pathlib import Path

from harness.programs import ROOT, Program, Sandbox, binary
from harness.trees import write


def entry_point(sandbox: Sandbox, host: str, address: str) -> Program:
    """Needs a private network, since it uses the usual ports."""
    programs, data = sandbox.directory / "bin", sandbox.directory / host
    if not programs.exists():
        programs.mkdir()
        (programs / "cloudsync").symlink_to(binary())
        shutil.copy(ROOT / "deploy/container/start.sh", programs / "start-container")
        shutil.copy(ROOT / "deploy/container/found.sh", programs / "found-cluster")
    ports = {"NATIVE": 7400, "CONTROL": 7401, "ADMIN": 7402, "S3__LISTEN": 7480, "WEB__LISTEN": 7490}
    named = sandbox.program("unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', host)
    return named.with_options(programs / "start-container").with_env(
        PATH=f"{programs}:{os.environ['PATH']}",
        CONFIG=write(sandbox.directory / "node.toml", "[search]\nenabled = false\n"),
        CLOUDSYNC_DATA=data,
        CLOUDSYNC_DISKS=",".join(str(data / f"disk{number}") for number in range(6)),
        CLOUDSYNC_ADVERTISE=address,
        **{f"CLOUDSYNC_{name}": f"{address}:{port}" for name, port in ports.items()},
    )


def administrator(sandbox: Sandbox, data: Path) -> Program:
    return sandbox.program(binary(), "--credentials", data / "admin.cred", "admin")
