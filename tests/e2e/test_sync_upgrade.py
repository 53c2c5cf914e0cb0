"""A folder that a released client has synced continues under this one. OLD_BIN names the released build."""

import os

import pytest

from harness.devices import Device, exchange
from harness.journal import changes
from harness.random_user import walk
from harness.released import released_binary
from harness.trees import write
from harness.writers import git

pytestmark = pytest.mark.slow


def test_a_released_clients_folder_continues_without_a_new_transfer(cluster, sandbox):
    cluster.up()
    bob = cluster.user("bob")
    bob("mkdir", "/team")
    bob("put", "-", "/team/plan", stdin=os.urandom(50_000))
    new_build, cluster.cloudsync = cluster.cloudsync, sandbox.program(released_binary())
    old = Device(cluster.user("ann"), "a")
    cluster.cloudsync = new_build
    new = Device(cluster.acting_as("ann"), "a")
    for name in ("docs/large", "docs/edited", "videos/film"):
        write(old.folder / name, os.urandom(1_500_000))
    write(old.folder / ".cloudsyncignore", "*.o\n")
    write(old.folder / "main.o", "ignored")
    write(old.folder / "run", "#!/bin/sh\n", 0o755)
    (old.folder / "private").mkdir(0o700)
    (old.folder / "link").symlink_to("run")
    old.once()
    namespace = bob.json("share", "/team", "ann", "--role", "editor")["namespace"]
    old.cloudsync("shared", "add", f"id:{namespace}", "/box/team")
    old.launch()
    old.settle()
    old.sync("exclude", old.folder / "videos")
    old.settle()
    old.quit()
    write(old.folder / "docs/edited", "offline")

    def local():
        return {path: (path.lstat().st_ino, path.lstat().st_ctime_ns) for path in walk(new.folder)}

    def journals():
        return changes(new.cloudsync), changes(new.cloudsync.with_options("--namespace", f"id:{namespace}"))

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
    assert old.sync("list"), "the released client can still read the settings"


def test_a_repository_that_released_clients_have_synced_becomes_safe(cluster, sandbox):
    cluster.up()
    cluster.create_account("ann")
    new_build, cluster.cloudsync = cluster.cloudsync, sandbox.program(released_binary())
    old = [Device(cluster.sign_in("ann", name), name) for name in "ab"]
    cluster.cloudsync = new_build
    a, b = (Device(cluster.acting_as(name), name) for name in "ab")
    on_a, on_b = (git(sandbox, device.folder) for device in (a, b))

    def commit(device, program, name):
        write(device.folder / name, name)
        program("add", name)
        program("commit", "-qm", name)
        return program("show", "--name-status", "--format=").text

    exchange(old[0])
    on_a("init", "-q", "-b", "main")
    commit(a, on_a, "start")
    exchange(*old)
    journal = changes(a.cloudsync)
    exchange(a)
    assert changes(a.cloudsync) == journal, "nothing is sent or deleted"
    commit(a, on_a, "one")
    exchange(a, old[1])
    assert on_b("status", "--porcelain", "-uno").text == "", "a released client still gets an index"
    (b.folder / "start").touch()
    on_b("status")
    commit(a, on_a, "two")
    exchange(b, a, b)
    assert [commit(a, on_a, "three"), commit(b, on_b, "four")] == ["A\tthree\n", "A\tfour\n"]
