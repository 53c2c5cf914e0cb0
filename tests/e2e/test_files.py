"""Uploads and downloads of edge cases. Unsupported entries must be reported, and the rest stored exactly."""

import os
import shutil
import socket
import stat
import threading
from pathlib import Path

import pytest

from harness import eventually
from harness.file_systems import FileSystem
from harness.trees import entries, partial_files, set_time, write, write_random
from harness.unprivileged import give_away, unprivileged

KINDS = {stat.S_IFDIR: "dir", stat.S_IFREG: "file", stat.S_IFLNK: "link"}


@pytest.fixture(scope="module")
def running_cluster(module_cluster):
    module_cluster.up()
    return module_cluster


@pytest.fixture
def admin(running_cluster, work):
    return running_cluster.admin.within(work)


def local_listing(top):
    """The kind, size, mode, time and target of all entries below a directory."""
    listing = {}
    for name, found in entries(top).items():
        kind = KINDS[stat.S_IFMT(found.st_mode)]
        mode = None if kind == "link" else f"{stat.S_IMODE(found.st_mode):04o}"
        target = str((top / name).readlink()) if kind == "link" else None
        listing[f"/{name}"] = (kind, found.st_size if kind == "file" else 0, mode, found.st_mtime_ns, target)
    del listing["/."]
    return listing


def stored_listing(admin, top):
    listing = {}
    for entry in admin.json("ls", "-R", top):
        size = entry["size"] if entry["kind"] == "file" else 0
        facts = (entry["kind"], size, entry["mode"], entry["modified_ns"], entry["target"])
        listing[entry["path"].removeprefix(top)] = facts
    return listing


def test_put_mirrors_a_tree_with_every_kind_of_entry(admin, work):
    top = work / "t"
    for name in ("empty", "deep/er"):
        (top / name).mkdir(parents=True)
    write(top / "run", "#!/bin/sh\necho ok\n", 0o4755)
    write(top / "nothing", time=-26_395_199_876_543_211)  # 1969
    write(top / "full/chunks", os.urandom(300_000), time=4_102_444_800_000_000_001)  # 2100
    for name, target in (("deep/link", "../run"), ("dangling", "/nowhere"), ("loop", ".")):
        (top / name).symlink_to(target)
    for number, name in enumerate(("a" * 255, "a\u0308", "\u00e4", "a\x1b[31m\nremoved x")):
        write(top / name, str(number))
    (top / "deep").chmod(0o700)
    for name in ("deep", "empty"):
        set_time(top / name, 981_173_106_789_000_000)
    assert admin("put", top, "/t"), "a tree with every kind of entry is uploaded"
    assert stored_listing(admin, "/t") == local_listing(top), "the stored tree matches"
    again = admin.json("put", top, "/t")
    assert again["unchanged"] == again["files"] == 7, "a second put reads and changes nothing"
    assert again["bytes_sent"] < 10_000

    for name in ("run", "deep"):
        (top / name).chmod(0o711)
    for name in ("full/chunks", "empty"):
        os.utime(top / name)
    assert (again := admin.json("put", top, "/t")), "put runs after a chmod and a touch"
    assert again["unchanged"] == 7, "only those changes are sent"
    assert again["bytes_sent"] < 20_000
    assert stored_listing(admin, "/t") == local_listing(top), "the stored tree matches again"

    shutil.rmtree(top / "full")
    (top / "nothing").unlink()
    write(top / "empty/new", "new")
    assert "- /t/full/" in admin("put", "--delete", "-n", top, "/t"), "a dry run says what would be done"
    assert admin("stat", "/t/full/chunks"), "and does nothing"
    assert admin("put", "--delete", top, "/t"), "put --delete removes entries deleted locally"
    assert stored_listing(admin, "/t") == local_listing(top), "and the trees are equal"


def test_two_sources_of_one_name_are_refused_before_any_change(admin, work):
    for name in ("a/DCIM/one", "b/DCIM/two", "a/other", "a/f", "b/f"):
        write(work / "cards" / name, name)
    admin("put", "cards", "/cards")
    admin("mkdir", "/cards/x")
    before = stored_listing(admin, "/cards")
    for *command, top in (
        ("put", "cards"),
        ("put", "--delete", "cards"),
        ("mv", "/cards"),
        ("mv", "-f", "/cards"),
        ("cp", "-r", "/cards"),
    ):
        for name in ("DCIM", "f"):
            refused = admin.attempt(*command, f"{top}/a/other", f"{top}/a/{name}", f"{top}/b/{name}", "/cards/x")
            assert (refused.code, f"{top}/a/{name} and {top}/b/{name} " in refused) == (4, True), repr(refused)
    assert stored_listing(admin, "/cards") == before


