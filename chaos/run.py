"""One run inside its namespaces: builds the cluster, performs the steps, and records what happens."""

import contextlib
import os
import signal
import sys
import time
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from random import Random
from typing import NoReturn

from chaos.checks import FINISHED
from chaos.history import FAILURES, Header, Recorder, Step, Turn, describe
from chaos.options import Options, parse
from chaos.progress import Progress
from chaos.steps import KINDS, Context, NotNow, StepKind
from chaos.workloads.base import Team, Workload
from chaos.world.fleet import Fleet
from chaos.world.site import Site
from harness import binary

HEALS = ("I-HEAL", "the cluster is healthy after every fault")
COMPLETES = ("procedures", "every procedure of the manual ends with a healthy cluster")
# For machines that join later.
SPARE_HOSTS = 10
# For one step, or for reading back one workload.
ACTIVITY_MINUTES_MAX = 20


def give_up(*_: object) -> NoReturn:
    raise TimeoutError(f"not finished after {ACTIVITY_MINUTES_MAX} minutes")


class Run:
    def __init__(self, options: Options, site: Site) -> None:
        self.options, self.scenario, self.site = options, options.chosen(), site
        self.progress, self.recorder = Progress(), Recorder(site.results)
        if not options.release:
            site.lacks["release"] = "needs --release"
        planned = {name: site.lacks.get(KINDS[name].need, "") for name in self.scenario.steps}
        has_clocks = planned.get("clock-jump") == ""
        self.passing = [
            kind
            for kind in KINDS.values()
            if kind.is_passing and kind.need not in site.lacks and (has_clocks or kind.need != "clocks")
        ]
        cloudsync = site.sandbox.program(options.release or binary())
        cloudsync = cloudsync.with_env(CLOUDSYNC_MUTANT=options.mutant) if options.mutant else cloudsync
        self.fleet = Fleet(site, self.recorder, options.shape(), cloudsync, has_clocks)
        self.workloads: list[Workload] = []
        planned |= {workload.name: "" for workload in self.scenario.workloads}
        version, shape = cloudsync.attempt("--version").text.strip(), str(self.fleet.shape)
        self.header = Header(
            options.scenario, options.seed, options.arguments(), shape, version, self.recorder.started, planned
        )
        self.recorder.add(self.header)

    def perform(self) -> None:
        self.progress.say(f"{self.options.scenario}, seed {self.options.seed}; {self.fleet.shape}")
        with self._noting("setting up"):
            self._set_up()
            self._perform_steps()
            for workload in self.workloads:
                with self._noting(f"stopping {workload.name}"):
                    workload.stop()
            for workload in self.workloads:
                with self._noting(f"reading back {workload.name}"):
                    workload.survey()
        self._begin("")
        self._check_processes()
        self.recorder.observe(*FINISHED, [])
        self.progress.say("checking the history")

    def _begin(self, activity: str) -> None:
        self.progress.activity = activity
        # It repeats, since a loop that retries may swallow the error.
        signal.setitimer(signal.ITIMER_REAL, 60 * ACTIVITY_MINUTES_MAX, 10)

    @contextlib.contextmanager
    def _noting(self, activity: str) -> Iterator[None]:
        self._begin(activity)
        try:
            yield
        except FAILURES as error:
            self.progress.say(f"{activity} FAILED: {describe(error)}")
            self.recorder.observe(*FINISHED, [f"{activity}: {describe(error)}"])

    def _set_up(self) -> None:
        self.fleet.build()
        team = Team(self.fleet)
        for kind in self.scenario.workloads:
            self.workloads.append(kind(self.fleet, team, self.options.seed, self.options.load or 100))
        for workload in self.workloads:
            workload.start()

    def _perform_steps(self) -> None:
        """Ends at the first step that does not heal, because its effects would mask those of later ones."""
        options, scenario = self.options, self.scenario
        deadline = self.recorder.now() + 60 * (options.minutes or scenario.minutes)
        certain_count, skipped_count = 0 if options.minutes else len(scenario.opening.split()), 0
        has_performed = False
        time.sleep(2)
        for number, name in enumerate(scenario.deal(options.seed), 1):
            is_late = self.recorder.now() > deadline and number > certain_count
            is_stuck = skipped_count > 2 * len(scenario.deck.split()) + len(scenario.opening.split())
            if is_stuck or (is_late if options.steps is None else number > options.steps):
                break
            self.recorder.add(Turn(number, self.recorder.now()))
            try:
                if not self._perform_step(number, KINDS[name]):
                    return
                has_performed, skipped_count = True, 0
            except NotNow:
                skipped_count += 1
        if not has_performed and options.steps != 0:
            self.recorder.observe(*FINISHED, ["no step was possible on this machine and cluster, so it shows nothing"])

    def _perform_step(self, number: int, kind: StepKind) -> bool:
        if kind.need in self.site.lacks:
            raise NotNow
        random, problems = Random(f"{self.options.seed} {number}"), []
        context = self._context(number, kind, random)
        step = context.step
        self._begin(f"step {number}, {kind.name}")
        try:
            if kind.is_procedure and not kind.is_alone:
                self._disturb(kind, context, random)
            else:
                kind.perform(context)
            step.end = self.recorder.now()
            self.progress.activity += ": healing"
            step.healed = self.fleet.wait_until_healthy()
            self._report(step, f", healthy {step.healed - step.end:.1f} s later")
        except FAILURES as error:
            step.end = step.end or self.recorder.now()
            problems.append(f"step {number}, {kind.name}: {describe(error)}")
            self._report(step, f", FAILED: {describe(error)}")
        self.recorder.observe(*(COMPLETES if kind.is_procedure else HEALS), problems)
        time.sleep(random.uniform(0, 1.5))
        return not problems

    def _disturb(self, kind: StepKind, context: Context, random: Random) -> None:
        """Up to two passing faults strike while a procedure runs."""
        operator = ThreadPoolExecutor(1)
        procedure = operator.submit(kind.perform, context)
        operator.shutdown(wait=False)
        for fault in random.sample(self.passing, random.randrange(3)):
            if wait([procedure], random.expovariate(1)).done:
                break
            with self.fleet.outage, contextlib.suppress(NotNow):
                inner = self._context(context.step.number, fault, random)
                fault.perform(inner)
                inner.step.end = self.recorder.now()
                self._report(inner.step, f", during {kind.name}")
        procedure.result()

    def _context(self, number: int, kind: StepKind, random: Random) -> Context:
        step = Step(number, kind.name, kind.is_procedure, self.recorder.now())
        return Context(self.fleet, self.workloads, Random(random.random()), step, self.scenario.outage_seconds)

    def _report(self, step: Step, outcome: str) -> None:
        self.recorder.add(step)
        self.progress.say(f"{step} for {step.end - step.start:.1f} s{outcome}")

    def _check_processes(self) -> None:
        problems = [death for node in self.fleet.all_nodes if node.has_died() for death in node.deaths]
        for log in sorted(self.site.logs.iterdir()):
            lines = log.read_text(errors="replace").splitlines()
            problems += [f"{log.name}: {line}" for line in lines if "panicked at" in line]
        claim = "no process exited or panicked on its own"
        self.recorder.observe("processes", claim, problems, len(self.fleet.all_nodes))


def main(directory: str, *arguments: str) -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    signal.signal(signal.SIGALRM, give_up)
    options = parse(list(arguments))
    site = Site(Path(directory), options.shape().nodes + SPARE_HOSTS)
    try:
        Run(options, site).perform()
    except Exception:
        traceback.print_exc()
    finally:
        site.close()
        # Other threads may still wait for the cluster.
        os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
