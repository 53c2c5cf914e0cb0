"""Measures what idle devices cost a node, with the load generator `device-load`.

Variables, with their defaults: DEVICES='150 1500 15000' and DEVICE_SECONDS=100; for the part `crowd`, DEVICES=3000.
"""

import math
import os
import statistics
import subprocess
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from harness import ROOT, Cluster, Process, Program, binary
from harness.machines import Machine
from harness.network import Host
from measuring import memory_bytes, print_load, private_network, running_seconds, scratch, setting, timed, until

# A device takes two ports and four file descriptors, and more if a slow start makes it try TCP too.
GENERATOR_DEVICE_COUNT = 2500
# That of the Internet. A connection's buffer for sending grows with it.
MTU = 1500
USER_COUNT = 30
# Long enough for the allocator to return what connecting took.
SETTLING_SECONDS = 30


def sign_up(cluster: Cluster, count: int) -> dict[str, Program]:
    """Creates accounts and signs them in."""
    logins = [f"user{number}" for number in range(count)]
    with ThreadPoolExecutor(2) as pool:
        return dict(zip(logins, pool.map(cluster.user, logins), strict=True))


class Fleet:
    """Connected devices, in networks of their own. `namespaces` says which each user follows, separated by commas."""

    def __init__(
        self, cluster: Cluster, namespaces: Mapping[str, int | str], each: int, *options: str, first_host: int = 0
    ) -> None:
        members = [f"{namespace}={cluster.work / login}.cred" for login, namespace in namespaces.items()]
        share = max(1, GENERATOR_DEVICE_COUNT // each)
        load = cluster.sandbox.program(binary("device-load"), "--each", each, *options)
        # Each socket has a buffer of 13 MB that it hardly touches. Memory that is used again would be zeroed whole.
        load = load.with_env(MIMALLOC_DISALLOW_ARENA_ALLOC=1)
        self.device_count = len(members) * each
        self.generators: list[Process] = []
        self.hosts: list[Host] = []
        for number, start in enumerate(range(0, len(members), share), first_host):
            self.hosts.append(host := Host(cluster.sandbox, f"fleet{number}"))
            host.share_loopback(number, MTU)
            self.generators.append(host.runs(load).spawn(*members[start : start + share]))
            self.wait_for("ready")

    def wait_for(self, line: str) -> None:
        """Waits until every generator has printed it; fails if a device has."""

        def is_over(generator: Process) -> bool:
            return not generator.is_running or line in generator.out.read_text().splitlines()

        # A single device is quicker than the period that spares the processor with thousands.
        until(lambda: all(map(is_over, self.generators)), 0.002 if self.device_count == 1 else 0.02)
        for generator in self.generators:
            assert generator.is_running, generator.log.read_text()[-2000:]

    def offline_count(self) -> int:
        """How often a device could not reach the cluster."""
        return sum(generator.log.read_text().count("is offline") for generator in self.generators)

    def stop(self) -> None:
        for generator in self.generators:
            generator.stop()


@contextmanager
def shared_folders(count: int) -> Iterator[tuple[Cluster, Process, Program, dict[str, str]]]:
    """A node, its process, an owner, and the users with whom the owner shares /0, /1, …."""
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        # Every device holds the map, which has 300 kB with the default number of placement groups.
        node = Machine(cluster, "node", 6, {"cluster.pg_count": 16, "search.enabled": False, "memory_mib": 8192})
        node.found()
        owner, users, namespaces = cluster.user("owner"), sign_up(cluster, USER_COUNT), []
        for number in range(count):
            owner("mkdir", f"/{number}")
            namespaces.append(str(owner.json("share", f"/{number}", *users)["namespace"]))
        # Hashing the passwords took memory, which a restart gives back.
        node.stop()
        server = node.start()
        cluster.wait_until_healthy()
        yield cluster, server, owner, dict.fromkeys(users, ",".join(namespaces))


def kernel_bytes() -> int:
    """Of the whole machine, so it counts the devices' ends of the connections too."""
    return int(Path("/proc/meminfo").read_text().split("Slab:")[1].split()[0]) * 1024


def idle_usage(server: Process) -> tuple[int, int, float]:
    """Bytes of the node and of the kernel, and the node's cores."""
    time.sleep(SETTLING_SECONDS)
    used, seconds = running_seconds(server), setting("DEVICE_SECONDS", 100)
    time.sleep(seconds)
    return memory_bytes(server, "RssAnon"), kernel_bytes(), (running_seconds(server) - used) / seconds


def spread_seconds(owner: Program, fleet: Fleet, name: str, size: int) -> float:
    """From the start of an upload until all devices have its news."""

    def spread() -> None:
        owner("put", "-", f"/0/{name}", stdin=os.urandom(size))
        fleet.wait_for(f"/{name}")

    return timed(spread)


def run() -> None:
    print_load()
    with shared_folders(3) as (cluster, server, _, members):
        fleets, count, empty = list[Fleet](), 0, idle_usage(server)
        print(f"without devices: {empty[0] / 1e6:,.0f} MB, {empty[2]:.4f} cores", flush=True)
        for wanted in map(int, os.environ.get("DEVICES", "150 1500 15000").split()):
            each, started = math.ceil((wanted - count) / USER_COUNT), time.monotonic()
            fleets.append(Fleet(cluster, members, each, "--light", first_host=sum(len(it.hosts) for it in fleets)))
            count += each * USER_COUNT
            print(f"{count:,} devices after {time.monotonic() - started:.0f} s", end="; ", flush=True)
            own, kernel, cores = ((now - before) / count for now, before in zip(idle_usage(server), empty, strict=True))
            print(f"each: {own / 1000:.1f} kB in the node, {kernel / 1000:.1f} in the kernel for both ends,", end=" ")
            print(f"{cores * 1e6:.1f} core-µs a second; offline {sum(it.offline_count() for it in fleets)} times")


def run_crowd() -> None:
    """How fast one device hears of an edit, and how fast thousands have a file of 1 MB."""
    print_load()
    each = math.ceil(setting("DEVICES", 3000) / USER_COUNT)
    with shared_folders(1) as (cluster, server, owner, members):
        one = Fleet(cluster, dict([next(iter(members.items()))]), 1, "--download")
        edit = statistics.median(spread_seconds(owner, one, f"edit{number}", 8) for number in range(21))
        one.stop()
        print(f"an edit is on another device after {edit * 1000:.0f} ms (median)", flush=True)
        fleet = Fleet(cluster, members, each, "--download", first_host=1)
        time.sleep(SETTLING_SECONDS)
        processes = [server, *fleet.generators]
        before = list(map(running_seconds, processes))
        seconds = spread_seconds(owner, fleet, "news", 1_000_000)
        node, *devices = (running_seconds(it) - used for it, used in zip(processes, before, strict=True))
        busy = (node + sum(devices)) / seconds / len(os.sched_getaffinity(0))
        print(f"1 MB reaches {each * USER_COUNT:,} devices in {seconds:.1f} s;", end=" ")
        print(f"the node computes {node:.1f} and the devices {sum(devices):.1f}, {busy:.0%} of all cores", end="; ")
        print(f"offline {fleet.offline_count()} times", flush=True)


def run_overload() -> None:
    subprocess.run([binary("chaos"), "overload"], cwd=ROOT, check=True)
