"""The fixtures that all end-to-end tests share, a network per worker, and the count of checks."""

import contextlib
import os
import shutil
import tempfile
from collections import Counter
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest
from _pytest.assertion import util as assertions

from harness import Cluster, Sandbox, environments, network, sampling
from harness.web_api import Browser

pytest_plugins = ["harness.s3_fixtures"]

LOG_TAIL_SIZE = 3000
open_sandboxes: list[Sandbox] = []
failed_sandboxes: set[Sandbox] = set()
checked_lines: set[int] = set()
totals: Counter[str] = Counter()


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> Generator[None, None, None]:
    sampling.leave_to_release(items)
    yield
    items.sort(key=lambda item: item.get_closest_marker("long") is None)


@pytest.fixture(scope="session", autouse=True)
def worker_network(request: pytest.FixtureRequest) -> None:
    # Installing needs the real network.
    for name in {mark.args[0] for item in request.session.items for mark in item.iter_markers("environment")}:
        environments.install(name)
    network.enter_new_namespace()


@pytest.fixture(autouse=True)
def cheap_comparisons(monkeypatch: pytest.MonkeyPatch) -> None:
    """For `pytest_assertion_pass`, pytest diffs equal values too, which takes up to two seconds per megabyte."""
    if explain := assertions._reprcompare:

        def explain_differences(operator: str, left: object, right: object) -> str | None:
            return None if operator == "==" and left == right else explain(operator, left, right)

        monkeypatch.setattr(assertions, "_reprcompare", explain_differences)


@pytest.fixture
def private_network() -> Iterator[None]:
    """A network that the test may change. List it before `cluster`."""
    with network.new_namespace() as is_entered:
        if not is_entered:
            pytest.skip("this user cannot create network namespaces")
        yield


@contextlib.contextmanager
def new_sandbox() -> Iterator[Sandbox]:
    # Not below pytest's own directory: the path of a Unix socket must be short.
    sandbox = Sandbox(Path(tempfile.mkdtemp(prefix="e2e-")).resolve())
    open_sandboxes.append(sandbox)
    try:
        yield sandbox
    finally:
        open_sandboxes.remove(sandbox)
        sandbox.close()
        panics = [
            f"{log}: {line}"
            for log in logs(sandbox)
            for line in log.read_text(errors="replace").splitlines()
            if "panicked at" in line or "deleted without a clearance" in line
        ]
        if not (panics or sandbox in failed_sandboxes or os.environ.get("KEEP_WORK")):
            shutil.rmtree(sandbox.directory, ignore_errors=True)
    assert not panics, "no program panics"


def logs(sandbox: Sandbox) -> list[Path]:
    return [process.log for process in sandbox.processes] + sorted(sandbox.directory.glob("cluster/node*/log"))


@pytest.fixture
def sandbox() -> Iterator[Sandbox]:
    with new_sandbox() as sandbox:
        yield sandbox


@pytest.fixture
def work(sandbox: Sandbox) -> Path:
    """The test's directory, in which its programs start."""
    return sandbox.directory


@pytest.fixture
def cluster(sandbox: Sandbox) -> Cluster:
    return Cluster(sandbox)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if metafunc.definition.get_closest_marker("both_http_versions") and "http_version" in metafunc.fixturenames:
        is_sampled = sampling.number_of(metafunc.definition.name) % 3 == 0
        versions = ["http1", pytest.param("http2", marks=pytest.mark.slow if is_sampled else pytest.mark.release)]
        metafunc.parametrize("http_version", versions, indirect=True, scope="module")


@pytest.fixture(scope="module")
def http_version(request: pytest.FixtureRequest) -> Iterator[None]:
    Browser.uses_http2 = getattr(request, "param", None) == "http2"
    yield
    Browser.uses_http2 = False


@pytest.fixture(scope="module")
def module_cluster(http_version: None) -> Iterator[Cluster]:
    """For many small tests that leave each other's data alone. Each worker and HTTP version has its own."""
    with new_sandbox() as sandbox:
        yield Cluster(sandbox)


def pytest_runtest_setup(item: pytest.Item) -> None:
    checked_lines.clear()
    if item.get_closest_marker("root") and os.geteuid() != 0:
        pytest.skip("it needs root")


def pytest_assertion_pass(lineno: int, orig: str) -> None:
    checked_lines.add(hash((lineno, orig)))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.when == "call":
        report.user_properties.append(("checks", len(checked_lines)))
    if report.failed:
        failed_sandboxes.update(open_sandboxes)
        report.sections += [("kept", str(sandbox.directory)) for sandbox in open_sandboxes]
        for log in (log for sandbox in open_sandboxes for log in logs(sandbox)):
            report.sections.append((str(log), log.read_text(errors="replace")[-LOG_TAIL_SIZE:]))
    return report


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    totals.update({name: value for name, value in report.user_properties if isinstance(value, int)})


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    terminalreporter.write_line(f"{totals['checks']} checks held")
