"""Every command that changes a folder meets every obstacle, and what it says must agree with what it has done.

Bob runs the commands in a folder of Ann's that he manages. A row names the parts of its work, each with a look at the
cluster that tells whether it is done. Text and JSON take turns from cell to cell.
"""

import contextlib
import json
import re
import signal
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from harness import Result, eventually, network
from harness.trees import write
from harness.twins import Person
from harness.web_api import expect

pytestmark = pytest.mark.slow

QUOTA, LOCK, HOLD, ACCESS, NAME, CUT, KILL = "quota", "lock", "hold", "access", "name", "connection", "kill"
# What a command must say if it fails.
REASONS = {
    "nothing": r"\A\Z",
    QUOTA: "quota",
    LOCK: "lock",
    HOLD: "hold",
    ACCESS: "access|may not|not shared",
    NAME: "exists|already|conflict",
    CUT: r"\S",
    KILL: r"\S",
}
FILES = ("apple", "berry", "gone", "dir/apple", "dir/berry")
TAKEN = "somebody else's"


class Scene:
    """Bob has got FILES with their old content. Since then, he has deleted `gone`, and edited `apple` and `berry`."""

    def __init__(self, ann, bob, work):
        self.ann, self.bob, self.work = ann, bob, work
        self.top, self.own = f"/t{uuid.uuid4().hex[:8]}", f"/o{uuid.uuid4().hex[:8]}"
        for folder in ("dir", "into"):
            ann.web.mkdir(f"{self.top}/{folder}")
        for name in FILES:
            self.put(ann, name, f"old {name}")
        self.ns = ann.cli.json("share", self.top, "bob", "--role", "manager")["namespace_str"]
        self.change({"op": "mount", "path": self.top, "shared": self.ns})
        self.moment = round(time.time() + 0.001, 3)
        eventually(lambda: time.time() > self.moment + 0.001)
        self.change({"op": "remove", "path": f"{self.top}/gone"})
        for name in ("apple", "berry"):
            self.put(bob, name, f"edited {name}")
        bob.web.mkdir(f"{self.own}/dir")
        self.own_file = f"{self.own}/dir/apple"
        expect(bob.web.put(self.own_file, b"Bob's"), 200)

    def put(self, person, name, text):
        expect(person.web.put(f"{self.top}/{name}", text.encode()), 200)

    def change(self, change):
        (result,) = self.bob.web.change(change)
        assert result["ok"], result

    def text(self, name):
        response = self.ann.web.get(f"{self.top}/{name}")
        return response.text if response.status == 200 else None

    def names(self, folder=""):
        return self.ann.web.names(f"{self.top}/{folder}".rstrip("/"))

    def members(self):
        return {grant["who"] for grant in self.ann.web.query("/access", ns=self.ns)["grants"]}

    def is_pinned(self):
        return self.ann.web.query("/versions", path=f"{self.top}/apple")["versions"][0]["pin"] is not None

    def is_locked_by_bob(self):
        return any(lock["holder"]["login"] == "bob" for lock in self.ann.web.query("/locks", path=self.top)["locks"])

    def words(self, line):
        values = {"top": self.top, "own": self.own, "ns": self.ns, "moment": f"{self.moment:.3f}", "work": self.work}
        if "{trashed}" in line:
            rows = self.bob.cli.json("trash", "list")
            values["trashed"] = next(row["id"] for row in rows if row["path"] == f"{self.top}/gone")
        return [word.format(**values) for word in line.split()]


@dataclass
class Row:
    """A command line, and by the name that a failure must mention, whether each part of its work is done."""

    line: str
    parts: dict[str, Callable[[Scene], object]]
    # Besides a loss of access, these must make it fail. Any other may.
    stopped_by: tuple[str, ...] = ()
    # Where the lock and the other file are put.
    locked: str = "apple"
    taken: str = "into/cherry"
    # It is meant to replace a file that has the name.
    replaces: bool = False
    # It would remove the other file if that were Bob's, so it must name it and fail.
    spares: bool = False
    # A command of Bob's that comes first.
    after: str = ""
    # Whether nothing is lost, however far it has come.
    keeps: Callable[[Scene], object] = lambda scene: True


