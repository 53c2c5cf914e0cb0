"""An operator who follows docs/operations, and believes what the commands say."""

import shutil
import signal
from dataclasses import replace

from chaos.steps.base import Context, NotNow, step
from chaos.steps.machines import frozen, killed
from chaos.workloads.background import cold_chunks
from chaos.world.fleet import PATIENCE_SECONDS, Fleet
from chaos.world.node import Node
from chaos.world.segments import protected_chunks
from harness import binary, eventually
from harness.baseline import random_files, reads_back

ZONES = ("zone1", "zone2", "zone3")
# A cluster can have 15 in its lifetime.
REGION_COUNT_MAX = 14
# A run's cost grows with these.
PARTITION_COUNT_MAX, PG_COUNT_MAX = 8, 256


def change_layout(fleet: Fleet, change: str, node: Node) -> None:
    layout = fleet.cluster.admin.with_options("admin", "layout")
    # With one node fewer than shards, some node holds two of them. The operator accepts that.
    force = ["--force"] if len(fleet.at_home) == fleet.shape.shard_count else []

    def is_applied() -> bool:
        shown = fleet.cluster.report("layout", "show")
        states = [disk["state"] for disk in shown["disks"] if disk["node"] == node.id]
        if all(state.startswith("drain") == (change == "drain") for state in states):
            return True
        layout.attempt("stage", change, f"node:{node.id}")
        return bool(layout("apply", fleet.cluster.report("layout", "show")["version"], *force))

    eventually(is_applied, PATIENCE_SECONDS, longest_pause=1)


def drain_one(context: Context) -> Node:
    """The last node of a zone gets a successor first."""
    fleet, node = context.fleet, context.pick(context.expendable())
    if not any(it is not node and it.zone == node.zone and it.is_meta >= node.is_meta for it in fleet.at_home):
        context.hit(fleet.join(node.zone))
    change_layout(fleet, "drain", node)
    fleet.cluster.wait_for(
        "layout show",
        lambda shown: all(disk["state"] == "drained" for disk in shown["disks"] if disk["node"] == node.id),
        PATIENCE_SECONDS,
    )
    return node


def remove(fleet: Fleet, node: Node) -> None:
    fleet.insist(fleet.cluster.admin, "admin", "node", "remove", node.id, "--yes", unless="no node")


def is_crowded(fleet: Fleet) -> bool:
    return len(fleet.at_home) > max(fleet.shape.nodes, 4)


@step(is_procedure=True)
def grow(context: Context) -> None:
    """A node joins; three do if there was only one"""
    fleet = context.fleet
    if is_crowded(fleet):
        raise NotNow
    # Alone in its zone, the founder would never leave a partition, nor come back to one that it once led alone.
    for zone in (*ZONES[1:], ZONES[0]) if len(fleet.at_home) == 1 else [context.random.choice(ZONES)]:
        context.hit(fleet.join(zone))


@step(is_procedure=True)
def drain(context: Context) -> None:
    """A node is drained, and then used again"""
    change_layout(context.fleet, "use", drain_one(context))


@step(is_procedure=True)
def retire(context: Context) -> None:
    """A node is drained, stopped and removed"""
    node = drain_one(context)
    context.fleet.retire(node, signal.SIGTERM)
    remove(context.fleet, node)


@step(is_procedure=True)
def replace_node(context: Context) -> None:
    """A node dies for good, another joins, and the dead one is removed"""
    node = context.pick(context.expendable())
    context.fleet.retire(node, signal.SIGKILL)
    context.hit(context.fleet.join(node.zone, is_meta=node.is_meta))
    remove(context.fleet, node)


@step(is_procedure=True)
def add_region(context: Context) -> None:
    """A region of one node is added"""
    fleet = context.fleet
    has_disks = fleet.shape.disks >= fleet.shape.shard_count
    if len(fleet.abroad) >= 2 or fleet.region_count >= REGION_COUNT_MAX or not has_disks or not context.expendable():
        raise NotNow
    context.hit(fleet.add_region())


def evacuate(context: Context, node: Node) -> None:
    fleet = context.fleet
    fleet.admin("region", "evacuate", node.region, "--yes")
    fleet.cluster.wait_for(
        "region list",
        lambda regions: any(it["name"] == node.region and it["state"] == "evacuated" for it in regions),
        PATIENCE_SECONDS,
    )
    if node in fleet.nodes:
        fleet.retire(node, signal.SIGTERM)
    fleet.insist(fleet.cluster.admin, "admin", "region", "remove", node.region, "--yes", unless="no region")


@step(is_procedure=True)
def evacuate_region(context: Context) -> None:
    """A region is evacuated and removed"""
    evacuate(context, context.pick(context.fleet.abroad))


@step(is_procedure=True)
def lose_region(context: Context) -> None:
    """One of three regions is lost for good, and removed"""
    fleet = context.fleet
    node = context.pick(fleet.abroad if len(fleet.abroad) >= 2 else [])
    fleet.admin("region", "lag")
    fleet.retire(node, signal.SIGKILL)
    evacuate(context, node)


@step(is_procedure=True)
def move_slot(context: Context) -> None:
    """A busy slot moves to the other partition"""
    fleet = context.fleet
    context.step.note = name = context.random.choice([fleet.namespace, "~ann"])
    source = fleet.admin("slot", "show", name)["partition"]
    partitions = fleet.cluster.wait_for_status(bool)["partitions"]
    target = next(it["id"] for it in partitions if it["kind"] == "tree" and it["id"] != source)
    fleet.insist(fleet.cluster.admin, "admin", "slot", "move", name, target, unless="already")


