"""Real WebDAV and Nextcloud clients, on one node and on three.

OPERATIONS sets the length of the random run.
"""

import itertools
import os
import random
import shutil
import signal
import socket
import threading

import pytest

from harness import ROOT, eventually
from harness.dav import Dav, NextcloudClient, allow_apps, litmus, share
from harness.devices import Device
from harness.network import free_port
from harness.proxies import start_nginx
from harness.random_user import RandomUser, digests, snapshot
from harness.trees import write
from harness.web_api import Browser, expect, new_user, token_in
from test_sync_storm import REMOTE, find_contents

pytestmark = pytest.mark.slow

OPERATIONS = int(os.environ.get("OPERATIONS", "600"))


@pytest.fixture
def ann(cluster):
    cluster.up("--no-search")
    return new_user(cluster, "ann")


def three_nodes(cluster, *logins):
    """Returns the nodes' URLs, and each user's token."""
    nodes, ports = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1"), [free_port() for _ in range(3)]
    nodes.serve_web(dict(enumerate(ports, 1)))
    cluster.wait_for_voters()
    for login in logins:
        cluster.user(login)
    return [f"http://127.0.0.1:{port}" for port in ports], [token_in(cluster.work / f"{name}.cred") for name in logins]


def leader_of(cluster, login):
    partition = cluster.admin.json("admin", "slot", "show", f"~{login}")["partition"]
    return next(each["leader"] for each in cluster.wait_for_voters()["partitions"] if each["id"] == partition)


@pytest.mark.root
def test_litmus_passes_when_requests_alternate_between_nodes(private_network, cluster):
    urls, (token,) = three_nodes(cluster, "ann")
    servers = "".join(f"server {url.removeprefix('http://')};" for url in urls)
    proxy = "proxy_pass http://nodes; proxy_set_header Host $http_host; proxy_http_version 1.1;"
    start_nginx(cluster.sandbox, f"upstream nodes {{ {servers} }} server {{ listen 80; location / {{ {proxy} }} }}", 80)
    assert litmus(cluster.sandbox, Dav("http://127.0.0.1", "ann", token)) == (104, 104)


def test_a_lock_outlives_its_leaders(cluster):
    urls, (token,) = three_nodes(cluster, "ann")
    programs = [Dav(url, "ann", token) for url in urls]
    condition, statuses, is_over = f"({programs[0].lock('/plan')})", set(), threading.Event()

    def intrude():
        for program in itertools.takewhile(lambda _: not is_over.is_set(), itertools.cycle(programs)):
            try:
                statuses.add(program("PUT", "/plan", b"intruder").status)
            except OSError:
                statuses.add(503)

    intruder = threading.Thread(target=intrude)
    intruder.start()
    try:
        for number in range(3):
            cluster.nodes.kill(leader := leader_of(cluster, "ann"))
            survivor, text = programs[leader % 3], str(number).encode()
            eventually(lambda survivor=survivor, text=text: survivor("PUT", "/plan", text, if_=condition).status == 204)
            cluster.nodes.start(leader)
    finally:
        is_over.set()
        intruder.join()
    assert statuses - {503} == {423}
    assert len(cluster.acting_as("ann").json("history", "/plan")) == 4


@pytest.mark.sampled(1)
@pytest.mark.parametrize("vendor", ["other", "nextcloud"])
def test_rclone_syncs_a_tree(ann, sandbox, work, vendor):
    dav = Dav.of(ann) if vendor == "other" else Dav.of(ann).as_nextcloud()
    secret = sandbox.run("rclone", "obscure", dav.password).text.strip()
    options = ("--webdav-url", dav.address("/"), "--webdav-vendor", vendor, "--webdav-user", "ann")
    rclone = sandbox.program("rclone", "--retries=1", "--low-level-retries=1", *options, "--webdav-pass", secret)
    for name, size in [("empty", 0), ("a b/ü & #.txt", 100), ("a b/deep/large", 25 << 20)]:
        write(work / "tree" / name, os.urandom(size))
    rclone("sync", "tree", ":webdav:copy")
    rclone("move", ":webdav:copy/a b", ":webdav:moved/a b")
    rclone("copyto", ":webdav:copy/empty", ":webdav:moved/empty")
    assert rclone("check", "--download", "tree", ":webdav:moved")
    assert rclone("about", "--json", ":webdav:").json()["used"] == (25 << 20) + 100


def test_cadaver_saves_under_a_lock(ann, sandbox, work):
    dav = Dav.of(ann)
    write(work / ".netrc", f"machine 127.0.0.1 login ann password {dav.password}\n", 0o600)
    write(work / "one", "one")
    write(work / "two", "two")
    script = "mkcol d\ncd d\nput one a\nlock a\nput two a\npropset a colour red\nunlock a\nmove a b\nget b got\nls\n"
    output = sandbox.program("cadaver").with_env(HOME=work)(dav.address("/"), stdin=script).output
    assert (output.count("succeeded"), "failed" in output) == (9, False), output
    assert (work / "got").read_text() == ann.get("/d/b").text == "two"


