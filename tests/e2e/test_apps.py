"""Real programs work in a mounted and in a synced folder while a second device watches.

Afterwards both devices have the same files, there is no conflict, and no file has more versions than it had saves.
ROUNDS sets the amount of work.
"""

import json
import os
import shutil
import zipfile
from collections import Counter

import pytest

from harness import eventually
from harness.devices import Device, settle
from harness.download_site import serve_downloads
from harness.journal import changes
from harness.mounts import Mount
from harness.trees import write
from harness.writers import Office

ROUNDS = int(os.environ.get("ROUNDS", "20"))
PROGRAMS = ("vim", "soffice", "git", "gcc", "make", "chromium", "fusermount3")
DOCUMENTS = ("notes.txt", "report.odt")
GIT_FILES = "code/.git/*"

MAKEFILE = "program: $(patsubst %.c,%.o,$(wildcard *.c))\n\t$(CC) -o $@ $^\n"
MAIN = '#include <stdio.h>\nint part{0}(void);\nint main(void) {{ printf("round %d\\n", part{0}()); }}\n'
CHROMIUM_FLAGS = (
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--remote-debugging-port=0",
    *(["--no-sandbox"] if os.geteuid() == 0 else []),
)


class Desk:
    """Programs work in `here`, and the second device shows the result in `there`."""

    def __init__(self, sandbox):
        self.sandbox, self.work = sandbox, sandbox.directory
        self.here, self.there = self.work / "a", self.work / "b"
        self.saves = Counter()

    def arrives(self, name):
        return eventually(lambda: (self.here / name).read_bytes() == (self.there / name).read_bytes())

    def edit_with_vim(self):
        """Alternates between renaming the file to a backup and overwriting it. Each session also saves unchanged."""
        vim = self.sandbox.program("vim", "-u", "NONE", "-i", "NONE", "-N", "-e", "-s")
        settings = "set swapfile updatecount=1 directory=. writebackup backupdir=. backupskip= backupcopy="
        for number in range(1, ROUNDS + 1):
            commands = (f"call append('$', 'line {number}')", "write", "sleep 300m", "write", "quit")
            options = [word for command in commands for word in ("-c", command)]
            vim("--cmd", settings + ("no" if number % 2 else "yes"), *options, self.here / "notes.txt")
            self.saves["notes.txt"] += 1
            self.arrives("notes.txt")

    def edit_with_office(self):
        office = Office(self.sandbox, self.work / "office")
        office.create(self.here / "report.odt")
        self.arrives("report.odt")
        assert office.edit(self.here / "report.odt", ROUNDS).wait() == 0
        self.arrives("report.odt")
        self.saves["report.odt"] += ROUNDS + 1
        with zipfile.ZipFile(self.there / "report.odt") as document:
            assert f"Sentence {ROUNDS}." in document.read("content.xml").decode(), "LibreOffice saves every time"

    def git(self, *arguments):
        """Every command counts as one save of each file in .git."""
        self.saves[GIT_FILES] += 1
        identity = ("-c", "user.name=Test", "-c", "user.email=test@localhost")
        self.sandbox.run("git", "-C", self.here / "code", *identity, *arguments)

    def commit(self, message):
        self.git("add", "-A")
        self.git("commit", "-qm", message)

    def develop(self):
        """Commits on branches, merges, and builds after each merge."""
        code = self.here / "code"
        code.mkdir()
        self.git("init", "-q", "-b", "main")
        (code / "Makefile").write_text(MAKEFILE)
        (code / ".gitignore").write_text("*.o\nprogram\n")
        self.commit("start")
        for number in range(1, ROUNDS + 1):
            self.git("checkout", "-qb", f"topic{number}")
            (code / f"part{number}.c").write_text(f"int part{number}(void) {{ return {number}; }}\n")
            (code / "main.c").write_text(MAIN.format(number))
            self.commit(f"round {number}")
            self.git("checkout", "-q", "main")
            self.git("merge", "-q", "--no-ff", "-m", "merge", f"topic{number}")
            self.git("branch", "-qd", f"topic{number}")
            self.sandbox.run("make", "-s", "-C", code)
            assert f"round {number}" in self.sandbox.run(code / "program"), "git merges and make builds every time"
            # The editor, the checkout and the merge each write the sources.
            self.saves.update({"code/main.c": 3, f"code/part{number}.c": 2, "code/main.o": 1, "code/program": 1})
            if number % 5 == 0:
                self.git("gc", "-q")
                self.arrives("code/program")

    def download(self):
        content, profile = os.urandom(1_500_000), self.work / "browser"
        (self.here / "downloads").mkdir()
        preferences = {
            "download": {"default_directory": str(self.here / "downloads")},
            "profile": {"default_content_setting_values": {"automatic_downloads": 1}},
        }
        write(profile / "Default/Preferences", json.dumps(preferences))
        site = serve_downloads(self.sandbox, content, ROUNDS)
        browser = self.sandbox.program("chromium", *CHROMIUM_FLAGS).spawn(f"--user-data-dir={profile}", site)
        for number in range(1, ROUNDS + 1):
            file = self.there / f"downloads/{number}.zip"
            assert eventually(lambda file=file: file.read_bytes() == content), "Chromium downloads every file"
        browser.stop()


