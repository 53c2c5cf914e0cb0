"""Reads the rows of a backup, as docs/internals/formats/backup.md describes them."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

HEADER_SIZE = 8


def sized(data: bytes) -> Iterator[bytes]:
    """Pieces that each follow their size."""
    at = 0
    while at < len(data):
        end = at + 4 + int.from_bytes(data[at : at + 4], "little")
        yield data[at + 4 : end]
        at = end


def opened(envelope: bytes) -> bytes:
    if envelope[1] == 0:
        return envelope[2:]
    return subprocess.run(["zstd", "-d"], input=envelope[6:], capture_output=True, check=True).stdout


def rows_of(backup: Path, partition: int) -> dict[bytes, bytes]:
    rows: dict[bytes, bytes] = {}
    for file in backup.glob(f"partition-{partition}-*"):
        for page in map(opened, sized(file.read_bytes()[HEADER_SIZE:])):
            # The page begins with its length, as a varint.
            start = next(at for at, byte in enumerate(page) if byte < 0x80) + 1
            pieces = list(sized(page[start:]))
            rows.update(zip(pieces[::2], pieces[1::2], strict=True))
    return rows
