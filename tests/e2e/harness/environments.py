"""Python programs that few tests need, or that conflict with requirements.txt. environments/NAME.txt pins each set."""

import fcntl
import hashlib
import subprocess
import sys
from pathlib import Path

from harness.programs import CACHE, ROOT


def requirements(name: str) -> Path:
    return ROOT / f"tests/e2e/environments/{name}.txt"


def directory(name: str) -> Path:
    digest = hashlib.sha256(sys.version.encode() + requirements(name).read_bytes()).hexdigest()
    return CACHE / "python" / f"{name}-{digest[:16]}"


def install(name: str) -> None:
    venv = directory(name)
    venv.parent.mkdir(parents=True, exist_ok=True)
    with venv.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (venv / "installed").exists():
            subprocess.run([sys.executable, "-m", "venv", "--clear", venv], check=True)
            options = ["--quiet", "--disable-pip-version-check", "--no-deps", "--no-compile"]
            subprocess.run([venv / "bin/pip", "install", *options, "--requirement", requirements(name)], check=True)
            (venv / "installed").touch()


def program(name: str, command: str) -> Path:
    """The test must be marked `environment(name)`."""
    return directory(name) / "bin" / command
