"""The Debian package of the program under test."""

from pathlib import Path

from harness.network import machine_network
from harness.programs import ROOT, Sandbox, binary


def build_package(sandbox: Sandbox) -> Path:
    build = sandbox.program(ROOT / "tools/deb.sh").with_env(CLOUDSYNC_BIN=binary(), DEB_DIR=sandbox.directory / "dist")
    with machine_network():
        package = Path(build().text.strip())
    assert package.is_file(), "the package is built"
    return package
