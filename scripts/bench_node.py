"""A single-process cluster with one user, for the search and thumbnail benchmarks."""

from __future__ import annotations

import http.client
import json
import os
import subprocess
import sys
import time
import tomllib
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 900


def until(is_done: Callable[[], object], what: str, pause: float = 0.02) -> None:
    """Polls a condition, and ends the benchmark if it never holds."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"bench-find: gave up waiting until {what}")
        time.sleep(pause)


def timed(work: Callable[[], object]) -> float:
    """Seconds that a call takes."""
    started = time.monotonic()
    work()
    return time.monotonic() - started


def run(*command: str | Path, text: str = "", environment: dict[str, str] | None = None) -> str:
    """Runs a command to completion, and ends the benchmark if it fails."""
    done = subprocess.run(command, input=text, capture_output=True, text=True, env=environment, check=False)
    if done.returncode:
        sys.exit(f"bench-find: {command}: {done.stdout[-500:]}{done.stderr[-500:]}")
    return done.stdout


class Api:
    """A persistent connection to the web API."""

    def __init__(self, token: str) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", 7490, timeout=TIMEOUT_SECONDS)
        self.headers = {"authorization": f"Bearer {token}"}

    def request(self, method: str, endpoint: str, body: bytes | None = None, **query: str | int) -> bytes:
        """Sends a request that must succeed."""
        self.connection.request(method, f"/api/v1/{endpoint}?{urllib.parse.urlencode(query)}", body, self.headers)
        response = self.connection.getresponse()
        content = response.read()
        if response.status != 200:
            raise RuntimeError(f"{endpoint} {query}: {response.status} {content[:300]!r}")
        return content


class Node:
    """`cloudsync up` on its default ports. Leaving a `with` block stops it."""

    def __init__(self, binary: str, home: Path, has_search: bool) -> None:
        self.binary, self.home = binary, home
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(home)}
        home.mkdir()
        self.start(has_search)
        try:
            account = json.loads(self.admin("user", "create", "ann"))
            self.user("login", "ann", "--cluster", account["cluster"], "--password-stdin", text=account["password"])
            self.token: str = tomllib.loads((home / "ann.cred").read_text())["token"]
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self, has_search: bool) -> None:
        """Starts the process and waits until it serves."""
        log = self.home / "log"
        command = [self.binary, "up", "--data", str(self.home / "data"), *([] if has_search else ["--no-search"])]
        with log.open("wb") as out:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=self.environment)
        until(lambda: "CloudSync is up" in log.read_text() or self.process.poll() is not None, "the cluster is up")
        if self.process.poll() is not None:
            sys.exit(f"bench-find: the cluster did not start: {log.read_text()[-1000:]}")

    def stop(self) -> None:
        """Stops the process and keeps its data."""
        self.process.terminate()
        self.process.wait()

    def user(self, *arguments: str | Path, text: str = "") -> str:
        """Runs a command as the user."""
        credentials = self.home / "ann.cred"
        return run(self.binary, "--credentials", credentials, *arguments, text=text, environment=self.environment)

    def admin(self, *arguments: str) -> str:
        """Runs an `admin` command and returns its JSON."""
        credentials = self.home / "data" / "admin.cred"
        return run(self.binary, "--credentials", credentials, "-o", "json", "admin", *arguments, environment=self.environment)

    def settle(self, name_count: int) -> dict[str, Any]:
        """Waits until this many names are indexed and no work is left. Returns the node's report."""
        jobs: dict[str, Any] = {}

        def is_idle() -> bool:
            jobs.update(json.loads(self.admin("jobs"))["nodes"][0])
            left = jobs["namespaces_behind"] + jobs["running"] + sum(jobs["waiting"].values())
            return bool(jobs["names"] >= name_count and left == 0)

        until(is_idle, "everything is indexed", pause=0.25)
        if jobs["failed"]:
            sys.exit(f"bench-find: {jobs['failed']} files could not be read: {jobs['failures'][:3]}")
        return jobs

    def peak_memory(self) -> int:
        """The peak memory use of the process in bytes, excluding its workers."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024