@pytest.mark.root
def test_davfs2_keeps_the_history_of_a_safe_save(ann, sandbox, work):
    dav, mount = Dav.of(ann), work / "mount"
    expect(ann.put("/notes.txt", b"one\n"), 200)
    mount.mkdir()
    work.chmod(0o755)
    config = write(work / "davfs2.conf", f"delay_upload 0\ncache_dir {work}/cache\n")
    (work / "cache").mkdir()
    (work / "cache").chmod(0o777)
    sandbox.run("mount.davfs", dav.address("/"), mount, "-o", f"conf={config},username=ann", stdin=dav.password + "\n")
    sandbox.cleanup.callback(sandbox.program("umount").attempt, "-i", "-l", mount)
    sandbox.run("sed", "-i", "s/one/two/", mount / "notes.txt")
    assert eventually(lambda: ann.get("/notes.txt").text == "two\n")
    sandbox.run("vim", "-es", "-u", "NONE", "-c", "set writebackup backupcopy=no|s/two/three/|wq", mount / "notes.txt")
    assert eventually(lambda: ann.get("/notes.txt").text == "three\n")
    assert eventually(lambda: ann.query("/locks", path="/")["locks"] == [])
    assert ann.query("/versions", path="/notes.txt")["versions"][-1]["size"] == len("one\n"), "it has its first version"


def test_libreoffice_locks_and_saves(ann, sandbox, work):
    dav, port = Dav.of(ann), free_port()
    expect(ann.put("/letter.txt", b"Dear"), 200)
    accept = f"--accept=socket,host=127.0.0.1,port={port};urp;"
    sandbox.program("soffice").spawn(f"-env:UserInstallation=file://{work}/profile", "--headless", accept)
    eventually(lambda: socket.create_connection(("127.0.0.1", port))).close()
    driver = sandbox.program("/usr/bin/python3", "-u", ROOT / "tests/e2e/harness/libreoffice_edit.py")
    reading, writing = os.pipe()
    editor = driver.spawn(port, dav.address("/letter.txt"), "ann", dav.password, " Bob", stdin=reading)
    editor.wait_for("opened")
    expect(ann.put("/letter.txt", b"other"), 423)
    os.close(writing)
    assert editor.wait() == 0, editor.output
    assert ann.get("/letter.txt").text.strip("\ufeff\n") == "Dear Bob"
    assert eventually(lambda: ann.query("/locks", path="/")["locks"] == [])


@pytest.mark.acceptance
def test_the_nextcloud_desktop_app_signs_in_and_syncs(ann, sandbox, work):
    expect(ann.put("/before", b"before"), 200)
    opened, folder = work / "opened", work / "Nextcloud"
    write(work / "bin/xdg-open", f'#!/bin/sh\necho "$1" > {opened}\n', 0o755)
    display = sandbox.program("Xvfb").spawn("-displayfd", 1, "-nolisten", "tcp")
    number = eventually(lambda: display.out.read_text().strip())
    app = sandbox.program("nextcloud").with_env(
        DISPLAY=f":{number}", HOME=work, PATH=f"{work}/bin:{os.environ['PATH']}", QT_QUICK_BACKEND="software"
    )
    # These take the place of typing in the assistant.
    app.spawn("--overrideserverurl", ann.url, "--overridelocaldir", folder, "--logfile", "-")
    code = eventually(lambda: opened.read_text().partition("/device?code=")[2][:14])
    assert not ann.query(f"/approvals/{code}")["shows_code"]
    expect(ann.post(f"/approvals/{code}", {"approve": True}), 204)
    assert eventually(lambda: (folder / "before").read_text() == "before")
    write(folder / "local", "local")
    assert eventually(lambda: ann.get("/local").text == "local")


UNSENT_MARK = ".cloudsync-unsent"


class NextcloudUser(RandomUser):
    """Nextcloud's client has no modes, and dates files by the second. The shared folders stay where they are."""

    seconds = itertools.count(1_700_000_000)

    def wrote(self, path, new, old=b""):
        super().wrote(path, new, old)
        time = next(self.seconds)
        os.utime(path, (time, time))

    def file(self):
        """Never the database of Nextcloud's client, nor the mark of the folder in which sync sets work aside."""
        path = super().file()
        if path.name.startswith(".sync_") or path.name == UNSENT_MARK:
            raise PermissionError(path)
        return path

    def toggle_executable(self):
        self.edit()

    def move_dir(self):
        self.rename(
            self.rng.choice([path for path in self.dirs() if path.name in self.dir_names]),
            self.free_path(self.dir_names),
        )

    def delete_dir(self):
        folder = self.rng.choice([path for path in self.dirs() if path.name in self.dir_names])
        for gone in digests(folder):
            self.expected.pop(gone, None)
        shutil.rmtree(folder)


