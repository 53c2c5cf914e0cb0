"""What it costs to know, and not guess, that a file is unchanged or safe. Two programs take turns (turns.py).

FILES sets the number of files for `put` (100,000), of which a tenth are synced. RUNS sets the number of turns (5).
"""

import itertools
import shutil
from pathlib import Path

from harness import Cluster
from measuring import setting, timed
from turns import Turn, compare

FILE_COUNT, FILES_PER_FOLDER = setting("FILES", 100_000), 100


def make_input(files: Path) -> None:
    for number in range(FILE_COUNT):
        folder = files / str(number % 10) / str(number // (10 * FILES_PER_FOLDER))
        folder.mkdir(parents=True, exist_ok=True)
        (folder / str(number)).write_text(str(number))


def prepare(cluster: Cluster, files: Path) -> Turn:
    owner, numbers = cluster.user("owner"), itertools.count()
    owner("put", files, "/files")

    def turn() -> dict[str, float]:
        login = cluster.create_account(f"user{next(numbers)}").login
        sender, receiver = (cluster.sign_in(login, f"{login}-{name}") for name in ("sender", "receiver"))
        shutil.copytree(files / "0", cluster.work / f"{login}-sent")
        synced = f"The first sync of {FILE_COUNT // 10:,} files"
        return {
            f"A second `put` of {FILE_COUNT:,} unchanged files": timed(owner, "put", files, "/files"),
            f"{synced}, up": timed(sender, "sync", "--once", f"./{login}-sent"),
            f"{synced}, down": timed(receiver, "sync", "--once", f"./{login}-received"),
        }

    return turn


def run() -> None:
    compare(make_input, prepare, 5)
