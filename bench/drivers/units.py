"""Measures the unit costs of `cloudsync admin plan` that no other part has: those of stored rows.

UNITS_FILES sets the number of files (50,000).
"""

import os
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import Cluster
from measuring import print_load, running_seconds, scratch, setting

FOLDER_FILE_COUNT = 20
INLINE_SIZE = 16
# Inline content is stored with its hash, and with the header and the tag of its encryption.
SEALED_INLINE_SIZE = INLINE_SIZE + 80
# Just too large to be inline, so each file is one chunk.
CHUNK_SIZE = 4200
# Copies of a small chunk with the profile 4+2.
COPY_COUNT = 3


@dataclass(frozen=True)
class Cost:
    """The bytes that storing one file adds, and the node's CPU time."""

    metadata: float
    disks: float
    seconds: float


def size_of(paths: Iterable[Path]) -> int:
    """Without the preallocated zeros at the end of a file."""
    return sum(len(path.read_bytes().rstrip(b"\0")) for path in paths if path.is_file())


def stored(cluster: Cluster) -> tuple[int, int]:
    """Bytes of metadata and on the disks. The first restart moves the write-ahead logs into tables."""
    cluster.stop()
    cluster.up("--no-search")
    cluster.stop()
    found = size_of(cluster.data.glob("meta/*/state*/*.sst")), size_of(cluster.data.glob("disk*/**/*"))
    cluster.up("--no-search")
    return found


def fill(folder: Path, count: int, size: int) -> None:
    """Writes files of random content. Their names, of 24 characters, are the same each time."""
    names = random.Random(0)
    for number in range(count):
        parent = folder / f"folder-{number // FOLDER_FILE_COUNT}"
        parent.mkdir(parents=True, exist_ok=True)
        (parent / f"{names.randbytes(10).hex()}.dat").write_bytes(os.urandom(size))


def puts(*sizes: int) -> Iterator[Cost]:
    """Stores the same names on a new node, once for each size."""
    count = setting("UNITS_FILES", 50_000)
    with scratch() as sandbox:
        cluster, folder = Cluster(sandbox), sandbox.directory / "files"
        cluster.up("--no-search")
        ann = cluster.user("ann")
        metadata, disks = stored(cluster)
        for size in sizes:
            fill(folder, count, size)
            began = running_seconds(cluster.server)
            ann("put", folder, "/files")
            seconds = running_seconds(cluster.server) - began
            earlier, (metadata, disks) = (metadata, disks), stored(cluster)
            yield Cost((metadata - earlier[0]) / count, (disks - earlier[1]) / count, seconds / count)


def run() -> None:
    """What a file, a further version and a chunk add to one replica of the metadata, and to the disks."""
    print_load()
    file, version = puts(INLINE_SIZE, INLINE_SIZE)
    (chunked,) = puts(CHUNK_SIZE)
    print(f"a file: {file.metadata - SEALED_INLINE_SIZE:.0f} bytes of metadata")
    print(f"a further version: {version.metadata - SEALED_INLINE_SIZE:.0f} bytes of metadata")
    print(f"a chunk: {chunked.metadata - (file.metadata - SEALED_INLINE_SIZE):.0f} bytes of metadata,", end=" ")
    print(f"{chunked.disks / COPY_COUNT - CHUNK_SIZE:.0f} bytes on disk beyond each copy's content,", end=" ")
    print(f"{(chunked.seconds - file.seconds) * 1000:.2f} core-ms to store", flush=True)
