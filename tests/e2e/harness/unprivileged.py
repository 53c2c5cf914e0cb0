"""Runs the client as a user to whom permissions apply."""

import os
import shutil
from pathlib import Path

from harness.cluster import Cluster
from harness.programs import Program, binary

NOBODY = 65534


def give_away(top: Path) -> None:
    """Makes the unprivileged user the owner of a tree."""
    if os.geteuid() == 0:
        for path in (top, *top.rglob("*")):
            os.chown(path, NOBODY, NOBODY, follow_symlinks=False)


def unprivileged(cluster: Cluster, home: Path) -> Program:
    """The administrator's client as `nobody`, or as this user if that is not root. It starts in the new `home`."""
    home.mkdir()
    if os.geteuid() != 0:
        return cluster.admin.within(home)
    home.parent.chmod(0o755)
    credentials = shutil.copy(cluster.credentials, home)
    give_away(home)
    # The build directory may be closed to other users.
    try:
        (home / "cloudsync").hardlink_to(binary())
    except OSError:
        shutil.copy(binary(), home / "cloudsync")
    program = cluster.sandbox.program(home / "cloudsync").with_env(CLOUDSYNC_CREDENTIALS=credentials).within(home)
    return program.under("setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups")
