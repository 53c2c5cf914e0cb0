"""Waits for a condition instead of for a time."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# It only catches hangs: a busy machine must not reach it.
DEADLINE_SECONDS = 120.0


def eventually(probe: Callable[[], T | None], seconds: float = DEADLINE_SECONDS, longest_pause: float = 0.4) -> T:
    """Returns the probe's first true result. A failed assertion, command or system call counts as "not yet"."""
    deadline, pause = time.monotonic() + seconds, min(0.02, longest_pause)
    while True:
        try:
            if result := probe():
                return result
            problem: Exception = AssertionError(f"the last result was {result!r}")
        except (AssertionError, OSError) as error:
            problem = error
        if time.monotonic() > deadline:
            raise AssertionError(f"still not true after {seconds:g} s") from problem
        time.sleep(pause)
        pause = min(2 * pause, longest_pause)
