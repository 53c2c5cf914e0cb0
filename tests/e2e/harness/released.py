"""The released build, which the mixed-version tests run beside this one."""

import os
from pathlib import Path


def released_binary() -> Path:
    """The program that OLD_BIN names. Without it a test fails, since a skip would go unnoticed."""
    remedy = "build the last release with tools/released.sh and use `make e2e`, or name a released `cloudsync`"
    named = os.environ.get("OLD_BIN")
    if not named:
        raise RuntimeError(f"OLD_BIN is not set: {remedy}")
    path = Path(named).resolve()
    if not path.is_file():
        raise FileNotFoundError(f"OLD_BIN names {path}, which is not a file: {remedy}")
    return path
