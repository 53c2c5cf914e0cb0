"""Every changing `admin` command meets its obstacles, and what it says must agree with what it has done.

All cells share one cluster, and each has a name of its own, `{n}`, for its accounts and namespaces. Access is lost by
Bob, who used to be an administrator. Once an obstacle is out of the way, the same command must do what is left.
"""

import contextlib
import re
import signal
import uuid
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from harness import Result, eventually, network
from harness.trees import write
from harness.twins import Person
from test_obstacles import ACCESS, CUT, HOLD, KILL, NAME, check_json

pytestmark = pytest.mark.slow

ADMINISTRATORS = "cloudsync-administrators"
# What a command must say if it fails.
REASONS = {NAME: "exists|already|another name", HOLD: "hold", ACCESS: "administrator|may not|not shared", CUT: r"\S"}


class Scene:
    def __init__(self, cluster, ann, work):
        self.cluster, self.ann, self.work = cluster, ann, work
        self.name = f"n{uuid.uuid4().hex[:8]}"
        # The answer of the last command that prepared it.
        self.made = None
        self.first_seen = {}
        write(work / "people.csv", f"login,name\n{self.name},Own\n{self.name}-2,Own\n")
        for name in ("apple", "berry"):
            write(work / "local" / name, name)

    def words(self, line):
        return [word.format(n=self.name, work=self.work, made=self.made) for word in line.split()]

    def prepare(self, line):
        self.made = self.cluster.admin.json(*self.words(line))

    def report(self, line):
        """The answer of an `admin` command, or None if its subject does not exist."""
        result = self.cluster.admin.attempt("-o", "json", "admin", *self.words(line))
        assert result.code in (0, 3) or "not_found" in result, repr(result)
        return result.json() if result.code in (0, 3) else None

    def latest_entry(self):
        return self.ann.web.query("/audit", limit=1)["lines"]


@dataclass
class Row:
    """The arguments of `admin`, and whether each part of their work is done."""

    line: str
    parts: tuple[Callable[[Scene], object], ...]
    # Commands that come first.
    after: tuple[str, ...] = ()
    # A command that takes the name, if it needs one.
    taken_by: str = ""
    # What a hold must be on to stop it, if any does.
    held: str = ""
    # A taken name stops only its first part.
    goes_on: bool = False
    # What it must say if it ends halfway.
    advice: str = ""
    # Whether a second run does the rest then. Otherwise its refusal gives the advice too.
    resumes: bool = True

    def meets(self, obstacle):
        return {NAME: self.taken_by, HOLD: self.held}.get(obstacle, True)


def shows(line, **fields):
    """The answer has these values, or lists something that has them."""

    def is_shown(scene):
        answer = scene.report(line) or []
        wanted = {key: scene.words(value)[0] if isinstance(value, str) else value for key, value in fields.items()}
        return any(wanted.items() <= row.items() for row in (answer if isinstance(answer, list) else [answer]))

    return is_shown


def lacks(line, **fields):
    return lambda scene: not shows(line, **fields)(scene)


def changes(line, pick=lambda answer: answer):
    """The answer is no longer what it was at the first look."""

    def has_changed(scene):
        value = pick(scene.report(line))
        return scene.first_seen.setdefault(line, value) != value

    return has_changed


def account(**fields):
    return shows("user show {n}", **fields)


def audited(action):
    """For a change that no command shows."""

    def is_audited(scene):
        return any(line["action"] == action for line in scene.ann.web.query("/audit", q=scene.name)["lines"])

    return is_audited


def has_file(name):
    return lambda scene: scene.ann.web.get(f"/{scene.name}/{name}").text == name


def has_team(scene):
    return scene.name in scene.ann.web.names("/")


def owns_nothing(scene):
    return all(row["owner"] != f"user/{scene.name}" or not row["bytes"] for row in scene.report("namespace list"))


USER, SERVICE, NAMESPACE = "admin user create {n}", "admin service create {n}", "admin namespace create {n}"
OWNED = NAMESPACE + " --owner user/{n}"
HOLD_SET = "admin hold set {n} --reason {n}"
MANUAL = "admin layout stage manual"
REVERT = "admin layout revert"

