"""Local folders that are offline except while they sync, and what each one knew of the cluster."""

from dataclasses import dataclass, field
from pathlib import Path

from harness.dav import NextcloudClient
from harness.devices import Device
from harness.random_user import PROGRAMS_DIR, walk
from harness.readers.people import Reader
from harness.readers.writes import WORD, write_of

# The exit code of a sync that a guard has stopped.
GUARDED = 4


@dataclass
class Change:
    """Local work, and the places that its author saw it in."""

    writes: set[int]
    places: set[str]
    # What was moved or deleted.
    subjects: set[str] = field(default_factory=set)
    is_deletion: bool = False
    # The author's access to it has ended since.
    has_lapsed: bool = False


@dataclass
class Replica:
    name: str
    owner: Reader
    app: Device | NextcloudClient
    # For each path from the last sync: its place, and those into which it was moved here since.
    knew: dict[str, list[str]]
    # The write that each file had after the last sync, unless it was touched since.
    had: dict[str, int] = field(default_factory=dict)
    changes: list[Change] = field(default_factory=list)
    # The place for which its owner has approved each path.
    allowed: dict[str, str] = field(default_factory=dict)

    def local(self, path: str) -> Path:
        return self.app.folder / path[1:]

    def tree(self) -> dict[str, int]:
        """The write of each path, which is 0 for a folder."""
        top = self.app.folder
        paths = (path for path in walk(top, PROGRAMS_DIR) if not path.name.startswith("."))
        return {"/": 0} | {
            f"/{path.relative_to(top)}": write_of(path.stat().st_size) * path.is_file() for path in paths
        }

    def all_writes(self) -> set[int]:
        """Also those in the local trash."""
        files = (path.read_bytes() for path in self.app.folder.rglob("*") if path.is_file())
        return {write_of(len(data)) for data in files if data.startswith(WORD.encode())}

    def places_of(self, path: str) -> set[str]:
        """The nearest file or folder that came from the cluster."""
        while path not in self.knew:
            path = path.rpartition("/")[0] or "/"
        return set(self.knew[path])

    def forget(self, top: str) -> dict[str, list[str]]:
        """Returns what it knew at and below a path, by the rest of the path."""
        self.had = {path: write for path, write in self.had.items() if not is_within(path, top)}
        return {path.removeprefix(top): self.knew.pop(path) for path in list(self.knew) if is_within(path, top)}

    def sync(self) -> int:
        """Returns the exit code, apart from open conflicts."""
        if isinstance(self.app, Device):
            return self.app.try_sync("--once", self.app.folder)
        return min(self.app.retry().code, 1)

    def answer_guard(self) -> int:
        """Takes the way forward that sync names. Returns the exit code of the sync after that."""
        assert isinstance(self.app, Device)
        self.app.launch("daemon", "--page", "off", "--no-tray")
        self.app.sync.attempt("status", "--wait")
        self.app.sync.attempt("resume", "--restore", self.app.folder)
        code = self.app.try_sync("status", "--wait")
        self.app.quit()
        return code


def is_within(path: str, top: str) -> bool:
    return path == top or path.startswith(f"{top.rstrip('/')}/")
