"""The parts of `make release-check`. Each builds what it needs, so any can run by itself."""

import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from suite import rust, web
from suite.end_to_end import EndToEnd
from suite.inputs import Inputs, below, build_settings, file_digest
from suite.jobs import Job
from suite.plan import Plan
from suite.programs import set_aside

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
class Part:
    summary: str
    # Those of tools/setup.sh.
    groups: Sequence[str]
    run: Callable[[Plan, str], object]
    # The end-to-end tests that only this part runs.
    tests: Sequence[str] = ()
    # What tools/dist.sh builds for them.
    systems: Sequence[str] = ()


def optimised_programs(plan: Plan) -> Path | None:
    is_built = plan.runner.run(Job("build", "release", ["cargo", "build", "--release", *rust.WORKSPACE, "--bins"]))
    return set_aside(plan.target / "release") if is_built else None


def desktop_packages(plan: Plan, name: str) -> Path | None:
    """Two builds of a package differ, so their directory is named after what they are made of."""
    files = [*below(plan.sources, *DESKTOP_SOURCES), *build_settings(plan.sources)]
    directory = plan.target / "dist" / name / Inputs([*files, str(plan.target / "release/cloudsync-desktop")]).digest()
    if not (directory / "complete").exists():
        shutil.rmtree(directory.parent, ignore_errors=True)
        variables = {"PROFILE": "release", "DIST_DIR": str(directory)}
        if not plan.runner.run(Job("build", name, ["tools/dist.sh", *PARTS[name].systems], None, variables)):
            return None
        (directory / "complete").touch()
    return directory


def tests_of(plan: Plan, programs: Path, **variables: str) -> EndToEnd:
    facts = [file_digest(str(programs / "cloudsync")), *variables.values()]
    return EndToEnd(plan.runner, {"CLOUDSYNC_BIN": str(programs / "cloudsync"), **variables}, facts)


def own_tests(plan: Plan, name: str) -> None:
    if not (programs := optimised_programs(plan)):
        return
    variables = {}
    if PARTS[name].systems:
        if not (directory := desktop_packages(plan, name)):
            return
        variables["DIST_DIR"] = str(directory)
    plan.runner.run(tests_of(plan, programs, **variables).job(name, "not acceptance", PARTS[name].tests))


def other_tests(plan: Plan, name: str) -> None:
    """Whatever no other part names."""
    if programs := optimised_programs(plan):
        tests = tests_of(plan, programs)
        paths = ["tests/e2e", *(f"--ignore={file}" for part in PARTS.values() for file in part.tests)]
        plan.runner.run(tests.job(name, "not (alone or acceptance)", paths))
        plan.runner.run(tests.job("alone", "alone and not acceptance", paths, workers=0))


def pages(plan: Plan, _name: str) -> None:
    if programs := optimised_programs(plan):
        plan.runner.run_all(web.page_tests(plan.sources, ["smoke", "tests"], programs), web.PAGE_WORKERS)


def seeds(plan: Plan, _name: str) -> None:
    if plan.runner.run(rust.BUILD_TESTS):
        plan.rust_tests(has_all_seeds=True)


def clippy(plan: Plan, name: str) -> None:
    command = ["cargo", "clippy", *rust.WORKSPACE, "--", "-D", "warnings"]
    plan.runner.run(Job(name, "programs", command, rust.inputs(plan.sources)))


def command(*words: str) -> Callable[[Plan, str], bool]:
    return lambda plan, name: plan.runner.run(Job(name, " ".join(words), words))


PARTS = {
    "clippy": Part("the lints of build scripts, and of code that tests leave out", [], clippy),
    "deny": Part("the licences, sources and advisories of libraries", [], command("make", "deny")),
    "seeds": Part("the Rust tests with all seeds", ["clients"], seeds),
    "end-to-end": Part("all cases and fixtures, Samba, instruction counts", ["release", "chaos"], other_tests),
    "pages": Part("the page tests", ["slow"], pages),
    "browsers": Part("Firefox and WebKit", ["clients", "browsers"], own_tests, ["tests/e2e/test_other_browsers.py"]),
    "containers": Part("the image's entry point", ["clients"], own_tests, ["tests/e2e/test_containers.py"]),
    "packages": Part(
        "the Debian package, and the desktop's for Linux and macOS",
        ["slow", "packages", "linux-arm64", "linux-x86_64"],
        own_tests,
        ["tests/e2e/test_packages.py", "tests/e2e/test_production.py"],
        ["macos", "linux-arm64", "linux-x86_64"],
    ),
    "wine": Part(
        "the Windows package",
        ["clients", "windows", "wine"],
        own_tests,
        ["tests/e2e/test_windows.py"],
        ["windows", "windows-tests"],
    ),
    "fuzz": Part("a minute of each fuzz target", [], command("tools/fuzz.sh")),
}
