"""Searches stored files for plaintext: any run of 16 or more bytes from a known content.

Any 16-byte run covers an aligned 8-byte block. The search looks up each aligned block of the stored files among all
8-byte windows of the known contents, then extends the matches.
"""

import array
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

RUN = 16
WINDOW = 8
READ_SIZE = 8 << 20


class PlaintextSearch:
    def __init__(self, known: Mapping[str, bytes]) -> None:
        self._known = known
        # The name and offset of each window.
        self._origins: dict[int, list[tuple[str, int]]] = {}
        for name, plain in known.items():
            assert len(plain) >= RUN, f"{name} is too short to be found"
            for at in range(len(plain) - WINDOW + 1):
                self._origins.setdefault(int.from_bytes(plain[at : at + WINDOW], sys.byteorder), []).append((name, at))

    def runs_in(self, directory: Path) -> list[str]:
        """Where the files below a directory have plaintext."""
        files = [path for path in directory.rglob("*") if path.is_file()]
        assert files, f"{directory} has nothing to search"
        return [run for path in files for run in self._runs_in_file(path)]

    def _runs_in_file(self, path: Path) -> Iterator[str]:
        with path.open("rb") as file:
            for offset in range(0, path.stat().st_size, READ_SIZE):
                # Overlap the reads so that no run is split at a boundary.
                file.seek(offset)
                stored = file.read(READ_SIZE + 2 * RUN)
                blocks = array.array("Q", stored[: len(stored) // WINDOW * WINDOW])
                for block in self._origins.keys() & blocks:
                    stored_at = blocks.index(block) * WINDOW
                    for name, at in self._origins[block]:
                        length = _common_length(self._known[name], at, stored, stored_at)
                        if length >= RUN:
                            yield f"{path} at {offset + stored_at}: {length} bytes of {name} from {at}"


def _common_length(plain: bytes, at: int, stored: bytes, stored_at: int) -> int:
    """The length of the common run around a matching window."""
    start = 0
    while start < min(at, stored_at) and plain[at - start - 1] == stored[stored_at - start - 1]:
        start += 1
    end = WINDOW
    while at + end < len(plain) and stored_at + end < len(stored) and plain[at + end] == stored[stored_at + end]:
        end += 1
    return start + end
