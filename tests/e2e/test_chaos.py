"""Chaos itself: its checks find planted violations, and a run leaves nothing behind."""

import itertools
import json
import os
import re
import signal
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from chaos.checks import ABSENT, FINISHED, Register, check_editors, check_protocol, check_sharing, named_by
from chaos.history import Header, Operation, Recorder, Step, Turn, describe
from chaos.mutants import TRIALS
from chaos.options import parse
from chaos.report.summary import longest_gap
from chaos.scenarios import SCENARIOS
from chaos.steps import KINDS
from chaos.world.fleet import Fleet, Shape
from harness import ROOT, binary, eventually
from harness.programs import CACHE

ACTIONS = {"w": "write", "r": "read", "s": "survey"}


def history(text, key="file"):
    """One operation after the other: `wa` writes a, `r-` finds nothing, `sa` reads a at the end; `?` is no answer."""
    return [
        Operation("web", ACTIONS[word[0]], key, value, "node1", at, at + 0.5, "unknown" if "?" in word else "ok")
        for at, word in enumerate(text.split())
        for value in [word[1:].strip("?").replace("-", ABSENT).replace(",", " ")]
    ]


def violated(verdicts):
    return {it.invariant: [each.start for each in it.violations[0].witness] for it in verdicts if it.violations}


@pytest.fixture
def chaos(sandbox):
    return sandbox.program(binary("chaos")).with_env(CHAOS_SOURCE=ROOT, CLOUDSYNC_CACHE=CACHE)


@pytest.mark.parametrize(
    ("text", "violations"),
    [
        ("r- wa ra w- r- wb sb", {}),
        ("wa wb? ra rb sb", {}),
        ("wa? wb ra", {}),
        ("wa w-? wb r-", {}),
        ("wa ra wb rb ra", {"I-LIN": [0, 2, 4]}),
        ("wa wb? rb ra", {"I-LIN": [0, 1, 2, 3]}),
        ("wa? ra wb ra", {"I-LIN": [0, 1, 2, 3]}),
        ("wa s-", {"I-ACK": [0, 1]}),
        ("wa w- sa", {"I-ACK": [0, 1, 2]}),
        ("wa s?", {"I-ACK": [1]}),
        ("wa rb wb", {"I-READ": [1]}),
    ],
)
def test_a_wrong_read_is_shown_by_the_fewest_operations(text, violations):
    assert violated(check_protocol("web", history(text))) == violations


def test_no_history_of_a_real_register_is_refuted():
    for random in map(Random, range(300)):
        value, operations = ABSENT, []
        for moment in range(30):
            action, start, end = (
                random.choice(["write", "read"]),
                moment - 4 * random.random(),
                moment + 4 * random.random(),
            )
            operation = Operation("web", action, "file", value, "", start, end, "ok")
            if action == "write":
                operation.value = random.choice([ABSENT, "again", str(moment)])
                if random.random() < 0.3:
                    operation.outcome, operation.end = "unknown", start
                value = operation.value if operation.outcome == "ok" or random.random() < 0.5 else value
            operations.append(operation)
        register = Register(operations)
        assert not any(map(register.refute, register.reads)), operations


def test_lost_and_doubled_edits_and_outlived_rights_are_found():
    assert not violated(check_editors(history("wa wb? wc? sa,c")))
    for text in ("wa wb sa", "wa wb? sa,b,b", "wa sa,x", "wa s?"):
        assert violated(check_editors(history(text))), text
    assert not violated(check_sharing(history("wa ra w-? ra w- r- wa ra")))
    assert violated(check_sharing(history("wa ra w- r- ra"))) == {"I-ACL": [0, 2, 4]}


def test_a_stale_native_read_is_shown_with_the_write_that_it_missed():
    operations = [
        Operation("native", "write", key, "", "", at, at + 0.5, "ok", f"at position {position}")
        for at, (key, position) in enumerate([("put a", 1), ("put b", 10), ("put c", 11), ("list", 11), ("head", 10)])
    ]
    witness = named_by("head was answered from position 10, but 11 had been reported before it began", operations)
    assert [each.key for each in witness] == ["put b", "put c", "head"]


def test_a_seed_deals_every_step_and_always_in_the_same_order():
    def deal(seed):
        return list(itertools.islice(SCENARIOS["everything"].deal(seed), len(KINDS) + 1))

    assert deal(1) == deal(1) != deal(2)
    assert set(deal(1)) == {name for scenario in SCENARIOS.values() for name in scenario.steps} == set(KINDS)


def test_gaps_include_the_edges():
    times = [[], [110, 190], [50, 150, 160, 900], [195]]
    assert [longest_gap(each, 100, 200) for each in times] == [100, 80, 50, 95]


def stored(directory, scenario, operations):
    recorder = Recorder(directory)
    recorder.add(Header(scenario, 5, [scenario, "--seed", "5"], "", "", 0, {"web": "", "split": "needs a network"}))
    for event in [Step(1, "pause", False, 0, 1, 1.2, ["node1"]), Step(2, "pause", False, 9, 10), *operations]:
        recorder.add(event)
    return recorder


