"""Synced folders and mounts follow the same rules, with real programs and between each other (decision 0071)."""

import os
import signal
import struct
from pathlib import Path

import pytest

from harness import eventually
from harness.dav import share
from harness.devices import losing_side
from harness.ransomware import contents, encrypt, write_documents
from harness.trees import write
from harness.twins import Person
from harness.workplaces import exchange, start_places
from harness.writers import Office

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("private_network")]
each_kind = pytest.mark.parametrize("kind", ["sync", "mount"])
each_pair = pytest.mark.parametrize("kinds", [("sync", "mount"), ("mount", "sync"), ("mount", "mount")], ids="-".join)


@pytest.fixture
def ann(private_network, cluster):
    cluster.up("--no-search")
    return Person.join(cluster, "ann")


@pytest.fixture
def bob(cluster, ann):
    """An editor of Ann's /box."""
    bob = Person.join(cluster, "bob")
    ann.web.mkdir("/box")
    share(ann.web, "/box", bob.web, "editor", "/box")
    return bob


def is_writable(path):
    return bool(path.stat().st_mode & 0o222)


@pytest.mark.slow
@pytest.mark.sampled(1)
@each_pair
def test_a_database_travels_whole_and_the_other_side_is_listed(cluster, ann, sandbox, work, kinds):
    (a, b), sqlite = start_places(cluster, *kinds), sandbox.program("sqlite3")

    def rows(path):
        return sqlite(path, "PRAGMA integrity_check; SELECT x FROM t ORDER BY x").text.split()

    sqlite(a.folder / "n.db", "PRAGMA journal_mode = WAL; CREATE TABLE t (x); CREATE INDEX i ON t (x)")
    exchange(a, b)
    # As a killed program leaves it.
    sqlite(b.folder / "n.db", ".dbconfig no_ckpt_on_close on", "INSERT INTO t VALUES ('b')")
    sqlite(a.folder / "n.db", "INSERT INTO t VALUES ('a')")
    assert a.settle()
    assert not b.settle(), "a row is only on this device"
    assert "database" in b.text()
    assert not [name for name in ann.web.names("/box") if name.startswith("n.db-")], "the log stays on its device"
    assert rows(b.folder / "n.db") == ["ok", "b"], "a program opens and closes it"
    exchange(b, a)
    assert [rows(place.folder / "n.db") for place in (a, b)] == [["ok", "a"]] * 2
    [conflict] = ann.cli.json("sync", "conflicts")
    ann.cli("get", *losing_side(conflict), work / "lost.db")
    assert (conflict["device"], rows(work / "lost.db")) == ("b", ["ok", "b"])


@each_kind
def test_ignored_files_stay_on_their_device(cluster, ann, kind):
    [place] = start_places(cluster, kind)
    write(place.folder / ".cloudsyncignore", ".env\nB\u00fcro/\n")
    for name in ("code/.env", "Bu\u0308ro/plan", "code/main.c", "#dir#/plan"):
        write(place.folder / name, "text")
    exchange(place)
    assert ann.cli("cat", "/box/#dir#/plan").text == "text", "a directory is no temporary file"
    assert [entry["path"] for entry in ann.cli.json("ls", "-R", "/box/code")] == ["/box/code/main.c"]
    assert not [name for name in ann.web.names("/box") if name.endswith("ro")]
    assert (place.folder / "code/.env").read_text() == "text"
    write(place.folder / ".cloudsyncignore", "")
    assert eventually(lambda: ann.cli("cat", "/box/code/.env").text == "text"), "until the rule is gone"


@pytest.mark.slow
@pytest.mark.sampled(1)
@each_pair
def test_two_edits_of_a_text_merge(cluster, ann, kinds):
    a, b = start_places(cluster, *kinds)
    write(a.folder / "list.txt", "one\ntwo\nthree\nfour\nfive\n")
    exchange(a, b)
    with b.offline():
        write(a.folder / "list.txt", "ONE\ntwo\nthree\nfour\nfive\n")
        write(b.folder / "list.txt", "one\ntwo\nthree\nfour\nFIVE\n")
        a.settle()
    exchange(b, a)
    assert [(place.folder / "list.txt").read_text() for place in (a, b)] == ["ONE\ntwo\nthree\nfour\nFIVE\n"] * 2
    assert ann.cli.json("sync", "conflicts") == []