def has(name, text):
    return lambda scene: scene.text(name) == text


def made(name):
    return lambda scene: name in scene.names("into") and scene.text(f"into/{name}") != TAKEN


def removed(name):
    return lambda scene: name not in scene.names()


def moved(name):
    return lambda scene: name not in scene.names() and scene.text(f"into/{name}") == f"edited {name}"


def fetched(name):
    return lambda scene: (path := scene.work / "got" / name).exists() and path.read_text() == f"old dir/{name}"


def member(login, is_one=True):
    return lambda scene: (login in scene.members()) == is_one


def each(goal, *names):
    return {name: goal(name) for name in names}


def has_left_bobs(scene):
    return scene.bob.web.get(scene.own_file).status == 404


UPLOADED = {name: has(name, f"a longer, local {name}") for name in ("apple", "cherry")}
BACK = {"gone": has("gone", "old gone")}
AS_GIVEN = {name: has(name, f"old {name}") for name in ("apple", "berry", "gone")}
NOT_MEMBERS = {login: member(login, False) for login in ("cyd", "dee")}
IN_FOLDER = "--namespace id:{ns} "

ROWS = {
    "put": Row("put {work}/local {top}", UPLOADED, (QUOTA, LOCK), taken="cherry", replaces=True),
    "sync": Row(
        "sync --once {work}/local {top}",
        UPLOADED,
        (QUOTA, LOCK, NAME),
        taken="cherry",
        after="sync --once {work}/local {top}",
    ),
    "get": Row("get {top}/dir {work}/got", each(fetched, "apple", "berry")),
    "mkdir": Row("mkdir {top}/into/cherry", each(made, "cherry"), (NAME,), locked="into"),
    "ln": Row("ln apple {top}/into/cherry", each(made, "cherry"), (LOCK, NAME), locked="into"),
    "cp": Row(
        "cp {top}/apple {top}/berry {top}/into",
        {name: has(f"into/{name}", f"edited {name}") for name in ("apple", "berry")},
        (QUOTA, NAME),
        taken="into/apple",
    ),
    "cp -r": Row(
        "cp -r {top}/dir {top}/into",
        {"dir": made("dir")} | {name: has(f"into/dir/{name}", f"old dir/{name}") for name in ("apple", "berry")},
        (QUOTA, LOCK, NAME),
        locked="into",
        taken="into/dir",
    ),
    "mv": Row(
        "mv {top}/apple {top}/berry {top}/into",
        each(moved, "apple", "berry"),
        (LOCK, NAME),
        taken="into/apple",
        keeps=lambda scene: all(f"edited {n}" in (scene.text(n), scene.text(f"into/{n}")) for n in ("apple", "berry")),
    ),
    "mv to another owner": Row(
        "mv {own}/dir {top}/into",
        {"into": has("into/dir/apple", "Bob's"), "dir": has_left_bobs},
        (QUOTA, LOCK, NAME),
        locked="into",
        taken="into/dir",
        keeps=lambda scene: not has_left_bobs(scene) or scene.text("into/dir/apple") == "Bob's",
    ),
    "rm": Row("rm {top}/apple {top}/berry", each(removed, "apple", "berry"), (LOCK,)),
    "rm -r": Row("rm -r {top}/dir", each(removed, "dir"), (LOCK,), locked="dir/apple"),
    "restore": Row("restore {top}/gone", BACK, (QUOTA, NAME), taken="gone"),
    "restore --version": Row("restore {top}/apple --version 1", {"apple": has("apple", "old apple")}, (LOCK,)),
    "restore --ago": Row("restore {top} --ago 1h", AS_GIVEN, (QUOTA, LOCK), taken="gone", replaces=True),
    "rewind": Row("rewind {top} --to {moment} --yes", AS_GIVEN, (QUOTA, LOCK), spares=True),
    "trash-restore": Row("trash restore {trashed}", BACK, (QUOTA, NAME), taken="gone"),
    "trash-empty": Row("trash empty {top} --yes", {"gone": lambda scene: not scene.ann.trash(scene.top)}, (HOLD,)),
    "pin": Row("pin {top}/apple", {"apple": Scene.is_pinned}),
    "unpin": Row("unpin {top}/apple", {"apple": lambda scene: not scene.is_pinned()}, after="pin {top}/apple"),
    "lock": Row("lock {top}/apple", {"apple": Scene.is_locked_by_bob}, (LOCK,)),
    "unlock": Row(
        "unlock {top}/apple",
        {"apple": lambda scene: not scene.is_locked_by_bob()},
        locked="berry",
        after="lock {top}/apple",
    ),
    "share": Row("share {top} cyd dee", each(member, "cyd", "dee")),
    "unshare": Row("unshare {top} cyd dee", NOT_MEMBERS, after="share {top} cyd dee"),
    "access-grant": Row(IN_FOLDER + "access grant viewer cyd dee", each(member, "cyd", "dee")),
    "access-revoke": Row(IN_FOLDER + "access revoke cyd dee", NOT_MEMBERS, after="share {top} cyd dee"),
    "shared-add": Row("shared add id:{ns} {own}/too", {"too": lambda scene: "too" in scene.bob.web.names(scene.own)}),
    "shared-leave": Row("shared leave id:{ns}", {"bob": member("bob", False)}),
    "link-create": Row(
        "link create {top}/apple",
        {"apple": lambda scene: scene.ann.web.query("/links", path=f"{scene.top}/apple")["links"]},
    ),
}

