"""Network namespaces and free ports."""

import contextlib
import ctypes
import itertools
import os
import random
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

from harness.programs import Program, Sandbox
from harness.waiting import eventually

CLONE_NEWNET = 0x40000000
# Below the range from which the kernel assigns ports to other sockets.
PORTS = range(10_000, 32_000, 3)
# Each is offered once a round, because a port looks free until its server has started.
port_order = itertools.cycle(random.SystemRandom().sample(PORTS, len(PORTS)))

libc = ctypes.CDLL(None, use_errno=True)
CURRENT_NAMESPACE = Path("/proc/thread-self/ns/net")
# This module is imported before any namespace is entered.
first_namespace = os.open(CURRENT_NAMESPACE, os.O_RDONLY)


def enter_new_namespace() -> bool:
    """Gives this thread and all that it starts a network with only loopback. False if that is not allowed."""
    if libc.unshare(CLONE_NEWNET) != 0:
        return False
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    return True


def _return_to(namespace: int) -> None:
    if libc.setns(namespace, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot return to an earlier network")


def enter_namespace(path: Path) -> None:
    """Moves this thread and all that it starts to an existing network."""
    with path.open() as namespace:
        _return_to(namespace.fileno())


@contextlib.contextmanager
def new_namespace() -> Iterator[bool]:
    """Like `enter_new_namespace`, but returns to the previous network afterwards."""
    with CURRENT_NAMESPACE.open() as previous:
        is_entered = enter_new_namespace()
        try:
            yield is_entered
        finally:
            if is_entered:
                _return_to(previous.fileno())


@contextlib.contextmanager
def machine_network() -> Iterator[None]:
    """The network in which the tests were started, for installing packages. Start no servers in it."""
    with CURRENT_NAMESPACE.open() as previous:
        _return_to(first_namespace)
        try:
            yield
        finally:
            _return_to(previous.fileno())


def free_port() -> int:
    """A loopback port that is free for TCP and UDP. So are the next two, which a node also uses."""
    while True:
        port = next(port_order)
        with contextlib.suppress(OSError), contextlib.ExitStack() as held:
            for offset in range(3):
                for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                    held.enter_context(socket.socket(type=kind)).bind(("127.0.0.1", port + offset))
            return port


class Host:
    """Another computer: a network namespace that is linked to ours, which must be private because it is changed."""

    def __init__(self, sandbox: Sandbox, name: str) -> None:
        self.sandbox = sandbox
        # Our end of the link.
        self.link = f"to-{name}"
        self._ip = sandbox.program("ip")
        self._pid = sandbox.program("unshare", "--net", "sleep", "infinity").spawn().pid
        eventually(lambda: Path(f"/proc/{self._pid}/ns/net").readlink() != CURRENT_NAMESPACE.readlink())

    def runs(self, program: Program) -> Program:
        """The same program on this host."""
        return program.under("nsenter", "--net", "--target", self._pid)

    def join_bridge(self, bridge: str, address: str, gateway: str) -> None:
        """Connects the host to a /24 network."""
        self._connect(address, mtu=1500)
        self._ip("link", "set", self.link, "master", bridge)
        self.runs(self._ip)("link", "set", "lo", "up")
        self.runs(self._ip)("route", "add", "default", "via", gateway)

    def share_loopback(self, number: int, mtu: int = 65535) -> None:
        """Lets the host reach our loopback addresses, with loopback's MTU by default. Each needs its own number."""
        network = f"10.77.{number}"
        self._connect(f"{network}.2", mtu)
        self._route_loopback(network)

    def share_loopback_over(self, far_end: str, number: int) -> None:
        """Like `share_loopback`, over existing devices: `self.link`, and this one, which moves to the host."""
        self._ip("link", "set", far_end, "name", "uplink", "netns", self._pid)
        self._bring_up(f"10.77.{number}.2")
        self._route_loopback(f"10.77.{number}")

    def _route_loopback(self, network: str) -> None:
        self._ip("address", "add", f"{network}.1/24", "dev", self.link)
        route_localnet = self.sandbox.program("tee", "/proc/sys/net/ipv4/conf/all/route_localnet")
        route_localnet(stdin="1")
        self.runs(route_localnet)(stdin="1")
        self.runs(self._ip)("route", "add", "127.0.0.0/8", "via", f"{network}.1")

    def cut(self) -> None:
        self._ip("link", "set", self.link, "down")

    def reconnect(self) -> None:
        self._ip("link", "set", self.link, "up")

    def _connect(self, address: str, mtu: int) -> None:
        far_end = ("name", "uplink", "mtu", mtu, "netns", self._pid)
        self._ip("link", "add", self.link, "mtu", mtu, "type", "veth", "peer", *far_end)
        self._bring_up(address)

    def _bring_up(self, address: str) -> None:
        self.reconnect()
        self.runs(self._ip)("address", "add", f"{address}/24", "dev", "uplink")
        self.runs(self._ip)("link", "set", "uplink", "up")


def traffic(interface: str) -> tuple[int, int]:
    """The bytes that one of our interfaces has received and sent."""
    lines = Path("/proc/thread-self/net/dev").read_text().splitlines()
    fields = next(line.split(":")[1].split() for line in lines if line.strip().startswith(f"{interface}:"))
    return int(fields[0]), int(fields[8])