@pytest.mark.slow
@pytest.mark.sampled(1)
@each_pair
def test_a_logger_loses_no_line_to_another_devices_edit(cluster, ann, kinds):
    a, b = start_places(cluster, *kinds)
    write(a.folder / "service.log", "started\n")
    exchange(a, b)
    with (b.folder / "service.log").open("a", buffering=1) as log:
        log.write("b 1\n")
        ann.cli("put", "-", "/box/service.log", stdin="replaced\n")
        a.settle()
        log.write("b 2\n")
    exchange(b, a)
    sides = [["/box/service.log"], *map(losing_side, ann.cli.json("sync", "conflicts"))]
    assert {"b 1", "b 2", "replaced"} <= {line for side in sides for line in ann.cli("cat", *side).text.splitlines()}
    assert (a.folder / "service.log").read_text() == (b.folder / "service.log").read_text()


@each_kind
def test_a_locked_file_is_read_only_and_names_its_holder(cluster, ann, bob, kind):
    ann.cli("put", "-", "/box/plan", stdin="one")
    [place] = start_places(cluster, kind, login="bob")
    exchange(place)
    ann.cli("lock", "/box/plan")
    assert eventually(lambda: not is_writable(place.folder / "plan"))
    assert eventually(lambda: "plan: locked by ann" in place.text())
    assert bob.cli.json("stat", "/box/plan")["locked_by"] == ["user/ann"]
    place.kill()
    ann.cli("put", "-", "/box/plan", stdin="two")
    place.start()
    assert eventually(lambda: (place.folder / "plan").read_text() == "two" and not is_writable(place.folder / "plan"))
    ann.cli("unlock", "/box/plan")
    assert eventually(lambda: is_writable(place.folder / "plan"))
    exchange(place)
    assert len(ann.cli.json("history", "/box/plan")) == 2, "the lock is not a change"


@pytest.mark.slow
@each_kind
def test_a_deletion_that_a_lock_refuses_is_undone(cluster, ann, bob, kind):
    for name in ("edited", "deleted"):
        ann.cli("put", "-", f"/box/{name}", stdin="one")
    [place] = start_places(cluster, kind, login="bob")
    exchange(place)
    with place.offline():
        write(place.folder / "edited", "bob's")
        (place.folder / "deleted").unlink()
        for name in ("edited", "deleted"):
            ann.cli("lock", f"/box/{name}")
    if kind == "mount":
        assert place.mount.status("--delete")["affected"] == 1, "the restart has made it ask"
    assert eventually(lambda: (place.folder / "deleted").read_text() == "one")
    assert not place.settle(), "the edit waits"
    for name in ("edited", "deleted"):
        ann.cli("unlock", f"/box/{name}")
    exchange(place)
    assert [ann.cli("cat", f"/box/{name}").text for name in ("edited", "deleted")] == ["bob's", "one"]


@pytest.mark.slow
@each_kind
def test_a_document_is_locked_while_libreoffice_has_it_open(cluster, ann, bob, sandbox, work, kind):
    [place], office = start_places(cluster, kind, login="bob"), Office(sandbox, work / "office")
    office.create(place.folder / "report.odt")
    exchange(place)
    editor = office.edit(place.folder / "report.odt", 8)
    assert eventually(lambda: [lock["holder"] for lock in ann.cli.json("locks", "/box")] == ["user/bob"])
    assert editor.wait() == 0
    assert eventually(lambda: ann.cli.json("locks", "/box") == [])
    assert ann.cli("cat", "/box/report.odt").stdout == office.last_saved.read_bytes(), "it ends after the last save"


@pytest.mark.slow
def test_local_paths_and_the_menu_lock_and_a_removed_folder_is_writable_again(cluster, ann, bob):
    for name in ("anns", "bobs"):
        ann.cli("put", "-", f"/box/{name}", stdin="one")
    [place] = start_places(cluster, "sync", login="bob")
    cloudsync = place.cloudsync.within(place.folder)
    for command in [(), ("sync", "menu")]:
        cloudsync(*command, "lock", "bobs")
        assert "locked by bob" in ann.cli.refusal("rm", "/box/bobs")
        assert eventually(lambda: "bobs: locked by you" in place.text())
        assert is_writable(place.folder / "bobs")
        cloudsync(*command, "unlock", "bobs")
        assert ann.cli.json("locks", "/box") == []
    ann.cli("lock", "/box/anns")
    eventually(lambda: not is_writable(place.folder / "anns"))
    assert "locked by ann" in cloudsync("sync", "why", "anns")
    cloudsync("sync", "remove", place.folder)
    assert is_writable(place.folder / "anns")