# The commands without a row, named like their man pages.
NO_ROW = {
    "They change nothing in the cluster": """
        access-explain access-list access-reach access-who alarm-list cat completions device-list device-waiting doctor
        du export extract find group-list group-members history key-list link-list link-log locks ls man policy-preview
        policy-show stat support-bundle sync-add sync-app sync-conflicts sync-exclude sync-include sync-limit sync-list
        sync-menu-copy-link sync-menu-history sync-menu-install sync-menu-remove sync-pause sync-quit sync-remove
        sync-status sync-why token-list top trash-list version watch webhook-list whoami""",
    "They change an account, a group or a setting, and no file": """
        access-close access-give access-open alarm-dismiss codes-off codes-on device-allow device-remove group-add
        group-create group-delete group-remove group-rename key-create key-expire key-rotate link-remove link-resume
        login logout passwd policy-set token-create token-revoke uploads webhook-create webhook-remove""",
    "They are other ways to what has a row": """
        sync-daemon sync-menu-copy-public-link sync-menu-lock sync-menu-unlock sync-resolve sync-resume""",
    "They run until they are stopped, or set up a node": "edge init join mount node renew up",
}


def test_every_command_has_a_row_or_a_reason(cluster, work):
    cluster.cloudsync("man", work / "man")
    pages = {page.stem.removeprefix("cloudsync-") for page in (work / "man").glob("cloudsync-*.1")}
    commands = {page for page in pages if not any(other.startswith(f"{page}-") for other in pages)} | {"sync"}
    users = {command for command in commands if command.split("-")[0] not in ("admin", "dev")}
    assert users == {name.split()[0] for name in ROWS} | set(" ".join(NO_ROW.values()).split())


@pytest.fixture(scope="module")
def office(module_cluster):
    """Ann, Bob, and the computer on which Bob runs the commands."""
    with network.new_namespace() as is_entered:
        if not is_entered:
            pytest.skip("this user cannot create network namespaces")
        module_cluster.up("--no-search")
        laptop = network.Host(module_cluster.sandbox, "laptop")
        laptop.share_loopback(0)
        for login in ("cyd", "dee"):
            module_cluster.create_account(login)
        yield Person.join(module_cluster, "ann"), Person.join(module_cluster, "bob"), laptop


def put_in_the_way(obstacle, row, scene, admin, undo):
    if obstacle == QUOTA:
        admin("admin", "user", "quota", "ann", "1")
        undo.callback(admin, "admin", "user", "quota", "ann", "1GB")
    elif obstacle == LOCK:
        expect(scene.ann.web.post("/locks", {"path": f"{scene.top}/{row.locked}"}), 204)
    elif obstacle == HOLD:
        admin("admin", "hold", "set", f"id:{scene.ns}", "--reason", "case A")
    elif obstacle == ACCESS:
        scene.ann.cli("unshare", scene.top, "bob")
    elif obstacle == NAME:
        scene.put(scene.ann, row.taken, TAKEN)


