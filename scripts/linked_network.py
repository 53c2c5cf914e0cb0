"""Network namespaces that reach their parent's loopback addresses through a link, which can be cut and metered.

The parent must be a private namespace itself, because its routing is changed. The link has the MTU of loopback.
"""

from __future__ import annotations

import subprocess


def linked_namespace(link: str, number: int) -> subprocess.Popen[bytes]:
    """Creates a namespace behind the interface `link`. It lasts as long as the returned process."""
    command = ["unshare", "--net", "sh", "-c", "echo; exec cat"]
    holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert holder.stdout and holder.stdout.readline()
    allow, net = "echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet", f"10.77.{number}"
    parent_setup = f"""ip link add {link} mtu 65535 type veth peer name uplink mtu 65535 netns {holder.pid}
        ip address add {net}.1/24 dev {link}; ip link set {link} up; {allow}"""
    child_setup = f"""ip address add {net}.2/24 dev uplink; ip link set uplink up; {allow}
        ip route add 127.0.0.0/8 via {net}.1"""
    subprocess.run(["sh", "-ec", parent_setup], check=True)
    subprocess.run([*entering(holder), "sh", "-ec", child_setup], check=True)
    return holder


def entering(holder: subprocess.Popen[bytes]) -> list[str]:
    """The prefix that runs a command in the namespace."""
    return ["nsenter", "--net", "--target", str(holder.pid)]
