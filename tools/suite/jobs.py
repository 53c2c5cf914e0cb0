"""Runs commands, unless they have passed with the same inputs, and keeps what a failed one leaves."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

from suite.inputs import Inputs, digest_of
from suite.record import Record, Result

CORES = len(os.sched_getaffinity(0))
SHOWN_LINE_COUNT = 400
# How long a job that is told to stop may clean up.
STOP_SECONDS = 20


@dataclass(frozen=True)
class Job:
    part: str
    name: str
    command: Sequence[str]
    # Without them it always runs.
    inputs: Inputs | None = None
    variables: Mapping[str, str] = field(default_factory=dict)
    directory: str = "."
    # It hangs if it prints nothing for this long. A compiler is silent for as long as RocksDB takes.
    silent_seconds_max: float = 2400
    # It gets a temporary directory of its own, which stays if it fails.
    has_scratch: bool = False
    # Like a compiler's warnings, its verdict follows from its inputs, so even the gate reuses it.
    is_lint: bool = False
    # Turns the result of the whole command into those of its tests, given its log.
    itemise: Callable[[Result, Path], list[Result]] = lambda result, _: [result]

    def key(self) -> str | None:
        if self.inputs is None:
            return None
        return digest_of([self.part, self.name, *self.command, repr(self.variables), self.inputs.digest()])


class Runner:
    def __init__(self, record: Record) -> None:
        self.record = record
        self.stopping = threading.Event()
        self.cpu_seconds: dict[str, float] = defaultdict(float)
        self._lock = threading.Lock()

    def run_all(self, jobs: Iterable[Job], workers: int) -> None:
        with ThreadPoolExecutor(workers) as pool:
            list(pool.map(self.run, jobs))

    def run_beside(self, main: Job, jobs: Sequence[Job], workers: int) -> None:
        """One worker runs the jobs while `main` does, and the others join it when that ends."""
        waiting = iter(jobs)

        def work() -> None:
            for job in waiting:
                self.run(job)

        with ThreadPoolExecutor(workers) as pool:
            first = pool.submit(work)
            self.run(main)
            for worker in [first, *(pool.submit(work) for _ in range(workers - 1))]:
                worker.result()

    def run(self, job: Job) -> bool:
        """Whether it has passed, now or earlier."""
        if self.stopping.is_set():
            return False
        key, log = job.key(), self.log_of(job)
        if key and replace(self.record, may_reuse=self.record.may_reuse or job.is_lint).reuse(key):
            return True
        scratch = tempfile.mkdtemp(prefix="t-") if job.has_scratch else ""
        if scratch:
            Path(scratch).chmod(0o755)
        start = time.monotonic()
        has_passed = self._execute(job, log, {"TMPDIR": scratch, "KEEP_WORK": "1"} if scratch else {})
        if scratch and (has_passed or self.stopping.is_set()):
            shutil.rmtree(scratch, ignore_errors=True)
        if self.stopping.is_set():
            return False
        result = Result(job.part, job.name, "passed", round(time.monotonic() - start, 3))
        if not has_passed:
            result = replace(result, verdict="failed", note=f"{log} {scratch}".strip())
            self.show(job)
        # If a file was edited meanwhile, nobody knows which content was tested.
        if key and key == job.key():
            self.record.remember(key, job.itemise(result, log))
        else:
            self.record.report(job.itemise(result, log))
        return has_passed

    def log_of(self, job: Job) -> Path:
        return Path(self.record.run, job.part, re.sub(r"[^\w.]+", "-", job.name)[-240:] + ".log")

    def announce(self, stage: str) -> None:
        if not self.stopping.is_set():
            print(f"{time.strftime('%H:%M:%S')} {stage}", flush=True)

    def show(self, job: Job) -> None:
        lines = self.log_of(job).read_text(errors="replace").splitlines()
        shown = [line for line in lines if not line.startswith('{"reason":')][-SHOWN_LINE_COUNT:]
        print("\n".join([f"== {job.part}: {job.name}", *shown]), flush=True)

    def _execute(self, job: Job, log: Path, variables: Mapping[str, str]) -> bool:
        log.parent.mkdir(exist_ok=True)
        with log.open("ab") as output:
            process = subprocess.Popen(
                job.command,
                cwd=job.directory,
                env={**os.environ, "NO_COLOR": "1", **variables, **job.variables},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
            waiter = threading.Thread(target=self._wait, args=(job, process))
            waiter.start()
            while not self.stopping.is_set() and time.time() - log.stat().st_mtime < job.silent_seconds_max:
                waiter.join(1)
                if not waiter.is_alive():
                    return process.returncode == 0
            for number in (signal.SIGINT, signal.SIGKILL):
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, number)
                waiter.join(STOP_SECONDS)
            if not self.stopping.is_set():
                output.write(f"\nIt was ended after {job.silent_seconds_max} s without output.\n".encode())
        return False

    def _wait(self, job: Job, process: subprocess.Popen[bytes]) -> None:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        with self._lock:
            self.cpu_seconds[job.part] += usage.ru_utime + usage.ru_stime