@pytest.mark.slow
@pytest.mark.root
def test_get_tells_names_apart_as_its_disk_does(admin, sandbox):
    card = FileSystem(sandbox, "exfat").path / "got"
    admin("mkdir", "/case")
    admin("put", "-", "/case/README", stdin="first")
    write(card / "Readme", "first")
    admin("get", "--delete", "/case", card)
    assert [path.read_text() for path in card.iterdir()] == ["first"], "another spelling is not deleted"
    admin("put", "-", "/case/readme", stdin="second")
    refusal = admin.refusal("get", "/case", card)
    assert "readme: this system cannot tell its name from another in the directory, README" in refusal
    assert [path.read_text() for path in card.iterdir()] == ["first"]


def test_put_deletes_nothing_for_a_source_that_looks_unmounted(admin, work):
    for name in ("notes/a", "notes/b", *(f"disk/photos/{number}" for number in range(60))):
        write(work / name, name)
    admin("put", "notes", "disk", "/mirror")
    before = stored_listing(admin, "/mirror")
    shutil.rmtree(work / "disk/photos")
    write(work / "disk/stray")
    (work / "notes/a").unlink()
    (work / "empty/lost+found").mkdir(parents=True)
    for arguments in (("disk", "/mirror/disk"), ("notes", "disk", "/mirror"), ("empty", "/mirror/notes")):
        refused = admin.attempt("put", "--delete", *arguments)
        assert (refused.code, "--allow-mass-delete" in refused) == (4, True), repr(refused)
    assert "- /mirror/disk/photos/" in admin("put", "--delete", "-n", "disk", "/mirror/disk")
    assert stored_listing(admin, "/mirror") == before
    admin("put", "--delete", "--allow-mass-delete", "notes", "disk", "/mirror")
    assert set(stored_listing(admin, "/mirror")) == {"/notes", "/notes/b", "/disk", "/disk/stray"}


def test_put_keeps_its_rules_in_a_shared_folder(running_cluster, work):
    ann = running_cluster.user("ann").within(work)
    running_cluster.create_account("bob")
    for name in ("team/plan", "team/old.o", "team/kind/f"):
        write(work / "top" / name, name)
    ann("put", "top", "/top")
    ann("share", "/top/team", "bob")
    write(work / "top/.cloudsyncignore", "*.o\n")
    (work / "top/team/old.o").rename(work / "top/team/new.o")
    shutil.rmtree(work / "top/team/kind")
    write(work / "top/team/kind", "a file")
    ann("put", "--delete", "top", "/top")
    assert [entry["name"] for entry in ann.json("ls", "/top/team")] == ["kind", "old.o", "plan"]
    assert ann("cat", "/top/team/kind").text == "a file"


def test_a_change_of_permissions_is_made_or_named(admin, work):
    script = write(work / "modes/run", "one", 0o644)
    admin("put", "modes", "/modes")
    admin("get", "/modes", "got")
    script.chmod(0o755)
    assert "new permissions for 1 item" in admin("put", "modes", "/modes")
    assert "nothing new" in admin("put", "modes", "/modes")
    assert admin.json("stat", "/modes/run")["mode"] == "0755"
    assert "got/run keeps its own permissions: the stored ones are 0755" in admin("get", "/modes", "got")
    admin("get", "--version", 1, "/modes/run", "newest")
    assert stat.S_IMODE((work / "newest").stat().st_mode) == 0o755
    admin("cp", "/modes/run", "/modes-copy")
    assert admin.json("stat", "/modes-copy")["mode"] == "0755"
    script.write_text("two")
    admin("put", "modes", "/modes")
    assert "permissions 0644 that it was saved with instead of 0755" in admin("restore", "--version", 1, "/modes/run")
    assert admin.json("stat", "/modes/run")["mode"] == "0644"


def test_a_file_returns_from_a_deleted_folder_with_the_permissions_above_it(admin, work):
    write(work / "shut/inner/note", "text")
    (work / "shut").chmod(0o700)
    (work / "shut/inner").chmod(0o750)
    admin("put", "shut", "/shut")
    admin("rm", "-r", "/shut")
    admin("restore", "/shut/inner/note")
    assert [admin.json("stat", path)["mode"] for path in ("/shut", "/shut/inner")] == ["0700", "0750"]