def test_a_stored_violation_is_reported_with_its_replay(chaos, work):
    stored(work, "power", history("wa wb ra", key="<script>")).observe(*FINISHED, [])
    result = chaos.attempt("check", work)
    assert result.code == 1
    assert "grey   needs a network: split" in result
    (red,) = (it for it in json.loads((work / "report.json").read_text())["verdicts"] if it["color"] == "red")
    assert red["violations"][0]["replay"] == "make chaos ARGS='power --seed 5 --steps 1'"
    page = (work / "report.html").read_text()
    assert ("&lt;script&gt;" in page, "<script>" in page) == (True, False)


def test_an_unfinished_run_fails_and_so_does_a_smoke_test_with_a_grey_verdict(chaos, work):
    recorder = stored(work, "power", history("wa ra"))
    assert "it was interrupted" in chaos.refusal("check", work)
    recorder.observe(*FINISHED, [])
    assert "3 passed, 0 failed" in chaos("check", work)
    stored(work, "smoke", history("wa ra")).observe(*FINISHED, [])
    assert "3 passed, 1 failed" in chaos.refusal("check", work)
    assert "holds an earlier run" in chaos.refusal("run", "--seed", 1, "--minutes", 1, "--nodes", 8, "--dir", work)


def test_the_replay_of_an_interrupted_run_includes_its_last_step(chaos, work):
    stored(work, "power", [Turn(3, 11)])
    assert "--steps 3" in chaos.refusal("check", work)


def test_a_damaged_history_is_refused_with_its_line(chaos, work):
    stored(work, "power", history("wa ra"))
    file = work / "history.jsonl"
    file.write_bytes(file.read_bytes().replace(b'"read"', b"\xff"))
    assert "line 5 of history.jsonl is damaged" in chaos.refusal("check", work)


def test_the_verdicts_are_printed_even_if_the_report_cannot_be_written(chaos, work):
    stored(work, "power", history("wa ra")).observe(*FINISHED, [])
    (work / "report.json").mkdir()
    result = chaos("check", work)
    assert ("cannot be written" in result, "3 passed, 0 failed" in result) == (True, True)


def test_bad_arguments_exit_with_code_2(chaos, work):
    (work / "file").touch()
    for arguments in (("check", work / "missing"), ("--dir", work / "file"), ("--steps", "many")):
        assert chaos.attempt(*arguments).code == 2, arguments


def test_a_history_that_cannot_be_stored_ends_the_run(work, monkeypatch, capsys):
    (work / "history.jsonl").symlink_to("/dev/full")
    signals = []
    monkeypatch.setattr("chaos.history.os.kill", lambda *sent: signals.append(sent))
    stored(work, "power", [])
    assert signals == [(os.getpid(), signal.SIGTERM)]
    assert "No space left" in capsys.readouterr().err


@pytest.mark.slow
def test_a_run_without_any_step_fails(chaos, work):
    options = ("--only", "lose-region", "--workloads", "web", "--load", 10, "--dir", work / "run")
    assert "no step was possible" in chaos.refusal("quick", *options)


def test_a_bug_that_the_build_lacks_is_refused(chaos):
    result = chaos.attempt("power", "--mutant", "no-such-bug")
    assert (result.code, "--mutant" in result) == (2, True)


def test_every_trial_names_a_real_bug_fault_and_workload(monkeypatch):
    source = (ROOT / "libs/env/src/mutant.rs").read_text()
    monkeypatch.setenv("CHAOS_MUTANTS", " ".join(re.findall(r'=> "(.+)"', source)))
    assert [parse(trial.arguments()).mutant for trial in TRIALS] == [trial.mutant for trial in TRIALS]


def test_a_command_that_hangs_fails_its_step(sandbox, monkeypatch):
    monkeypatch.setattr("chaos.world.fleet.PATIENCE_SECONDS", 1)
    fleet = Fleet(SimpleNamespace(sandbox=sandbox), None, Shape(), None, has_clocks=False)
    with pytest.raises(AssertionError) as failure:
        fleet.insist(sandbox.program("tail"), "-f", "/dev/null")
    assert "sending signal TERM" in describe(failure.value)


def traces_of(directory):
    """The processes that log there, and the loop devices with an image there."""
    targets = [os.path.realpath(link) for link in Path("/proc").glob("[0-9]*/fd/2")]
    images = [file.read_text() for file in Path("/sys/block").glob("loop*/loop/backing_file")]
    return [name for name in targets + images if name.startswith(str(directory))]


@pytest.mark.slow
@pytest.mark.root
def test_a_killed_run_leaves_only_its_results(chaos, work):
    process = chaos.spawn("power", "--workloads", "web", "--dir", work / "run")
    process.wait_for("step 1")
    assert eventually(lambda: len(traces_of(work / "run")) >= 9), "four nodes and five images"
    process.stop(signal.SIGKILL)
    assert eventually(lambda: not traces_of(work / "run"))
    assert sorted(path.name for path in (work / "run").iterdir()) == ["history.jsonl", "logs"]


@pytest.mark.alone
def test_the_smoke_test_exercises_every_invariant(chaos, work):
    """It kills two nodes, then a leader, pauses a node, and kills all."""
    assert " passed, 0 failed" in chaos("smoke", "--dir", work / "run")


@pytest.mark.release
@pytest.mark.long
def test_a_machine_may_be_stopped_as_soon_as_the_status_is_healthy(chaos, work):
    output = chaos("next-machine", "--seed", 1, "--dir", work / "run")
    assert " passed, 0 failed" in output
    assert "(killed)" in output
    assert "(frozen)" in output
