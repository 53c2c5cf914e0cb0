"""Moves a slot between the partitions of four processes while it is read, written, watched and backed up.

FILES sets the number of files in it; `--durations` then shows what moves take.
"""

import os
import shutil
import signal

import pytest

from harness import eventually
from harness.baseline import Baseline, reads_back
from harness.network import free_port
from harness.repeating import Repeating
from harness.trees import write
from harness.web_api import Browser, expect, sign_in

pytestmark = pytest.mark.slow

FILES = int(os.environ.get("FILES", "2000"))


@pytest.fixture
def baseline(cluster, work):
    cluster.up_nodes("--nodes", 4, "--zones", 4, "--profile", "1+1")
    assert cluster.wait_for_voters(), "every partition has its voters"
    for number in range(FILES):
        write(work / f"tree/{number}", f"file {number}\n")
    assert cluster.admin("put", "tree", "/tree"), f"{FILES} small files are stored"
    return Baseline(cluster)


@pytest.fixture
def slot(cluster, baseline):
    return cluster.admin.with_options("admin", "slot")


def next_partition(slot):
    return slot.json("show", "home")["partition"] % 4 + 1


def move_on(slot):
    target = next_partition(slot)
    return slot.attempt("move", "home", target) and slot.json("show", "home")["partition"] == target


def test_a_slot_moves_while_it_is_used_and_without_its_coordinator(cluster, baseline, slot, sandbox):
    admin, nodes, file = cluster.admin, cluster.nodes, baseline.files / "9"

    def write_and_read(number):
        admin("put", file, f"/live-{number}")
        assert admin("cat", f"/live-{number}").stdout == file.read_bytes()

    live = Repeating(sandbox, write_and_read)
    for number in (1, 2, 3, 4):
        assert move_on(slot), f"move {number}"
    assert live.stop(), "no request failed"
    assert {item["slots"] for item in slot.json("list")["partitions"]} == {4096}, "the slot is back in its range"

    web = f"127.0.0.1:{free_port()}"
    with baseline.load("coordinator"):
        coordinator = cluster.wait_for_voters()["partitions"][0]["leader"]
        mover = slot.spawn("move", "home", next_partition(slot))
        eventually(lambda: slot.json("list")["move"] or not mover.is_running)
        nodes.send(coordinator, signal.SIGKILL)
        mover.wait()
        assert eventually(lambda: slot.json("list")["move"] is None), "the move finishes without its coordinator"
        nodes.dev.with_env(CLOUDSYNC_WEB__LISTEN=web)("restart", coordinator)
        assert cluster.wait_for_voters(), "the node returns"

    browser = sign_in(Browser(f"http://{web}"), "ann", cluster.create_account("ann").password)
    updates = browser.live()
    updates.send({"watch": [{"id": "a"}]})
    for partition in (1, 2, 3, 4):
        slot("move", "~ann", partition)
        expect(browser.put(f"/{partition}", b"new"), 200)
        while (message := updates.receive()).get("seq", 0) < partition:
            assert message.keys() <= {"id", "seq"}, "live updates follow its home"


def test_a_backup_that_was_taken_during_moves_is_restored(cluster, slot, sandbox, work):
    admin, nodes = cluster.admin, cluster.nodes
    mover = Repeating(sandbox, lambda _: move_on(slot))
    assert eventually(lambda: slot.json("list")["move"]), "the slot keeps moving"
    assert admin("admin", "backup", "create", "backups"), "a backup is made meanwhile"
    mover.stop()
    nodes.stop(1, 2, 3, 4)
    for node in (1, 2, 3, 4):
        shutil.rmtree(nodes.data(node) / "meta")
    assert admin("admin", "backup", "restore", "backups", "--config", nodes.config(1)), "the backup is restored"
    nodes.start(1)
    nodes.start(2, 3, 4)
    assert cluster.wait_until_healed(300), "the cluster returns"
    assert eventually(lambda: slot.json("list")["move"] is None), "no move is left unfinished"
    assert reads_back(admin, "/tree", work / "tree"), "every small file is there"
    assert admin("admin", "meta", "compare"), "replicas agree"


def test_slot_commands_check_their_arguments(cluster):
    cluster.up()
    slot = cluster.admin.with_options("admin", "slot")
    assert "no tree partition 0" in slot.refusal("move", "home", 0), "only tree partitions take slots"
    assert slot.attempt("show", "slot:16384").code == 2, "slot numbers are checked"
    assert "no region" in cluster.admin.refusal("admin", "region", "move", "home", "europe"), "a region must exist"
    assert "no slot is moving" in slot("cancel"), "cancelling nothing is harmless"
    assert "the balancer is off" in slot("balance", "off"), "the balancer can be turned off"
