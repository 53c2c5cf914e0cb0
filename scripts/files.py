#!/usr/bin/env python3
"""Generates a tree with every kind of entry, and compares two trees independently of CloudSync.

  scripts/files.py make DIR [--seed N]    creates the tree: boundary sizes, odd names, modes, times, links, holes
  scripts/files.py change DIR [--seed N]  modifies contents, times and links in ways that the next transfer must detect
  scripts/files.py compare A B            exit code 0 when they are equal: names, kinds, bytes, permissions, times to the
                                          nanosecond, links, hard links, extended attributes, holes; otherwise 1, with a diff
"""

import argparse
import filecmp
import os
import random
import stat
import sys

KIB, MIB = 1 << 10, 1 << 20

# Sizes around the thresholds for inline storage, chunking and manifest trees.
SIZES = [0, 1, 4 * KIB - 1, 4 * KIB, 4 * KIB + 1, 64 * KIB, 64 * KIB + 1, 256 * KIB, MIB - 1, MIB, MIB + 1, 3 * MIB, 24 * MIB]

# Realistic and awkward file names.
NAMES = [
    " ", "a b", "-rf", "--help", ".hidden", "...", "~", "*", "?", "$HOME", "`id`", "'", '"', "\\", "a\\nb", "#x", "!x", "[a]", "con", "a:b", "x.part",
    "new\nline", "tab\there", "bell\a", "red\x1b[31m", "del\x7f", "c1\u009b", "rtl\u202egpj.exe", "zero\u200bwidth", "a\u0308", "ä", "Ä", "文件", "🎉" * 20,
    "x" * 255, "é" * 127, ".cloudsync-0123.part", "f.cloudsync-partial", "end ", "end.",
]

MODES = [0o644, 0o600, 0o755, 0o700, 0o640, 0o444, 0o555, 0o666, 0o777, 0o711]
DIR_MODES = [0o755, 0o700, 0o555, 0o711, 0o1777, 0o2755]
# 1901, 1969 with and without a fraction, 1970, after 2038, 2200, and adjacent nanoseconds.
TIMES = [-2**31 * 10**9, -1, -10**9, -1_500_000_001, 0, 1, 2**31 * 10**9 + 999_999_999, 7_258_118_400 * 10**9 + 123_456_789, 1_700_000_000_000_000_001]


class TreeBuilder:
    def __init__(self, root, seed):
        self.root, self.random, self.times = root, random.Random(seed), []

    def path(self, *names):
        path = os.path.join(self.root, *names)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        return path

    def file(self, *names, size=None, mode=None, time=None, data=None):
        path = self.path(*names)
        data = self.random.randbytes(self.random.randrange(300) if size is None else size) if data is None else data
        with open(path, "wb") as file:
            file.write(data)
        os.chmod(path, self.random.choice(MODES) if mode is None else mode)
        self.time(path, time)
        return path

    def time(self, path, time=None):
        # Set directory times last, because adding entries changes them.
        self.times.append((path, self.random.choice(TIMES) if time is None else time))

    def holes(self, name, size, *data):
        path = self.path("holes", name)
        with open(path, "wb") as file:
            for offset, count in data:
                file.seek(offset)
                file.write(self.random.randbytes(count))
            file.truncate(size)
        self.time(path)

    def link(self, target, *names):
        path = self.path(*names)
        os.symlink(target, path)
        self.time(path)

    def finish(self):
        dirs = [path for path, _, _ in os.walk(self.root)]
        for path in sorted(dirs, key=len, reverse=True):
            self.time(path)
        for path, time in self.times:
            os.utime(path, ns=(time, time), follow_symlinks=False)


def make(root, seed):
    os.makedirs(root)
    builder = TreeBuilder(root, seed)
    for size in SIZES:
        builder.file("sizes", str(size), size=size)
    builder.file("sizes", "zeros", data=bytes(5 * MIB))
    for name in NAMES:
        builder.file("names", name)
        builder.file("dirs", name, "f")
    for mode in MODES:
        builder.file("modes", f"{mode:o}", mode=mode)
    for time in TIMES:
        builder.file("times", str(time), time=time)
    for n in range(2100):
        builder.file("many", f"{n:04}", size=n % 50)
    builder.file(*["deep"] * 60, "f")
    os.makedirs(builder.path("empty", "also empty"))
    for target, name in [("../sizes/1", "relative"), ("/etc/passwd", "absolute"), ("nowhere", "dangling"), (".", "loop"),
                         ("../sizes", "directory"), ("l" * 4000, "long"), ("a\nb\x1b[31m", "odd"), ("..", "up")]:
        builder.link(target, "links", name)
    builder.holes("whole", 64 * MIB)
    builder.holes("start", 40 * MIB, (40 * MIB - 5000, 5000))
    builder.holes("end", 40 * MIB + 7, (0, 5000))
    builder.holes("middle", 40 * MIB, (0, MIB), (20 * MIB + 3, 3 * MIB), (39 * MIB, 100))
    first = builder.file("hard-links", "first", size=100_000, mode=0o644)
    for name in ["a/second", "b/third"]:
        os.link(first, builder.path("hard-links", name))
    tagged = builder.file("xattrs", "tagged", mode=0o644)
    try:
        os.setxattr(tagged, "user.comment", "grün".encode())
        os.setxattr(tagged, "user.binary", bytes(range(256)))
        os.setxattr(os.path.dirname(tagged), "user.dir", b"")
    except OSError as error:
        print(f"no extended attributes here: {error}", file=sys.stderr)
    for mode in DIR_MODES:
        builder.file("dir-modes", f"{mode:o}", "f")
        os.makedirs(builder.path("dir-modes", f"{mode:o}", "d"))
        os.chmod(builder.path("dir-modes", f"{mode:o}"), mode)
    builder.finish()


