"""The runner behind `make check`: it repeats whatever could have another result, and nothing else."""

import json
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

import pytest

import suite
from harness import ROOT, eventually
from suite.inputs import Inputs
from suite.jobs import Job, Runner
from suite.progress import Progress
from suite.record import Record, Result, read_results
from suite.release import PARTS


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


def test_one_job_runs_beside_the_main_one_and_all_workers_after_it(new_run, work):
    def waiting(name, awaited):
        script = f"touch {name}; until [ -e {awaited} ]; do :; done; ls >{name}.saw"
        return Job("part", name, ["sh", "-c", script], directory=str(work), silent_seconds_max=120)

    runner = Runner(new_run())
    runner.run_beside(waiting("main", "first"), [waiting("first", "second"), waiting("second", "main")], 2)
    assert [result.verdict for result in read_results(Path(runner.record.run))] == ["passed"] * 3
    assert "main.saw" in (work / "second.saw").read_text()


def test_a_part_of_the_release_check_remains_until_all_of_it_has_passed_on_this_code(new_run, work):
    code, manual = work / "code.rs", work / "manual.md"

    def remaining(part, *verdicts, meanwhile=lambda runner: None):
        runner, progress = Runner(new_run()), Progress(work / "store", lambda: [str(code), str(manual)])
        results = [Result(part, "test", verdict, 0) for verdict in verdicts]
        progress.attempt(part, runner, lambda: (runner.record.report(results), meanwhile(runner)))
        return progress.remaining(["one", "two"])

    assert remaining("one", "passed", "reused") == ["two"]
    assert [remaining("two", *verdicts) for verdicts in [(), ("passed", "skipped"), ("failed",)]] == [["two"]] * 3
    assert remaining("two", "passed", meanwhile=lambda runner: runner.stopping.set()) == ["two"]
    manual.write_text("edited")
    assert remaining("two", "passed") == []
    assert remaining("one", "failed") == ["one"], "a failure cancels a pass"
    assert remaining("one", "passed", meanwhile=lambda _: code.write_text("edited")) == ["one"]
    assert remaining("one", "passed") == ["two"], "other code needs every part again"


def test_every_file_that_a_part_names_exists():
    assert [name for part in PARTS.values() for name in part.tests if not Path(ROOT, name).is_file()] == []


SAMPLED = """
import pytest
pytestmark = pytest.mark.sampled(2)
@pytest.mark.parametrize("case", [0, *(pytest.param(case, marks=pytest.mark.slow) for case in range(1, 7))])
def test_matrix(case): pass
@pytest.mark.slow
def test_single(): pass
"""


def test_sampling_moves_only_slow_cases_and_spares_some_of_each_test(work):
    (work / "test_sampled.py").write_text(SAMPLED)
    (work / "conftest.py").write_text(
        "import pytest\nfrom harness.sampling import leave_to_release\n"
        "pytest_collection_modifyitems = pytest.hookimpl(tryfirst=True)(leave_to_release)\n"
    )
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-m", "not release"]
    variables = {"PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    listed = subprocess.check_output(command, cwd=work, env=variables, text=True)
    assert (listed.count("::test_matrix"), "::test_matrix[0]" in listed, "::test_single" in listed) == (3, True, True)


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
