"""A folder that a released client has synced continues under this one."""

import pytest

from harness.devices import Device, exchange
from harness.frozen_files import thaw
from harness.frozen_scenes import commit
from harness.journal import changes
from harness.random_user import walk
from harness.writers import git

pytestmark = pytest.mark.slow


def test_a_released_clients_folder_continues_without_a_new_transfer(cluster):
    team = thaw(cluster, "v15-sync")["team"]
    cluster.up("--no-search")
    new = Device(cluster.acting_as("ann"), "a")

    def local():
        return {path: (path.lstat().st_ino, path.lstat().st_ctime_ns) for path in walk(new.folder)}

    def journals():
        return changes(new.cloudsync), changes(new.cloudsync.with_options("--namespace", team))

    files, (home, shared) = local(), journals()
    assert new.folder / "team/plan" in files
    new.launch()
    assert new.sync("status", "--wait", "--strict"), "the state opens"
    status = new.status()
    assert status["excluded"] == ["videos"], "with its exclusion"
    assert [(change["kind"], change["path"]) for change in status["recent"]] == [("uploaded", "docs/edited")]
    assert local() == files, "no local file is touched"
    home_now, shared_now = journals()
    assert [change["path"] for change in home_now[len(home) :]] == ["/box/docs/edited"], "only the edit is sent"
    assert shared_now == shared
    assert new.cloudsync("cat", "/box/docs/edited").text == "offline"
    new.quit()


def test_a_repository_that_released_clients_have_synced_becomes_safe(cluster, sandbox):
    thaw(cluster, "v15-git")
    cluster.up("--no-search")
    a, b = (Device(cluster.acting_as(name), name) for name in "ab")
    journal = changes(a.cloudsync)
    exchange(a)
    assert changes(a.cloudsync) == journal, "nothing is sent or deleted"
    commit(a, "one")
    exchange(a)
    (b.folder / "start").touch()
    git(sandbox, b.folder)("status")
    commit(a, "two")
    exchange(b, a, b)
    assert git(sandbox, b.folder)("status", "--porcelain", "-uno").text == "", "the index follows the branch"
    assert [commit(a, "three"), commit(b, "four")] == ["A\tthree\n", "A\tfour\n"]
