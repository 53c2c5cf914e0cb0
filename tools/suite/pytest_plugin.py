"""Leaves out the end-to-end tests that have passed with the same inputs, and records the others."""

import json
import os
from collections.abc import Generator
from pathlib import Path

import pytest

from suite.inputs import Inputs, list_sources
from suite.python_inputs import always_read, needs
from suite.record import Record, Result


def pytest_configure(config: pytest.Config) -> None:
    settings = json.loads(os.environ["SUITE_SETTINGS"])
    config.pluginmanager.register(Recorder(Record(**settings.pop("record")), **settings))


class Recorder:
    def __init__(self, record: Record, part: str, log: str, facts: list[str]) -> None:
        """`facts` identify the programs that all tests use."""
        self.record, self.part, self.log, self.facts = record, part, log, facts
        self.inputs: dict[str, Inputs] = {}
        self.keys: dict[str, str] = {}
        self.reports: list[pytest.TestReport] = []
        # Passes on a shared cluster, whose logs are checked only when it ends.
        self.unconfirmed: list[Result] = []

    @pytest.hookimpl(wrapper=True)
    def pytest_collection_modifyitems(
        self, config: pytest.Config, items: list[pytest.Item]
    ) -> Generator[None, None, None]:
        yield
        sources, directory = list_sources(), Path(os.environ["CLOUDSYNC_BIN"]).parent
        common = always_read(sources)
        for item in items:
            files, programs = needs(sources, os.path.relpath(item.path), item.name.partition("[")[0])
            # Only the gate takes it for granted that a test asks for no page.
            programs |= {"cloudsync"} if item.get_closest_marker("slow") else set()
            files += (str(directory / program) for program in programs)
            self.inputs[item.nodeid] = Inputs([*common, *files], [self.part, item.nodeid, *self.facts])
            self.keys[item.nodeid] = self.inputs[item.nodeid].digest()
        # Every worker collects all tests, and one reports them.
        is_first = getattr(config, "workerinput", {}).get("workerid", "gw0") == "gw0"
        has_passed = self.record.reuse if is_first else self.record.reusable
        items[:] = [item for item in items if not has_passed(self.keys[item.nodeid])]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports.append(report)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(
        self, item: pytest.Function, nextitem: pytest.Item | None
    ) -> Generator[None, bool, bool]:
        self.reports.clear()
        is_done = yield
        result = self._result(item.nodeid)
        if any(report.failed and report.when != "call" for report in self.reports):
            self.record.report(self.unconfirmed)
            self.unconfirmed.clear()
        if result.verdict == "passed" and "module_cluster" in item.fixturenames:
            self.unconfirmed.append(result)
        else:
            self._remember(result)
        while self.unconfirmed and (nextitem is None or nextitem.path != item.path):
            self._remember(self.unconfirmed.pop())
        return is_done

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self.record.has_reported(self.part, "reused"):
            session.exitstatus = pytest.ExitCode.OK

    def _result(self, name: str) -> Result:
        seconds = round(sum(report.duration for report in self.reports), 3)
        if any(report.failed for report in self.reports):
            kept = {text for report in self.reports for title, text in report.sections if title == "kept"}
            return Result(self.part, name, "failed", seconds, " ".join([self.log, *sorted(kept)]))
        for report in self.reports:
            if report.skipped and isinstance(report.longrepr, tuple):
                return Result(self.part, name, "skipped", seconds, report.longrepr[2].removeprefix("Skipped: "))
        return Result(self.part, name, "passed", seconds)

    def _remember(self, result: Result) -> None:
        if self.inputs[result.name].digest() == self.keys[result.name]:
            self.record.remember(self.keys[result.name], [result])
        else:
            self.record.report([result])
