"""Small chunks are erasure coded once they are cold, through kills, and a backup from before that still restores."""

import re
import shutil
import signal

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.machines import Machine
from test_reshape import overhead
from test_space import run_cycle

pytestmark = pytest.mark.slow

SIZES = range(9000, 129_000, 400)
# All cycles are started explicitly.
SETTINGS = {"cluster.pg_count": 16, "gc.period": 31_536_000, "gc.stripe_after": 2, "search.enabled": False}


def deleted_shards(machines):
    logs = "".join(machine.log for machine in machines)
    return sum(map(int, re.findall(r"deleted orphaned shards.*parts\W+(\d+)", logs)))


def test_cold_small_files_take_half_the_space_and_survive_a_restore(cluster, work):
    machines = [Machine(cluster, f"node{number}", 6, SETTINGS) for number in (1, 2, 3)]
    machines[0].found()
    for other in machines[1:]:
        other.join()
        other.start()
    cluster.wait_until_healed()
    admin, tree = cluster.admin, random_files(work / "tree", SIZES)
    admin("put", tree, "/tree")
    admin("admin", "backup", "create", "backups")
    assert admin("admin", "key", "rotate"), "the backup lacks the newest key"
    for machine in machines:
        machine.stop()
        machine.start()
        cluster.wait_until_healed()
    run_cycle(admin)
    assert overhead(cluster) > 3, "new chunks are three copies"

    for victim in machines[1:]:
        run_cycle(admin)
        victim.stop(signal.SIGKILL)
        assert reads_back(admin, "/tree", tree), "every file is readable while it is recoded"
        victim.start()
        cluster.wait_until_healed()
    assert eventually(lambda: run_cycle(admin) and overhead(cluster) < 1.503), "all of them become stripes"
    assert eventually(lambda: run_cycle(admin) and deleted_shards(machines) >= 3 * len(SIZES)), "the copies go"
    machines[2].stop(signal.SIGKILL)
    assert reads_back(admin, "/tree", tree), "the stripes survive the loss of a machine"

    for machine in machines:
        machine.stop(signal.SIGKILL)
        shutil.rmtree(machine.data / "meta")
    admin("admin", "backup", "restore", "backups", "--config", machines[0].config)
    for machine in machines:
        machine.start()
    cluster.wait_until_healed(300)
    assert "nothing is lost" in admin("admin", "lost", "list"), "the backup names only copies that are gone"
    machines[1].stop(signal.SIGKILL)
    assert reads_back(admin, "/tree", tree)