ROWS = {
    "user-create": Row("user create {n} --name Own --quota 1000", (account(name="Own", quota=1000),), taken_by=USER),
    "user-import": Row(
        "user import {work}/people.csv",
        (account(name="Own"), shows("user show {n}-2", name="Own")),
        taken_by=USER,
        goes_on=True,
    ),
    "user-rename": Row("user rename {n} {n}-2", (account(user_name="{n}-2"),), (USER,), taken_by=USER + "-2"),
    "user-quota": Row("user quota {n} 1000", (account(quota=1000),), (USER,)),
    "user-disable": Row("user disable {n}", (account(state="disabled"),), (USER,)),
    "user-enable": Row("user enable {n}", (account(state="active"),), (USER, "admin user disable {n}")),
    "user-reset": Row("user reset {n}", (audited("account.reset"),), (USER,)),
    "user-secure": Row("user secure {n}", (audited("account.secure"),), (USER,)),
    "user-delete": Row("user delete {n} --yes", (account(state="deleted"),), (USER,), held="~{n}"),
    "user-erase": Row(
        "user erase {n} --yes",
        (account(state="deleted"), lacks("namespace list", owner="user/{n}")),
        (USER, OWNED),
        held="~{n}",
        advice="again",
    ),
    "user-hand-over": Row(
        "user hand-over {n} --to bob --yes",
        (account(state="disabled"), shows("namespace list", name="{n}", owner="user/bob"), owns_nothing),
        (USER, OWNED, "admin import {work}/local --user {n}"),
        advice="again",
    ),
    "service-create": Row("service create {n} --name Own", (account(name="Own"),), taken_by=USER),
    "service-key": Row("service key {n} backup", (shows("service keys {n}", name="backup"),), (SERVICE,)),
    "team-create": Row(
        "team create {n} --editor ann --quota 1000",
        (shows("team list", name="{n}", quota=1000), has_team),
        taken_by="admin team create {n}",
        advice="its members",
        resumes=False,
    ),
    "team-rename": Row(
        "team rename team-{n} {n}-2",
        (lacks("team list", name="{n}"), lambda scene: f"{scene.name}-2" in scene.ann.web.names("/")),
        ("admin team create {n} --editor ann",),
        taken_by="admin team create {n}-2",
        advice="again",
    ),
    "import": Row("import {work}/local --user ann --into /{n}", (has_file("apple"), has_file("berry"))),
    "namespace-create": Row(
        "namespace create {n} --owner user/bob",
        (shows("namespace list", name="{n}", owner="user/bob"),),
        taken_by=NAMESPACE + " --owner user/ann",
    ),
    "namespace-owner": Row(
        "namespace owner {n} user/bob", (shows("namespace list", name="{n}", owner="user/bob"),), (NAMESPACE,)
    ),
    "namespace-split": Row(
        "namespace split --namespace {n} /dir",
        (changes("namespace list", len),),
        (NAMESPACE, "--namespace {n} mkdir /dir"),
    ),
    "namespace-delete": Row(
        "namespace delete {n} --yes", (lacks("namespace list", name="{n}"),), (NAMESPACE,), held="{n}"
    ),
    "namespace-undelete": Row(
        "namespace undelete {made[namespace]}",
        (shows("namespace list", name="{n}"),),
        (NAMESPACE, "--namespace {n} mkdir /dir", "admin namespace delete {n} --yes"),
    ),
    "hold-set": Row("hold set {n} --reason {n}", (shows("hold list", reason="{n}"),), (NAMESPACE,)),
    "hold-lift": Row("hold lift {n}", (lacks("hold list", reason="{n}"),), (NAMESPACE, HOLD_SET)),
    "cert-issue": Row(
        "cert issue {n} --out {work}/issued",
        (shows("cert list", holder="admin/{n}", state="valid"), lambda scene: (scene.work / "issued").exists()),
        advice="again",
    ),
    "cert-revoke": Row(
        "cert revoke admin/{n}",
        (lacks("cert list", holder="admin/{n}", state="valid"),),
        ("admin cert issue {n} --out {work}/issued",),
    ),
    "token-create": Row("token create", (changes("token list", len),)),
    "token-revoke": Row("token revoke {made[id]}", (lacks("token list", id="{made[id]}"),), ("admin token create",)),
    "tenant-create": Row("tenant create", (changes("tenant list"),)),
    "key-rotate": Row("key rotate", (changes("key list"),)),
    "key-destroy": Row("key destroy {made[tenant]} --yes", (changes("key list"),), ("admin tenant create",)),
    "rules-set": Row(
        "rules set --link-days 9 --yes", (shows("rules show", link_days=9),), ("admin rules set --link-days 8 --yes",)
    ),
    "protection-window": Row(
        "protection window 9d",
        (shows("protection show", window_ms=9 * 86_400_000),),
        ("admin protection window 8d --now",),
    ),
    "protection-audit-reads": Row(
        "protection audit-reads off",
        (shows("protection show", audit_reads=False),),
        ("admin protection audit-reads on",),
    ),
    "gc-pause": Row("gc pause", (shows("gc status", paused=True),), ("admin gc resume",)),
    "gc-resume": Row("gc resume", (shows("gc status", paused=False),), ("admin gc pause",)),
    "slot-balance": Row("slot balance off", (shows("slot list", balance_above=None),), ("admin slot balance on",)),
    "layout-stage-manual": Row("layout stage manual", (changes("layout show"),), (REVERT,)),
    "layout-revert": Row("layout revert", (changes("layout show"),), (MANUAL,)),
    "backup-create": Row("backup create {work}/backups", (shows("backup list {work}/backups", damaged=False),)),
}

