"""Three nodes of a release were killed under load, with a sync daemon and a mount. This build takes over from all."""

import hashlib
import signal
import warnings

import pytest

from harness import eventually
from harness.archives import archived
from harness.devices import Device
from harness.frozen_files import frozen_names, thaw
from harness.frozen_killed import NODES, ThreeNodes
from harness.frozen_node import content
from harness.mounts import Mount
from harness.ransomware import contents
from harness.web_api import Browser, Upload, expect

*OLDER, NEWEST = frozen_names("killed")


@pytest.mark.parametrize(
    "name",
    [*(pytest.param(name, marks=pytest.mark.release) for name in OLDER), pytest.param(NEWEST, marks=pytest.mark.long)],
)
def test_three_killed_nodes_come_back_whole(cluster, work, name):
    frozen, nodes = thaw(cluster, name), ThreeNodes(cluster)
    nodes.start(*NODES)
    assert cluster.wait_until_healed(), "all three vote"
    check_load(download(cluster, "opened"), frozen)
    check_readers(cluster, frozen)
    check_links(Browser(nodes.web), frozen["links"])
    laptop = Device(cluster.acting_as("laptop"), "laptop")
    check_synced_folder(laptop)
    check_mount(laptop.cloudsync)
    assert eventually(lambda: cluster.admin("admin", "meta", "compare")), "the replicas are equal"
    files = download(cluster, "written")

    archived(cluster)
    assert nodes.stop(signal.SIGTERM) == [0, 0, 0], "the nodes stop when asked"
    archive = ("archive", "--key", "node1/data/keys/cluster.key")
    assert len(cluster.cloudsync.json("admin", "archive", "points", *archive)) == 1, "the archive lacks no second"
    assert cluster.cloudsync("admin", "archive", "restore", *archive, "--data", "data", "--read-only"), "it restores"
    cluster.credentials, cluster.listen = work / "data/admin.cred", nodes.address(1)
    cluster.up("--no-search")
    assert download(cluster, "restored") == files, "with every file"
    check_readers(cluster, frozen)
    assert Browser(cluster.web).request("GET", frozen["links"]["removed"]).status == 404, "and no link that had ended"


def download(cluster, name):
    """Ann's files, by path."""
    cluster.acting_as("ann")("get", "/", name)
    return {f"/{path}": data for path, data in contents(cluster.work / name).items()}


def files_in(program, folder):
    return {
        entry["path"].removeprefix(f"{folder}/"): program("cat", entry["path"]).stdout
        for entry in program.json("ls", "-R", folder)
        if entry["kind"] == "file"
    }


def check_load(files, frozen):
    stored = {path: hashlib.sha256(data).hexdigest() for path, data in files.items() if "/load/" in path}
    arrived = {path: digest for path, digest in frozen["unanswered"].items() if path in stored}
    assert stored == frozen["acknowledged"] | arrived, "every acknowledged file is whole, and any other whole or absent"


def check_readers(cluster, frozen):
    people = {name: cluster.acting_as(name) for name in ("ann", "bob", "carl", "dora")} | {"admin": cluster.admin}

    def readers(namespace, path):
        results = {name: person.attempt("--namespace", namespace, "cat", path) for name, person in people.items()}
        assert {result.stdout for result in results.values()} == {content(path.rpartition("/")[2]), b""}
        assert {result.code for result in results.values()} == {0, 1}, "nobody fails for lack of an answer"
        return [name for name, result in results.items() if result]

    assert readers(frozen["team"], "/plan") == ["ann", "bob", "carl"], "only members read the team folder"
    assert readers(frozen["closed"], "/salaries") == ["ann", "carl"], "and only its own the closed folder"
    assert readers(frozen["team"], "/pay/salaries") == ["ann", "carl"], "also from the folder above"
    assert people["bob"]("put", "-", "/Sales/new", stdin="new"), "an editor writes"
    assert "may not" in people["carl"].refusal("put", "-", "/Sales/new", stdin="other"), "and a viewer does not"


def check_links(guest, links):
    def read(link, path):
        return guest.request("GET", f"{links[link]}/content?path={path}")

    assert [read("viewer", "/one").body, read("file", "/").body] == [content("photo")] * 2, "links serve their files"
    assert read("team", "/plan").body == content("plan"), "also in the team folder"
    assert read("team", "/pay/salaries").status in (403, 404), "but not in the closed one"
    assert read("removed", "/one").status == 404, "a removed link stays removed"
    assert read("uploader", "/one").status == 403, "an upload link shows nothing"
    expect(Upload(guest, "/two", 3, links["uploader"]).send(0, b"two"), 204)
    assert read("viewer", "/two").body == b"two", "and takes a file"


def offline_work(where):
    return {
        "new/file": content(f"written in {where}"),
        "edited": content(f"edited in {where}"),
        "new/moved": content("renamed"),
    }


def check_synced_folder(laptop):
    renamed = laptop.cloudsync.json("stat", "/box/renamed")["inode"]
    laptop.launch("daemon", "--page", "off")
    laptop.settle()
    want = offline_work("laptop") | {"docs/kept": content("docs/kept"), "conflict": content("theirs")}
    assert files_in(laptop.cloudsync, "/box") == want, "the unsent work of sync arrives"
    assert {str(path): data for path, data in contents(laptop.folder).items()} == want, "and stays on the device"
    assert laptop.cloudsync.json("stat", "/box/new/moved")["inode"] == renamed, "a rename is sent as one"
    (conflict,) = laptop.conflicts()
    assert (conflict["path"], conflict["device"]) == ("/box/conflict", "laptop"), "the conflict is listed"
    laptop.sync("resolve", "--mine", "/box/conflict")
    assert laptop.cloudsync("cat", "/box/conflict").stdout == content("mine"), "with the loser kept"
    assert laptop.quit()


def check_mount(laptop):
    try:
        mount = Mount(laptop, "drive").start("/drive")
    except pytest.skip.Exception:
        warnings.warn("the frozen mount is not checked: FUSE is unavailable here", stacklevel=1)
        return
    want = offline_work("drive") | {"kept": content("kept")}
    assert eventually(lambda: files_in(laptop, "/drive") == want), "the unsent work of the mount arrives"
    assert {str(path): data for path, data in contents(mount.path).items()} == want, "and the mount shows it"
    assert mount.stop() == 0
