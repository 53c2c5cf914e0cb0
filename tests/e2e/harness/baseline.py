"""What every fault must preserve: reference files, acknowledged writes and the cluster's identity."""

import contextlib
import os
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

from harness.cluster import Cluster
from harness.history import History, violations
from harness.programs import Program, Result


def random_files(directory: Path, sizes: Iterable[int], prefix: str = "") -> Path:
    """Creates the directory with the files PREFIX0, PREFIX1, … of these sizes."""
    directory.mkdir(parents=True, exist_ok=True)
    for number, size in enumerate(sizes):
        (directory / f"{prefix}{number}").write_bytes(os.urandom(size))
    return directory


def reads_back(program: Program, remote: str, local: Path) -> Result:
    """Downloads a file or a tree and compares it. The result is that of the download if it fails."""
    with tempfile.TemporaryDirectory(dir=program.sandbox.directory) as directory:
        copy = Path(directory, "copy")
        return program.attempt("get", remote, copy) and program.sandbox.program("diff", "-r").attempt(local, copy)


def round_trip(program: Program, remote: str, size: int = 900_000) -> bool:
    """Stores a new file and reads it."""
    content = os.urandom(size)
    with tempfile.NamedTemporaryFile(dir=program.sandbox.directory) as file:
        Path(file.name).write_bytes(content)
        program("put", file.name, remote)
    return program("cat", remote).stdout == content


class Baseline:
    """Stores the reference files /base/0, /base/1, … in a running cluster."""

    def __init__(self, cluster: Cluster, sizes: Iterable[int] = range(0, 90_000, 3000)) -> None:
        self.cluster = cluster
        self.files = random_files(cluster.work / "base", sizes)
        status = cluster.wait_for_status(lambda _: True)
        self._id, self._epoch = status["cluster"], status["epoch"]
        cluster.admin("put", self.files, "/base")

    def is_intact(self) -> Result:
        return reads_back(self.cluster.admin, "/base", self.files)

    def check(self) -> None:
        """The checks that follow every fault. The `sandbox` fixture looks for panics."""
        result = self.is_intact()
        assert result, f"the files are intact: {result!r}"
        status = self.cluster.wait_for_status(lambda _: True)
        is_same = status["cluster"] == self._id and status["epoch"] >= self._epoch
        assert is_same, f"cluster id and epoch are preserved: {self._id} at {self._epoch} became {status}"
        self._epoch = status["epoch"]

    @contextlib.contextmanager
    def load(self, name: str) -> Iterator[History]:
        """Reads and writes below /h/NAME during a fault of `dev cluster` nodes, and checks everything afterwards."""
        self.cluster.nodes.forget_logs()
        history = History(self.cluster.admin, f"/h/{name}")
        try:
            yield history
        except BaseException:
            history.abandon()
            raise
        problems = violations(history)
        assert not problems, f"no acknowledged write is missing, and stale reads are marked: {problems[:8]}"
        self.check()