def tree_of(folder):
    """Without the database of Nextcloud's client."""
    return {path: value for path, value in snapshot(folder, has_modes=False).items() if not path.startswith(".sync_")}


def hand_in_unsent(device):
    """Moves the work that sync has set aside back into the folder, as its status asks. It must name all of it."""
    for mark in list(device.folder.glob(f"*/{UNSENT_MARK}")):
        files = [path for path in mark.parent.rglob("*") if path.is_file() and path != mark]
        entries = {"/".join(path.relative_to(device.folder).parts[:2]) for path in files}
        (status,) = device.cloudsync.attempt("-o", "json", "sync", "--once", device.folder).json()["folders"]
        assert entries <= {problem["path"] for problem in status["problems"]}
        for path in files:
            path.rename(device.folder / f"handed in {next(NextcloudUser.seconds)}")
        shutil.rmtree(mark.parent)


def check_etags(dav, folder, known):
    """A folder's ETag must never stand for two listings. Returns the folder and those below it."""
    found = dav.find(folder, "d:getetag", "d:resourcetype", depth=1)
    etags = {path: properties["d:getetag"].text for path, properties in found.items()}
    own = etags.pop(folder)
    assert known.setdefault((folder, own), etags) == etags, f"{folder} changed, but its ETag did not"
    inner = [path for path in etags if len(found[path]["d:resourcetype"])]
    return [folder, *(below for path in inner for below in check_etags(dav, path, known))]


@pytest.mark.timeout(3600)
def test_two_nextcloud_clients_and_sync_converge(cluster):
    urls, tokens = three_nodes(cluster, "ann", "bob")
    ann, bob = (Browser(urls[0], authorization=f"Bearer {token}") for token in tokens)
    shared_folders = [f"{REMOTE}/shared", f"{REMOTE}/shared back"]
    for owner, other, path in zip((ann, bob), (bob, ann), shared_folders, strict=True):
        owner.mkdir(path)
        other.mkdir(REMOTE)
        share(owner, path, other, "editor", path)
    # Retention must not thin out the history that is checked.
    for login in ("ann", "bob"):
        cluster.acting_as(login)("policy", "set", "--hold")
    clients = [NextcloudClient(cluster.sandbox, Dav(url, "ann", tokens[0]), url[-5:], REMOTE) for url in urls[:2]]
    ours, rng = Device.join(cluster, "ann", "ours"), random.Random(int(os.environ.get("SEED", 1)))
    syncs = [*(client.sync for client in clients), lambda: ours.try_sync("--once", ours.folder, REMOTE) == 0]
    assert all(sync() for sync in syncs)
    for folder in shared_folders:
        write(clients[0].folder / folder.removeprefix(f"{REMOTE}/") / "first", "allowed")
    clients[0].join(ann)
    users = [NextcloudUser(device.folder, rng, makes_links=False) for device in (*clients, ours)]
    step_count, dav, listings = max(20, OPERATIONS // 120), clients[0].dav.as_nextcloud(), {}
    for number in range(-(-OPERATIONS // (3 * step_count))):
        for user in users:
            assert len(list(itertools.islice(filter(None, iter(user.act, None)), step_count))) == step_count
        threads = [threading.Thread(target=sync) for sync in syncs]
        for thread in threads:
            thread.start()
        victim = rng.randrange(1, 4) if number % 5 == 4 else None
        if victim:
            cluster.nodes.send(victim, signal.SIGKILL)
        for thread in threads:
            thread.join()
        if victim:
            cluster.nodes.start(victim)
            cluster.wait_for_voters()
        eventually(lambda: dav("PROPFIND", REMOTE, depth="0").status == 207)
        check_etags(dav, REMOTE, listings)

    def converge():
        # After an error, Nextcloud's client may record a folder's ETag without having applied its listing. It then
        # looks again only when something there changes.
        for folder in check_etags(dav, REMOTE, listings):
            dav("PUT", f"{folder}/nudge", str(next(NextcloudUser.seconds)).encode())
        allow_apps(ann)
        hand_in_unsent(ours)
        results = [sync() for sync in syncs * 2][len(syncs) :]
        assert all(results), results
        assert tree_of(users[0].root) == tree_of(users[1].root) == tree_of(users[2].root)
        return True

    assert eventually(converge, 600)
    # What was deleted in Bob's folder can return only there.
    for row in ours.cloudsync.json("trash", "list", f"{REMOTE}/shared back"):
        ours.cloudsync("trash", "restore", row["id"], f"{REMOTE}/shared back/{row['id']}")
    missing = {content: origin for user in users for content, origin in user.expected.items()}
    print(len(missing), "contents must survive; found in:", find_contents([ours], missing))
    assert not missing, "no content is lost"
