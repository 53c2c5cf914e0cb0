"""The desktop client's packages, as tools/dist.sh has built them."""

import os
import subprocess
from pathlib import Path

import pytest

from harness.programs import ROOT


def built(pattern: str) -> Path:
    """A file in DIST_DIR. Without that variable it is looked for in dist/, and the test is skipped if it is missing."""
    named = os.environ.get("DIST_DIR")
    found = list((ROOT / (named or "dist")).glob(pattern))
    if not found and not named:
        pytest.skip(f"tools/dist.sh has not built {pattern}")
    assert found, f"{named} has no {pattern}"
    return max(found, key=lambda path: path.stat().st_mtime)


def unpacked(system: str, directory: Path) -> Path:
    """The program in a system's archive."""
    package = built(f"*-{system}.tar.gz")
    subprocess.run(["tar", "-xf", package, "-C", directory], check=True)
    return directory / package.name.removesuffix(".tar.gz") / "cloudsync"
