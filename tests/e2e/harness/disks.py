"""The disks of `cloudsync up`, and faults that are injected into them."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness.cluster import Cluster
from harness.waiting import DEADLINE_SECONDS, eventually


class Disks:
    """Create it before the node starts. Disks are numbered as their directories, from 1."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._rules = cluster.work / "rules"
        self._rules.touch()
        cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_DISK_FAULTS=self._rules)

    def __getitem__(self, disk: int) -> Path:
        return self._cluster.data / f"disk{disk}"

    def inject(self, *rules: str) -> None:
        """Replaces the active rules. A rule is DISK[/BELOW] OPERATION FAULT…"""
        new = self._rules.with_suffix(".new")
        new.write_text("".join(f"{self._cluster.data}/disk{rule}\n" for rule in rules))
        new.replace(self._rules)

    def wait_for(self, disk: int, condition: Callable[[Any], object], seconds: float = DEADLINE_SECONDS) -> Any:
        """Returns the disk's entry in `admin disk list` once it meets the condition."""

        def matching(disks: Any) -> list[Any]:
            return [entry for entry in disks if entry["path"] == str(self[disk]) and condition(entry)]

        return matching(self._cluster.wait_for("disk list", matching, seconds))[0]

    def id(self, disk: int) -> int:
        return int(self.wait_for(disk, bool)["id"])

    def wait_for_state(self, disk: int, state: str, reason: str = "") -> Any:
        return self.wait_for(disk, lambda entry: entry["state"] == state and reason in entry["problem"])

    def wait_for_count(self, state: str, count: int, of: int | None = None) -> Any:
        """Waits until exactly `count` disks are in this state, and there are `of` in all."""
        return self._cluster.wait_for(
            "disk list",
            lambda disks: sum(disk["state"] == state for disk in disks) == count and of in (None, len(disks)),
        )

    def wait_until_healthy(self) -> bool:
        """Both the cluster and its disks."""
        admin = self._cluster.admin.with_options("--timeout", 5, "admin")
        return bool(eventually(lambda: admin("cluster", "status") and admin("disk", "list"), 180))
