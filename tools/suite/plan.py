"""What the gate and the full suite consist of. A failure stops only what needs its result."""

import json
import os
import re
import shutil
import time
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from suite import rust, web
from suite.inputs import Inputs, below, build_settings, file_digest
from suite.jobs import Job, Runner
from suite.programs import digest_without_web_app, set_aside
from suite.python_inputs import always_read
from suite.record import Result

CORES = len(os.sched_getaffinity(0))
# Tests on clusters and in browsers often wait, so there are more of them than cores.
END_TO_END_WORKERS = CORES + 2
PAGE_WORKERS = CORES + 1

WORKSPACE = ("--locked", "--workspace")
GATE_PROGRAMS = ("cloudsync", "cloudsync-desktop", "chaos", "xtask")
GATE_MARKERS = "not (slow or alone or release or acceptance)"
SYSTEMS = ("windows", "macos", "linux-arm64", "linux-x86_64", "windows-tests")
DESKTOP_SOURCES = (
    "apps/desktop/",
    "apps/web/desktop/",
    "client/",
    "deploy/",
    "desktop/",
    "libs/",
    "placement/",
    "tools/",
)


@dataclass(frozen=True)
class Plan:
    runner: Runner
    sources: list[str]
    target: Path
    # How long each test took when it last ran.
    durations: Mapping[str, float]

    def gate(self, has_all_seeds: bool) -> None:
        """On the everyday build."""
        bins = Job("build", "programs", ["cargo", "build", *WORKSPACE, *(f"--bin={name}" for name in GATE_PROGRAMS)])
        # Compilers yield to the running clusters.
        compile_tests = ["nice", "-n", "15", "cargo", "test", *WORKSPACE, "--all-targets", "--no-run"]
        tests = Job("build", "tests", [*compile_tests, "--message-format=json-render-diagnostics"])
        start = time.time()
        self.announce("the build and the lints")
        with ThreadPoolExecutor() as beside:
            running = [beside.submit(self.runner.run_all, self.static_checks(), 1)]
            if not self.runner.run(bins):
                return
            programs = set_aside(self.target / "debug")
            facts = [digest_without_web_app(self.target / "debug/cloudsync", self.sources, start)]
            variables = {"CLOUDSYNC_BIN": str(programs / "cloudsync")}
            self.announce("the end-to-end tests")
            end_to_end = self.end_to_end("end-to-end", GATE_MARKERS, END_TO_END_WORKERS, variables, facts)
            on_clusters = [end_to_end, *web.page_tests(self.sources, "smoke", programs)]
            running.append(beside.submit(self.runner.run_all, on_clusters, 2))
            place = {"CARGO_MANIFEST_DIR": str(Path("tools/xtask").absolute())}
            self.runner.run(Job("lints", "tidy", [str(programs / "xtask"), "tidy"], Inputs(self.sources), place))
            has_tests = self.runner.run(tests)
            for work in running:
                work.result()
        # Beside the clusters, tests that wait in real time would starve.
        if has_tests:
            self.refuse_warnings([bins, tests])
            self.announce("the Rust tests")
            jobs = rust.test_jobs(self.runner.log_of(tests), self.sources, has_all_seeds)
            self.runner.run_all(sorted(jobs, key=lambda job: -self.durations.get(job.name, 0)), CORES)
        self.announce("chaos")
        inputs = Inputs([str(programs / "chaos"), *always_read(self.sources)], facts)
        self.runner.run(Job("chaos", "quick", [str(programs / "chaos"), "quick"], inputs))

    def rest(self) -> None:
        """What the full suite adds, on the build that is shipped."""
        self.announce("the builds of this release, the last one and the desktop packages")
        if not self.runner.run(Job("build", "release", ["cargo", "build", "--release", *WORKSPACE, "--bins"])):
            return
        programs = set_aside(self.target / "release")
        variables = {"CLOUDSYNC_BIN": str(programs / "cloudsync"), "DIST_DIR": str(self.packages())}
        released = Job("build", "last release", ["tools/released.sh"])
        if self.runner.run(released):
            variables["OLD_BIN"] = self.runner.log_of(released).read_text().splitlines()[-1]
        # The gate lints neither build scripts nor code that tests leave out.
        clippy = ["cargo", "clippy", *WORKSPACE]
        self.runner.run(Job("lints", "programs", [*clippy, "--", "-D", "warnings"], self.rust_sources()))
        # Only an acceptance test builds the next feature level.
        next_level = ["cargo", "check", "--locked", "--package", "tree", "--features", "next-level"]
        self.runner.run(Job("lints", "next level", next_level, self.rust_sources()))
        self.announce("the page tests")
        pages = [job for name in ("smoke", "tests") for job in web.page_tests(self.sources, name, programs)]
        self.runner.run_all(pages, PAGE_WORKERS)
        self.announce("the end-to-end tests of the release build")
        facts = [variables["DIST_DIR"], *(file_digest(path) for name, path in variables.items() if "_BIN" in name)]
        self.runner.run(self.end_to_end("release", "not (alone or acceptance)", END_TO_END_WORKERS, variables, facts))
        self.runner.run(self.end_to_end("alone", "alone and not acceptance", 0, variables, facts))

    def static_checks(self) -> list[Job]:
        scripts = [name for name in self.sources if name.endswith((".py", ".sh", ".ini", ".toml", ".txt", ".ci/run"))]
        return [
            Job("lints", "format", ["cargo", "fmt", "--all", "--check"], self.rust_sources()),
            Job("lints", "scripts", ["tools/lint-scripts.sh"], Inputs(scripts)),
            Job(
                "lints", "features", ["tools/features.sh"], Inputs([*build_settings(self.sources), "tools/features.sh"])
            ),
            web.lints(self.sources),
            web.unit_tests(self.sources),
        ]

    def rust_sources(self) -> Inputs:
        return Inputs([name for name in self.sources if name.endswith((".rs", ".toml", ".lock"))])

    def refuse_warnings(self, builds: Iterable[Job]) -> None:
        """Clippy has compiled the tests (tools/rustc.sh), and cargo repeats the warnings of whatever it has cached."""
        for build in builds:
            log, result = self.runner.log_of(build), Result("lints", f"warnings in {build.name}", "passed", 0)
            if re.search("^warning", log.read_text(), re.MULTILINE):
                self.runner.show(build)
                result = replace(result, verdict="failed", note=str(log))
            self.runner.record.report([result])

    def end_to_end(self, part: str, markers: str, workers: int, variables: Mapping[str, str], facts: list[str]) -> Job:
        """The plugin reports the tests, so the command itself counts only if it fails in another way."""
        pytest = ["tools/python.sh", "pytest", "tests/e2e", "--quiet", "-p", "suite.pytest_plugin"]
        job, record = Job(part, "pytest", [*pytest, "-m", markers, f"--numprocesses={workers}"]), self.runner.record
        settings = {"record": asdict(record), "part": part, "log": str(self.runner.log_of(job)), "facts": facts}
        return replace(
            job,
            variables={**variables, "SUITE_SETTINGS": json.dumps(settings)},
            itemise=lambda whole, _: (
                [] if whole.verdict == "passed" or record.has_reported(part, "failed") else [whole]
            ),
        )

    def packages(self) -> Path:
        """Two builds of a package differ, so their directory is named after what they are made of."""
        profile = os.environ.get("PROFILE", "dev")
        files = [*below(self.sources, *DESKTOP_SOURCES), *build_settings(self.sources)]
        inputs = Inputs([*files, str(self.target / "release/cloudsync-desktop")], [profile])
        directory = self.target / "dist" / inputs.digest()
        job = Job(
            "build", "packages", ["tools/dist.sh", *SYSTEMS], None, {"PROFILE": profile, "DIST_DIR": str(directory)}
        )
        if not (directory / "complete").exists():
            shutil.rmtree(directory.parent, ignore_errors=True)
            if self.runner.run(job):
                (directory / "complete").touch()
        return directory

    def announce(self, stage: str) -> None:
        if not self.runner.stopping.is_set():
            print(f"{time.strftime('%H:%M:%S')} {stage}", flush=True)
