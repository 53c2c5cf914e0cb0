"""Reads a disk's records without the product's help (docs/internals/formats/segment.md)."""

import contextlib
import re
import struct
import zlib
from collections.abc import Iterator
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


def shards_on(disk: Path) -> dict[ShardKey, Record]:
    """The intact shards and replicas that no later record deletes."""
    last: dict[ShardKey, Record | None] = {}
    for file in sorted(disk.glob("seg/*.seg")):
        # Compaction may remove it.
        with contextlib.suppress(FileNotFoundError):
            last.update(records_in(file))
    return {key: record for key, record in last.items() if record}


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
                Record(file, offset, HEADER_SIZE + size) if is_intact else None,
            )
