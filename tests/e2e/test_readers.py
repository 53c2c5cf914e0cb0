"""Nobody reads what was not given to them, and nothing is lost, in random runs of `harness/readers`.

For the long run, RUNS and STEPS set the size. SEED is its first seed, and is otherwise new each time.
"""

import os
import random

import pytest

from harness import ROOT
from harness.readers.run import Kind, Run

STEPS = int(os.environ.get("STEPS", "150"))
GRANTS = ("share", "share and close", "join the group", "open")
SYNCS = ("sync", "sync past a guard")
ENDS = ("unshare", "revoke")


def kinds(rule, operations, *whats):
    return {Kind(rule, operation, what) for operation in operations for what in whats}


def anywhere(*whats):
    return [*whats, *(f"{what} of a closed folder" for what in whats)]


# By the known fault in docs/roadmap.md. A mend removes its lines.
KNOWN = {
    "A device's work lands in the wrong place, or too late": [
        kinds("leak", (*SYNCS, "Nextcloud's sync"), *anywhere("file")),
        kinds("end", SYNCS, *anywhere("left on the device", "deletion replayed")),
    ],
    "Sharing gives more, and ends less, than it says": [
        kinds("leak", GRANTS, *anywhere("version", "trash", "activity", "deleted folder")),
        kinds("leak", ("move", "restore", *SYNCS), *anywhere("version")),
        kinds("end", ENDS, "still read"),
        kinds("failure", ["share and close"], "file"),
        kinds("leak", ["set an ACL"], "file"),
    ],
    "Closed subfolders leak": [
        kinds("leak", ("copy", "move", "restore", "rewind"), "file of a closed folder"),
        kinds("end", (*ENDS, "remove"), "still read of a closed folder"),
    ],
}


def check(cluster, seed, steps):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CLUSTER__PG_COUNT=64)
    cluster.up()
    run = Run(cluster, seed)
    try:
        run.play(steps)
    finally:
        print(run.report())
    known = {kind for groups in KNOWN.values() for group in groups for kind in group}
    assert not set(run.findings) - known, f"with seed {seed}, nothing is violated but by a known fault"


def test_the_forgiven_faults_are_on_the_roadmap():
    roadmap = (ROOT / "docs/roadmap.md").read_text()
    assert not [fault for fault in KNOWN if f"| **{fault}" not in roadmap]


@pytest.mark.slow
@pytest.mark.long
def test_a_short_run_finds_only_known_faults(cluster):
    check(cluster, seed=5, steps=100)


@pytest.mark.acceptance
@pytest.mark.timeout(0)
@pytest.mark.parametrize("number", range(int(os.environ.get("RUNS", "30"))))
def test_fresh_runs_find_only_known_faults(cluster, number):
    check(cluster, int(os.environ.get("SEED") or random.SystemRandom().randrange(10**9)) + number, STEPS)
