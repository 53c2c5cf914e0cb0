"""Offers one node three and ten times what it can do, half of it from clients that ignore every delay."""

import argparse
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from harness import Cluster, Process, Sandbox, binary
from harness.machines import Machine

LOUD_COUNT = 20
# The node runs, and is then stopped. Sending ten times its capacity takes more processor time than serving it once.
RUN_SECONDS, STOP_SECONDS = 0.005, 0.015
USEFUL_SHARE_MIN = 0.7
# Latency is normal up to twice what it was, and this much.
LATENCY_SLACK_SECONDS = 0.01


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="chaos overload", description=__doc__)
    parser.add_argument("--factors", default="3,10", help="multiples of the node's capacity (default: 3,10)")
    parser.add_argument("--seconds", type=int, default=20, help="how long each lasts (default: 20)")
    parser.add_argument("--entries", type=int, default=1000, help="of the folder that is listed (default: 1000)")
    return parser.parse_args()


@contextmanager
def slowed(server: Process) -> Iterator[None]:
    is_over = threading.Event()

    def throttle() -> None:
        while not is_over.wait(RUN_SECONDS):
            os.kill(server.pid, signal.SIGSTOP)
            time.sleep(STOP_SECONDS)
            os.kill(server.pid, signal.SIGCONT)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def measure(options: argparse.Namespace) -> Any:
    """The node has a quarter of one core, and the load the others."""
    cores = sorted(os.sched_getaffinity(0))
    with tempfile.TemporaryDirectory() as directory, closing(Sandbox(Path(directory))) as sandbox:
        cluster = Cluster(sandbox)
        node = Machine(cluster, "node", 6, {"cluster.pg_count": 16, "search.enabled": False})
        node.cloudsync = sandbox.program("taskset", "--cpu-list", cores[0], binary())
        node.found()
        node.stop()
        server = node.start()
        cluster.wait_until_healthy()
        logins = [f"loud{number}" for number in range(LOUD_COUNT)]
        quiet, *_ = [cluster.user(login) for login in ["quiet", *logins]]
        flood = sandbox.program("taskset", "--cpu-list", ",".join(map(str, cores[1:] or cores)), binary("chaos"))
        sizes = [f"--{name}={getattr(options, name)}" for name in ("factors", "seconds", "entries")]
        loud = [f"{cluster.work / login}.cred" for login in logins]
        load = flood.spawn("flood", "--quiet", cluster.work / "quiet.cred", *sizes, *loud)
        statuses = []
        load.wait_for("measuring")
        with slowed(server):
            while load.is_running:
                time.sleep(3)
                statuses.append(cluster.admin.attempt("admin", "cluster", "status"))
        assert "capacity" in load.out.read_text(), load.output[-2000:]
        found = json.loads(load.out.read_text().splitlines()[-1])
        stored = {line.rstrip("/") for line in quiet("ls", "/").text.split()}
        return found | {
            "lost": [name for name in found["acknowledged"] if name not in stored],
            "unanswered": sum("state" not in status.text for status in statuses),
            "named": [line for status in statuses for line in status.text.splitlines() if "slowing down" in line],
        }


def verdicts(found: Any) -> Iterator[tuple[bool, str]]:
    normal = statistics.median(found["before"]["seconds"])
    for phase in found["phases"]:
        load, share = f"at {phase['factor']:g} times the capacity", phase["useful"] / found["capacity"]
        yield share >= USEFUL_SHARE_MIN, f"{load}, useful work stayed above 70%: {share:.0%} (I-BOUND)"
        errors, seconds = phase["during"]["errors"], phase["during"]["seconds"]
        figures = f"{len(errors)} failed, {len(seconds)} took {max(seconds, default=0):.2f} s at worst"
        yield bool(seconds) and not errors, f"{load}, a quiet person saw no error: {figures} (I-BOUND)"
        after = statistics.median(phase["after"]["seconds"] or [float("inf")])
        is_normal = after <= 2 * normal + LATENCY_SLACK_SECONDS and not phase["after"]["errors"]
        yield is_normal, f"10 s later, latency was normal: {after * 1000:.0f} ms, from {normal * 1000:.0f} (I-BOUND)"
    yield not found["unanswered"], f"an operator always got the status: {found['unanswered']} failed (I-BOUND)"
    names_loud = any("user/loud" in line for line in found["named"])
    yield names_loud, f"the status said who was slowed: {(found['named'] or ['nobody'])[-1].lstrip('- ')}"
    yield not found["lost"], f"nothing acknowledged was lost: {len(found['acknowledged'])} folders (I-ACK)"


def main() -> bool:
    options = parse()
    if os.getpid() == 1:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    found = measure(options)
    print(f"the node lists {options.entries:,} entries {found['capacity']:.0f} times a second")
    judged = list(verdicts(found))
    print("\n".join(f"{'green' if has_held else 'RED':6} {text}" for has_held, text in judged), flush=True)
    return all(has_held for has_held, _ in judged)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
