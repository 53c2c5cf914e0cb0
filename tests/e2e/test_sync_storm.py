"""Three devices do random work while their daemons are killed, suspended and cut off, and nodes are killed.

All trees must end up equal, and no content may be lost. The seed fixes the random choices, but the timing of real
processes differs from run to run. SEEDS and STEPS size the acceptance run.

The same happens with one device on each kind of real file system, which is remounted, while real programs write.
DISK_SEEDS, DISK_ROUNDS and DISK_STEPS size those runs.
"""

import os
import random
import shutil
import signal
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually, network, writers
from harness.devices import Device, new_pair
from harness.file_systems import KINDS, FileSystem
from harness.random_user import PROGRAMS_DIR, RandomUser, digest, digests, snapshot
from harness.trees import write

REMOTE = "/storm"
SETTLE_SECONDS = 180
SEEDS = [int(seed) for seed in os.environ.get("SEEDS", "1 2 3").split()]
STEPS = int(os.environ.get("STEPS", "3000"))
DISK_SEEDS = [int(seed) for seed in os.environ.get("DISK_SEEDS", "1").split()]
DISK_ROUNDS = int(os.environ.get("DISK_ROUNDS", "3"))
DISK_STEPS = int(os.environ.get("DISK_STEPS", "200"))


class Victim:
    """A device whose daemon suffers faults. Each fault returns the function that ends it."""

    def __init__(self, device, number, is_isolated):
        self.device, self.daemon = device, None
        self.faults = [self.kill, self.suspend]
        self.sync = device.sync
        if is_isolated:
            self.host = network.Host(device.cloudsync.sandbox, device.name)
            self.host.share_loopback(number)
            self.sync = self.host.runs(device.sync)
            self.faults.append(self.cut)

    def start(self):
        self.daemon = self.sync.spawn("daemon", "--timeout", 5, "--page", "off", "--no-tray")

    def send(self, number):
        assert self.daemon.is_running, f"the daemon of {self.device.name} has died"
        self.daemon.send(number)

    def stop(self, number):
        self.send(number)
        self.daemon.wait()

    def kill(self):
        self.stop(signal.SIGKILL)
        return self.start

    def suspend(self):
        self.send(signal.SIGSTOP)
        return lambda: self.send(signal.SIGCONT)

    def cut(self):
        self.host.cut()
        return self.host.reconnect


def storm(victims, users, nodes, rng, steps):
    """Runs the work and the faults, and counts them."""

    def kill_node():
        node = rng.randint(1, 3)
        nodes.kill(node)
        return lambda: nodes.start(node)

    counts, ongoing = Counter(), {}
    for step in range(steps):
        counts["changes"] += rng.choice(users).act()
        # Mostly bursts, with pauses in which sync catches up.
        time.sleep(rng.choices([0, 0.03, 0.6], [50, 47, 3])[0])
        for target in [target for target, (last_step, _) in ongoing.items() if last_step <= step]:
            ongoing.pop(target)[1]()
        victim = rng.choice(victims)
        fault = rng.choice(victim.faults + ([kill_node] if nodes else []))
        target, chance = (nodes, 0.015) if fault is kill_node else (victim, 0.03)
        if rng.random() < chance and target not in ongoing:
            ongoing[target] = (step + rng.randint(1, 80), fault())
            counts[fault.__name__] += 1
    for _, end in ongoing.values():
        end()
    return counts


def have_converged(devices, has_modes=True, describe=snapshot):
    """Every device reports that it is synced, and all trees are equal."""
    statuses = []
    for device in devices:
        status = device.cloudsync.attempt("-o", "json", "sync", "status", "--wait").json()
        statuses.append(status["folders"][0] if "folders" in status else status)
        if "mass-deletion" in str(statuses[-1].get("guard")):
            device.sync("resume", "--delete", device.folder)
    assert all(status.get("state") == "synced" for status in statuses), statuses
    first, *others = (describe(device.folder, has_modes) for device in devices)
    for other in others:
        assert other == first
    return True


