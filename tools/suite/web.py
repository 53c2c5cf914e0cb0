"""Jobs for the web app's lints, unit tests and page tests."""

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from suite.inputs import Inputs, below, named_in
from suite.jobs import CORES, Job
from suite.record import Result, Verdict

# Tests in browsers often wait, so there are more of them than cores.
PAGE_WORKERS = CORES + 1
APP = "apps/web/"
SCRIPT = "tools/web.sh"
VITEST = (SCRIPT, "test")
AS_JSON = {"CLOUDSYNC_WEB_JSON": "1"}
VERDICTS: dict[str, Verdict] = {"passed": "passed", "failed": "failed"}


def lints(sources: Sequence[str]) -> Job:
    return Job("lints", "web app", [SCRIPT, "lint"], Inputs(_app(sources)), is_lint=True)


def unit_tests(sources: Sequence[str]) -> Job:
    return Job("web", "unit tests", [*VITEST, "src/"], Inputs(_app(sources)), AS_JSON, itemise=_tests)


def page_tests(sources: Sequence[str], directories: Sequence[str], programs: Path) -> list[Job]:
    """One for each file in these directories of the app, the largest first. Each starts a node of its own."""
    tests = [name for name in sources if name.endswith(".test.ts")]
    shared = [name for name in _app(sources) if name not in tests]
    support = "".join(Path(name).read_text() for name in below(sources, f"{APP}tests/support/"))
    shared += map(str, programs.glob("cloudsync*"))
    chosen = below(tests, *(f"{APP}{directory}/" for directory in directories))
    return [
        Job(
            "pages",
            f"{name.removeprefix(APP)} ({programs.name})",
            [*VITEST, name.removeprefix(APP)],
            Inputs([name, *shared, *named_in(support + Path(name).read_text(), sources)]),
            {**AS_JSON, "CLOUDSYNC_BIN": str(programs / "cloudsync")},
            has_scratch=True,
            itemise=_tests,
        )
        for name in sorted(chosen, key=lambda name: -Path(name).stat().st_size)
    ]


def _app(sources: Sequence[str]) -> list[str]:
    return below(sources, APP, SCRIPT, "tools/binary.sh", "server/api/openapi.json")


def _tests(whole: Result, log: Path) -> list[Result]:
    lines = log.read_text(errors="replace").split("\n")
    reports = [json.loads(line) for line in lines if line.startswith('{"numTotalTestSuites"')]
    tests = [
        replace(
            whole,
            name=f"{Path(file['name']).name} {test['fullName']}",
            verdict=VERDICTS.get(test["status"], "skipped"),
            seconds=round((test.get("duration") or 0) / 1000, 3),
        )
        for report in reports
        for file in report["testResults"]
        for test in file["assertionResults"]
    ]
    # A run can also fail outside its tests.
    return tests if any(test.verdict == whole.verdict for test in tests) else [*tests, whole]
