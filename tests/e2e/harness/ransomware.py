"""Documents, and a script that encrypts them as ransomware does."""

import os
from pathlib import Path

from harness.trees import write


def write_documents(folder: Path, count: int) -> None:
    for number in range(count):
        write(folder / f"{number // 500}/report-{number}.txt", f"Report {number}: all is well.\n" * 40)


def encrypt(folder: Path) -> None:
    """Overwrites every document, renames every other one, and leaves a note."""
    for number, path in enumerate(sorted(folder.glob("*/*.txt"))):
        path.write_bytes(os.urandom(path.stat().st_size + 16))
        if number % 2:
            path.rename(path.with_suffix(".txt.locked"))
    write(folder / "HOW_TO_PAY.txt", "Send coins.\n")


def contents(folder: Path) -> dict[Path, bytes]:
    files = (path for path in folder.rglob("*") if path.is_file() and ".cloudsync" not in str(path.relative_to(folder)))
    return {path.relative_to(folder): path.read_bytes() for path in files}
