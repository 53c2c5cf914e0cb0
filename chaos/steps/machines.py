"""Kills, pauses, power cuts and wrong clocks."""

import contextlib
import signal
import time
from collections.abc import Iterator

from chaos.steps.base import Context, NotNow, step
from chaos.world.node import Node, rewritten


def kill(context: Context, nodes: list[Node], cuts_power: bool = False) -> None:
    network = context.fleet.site.network if cuts_power else None
    volumes = [node.volume for node in nodes if node.volume and cuts_power]
    # They all halt at once.
    for node in nodes:
        node.send(signal.SIGSTOP)
    for volume in volumes:
        volume.cut_power()
    for node in nodes:
        # A machine without power closes no connections.
        if network:
            network.plug(node.host, False)
        node.stop(signal.SIGKILL)
    context.hold()
    for volume in volumes:
        volume.recover()
    for node in nodes:
        if network:
            network.plug(node.host, True)
        node.start()


@contextlib.contextmanager
def killed(node: Node) -> Iterator[None]:
    node.stop(signal.SIGKILL)
    yield
    node.start()


@contextlib.contextmanager
def frozen(node: Node) -> Iterator[None]:
    node.send(signal.SIGSTOP)
    yield
    node.send(signal.SIGCONT)


def freeze(context: Context, node: Node) -> None:
    with frozen(node):
        context.hold()


@step(is_passing=True)
def kill_one(context: Context) -> None:
    """SIGKILL to a node"""
    kill(context, [context.pick()])


@step()
def kill_two(context: Context) -> None:
    """SIGKILL to two nodes at once"""
    first = context.pick()
    kill(context, [first, context.pick([node for node in context.fleet.nodes if node is not first])])


@step()
def kill_leader(context: Context) -> None:
    """SIGKILL to the leader that the native clients write to"""
    kill(context, context.hit(context.fleet.leader()))


@step()
def kill_storage(context: Context) -> None:
    """SIGKILL to a node that has no metadata"""
    kill(context, [context.pick([node for node in context.fleet.nodes if not node.is_meta])])


@step()
def kill_all(context: Context) -> None:
    """SIGKILL to all nodes"""
    kill(context, context.hit(*context.fleet.nodes))


@step(is_passing=True)
def pause(context: Context) -> None:
    """A node freezes"""
    freeze(context, context.pick())


@step()
def pause_leader(context: Context) -> None:
    """The leader freezes, and wakes up with its lease"""
    freeze(context, *context.hit(context.fleet.leader()))


@step("volumes", is_passing=True)
def power_node(context: Context) -> None:
    """A node loses power, and with it all that it has not synced"""
    kill(context, [context.pick()], cuts_power=True)


@step("volumes")
def power_twice(context: Context) -> None:
    """A node loses power again while it starts"""
    node = context.pick()
    kill(context, [node], cuts_power=True)
    time.sleep(context.random.uniform(0, 0.8))
    kill(context, context.hit(node), cuts_power=True)


@step("volumes")
def power_zone(context: Context) -> None:
    """A zone loses power"""
    zone = context.random.choice(context.fleet.at_home).zone
    kill(context, context.hit(*(node for node in context.fleet.at_home if node.zone == zone)), cuts_power=True)


@step("volumes")
def power_region(context: Context) -> None:
    """The leader's region loses power"""
    fleet = context.fleet
    if not fleet.abroad:
        raise NotNow
    leader = fleet.leader()
    kill(context, context.hit(*(fleet.at_home if leader in fleet.at_home else [leader])), cuts_power=True)


@step("volumes")
def power_all(context: Context) -> None:
    """Everything loses power"""
    kill(context, context.hit(*context.fleet.nodes), cuts_power=True)


@step("volumes")
def power_in_sync(context: Context) -> None:
    """Everything loses power while syncs are slow, which exposes whatever is acknowledged too early"""
    with contextlib.ExitStack() as slowed:
        for node in context.fleet.nodes:
            slowed.enter_context(rewritten(node.rules, f"{node.root} sync delay 400\n"))
        time.sleep(context.random.uniform(1, 2))
        power_all(context)


@step("clocks", is_passing=True)
def clock_jump(context: Context) -> None:
    """A node's clock jumps by up to an hour, and back"""
    offset = f"{context.random.choice([-1, 1]) * context.random.choice([2, 90, 3600]):+}"
    context.step.note = f"{offset} s"
    with rewritten(context.pick().clock, offset):
        # The node reads its offset once a second.
        time.sleep(2 + context.duration())
