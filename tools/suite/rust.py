"""A job for each test of the programs that cargo has built."""

import json
import os
import re
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from suite.inputs import Inputs, below, named_in
from suite.jobs import Job
from suite.record import Result

# Only a test that hangs takes this long.
TEST_SECONDS_MAX = 600

WORKSPACE = ("--locked", "--workspace")
AS_JSON = "--message-format=json-render-diagnostics"
BUILD_TESTS = Job(
    "build", "tests", ["tools/yielding.sh", "cargo", "test", *WORKSPACE, "--all-targets", "--no-run", AS_JSON]
)


def inputs(sources: Sequence[str]) -> Inputs:
    return Inputs([name for name in sources if name.endswith((".rs", ".toml", ".lock"))])


def test_jobs(build_log: Path, sources: Sequence[str], has_all_seeds: bool) -> Iterator[Job]:
    """`build_log` has cargo's messages as JSON."""
    messages = [json.loads(line) for line in build_log.read_text().splitlines() if line.startswith('{"reason":')]
    programs = [message for message in messages if message.get("executable")]
    for program in (program for program in programs if program["profile"]["test"]):
        package, path = Path(program["manifest_path"]).parent, program["executable"]
        own = below(sources, f"{os.path.relpath(package)}/")
        code = "".join(Path(name).read_text() for name in own if name.endswith(".rs"))
        data = [name for name in own if not name.endswith(".rs")] + named_in(code, sources)
        # An integration test may start the programs of its package.
        siblings = [it for it in programs if it["package_id"] == program["package_id"] and not it["profile"]["test"]]
        used = Inputs([path, *data, *(sibling["executable"] for sibling in siblings)])
        # As cargo would set them.
        variables = {"CARGO_MANIFEST_DIR": str(package), "TZ": "UTC"}
        if not has_all_seeds and "testing::seeds" in code:
            variables["FEW_SEEDS"] = "1"
        listed = subprocess.check_output([path, "--list", "--format", "terse"], text=True)
        for test in re.findall(r"^(.*): test$", listed, re.MULTILINE):
            yield Job(
                "rust",
                f"{os.path.relpath(program['target']['src_path'])} {test}",
                [path, "--exact", test],
                used,
                variables,
                str(package),
                silent_seconds_max=TEST_SECONDS_MAX,
                has_scratch=True,
                itemise=_unless_ignored,
            )


def _unless_ignored(result: Result, log: Path) -> list[Result]:
    is_ignored = result.verdict == "passed" and "test result: ok. 0 passed" in log.read_text(errors="replace")
    return [replace(result, verdict="skipped", note="ignored") if is_ignored else result]
