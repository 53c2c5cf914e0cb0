"""Compares a move to another owner's drive with `cp -r` within one, for some files and for ten times as many.

FILES sets the larger number (100,000), a multiple of 10,000.
"""

import os
import threading
import time

from harness import Cluster, Process, Program, network
from harness.programs import Argument
from measuring import memory_bytes, print_load, private_network, scratch, setting, timed

FOLDER_SIZE, FILE_SIZE = 1000, 16 << 10


def measure(label: str, server: Process, program: Program, *command: Argument) -> float:
    """Prints a command's time, the growth of the node's memory, the client's peak, and all traffic."""
    sent, before = network.traffic("lo")[1], memory_bytes(server, "RssAnon")
    node, client, ended = [before], [0], threading.Event()
    started, running = time.monotonic(), program.spawn(*command)

    def sample() -> None:
        while not ended.wait(0.02):
            node.append(memory_bytes(server, "RssAnon"))
            try:
                client.append(memory_bytes(running, "VmHWM"))
            except (OSError, IndexError):
                return

    sampler = threading.Thread(target=sample)
    sampler.start()
    while running.is_running:
        time.sleep(0.005)
    seconds = time.monotonic() - started
    ended.set()
    sampler.join()
    assert running.wait() == 0, running.output
    memory = f"node +{(max(node) - before) >> 20} MiB, client {max(client) >> 20} MiB"
    print(f"  {label:<6} {seconds:7.2f} s; {memory}; {(network.traffic('lo')[1] - sent) / 1e6:.1f} MB sent", flush=True)
    return seconds


def compare(count: int) -> float:
    """Returns the seconds of the move, on a new node."""
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        server = cluster.up("--no-search")
        ann, bob = cluster.user("ann"), cluster.user("bob")
        bob("mkdir", "/team")
        ann("shared", "add", f"id:{bob.json('share', '/team', 'ann', '--role', 'editor')['namespace']}", "/team")
        files = sandbox.directory / "files"
        for number in range(count):
            (folder := files / str(number // FOLDER_SIZE)).mkdir(parents=True, exist_ok=True)
            (folder / str(number)).write_bytes(os.urandom(FILE_SIZE))
        stored = timed(ann, "put", files, "/large")
        print(f"{count:,} files, {count * FILE_SIZE / 1e6:,.0f} MB, stored in {stored:.0f} s", flush=True)
        copied = measure("cp -r", server, ann, "cp", "-r", "/large", "/copy")
        moved = measure("mv", server, ann, "mv", "/large", "/team/large")
        assert len(bob.json("ls", "-R", "/team/large")) >= count
        print(f"  the move takes {moved / copied:.2f} times as long as the copy (target: at most 3)", flush=True)
        return moved


def run() -> None:
    most = setting("FILES", 100_000)
    print_load()
    with private_network():
        few, many = compare(most // 10), compare(most)
    print(f"ten times the files take {many / few:.1f} times as long to move")