def test_a_restore_to_an_earlier_time_names_the_permissions_that_it_leaves(running_cluster, work):
    cyd, dee = (running_cluster.user(login).within(work) for login in ("cyd", "dee"))
    script = write(work / "given/run", "one", 0o644)
    cyd("put", "given", "/given")
    # A member's past begins with their access.
    folder = cyd.json("share", "/given", "dee", "--role", "editor")["namespace"]
    dee("shared", "add", f"id:{folder}", "/given")
    script.chmod(0o755)
    dee("put", script, "/given/run")
    assert "run has the content of that time, but keeps" in dee.refusal("restore", "/given", "--ago", "1h")


def test_put_leaves_out_ignored_files(admin, work):
    write(work / "i/deep/.cloudsyncignore", "*.o\n")
    for name in ("deep/a.o", "deep/a.c", "a.o"):
        write(work / "i" / name)
    assert admin("put", "--exclude", "a.c", "i", "/i"), "put runs with an ignore file and --exclude"
    assert "/i/deep/a.o does not exist" in admin.refusal("stat", "/i/deep/a.o"), "the ignore file excludes an entry"
    assert "/i/deep/a.c does not exist" in admin.refusal("stat", "/i/deep/a.c"), "--exclude excludes an entry"
    assert admin("stat", "/i/a.o"), "other entries are stored"


def test_put_reports_unsupported_entries(running_cluster, admin, work):
    odd = work / "odd"
    write(odd / "closed/f", "1")
    write(odd / "good", "2")
    os.mkfifo(odd / "pipe")
    not_utf8 = [write(odd / os.fsdecode(name)) for name in (b"\xfe", b"\xff")]
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(odd / "socket"))
    give_away(odd)
    (odd / "closed").chmod(0)
    put = unprivileged(running_cluster, work / "nobody").attempt("put", odd, "/odd")
    (odd / "closed").chmod(0o700)
    assert put.code == 1, "a tree with unsupported entries: exit code 1"
    for problem in ("closed: Permission denied", "pipe: it is a named pipe", r"\xfe: name", r"\xff: name"):
        assert f"{odd}/{problem}" in put, f"it names {problem}"
    assert admin("cat", "/odd/good").text == "2", "the rest is stored"
    for path in (odd / "pipe", *not_utf8):
        path.unlink()
    assert admin("put", odd, "/odd"), "a socket alone does not fail the put"


@pytest.mark.slow
def test_put_of_many_files_survives_a_read_error_and_few_descriptors(admin, work):
    files = [write(work / f"many/{number}", os.urandom(10_000)) for number in range(1000)]
    assert admin.json("put", "many", "/many")["files"] == 1000, "a thousand files are counted"
    for file in files:
        file.touch()
    faulty = admin.with_env(CLOUDSYNC_DISK_FAULTS=write(work / "faults", f"{files[500]} read EIO\n"))
    put = faulty.attempt("-o", "json", "put", work / "many", "/many2").json()
    failures = [failure["kind"] for failure in put["failures"]]
    assert (put["files"], failures) == (999, ["corrupt"]), "one unreadable file does not fail the others"
    assert admin.under("prlimit", "--nofile=96")("put", "many", "/many3"), "put works with 96 file descriptors"


def test_put_stores_files_that_misreport_their_size(admin):
    assert admin("put", "/proc/cpuinfo", "/cpuinfo"), "a file that reports size 0 is uploaded"
    assert "processor" in admin("cat", "/cpuinfo"), "its real content is stored"
    setting = Path("/sys/kernel/mm/transparent_hugepage/enabled")
    assert admin("put", setting, "/enabled"), "a file that overstates its size is uploaded"
    assert admin("cat", "/enabled").stdout == setting.read_bytes(), "its content matches"


