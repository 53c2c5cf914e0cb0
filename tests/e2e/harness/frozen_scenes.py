"""Scenes: what a release leaves behind in one situation, for the test of that subject.

Each is played in a new cluster. It stops all programs, and returns what its test must know. The tests are listed in
docs/internals/formats/README.md.
"""

import os
import shutil
import signal
from collections.abc import Callable
from dataclasses import dataclass

from harness.archives import ARCHIVE, archived, end_a_restore_without_damaged_objects
from harness.cluster import Cluster
from harness.devices import Device, exchange
from harness.frozen_files import Manifest
from harness.frozen_killed import kill_three_nodes
from harness.journal import changes
from harness.programs import Program
from harness.trees import write, write_random
from harness.twins import Person, share
from harness.web_api import expect, link_prefix, new_user
from harness.writers import git

HOOK_PORT = 7443


def share_with_trash(owner: Program, path: str) -> str:
    """Shares a new folder with Bob, and returns its id. It has one file in its trash."""
    owner("mkdir", "-p", path)
    folder = f"id:{owner.json('share', path, 'bob', '--role', 'editor')['namespace']}"
    owner("put", "-", f"{path}/f", stdin="evidence")
    owner("rm", f"{path}/f")
    return folder


def hold_and_rearrange(cluster: Cluster) -> Manifest:
    """A shared folder is moved into a held one, and a held person gives one away."""
    cluster.up("--no-search")
    ann, eve = cluster.user("ann"), cluster.user("eve")
    cluster.create_account("bob")
    outer, moved, given = share_with_trash(ann, "/o"), share_with_trash(ann, "/x"), share_with_trash(eve, "/g")
    cluster.admin("admin", "hold", "set", outer, "--reason", "case A")
    cluster.admin("admin", "hold", "set", "~eve", "--reason", "case B")
    ann("mv", "/x", "/o/x")
    eve("--namespace", given, "access", "give", "bob", "--yes")
    cluster.stop()
    return {"moved": moved, "given": given}


def set_addresses_and_link(cluster: Cluster) -> Manifest:
    """An administrator sets Fay's address, and Eve claims one. Bob makes a link to a folder of Ann's."""
    cluster.up()
    ann, bob = Person.join(cluster, "ann"), Person.join(cluster, "bob")
    cluster.create_account("fay", "--name", "Fay Miller", "--email", "fay@example.org")
    expect(new_user(cluster, "eve").post("/profile", {"email": "boss@example.org"}), 204)
    ann.web.mkdir("/team")
    ns = share(ann, "/team", "bob", "manager")
    link = link_prefix(bob.web.post("/links", {"ns": ns, "path": "/", "role": "viewer"}).json()["url"])
    share(ann, "/team", "bob", "manager")
    cluster.stop()
    return {"link": link}


def create_private_webhook(cluster: Cluster) -> Manifest:
    """Ann's webhook goes to loopback, which the configuration allows."""
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_WEB__HOOK_NETWORKS="127.0.0.0/8")
    cluster.up("--no-search")
    cluster.user("ann")("webhook", "create", f"https://localhost:{HOOK_PORT}/changes")
    cluster.stop()
    return {"port": HOOK_PORT}


def go_back_to(cluster: Cluster, backup: os.PathLike[str]) -> None:
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data / "meta")
    cluster.admin("admin", "backup", "restore", backup, "--data", cluster.data)
    cluster.up("--no-search")


def change_after_restore(cluster: Cluster) -> Manifest:
    """After a restore come two changes, the backup `second`, and a third change."""
    admin, work = cluster.admin, cluster.work
    cluster.up("--no-search")
    level = cluster.status()["partitions"][-1]["level"]
    admin("admin", "backup", "create", work / "first")
    go_back_to(cluster, work / "first")
    admin("mkdir", "-p", "/a/b")
    admin("admin", "backup", "create", work / "second")
    admin("mkdir", "/lost")
    journal = changes(admin)
    cluster.stop()
    return {"level": level, "changes": journal}


def sync_folder(cluster: Cluster) -> Manifest:
    """Ann's folder `a` has a shared folder, an ignored file, an excluded directory and an edit that is not sent."""
    cluster.up("--no-search")
    bob, device = cluster.user("bob"), Device(cluster.user("ann"), "a")
    bob("mkdir", "/team")
    bob("put", "-", "/team/plan", stdin=os.urandom(50_000))
    for name in ("docs/large", "docs/edited", "videos/film"):
        # It has several chunks, and yet takes little room.
        write(device.folder / name, b"".join(os.urandom(100) * 100 for _ in range(150)))
    write(device.folder / ".cloudsyncignore", "*.o\n")
    write(device.folder / "main.o", "ignored")
    write(device.folder / "run", "#!/bin/sh\n", 0o755)
    (device.folder / "private").mkdir(0o700)
    (device.folder / "link").symlink_to("run")
    device.once()
    team = f"id:{bob.json('share', '/team', 'ann', '--role', 'editor')['namespace']}"
    device.cloudsync("shared", "add", team, "/box/team")
    device.launch()
    device.settle()
    device.sync("exclude", device.folder / "videos")
    device.settle()
    device.quit()
    write(device.folder / "docs/edited", "offline")
    cluster.stop()
    return {"team": team}


