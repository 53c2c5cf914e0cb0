"""The node of a frozen directory, with the devices that were frozen beside it.

A node is known by its address, so each frozen directory has its own in 127.0.0.0/8 and must be opened there.
"""

import contextlib
import fcntl
import random
from collections.abc import Iterator
from pathlib import Path

from harness import network
from harness.cluster import Cluster
from harness.dav import Dav
from harness.mounts import Mount
from harness.programs import Argument, Process, Program, Result
from harness.web_api import Browser, token_in


@contextlib.contextmanager
def fixed_ports() -> Iterator[None]:
    """A network of its own. Users who cannot have one take turns in the one that they share."""
    with network.new_namespace(), Path("/proc/thread-self/ns/net").open() as namespace:
        fcntl.flock(namespace, fcntl.LOCK_EX)
        yield


def new_address() -> str:
    return f"127.{random.randrange(50, 250)}.{random.randrange(1, 251)}.{random.randrange(1, 251)}:7400"


def content(text: str) -> bytes:
    """A binary file that is determined by the text and too large to be stored inline."""
    return f"{text}\n".encode() + bytes(6000)


class FrozenNode:
    def __init__(self, cluster: Cluster, listen: str) -> None:
        cluster.listen = listen
        self.cluster = cluster
        self.devices = cluster.work / "devices"
        # Of the laptop's /drive.
        self.mount = Mount(self.device("laptop"), "drive")
        self.mount.state = self.devices / "mount.state"
        host = listen.rpartition(":")[0]
        self._s3, self._web = f"{host}:7480", f"{host}:7490"

    def start(self, *, serves_s3: bool = True) -> Process:
        # Frozen directories name their disks by relative paths.
        self.cluster.data = Path("data")
        return self.cluster.up("--web", self._web, *(("--s3", self._s3) if serves_s3 else ()))

    def device(self, name: str) -> Program:
        return self.cluster.acting_as(f"devices/{name}")

    def browser(self, name: str) -> Browser:
        """The web API, with a device's token."""
        return Browser(self.cluster.web, authorization=f"Bearer {token_in(self.devices / f'{name}.cred')}")

    def dav(self, password: str) -> Dav:
        """WebDAV, with an app password of bob's."""
        return Dav(self.cluster.web, "bob", password)

    def s3(self, key: str, path: str, *options: Argument) -> Result:
        return self._curl(key)(*options, f"http://{self._s3}/{path}")

    def s3_refusal(self, key: str, path: str, *options: Argument) -> str:
        return self._curl(key).refusal(*options, f"http://{self._s3}/{path}")

    def _curl(self, key: str) -> Program:
        """Unlike boto3, it signs with the time of `set_clock`."""
        signing = ("--aws-sigv4", "aws:amz:us-east-1:s3", "--user", key, "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
        return self.cluster.sandbox.program("curl", "-sS", "--fail-with-body", *signing)
