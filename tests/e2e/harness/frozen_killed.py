"""The scene `killed`: three nodes, a sync daemon and a mount, all of which are killed while people write.

A replica's state has no write-ahead log. The nodes stop cleanly once, after the accounts are made, so whatever follows
is only in their Raft logs, and the build that opens them has to apply it.
"""

import contextlib
import hashlib
import json
import os
import signal

from harness.archives import archived, set_portable_archive
from harness.cluster import Cluster
from harness.devices import Device
from harness.frozen_files import Manifest
from harness.frozen_node import content
from harness.mounts import Mount
from harness.programs import Process, Program
from harness.repeating import Repeating
from harness.trees import write
from harness.waiting import eventually
from harness.web_api import Browser, expect, link_prefix, token_in

NODES = (1, 2, 3)
# Inline and chunked.
SIZES = (300, 5000, 9000)


class ThreeNodes:
    """Their configurations have only relative paths, and the host of `cluster.listen`."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._host = cluster.listen.rpartition(":")[0]
        self.web = f"http://{self.address(1, 3)}"
        self.processes: list[Process] = []
        cluster.credentials = cluster.work / "node1/data/admin.cred"

    def address(self, node: int, offset: int = 0) -> str:
        """The native port, or one after it."""
        return f"{self._host}:{7400 + 10 * node + offset}"

    def found(self) -> None:
        cluster = self.cluster
        for node in NODES:
            native, control, web = (self.address(node, offset) for offset in (0, 1, 3))
            settings = {"data": "data", "disks": ["disk"], "zone": f"zone{node}", "native": native, "control": control}
            settings |= {"web.listen": web, "cluster.profile": "2+1"}
            lines = [f"{key} = {json.dumps(value)}\n" for key, value in settings.items()]
            write(cluster.work / f"node{node}/node.toml", "".join([*lines, "cluster.pg_count = 64\n"]))
        cluster.cloudsync("init", *self._config(1))
        self.start(1)
        for node in NODES[1:]:
            token = cluster.admin.json("admin", "token", "create", "--role", "meta")["token"]
            cluster.cloudsync("join", *self._config(node), "--token", token)
            self.start(node)
        cluster.wait_until_healed()

    def start(self, *nodes: int) -> None:
        started = [self.cluster.cloudsync.spawn("node", *self._config(node)) for node in nodes]
        self.processes += started
        for process in started:
            process.wait_for("node is up")

    def stop(self, number: int) -> list[int]:
        """All get the signal together. Returns their exit codes."""
        stopping, self.processes = self.processes, []
        for process in stopping:
            process.send(number)
        return [process.wait() for process in stopping]

    def browser(self, name: str) -> Browser:
        """The web API, with the token in NAME.cred."""
        return Browser(self.web, authorization=f"Bearer {token_in(self.cluster.work / f'{name}.cred')}")

    def _config(self, node: int) -> tuple[str, str]:
        return "--config", f"node{node}/node.toml"


class Load:
    """People store new files, each until one fails. Both tables have SHA-256 digests, by the path in Ann's home."""

    def __init__(self) -> None:
        self.acknowledged: dict[str, str] = {}
        self.unanswered: dict[str, str] = {}

    def put(self, writer: Program, path: str, size: int) -> None:
        data = os.urandom(size)
        self.unanswered[path] = hashlib.sha256(data).hexdigest()
        writer("--timeout", 5, "put", "-", path, stdin=data)
        self.acknowledged[path] = self.unanswered.pop(path)

    def start(self, writer: Program, folder: str) -> Repeating:
        writer("mkdir", folder)
        return Repeating(writer.sandbox, lambda number: self.put(writer, f"{folder}/{number}", SIZES[number % 3]))


def add_team(cluster: Cluster) -> Manifest:
    """Bob edits Sales through a group, and Carl views it. Dora was a member. Only Ann and Carl reach Sales/pay."""
    admin, ann = cluster.admin, cluster.acting_as("ann")
    admin("group", "create", "sellers")
    admin("group", "add", "sellers", "bob")
    members = ("--manager", "ann", "--editor", "group/sellers", "--viewer", "carl", "--editor", "dora")
    team = admin.json("admin", "team", "create", "Sales", *members)["namespace_str"]
    eventually(lambda: all("Sales" in cluster.acting_as(name)("ls", "/") for name in ("ann", "bob", "carl", "dora")))
    ann("put", "-", "/Sales/plan", stdin=content("plan"))
    ann("unshare", "/Sales", "dora")
    ann("mkdir", "/Sales/pay")
    ann("put", "-", "/Sales/pay/salaries", stdin=content("salaries"))
    closed = ann.json("share", "/Sales/pay", "ann", "carl", "--role", "manager", "--only")["namespace"]
    return {"team": f"id:{team}", "closed": f"id:{closed}"}


