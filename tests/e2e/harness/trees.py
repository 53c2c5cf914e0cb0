"""Generates a tree with every kind of entry, and compares two trees independently of CloudSync."""

import errno
import filecmp
import os
import random
import re
import stat
from collections.abc import Iterator
from pathlib import Path

KIB, MIB = 1 << 10, 1 << 20

# Sizes around the thresholds for inline storage, chunking and manifest trees.
SIZES = [
    0, 1, 4 * KIB - 1, 4 * KIB, 4 * KIB + 1, 64 * KIB, 64 * KIB + 1, 256 * KIB,
    MIB - 1, MIB, MIB + 1, 3 * MIB, 24 * MIB,
]  # fmt: skip

# Realistic and awkward file names.
NAMES = [
    " ", "a b", "-rf", "--help", ".hidden", "...", "~", "*", "?", "$HOME", "`id`", "'", '"', "\\", "a\\nb", "#x", "!x",
    "[a]", "con", "a:b", "x.part", "new\nline", "tab\there", "bell\a", "red\x1b[31m", "del\x7f", "c1\u009b",
    "rtl\u202egpj.exe", "zero\u200bwidth", "a\u0308", "\u00e4", "\u00c4", "文件", "🎉" * 20, "x" * 255, "\u00e9" * 127,
    ".cloudsync-0123.part", "f.cloudsync-partial", "end ", "end.",
]  # fmt: skip

LINKS = {
    "relative": "../sizes/1",
    "absolute": "/etc/passwd",
    "dangling": "nowhere",
    "loop": ".",
    "directory": "../sizes",
    "long": "l" * 4000,
    "odd": "a\nb\x1b[31m",
    "up": "..",
}

MODES = [0o644, 0o600, 0o755, 0o700, 0o640, 0o444, 0o555, 0o666, 0o777, 0o711]
DIR_MODES = [0o755, 0o700, 0o555, 0o711, 0o1777, 0o2755]
# 1901, 1969 with and without a fraction, 1970, after 2038, 2200, and adjacent nanoseconds.
TIMES = [
    -(2**31) * 10**9, -1, -(10**9), -1_500_000_001, 0, 1, 2**31 * 10**9 + 999_999_999,
    7_258_118_400 * 10**9 + 123_456_789, 1_700_000_000_000_000_001,
]  # fmt: skip


def set_time(path: Path, nanoseconds: int) -> None:
    os.utime(path, ns=(nanoseconds, nanoseconds), follow_symlinks=False)


