"""What the cluster does by itself: keeping old files, collecting garbage and archiving."""

from collections.abc import Callable, Iterable

from chaos.history import FAILURES, describe
from chaos.workloads.base import Workload
from chaos.world.segments import shards_on
from harness.baseline import random_files, reads_back


class Background(Workload):
    client_count = 0

    def require(self, invariant: str, claim: str, probe: Callable[[], object]) -> None:
        """There is one attempt, since the cluster is healthy and a second could hide a mismatch."""
        try:
            result = probe()
            assert result, repr(result)
            self.fleet.recorder.observe(invariant, claim, [])
        except FAILURES as error:
            self.fleet.recorder.observe(invariant, claim, [describe(error)])


class ColdFiles(Background):
    """Nobody reads them until the end, so only the cluster's own checks protect them."""

    name = "cold-files"

    def prepare(self) -> None:
        self._files = random_files(self.fleet.work / "cold", [4000] * 600 + [5000] * 120 + [150_000] * 30)
        self.fleet.insist(self.fleet.cluster.admin, "put", self._files, "/cold")
        self.chunks = {key.chunk for node in self.fleet.nodes for disk in node.disks for key in shards_on(disk)}

    def survey(self) -> None:
        admin = self.fleet.cluster.admin
        self.require(
            "I-ACK", "files from before the faults are intact", lambda: reads_back(admin, "/cold", self._files)
        )
        self.require("I-DET", "the replicas of every partition are equal", lambda: admin("admin", "meta", "compare"))


def cold_chunks(workloads: Iterable[Workload]) -> set[bytes]:
    return {chunk for workload in workloads if isinstance(workload, ColdFiles) for chunk in workload.chunks}


class Collector(Background):
    name = "gc"

    def survey(self) -> None:
        admin = self.fleet.cluster.admin.with_options("admin")
        claim = "every version is readable after garbage collection"
        self.require(
            "I-GC", claim, lambda: admin.under("timeout", 120)("gc", "start", "--now", "--wait") and admin("verify")
        )


class Archive(Background):
    name = "archive"

    def prepare(self) -> None:
        (self.fleet.work / "archive").mkdir()
        self.fleet.admin("archive", "set", self.fleet.work / "archive")

    def survey(self) -> None:
        archive = self.fleet.cluster.admin.under("timeout", 300).with_options("admin", "archive")
        self.require("I-CUT", "a restore drill of the whole archive passes", lambda: archive("drill", "--full"))
