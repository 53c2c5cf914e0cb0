"""Random work in a synced folder, with a record of the contents that sync must not lose."""

import hashlib
import os
import random
import shutil
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import BinaryIO

# Few names, so that devices collide often.
FILE_NAMES = [f"{stem}.{kind}" for stem in "abcdef" for kind in ("txt", "bin")]
DIR_NAMES = ["p", "q", "r", "s"]
# Each device keeps its own.
GIT_LOCAL = (".git/COMMIT_EDITMSG", ".git/index", ".git/config", ".git/branches", ".git/hooks", ".git/hooks/*")
# Real programs work here, undisturbed by the random changes.
PROGRAMS_DIR = "programs"


def digest(content: bytes) -> str:
    """The hash that identifies a file's content."""
    return hashlib.sha256(content).hexdigest()


def walk(top: Path, *skipped: str) -> Iterator[Path]:
    """All entries below a directory except sync's own and the skipped directories, in a stable order."""
    for parent, dirs, files in os.walk(top):
        dirs[:] = sorted(name for name in dirs if name not in (".cloudsync", *skipped))
        # FUSE gives such a name to a file that is deleted but still open.
        files[:] = [name for name in files if not name.startswith(".fuse_hidden")]
        yield from (Path(parent, name) for name in [*dirs, *sorted(files)])


def snapshot(top: Path, has_modes: bool = True) -> dict[str, str]:
    """Everything about a tree that sync preserves, except times."""

    def describe(path: Path) -> str:
        if path.is_symlink():
            return f"link {path.readlink()}"
        mode = path.stat().st_mode & 0o100 if has_modes else 0
        return "dir" if path.is_dir() else f"{digest(path.read_bytes())[:12]} {mode:o}"

    return {str(path.relative_to(top)): describe(path) for path in walk(top) if not any(map(path.match, GIT_LOCAL))}


def digests(top: Path) -> set[str]:
    """The contents of all files below a directory."""
    return {digest(path.read_bytes()) for path in walk(top) if path.is_file() and not path.is_symlink()}


class RandomUser:
    """Works in one folder, and records the contents that must survive."""

    file_names, dir_names = FILE_NAMES, DIR_NAMES

    def __init__(self, root: Path, rng: random.Random, makes_links: bool = True) -> None:
        self.root, self.name, self.rng = root, root.name, rng
        self.outside = root.with_name(f"{root.name}.deleted")
        self.count, self.link_weight = 0, 2 * makes_links
        # Content that this user wrote and has not overwritten or deleted since: the size and first path, by digest.
        self.expected: dict[str, tuple[int, Path]] = {}

    def act(self) -> bool:
        """Makes one random change. False if it was impossible, for example because sync had moved the file."""
        weights: dict[Callable[[], None], int] = {
            self.create: 20, self.edit: 25, self.save: 15, self.move: 12, self.swap: 3, self.delete: 8,
            self.make_dir: 6, self.move_dir: 5, self.delete_dir: 1, self.link: self.link_weight,
            self.toggle_executable: 3,
        }  # fmt: skip
        try:
            self.rng.choices(list(weights), list(weights.values()))[0]()
        except (OSError, IndexError):
            return False
        return True

    def file(self) -> Path:
        """A random file."""
        return self.rng.choice(
            [path for path in walk(self.root, PROGRAMS_DIR) if path.is_file() and not path.is_symlink()]
        )

    def dirs(self) -> list[Path]:
        """All directories below the root."""
        return [path for path in walk(self.root, PROGRAMS_DIR) if path.is_dir()]

    def free_path(self, names: list[str]) -> Path:
        """A random unused path."""
        shallow = [path for path in self.dirs() if len(path.relative_to(self.root).parts) < 3]
        path = self.rng.choice([self.root, *shallow]) / self.rng.choice(names)
        if os.path.lexists(path):
            raise FileExistsError(path)
        return path

    def content(self, path: Path, old: bytes) -> bytes:
        """Generates unique content: text with a changed line, or binary data."""
        self.count += 1
        mark = f"{self.name} {self.count}\n".encode()
        if path.suffix == ".txt" and b"\0" not in old:
            lines = old.splitlines(keepends=True) or [f"line {number}\n".encode() for number in range(30)]
            lines[self.rng.randrange(len(lines))] = mark
            return b"".join(lines)
        size = self.rng.choices([100, 20_000, 1_500_000], [70, 27, 3])[0]
        return b"\0" + mark + (old[100:size] or self.rng.randbytes(size))

    def wrote(self, path: Path, new: bytes, old: bytes = b"") -> None:
        """Records that `new` replaced `old`."""
        self.expected.pop(digest(old), None)
        self.expected[digest(new)] = (len(new), path)

    def open_to_write(self, path: Path, is_new: bool) -> AbstractContextManager[BinaryIO]:
        """Like `rename` and `mkdir`, a call in which operating systems differ."""
        return path.open("xb") if is_new else path.open("r+b")

    def rename(self, source: Path, target: Path) -> None:
        """Moves an entry to a name that was free a moment ago."""
        source.rename(target)

    def mkdir(self, path: Path) -> None:
        path.mkdir()

    def create(self) -> None:
        """Creates a file."""
        path = self.free_path(self.file_names)
        new = self.content(path, b"")
        with self.open_to_write(path, is_new=True) as file:
            file.write(new)
        self.wrote(path, new)

    def edit(self) -> None:
        """Overwrites a file in place."""
        path = self.file()
        with self.open_to_write(path, is_new=False) as file:
            old = file.read()
            new = self.content(path, old)
            file.seek(0)
            file.write(new)
            file.truncate()
        self.wrote(path, new, old)

    def save(self) -> None:
        """Replaces a file as editors do, through a temporary file."""
        path = self.file()
        new = self.content(path, path.read_bytes())
        temporary = path.with_name(f"save-{self.name}-{self.count}")
        temporary.write_bytes(new)
        self.wrote(path, new)
        with path.open("rb") as old:
            temporary.replace(path)
            self.wrote(path, new, old.read())

    def move(self) -> None:
        """Moves a file."""
        self.rename(self.file(), self.free_path(self.file_names))

    def swap(self) -> None:
        """Exchanges the names of two files."""
        one, other = self.file(), self.file()
        self.count += 1
        temporary = one.with_name(f"swap-{self.name}-{self.count}")
        if one != other:
            self.rename(one, temporary)
            self.rename(other, one)
            self.rename(temporary, other)

    def delete(self) -> None:
        """Deletes a file."""
        path = self.file()
        with path.open("rb") as old:
            path.unlink()
            self.expected.pop(digest(old.read()), None)

    def make_dir(self) -> None:
        """Creates a directory."""
        self.mkdir(self.free_path(self.dir_names))

    def move_dir(self) -> None:
        """Moves a directory, possibly creating a cycle with a move on another device."""
        self.rename(self.rng.choice(self.dirs()), self.free_path(self.dir_names))

    def delete_dir(self) -> None:
        """Moves a directory out of the folder, as a file manager's trash does."""
        self.rng.choice(self.dirs()).rename(self.outside)
        for gone in digests(self.outside):
            self.expected.pop(gone, None)
        shutil.rmtree(self.outside)

    def link(self) -> None:
        """Creates a dangling symbolic link."""
        self.free_path(["link"]).symlink_to(f"nowhere-{self.rng.randrange(3)}")

    def toggle_executable(self) -> None:
        """Flips a file's executable bit."""
        path = self.file()
        path.chmod(path.stat().st_mode ^ 0o111)
