"""Network namespaces and free ports."""

import contextlib
import ctypes
import random
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

CLONE_NEWNET = 0x40000000
# Below the range from which the kernel assigns ports to other sockets.
PORTS = range(10_000, 32_000)

libc = ctypes.CDLL(None, use_errno=True)


def enter_new_namespace() -> bool:
    """Gives this thread and all that it starts a network with only loopback. False if that is not allowed."""
    if libc.unshare(CLONE_NEWNET) != 0:
        return False
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    return True


@contextlib.contextmanager
def new_namespace() -> Iterator[bool]:
    """Like `enter_new_namespace`, but returns to the previous network afterwards."""
    with Path("/proc/thread-self/ns/net").open() as previous:
        is_entered = enter_new_namespace()
        try:
            yield is_entered
        finally:
            if is_entered and libc.setns(previous.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "cannot return to the previous network")


def free_port() -> int:
    """A loopback port that is free for TCP and UDP. So are the next two, which a node also uses."""
    while True:
        port = random.SystemRandom().choice(PORTS)
        with contextlib.suppress(OSError), contextlib.ExitStack() as held:
            for offset in range(3):
                for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                    held.enter_context(socket.socket(type=kind)).bind(("127.0.0.1", port + offset))
            return port
