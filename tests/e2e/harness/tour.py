"""The tour in the README."""

import shutil
from pathlib import Path

from harness.programs import ROOT

# Runs it in its directory, stopping at the first line that fails.
TOUR_COMMAND = ("bash", "-euxo", "pipefail", "tour.sh")


def prepare_tour(directory: Path) -> str:
    """Creates a directory with the tour and the files of the repository that it uses. Returns the tour's lines."""
    after_mark = (ROOT / "README.md").read_text().partition("<!-- tour -->")[2]
    lines = after_mark.partition("```sh\n")[2].partition("```")[0]
    (directory / "tools").mkdir(parents=True)
    shutil.copy(ROOT / "tools/binary.sh", directory / "tools")
    shutil.copy(ROOT / "README.md", directory)
    shutil.copytree(ROOT / "docs", directory / "docs")
    (directory / "tour.sh").write_text(lines)
    return lines
