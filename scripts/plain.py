#!/usr/bin/env python3
"""Searches a directory for plaintext: any run of 16 or more bytes from a known file.

  scripts/plain.py DIR KNOWN…      exit code 0 when there is none; otherwise 1, and where they are

Any 16-byte run covers an aligned 8-byte block. The search looks up each aligned block of the stored files among all
8-byte windows of the known files, then extends the matches.
"""

import array
import os
import sys

RUN = 16
WINDOW = 8
PIECE = 8 << 20


def windows(plain):
    """Maps each 8-byte window of a known file to its offset."""
    return {plain[at:at + WINDOW]: at for at in range(len(plain) - WINDOW + 1)}


def common(plain, at, stored, there):
    """The length of the common run around a matching window."""
    start = 0
    while start < min(at, there) and plain[at - start - 1] == stored[there - start - 1]:
        start += 1
    end = WINDOW
    while at + end < len(plain) and there + end < len(stored) and plain[at + end] == stored[there + end]:
        end += 1
    return start + end


def runs(path, known, numbers, places):
    """Returns the runs that a stored file shares with known files, and the bytes scanned."""
    size = os.path.getsize(path)
    with open(path, "rb") as file:
        for offset in range(0, size, PIECE):
            # Overlap the reads so that no run is split at a boundary.
            file.seek(offset)
            stored = file.read(PIECE + 2 * RUN)
            blocks = array.array("Q", stored[:len(stored) // WINDOW * WINDOW])
            for number in numbers.intersection(blocks):
                window = number.to_bytes(WINDOW, sys.byteorder)
                there = blocks.index(number) * WINDOW
                for plain, at in places[window]:
                    length = common(known[plain], at, stored, there)
                    if length >= RUN:
                        yield f"{path} at {offset + there}: {length} bytes of {plain} from {at}"


def main(directory, names):
    known = {name: open(name, "rb").read() for name in names}
    places = {}
    for name, plain in known.items():
        if len(plain) < RUN:
            sys.exit(f"{name} is shorter than {RUN} bytes: nothing could be found")
        for window, at in windows(plain).items():
            places.setdefault(window, []).append((name, at))
    numbers = {int.from_bytes(window, sys.byteorder) for window in places}
    found, files, size = [], 0, 0
    for top, _, below in os.walk(directory):
        for name in below:
            path = os.path.join(top, name)
            found.extend(runs(path, known, numbers, places))
            files, size = files + 1, size + os.path.getsize(path)
    print(f"{files} files with {size} bytes searched, {len(found)} runs found")
    print(*found[:10], sep="\n")
    # An empty directory is a failure.
    return 1 if found or not files else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
