"""Runs each seed in isolation, then checks what it has stored and writes the report."""

import contextlib
import os
import shlex
import signal
import sys
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

from chaos import history
from chaos.checks import check
from chaos.mutants import TRIALS
from chaos.options import Options, parse
from chaos.report.page import page
from chaos.report.summary import Summary
from chaos.report.timeline import timeline
from chaos.steps import KINDS
from chaos.world import isolation


def report(directory: Path) -> Summary:
    try:
        stored = history.History.load(directory)
        summary = Summary(stored, check(stored, directory))
    except (OSError, ValueError, TypeError) as error:
        sys.exit(f"chaos: {directory} has no usable history: {error}")
    picture = timeline(summary)
    files = {"report.json": summary.json(), "timeline.svg": picture, "report.html": page(summary, picture)}
    try:
        for name, text in files.items():
            (directory / name).write_text(text, encoding="utf-8")
        print(f"chaos: the report is {directory / 'report.html'}", file=sys.stderr)
    except OSError as error:
        print(f"chaos: the report cannot be written in {directory}: {error.strerror}", file=sys.stderr)
    print(summary.text(), flush=True)
    return summary


def run(options: Options, directory: Path) -> Summary:
    claim(directory)
    try:
        isolation.run("chaos.run", str(directory), *options.arguments("minutes", "steps"))
    except KeyboardInterrupt:
        sys.exit(f"\nchaos: interrupted; for a report on the steps so far: chaos check {shlex.quote(str(directory))}")
    return report(directory)


def claim(directory: Path) -> None:
    """Of two runs that start together, only one can create `logs`."""
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        refuse(f"{directory} cannot hold the results: {error.strerror}; choose another --dir")
    with contextlib.suppress(FileExistsError):
        if not (directory / history.FILE).exists():
            (directory / "logs").mkdir()
            return
    sys.exit(f"chaos: {directory} holds an earlier run: choose another directory")


def new_directory() -> Path:
    return Path(tempfile.mkdtemp(prefix="cloudsync-chaos-"))


def find_mutants(names: list[str]) -> bool:
    known = list(dict.fromkeys(trial.mutant for trial in TRIALS))
    if set(names) - set(known):
        refuse(f"choose from {', '.join(known)}; `--mutant` plants any other bug in a scenario")
    runs = {trial: parse(trial.arguments()) for trial in TRIALS if trial.mutant in (names or known)}
    top, found = new_directory(), {}
    for trial, options in runs.items():
        verdicts = run(options, top / f"{trial.mutant}-{trial.fault}").verdicts
        found[trial] = any(it.violations and it.invariant == trial.invariant for it in verdicts)
    for trial, is_found in found.items():
        print(f"{trial.mutant:18}{'found' if is_found else 'MISSED'} by {trial.invariant}, in {trial.fault}")
    print(f"{sum(found.values())} of {len(found)} trials found their planted bug")
    return all(found.values())


def refuse(advice: str) -> NoReturn:
    print(f"chaos: {advice}", file=sys.stderr)
    sys.exit(2)


def main(arguments: list[str]) -> bool:
    match arguments:
        case ["list"]:
            print("\n".join(f"{name:19}{kind.perform.__doc__}" for name, kind in KINDS.items()))
            return True
        case ["check", directory] if Path(directory).is_dir():
            return report(Path(directory)).has_passed
        case ["check", *_]:
            refuse("name the directory of one run: chaos check DIR")
        case ["mutants", *names]:
            return find_mutants(names)
        case ["overload", *words]:
            return isolation.run("chaos.overload", *words)
        case ["etcd"]:
            return isolation.run("chaos.etcd")
    options = parse(arguments)
    top = options.dir or new_directory()
    if options.seeds == 1:
        return run(options, top).has_passed
    seeds = [(options.seed + number) % 2**64 for number in range(options.seeds)]
    failed = [seed for seed in seeds if not run(replace(options, seed=seed), top / str(seed)).has_passed]
    print(f"{len(seeds) - len(failed)} of {len(seeds)} seeds passed" + "".join(f"\nseed {it} failed" for it in failed))
    return not failed


signal.signal(signal.SIGTERM, signal.default_int_handler)
os.environ["PATH"] += ":/usr/sbin:/sbin"
try:
    sys.exit(0 if main(sys.argv[1:]) else 1)
except KeyboardInterrupt:
    sys.exit("\nchaos: interrupted")
except OSError as error:
    sys.exit(f"chaos: {error}")
