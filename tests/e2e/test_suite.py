"""The runner behind `make check`: it repeats whatever could have another result, and nothing else."""

import json
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

import pytest

import suite
from harness import eventually
from suite.inputs import Inputs
from suite.jobs import Job, Runner
from suite.record import Record, read_results


@pytest.fixture
def new_run(work):
    (work / "store").mkdir()

    def start(may_reuse=True, surroundings="same"):
        return Record(str(work / "store"), tempfile.mkdtemp(dir=work), surroundings, may_reuse)

    return start


@pytest.fixture
def job(work):
    (work / "input").write_text("first")
    inputs = Inputs([str(work / "input")])
    return lambda script, **options: Job("part", "job", ["sh", "-c", script], inputs, directory=str(work), **options)


def run(job, record):
    Runner(record).run(job)
    (result,) = read_results(Path(record.run))
    return result


def test_a_pass_is_reused_only_with_the_same_inputs(job, new_run, work):
    counted = job("printf x >>count")
    assert [run(counted, new_run()).verdict for _ in range(2)] == ["passed", "reused"]
    assert run(counted, new_run(may_reuse=False)).verdict == "passed", "the gate reuses nothing"
    assert run(counted, new_run(surroundings="another compiler")).verdict == "passed"
    (work / "input").write_text("second")
    assert run(counted, new_run()).verdict == "passed"
    assert (work / "count").read_text() == "xxxx"


def test_a_failure_cancels_a_pass_and_keeps_its_evidence(job, new_run, work):
    flaky = job('echo said; echo left >"$TMPDIR/file"; [ ! -e unlucky ]', has_scratch=True)
    assert run(flaky, new_run()).verdict == "passed"
    (work / "unlucky").touch()
    failure = run(flaky, new_run(may_reuse=False))
    log, scratch = map(Path, failure.note.split())
    assert (failure.verdict, log.read_text(), (scratch / "file").read_text()) == ("failed", "said\n", "left\n")
    shutil.rmtree(scratch)
    (work / "unlucky").unlink()
    later = [run(flaky, new_run()) for _ in range(2)]
    assert [(result.verdict, result.flake) for result in later] == [("passed", failure.note), ("reused", failure.note)]


def test_a_pass_does_not_count_for_a_file_that_was_edited_meanwhile(job, new_run, work):
    for text in ("first", "first", "edited"):
        (work / "input").write_text(text)
        assert run(job("printf edited >input"), new_run()).verdict == "passed"


def test_a_stopped_job_has_no_result_and_a_silent_one_fails(job, new_run, work):
    runner, endless = Runner(new_run()), "trap 'exit 0' INT; touch started; while :; do :; done"
    with ThreadPoolExecutor() as pool:
        has_passed = pool.submit(runner.run, job(endless))
        assert eventually((work / "started").exists)
        runner.stopping.set()
    assert (has_passed.result(), read_results(Path(runner.record.run))) == (False, [])
    assert run(job(endless, silent_seconds_max=0), new_run()).verdict == "failed"


PROJECT = {
    "docs/page.md": "",
    "built/cloudsync": "",
    "built/tool": "",
    "tests/e2e/conftest.py": "",
    "tests/e2e/test_other.py": "from pathlib import Path\nROOT = Path()\nbinary = str\n",
    "tests/e2e/test_one.py": """
import pytest
from test_other import ROOT, binary
def test_plain(): pass
def test_manual(): (ROOT / "docs/page.md").read_text()
def test_tool(): binary("tool")
def test_page(): binary("cloudsync")
def test_skip(): pytest.skip("never")
""",
}
PANIC_IN_SHARED_CLUSTER = """
import pytest
@pytest.fixture(scope="module")
def module_cluster():
    yield
    raise AssertionError
def test_cause(module_cluster): pass
def test_last(module_cluster): pass
"""


def test_an_end_to_end_test_is_repeated_after_a_change_to_what_it_uses(sandbox, new_run, work):
    def place(name):
        return work / name if name.startswith("built/") else work / "project" / name

    def repeated(changed, addition="\n"):
        place(changed).write_text(place(changed).read_text() + addition)
        record = new_run()
        settings = json.dumps({"record": asdict(record), "part": "part", "log": "", "facts": []})
        variables = {"SUITE_SETTINGS": settings, "PYTHONPATH": Path(suite.__file__).parents[1]}
        program = sandbox.program("env", "-C", "project", sys.executable, "-m", "pytest", "-p", "no:cacheprovider")
        program = program.with_env(
            CLOUDSYNC_BIN=place("built/cloudsync"), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **variables
        )
        assert "skipped" in program.attempt("-p", "suite.pytest_plugin")
        return {it.name.partition("::test_")[2] for it in read_results(Path(record.run)) if it.verdict != "reused"}

    for name, text in PROJECT.items():
        place(name).parent.mkdir(parents=True, exist_ok=True)
        place(name).write_text(text)
    everything = {"plain", "manual", "tool", "page", "skip"}
    assert repeated("docs/page.md") == everything
    assert repeated("docs/page.md") == {"manual", "skip"}
    assert repeated("built/tool") == {"tool", "skip"}
    assert repeated("built/cloudsync") == {"page", "skip"}
    assert repeated("tests/e2e/conftest.py") == everything
    assert repeated("tests/e2e/test_other.py", PANIC_IN_SHARED_CLUSTER) == everything | {"cause", "last"}
    assert repeated("docs/page.md", "") == {"cause", "last", "skip"}
