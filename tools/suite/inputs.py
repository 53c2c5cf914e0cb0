"""What the result of a test depends on, as one digest."""

import functools
import hashlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

# The variables that change what is built, or what a test does.
VARIABLES = re.compile(r"(CARGO_|CLOUDSYNC_|PROPTEST_|PYTEST_ADDOPTS|RUST|UPDATE_EXPECT).*|.*(CASES|SEEDS?|_BIN|FLAGS)")
VERSIONS = (("rustc", "--version"), ("node", "--version"), ("dpkg-query", "--show"))
# How a test names a file outside its package. A placeholder stands for anything.
PROJECT_FILE = re.compile(r"""["'](?:\.\./){2,}(\w[^"'{]*)""")
# What an exported tree, which git cannot list, holds besides its sources.
GENERATED = {"__pycache__", "cloudsync-data", "dist", "node_modules", "schema.ts", "target"}


@dataclass(frozen=True)
class Inputs:
    files: Sequence[str]
    facts: Sequence[str] = ()

    def digest(self) -> str:
        """Of the files as they are now."""
        return digest_of([*self.facts, *(f"{name} {file_digest(name)}" for name in sorted(set(self.files)))])


def digest_of(lines: Iterable[str]) -> str:
    return hashlib.sha256(repr(list(lines)).encode()).hexdigest()[:32]


def file_digest(name: str) -> str:
    try:
        found = Path(name).stat()
    except FileNotFoundError:
        return "missing"
    return _content_digest(name, f"{found.st_ino} {found.st_size} {found.st_ctime_ns}") + f" {found.st_mode & 0o100}"


@functools.cache
def _content_digest(name: str, _version: str) -> str:
    with Path(name).open("rb") as file:
        return hashlib.file_digest(file, "sha1").hexdigest()


def list_sources() -> list[str]:
    """The files of the project, committed or not. The working directory is its root."""
    if shutil.which("git") and Path(".git").exists():
        listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"])
        return sorted(name for name in map(os.fsdecode, listed.split(b"\0")) if Path(name).is_file())
    return sorted(str(path) for path in Path().rglob("*") if GENERATED.isdisjoint(path.parts) and path.is_file())


def below(sources: Iterable[str], *prefixes: str) -> list[str]:
    return [name for name in sources if name.startswith(prefixes)]


def named_in(code: str, sources: Iterable[str]) -> list[str]:
    return below(sources, *PROJECT_FILE.findall(code))


def build_settings(sources: Iterable[str]) -> list[str]:
    return [name for name in sources if name.endswith(("Cargo.toml", "Cargo.lock", ".cargo/config.toml", "rustc.sh"))]


def surroundings() -> str:
    """What every result depends on: the installed programs, the user, the variables and this runner."""
    versions = [subprocess.check_output(command, text=True) for command in VERSIONS if shutil.which(command[0])]
    variables = sorted(f"{name}={value}" for name, value in os.environ.items() if VARIABLES.fullmatch(name))
    runner = [file_digest(str(path)) for path in sorted(Path(__file__).parent.glob("*.py"))]
    return digest_of([sys.version, str(os.geteuid()), *versions, *variables, *runner])
