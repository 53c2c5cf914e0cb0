"""What the rules for readers cost: the measured program and the one that BEFORE_BIN names take turns.

RUNS sets the number of turns (21).
"""

from pathlib import Path

from harness import Cluster
from measuring import timed
from turns import compare

PEOPLE_COUNT, FILE_COUNT = 1000, 10_000
DEEP = "/a/b/c/d/e"


class Office:
    """A node on which a member reads a deep folder through a share of its top."""

    def __init__(self, cluster: Cluster, files: Path) -> None:
        self.owner, self.member = cluster.user("owner"), cluster.user("member")
        self.people = [cluster.create_account(f"user{number}").login for number in range(PEOPLE_COUNT)]
        self.owner("mkdir", "-p", DEEP.rpartition("/")[0])
        self.owner("put", files, DEEP)
        self.folder = f"id:{self.owner.json('share', '/a', 'member')['namespace']}"

    def turn(self) -> dict[str, float]:
        owner, people, inner = self.owner, self.people, DEEP.removeprefix("/a")
        times = {f"`share` with {PEOPLE_COUNT:,} people": timed(owner, "share", "/a", *people)}
        times["`access revoke` them"] = timed(owner, "--namespace", self.folder, "access", "revoke", *people)
        owner("share", "/a", *people)
        times["`unshare` them"] = timed(owner, "unshare", "/a", *people)
        listing = timed(self.member, "--namespace", self.folder, "ls", inner)
        return times | {f"A member lists {FILE_COUNT:,} files, five folders deep": listing}


def make_input(files: Path) -> None:
    for number in range(FILE_COUNT):
        (files / str(number)).write_text(str(number))


def run() -> None:
    compare(make_input, lambda cluster, files: Office(cluster, files).turn, 21)
