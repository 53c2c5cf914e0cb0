"""Records a cluster's answers during faults, and judges them afterwards.

It uses only metadata: a listing that starts after directory 7 was acknowledged and omits it is stale.
"""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from harness.programs import Program, Result
from harness.repeating import Repeating
from harness.waiting import eventually

STALE_WARNING = "no leader is responding"
REQUEST_SECONDS = 5
PAUSE_SECONDS = 0.05


@dataclass(frozen=True)
class Write:
    number: int
    ended: float
    result: Result


@dataclass(frozen=True)
class Read:
    began: float
    allows_stale: bool
    result: Result


class History:
    """Creates DIRECTORY/1, DIRECTORY/2, … in the background while listing it, with and without --stale-ok."""

    def __init__(self, program: Program, directory: str, *, is_writing: bool = True) -> None:
        self.writes: list[Write] = []
        self.reads: list[Read] = []
        self._program = program.with_options("--timeout", REQUEST_SECONDS, "-o", "json")
        self._directory = directory
        self._is_stopped = False
        if is_writing:
            program("mkdir", "-p", directory)
        self._loops = [Repeating(program.sandbox, lambda number: self._list(number % 2 == 0), PAUSE_SECONDS)]
        if is_writing:
            self._loops.append(Repeating(program.sandbox, self._write, PAUSE_SECONDS))
            self.wait_for_writes(1)

    def _write(self, number: int) -> None:
        result = self._program.attempt("mkdir", f"{self._directory}/{number}")
        self.writes.append(Write(number, time.monotonic(), result))

    def _list(self, allows_stale: bool) -> Result:
        began = time.monotonic()
        result = self._program.attempt("ls", self._directory, *(["--stale-ok"] if allows_stale else []))
        self.reads.append(Read(began, allows_stale, result))
        return result

    @property
    def acknowledged(self) -> list[Write]:
        return [write for write in self.writes if write.result]

    def wait_for_writes(self, count: int) -> bool:
        """Waits until this many more are acknowledged."""
        target = len(self.acknowledged) + count
        return eventually(lambda: len(self.acknowledged) >= target)

    def wait_for_reads(self, count: int) -> bool:
        """Waits until this many more have ended, answered or not."""
        return self._loops[0].wait_for_more(count)

    def abandon(self) -> None:
        self._is_stopped = True
        for loop in self._loops:
            loop.stop()

    def stop(self) -> None:
        """Ends with a listing that succeeds."""
        if not self._is_stopped:
            self.abandon()
            eventually(lambda: self._list(allows_stale=False))

    def failures(self) -> list[Result]:
        results = [write.result for write in self.writes] + [read.result for read in self.reads]
        return [result for result in results if not result]

    def longest_stall(self, since: float) -> float:
        """The most seconds between two acknowledged writes, from just before this `time.monotonic()` on."""
        ends = [write.ended for write in self.acknowledged]
        return max(later - earlier for earlier, later in pairwise(ends) if later >= since)


def violations(*histories: History) -> list[str]:
    """Stops histories of one directory. Names acknowledged writes that are missing, and unmarked stale reads."""
    for history in histories:
        history.stop()
    acknowledged = [write for history in histories for write in history.acknowledged]
    answered = [read for history in histories for read in history.reads if read.result]
    found = [problem for read in answered for problem in _judge(read, acknowledged)]
    return found if acknowledged else ["no write was acknowledged"]


def _judge(read: Read, acknowledged: Sequence[Write]) -> list[str]:
    entries = read.result.json()
    marks = [STALE_WARNING in read.result, *(bool(entry.get("stale")) for entry in entries)]
    seen = {int(entry["path"].rpartition("/")[2]) for entry in entries}
    missing = sorted({write.number for write in acknowledged if write.ended < read.began} - seen)
    problems = []
    if any(marks) and not read.allows_stale:
        problems.append(f"a stale result without --stale-ok at {read.began:.3f}")
    if missing and not all(marks):
        problems.append(f"{missing} are missing at {read.began:.3f}, but the result is not marked stale")
    return problems
