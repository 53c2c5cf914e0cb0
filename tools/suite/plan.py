"""What the gate and the full suite consist of. Both test the everyday build. A failure stops only what needs it."""

import re
import time
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

from suite import rust, web
from suite.end_to_end import EndToEnd
from suite.inputs import Inputs, build_settings
from suite.jobs import CORES, Job, Runner
from suite.programs import digest_without_web_app, set_aside
from suite.python_inputs import always_read
from suite.record import Result

GATE_PROGRAMS = ("cloudsync", "cloudsync-desktop", "chaos", "xtask")


@dataclass(frozen=True)
class Plan:
    runner: Runner
    sources: list[str]
    target: Path
    # How long each test took when it last ran.
    durations: Mapping[str, float]

    def run(self, is_full: bool) -> None:
        """The compilers and the lints fill the time in which the tests on clusters wait."""
        names = [*GATE_PROGRAMS, "sim"] if is_full else GATE_PROGRAMS
        bins = Job("build", "programs", ["cargo", "build", *rust.WORKSPACE, *(f"--bin={name}" for name in names)])
        start = time.time()
        self.runner.announce("the build and the lints")
        with ThreadPoolExecutor() as beside:
            running = [beside.submit(self.runner.run_all, self.static_checks(), 1)]
            if not self.runner.run(bins):
                return
            programs = set_aside(self.target / "debug")
            facts = [digest_without_web_app(self.target / "debug/cloudsync", self.sources, start)]
            end_to_end = EndToEnd(self.runner, {"CLOUDSYNC_BIN": str(programs / "cloudsync")}, facts)
            left_out = "alone or release or acceptance" + ("" if is_full else " or slow")
            pages = web.page_tests(self.sources, ["smoke", "tests"] if is_full else ["smoke"], programs)
            self.runner.announce("the end-to-end tests and the page tests")
            on_clusters = end_to_end.job("end-to-end", f"not ({left_out})")
            running.append(beside.submit(self.runner.run_beside, on_clusters, pages, web.PAGE_WORKERS))
            place = {"CARGO_MANIFEST_DIR": str(Path("tools/xtask").absolute())}
            self.runner.run(Job("lints", "tidy", [str(programs / "xtask"), "tidy"], Inputs(self.sources), place))
            has_tests = self.runner.run(rust.BUILD_TESTS)
            for work in running:
                work.result()
        # Beside the clusters, tests that wait in real time would starve.
        if has_tests:
            self.refuse_warnings([bins, rust.BUILD_TESTS])
            self.rust_tests(has_all_seeds=False)
        self.runner.announce("chaos")
        inputs = Inputs([str(programs / "chaos"), *always_read(self.sources)], facts)
        self.runner.run(Job("chaos", "quick", [str(programs / "chaos"), "quick"], inputs))
        if is_full:
            self.runner.announce("the tests that need the whole machine")
            self.runner.run(end_to_end.job("alone", "alone and not (release or acceptance)", workers=0))

    def rust_tests(self, has_all_seeds: bool) -> None:
        """The longest first. Where no duration is known, those are the simulator's."""
        self.runner.announce("the Rust tests")
        jobs = rust.test_jobs(self.runner.log_of(rust.BUILD_TESTS), self.sources, has_all_seeds)
        ordered = sorted(jobs, key=lambda job: -self.durations.get(job.name, job.name.startswith("tests/sim/")))
        self.runner.run_all(ordered, CORES)

    def static_checks(self) -> list[Job]:
        scripts = [name for name in self.sources if name.endswith((".py", ".sh", ".ini", ".toml", ".txt", ".ci/run"))]
        return [
            Job("lints", "format", ["cargo", "fmt", "--all", "--check"], rust.inputs(self.sources)),
            Job("lints", "scripts", ["tools/lint-scripts.sh"], Inputs(scripts)),
            Job(
                "lints", "features", ["tools/features.sh"], Inputs([*build_settings(self.sources), "tools/features.sh"])
            ),
            web.lints(self.sources),
            web.unit_tests(self.sources),
        ]

    def refuse_warnings(self, builds: Iterable[Job]) -> None:
        """Clippy has compiled the tests (tools/rustc.sh), and cargo repeats the warnings of whatever it has cached."""
        for build in builds:
            log, result = self.runner.log_of(build), Result("lints", f"warnings in {build.name}", "passed", 0)
            if re.search("^warning", log.read_text(), re.MULTILINE):
                self.runner.show(build)
                result = replace(result, verdict="failed", note=str(log))
            self.runner.record.report([result])