def version_problems(journal, saves):
    """A path that is not in `saves` was saved once."""
    counts, contents, newest = Counter(), {}, {}
    for record in journal:
        path, inode = record["path"].removeprefix("/desk/"), record["inode"]
        if path.endswith((".swp", ".crdownload")) or "/.~lock" in record["path"]:
            yield f"{path} is a working file"
        if record.get("kind") != "file" or record["version"] <= newest.get(inode, 0):
            continue
        if record["content"] == contents.get(inode):
            yield f"{path} got a version without a change"
        if path in DOCUMENTS and counts[path] > 0 and record["version"] == 1:
            yield f"{path} lost its history"
        contents[inode], newest[inode] = record["content"], record["version"]
        counts[path] += 1
    for path, count in counts.items():
        limit = saves[GIT_FILES if path.startswith("code/.git/") else path] or 1
        if count > limit:
            yield f"{path} has {count} versions for {limit} saves"
    yield from (f"{path} has no history" for path in DOCUMENTS if counts[path] < 2)


@pytest.mark.acceptance
@pytest.mark.parametrize("mode", ["mount", "sync"])
def test_real_programs_save_cleanly(cluster, sandbox, work, mode):
    assert [program for program in PROGRAMS if not shutil.which(program)] == [], "the programs are installed"
    sandbox.env |= {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    # Keeps the programs away from the desktop's services.
    sandbox.env |= {f"DBUS_{kind}_BUS_ADDRESS": f"unix:path={work}/no-bus" for kind in ("SYSTEM", "SESSION")}
    cluster.up()
    cluster.create_account("ann")
    a, b = (Device.join(cluster, "ann", name) for name in "ab")
    a.cloudsync("mkdir", "/desk")
    if mode == "mount":
        processes = [Mount(device.cloudsync, device.name).start("/desk").process for device in (a, b)]
    else:
        processes = [device.launch(device.folder, "/desk") for device in (a, b)]

    desk = Desk(sandbox)
    desk.edit_with_vim()
    desk.edit_with_office()
    desk.develop()
    desk.download()

    assert mode == "mount" or settle(a, b, a), "both devices settle"
    # Working files, such as a backup that an editor keeps, would show up as a difference.
    local = ["-x", ".cloudsync", *(["-x", "COMMIT_EDITMSG"] if mode == "sync" else [])]
    local += ["-x", "config", "-x", "hooks", "-x", "branches"]  # Git's, which stay on their device.
    diff = sandbox.program("diff", "-r", "--no-dereference", *local, desk.here, desk.there)
    assert eventually(diff), "both devices have the same files"
    code = desk.there / "code"
    assert sandbox.run("git", "-C", code, "fsck", "--strict"), "the repository is intact on the second device"
    assert f"round {ROUNDS}" in sandbox.run(code / "program"), "the program runs there"
    assert b.conflicts() == [], "there is no conflict"
    problems = list(version_problems(changes(b.cloudsync, path="/desk"), desk.saves))
    assert problems == [], "no file has more versions than saves, and documents keep their history"
    assert [process.stop() for process in processes] == [0, 0], "both devices stop cleanly"
