"""Kills the leader of three etcd members twenty times, on the network and disks that `recovery` uses."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import statistics
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

from chaos.history import FAILURES
from chaos.report.summary import longest_gap
from chaos.world.network import Network
from chaos.world.site import Site
from harness import Process, eventually

HOSTS = (1, 2, 3)


def call(host: int, path: str, **body: str) -> Any:
    # A write that was forwarded to a dead leader is never answered, so a short timeout favours etcd.
    with contextlib.closing(http.client.HTTPConnection(Network.address(host), 2379, timeout=0.25)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        response = connection.getresponse()
        assert response.status == 200
        return json.load(response)


def start(site: Site, network: Network, host: int) -> Process:
    url = f"http://{network.address(host)}"
    members = ",".join(f"{each}=http://{network.address(each)}:2380" for each in HOSTS)
    options = [f"--name={host}", f"--data-dir={host}/data", f"--initial-cluster={members}"]
    options += [f"--{kind}-client-urls={url}:2379" for kind in ("listen", "advertise")]
    options += [f"--{kind}-peer-urls={url}:2380" for kind in ("listen", "initial-advertise")]
    return site.spawn(f"etcd{host}", network.on(host, site.sandbox.program("etcd", *options)))


def write(host: int, acknowledged: list[float]) -> None:
    while True:
        with contextlib.suppress(*FAILURES):
            call(host, "kv/put", key="a2V5", value="dmFsdWU=")
            acknowledged.append(time.monotonic())
        time.sleep(0.07)


def leader() -> int | None:
    statuses = {host: call(host, "maintenance/status") for host in HOSTS}
    return next((host for host, it in statuses.items() if it.get("leader") == it["header"]["member_id"]), None)


def measure(site: Site, network: Network) -> list[float]:
    acknowledged, gaps, members = list[float](), [], {}
    for host in HOSTS:
        site.new_volume(site.sandbox.directory / str(host))
        members[host] = start(site, network, host)
    for host in HOSTS * 2:
        threading.Thread(target=write, args=[host, acknowledged], daemon=True).start()
    for _ in range(20):
        time.sleep(3)
        host, killed = eventually(leader), time.monotonic()
        members[host].stop(signal.SIGKILL)
        time.sleep(4)
        members[host] = start(site, network, host)
        eventually(lambda: acknowledged[-1] > time.monotonic() - 0.1)
        gaps.append(longest_gap(sorted(acknowledged), killed, time.monotonic()))
    return gaps


def main() -> None:
    if not shutil.which("etcd"):
        sys.exit("chaos: etcd is missing: install the package etcd-server")
    with tempfile.TemporaryDirectory() as directory:
        site = Site(Path(directory), len(HOSTS) + 1)
        if not site.network:
            sys.exit(f"chaos: this comparison {site.lacks['network']}")
        gaps = measure(site, site.network)
    version = site.sandbox.run("etcd", "--version").text.splitlines()[0]
    print(f"{version}: no write for {statistics.median(gaps):.2f} s (median), {max(gaps):.2f} s (worst)", flush=True)
    os._exit(0)


if __name__ == "__main__":
    main()