def change(root, seed):
    """Every content change alters the size or time, since transfers detect changes by those."""
    builder = TreeBuilder(root, seed)
    builder.file("sizes", str(4 * KIB), size=5000, mode=0o644)
    builder.file("sizes", "0", size=10, mode=0o644)
    with open(os.path.join(root, "sizes", str(24 * MIB)), "r+b") as file:
        file.seek(13 * MIB)
        file.write(b"in the middle")
    builder.file("many", "0007", data=b"x" * 7, mode=0o644, time=42)
    os.utime(os.path.join(root, "many", "0008"), ns=(43, 43))
    builder.file("many", "new")
    os.remove(os.path.join(root, "links", "relative"))
    builder.link("../sizes/0", "links", "relative")
    for path, time in builder.times:
        os.utime(path, ns=(time, time), follow_symlinks=False)


def entries(root):
    """All entries by relative path, as bytes because names need not be UTF-8."""
    found, dirs = {b".": os.lstat(root)}, [b"."]
    while dirs:
        dir = dirs.pop()
        for name in os.listdir(os.path.join(os.fsencode(root), dir)):
            path = os.path.normpath(os.path.join(dir, name))
            found[path] = os.lstat(os.path.join(os.fsencode(root), path))
            if stat.S_ISDIR(found[path].st_mode):
                dirs.append(path)
    return found


def hard_links(found):
    """Maps each hard link to its file's first name."""
    first = {}
    for path in sorted(found):
        if stat.S_ISREG(found[path].st_mode):
            first.setdefault((found[path].st_dev, found[path].st_ino), path)
    return {path: first.get((found[path].st_dev, found[path].st_ino)) for path in found}


def xattrs(path):
    names = [name for name in os.listxattr(path, follow_symlinks=False) if name.startswith("user.")]
    return {name: os.getxattr(path, name, follow_symlinks=False) for name in names}


def differences(root_a, root_b):
    a, b = entries(root_a), entries(root_b)
    links_a, links_b = hard_links(a), hard_links(b)
    for path in sorted(a.keys() | b.keys()):
        if path not in a or path not in b:
            yield path, f"only in {root_a if path in a else root_b}"
            continue
        path_a, path_b = os.path.join(os.fsencode(root_a), path), os.path.join(os.fsencode(root_b), path)
        if stat.S_IFMT(a[path].st_mode) != stat.S_IFMT(b[path].st_mode):
            yield path, "different kinds"
            continue
        if a[path].st_mtime_ns != b[path].st_mtime_ns:
            yield path, f"time: {a[path].st_mtime_ns} and {b[path].st_mtime_ns}"
        if stat.S_ISLNK(a[path].st_mode):
            if os.readlink(path_a) != os.readlink(path_b):
                yield path, "different link targets"
            continue
        if a[path].st_mode != b[path].st_mode:
            yield path, f"permissions: {a[path].st_mode:o} and {b[path].st_mode:o}"
        if xattrs(path_a) != xattrs(path_b):
            yield path, "extended attributes"
        if stat.S_ISREG(a[path].st_mode):
            if a[path].st_size != b[path].st_size or not filecmp.cmp(path_a, path_b, shallow=False):
                yield path, f"content, of {a[path].st_size} and {b[path].st_size} bytes"
            if links_a[path] != links_b[path]:
                yield path, f"hard links: {links_a[path]} and {links_b[path]}"
            # Allow a few allocated blocks at the edges of a hole.
            if b[path].st_blocks * 512 > a[path].st_blocks * 512 + 512 * KIB:
                yield path, f"takes {a[path].st_blocks * 512} and {b[path].st_blocks * 512} bytes: holes were filled"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=["make", "change", "compare"])
    parser.add_argument("root")
    parser.add_argument("other", nargs="?")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if options.command != "compare":
        {"make": make, "change": change}[options.command](options.root, options.seed)
        return 0
    count = 0
    for count, (path, what) in enumerate(differences(options.root, options.other), 1):
        if count <= 40:
            print(ascii(os.fsdecode(path)), what)
    print(f"{count} differences")
    return min(count, 1)


if __name__ == "__main__":
    sys.exit(main())