def versions(cloudsync, top, sizes):
    """The contents of all versions below a remote directory that have one of the sizes."""

    def read(path):
        wanted = [version["version"] for version in cloudsync.json("history", path) if version["size"] in sizes]
        return [digest(cloudsync("cat", "--version", version, path).stdout) for version in wanted]

    if not sizes or not cloudsync.attempt("stat", top):
        return set()
    files = [entry for entry in cloudsync.json("ls", "-R", top) if entry["kind"] == "file"]
    with ThreadPoolExecutor(4) as pool:
        found = pool.map(read, [entry["path"] for entry in files if entry["version"] > 1 or entry["size"] in sizes])
        return {content for contents in found for content in contents}


def losing_contents(cloudsync, is_wanted):
    """The losing side of each listed conflict whose size is wanted."""
    for side in (conflict["mine"] for conflict in cloudsync.json("sync", "conflicts")):
        if is_wanted(side["size"]):
            namespace = f"id:{side['namespace']}"
            yield cloudsync("--namespace", namespace, "cat", "--version", side["version"], side["path"]).stdout


def find_contents(devices, missing):
    """Counts the missing contents that each place has, and removes them from `missing`."""
    cloudsync = devices[0].cloudsync

    def conflict_lists():
        return {digest(content) for content in losing_contents(cloudsync, sizes().__contains__)}

    def sizes():
        return {size for size, _ in missing.values()}

    def cluster_trash():
        cloudsync("mkdir", "/recovered")
        ids = [entry["id"] for entry in cloudsync.json("trash", "list")] if missing else []
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda entry: cloudsync("trash", "restore", entry, f"/recovered/{entry}"), ids))
        return versions(cloudsync, "/recovered", sizes())

    places = {
        "tree": lambda: digests(devices[0].folder),
        "conflict list": conflict_lists,
        "history": lambda: versions(cloudsync, REMOTE, sizes()),
        "cluster trash": cluster_trash,
    }
    return {name: sum(bool(missing.pop(content, None)) for content in contents()) for name, contents in places.items()}


@pytest.fixture
def is_isolated():
    """Whether the test has a network of its own. Without one, no links are cut."""
    with network.new_namespace() as is_entered:
        yield is_entered


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    ("node_count", "seed", "steps"),
    [
        pytest.param(1, 1, 150, marks=pytest.mark.slow),
        *(pytest.param(3, seed, STEPS, marks=pytest.mark.acceptance) for seed in SEEDS),
    ],
)
def test_three_devices_converge_and_lose_nothing(is_isolated, cluster, work, node_count, seed, steps):
    nodes = None
    if node_count == 1:
        cluster.up()
    else:
        nodes = cluster.up_nodes("--nodes", node_count, "--zones", node_count, "--profile", "1+1")
    cluster.create_account("ann")
    devices = [Device.join(cluster, "ann", name) for name in "abc"]
    users = [RandomUser(device.folder, random.Random(f"{seed} {index}")) for index, device in enumerate(devices)]
    victims = [Victim(device, number, is_isolated) for number, device in enumerate(devices)]
    # Retention must not thin out the history that is checked.
    devices[0].cloudsync("policy", "set", "--hold")
    for victim in victims:
        victim.device.sync("--once", victim.device.folder, REMOTE)
        victim.start()

    print("work and faults:", dict(storm(victims, users, nodes, random.Random(seed), steps)))
    assert eventually(lambda: have_converged(devices), SETTLE_SECONDS), "all trees are equal"
    for victim in victims:
        victim.stop(signal.SIGTERM)
    devices[0].cloudsync("get", REMOTE, work / "copy")
    assert snapshot(work / "copy") == snapshot(devices[0].folder), "the cluster has the same tree"
    missing = {content: origin for user in users for content, origin in user.expected.items()}
    print(len(missing), "contents must survive; found in:", find_contents(devices, missing))
    assert not missing, "no content is lost"


