"""`make bench`: runs the `bench` program, and the comparisons that drive whole programs.

Each driver's module names the variables that size it.
"""

import argparse
import signal
import subprocess
import sys
from pathlib import Path

import archive_memory
import archive_rate
import browser
import builds
import certainty
import devices
import directory
import distance
import drive
import files
import find
import large_file
import many_files
import moving_in
import office
import readers
import recovery
import relevance
import s3
import scenario
import small_chunks
import sync
import thumbnails
import together
import units
import webdav
from harness import ROOT, binary
from measuring import install, require_postgres

DRIVERS = {
    "files": files.run,
    "large-file": large_file.run,
    "sync": sync.run,
    "sync-scale": sync.run_at_scale,
    "sync-rescan": sync.run_rescan,
    "office": office.run,
    "distance": distance.run,
    "idle": office.run_idle,
    "drive": drive.run,
    "recovery": recovery.run,
    "archive-rate": archive_rate.run,
    "archive-memory": archive_memory.run,
    "rewind": recovery.run_rewind,
    "find": find.run,
    "relevance": relevance.run,
    "thumbnails": thumbnails.run,
    "together": together.run,
    "together-traces": together.run_traces,
    "s3": s3.run,
    "webdav": webdav.run,
    "directory": directory.run,
    "browser": browser.run,
    "phone": lambda: browser.run("phone"),
    "video": lambda: browser.run("video"),
    "builds": builds.run,
    "readers": readers.run,
    "certainty": certainty.run,
    "units": units.run,
    "devices": devices.run,
    "crowd": devices.run_crowd,
    "overload": devices.run_overload,
    "import": moving_in.run,
    "move": moving_in.run_move,
    "many-files": many_files.run,
    "small-chunks": small_chunks.run,
    "scenario": scenario.run,
}
DEFAULT_DRIVERS = ("files", "sync", "s3", "browser")


def run_program(parts: list[str], options: list[str]) -> None:
    """Runs `bench`, after installing the systems that it compares the metadata with."""
    if (not parts or "meta" in parts) and not {"--smoke", "--no-peers", "--help", "-h"} & set(options):
        if not Path("/usr/bin/etcd").exists():
            install("etcd-server")
        require_postgres()
    command = [str(binary("bench")), *(f"--only={part}" for part in parts), *options]
    if code := subprocess.run(command, cwd=ROOT, check=False).returncode:
        sys.exit(code)


def main() -> None:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--only", action="append", default=[])
    known, options = parser.parse_known_args()
    chosen = known.only
    if {"--help", "-h"} & set(options):
        run_program([], options)
        print(f"\n--only also takes: {', '.join(DRIVERS)}. Without it, these run too: {', '.join(DEFAULT_DRIVERS)}.")
        return
    drivers = [part for part in chosen if part in DRIVERS]
    if drivers and "--smoke" in options:
        parser.error(f"{drivers[0]} has no --smoke: its module in bench/drivers names the variables that size it")
    parts = [part for part in chosen if part not in DRIVERS]
    if parts or not chosen:
        run_program(parts, options)
    for name in drivers if chosen or "--smoke" in options else DEFAULT_DRIVERS:
        DRIVERS[name]()


if __name__ == "__main__":
    # Unwinding ends the servers, which are in process groups of their own.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
