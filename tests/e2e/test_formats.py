"""Attributes, the journal, directory totals and encryption across stops, kills and restarts of a real process.

SIM_SEEDS sets the number of simulator runs.
"""

import os
import signal
import stat

import pytest

from harness import binary, eventually
from harness.journal import changes, records
from harness.plaintext import PlaintextSearch
from harness.trees import write

pytestmark = pytest.mark.acceptance

SECOND = 10**9
IN_1960, IN_1965, IN_2000 = -315619199500000000, -152625599876543211, 946684800250000000
# One file per mode, with times around common overflow boundaries: 1901, 1965, 1970, 2038 and 2262.
TIMES = {
    0o400: -(2**31) * SECOND - 1,
    0o600: IN_1965,
    0o640: -1,
    0o644: 0,
    0o700: 1,
    0o751: 2**31 * SECOND + SECOND // 2,
    0o777: 9_223_369_200 * SECOND + 7,
}


@pytest.fixture
def admin(cluster):
    assert cluster.up(), "the node starts"
    return cluster.admin


def restart(cluster, number):
    assert cluster.stop(number) == (137 if number == signal.SIGKILL else 0)
    return cluster.up()


def pick(entry, *keys):
    return tuple(entry[key] for key in keys)


def attributes_of(file):
    """What a listing must say about the first version of a local file."""
    found = file.stat()
    return {
        "kind": "file",
        "size": found.st_size,
        "modified_ns": found.st_mtime_ns,
        "version": 1,
        "mode": f"{stat.S_IMODE(found.st_mode):04o}",
        "executable": bool(found.st_mode & 0o111),
        "target": None,
        "media_type": "",
    }


def test_attributes_survive_every_operation(cluster, admin, sandbox, work):
    local = work / "local"
    files = [write(local / f"deep/{n}", os.urandom(n * 1500), *pair) for n, pair in enumerate(TIMES.items())]
    files.append(write(local / "deep/er/chunked", os.urandom(300_000), time=IN_1965))
    assert admin("put", local, "/a"), "files are stored"
    listed = {entry["path"]: entry for entry in admin.json("ls", "-R", "/a")}
    for file in files:
        entry = listed[f"/a/{file.relative_to(local)}"]
        assert entry.items() >= attributes_of(file).items(), "kind, size, mode and nanosecond time are preserved"
    assert admin("get", "/a", "back"), "the files are downloaded"
    assert sandbox.run("diff", "-r", local, "back"), "their content is equal"

    assert admin("put", write(work / "f", "one", 0o640, IN_1960), "/f"), "a first version is stored"
    assert admin("put", write(work / "f", "second", 0o755, IN_2000), "/f"), "a second version is stored"
    assert "as version 3" in admin("restore", "/f", "--version", 1), "restoring an old version creates a new one"
    restored, *older = history = admin.json("history", "/f")
    assert [version["version"] for version in history] == [3, 2, 1], "versions are numbered 3, 2, 1"
    assert [version["base"] for version in history] == [2, 1, None], "each version records its base"
    sizes_and_times = [pick(version, "size", "modified_ns") for version in older]
    assert sizes_and_times == [(6, IN_2000), (3, IN_1960)], "each version has its own size and time"
    assert restored["size"] == 3
    assert restored["modified_ns"] // 10**6 == restored["committed_ms"], (
        "a restored version has the time of the restore"
    )
    current = pick(admin.json("stat", "/f"), "size", "mode", "executable", "version")
    assert current == (3, "0640", False, 3), "a restored version keeps its mode"

    assert admin("cp", "--version", 2, "/f", "/copy"), "an old version is copied"
    copy = admin.json("stat", "/copy")
    copied = pick(copy, "size", "mode", "executable", "modified_ns", "version")
    assert copied == (6, "0755", True, IN_2000, 1), "the copy is version 1 and has the source's attributes"
    assert admin("ln", "../nowhere/é x", "/a/link"), "a symlink is created"
    link = pick(admin.json("stat", "/a/link"), "kind", "target", "version")
    assert link == ("link", "../nowhere/é x", 1), "the symlink keeps its target"
    assert admin("mv", "-f", "/copy", "/a/deep/1"), "a rename replaces a file"
    keys = ("inode", "mode", "modified_ns", "version", "content")
    assert pick(admin.json("stat", "/a/deep/1"), *keys) == pick(copy, *keys), "the rename changes only the path"
    replaced = admin.json("trash", "list")[0]
    assert pick(replaced, "path", "size") == ("/a/deep/1", 1500), "the replaced file is in the trash"
    assert admin("trash", "restore", replaced["id"], "/second"), "the replaced file is restored"
    second = pick(admin.json("stat", "/second"), "size", "mode", "modified_ns", "version")
    assert second == (1500, "0600", IN_1965, 1), "it keeps its attributes"
    assert admin("rm", "/a/deep/2"), "a file is removed and stays in the trash"

    def everything():
        return admin.json("ls", "-R", "/"), admin.json("trash", "list"), admin.json("history", "/f")

    before = everything()
    assert restart(cluster, signal.SIGINT), "the server stops"
    assert everything() == before, "the state is unchanged after a restart"
    assert restart(cluster, signal.SIGKILL), "the server is killed"
    assert everything() == before, "the state is unchanged after the kill"