def stored_databases(cloudsync):
    """The content of every version of the database, and of every one in the conflict list."""
    path = f"{REMOTE}/{PROGRAMS_DIR}/{writers.Database.name}"
    for version in cloudsync.json("history", path):
        yield cloudsync("cat", "--version", version["version"], path).stdout
    losers = losing_contents(cloudsync, lambda size: size % 4096 == 0)
    yield from (content for content in losers if content.startswith(b"SQLite"))


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.root
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("seed", DISK_SEEDS)
@pytest.mark.parametrize("kind", KINDS)
def test_real_programs_on_real_file_systems_lose_nothing(cluster, sandbox, work, kind, seed):
    disk, devices = FileSystem(sandbox, kind), new_pair(cluster)
    a, b = devices
    a.folder = disk.path / "a"
    rng, has_modes = random.Random(seed), kind not in ("exfat", "ntfs")
    users = [RandomUser(device.folder, random.Random(f"{seed} {device.name}"), kind != "exfat") for device in devices]
    programs = [program(user) for user in users for program in (writers.Logger, writers.Mapper, writers.Database)]
    committers = [writers.Committer(sandbox, user) for user in users]
    offices = [writers.Office(sandbox, work / f"office-{device.name}") for device in devices]
    documents = [device.folder / PROGRAMS_DIR / "report.odt" for device in devices]
    victims = [Victim(device, number, is_isolated=False) for number, device in enumerate(devices)]
    writers.create_files(sandbox, b.folder)
    offices[1].create(documents[1])
    shutil.copytree(offices[1].profile, offices[0].profile)
    a.cloudsync("policy", "set", "--hold")
    for victim in reversed(victims):
        victim.device.sync("--once", victim.device.folder, REMOTE)
        victim.start()

    counts = Counter()
    editors = [office.edit(document, 4) for office, document in zip(offices, documents, strict=True)]
    for _ in range(DISK_ROUNDS):
        counts += storm(victims, users * 4 + programs + committers, None, rng, DISK_STEPS)
        for program in programs:
            program.close()
        assert [editor.wait() for editor in editors] == [0, 0], "LibreOffice saves on both devices"
        victims[0].stop(rng.choice([signal.SIGTERM, signal.SIGKILL]))
        disk.remount()
        victims[0].start()
    for user, office, document in zip(users, offices, documents, strict=True):
        user.wrote(document, office.last_saved.read_bytes())
    print("work and faults:", dict(counts))

    assert eventually(lambda: have_converged(devices, has_modes), SETTLE_SECONDS), "both trees are equal"
    for victim in victims:
        victim.stop(signal.SIGTERM)
    b.cloudsync("get", REMOTE, work / "copy")
    assert snapshot(work / "copy") == snapshot(b.folder), "the cluster has the same tree"
    missing = {content: origin for user in users for content, origin in user.expected.items()}
    print(len(missing), "contents must survive; found in:", find_contents(devices, missing))
    assert not missing, "no content is lost"

    databases = [device.folder / PROGRAMS_DIR / writers.Database.name for device in devices]
    databases += [write(work / f"{digest(content)}.db", content) for content in stored_databases(b.cloudsync)]
    for database in databases:
        assert sandbox.run("sqlite3", database, "PRAGMA integrity_check").text == "ok\n", "every database is intact"
    subjects = set().union(*(committer.subjects for committer in committers))
    print(len(databases), "databases are intact;", len(subjects), "commits must survive")
    for committer in committers:
        assert committer.subjects, "git commits on both devices"
        assert committer.git("fsck", "--strict"), "the repository is intact"
        kept = committer.git("log", "--all", "--reflog", "--format=%s").text.splitlines()
        assert subjects - set(kept) == set(), "no commit is lost"
