"""The programs under test, and what tells one build of them from another."""

import os
import re
import shutil
from collections.abc import Sequence
from pathlib import Path

from suite.inputs import Inputs, build_settings, file_digest

WEB_APP = "apps/web/dist"


def set_aside(built: Path) -> Path:
    """Links a profile's programs into a directory in which a later build does not replace them."""
    tested = built.parent / "tested" / built.name
    shutil.rmtree(tested, ignore_errors=True)
    tested.mkdir(parents=True)
    for program in built.iterdir():
        if program.is_file() and os.access(program, os.X_OK):
            (tested / program.name).hardlink_to(program)
    return tested


def digest_without_web_app(program: Path, sources: Sequence[str], build_start: float) -> str:
    """Of everything else that cargo has made the program from. Few tests ever ask for a page."""
    listed = program.with_suffix(".d").read_text().partition(": ")[2]
    names = [os.path.relpath(name.replace("\\ ", " ")) for name in re.split(r"(?<!\\)\s+", listed.strip())]
    files = [name for name in names if not name.startswith(WEB_APP)] + build_settings(sources)
    is_settled = all(Path(name).is_file() and Path(name).stat().st_mtime < build_start for name in files)
    return Inputs(files).digest() if is_settled else file_digest(str(program))
