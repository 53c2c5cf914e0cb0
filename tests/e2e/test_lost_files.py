"""More disks are lost than the profile tolerates."""

import shutil

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.machines import Machine

pytestmark = pytest.mark.slow


def check_list_admits_doubt(cluster):
    """Verifies first: a list that follows it has no excuse for knowing less. Returns the unreadable files."""
    verified = cluster.admin.attempt("-o", "json", "admin", "verify").json()
    unreadable = {file["path"] for file in verified["unreadable"]}
    listed = cluster.admin.attempt("admin", "lost", "list")
    named = {word for word in listed.text.split() if word.startswith("/tree/")}
    assert unreadable <= named or "not checked" in listed, "a list that names too few files says that it is incomplete"
    return unreadable


def test_an_incomplete_list_of_lost_files_says_so_and_an_upload_repairs_them(cluster, work):
    settings = {"cluster.profile": "4+2", "cluster.pg_count": 64, "search.enabled": False}
    first, *others = [Machine(cluster, f"node{n}", 6 if n == 1 else 4, settings | {"zone": f"z{n}"}) for n in (1, 2, 3)]
    first.found()
    for other in others:
        other.join()
        other.start()
    cluster.wait_for("disk list", lambda disks: len(disks) == 14 and all(disk["slots"] for disk in disks))
    cluster.wait_until_healed()
    # Only about one file in six is lost with the first four disks without also having a shard on the fifth.
    admin, tree = cluster.admin, random_files(work / "tree", [300_000] * 96)
    admin("put", tree, "/tree")

    paths = [*others[0].disks[:3], *others[1].disks[:2]]
    taken = [disk for disk in admin.json("admin", "disk", "list") if disk["path"] in map(str, paths)]
    assert len(taken) == 5
    assert all(disk["slots"] for disk in taken), "the five disks bear data"
    for number, path in enumerate(paths):
        shutil.move(path, work / f"taken{number}")
    cluster.wait_for("disk list", lambda disks: sum(disk["state"] == "missing" for disk in disks) == 5)
    assert check_list_admits_doubt(cluster), "some files are unreadable"
    remove = admin.with_options("admin", "disk", "remove-lost", "--yes", "--force")
    for disk in taken[:4]:
        assert remove(disk["id"]), "a disk is removed"
        check_list_admits_doubt(cluster)
    cluster.wait_for("lost list", lambda lost: lost["files"])
    check_list_admits_doubt(cluster)

    assert remove(taken[4]["id"]), "the fifth disk is removed"
    assert cluster.wait_for("lost list", lambda lost: lost["unchecked_groups"] == 0), "every group is checked"
    check_list_admits_doubt(cluster)
    assert admin("put", tree, "/tree"), "the files are uploaded again"
    assert reads_back(admin, "/tree", tree), "that repairs every file"
    assert admin.json("admin", "verify")["unreadable"] == [], "verify reads them all"
    assert eventually(lambda: cluster.report("lost", "list")["files"] == []), "none is listed as lost"