def freeze_halfway(process, row, scene):
    """Lets the command run a few milliseconds at a time, until it has changed something or has ended."""

    def has_begun():
        process.send(signal.SIGSTOP)
        if not process.is_running or scene.names("into") or any(done(scene) for done in row.parts.values()):
            return True
        process.send(signal.SIGCONT)
        return False

    eventually(has_begun, longest_pause=0.003)


def run(command, obstacle, row, scene, laptop):
    process = laptop.runs(scene.bob.cli).spawn(*command)
    with contextlib.ExitStack() as undo:
        if obstacle in (CUT, KILL):
            freeze_halfway(process, row, scene)
            if obstacle == CUT:
                laptop.cut()
                undo.callback(laptop.reconnect)
            else:
                process.send(signal.SIGTERM)
            process.send(signal.SIGCONT)
        code = process.wait()
    return Result(tuple(command), code, process.out.read_bytes(), process.log.read_bytes())


def check_json(result):
    errors = [json.loads(line)["error"] for line in result.stderr.splitlines()]
    assert all(error["kind"] and error["message"] for error in errors), repr(result)
    if result:
        assert (errors, bool(result.json())) == ([], True), repr(result)
    elif result.stdout:
        result.json()


def check_words(result, name, obstacle, parts, left):
    """What a command says when it has failed."""
    is_partial = 0 < len(left) < len(parts)
    # One request is done or not, and a signal may end its command without a word.
    if obstacle != KILL or is_partial:
        assert re.search(REASONS[obstacle], result.output), f"it gives the reason: {result!r}"
    # Sync counts its conflicts, and `sync conflicts` names them.
    if is_partial and obstacle not in (CUT, KILL) and (name, obstacle) != ("sync", NAME):
        assert all(part in result for part in left), f"it names {left}: {result!r}"
        assert not any(part.encode() in result.stderr for part in parts - left), f"and only those: {result!r}"


@pytest.mark.root
@pytest.mark.parametrize("obstacle", REASONS)
@pytest.mark.parametrize("name", ROWS)
def test_a_command_says_what_it_has_done(module_cluster, office, work, name, obstacle):
    (ann, bob, laptop), row = office, ROWS[name]
    scene, is_json = Scene(ann, bob, work), (list(ROWS).index(name) + list(REASONS).index(obstacle)) % 2

    def find_left():
        return {part for part, is_done in row.parts.items() if not is_done(scene)}

    with contextlib.ExitStack() as undo:
        # Each folder that he keeps would slow down the later cells.
        undo.callback(bob.web.change, {"op": "remove", "path": scene.top})
        if row.after:
            bob.cli(*scene.words(row.after))
        for part in UPLOADED:
            write(work / "local" / part, f"a longer, local {part}")
        command = [*["-o", "json"] * is_json, *["--timeout", "3"] * (obstacle == CUT), *scene.words(row.line)]
        assert find_left() == row.parts.keys(), "all is still to do"
        put_in_the_way(obstacle, row, scene, module_cluster.admin, undo)
        # A loss of access also ends a lock and a membership.
        has_work = bool(find_left())
        result = run(command, obstacle, row, scene, laptop)
        left = find_left()

    assert result.code in (0, 1, 4, 143), repr(result)
    assert not (result and left), f"it has succeeded without {left}: {result!r}"
    if obstacle == NAME and row.spares:
        assert (result.code, left, row.taken in result) == (1, set(), True), repr(result)
    elif has_work and obstacle not in (CUT, KILL):
        assert result or left, f"it has failed, although all is done: {result!r}"
        assert not (result and obstacle in (ACCESS, *row.stopped_by)), f"the obstacle stops it: {result!r}"
    if has_work and not result and not (obstacle == NAME and row.spares):
        check_words(result, name, obstacle, row.parts.keys(), left)
    if is_json:
        check_json(result)
    assert row.keeps(scene), f"nothing is lost: {result!r}"
    if obstacle == NAME and not row.replaces:
        assert scene.text(row.taken) == TAKEN, f"the other file stays: {result!r}"
