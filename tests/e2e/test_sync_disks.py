"""Sync on real file systems that promise less than ext4. The random test on them is in test_sync_storm.py."""

import pytest

from harness import eventually
from harness.devices import exchange, new_pair
from harness.file_systems import KINDS, FileSystem
from harness.random_user import snapshot
from harness.trees import write

pytestmark = [pytest.mark.slow, pytest.mark.root]


def pair_on(cluster, kind):
    """Device a has its folder on the file system."""
    disk, (a, b) = FileSystem(cluster.sandbox, kind), new_pair(cluster)
    a.folder = disk.path / "a"
    return disk, a, b


@pytest.mark.sampled(2)
@pytest.mark.parametrize("kind", KINDS)
def test_a_remount_changes_nothing(cluster, kind):
    disk, a, b = pair_on(cluster, kind)
    names = [f"{directory}/{file}" for directory in "zyx" for file in "cab"]
    for name in names:
        write(b.folder / name, name, time=1_600_000_000 * 10**9)
    exchange(b, a)
    stored = b.cloudsync.json("ls", "-R", "/box")
    for order in (names, names[::-1], names[4:]):
        disk.remount()
        # Some drivers number the entries in the order in which they are looked up.
        assert [(a.folder / name).read_text() for name in order] == order
        exchange(a, b)
        assert [(b.folder / name).read_text() for name in names] == names, "each file keeps its content"
        assert b.cloudsync.json("ls", "-R", "/box") == stored, "and its identity and version"

    identity = b.cloudsync.json("stat", "/box/x/a")["inode"]
    (a.folder / "x/a").rename(a.folder / "y/moved")
    (a.folder / "z/b").unlink()
    disk.remount()
    exchange(a, b)
    assert snapshot(a.folder, has_modes=False) == snapshot(b.folder, has_modes=False)
    assert not (b.folder / "z/b").exists(), "a deletion before the remount arrives"
    assert b.cloudsync.json("stat", "/box/y/moved")["inode"] == identity, "a moved file keeps its history"


def test_changes_underneath_a_fuse_view_are_found(cluster):
    disk, a, _ = pair_on(cluster, "bindfs")
    a.once()
    a.launch()
    a.settle()
    write(disk.source / "a/underneath", "unseen")
    assert eventually(lambda: a.cloudsync("cat", "/box/underneath").text == "unseen"), "without an event or a command"


def test_what_exfat_cannot_hold_is_renamed_or_explained(cluster):
    disk, a, b = pair_on(cluster, "exfat")
    write(b.folder / "a:b?", "odd")
    exchange(b, a)
    [alias] = (path for path in a.folder.iterdir() if path.is_file())
    assert alias.read_text() == "odd", "a forbidden name gets an alias"
    disk.remount()
    write(alias, "edited")
    exchange(a, b)
    assert {path.name: path.read_text() for path in b.folder.iterdir() if path.is_file()} == {"a:b?": "edited"}
    (b.folder / "shortcut").symlink_to("a:b?")
    b.once()
    message = a.problems()["shortcut"]
    assert "link" in message, "a link is a problem that says so"
    assert "not implemented" not in message


def test_a_viewer_is_told_of_names_that_exfat_confuses(cluster):
    disk, a, _ = pair_on(cluster, "exfat")
    bob = cluster.user("bob")
    bob("mkdir", "/team")
    for name in ("Case", "case"):
        bob("put", "-", f"/team/{name}", stdin=name)
    namespace = bob.json("share", "/team", "ann", "--role", "viewer")["namespace"]
    a.once()
    a.cloudsync("shared", "add", f"id:{namespace}", "/box/team")
    [message] = a.problems().values()
    assert "cannot tell its name from another" in message
    assert len(list((disk.path / "a/team").iterdir())) == 1
