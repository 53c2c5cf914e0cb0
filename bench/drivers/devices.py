"""Measures what idle devices cost a node, with the load generator `device-load`.

Variables, with their defaults: DEVICES=50000, DEVICE_USERS=100, DEVICE_SETTLING=240 and DEVICE_SECONDS=150.
"""

import math
import os
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, Process, Program, binary
from harness.machines import Machine
from harness.network import Host, traffic
from measuring import memory_bytes, print_load, private_network, running_seconds, scratch, setting, timed, until

# A device takes two ports and four file descriptors, and more if a slow start makes it try TCP too.
GENERATOR_DEVICE_COUNT = 2500
# That of the Internet. A connection's buffer for sending grows with it.
MTU = 1500


def sign_up(cluster: Cluster, count: int) -> dict[str, Program]:
    """Creates accounts and signs them in."""
    logins = [f"user{number}" for number in range(count)]
    with ThreadPoolExecutor(2) as pool:
        return dict(zip(logins, pool.map(cluster.user, logins), strict=True))


class Fleet:
    """Connected devices, in networks of their own. `namespaces` says which one each user follows."""

    def __init__(self, cluster: Cluster, namespaces: dict[str, int], each: int, *options: str) -> None:
        members = [f"{namespace}={cluster.work / login}.cred" for login, namespace in namespaces.items()]
        share = max(1, GENERATOR_DEVICE_COUNT // each)
        load = cluster.sandbox.program(binary("device-load"), "--each", each, *options)
        # Each socket has a buffer of 13 MB that it hardly touches. Memory that is used again would be zeroed whole.
        load = load.with_env(MIMALLOC_DISALLOW_ARENA_ALLOC=1)
        self.generators: list[Process] = []
        self.hosts: list[Host] = []
        for number, start in enumerate(range(0, len(members), share)):
            self.hosts.append(host := Host(cluster.sandbox, f"fleet{number}"))
            host.share_loopback(number, MTU)
            self.generators.append(host.runs(load).spawn(*members[start : start + share]))
            self.wait_for("ready")

    def wait_for(self, line: str) -> None:
        """Waits until every generator has printed it; fails if a device has."""

        def is_over(generator: Process) -> bool:
            return not generator.is_running or line in generator.out.read_text().splitlines()

        until(lambda: all(map(is_over, self.generators)), 0.02)
        for generator in self.generators:
            assert generator.is_running, generator.log.read_text()[-2000:]

    def offline_count(self) -> int:
        """How often a device could not reach the cluster."""
        return sum(generator.log.read_text().count("is offline") for generator in self.generators)

    def traffic(self) -> int:
        """The bytes so far, in both directions."""
        return sum(sum(traffic(host.link)) for host in self.hosts)

    def stop(self) -> None:
        for generator in self.generators:
            generator.stop()


def run() -> None:
    user_count, seconds = setting("DEVICE_USERS", 100), setting("DEVICE_SECONDS", 150)
    each = math.ceil(setting("DEVICES", 50_000) / user_count)
    count = each * user_count
    print_load()
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        # Every device holds the map, which has 300 kB with the default number of placement groups.
        node = Machine(cluster, "node", 6, {"cluster.pg_count": 16, "search.enabled": False, "memory_mib": 8192})
        node.found()
        users = sign_up(cluster, user_count)
        # Hashing the passwords took memory, which a restart gives back.
        node.stop()
        server = node.start()
        cluster.wait_until_healthy()
        empty, started = memory_bytes(server, "RssAnon"), time.monotonic()
        fleet = Fleet(cluster, {login: cluster.accounts[login].home for login in users}, each)
        print(f"{count:,} devices connect in {time.monotonic() - started:.0f} s", flush=True)
        time.sleep(setting("DEVICE_SETTLING", 240))
        used, moved = running_seconds(server), fleet.traffic()
        time.sleep(seconds)
        share, size = (running_seconds(server) - used) / seconds, memory_bytes(server, "RssAnon") - empty
        print(f"the node uses {share:.3f} cores, and {size / 1e6:,.0f} MB more than without them")
        print(f"an idle device: {size / count / 1000:.1f} kB, {share / count * 1e6:.1f} core-µs a second,", end=" ")
        print(f"{(fleet.traffic() - moved) / count / seconds * 60 / 1000:.1f} kB of traffic a minute", flush=True)

        def tell_all() -> None:
            for user in users.values():
                user("put", "-", "/news", stdin=os.urandom(8))
            fleet.wait_for("/news")

        print(f"a change for each user reaches them all in {timed(tell_all):.1f} s", end="; ")
        print(f"devices were offline {fleet.offline_count()} times", flush=True)
