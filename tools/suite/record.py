"""The results of this run, and what earlier runs have found with the same inputs.

Every result is written as soon as it is known, so a run may be stopped at any moment. Several processes may write.
"""

import json
import os
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Literal

from suite.inputs import digest_of

Verdict = Literal["passed", "failed", "skipped", "reused"]


@dataclass(frozen=True)
class Result:
    part: str
    name: str
    verdict: Verdict
    seconds: float
    # Where the evidence of a failure is, or the reason for a skip.
    note: str = ""
    # The note of an earlier failure with the same inputs.
    flake: str = ""


@dataclass(frozen=True)
class Record:
    """Only the latest outcome for each set of inputs is kept, so a failure cancels an earlier pass."""

    store: str
    run: str
    surroundings: str
    may_reuse: bool

    def reusable(self, key: str) -> list[Result]:
        """The results of an earlier run with this key, if all of them passed."""
        run, earlier = self._load(key)
        is_good = self.may_reuse and run != self.run and all(result.verdict == "passed" for result in earlier)
        return earlier if is_good else []

    def reuse(self, key: str) -> bool:
        """Reports those results, if there are any."""
        if earlier := self.reusable(key):
            self.report([replace(result, verdict="reused") for result in earlier])
            self._path(key).touch()
        return bool(earlier)

    def has_reported(self, part: str, verdict: Verdict) -> bool:
        return any(result.part == part and result.verdict == verdict for result in read_results(Path(self.run)))

    def remember(self, key: str, results: Sequence[Result]) -> None:
        flakes = {it.name: it.note if it.verdict == "failed" else it.flake for it in self._load(key)[1]}
        results = [replace(result, flake=flakes.get(result.name, "")) for result in results]
        draft = self._path(key).with_suffix(f".{os.getpid()}")
        draft.write_text(json.dumps([self.run, [asdict(result) for result in results]]))
        draft.replace(self._path(key))
        self.report(results)

    def report(self, results: Sequence[Result]) -> None:
        """For this run only."""
        with Path(self.run, "results.jsonl").open("ab", buffering=0) as file:
            file.write("".join(json.dumps(asdict(result)) + "\n" for result in results).encode())

    def _path(self, key: str) -> Path:
        return Path(self.store, digest_of([self.surroundings, key]))

    def _load(self, key: str) -> tuple[str, list[Result]]:
        try:
            run, results = json.loads(self._path(key).read_text())
        except (FileNotFoundError, json.JSONDecodeError):
            return "", []
        return run, [Result(**result) for result in results]


def read_results(run: Path) -> list[Result]:
    """A run that was killed may have left half a line."""
    path = run / "results.jsonl"
    lines = path.read_text().split("\n")[:-1] if path.exists() else []
    return [Result(**json.loads(line)) for line in lines]