class Follower:
    """Watches across restarts of the server. If a watch ends, the next resumes from the last printed cursor."""

    def __init__(self, admin, after):
        self.watch = admin.with_options("-o", "json", "watch", "--after")
        self.after, self.processes = after, [self.watch.spawn(after)]

    def seen(self):
        has_ended = not self.processes[-1].is_running
        seen = [record for process in self.processes for record in records(process.out.read_text())]
        if has_ended:
            self.processes.append(self.watch.spawn(seen[-1]["cursor"] if seen else self.after))
        return seen


def describe(record):
    return " ".join(pick(record, "action", "path", "kind")) + (f" from {record['from']}" if "from" in record else "")


def test_the_journal_is_complete_across_restarts(cluster, admin, work):
    admin("mkdir", "/earlier")
    cursor, expected = changes(admin)[-1]["cursor"], []

    def make(change, *command):
        admin(*command)
        expected.append(change)

    def reports_all_after(skipped):
        found = [(record["cursor"], describe(record)) for record in changes(admin, cursor + skipped)]
        assert found == list(enumerate(expected, cursor + 1))[skipped:]
        return True

    make("created /j dir", "mkdir", "/j")
    make("created /j/g file", "put", write(work / "g", "x"), "/j/g")
    make("modified /j/g file", "put", write(work / "g", "yz"), "/j/g")
    make("created /j/l link", "ln", "there", "/j/l")
    make("created /j/h file", "cp", "/j/g", "/j/h")
    make("moved /j/i file from /j/h", "mv", "/j/h", "/j/i")
    assert reports_all_after(0), "a watch from a cursor reports exactly those changes"
    assert reports_all_after(4), "a watch from a later cursor reports the rest"
    assert reports_all_after(6), "a watch from the newest cursor reports nothing"

    before, follower = changes(admin, cursor), Follower(admin, cursor + 3)
    eventually(lambda: len(follower.seen()) >= 3)
    assert restart(cluster, signal.SIGTERM), "the server stops"
    assert changes(admin, cursor) == before, "after a restart the journal is the same"
    follower.seen()
    make("moved /j/g file from /j/i", "mv", "-f", "/j/i", "/j/g")
    make("removed /j/g file", "rm", "/j/g")
    make("restored /j/g file", "restore", "/j/g")
    assert restart(cluster, signal.SIGKILL), "the server is killed"
    make("created /j/last file", "put", "g", "/j/last")
    assert reports_all_after(0), "a watch reports the changes before and after the restarts"
    eventually(lambda: len(follower.seen()) >= 7)
    assert [describe(record) for record in follower.seen()] == expected[3:], "a continuous watch saw each change once"
    below = [record["path"] for record in changes(admin, cursor, "/j/l")]
    assert below == ["/j", "/j/l"], "a watch on a path reports only changes to that path"


def wrong_totals(admin, listing):
    """The directories whose totals do not match a recursive listing."""
    directories = ["", *(entry["path"] for entry in listing if entry["kind"] == "dir")]
    assert len(directories) > 1
    wrong = []
    for directory in directories:
        below = [entry for entry in listing if entry["path"].startswith(f"{directory}/")]
        dirs = sum(entry["kind"] == "dir" for entry in below)
        # A link counts as an empty file.
        counted = (len(below) - dirs, dirs, sum(entry["size"] for entry in below if entry["kind"] == "file"))
        if (said := pick(admin.json("du", directory or "/"), "files", "dirs", "bytes")) != counted:
            wrong.append(f"{directory}/: says {said}, has {counted}")
    return wrong


