"""A client that stores, reads and deletes the same contents as others, and knows what must survive.

Storing content that another client just purged reuses condemned chunks, which must be saved or uploaded again.
"""

import random
from collections.abc import Sequence
from pathlib import Path

from harness.programs import Program
from harness.waiting import eventually


class Racer:
    def __init__(self, program: Program, number: int, contents: Sequence[Path]) -> None:
        self._program, self._contents = program.with_options("--timeout", 20), contents
        self._home, self._local = f"/races/{number}", program.sandbox.directory / f"read-{number}"
        # What each path may hold: several contents after a killed command, and None for absence.
        self.allowed: dict[str, list[Path | None]] = {}
        program("mkdir", "-p", self._home)

    def step(self, _: int) -> None:
        path, roll = f"{self._home}/{random.randrange(8)}", random.random()
        known = self.allowed.get(path, [None])
        if roll < 0.5:
            content, put = random.choice(self._contents), self._program
            if random.random() < 0.3:
                put = put.under("timeout", "--signal=KILL", f"{random.uniform(0.001, 0.4):.3f}")
            self.allowed[path] = [content] if put.attempt("put", content, path) else [*known, content]
        elif roll < 0.75:
            self.allowed[path] = [None] if self._program.attempt("rm", path) else [*known, None]
            self._program.attempt("trash", "empty", self._home, "--yes")
        elif known != [None]:
            assert self.is_intact(path), f"{path} has the wrong content"

    def is_intact(self, path: str) -> bool:
        """Waits for an answer, since nodes may be down."""
        allowed = self.allowed[path]

        def download() -> bool:
            result = self._program.attempt("get", "--checksum", path, self._local)
            assert result or (None in allowed and "does not exist" in result), repr(result)
            return True

        self._local.unlink(missing_ok=True)
        eventually(download)
        found = self._local.read_bytes() if self._local.exists() else None
        return any(found == (content and content.read_bytes()) for content in allowed)
