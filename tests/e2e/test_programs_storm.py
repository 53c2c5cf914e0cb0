"""Git and SQLite work at random in two synced folders and a mount, which are killed and cut off.

The seed fixes the random choices, but the timing of real processes differs from run to run. STORM_SECONDS sizes the
acceptance run.
"""

import os
import random
import threading
import time
from collections import Counter

import pytest

from harness import eventually
from harness.random_user import snapshot
from harness.trees import write
from harness.workplaces import MountedPlace, exchange, start_places
from harness.writers import git

SECONDS = int(os.environ.get("STORM_SECONDS", "600"))
SEED = int(os.environ.get("SEED", "1"))


class Developer:
    """Works at one place. Git may refuse, as it does while a lock is taken or a file is in the way."""

    def __init__(self, sandbox, place, rng):
        self.place, self.rng, self.count = place, rng, 0
        self.git, self.sqlite = git(sandbox, place.folder / "code"), sandbox.program("sqlite3", place.folder / "n.db")
        self.commits, self.stashes, self.rows = set(), set(), set()
        # Held while a program runs that a killed mount would take with it.
        self.running = threading.Lock()
        self.is_down = self.is_done = False
        self.editor = threading.Thread(target=self.look)

    def look(self):
        while not self.is_done:
            with self.running:
                self.git.attempt("status")
            time.sleep(0.5)

    def act(self):
        self.count += 1
        actions = [self.commit, self.insert, self.branch, self.switch, self.rebase, self.stash, self.gc]
        [action] = self.rng.choices(actions, [10, 8, 1, 1, 1, 1, 0.5])
        try:
            return action.__name__ if not self.is_down and action(f"{self.place.name}-{self.count}") else "refused"
        except OSError:
            return "refused"

    def commit(self, name):
        write(self.place.folder / "code" / name, name)
        is_done = self.git.attempt("add", name) and self.git.attempt("commit", "-qm", name)
        self.commits |= {name} if is_done else set()
        return is_done

    def insert(self, name):
        crash = [".dbconfig no_ckpt_on_close on"] * (self.rng.random() < 0.2)
        is_done = self.sqlite.attempt(*crash, f"INSERT INTO notes VALUES ('{name}', randomblob(3000))")
        self.rows |= {name} if is_done else set()
        return is_done

    def other_branch(self):
        return self.rng.choice(self.git.attempt("branch", "--format=%(refname:short)").text.split()[-3:] or ["main"])

    def branch(self, name):
        return self.git.attempt("switch", "-qc", f"topic-{name}")

    def switch(self, _):
        return self.git.attempt("switch", "-q", self.other_branch())

    def rebase(self, _):
        is_done = self.git.attempt("rebase", "-q", self.other_branch())
        with self.running:
            eventually(lambda: not (self.place.folder / "code/.git/rebase-merge").exists() or self.give_up())
        return is_done

    def give_up(self):
        return self.git.attempt("rebase", "--abort") or self.git.attempt("rebase", "--quit")

    def stash(self, name):
        write(self.place.folder / "code" / name, name)
        is_done = self.git.attempt("add", name) and self.git.attempt("stash", "push", "-qm", name)
        self.stashes |= {name} if is_done else set()
        return is_done

    def gc(self, _):
        return self.git.attempt("gc", "-q")

    def kill(self):
        with self.running:
            self.place.kill()
        self.is_down = isinstance(self.place, MountedPlace)
        return self.restart

    def restart(self):
        self.place.start()
        self.is_down = False

    def cut(self):
        self.place.host.cut()
        return self.place.host.reconnect


def storm(developers, rng, seconds):
    counts, ongoing, end = Counter(), {}, time.monotonic() + seconds
    while time.monotonic() < end:
        counts[rng.choice(developers).act()] += 1
        time.sleep(rng.choices([0, 0.3, 2], [50, 45, 5])[0])
        for victim in [victim for victim in ongoing if rng.random() < 0.1]:
            ongoing.pop(victim)()
        victim = rng.choice(developers)
        if rng.random() < 0.05 and victim not in ongoing:
            fault = rng.choice([victim.kill, victim.cut])
            ongoing[victim] = fault()
            counts[fault.__name__] += 1
    for mend in ongoing.values():
        mend()
    return counts