def commit(device: Device, name: str) -> str:
    """Commits a new file, and returns what the commit has changed."""
    program = git(device.cloudsync.sandbox, device.folder)
    write(device.folder / name, name)
    program("add", name)
    program("commit", "-qm", name)
    return program("show", "--name-status", "--format=").text


def sync_repository(cluster: Cluster) -> Manifest:
    """Ann's folders `a` and `b` hold one repository."""
    cluster.up("--no-search")
    cluster.create_account("ann")
    a, b = (Device.join(cluster, "ann", name) for name in "ab")
    exchange(a)
    git(cluster.sandbox, a.folder)("init", "-q", "-b", "main", "--template=")
    commit(a, "start")
    exchange(a, b)
    cluster.stop()
    return {}


def give_up_objects(cluster: Cluster) -> Manifest:
    """A restore from the archive has ended without its damaged objects."""
    return {"objects": end_a_restore_without_damaged_objects(cluster)}


def archive_and_restore(cluster: Cluster) -> Manifest:
    """An archive with a move, a split, an erasure and a crash in it, and `alone`, a backup of one machine's restore."""
    work = cluster.work
    nodes = cluster.up_nodes("--nodes", 3, "--profile", "2+1")
    cluster.wait_until_healed()
    cluster.admin("admin", "archive", "set", "archive")
    people = {login: cluster.user(login) for login in ("ann", "bob", "cyd", "dee", "eve", "fay")}

    def change(name: str) -> None:
        write_random(work / name, 20_000)
        for person in people.values():
            person("put", name, f"/{name}")
            person("put", "-", "/notes", stdin=name)

    def tree_partitions() -> list[int]:
        return [each["id"] for each in cluster.report("slot", "list")["partitions"]]

    change("first")
    trees = tree_partitions()
    cluster.admin("admin", "cluster", "grow", "--tree-partitions", 2 * len(trees))
    cluster.wait_for("cluster grow", lambda shape: not shape["splitting"])
    change("split")
    archived(cluster)
    home = cluster.report("slot", "show", "~ann")["partition"]
    cluster.admin("admin", "slot", "move", "~ann", next(tree for tree in trees if tree != home))
    people["ann"]("mkdir", "/team")
    people["ann"]("share", "/team", "bob")
    people["bob"]("rm", "/first")
    leader = nodes.leader()
    nodes.kill(leader)
    change("crash")
    nodes.start(leader)
    cluster.admin("admin", "user", "erase", "eve", "--yes")
    del people["eve"]
    change("last")
    archived(cluster)
    shutil.copy(nodes.data(1) / "keys/cluster.key", work)
    nodes.kill(1, 2, 3)

    cluster.cloudsync("admin", "archive", "restore", *ARCHIVE, "--read-only", "--data", "data")
    cluster.credentials = work / "data/admin.cred"
    cluster.up("--no-search")
    cluster.admin("admin", "backup", "create", "alone")
    trees = tree_partitions()
    cluster.stop()
    return {"trees": trees}


@dataclass(frozen=True)
class Scene:
    play: Callable[[Cluster], Manifest]
    # Patterns of what is packed.
    members: tuple[str, ...]


SIGN_INS = ("*.cred", "*.cred.pass")
SCENES = {
    "holds": Scene(hold_and_rearrange, ("data", *SIGN_INS)),
    "people": Scene(set_addresses_and_link, ("data", *SIGN_INS)),
    "webhook": Scene(create_private_webhook, ("data", *SIGN_INS)),
    "cursors": Scene(change_after_restore, ("data", "second")),
    "sync": Scene(sync_folder, ("data", "a", "*.sync.toml", *SIGN_INS)),
    "git": Scene(sync_repository, ("data", "a", "b", "*.sync.toml", *SIGN_INS)),
    "gaps": Scene(give_up_objects, ("data", "archive", "intact", "files")),
    "restore": Scene(archive_and_restore, ("archive", "cluster.key", "alone")),
    "killed": Scene(kill_three_nodes, ("node?", "archive", "laptop", "drive.state", "*.sync.toml", *SIGN_INS)),
}