def test_directory_totals_stay_exact(cluster, admin, work):
    for n in range(41):
        write(work / f"sums/{n % 3}/{n % 5}/{n % 2}/{n}", os.urandom(n * 97))
    assert admin("put", "sums", "/s"), "a tree is stored"
    write(work / "f", "second")
    for command in (
        "mv /s/0/1 /s/2/moved",
        "rm -r /s/1/2",
        "cp /s/2/moved/0/6 /s/1/copy",
        "ln text /s/2/moved/link",
        "put f /s/2/moved/0/6",
        "mkdir -p /s/e/m/p/t/y",
        "restore /s/2/moved/0/6 --version 1",
        "mv -f /s/1/copy /s/0/0/0/0",
        "restore /s/1/2/1/7",
    ):
        assert admin(*command.split()), "the tree is changed in many places"
    listing = admin.json("ls", "-R", "/")
    assert wrong_totals(admin, listing) == [], "directory totals match a recursive listing"
    assert admin("admin", "meta", "compare"), "all replicas have equal digests"
    assert restart(cluster, signal.SIGKILL), "the server is killed"
    assert wrong_totals(admin, listing) == [], "the totals still match"
    listing.remove(next(entry for entry in listing if entry["kind"] == "file" and entry["path"].count("/") > 3))
    assert wrong_totals(admin, listing), "the recount detects a missing file"


def test_content_is_encrypted_and_dies_with_its_keys(cluster, admin, work):
    sizes = {"chunked": 2_000_000, "inline": 3000, "chunked2": 700_000, "inline2": 4000}
    contents = {name: os.urandom(size) for name, size in sizes.items()}

    def store(name):
        return admin("put", write(work / name, contents[name]), f"/{name}")

    def are_readable():
        return all(admin("cat", f"/{name}").stdout == content for name, content in contents.items())

    assert store("chunked"), "a chunked file is stored"
    assert store("inline"), "an inline file is stored"
    assert admin("admin", "key", "rotate"), "the keys are rotated"
    keys = sorted(pick(key, "state", "key") for key in admin.json("admin", "key", "list")["keys"] if key["tenant"] == 1)
    assert [state for state, _ in keys] == ["current", "old"], "there is an old key and a new one"
    assert store("chunked2"), "a chunked file is stored under the new key"
    assert store("inline2"), "an inline file is stored under the new key"
    assert are_readable(), "files under both keys are readable"
    assert restart(cluster, signal.SIGINT), "the server restarts"
    assert are_readable(), "files under both keys are still readable"

    search = PlaintextSearch(contents)
    assert search.runs_in(cluster.data) == [], "the data directory holds no 16 bytes of plaintext"
    # Positive control: plant bytes at an unaligned offset near the end of a large file, between bytes that differ.
    for name in ("chunked", "inline"):
        plain = contents[name]
        start = os.urandom(20_000_000) + bytes([plain[1234] ^ 1])
        write(work / "planted/file", start + plain[1235:1251] + os.urandom(3))
        assert search.runs_in(work / "planted"), f"the scan finds 16 planted bytes of the {name} file"
        write(work / "planted/file", start + plain[1235:1250])
        assert search.runs_in(work / "planted") == [], "the scan ignores 15 planted bytes"

    assert admin.attempt("admin", "key", "destroy", 1).code == 4, "destroying keys needs confirmation"
    assert admin("admin", "key", "destroy", 1, "--yes"), "--yes destroys the keys"

    def is_forgotten(state, path):
        # Nodes drop destroyed keys within a minute and never fetch them again.
        message = f"key {dict(keys)[state]} of tenant 1 was destroyed"
        return eventually(lambda: message in admin.attempt("cat", path), seconds=75)

    assert is_forgotten("old", "/inline"), "reading an inline file names the destroyed key"
    assert is_forgotten("current", "/inline2"), "reading a newer file names the other destroyed key"
    assert is_forgotten("old", "/chunked"), "reading a chunked file names the destroyed key"
    assert admin.attempt("cat", "/inline").code == 1, "the read exits with code 1"
    assert admin("stat", "/inline"), "names and attributes are still there"
    assert cluster.stop(signal.SIGINT) == 0, "the server stops"


@pytest.mark.timeout(3600)
def test_the_simulator_keeps_all_invariants(sandbox):
    batch = sandbox.run(binary("sim"), "batch", "--seeds", os.environ.get("SIM_SEEDS", "200"))
    assert batch, "all seeds keep all invariants, with followers starting at random times"
