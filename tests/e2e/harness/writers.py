"""Real programs that write in a synced folder. Each content that one closes is recorded with the folder's user."""

import mmap
import os
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from harness.programs import Process, Program, Sandbox
from harness.random_user import PROGRAMS_DIR, RandomUser
from harness.trees import write

# It keeps the document open, and types and saves repeatedly. The copy is what it saved last.
MACRO = """<?xml version="1.0" encoding="UTF-8"?>
<script:module xmlns:script="http://openoffice.org/2000/script" script:name="Module1" script:language="StarBasic">
Sub Edit
    document = StarDesktop.loadComponentFromURL("{url}", "_blank", 0, Array())
    For number = 1 To {saves}
        document.Text.insertString(document.Text.End, " Sentence " + CStr(number) + ".", False)
        document.store()
        Wait 1000
    Next
    FileCopy "{url}", "{copy}"
    document.close(True)
End Sub
</script:module>
"""


def git(sandbox: Sandbox, directory: Path) -> Program:
    """git in a directory, without the developer's settings."""
    program = sandbox.program("git", "-C", directory, "-c", "user.name=Test", "-c", "user.email=test@localhost")
    return program.with_env(GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_NOSYSTEM=1)


class Office:
    """LibreOffice with its profile in a directory, and without the desktop's services."""

    def __init__(self, sandbox: Sandbox, profile: Path) -> None:
        self.profile, self.last_saved = profile, profile / "last-saved.odt"
        office = sandbox.program("soffice", f"-env:UserInstallation={profile.as_uri()}", "--headless", "--norestore")
        no_bus = f"unix:path={sandbox.directory}/no-bus"
        self._office = office.with_env(DBUS_SYSTEM_BUS_ADDRESS=no_bus, DBUS_SESSION_BUS_ADDRESS=no_bus)

    def create(self, document: Path) -> None:
        """Writes a new document. This also fills the profile, which `edit` needs."""
        text = write(self.profile.with_name(f"{document.stem}.txt"), "A report.\n")
        self._office("--convert-to", "odt", "--outdir", document.parent, text)

    def edit(self, document: Path, saves: int) -> Process:
        """Starts to add "Sentence 1.", "Sentence 2." and so on, and saves after each."""
        macro = MACRO.format(url=document.as_uri(), saves=saves, copy=self.last_saved.as_uri())
        write(self.profile / "user/basic/Standard/Module1.xba", macro)
        return self._office.spawn("macro:///Standard.Module1.Edit")


class Writer:
    """A program that keeps one file open for several steps."""

    name: str

    def __init__(self, user: RandomUser) -> None:
        self.user, self.path = user, user.root / PROGRAMS_DIR / self.name
        self._is_closing = False
        self._session: Iterator[None] | None = None

    def act(self) -> bool:
        """Opens the file, writes to it or closes it. False if sync was just replacing the file."""
        if self._session is not None and self.user.rng.random() < 0.3:
            self.close()
            return True
        try:
            session = self._session or self.work()
            next(session)
        except FileNotFoundError:
            return False
        self._session = session
        return True

    def close(self) -> None:
        self._is_closing = True
        for _ in self._session or ():
            pass
        self._is_closing, self._session = False, None

    def work(self) -> Iterator[None]:
        """Opens the file, yields after each write, and closes it."""
        raise NotImplementedError

    def marks(self) -> Iterator[str]:
        """Unique texts to write, until it is time to close."""
        while not self._is_closing:
            self.user.count += 1
            yield f"{self.user.name} {self.user.count}\n"


def whole(file: BinaryIO) -> bytes:
    """The content of the open file, whatever has its name by now."""
    file.seek(0)
    return file.read()


class Logger(Writer):
    """Appends lines."""

    name = "service.log"

    def work(self) -> Iterator[None]:
        with os.fdopen(os.open(self.path, os.O_RDWR | os.O_APPEND), "a+b", buffering=0) as file:
            old = whole(file)
            for mark in self.marks():
                file.write(mark.encode())
                yield
            self.user.wrote(self.path, whole(file), old)


class Mapper(Writer):
    """Writes to one page of a mapping, which changes the timestamp only the first time."""

    name = "mapped.bin"

    def work(self) -> Iterator[None]:
        with self.path.open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            old = memory[:]
            for mark in self.marks():
                memory[100:132] = mark.encode().ljust(32)
                yield
            memory.flush()
            self.user.wrote(self.path, memory[:], old)


class Database(Writer):
    """SQLite in WAL mode."""

    name = "notes.db"

    def work(self) -> Iterator[None]:
        try:
            database = sqlite3.connect(f"{self.path.as_uri()}?mode=rw", uri=True, isolation_level=None)
        except sqlite3.OperationalError as error:
            raise FileNotFoundError(self.path) from error
        # Closing any descriptor of the file releases SQLite's locks, so this one is closed last.
        with self.path.open("rb", buffering=0) as file:
            old = whole(file)
            for mark in self.marks():
                database.execute("INSERT INTO notes VALUES (?, randomblob(3000))", (mark,))
                if self.user.rng.random() < 0.2:
                    database.execute("PRAGMA wal_checkpoint")
                yield
            database.close()
            self.user.wrote(self.path, whole(file), old)


class Committer:
    """Commits to the one branch that all devices use."""

    def __init__(self, sandbox: Sandbox, user: RandomUser) -> None:
        self.user, self.path = user, user.root / PROGRAMS_DIR / "code"
        self.git = git(sandbox, self.path)
        self.subjects: set[str] = set()

    def act(self) -> bool:
        """False if git refuses, as it does while another device's commit has arrived only in part."""
        self.user.count += 1
        subject, name = f"{self.user.name} {self.user.count}", f"{self.user.name}.c"
        write(self.path / name, f"// {subject}\n")
        is_done = bool(self.git.attempt("add", name) and self.git.attempt("commit", "-qm", subject))
        if is_done:
            self.subjects.add(subject)
        return is_done


def create_files(sandbox: Sandbox, folder: Path) -> None:
    """Creates what the writers and the committer work on."""
    top = folder / PROGRAMS_DIR
    write(top / Logger.name, "started\n")
    write(top / Mapper.name, bytes(64 << 10))
    schema = "PRAGMA journal_mode = WAL; CREATE TABLE notes (mark PRIMARY KEY, body)"
    sandbox.run("sqlite3", top / Database.name, schema)
    git(sandbox, top)("init", "-q", "-b", "main", "code")
    git(sandbox, top / "code")("commit", "-qm", "start", "--allow-empty")
