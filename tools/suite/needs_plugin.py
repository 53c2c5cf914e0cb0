"""For `make e2e`: installs and builds what the selected tests need, before the first one starts."""

import fcntl
import os
import subprocess
from pathlib import Path

import pytest

from suite.inputs import list_sources
from suite.python_inputs import needs
from suite.release import PARTS


def groups_of(item: pytest.Item) -> list[str]:
    """Those of tools/setup.sh."""
    named = [group for part in PARTS.values() if os.path.relpath(item.path) in part.tests for group in part.groups]
    return named or [marker for marker in ("slow", "release") if item.get_closest_marker(marker)]


@pytest.hookimpl(tryfirst=True)
def pytest_collection_finish(session: pytest.Session) -> None:
    if session.config.option.collectonly or not session.items:
        return
    sources, programs = list_sources(), {"cloudsync"}
    for item in session.items:
        programs |= needs(sources, os.path.relpath(item.path), item.name.partition("[")[0])[1]
    groups = {"clients", "chaos", *(group for item in session.items for group in groups_of(item))}
    build = ["cargo", "build", "--locked", "--workspace", "--profile", os.environ["PROFILE"]]
    # Every worker does this.
    with Path(os.environ["CARGO_TARGET_DIR"], "needs.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for command in (["tools/setup.sh", *sorted(groups)], [*build, *(f"--bin={name}" for name in sorted(programs))]):
            if subprocess.run(command, check=False).returncode != 0:
                pytest.exit(f"`{' '.join(command)}` has failed", pytest.ExitCode.INTERRUPTED)
