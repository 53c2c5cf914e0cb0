"""Runs programs in a directory and an environment of their own, and ends what is left of them."""

import contextlib
import json
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from harness.waiting import eventually

ROOT = Path(__file__).resolve().parents[3]
CACHE = Path(
    os.environ.get("CLOUDSYNC_CACHE") or Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "cloudsync"
)

# These would point a program at the developer's own cluster, cloud, proxy or desktop.
FOREIGN_PREFIXES = ("CLOUDSYNC_", "AWS_", "RCLONE_", "RESTIC_", "XDG_", "DBUS_")
FOREIGN_SUFFIX = "_PROXY"

Argument = str | bytes | int | os.PathLike[str]


def binary(name: str = "cloudsync") -> Path:
    """A built program: the one in CLOUDSYNC_BIN's directory, or else that of `make build`."""
    target = Path(os.environ.get("CARGO_TARGET_DIR") or CACHE / "target")
    cloudsync = Path(os.environ.get("CLOUDSYNC_BIN") or target / "debug/cloudsync").resolve()
    path = cloudsync if name == "cloudsync" else cloudsync.with_name(name)
    if not path.exists():
        raise FileNotFoundError(f"{path} is not built: run the tests with `make e2e`")
    return path


def words(arguments: tuple[Argument, ...]) -> tuple[str, ...]:
    return tuple(str(word) if isinstance(word, int) else os.fsdecode(word) for word in arguments)


@dataclass(frozen=True, repr=False)
class Result:
    """A finished command. It is true if the command succeeded, and contains the text that it printed."""

    command: tuple[str, ...]
    code: int
    stdout: bytes
    stderr: bytes

    @property
    def text(self) -> str:
        """Standard output."""
        return self.stdout.decode(errors="replace")

    @property
    def output(self) -> str:
        """Standard output, then standard error."""
        return self.text + self.stderr.decode(errors="replace")

    def json(self) -> Any:
        assert self.stdout, f"no JSON from {self!r}"
        return json.loads(self.stdout)

    def __bool__(self) -> bool:
        return self.code == 0

    def __contains__(self, text: str) -> bool:
        return text in self.output

    def __repr__(self) -> str:
        return f"`{shlex.join(self.command)}` exited with {self.code}:\n{self.output[-4000:]}"


@dataclass
class Process:
    """A program in the background, whose standard output and error go to files."""

    child: subprocess.Popen[bytes]
    out: Path
    log: Path

    @property
    def pid(self) -> int:
        return self.child.pid

    @property
    def is_running(self) -> bool:
        return self.child.poll() is None

    @property
    def output(self) -> str:
        return self.out.read_text(errors="replace") + self.log.read_text(errors="replace")

    def wait_for(self, text: str) -> None:
        """Waits until the program has printed `text`; fails if it exits first."""
        eventually(lambda: not self.is_running or text in self.output)
        assert text in self.output, f"exited with {self.child.returncode}:\n{self.output[-4000:]}"

    def send(self, number: int) -> None:
        self.child.send_signal(number)

    def wait(self) -> int:
        """The exit code as a shell reports it: 137 after SIGKILL."""
        code = self.child.wait()
        return code if code >= 0 else 128 - code

    def stop(self, number: int = signal.SIGTERM) -> int:
        self.send(number)
        return self.wait()


class Sandbox:
    """The directory, the environment and the background processes of one test."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.processes: list[Process] = []
        self.cleanup = contextlib.ExitStack()
        self.env = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(FOREIGN_PREFIXES) and not name.upper().endswith(FOREIGN_SUFFIX)
        }
        self.env |= {f"XDG_{kind}_HOME": str(directory / kind.lower()) for kind in ("CONFIG", "STATE", "CACHE")}
        self.env["AWS_EC2_METADATA_DISABLED"] = "true"

    def now(self) -> float:
        """The time that a program would see."""
        return time.time() + int(self.env.get("FAKETIME", 0))

    def set_clock(self, seconds: int) -> None:
        """For all programs that start from now on, this is the present time."""
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
        assert library, "libfaketime is missing: run `tools/setup.sh chaos`"
        self.env |= {
            "LD_PRELOAD": str(library),
            "FAKETIME": f"{seconds - int(time.time()):+}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
        }

    def program(self, *command: Argument) -> "Program":
        return Program(self, words(command))

    def run(self, *command: Argument, stdin: str | bytes = b"") -> Result:
        """Runs a command that must succeed."""
        return self.program(*command)(stdin=stdin)

    def close(self) -> None:
        """Kills the background processes with their children, then undoes what `cleanup` holds."""
        for process in self.processes:
            if process.is_running:
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self.cleanup.close()


@dataclass(frozen=True)
class Program:
    """A command with its leading arguments. Calling it runs it, and fails unless it succeeds."""

    sandbox: Sandbox = field(repr=False)
    command: tuple[str, ...]
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    directory: Path | None = field(default=None, repr=False)

    def __call__(self, *arguments: Argument, stdin: str | bytes = b"") -> Result:
        result = self.attempt(*arguments, stdin=stdin)
        assert result, repr(result)
        return result

    def attempt(self, *arguments: Argument, stdin: str | bytes = b"") -> Result:
        """Runs it, whatever the exit code."""
        command = self.command + words(arguments)
        data = stdin.encode() if isinstance(stdin, str) else stdin
        done = subprocess.run(command, input=data, capture_output=True, check=False, **self._surroundings())
        return Result(command, done.returncode, done.stdout, done.stderr)

    def refusal(self, *arguments: Argument, stdin: str | bytes = b"") -> str:
        """The output of a command that must fail."""
        result = self.attempt(*arguments, stdin=stdin)
        assert not result, repr(result)
        return result.output

    def json(self, *arguments: Argument, stdin: str | bytes = b"") -> Any:
        """The answer of a `cloudsync` command that must succeed."""
        return self("-o", "json", *arguments, stdin=stdin).json()

    def spawn(self, *arguments: Argument, stdin: int = subprocess.DEVNULL) -> Process:
        """Starts it in the background. It ends with the test at the latest."""
        stem = self.sandbox.directory / f"process-{len(self.sandbox.processes)}"
        out, log = stem.with_suffix(".out"), stem.with_suffix(".log")
        with out.open("wb") as stdout, log.open("wb") as stderr:
            child = subprocess.Popen(
                self.command + words(arguments),
                stdin=stdin,
                stdout=stdout,
                stderr=stderr,
                process_group=0,
                **self._surroundings(),
            )
        process = Process(child, out, log)
        self.sandbox.processes.append(process)
        return process

    def with_options(self, *arguments: Argument) -> "Program":
        return replace(self, command=self.command + words(arguments))

    def with_env(self, **variables: Argument) -> "Program":
        return replace(self, env={**self.env, **dict(zip(variables, words((*variables.values(),)), strict=True))})

    def under(self, *wrapper: Argument) -> "Program":
        """The same command, started by another, such as `ip netns exec NAME`."""
        return replace(self, command=words(wrapper) + self.command)

    def within(self, directory: Path) -> "Program":
        return replace(self, directory=directory)

    def _surroundings(self) -> dict[str, Any]:
        return {"env": {**self.sandbox.env, **self.env}, "cwd": self.directory or self.sandbox.directory}
