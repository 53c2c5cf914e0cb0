"""A line per step on standard error, and on a terminal one more that shows what is going on."""

import shutil
import sys
import threading
import time


class Progress:
    def __init__(self) -> None:
        self.activity = "starting"
        self._started = time.monotonic()
        self._clear = "\r\x1b[K" if sys.stderr.isatty() else ""
        if self._clear:
            threading.Thread(target=self._tick, daemon=True).start()

    def say(self, text: str) -> None:
        print(self._clear + self._stamped(text), file=sys.stderr, flush=True)

    def _stamped(self, text: str) -> str:
        minutes, seconds = divmod(int(time.monotonic() - self._started), 60)
        return f"chaos: {minutes:2}:{seconds:02} {text}"

    def _tick(self) -> None:
        while self.activity:
            line = self._stamped(f"{self.activity}…")[: shutil.get_terminal_size().columns - 1]
            print(self._clear + line, end="", file=sys.stderr, flush=True)
            time.sleep(0.5)
