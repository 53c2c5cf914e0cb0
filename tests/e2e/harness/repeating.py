"""Repeats a step in the background, as a load."""

import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.programs import Sandbox
from harness.waiting import eventually


class Repeating:
    """Calls `step` with 1, 2, … until it is stopped, the step raises, or the test ends."""

    def __init__(self, sandbox: Sandbox, step: Callable[[int], object], pause: float = 0) -> None:
        # The steps that have completed.
        self.count = 0
        self._stopping = threading.Event()
        thread = sandbox.cleanup.enter_context(ThreadPoolExecutor(1))
        sandbox.cleanup.callback(self._stopping.set)
        self._done = thread.submit(self._run, step, pause)

    def _run(self, step: Callable[[int], object], pause: float) -> None:
        while not self._stopping.is_set():
            step(self.count + 1)
            self.count += 1
            self._stopping.wait(pause)

    def wait_for_more(self, steps: int) -> bool:
        """Waits for this many further steps. Raises what a step raised."""
        target = self.count + steps
        eventually(lambda: self._done.done() or self.count >= target)
        if self._done.done():
            self._done.result()
        return self.count >= target

    def stop(self) -> int:
        """Lets the current step end, and returns the count. Raises what a step raised."""
        self._stopping.set()
        self._done.result()
        return self.count