def come_to_rest(developers):
    """Answers the questions about the many files that a switch of branches deletes."""
    for developer in developers:
        place = developer.place
        developer.sqlite.attempt("SELECT count(*) FROM notes")
        if isinstance(place, MountedPlace):
            place.mount.status("--delete")
        elif place.status()["guard"]:
            place.cloudsync("sync", "resume", "--delete", place.folder)
        for alarm in place.status().get("alarms", []):
            place.cloudsync("alarm", "dismiss", alarm["device"])
    places = [developer.place for developer in developers]
    are_synced = [place.settle() for place in places * 2][len(places) :]
    assert all(are_synced), [place.text() for place in places]
    return True


def shared_part(place):
    """Without Git's directory, of which the manual lists what stays local."""
    return {
        path: state for path, state in snapshot(place.folder).items() if ".git/" not in path and "n.db-" not in path
    }


def check_repository(developer, developers):
    program = developer.git
    assert program("fsck", "--strict", "--no-dangling"), "the repository is intact"
    log = program("log", "--branches", "HEAD", "--no-renames", "--name-status", "--format=%x00%s").text
    commits = [entry.split() for entry in log.split("\0")[1:]]
    made = set().union(*(each.commits for each in developers))
    assert made - {name for name, *_ in commits} == set(), "every commit is on a branch"
    for name, *changes in (commit for commit in commits if commit[0] in made):
        # A file whose own commit was refused is still staged.
        is_staged = all(
            kind == "A" and path[0] == name[0] for kind, path in zip(changes[::2], changes[1::2], strict=True)
        )
        assert (is_staged, name in changes) == (True, True), f"{name} holds what its author staged: {changes}"
    stashed = {line.split()[-1] for line in program("log", "--all", "--reflog", "--format=%s").text.splitlines()}
    assert set().union(*(each.stashes for each in developers)) - stashed == set(), "no stash is lost"


@pytest.mark.root
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(
    "seconds", [pytest.param(40, marks=pytest.mark.slow), pytest.param(SECONDS, marks=pytest.mark.acceptance)]
)
def test_git_and_sqlite_lose_nothing(private_network, cluster, sandbox, work, seconds):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    places, rng = start_places(cluster, "sync", "sync", "mount"), random.Random(SEED)
    developers = [Developer(sandbox, place, rng) for place in places]
    first = developers[0]
    first.sqlite("PRAGMA journal_mode = WAL; CREATE TABLE notes (mark PRIMARY KEY, body)")
    git(sandbox, first.place.folder)("init", "-q", "-b", "main", "code")
    assert first.commit("a-0")
    exchange(*places)
    try:
        for developer in developers:
            developer.editor.start()
        print("work and faults:", dict(storm(developers, rng, seconds)))
    finally:
        for developer in developers:
            developer.is_done = True
            developer.editor.join()

    assert eventually(lambda: come_to_rest(developers), 240), "all say that they are synced"
    assert shared_part(places[0]) == shared_part(places[1]) == shared_part(places[2])
    assert len({developer.git("show-ref", "--head").text for developer in developers}) == 1, "all have the same refs"
    for developer in developers:
        check_repository(developer, developers)
    conflicts = [each["mine"] for each in ann.json("sync", "conflicts") if each["path"] == "/box/n.db"]
    contents = [ann("cat", "--version", side["version"], side["path"]).stdout for side in conflicts]
    lost = [write(work / f"lost-{number}.db", content) for number, content in enumerate(contents)]
    found = set()
    for database in [place.folder / "n.db" for place in places] + lost:
        verdict, *rows = sandbox.run("sqlite3", database, "PRAGMA integrity_check; SELECT mark FROM notes").text.split()
        assert verdict == "ok", database
        found.update(rows)
    assert set().union(*(developer.rows for developer in developers)) - found == set(), "no row is lost"
    print(len(found), "rows are in the file or in", len(lost), "listed conflicts")