@pytest.mark.slow
def test_put_stores_a_growing_file_only_on_request(admin, sandbox, work):
    write(work / "grows/still", "still")
    log, finished = write_random(work / "grows/log", 30_000_000), threading.Event()

    def grow():
        with log.open("ab", buffering=0) as file:
            while not finished.wait(0.001):
                file.write(b"one more line\n")

    writer = threading.Thread(target=grow)
    writer.start()
    sandbox.cleanup.callback(writer.join)
    sandbox.cleanup.callback(finished.set)
    eventually(lambda: log.stat().st_size > 30_000_000)
    put = admin.attempt("-o", "json", "put", "grows", "/grows").json()
    failures = [failure["kind"] for failure in put["failures"]]
    assert (put["files"], failures) == (1, ["conflict"]), "a growing file is reported and the rest is stored"
    assert admin("put", "--allow-growing", "grows", "/grows"), "--allow-growing stores the growing file"
    stored = admin("cat", "/grows/log").stdout
    assert len(stored) == admin.json("stat", "/grows/log")["size"]
    assert log.read_bytes().startswith(stored), "the stored content is a prefix of the file"


def test_put_skips_a_data_directory(running_cluster, admin, work):
    write(work / "home/f", "mine")
    (work / "home/data-link").symlink_to(running_cluster.data)
    write(work / "home/data/SUPER.a", (running_cluster.data / "disk1/SUPER.a").read_bytes())
    put = admin.attempt("put", "home", "/home")
    assert "a CloudSync data directory" in put, "a CloudSync data directory is skipped with a message"
    assert (put.code, admin("cat", "/home/f").text) == (1, "mine"), "the put fails, and stores the rest"
    assert admin("put", "--exclude", "data", "home", "/home"), "unless it is excluded"
    assert "does not exist" in admin.refusal("stat", "/home/data"), "the data directory is not stored"


def test_put_stores_standard_input(admin, work):
    (work / "spare").mkdir(0o700)
    previous = os.umask(0o027)
    try:
        put = admin.with_env(TMPDIR=work / "spare")("put", "-", "/pipe", stdin=bytes(3_000_000))
    finally:
        os.umask(previous)
    assert put, "standard input is stored"
    assert " 0640 " in admin("ls", "-l", "/pipe"), "its mode follows the umask"
    assert not list((work / "spare").iterdir()), "no temporary file is left"


def test_ls_shows_local_time(admin, work):
    assert admin("put", write(work / "noon", time=1_719_835_200 * 10**9), "/noon"), "a file dated noon is stored"
    listed = admin.with_env(TZ="Asia/Tokyo")("ls", "-l", "/noon")
    assert "2024-07-01 21:00:00" in listed, "times are shown in the local time zone"


def test_get_deletes_neither_ignored_files_nor_everything(admin, work):
    kept = work / "kept"
    for name in (".env", "node_modules/x", "src/s"):
        write(kept / name, name)
    write(kept / ".cloudsyncignore", "\ufeff.env\r\nnode_modules/\r\n")
    assert admin("put", kept, "/kept"), "a tree with ignored files is uploaded"
    write(kept / "src/old")
    assert admin("get", "--delete", "/kept", kept), "get --delete runs over the source"
    files = sorted(str(path.relative_to(kept)) for path in kept.rglob("*") if path.is_file())
    assert files == [".cloudsyncignore", ".env", "node_modules/x", "src/s"], "get --delete keeps the ignored files"
    admin("mkdir", "/nothing")
    assert admin.attempt("get", "--delete", "/nothing", kept / "src").code == 4, "get --delete refuses an empty source"


def test_get_respects_what_is_in_its_way(admin, work):
    for name in ("linked/f", "plain/f"):
        write(work / "source" / name, "stored", 0o644)
    admin("put", "source", "/way")
    os.mkfifo(work / "pipe")
    assert "cloudsync cat" in admin.refusal("get", "/way/plain/f", "pipe"), "a pipe is not replaced"
    assert (work / "pipe").is_fifo(), "it is still there"
    for name in ("outside", "tree"):
        (work / name).mkdir()
    (work / "tree/linked").symlink_to("../outside")
    refusal = admin.refusal("get", "/way", "tree")
    assert "nothing is written through it" in refusal, "get refuses to write through a symlink"
    assert not list((work / "outside").iterdir()), "the symlink's target is untouched"
    assert (work / "tree/plain/f").exists(), "the other files are downloaded"
    assert admin("get", "/way/plain/f", "-").stdout == b"stored", "get writes to standard output"
    replaced = write(work / "tree/plain/f", "other", 0o600)
    admin("get", "/way/plain/f", "tree/plain")
    assert replaced.read_text() == "stored"
    assert stat.S_IMODE(replaced.stat().st_mode) == 0o600, "a file that is replaced keeps its permissions"
    assert not partial_files(work), "no temporary file is left"
