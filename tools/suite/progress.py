"""Which parts of `make release-check` have passed on this code."""

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from suite.inputs import Inputs
from suite.jobs import Runner
from suite.record import read_results


class Progress:
    def __init__(self, store: Path, list_sources: Callable[[], Sequence[str]]) -> None:
        self.store, self.list_sources = store, list_sources
        self.code = self._digest()

    def remaining(self, parts: Iterable[str]) -> list[str]:
        return [part for part in parts if not self._mark(part).exists()]

    def attempt(self, part: str, runner: Runner, work: Callable[[], object]) -> None:
        """A part with a skipped test has not passed."""
        run = Path(runner.record.run)
        earlier_count = len(read_results(run))
        work()
        verdicts = {result.verdict for result in read_results(run)[earlier_count:]}
        if verdicts - {"passed", "reused"}:
            self._mark(part).unlink(missing_ok=True)
        elif verdicts and not runner.stopping.is_set() and self._digest() == self.code:
            self._mark(part).touch()

    def describe(self, parts: Sequence[str]) -> str:
        remaining = self.remaining(parts)
        passed = [part for part in parts if part not in remaining]
        return f"Passed on this code: {' '.join(passed) or 'nothing'}\nRemaining: {' '.join(remaining) or 'nothing'}"

    def _digest(self) -> str:
        """The manual and the changelog may change between two parts."""
        return Inputs([name for name in self.list_sources() if not name.endswith(".md")]).digest()

    def _mark(self, part: str) -> Path:
        return self.store / f"{self.code}-{part}"
