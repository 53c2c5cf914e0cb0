"""Partitions, loss and delay."""

import time

from chaos.steps.base import Context, NotNow, step
from chaos.world.network import CLIENTS, Link, Network, between
from chaos.world.node import Node


def network_of(context: Context) -> Network:
    assert context.fleet.site.network, "these steps name it as their need"
    return context.fleet.site.network


def around(context: Context, *nodes: Node) -> set[Link]:
    """The links between these nodes and all others. Half of the time, clients still reach both sides."""
    inside = {node.host for node in nodes}
    spared = context.random.choice([{CLIENTS}, set()])
    return between(inside, set(network_of(context).hosts) - inside - spared)


def impair(context: Context, links: set[Link], delay_ms: int = 0, loss_percent: int = 100) -> None:
    with network_of(context).impaired(links, delay_ms, loss_percent):
        context.hold()


@step("network", is_passing=True)
def isolate(context: Context) -> None:
    """A node is cut off"""
    impair(context, around(context, context.pick()))


@step("network")
def isolate_leader(context: Context) -> None:
    """The leader is cut off from the other nodes, but not from its clients"""
    (leader,) = context.hit(context.fleet.leader())
    impair(context, between([leader.host], network_of(context).hosts[1:]))


@step("network")
def isolate_region(context: Context) -> None:
    """A region is cut off"""
    fleet = context.fleet
    if not fleet.abroad:
        raise NotNow
    region = context.random.choice([fleet.at_home, *([node] for node in fleet.abroad)])
    impair(context, around(context, *context.hit(*region)))


@step("network")
def split(context: Context) -> None:
    """The cluster falls into two halves"""
    nodes = context.fleet.nodes
    impair(context, around(context, *context.hit(*context.random.sample(nodes, max(len(nodes) // 2, 1)))))


@step("network", is_passing=True)
def cut_link(context: Context) -> None:
    """Two nodes reach all others, but not each other"""
    one = context.pick()
    other = context.pick([node for node in context.fleet.nodes if node is not one])
    impair(context, between([one.host], [other.host]))


@step("network", is_passing=True)
def one_way(context: Context) -> None:
    """A node can only send, or only receive"""
    node, end = context.pick(), context.random.randrange(2)
    context.step.note = ("cannot send", "cannot receive")[end]
    impair(context, {link for link in around(context, node) if link[end] == node.host})


@step("network", is_passing=True)
def lose_answers(context: Context) -> None:
    """Requests arrive, but no answer reaches the clients"""
    impair(context, {(node.host, CLIENTS) for node in context.hit(*context.fleet.nodes)})


@step("network")
def flap(context: Context) -> None:
    """A node's link comes and goes"""
    links = around(context, context.pick())
    for _ in range(4):
        with network_of(context).impaired(links):
            time.sleep(context.random.uniform(0.4, 2))
        time.sleep(context.random.uniform(0.3, 1))


@step("network", is_passing=True)
def packet_loss(context: Context) -> None:
    """A node's links lose up to 30% of their packets"""
    percent = context.random.choice([2, 10, 30])
    context.step.note = f"{percent}%"
    impair(context, around(context, context.pick()), loss_percent=percent)


@step("network", is_passing=True)
def delay(context: Context) -> None:
    """A node's links take up to 400 ms longer each way"""
    milliseconds = context.random.choice([20, 120, 400])
    context.step.note = f"{milliseconds} ms"
    impair(context, around(context, context.pick()), milliseconds, 0)
