#!/usr/bin/env python3
"""Searches a directory for plaintext: any run of 16 or more bytes from a known file.

  scripts/plain.py DIR KNOWN…      exit code 0 if there is none; otherwise 1, with the locations

Any 16-byte run covers an aligned 8-byte block. The search looks up each aligned block of the stored files among all
8-byte windows of the known files, then extends the matches.
"""

import array
import os
import sys

RUN = 16
WINDOW = 8
READ_SIZE = 8 << 20


def windows(plain):
    """Maps each 8-byte window of a known file to its offset."""
    return {plain[at:at + WINDOW]: at for at in range(len(plain) - WINDOW + 1)}


def common_length(plain, at, stored, stored_at):
    """The length of the common run around a matching window."""
    start = 0
    while start < min(at, stored_at) and plain[at - start - 1] == stored[stored_at - start - 1]:
        start += 1
    end = WINDOW
    while at + end < len(plain) and stored_at + end < len(stored) and plain[at + end] == stored[stored_at + end]:
        end += 1
    return start + end


def runs(path, known, numbers, sources):
    """Yields the runs that a stored file shares with known files."""
    size = os.path.getsize(path)
    with open(path, "rb") as file:
        for offset in range(0, size, READ_SIZE):
            # Overlap the reads so that no run is split at a boundary.
            file.seek(offset)
            stored = file.read(READ_SIZE + 2 * RUN)
            blocks = array.array("Q", stored[:len(stored) // WINDOW * WINDOW])
            for number in numbers.intersection(blocks):
                window = number.to_bytes(WINDOW, sys.byteorder)
                stored_at = blocks.index(number) * WINDOW
                for plain, at in sources[window]:
                    length = common_length(known[plain], at, stored, stored_at)
                    if length >= RUN:
                        yield f"{path} at {offset + stored_at}: {length} bytes of {plain} from {at}"


def main(directory, names):
    known = {name: open(name, "rb").read() for name in names}
    sources = {}
    for name, plain in known.items():
        if len(plain) < RUN:
            sys.exit(f"{name} is shorter than {RUN} bytes: nothing could be found")
        for window, at in windows(plain).items():
            sources.setdefault(window, []).append((name, at))
    numbers = {int.from_bytes(window, sys.byteorder) for window in sources}
    found, files, size = [], 0, 0
    for parent, _, file_names in os.walk(directory):
        for name in file_names:
            path = os.path.join(parent, name)
            found.extend(runs(path, known, numbers, sources))
            files, size = files + 1, size + os.path.getsize(path)
    print(f"{files} files with {size} bytes searched, {len(found)} runs found")
    print(*found[:10], sep="\n")
    # An empty directory is a failure.
    return 1 if found or not files else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
