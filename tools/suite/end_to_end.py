"""Jobs for the end-to-end tests."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace

from suite.jobs import CORES, Job, Runner

# Tests on clusters often wait, so there are more of them than cores.
WORKERS = CORES + 2


@dataclass(frozen=True)
class EndToEnd:
    runner: Runner
    variables: Mapping[str, str]
    # What identifies the programs that all tests use.
    facts: Sequence[str]

    def job(self, part: str, markers: str, paths: Sequence[str] = ("tests/e2e",), workers: int = WORKERS) -> Job:
        """The plugin reports the tests, so the command itself counts only if it fails in another way."""
        pytest = ["tools/python.sh", "pytest", *paths, "--quiet", "-p", "suite.pytest_plugin"]
        job, record = Job(part, "pytest", [*pytest, "-m", markers, f"--numprocesses={workers}"]), self.runner.record
        settings = {"record": asdict(record), "part": part, "log": str(self.runner.log_of(job)), "facts": self.facts}
        return replace(
            job,
            variables={**self.variables, "SUITE_SETTINGS": json.dumps(settings)},
            itemise=lambda whole, _: (
                [] if whole.verdict == "passed" or record.has_reported(part, "failed") else [whole]
            ),
        )
