"""Disks that are slow, full, failing or rotting, and directories that are wiped, swapped or rolled back."""

import contextlib
import os
import shutil
import signal
import time
from collections import Counter
from pathlib import Path
from typing import Any

from chaos.steps.base import Context, NotNow, step
from chaos.workloads.background import cold_chunks
from chaos.world.fleet import PATIENCE_SECONDS, Fleet
from chaos.world.node import Node, rewritten
from chaos.world.segments import HEADER_SIZE, Record, ShardKey, shards_on
from harness import eventually
from harness.damage import flip, swap

FLIP_COUNT = 100


def pick_disk(context: Context, nodes: list[Node] | None = None) -> tuple[Node, Path]:
    node = context.pick(nodes)
    disk = context.random.choice(node.disks)
    context.step.note = disk.name
    return node, disk


def listed(fleet: Fleet, disk: Path, state: str | None = None) -> Any:
    """Waits for the disk's entry in `admin disk list`."""

    def matching(disks: Any) -> list[Any]:
        return [entry for entry in disks if entry["path"] == str(disk) and state in (None, entry["state"])]

    return matching(fleet.cluster.wait_for("disk list", matching))[0]


def inject(context: Context, *rules: str) -> None:
    (node, disk), rule = pick_disk(context), context.random.choice(rules)
    context.step.note += f": {rule}"
    with rewritten(node.rules, f"{disk} {rule}\n"):
        context.hold()


def replace_disk(fleet: Fleet, node: Node, disk: Path, number: int) -> None:
    """Puts an empty disk in its place, as docs/operations/disks.md says."""
    with node.stopped():
        shutil.rmtree(disk)
        disk.mkdir()
    fleet.admin("disk", "remove-lost", number, "--yes")
    fleet.admin("disk", "adopt", disk, "--node", node.id)


def replaceable(context: Context) -> list[Node]:
    """The nodes without one of whose disks the profile still fits."""
    nodes, shape = context.expendable(), context.fleet.shape
    return nodes if len(nodes) * shape.disks > shape.shard_count else []


@step(is_passing=True)
def slow_disk(context: Context) -> None:
    """A disk is slow, or hangs"""
    inject(context, "any delay 50", "sync delay 1000", "any hang")


@step(is_passing=True)
def slow_log(context: Context) -> None:
    """A node's Raft log takes up to two seconds to sync"""
    node = context.pick([node for node in context.fleet.nodes if node.is_meta])
    with rewritten(node.rules, f"{node.data}/meta sync delay {context.random.choice([100, 2000])}\n"):
        context.hold()


@step("volumes")
def full_disk(context: Context) -> None:
    """Another program fills the file system with a node's metadata and disks"""
    volume = context.pick().volume
    assert volume, "it is this step's need"
    with volume.filled():
        context.hold()


@step("volumes")
def frozen_disk(context: Context) -> None:
    """Every write of a node hangs in the kernel, also those of RocksDB"""
    volume = context.pick().volume
    assert volume, "it is this step's need"
    with volume.frozen():
        context.hold()


@step("volumes")
def dead_disk(context: Context) -> None:
    """A running node's file system answers only with errors, also to RocksDB, until the machine restarts"""
    node = context.pick()
    assert node.volume, "it is this step's need"
    node.volume.cut_power()
    context.hold()
    with node.stopped(signal.SIGKILL):
        node.volume.recover()


@step()
def read_errors(context: Context) -> None:
    """A disk's reads fail, or return wrong bits"""
    inject(context, "read EIO", "read flip")


@step()
def failing_disk(context: Context) -> None:
    """A disk's writes or syncs fail, and it is replaced"""
    node, disk = pick_disk(context, replaceable(context))
    with rewritten(node.rules, f"{disk}/seg {context.random.choice(['write', 'sync'])} EIO\n"):
        number = listed(context.fleet, disk, "read-only")["id"]
    replace_disk(context.fleet, node, disk, number)


@step()
def wipe_disk(context: Context) -> None:
    """A disk is lost, and replaced"""
    node, disk = pick_disk(context, replaceable(context))
    replace_disk(context.fleet, node, disk, listed(context.fleet, disk)["id"])


