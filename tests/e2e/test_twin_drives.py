"""Sharing changes nothing for a folder's owner: random operations on two drives, compared after every step (I-DRIVE).

SEED and STEPS repeat or lengthen a run.
"""

import os

import pytest

from harness.twins import Twins

FIRST_SEED = int(os.environ.get("SEED", "1"))


def runs(seed_count, steps, *marks):
    steps = int(os.environ.get("STEPS", steps))
    return [pytest.param(FIRST_SEED + number, steps, marks=marks) for number in range(seed_count)]


@pytest.mark.parametrize(
    ("seed", "steps"),
    [
        *runs(1, 60),
        runs(2, 200, pytest.mark.slow, pytest.mark.long)[1],
        *runs(4, 500, pytest.mark.release, pytest.mark.long),
        *runs(20, 10_000, pytest.mark.acceptance, pytest.mark.timeout(0)),
    ],
)
def test_a_drive_with_shared_folders_behaves_like_one_without(cluster, seed, steps):
    cluster.up()
    twins = Twins(cluster, seed)
    for _ in range(steps):
        twins.step()
    assert any(line.startswith("share") for line in twins.log), "something was shared"
