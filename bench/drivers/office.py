"""Compares the tunnel through nginx with the direct path, and measures an idle client on each.

Variables, with their defaults: OFFICE_MIB=1024, OFFICE_RUNS=3, OFFICE_EDITS=50, IDLE_PATHS="direct tunnel",
IDLE_SECONDS=600.
"""

import contextlib
import filecmp
import os
import statistics
import time
from collections.abc import Iterator
from pathlib import Path

from harness import Cluster, Program, binary
from harness.devices import Device
from harness.network import traffic
from harness.office import Office, connection
from measuring import install, print_load, private_network, running_seconds, scratch, setting, timed, until

MIB = 1 << 20
# What `doctor` calls each path.
PATHS = {"direct": "QUIC", "tunnel": "tunnel"}
# The connections of the first sync have closed by then.
SETTLING_SECONDS = 40


@contextlib.contextmanager
def new_office() -> Iterator[Office]:
    if not Path("/usr/sbin/nft").exists():
        install("nftables")
    print_load()
    with private_network(), scratch() as sandbox:
        yield Office(Cluster(sandbox))


def enrol(office: Office, name: str) -> Program:
    desktop = office.sandbox.program(binary("cloudsync-desktop"), "--credentials", f"{name}.cred")
    return office.enrol(office.laptop.runs(office.with_names(desktop)))


def choose(office: Office, client: Program, path: str) -> None:
    if path == "tunnel":
        office.allow_only(443)
    else:
        office.block()
    assert PATHS[path] in connection(client)


def transfer(office: Office, client: Program, name: str) -> tuple[float, float]:
    """The MB/s of putting and of getting a new file."""
    source, copy, mib = office.cluster.work / "source", office.cluster.work / "copy", setting("OFFICE_MIB", 1024)
    with source.open("wb") as file:
        file.writelines(os.urandom(MIB) for _ in range(mib))
    os.sync()
    up, down = timed(client, "put", source, name), timed(client, "get", name, copy)
    assert filecmp.cmp(source, copy, shallow=False)
    copy.unlink()
    return mib * MIB / 1e6 / up, mib * MIB / 1e6 / down


def edit(a: Device, b: Device) -> float:
    """The seconds until a saved file is in the other folder."""
    content, began = os.urandom(2000), time.monotonic()
    (a.folder / "note").write_bytes(content)
    until(lambda: (b.folder / "note").read_bytes() == content, 0.002)
    seconds = time.monotonic() - began
    time.sleep(0.2)
    return seconds


def edits(a: Device, b: Device) -> list[float]:
    for device in (a, b):
        device.once()
        device.launch("daemon", "--page", "off")
        device.settle()
    seconds = sorted(edit(a, b) for _ in range(setting("OFFICE_EDITS", 50)))
    for device in (a, b):
        device.quit()
    return seconds


def run() -> None:
    """Large files and edits, on both paths in turn."""
    with new_office() as office:
        a, b = (Device(enrol(office, name), name) for name in "ab")
        rates: dict[str, list[tuple[float, float]]] = {path: [] for path in PATHS}
        for number, path in enumerate([*PATHS] * setting("OFFICE_RUNS", 3)):
            choose(office, a.cloudsync, path)
            rates[path].append(transfer(office, a.cloudsync, f"/large-{number}"))
        for column, verb in enumerate(("put", "get")):
            direct, tunnel = (statistics.median(rate[column] for rate in rates[path]) for path in PATHS)
            print(f"{verb}: direct {direct:.0f} MB/s, tunnel {tunnel:.0f} MB/s ({tunnel / direct:.0%})", flush=True)
        for path in PATHS:
            choose(office, a.cloudsync, path)
            seconds = edits(a, b)
            print(f"edit visible, {path}: median {statistics.median(seconds) * 1000:.0f} ms,", end=" ")
            print(f"worst {seconds[-1] * 1000:.0f} ms", flush=True)


def run_idle() -> None:
    """The packets and the CPU time of a daemon that has nothing to do."""
    seconds = setting("IDLE_SECONDS", 600)
    for path in os.environ.get("IDLE_PATHS", "").split() or PATHS:
        with new_office() as office:
            device = Device(enrol(office, "a"), "a")
            choose(office, device.cloudsync, path)
            device.once()
            daemon = device.launch("daemon", "--page", "off")
            device.settle()
            time.sleep(SETTLING_SECONDS)
            size, used = sum(traffic(office.laptop.link)), running_seconds(daemon)
            time.sleep(seconds)
            size, used = sum(traffic(office.laptop.link)) - size, running_seconds(daemon) - used
            office.ann.put("/box/late", b"news")
            delay = timed(until, (device.folder / "late").exists, 0.002)
            print(f"idle for {seconds} s, {path}: {size / 1000 / (seconds / 60):.1f} kB a minute,", end=" ")
            print(f"{used / seconds:.4%} of a core; then a change arrives in {delay * 1000:.0f} ms", flush=True)
