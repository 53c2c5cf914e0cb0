"""What this machine offers a run, found by trying it."""

import contextlib
import os
import signal
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from chaos.history import FAILURES, describe
from chaos.world import isolation
from chaos.world.network import Network
from chaos.world.volume import Volume
from harness import ROOT, Process, Program, Sandbox, binary


class Site:
    def __init__(self, results: Path, host_count: int) -> None:
        """Call it in a module that `isolation.run` has started."""
        is_isolated = os.getpid() == 1
        self.results, self.logs = results, results / "logs"
        self.logs.mkdir(exist_ok=True)
        self.free_hosts = list(range(1, host_count))
        # Why a capability is missing, by name.
        self.lacks: dict[str, str] = {}
        self.network: Network | None = None
        # A child is told of its parent's death when the thread that started it ends.
        self._launcher = ThreadPoolExecutor(1)
        if is_isolated:
            isolation.furnish([results, ROOT, binary().parent])
        scratch = tempfile.TemporaryDirectory(prefix="chaos-", dir="/run" if is_isolated else None)
        self.sandbox = Sandbox(Path(scratch.name))
        self._scratch, self._is_isolated = scratch, is_isolated
        with self._probing("volumes", "root, loop devices and room for ext4 images"):
            assert is_isolated, "no namespaces"
            volume = Volume(Sandbox(results), self.sandbox.directory, results)
            assert volume.loses_unsynced_data(), "a power cut lost nothing"
        with self._probing("network", "network namespaces and /dev/net/tun"):
            assert is_isolated, "no namespaces"
            self.network = Network(self.sandbox, host_count)
        with self._probing("clocks", "libfaketime"):
            clock = self.sandbox.directory / "clock"
            clock.write_text("@2000-06-01 00:00:00")
            assert "2000" in self.with_clock(self.sandbox.program("date", "+%Y"), clock)(), "it is not installed"

    @contextlib.contextmanager
    def _probing(self, capability: str, need: str) -> Iterator[None]:
        try:
            yield
        except FAILURES as error:
            self.lacks[capability] = f"needs {need} ({describe(error).rpartition(': ')[2]})"

    @staticmethod
    def with_clock(program: Program, file: Path) -> Program:
        """The file holds the offset of the program's wall clock, such as `+3600`."""
        return program.under("env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1").with_env(
            FAKETIME_TIMESTAMP_FILE=file, FAKETIME_CACHE_DURATION=1, FAKETIME_DONT_FAKE_MONOTONIC=1, NO_FAKE_STAT=1
        )

    def new_volume(self, path: Path) -> Volume | None:
        path.mkdir()
        return None if "volumes" in self.lacks else Volume(self.sandbox, path, self.results)

    def spawn(self, name: str, program: Program) -> Process:
        """Starts it from any thread, with standard error appended to logs/NAME.log."""
        log = self.logs / f"{name}.log"
        log.touch()
        logged = program.under("setpriv", "--pdeathsig", "KILL", "sh", "-c", 'exec "$@" 2>>"$0"', log)
        process = self._launcher.submit(logged.spawn).result()
        process.log = log
        return process

    def close(self) -> None:
        if not self._is_isolated:
            for process in self.sandbox.processes:
                process.stop(signal.SIGKILL)
            self._scratch.cleanup()