def write(path: Path, content: str | bytes = b"", mode: int | None = None, time: int | None = None) -> Path:
    """Writes a file, creating its directories."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    if mode is not None:
        path.chmod(mode)
    if time is not None:
        set_time(path, time)
    return path


def write_random(path: Path, size: int) -> Path:
    """Writes a file that may be too large for memory."""
    with path.open("wb") as file:
        file.writelines(os.urandom(min(MIB, size - start)) for start in range(0, size, MIB))
    return path


def write_sparse(path: Path, hole: int, end: bytes) -> Path:
    with path.open("wb") as file:
        file.seek(hole)
        file.write(end)
    return path


def allocated_bytes(path: Path) -> int:
    return path.stat().st_blocks * 512


def partial_files(top: Path) -> list[Path]:
    """The temporary files of downloads."""
    return [path for path in top.rglob(".cloudsync-*.part") if re.fullmatch(r"\.cloudsync-[0-9a-f]{32}", path.stem)]


def open_to_others(top: Path) -> list[Path]:
    """The entries, `top` included, on which the group or other users have any permission."""
    return [path for path in (top, *top.rglob("*")) if path.lstat().st_mode & 0o077]


class _Builder:
    """Gives entries random contents, modes and times, the same in every run."""

    def __init__(self, root: Path) -> None:
        self.root, self.random = root, random.Random(1)

    def file(self, name: str, size: int | None = None, mode: int | None = None, time: int | None = None) -> Path:
        content = self.random.randbytes(self.random.randrange(300) if size is None else size)
        mode = self.random.choice(MODES) if mode is None else mode
        return write(self.root / name, content, mode, self.random.choice(TIMES) if time is None else time)

    def holes(self, name: str, size: int, *data: tuple[int, int]) -> None:
        path = write(self.root / "holes" / name)
        with path.open("wb") as file:
            for offset, count in data:
                file.seek(offset)
                file.write(self.random.randbytes(count))
            file.truncate(size)
        self.date(path)

    def link(self, name: str, target: str) -> None:
        path = self.root / "links" / name
        path.parent.mkdir(exist_ok=True)
        path.symlink_to(target)
        self.date(path)

    def date(self, path: Path) -> None:
        set_time(path, self.random.choice(TIMES))


def make_edge_cases(root: Path) -> Path:
    """Creates a tree with boundary sizes, odd names, modes, times, links, holes and over 2,000 small files."""
    builder = _Builder(root)
    for size in SIZES:
        builder.file(f"sizes/{size}", size)
    builder.date(write(root / "sizes/zeros", bytes(5 * MIB)))
    for name in NAMES:
        builder.file(f"names/{name}")
        builder.file(f"dirs/{name}/f")
    for mode in MODES:
        builder.file(f"modes/{mode:o}", mode=mode)
    for time in TIMES:
        builder.file(f"times/{time}", time=time)
    for number in range(2100):
        builder.file(f"many/{number:04}", number % 50)
    builder.file("deep/" * 60 + "f")
    (root / "empty/also empty").mkdir(parents=True)
    for name, target in LINKS.items():
        builder.link(name, target)
    builder.holes("whole", 64 * MIB)
    builder.holes("start", 40 * MIB, (40 * MIB - 5000, 5000))
    builder.holes("end", 40 * MIB + 7, (0, 5000))
    builder.holes("middle", 40 * MIB, (0, MIB), (20 * MIB + 3, 3 * MIB), (39 * MIB, 100))
    first = builder.file("hard-links/first", 100_000, 0o644)
    for other in (root / "hard-links/a/second", root / "hard-links/b/third"):
        other.parent.mkdir()
        other.hardlink_to(first)
    _tag(builder.file("xattrs/tagged", mode=0o644))
    for mode in DIR_MODES:
        directory = builder.file(f"dir-modes/{mode:o}/f").parent
        (directory / "d").mkdir()
        directory.chmod(mode)
    # Directories come last, because adding entries changes their times.
    for entry, found in sorted(entries(root).items()):
        if stat.S_ISDIR(found.st_mode):
            builder.date(root / entry)
    return root


def _tag(file: Path) -> None:
    """Sets extended attributes on a file and its directory, if the file system has them."""
    try:
        os.setxattr(file, "user.comment", "grün".encode())
        os.setxattr(file, "user.binary", bytes(range(256)))
        os.setxattr(file.parent, "user.dir", b"")
    except OSError as error:
        if error.errno != errno.ENOTSUP:
            raise


def change_edge_cases(root: Path) -> None:
    """Every content change alters the size or time, since transfers detect changes by those."""
    builder = _Builder(root)
    for name, size, time in ((f"sizes/{4 * KIB}", 5000, None), ("sizes/0", 10, None), ("many/0007", 7, 42)):
        # It may be read-only.
        (root / name).chmod(0o644)
        builder.file(name, size, 0o644, time)
    with (root / f"sizes/{24 * MIB}").open("r+b") as file:
        file.seek(13 * MIB)
        file.write(b"in the middle")
    set_time(root / "many/0008", 43)
    builder.file("many/new")
    (root / "links/relative").unlink()
    builder.link("relative", "../sizes/0")


def entries(root: Path) -> dict[Path, os.stat_result]:
    """A directory and all below it, by relative path. Links are not followed."""
    found, directories = {Path(): root.lstat()}, [root]
    while directories:
        for path in directories.pop().iterdir():
            status = found[path.relative_to(root)] = path.lstat()
            if stat.S_ISDIR(status.st_mode):
                directories.append(path)
    return found


def _describe(root: Path) -> dict[Path, dict[str, object]]:
    """Everything about each entry but its bytes."""
    described: dict[Path, dict[str, object]] = {}
    first_names: dict[tuple[int, int], Path] = {}
    for name, found in sorted(entries(root).items()):
        path = root / name
        facts = described[name] = {"kind": stat.S_IFMT(found.st_mode), "time": found.st_mtime_ns}
        if stat.S_ISLNK(found.st_mode):
            # A `Path` would normalise it.
            facts["target"] = os.readlink(path)  # noqa: PTH115
            continue
        facts["permissions"] = oct(found.st_mode)
        facts["extended attributes"] = {
            key: os.getxattr(path, key) for key in os.listxattr(path) if key.startswith("user.")
        }
        if stat.S_ISREG(found.st_mode):
            facts["size"] = found.st_size
            facts["first hard link"] = first_names.setdefault((found.st_dev, found.st_ino), name)
    return described


def _compare(source: Path, copy: Path) -> Iterator[tuple[Path, str]]:
    # Its cache trusts sizes and times.
    filecmp.clear_cache()
    ours, theirs = _describe(source), _describe(copy)
    for name in sorted(ours.keys() ^ theirs.keys()):
        yield name, f"only in {source if name in ours else copy}"
    for name in sorted(ours.keys() & theirs.keys()):
        for fact, value in ours[name].items():
            if theirs[name].get(fact) != value:
                yield name, f"{fact}: {value!r} and {theirs[name].get(fact)!r}"
        if ours[name]["kind"] == theirs[name]["kind"] == stat.S_IFREG:
            if not filecmp.cmp(source / name, copy / name, shallow=False):
                yield name, "content"
            # Allow a few allocated blocks at the edges of a hole.
            if allocated_bytes(copy / name) > allocated_bytes(source / name) + 512 * KIB:
                yield name, "holes were filled"


def differences(source: Path, copy: Path) -> list[str]:
    """Compares names, kinds, bytes, permissions, times, links, hard links, extended attributes and holes."""
    return [f"{str(name)!a}: {what}" for name, what in _compare(source, copy)]
