"""Everything that happened in a run, a line of JSON each. Times are seconds since its start."""

import contextlib
import json
import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from http.client import HTTPException
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
FILE = "history.jsonl"
# What a request or a command raises when the cluster lets it down.
FAILURES = (AssertionError, OSError, HTTPException)


@dataclass
class Header:
    scenario: str
    seed: int
    # The arguments that repeat the run, without its length.
    arguments: list[str]
    shape: str
    version: str
    started: float
    # Each of the scenario's steps and workloads, with what the machine lacks for it, if anything.
    planned: dict[str, str]


@dataclass
class Operation:
    workload: str
    action: str
    key: str
    value: str = ""
    # The node or device that was asked.
    via: str = ""
    start: float = 0
    end: float = 0
    # "ok", "refused", or "unknown" if it may have taken effect, or may still.
    outcome: str = "unknown"
    note: str = ""


@dataclass
class Step:
    """A fault or a procedure. A fault during a procedure has that procedure's number."""

    number: int
    name: str
    is_procedure: bool
    start: float
    end: float = 0
    healed: float | None = None
    nodes: list[str] = field(default_factory=list)
    note: str = ""

    def __str__(self) -> str:
        return " ".join([f"step {self.number}, {self.name}", *self.nodes, *([f"({self.note})"] if self.note else [])])


@dataclass
class Turn:
    """A step is about to begin. It becomes a `Step` only if it is possible, and once it has ended."""

    number: int
    start: float


@dataclass
class Sample:
    """The cluster's own status."""

    time: float
    leads: dict[str, int]
    # The share of placement slots that are offline or being filled; None without an answer.
    deficit: float | None


@dataclass
class Observation:
    """A check that needs the running cluster."""

    invariant: str
    claim: str
    count: int
    problems: list[str]
    time: float


Event = Header | Operation | Step | Turn | Sample | Observation


@dataclass
class History:
    header: Header
    operations: list[Operation]
    steps: list[Step]
    samples: list[Sample]
    observations: list[Observation]
    turns: list[Turn]

    @classmethod
    def load(cls, directory: Path) -> "History":
        lines: list[Any] = []
        # A killed run leaves its last line unfinished.
        for line in (directory / FILE).read_bytes().split(b"\n")[:-1]:
            try:
                lines.append(json.loads(line))
            except ValueError:
                raise ValueError(f"line {len(lines) + 1} of {FILE} is damaged") from None

        def all_of(kind: type[T]) -> list[T]:
            return [kind(**fields) for name, fields in lines if name == kind.__name__]

        if not (headers := all_of(Header)):
            raise ValueError("its first line is missing")
        steps = sorted(all_of(Step), key=lambda step: step.start)
        return cls(headers[-1], all_of(Operation), steps, all_of(Sample), all_of(Observation), all_of(Turn))

    @property
    def seconds(self) -> float:
        return max([1, *(each.end for each in self.operations), *(each.time for each in self.observations)])


class Recorder:
    def __init__(self, directory: Path) -> None:
        self.started, self._origin = time.time(), time.monotonic()
        self._file = (directory / FILE).open("w", buffering=1)
        self._lock = threading.Lock()
        self._is_broken = False

    def now(self) -> float:
        return round(time.monotonic() - self._origin, 6)

    def add(self, event: Event) -> None:
        """Ends the run if the event cannot be stored, since a history with a gap would prove nothing."""
        with self._lock:
            try:
                if not self._is_broken:
                    self._file.write(json.dumps([type(event).__name__, asdict(event)]) + "\n")
            except OSError as error:
                self._is_broken = True
                print(f"chaos: the history cannot be stored: {error.strerror}; choose another --dir", file=sys.stderr)
                os.kill(os.getpid(), signal.SIGTERM)

    def observe(self, invariant: str, claim: str, problems: list[str], count: int = 1) -> None:
        self.add(Observation(invariant, claim, count, problems, self.now()))

    @contextlib.contextmanager
    def attempt(self, operation: Operation) -> Iterator[Operation]:
        """Times the block. A failure in it is recorded as an unknown outcome instead of being raised."""
        operation.start = self.now()
        try:
            yield operation
            operation.outcome = "ok"
        except FAILURES as error:
            operation.note = describe(error)
        operation.end = self.now()
        self.add(operation)


def describe(error: BaseException) -> str:
    """An error and its causes, on one line."""
    cause = f": {describe(error.__cause__)}" if error.__cause__ else ""
    return " ".join((str(error) or type(error).__name__).split())[:1500] + cause