def reshape(context: Context, *options: str | int) -> None:
    fleet = context.fleet
    context.step.note = " ".join(map(str, options))
    fleet.admin("cluster", "grow", *options)
    fleet.cluster.wait_for(
        "cluster grow", lambda shape: not shape["recoding"] and not shape["splitting"], PATIENCE_SECONDS
    )


def double(context: Context, most: int, *keys: str) -> None:
    shape = context.fleet.admin("cluster", "grow")
    if shape[keys[0]] >= most:
        raise NotNow
    reshape(context, *(f"--{key.replace('_', '-')}={2 * shape[key]}" for key in keys))


@step(is_procedure=True)
def split_partitions(context: Context) -> None:
    """The partitions of the trees and of the chunk index double"""
    double(context, PARTITION_COUNT_MAX, "tree_partitions", "index_partitions")


@step(is_procedure=True)
def split_groups(context: Context) -> None:
    """The placement groups double"""
    double(context, PG_COUNT_MAX, "pg_count")


@step(is_procedure=True)
def widen_profile(context: Context) -> None:
    """The profile changes from 2+1 to 4+2, and all chunks are recoded"""
    fleet = context.fleet
    zones = {node.zone for node in fleet.at_home}
    if fleet.shape.profile != "2+1" or fleet.abroad or len(zones) < len(ZONES):
        raise NotNow
    reshape(context, "--profile", "4+2")
    fleet.shape = replace(fleet.shape, profile="4+2")
    chunks = cold_chunks(context.workloads)

    def left_behind() -> set[bytes]:
        return chunks - protected_chunks((disk for node in fleet.nodes for disk in node.disks), 4, 2)

    # A fault beside this step may hide a disk for a while.
    problems = []
    try:
        eventually(lambda: not left_behind(), PATIENCE_SECONDS, longest_pause=2)
    except AssertionError:
        problems = [f"chunk {chunk.hex()} cannot lose two disks" for chunk in sorted(left_behind())]
    fleet.recorder.observe("I-HEAL", "a new profile protects the old chunks too", problems, len(chunks))


@step(is_procedure=True)
def rotate_keys(context: Context) -> None:
    """The encryption keys are rotated"""
    context.fleet.admin("key", "rotate")


@step(is_procedure=True, is_alone=True)
def renew_certificate(context: Context) -> None:
    """A node's certificate is revoked, and it gets a new one"""
    fleet = context.fleet
    node = context.pick(context.expendable() if len(fleet.abroad) != 1 else [])
    with node.stopped():
        fleet.admin("cert", "revoke", f"node/{node.id}")
        token = fleet.admin("token", "create", "--renew", node.id)["token"]
        fleet.insist(node.cloudsync, "renew", "--config", node.config, "--token", token)


@step(is_procedure=True)
def rolling_restart(context: Context) -> None:
    """One node after the other is restarted"""
    fleet = context.fleet
    for node in context.hit(*sorted(fleet.nodes, key=lambda node: node.is_meta)):
        with fleet.outage, node.stopped():
            node.install(fleet.cluster.cloudsync)
        fleet.wait_until_healthy()


@step(is_procedure=True, is_alone=True)
def next_machine(context: Context) -> None:
    """Files are stored while a node is dead or frozen. Once it is back and all is healthy, the next is killed"""
    fleet, admin = context.fleet, context.fleet.cluster.admin
    if not context.expendable() or sum(node.is_meta for node in fleet.at_home) < 3:
        raise NotNow
    first, second = context.hit(*context.random.sample(fleet.at_home, 2))
    name = f"next-machine-{context.random.getrandbits(32)}"
    files, is_frozen = random_files(fleet.work / name, [200_000] * 30), context.random.random() < 0.5
    context.step.note = "frozen" if is_frozen else "killed"
    with frozen(first) if is_frozen else killed(first):
        fleet.cluster.wait_for_status(lambda status: status["nodes_up"] < status["nodes"], PATIENCE_SECONDS)
        fleet.insist(admin, "put", files, f"/{name}", unless="exists")
    eventually(lambda: admin("--timeout", 3, "admin", "cluster", "status"), PATIENCE_SECONDS, longest_pause=0.02)
    with killed(second):
        eventually(lambda: reads_back(admin, f"/{name}", files), PATIENCE_SECONDS)


@step("release", is_procedure=True)
def upgrade(context: Context) -> None:
    """One node after the other is restarted with this build"""
    cluster = context.fleet.cluster
    if cluster.cloudsync.command == (str(binary()),):
        raise NotNow
    cluster.cloudsync = cluster.sandbox.program(binary())
    rolling_restart(context)


@step(is_procedure=True, is_alone=True)
def restore(context: Context) -> None:
    """All metadata is lost after a backup, and restored. Clients stop for it, since later changes would be lost"""
    fleet = context.fleet
    node, backup = context.pick([node for node in fleet.at_home if node.is_meta]), fleet.work / "backups"
    clients = [workload for workload in context.workloads if workload.client_count]
    for workload in clients:
        workload.stop()
    for workload in clients:
        workload.survey()
    fleet.admin("backup", "create", backup)
    for each in fleet.nodes:
        each.stop(signal.SIGKILL)
        shutil.rmtree(each.data / "meta", ignore_errors=True)
    node.cloudsync("admin", "backup", "restore", backup, "--config", node.config)
    for each in sorted(fleet.nodes, key=lambda each: each is not node):
        each.start()
    fleet.wait_until_healthy()
    for workload in clients:
        workload.after_restore()
        workload.start()
