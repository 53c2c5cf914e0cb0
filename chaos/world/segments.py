"""Reads a disk's records without the product's help (docs/internals/formats/segment.md)."""

import contextlib
import re
import struct
import zlib
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

HEADER_SIZE = 104
SHARD, REPLICA, OUTDATED = 1, 2, 5


class ShardKey(NamedTuple):
    chunk: bytes
    generation: int
    scope: int
    slot: int


class Record(NamedTuple):
    file: Path
    offset: int
    # With its header.
    size: int
    is_replica: bool


def shards_on(disk: Path) -> dict[ShardKey, Record]:
    """The intact shards and replicas that no later record deletes."""
    last: dict[ShardKey, Record | None] = {}
    for file in sorted(disk.glob("seg/*.seg")):
        # Compaction may remove it.
        with contextlib.suppress(FileNotFoundError):
            last.update(records_in(file))
    return {key: record for key, record in last.items() if record}


def protected_chunks(disks: Iterable[Path], k: int, m: int) -> set[bytes]:
    """The chunks that have all the shards of a `k+m` stripe, or `m + 1` replicas."""
    slots: dict[tuple[bytes, int, int], set[int]] = defaultdict(set)
    for disk in disks:
        for key, record in shards_on(disk).items():
            slots[key.chunk, key.generation, m + (1 if record.is_replica else k)].add(key.slot)
    return {chunk for (chunk, _, wanted), found in slots.items() if len(found) >= wanted}


def records_in(file: Path) -> Iterator[tuple[ShardKey, Record | None]]:
    data = file.read_bytes()
    for offset in (match.start() for match in re.finditer(b"CSRC", data)):
        header = data[offset : offset + HEADER_SIZE].ljust(HEADER_SIZE)
        crc, kind, slot, chunk, generation, size, payload_crc, scope = struct.unpack("<4xIB2xB4x32sQ8xII24xI4x", header)
        if crc == zlib.crc32(header[:4] + bytes(4) + header[8:]) and kind != OUTDATED:
            payload = data[offset + HEADER_SIZE : offset + HEADER_SIZE + size]
            is_intact = kind in (SHARD, REPLICA) and zlib.crc32(payload) == payload_crc
            yield (
                ShardKey(chunk, generation, scope, slot),
                Record(file, offset, HEADER_SIZE + size, kind == REPLICA) if is_intact else None,
            )
