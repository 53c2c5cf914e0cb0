"""Compares one node's latency and memory with some files and with ten times as many, with `file-load`.

MANY_FILES sets the larger number (20,000,000), a multiple of 5,000.
"""

import statistics

from harness import Cluster, binary
from harness.machines import Machine
from measuring import memory_bytes, print_load, scratch, setting, timed


def percentiles(seconds: list[float]) -> str:
    cuts = statistics.quantiles(seconds, n=100)
    return f"{cuts[49] * 1000:.2f} and {cuts[98] * 1000:.2f} ms"


def run() -> None:
    most = setting("MANY_FILES", 20_000_000)
    print_load()
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        node = Machine(cluster, "node", 6, {"search.enabled": False})
        node.found()
        node.stop()
        server = node.start()
        cluster.wait_until_healthy()
        load = sandbox.program(binary("file-load"), cluster.credentials)
        for before, count in ((0, most // 10), (most // 10, most)):
            seconds = timed(load, "fill", before, count)
            print(f"{count:,} files, added at {(count - before) / seconds:,.0f} a second", flush=True)
            times = [float(word) for word in load("time", count).text.split()]
            print(f"  p50 and p99: a commit {percentiles(times[::2])}, a listing {percentiles(times[1::2])}")
            now, peak = (memory_bytes(server, field) >> 20 for field in ("VmRSS", "VmHWM"))
            print(f"  memory: {now:,} MiB, and {peak:,} at most", flush=True)