# The commands without a row, named like their man pages.
NO_ROW = {
    "They change nothing in the cluster": """
        archive-audit archive-get archive-points archive-report archive-status archive-verify audit audit-verify
        backup-list backup-verify bloom-status cert-list cluster-status directory-status disk-list gc-explain gc-status
        heal-status hold-list key-list layout-plan layout-show link-list lost-list meta-compare namespace-list node-list
        plan protection-show protection-usage region-lag region-list region-stranded rules-show service-keys
        service-list slot-list slot-show team-list tenant-list token-list user-export user-guests user-invite user-list
        user-show verify""",
    "They work on the files of a stopped node, without a connection or rights to lose": """
        archive-restore backup-restore cert-recover meta-forget meta-recover meta-skip node-readdress""",
    "They need disks, nodes, regions or keys to spare, which the shared cluster has not": """
        cluster-grow disk-adopt disk-remove-lost key-change-unlock layout-apply layout-stage-automatic
        layout-stage-drain layout-stage-replace layout-stage-use node-remove region-add region-evacuate region-move
        region-policy region-remove region-resume""",
    "They need an archive, a directory, an identity provider or a mail server": """
        archive-drill archive-end-rehearsal archive-off archive-recover archive-set directory-allow-removals
        directory-scim-token directory-sync user-link user-welcome""",
    "They start or stop a job that goes on without them": "disk-scrub gc-start jobs slot-cancel slot-move",
    "They are one request, about something that a person must first have made": """
        break-glass link-remove protection-release user-confirm user-promote user-reset-codes""",
}


def test_every_admin_command_has_a_row_or_a_reason(cluster, work):
    cluster.cloudsync("man", work / "man")
    pages = {page.stem.removeprefix("cloudsync-admin-") for page in (work / "man").glob("cloudsync-admin-*.1")}
    # These run by themselves, although another command's name begins with theirs.
    prefixes = {"audit", "user-reset"}
    commands = {page for page in pages if not any(other.startswith(f"{page}-") for other in pages)} | prefixes
    assert sorted(commands) == sorted([*ROWS, *" ".join(NO_ROW.values()).split()])


