"""Lets an unpacked synced folder pass for the original, although its files have new inodes and change times.

It edits version 1 of the state, which docs/internals/formats/sync-state.md describes.
"""

import contextlib
import sqlite3
import subprocess
from decimal import Decimal
from pathlib import Path

from harness.random_user import walk

# By path: the inode, birth time, size, modification time and change time.
Fingerprints = dict[str, list[int]]


def fingerprints(folder: Path) -> Fingerprints:
    def of(path: Path) -> list[int]:
        # Python does not tell the birth time.
        born = subprocess.run(["stat", "-c", "%.9W", path], capture_output=True, text=True, check=True).stdout
        found = path.lstat()
        nanoseconds = int(Decimal(born.replace(",", ".")).scaleb(9))
        return [found.st_ino, nanoseconds, found.st_size, found.st_mtime_ns, found.st_ctime_ns]

    return {str(path.relative_to(folder)): of(path) for path in (folder, *walk(folder))}


def encode(fields: list[int]) -> bytes:
    """A fingerprint or its beginning, in postcard encoding. The times are signed, and after 1970."""
    encoded = bytearray()
    for value, is_time in zip(fields, (False, True, False, True, True), strict=False):
        value <<= is_time
        while value >= 0x80:
            encoded.append(value & 0x7F | 0x80)
            value >>= 7
        encoded.append(value)
    return bytes(encoded)


def adopt(folder: Path, originals: Fingerprints | None = None) -> bool:
    """Unbinds the state from its directory and machine. Each file takes the place of its original, if that is given."""
    with contextlib.closing(sqlite3.connect(folder / ".cloudsync/state.db")) as state, state:
        rows, copies = state.execute("SELECT id, local_inode, row FROM items").fetchall(), fingerprints(folder)
        for path, old in (originals or {}).items():
            new = copies[path]
            for item, inode, row in rows:
                if inode == old[0] and encode(old[:2]) in row:
                    # A directory has only the first two, and a file that has changed since it was read must differ.
                    count = len(old) if encode(old) in row else 2
                    changed = row.replace(encode(old[:count]), encode(new[:count]))
                    state.execute("UPDATE items SET local_inode = ?, row = ? WHERE id = ?", (new[0], changed, item))
        return state.execute("DELETE FROM settings WHERE name = 'owner'").rowcount == 1