@step()
def flip_bits(context: Context) -> None:
    """A bit flips in each of up to 100 shards on a disk, and a scrub must bring them all back"""
    fleet, random = context.fleet, context.random
    node, disk = pick_disk(context, fleet.at_home)
    chunks = cold_chunks(context.workloads)

    def intact() -> set[tuple[ShardKey, Record]]:
        return {pair for each in fleet.at_home for path in each.disks for pair in shards_on(path).items()}

    before = intact()
    # A shard that has just moved is on two disks, and one copy is about to be deleted.
    copies = Counter(key for key, _ in before)
    own = sorted(
        (key, it) for key, it in before if key.chunk in chunks and copies[key] == 1 and disk in it.file.parents
    )
    if not (damaged := dict(random.sample(own, min(len(own), FLIP_COUNT)))):
        raise NotNow
    for record in damaged.values():
        flip(record.file, record.offset + random.randrange(HEADER_SIZE if random.random() < 0.2 else record.size))
    context.step.note += f": {len(damaged)} bits"
    fleet.admin("disk", "scrub", "start", listed(fleet, disk)["id"])

    def missing() -> set[ShardKey]:
        return damaged.keys() - {key for key, _ in intact()}

    with contextlib.suppress(AssertionError):
        eventually(lambda: not missing(), PATIENCE_SECONDS, longest_pause=2)
    problems = [f"{node.name} has not rebuilt the shard at {damaged[key]}" for key in missing()]
    fleet.recorder.observe("I-DISK", "every flipped bit is detected and repaired", problems, len(damaged))
    assert not problems, "further faults would exceed the redundancy"


def pick_voter(context: Context) -> Node:
    return context.pick([node for node in context.expendable() if node.is_meta])


@step()
def flip_metadata(context: Context) -> None:
    """A bit flips in a node's Raft log, or in a table of its metadata"""
    node = pick_voter(context)
    with node.stopped():
        store = max(node.data.glob("meta/*/log/STORE"), key=os.path.getmtime).parents[1]
        files = sorted(file for file in store.rglob("*") if file.suffix in (".raftlog", ".sst") and file.stat().st_size)
        file = context.random.choice(files)
        flip(file, context.random.randrange(max(len(file.read_bytes().rstrip(b"\0")), 1)))
        context.step.note = file.name
    # It reads every row, so that no damage is left to meet the next fault.
    context.fleet.admin("meta", "compare")


@step()
def wipe_metadata(context: Context) -> None:
    """A node loses its metadata"""
    node = pick_voter(context)
    with node.stopped(signal.SIGKILL):
        shutil.rmtree(node.data / "meta")


@step()
def swap_disks(context: Context) -> None:
    """Two disks of a node change places"""
    node = context.pick([node for node in context.fleet.nodes if len(node.disks) > 1])
    with node.stopped():
        swap(*context.random.sample(node.disks, 2))


@step()
def misplace_disks(context: Context) -> None:
    """Two nodes run with each other's disk for a while"""
    one, disk = pick_disk(context)
    other, second = pick_disk(context, [node for node in context.fleet.nodes if node is not one])

    def exchange() -> None:
        with one.stopped(), other.stopped():
            aside = disk.rename(one.root / "aside")
            shutil.move(second, disk)
            shutil.move(aside, second)
            context.fleet.site.sandbox.run("sync", "--file-system", disk, second)

    exchange()
    time.sleep(2 + context.duration())
    exchange()


def roll_back(context: Context, node: Node, directory: Path) -> None:
    run, copy = context.fleet.site.sandbox.run, node.root / "snapshot"
    with node.stopped(signal.SIGKILL):
        run("cp", "--archive", directory, copy)
    context.fleet.wait_until_healthy()
    context.hold()
    with node.stopped(signal.SIGKILL):
        shutil.rmtree(directory)
        run("sync", "--file-system", copy.rename(directory))


@step()
def roll_back_data(context: Context) -> None:
    """A node's data directory is replaced by an earlier snapshot"""
    node = pick_voter(context)
    roll_back(context, node, node.data)


@step()
def roll_back_disk(context: Context) -> None:
    """A disk is replaced by an earlier snapshot"""
    roll_back(context, *pick_disk(context))