@pytest.mark.slow
@pytest.mark.parametrize("answer", ["rewind", "accept"])
def test_an_alarm_holds_the_suspect_changes_back(cluster, ann, answer):
    laptop, desk, mount = start_places(cluster, "sync", "sync", "mount")
    write_documents(laptop.folder, 120)
    exchange(laptop, desk, mount)
    before = contents(desk.folder)
    # The mount's last mark of having settled may still be on its way.
    del before[Path("clock")]
    desk.kill()
    encrypt(laptop.folder)
    laptop.settle()
    [alarm] = eventually(lambda: ann.cli.attempt("-o", "json", "alarm", "list").json())
    assert alarm["device_name"] == "a"
    assert eventually(lambda: laptop.cloudsync.attempt("sync", "--once", laptop.folder).code == 4), "nothing is held"
    ann.cli("put", "-", "/box/harmless", stdin="meanwhile")
    desk.start()
    assert eventually(lambda: desk.cloudsync.attempt("sync", "status", "--wait").code == 4)
    assert all(
        eventually(lambda place=place: 'your device "a" has encrypted' in place.text()) for place in (desk, mount)
    )
    assert before.items() <= contents(desk.folder).items(), "no document is replaced"
    assert (desk.folder / "harmless").read_text() == "meanwhile", "other changes arrive"
    (desk.folder / "0/report-0.txt").rename(desk.folder / "0/rescued")
    desk.settle()
    assert (desk.folder / "0/rescued").read_bytes() == before[Path("0/report-0.txt")], "nor is one that is moved"
    (desk.folder / "0/rescued").rename(desk.folder / "0/report-0.txt")
    desk.settle()
    if answer == "rewind":
        [command] = (line.split(": ")[1] for line in desk.text().splitlines() if "undo its changes" in line)
        desk.cloudsync(*command.split()[1:])
    ann.cli("alarm", "dismiss", alarm["device"])
    exchange(desk, laptop)
    assert contents(desk.folder) == contents(laptop.folder)
    assert (before.items() <= contents(desk.folder).items()) == (answer == "rewind")


@pytest.mark.slow
def test_a_mount_says_that_it_is_signed_out_and_continues_after_a_sign_in(cluster, ann):
    [place] = start_places(cluster, "mount")
    write(place.folder / "plan", "one")
    exchange(place)
    place.mount.process.send(signal.SIGSTOP)
    [device] = (each["device"] for each in ann.cli.json("device", "list") if each["name"] == "a")
    ann.cli("device", "remove", device)
    place.mount.process.send(signal.SIGCONT)
    assert eventually(lambda: "signed out" in place.text())
    cluster.sign_in("ann", "a")
    assert eventually(lambda: write(place.folder / "plan", "two"))
    assert eventually(lambda: ann.cli("cat", "/box/plan").text == "two")
    assert "signed out" not in place.text()


@pytest.mark.slow
def test_a_replaced_file_keeps_what_belongs_to_this_device(cluster, ann):
    ann.cli("mkdir", "/box")
    ann.cli("put", "-", "/box/plan", stdin="one")
    [place] = start_places(cluster, "sync")
    # acl(5): the owner and user 1234 may write, and the group has no access.
    entries = [(0x01, 6, 2**32 - 1), (0x02, 6, 1234), (0x04, 0, 2**32 - 1), (0x10, 6, 2**32 - 1), (0x20, 0, 2**32 - 1)]
    attributes = {
        "system.posix_acl_access": struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries),
        "user.xdg.tags": b"important",
    }
    path = place.folder / "plan"
    for name, value in attributes.items():
        os.setxattr(path, name, value)
    os.chown(path, -1, 4321)
    exchange(place)
    ann.cli("put", "-", "/box/plan", stdin="two")
    exchange(place)
    assert (path.read_text(), path.stat().st_gid) == ("two", 4321)
    assert {name: os.getxattr(path, name) for name in os.listxattr(path)} == attributes


@pytest.mark.slow
def test_both_names_of_a_hard_link_are_sent(cluster, ann):
    [place] = start_places(cluster, "sync")
    os.link(write(place.folder / "first", "one\n"), write(place.folder / "inner/other").with_name("second"))
    exchange(place)
    with (place.folder / "first").open("a") as file:
        file.write("two\n")
    assert eventually(lambda: ann.cli("cat", "/box/inner/second").text == "one\ntwo\n")


@pytest.mark.slow
def test_why_names_a_conflict(cluster, ann):
    [place] = start_places(cluster, "sync")
    write(place.folder / "photo", b"\0one")
    exchange(place)
    with place.offline():
        write(place.folder / "photo", b"\0mine")
        ann.cli("put", "-", "/box/photo", stdin=b"\0theirs")
    exchange(place)
    assert "in conflict" in place.cloudsync("sync", "why", place.folder / "photo")