@pytest.fixture(scope="module")
def office(module_cluster):
    """Ann, who is an administrator, Bob's program, and the computer on which the commands run."""
    with network.new_namespace() as is_entered:
        if not is_entered:
            pytest.skip("this user cannot create network namespaces")
        module_cluster.up("--no-search")
        laptop = network.Host(module_cluster.sandbox, "laptop")
        laptop.share_loopback(0)
        ann, bob = Person.join(module_cluster, "ann"), module_cluster.user("bob")
        module_cluster.admin("group", "add", ADMINISTRATORS, "ann", "bob")
        module_cluster.admin("group", "remove", ADMINISTRATORS, "bob")
        yield ann, bob, laptop


def interrupt(program, command, obstacle, scene, laptop):
    """Lets the command run a few milliseconds at a time until its first change is audited, and then cuts or ends it."""
    before, process = scene.latest_entry(), laptop.runs(program).spawn(*command)

    def has_begun():
        process.send(signal.SIGSTOP)
        if not process.is_running or scene.latest_entry() != before:
            return True
        process.send(signal.SIGCONT)
        return False

    eventually(has_begun, longest_pause=0.003)
    with contextlib.ExitStack() as undo:
        if obstacle == CUT:
            laptop.cut()
            undo.callback(laptop.reconnect)
        else:
            process.send(signal.SIGTERM)
        process.send(signal.SIGCONT)
        code = process.wait()
    return Result(tuple(command), code, process.out.read_bytes(), process.log.read_bytes())


CELLS = [(name, obstacle) for name, row in ROWS.items() for obstacle in (*REASONS, KILL) if row.meets(obstacle)]


@pytest.mark.root
@pytest.mark.parametrize(("name", "obstacle"), CELLS)
def test_an_admin_command_says_what_it_has_done(module_cluster, office, work, name, obstacle):
    (ann, bob, laptop), row, admin = office, ROWS[name], module_cluster.admin
    scene, is_json = Scene(module_cluster, ann, work), CELLS.index((name, obstacle)) % 2

    def find_left():
        return [number for number, is_done in enumerate(row.parts) if not is_done(scene)]

    for line in row.after:
        scene.prepare(line)
    command = [*["-o", "json"] * is_json, *["--timeout", "3"] * (obstacle == CUT), "admin", *scene.words(row.line)]
    everything = find_left()
    assert len(everything) == len(row.parts), "all is still to do"
    with contextlib.ExitStack() as undo:
        if obstacle == NAME:
            admin(*scene.words(row.taken_by))
        elif obstacle == HOLD:
            admin("admin", "hold", "set", *scene.words(row.held), "--reason", "case A")
            undo.callback(admin, "admin", "hold", "lift", *scene.words(row.held))
        if obstacle in (CUT, KILL):
            result = interrupt(admin, command, obstacle, scene, laptop)
        else:
            result = (bob if obstacle == ACCESS else admin).attempt(*command)
        left = find_left()

    assert result.code in (0, 1, 4, 143), repr(result)
    assert not (result and left), f"it has succeeded without parts {left}: {result!r}"
    if obstacle == NAME and row.goes_on:
        assert left == [0], f"it does the rest: {result!r}"
        assert scene.name.encode() in result.stderr, f"it names what it has left: {result!r}"
    elif obstacle not in (CUT, KILL):
        assert left == everything, f"it is refused before any change: {result!r}"
    is_halfway = obstacle in (CUT, KILL) and 0 < len(left) < len(everything)
    assert not is_halfway or row.advice in result, f"it says what to do: {result!r}"
    # A signal may end a command without a word, unless that leaves half of its work.
    if not result and (obstacle != KILL or is_halfway):
        assert re.search(REASONS.get(obstacle, r"\S"), result.output), f"it gives the reason: {result!r}"
    if is_json:
        check_json(result)
    if is_halfway and not row.resumes:
        assert row.advice in admin.refusal("admin", *scene.words(row.line))
    elif left and obstacle != NAME:
        again = admin("admin", *scene.words(row.line))
        assert not find_left(), f"a second run does the rest: {again!r}, after {result!r}"