def add_links(nodes: ThreeNodes) -> dict[str, str]:
    """Returns the paths below which the API serves them."""
    ann = nodes.browser("ann")
    ann.mkdir("/photos")
    expect(ann.put("/photos/one", content("photo")), 200)
    wanted = {
        "viewer": {"path": "/photos", "role": "viewer"},
        "uploader": {"path": "/photos", "role": "uploader"},
        "file": {"path": "/photos/one", "role": "viewer"},
        "team": {"path": "/Sales", "role": "viewer"},
        "removed": {"path": "/photos", "role": "editor"},
    }
    made = {name: expect(ann.post("/links", terms), 200).json() for name, terms in wanted.items()}
    expect(ann.request("DELETE", f"/links/{made['removed']['id']}"), 204)
    return {name: link_prefix(link["url"]) for name, link in made.items()}


def add_synced_folder(cluster: Cluster) -> Device:
    """The desktop wins a conflict with the laptop, whose daemon then runs."""
    laptop, desktop = (Device.join(cluster, "ann", name) for name in ("laptop", "desktop"))
    for name in ("docs/kept", "edited", "deleted", "renamed", "conflict"):
        write(laptop.folder / name, content(name))
    laptop.once()
    desktop.once()
    write(desktop.folder / "conflict", content("theirs"))
    write(laptop.folder / "conflict", content("mine"))
    desktop.once()
    laptop.once()
    laptop.launch("daemon", "--page", "off")
    laptop.settle()
    for file in cluster.work.glob("desktop.*"):
        if file.is_file():
            file.unlink()
    return laptop


def add_mount(laptop: Program) -> Mount:
    laptop("mkdir", "/drive")
    for name in ("kept", "edited", "deleted", "renamed"):
        laptop("put", "-", f"/drive/{name}", stdin=content(name))
    mount = Mount(laptop, "drive").start("/drive")
    for file in mount.path.iterdir():
        file.read_bytes()
    return mount


def work_offline(laptop: Device, mount: Mount) -> None:
    for folder in (laptop.folder, mount.path):
        (folder / "new").mkdir()
        (folder / "new/file").write_bytes(content(f"written in {folder.name}"))
        (folder / "edited").write_bytes(content(f"edited in {folder.name}"))
        (folder / "renamed").rename(folder / "new/moved")
        (folder / "deleted").unlink()
    laptop.cloudsync.sandbox.run("sync", mount.path / "new/file", mount.path / "edited", mount.path)


def kill_three_nodes(cluster: Cluster) -> Manifest:
    nodes = ThreeNodes(cluster)
    nodes.found()
    ann, bob, *_ = [cluster.user(login) for login in ("ann", "bob", "carl", "dora")]
    set_portable_archive(cluster)
    archived(cluster)
    assert nodes.stop(signal.SIGTERM) == [0, 0, 0]
    nodes.start(*NODES)
    cluster.wait_until_healed()

    manifest = add_team(cluster) | {"links": add_links(nodes)}
    laptop = add_synced_folder(cluster)
    mount = add_mount(laptop.cloudsync)
    load, folders = Load(), {"/load": ann, "/Sales/load": bob, "/Sales/pay/load": ann}
    writers = [load.start(person, folder) for folder, person in folders.items()]
    assert all(writer.wait_for_more(5) for writer in writers)
    archived(cluster)
    assert all(writer.wait_for_more(3) for writer in writers)
    nodes.stop(signal.SIGKILL)
    work_offline(laptop, mount)
    for writer in writers:
        with contextlib.suppress(AssertionError):
            writer.stop()
    laptop.daemon.stop(signal.SIGKILL)
    mount.stop(signal.SIGKILL)
    return manifest | {"acknowledged": load.acknowledged, "unanswered": load.unanswered}
