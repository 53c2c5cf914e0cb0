"""A Windows computer under Wine, and a user who works on it."""

import contextlib
import random
import re
import shutil
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from harness.packages import built
from harness.programs import Program, Sandbox
from harness.random_user import RandomUser, snapshot

READ, WRITE = 1 << 31, 1 << 30
SHARE_NOTHING, SHARE_READ = 0, 1
CREATE_NEW, OPEN_EXISTING = 1, 3
ALIAS_OFFSET = 0xF000


def alias(character: str) -> str:
    """What stands on Windows for a character that it forbids."""
    return chr(ALIAS_OFFSET + ord(character))


def unaliased(top: Path, has_modes: bool = False) -> dict[str, str]:
    """A snapshot with the names that the cluster has."""
    originals = {ALIAS_OFFSET + code: code for code in range(128)}
    return {name.translate(originals): content for name, content in snapshot(top, has_modes).items()}


def windows_path(path: Path) -> str:
    return "Z:" + str(path).replace("/", "\\")


class Wine:
    """A new installation without a display. Its processes end with the test."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, prefix = sandbox, sandbox.directory / "wine"
        self.package = built("*-windows-x86_64.msi")
        # The overrides keep Wine from offering downloads, and from writing menus to the developer's home.
        self.run = sandbox.program("env", "-u", "DISPLAY", "-u", "WAYLAND_DISPLAY", "wine").with_env(
            WINEPREFIX=prefix,
            WINEDEBUG="-all",
            WINEDLLOVERRIDES="mscoree=;mshtml=;winemenubuilder.exe=",
            HOME=sandbox.directory,
            LC_ALL="C.UTF-8",
        )
        prefix.mkdir()
        server = sandbox.program("wineserver").with_env(**self.run.env)
        sandbox.cleanup.callback(server.attempt, "--kill")
        # In the background, because the server and Wine's services would hold a pipe open.
        assert server.spawn("--persistent").wait() == 0
        assert self.run.spawn("wineboot", "--init").wait() == 0
        library = prefix / "drive_c/windows/system32/bcryptprimitives.dll"
        if not library.exists():
            self.compile("wine_random.c", library, "-shared")
        [self.user_dir] = (path for path in (prefix / "drive_c/users").iterdir() if path.name != "Public")
        self.program_dir = self.user_dir / "AppData/Local/Programs/CloudSync"

    def compile(self, source: str, output: Path, *options: str) -> Path:
        self.sandbox.run("x86_64-w64-mingw32-gcc", Path(__file__).with_name(source), *options, "-o", output)
        return output

    def msiexec(self, action: str) -> int:
        return self.run.spawn("msiexec", action, windows_path(self.package), "/qn").wait()

    def install(self) -> Program:
        """Returns the installed client."""
        assert self.msiexec("/i") == 0
        return self.run.with_options(self.program_dir / "cloudsync.exe")

    def upgrade(self) -> None:
        """Installs the same files as another build, without a window."""
        self.package = Path(shutil.copy(self.package, self.sandbox.directory / f"{uuid.uuid4()}.msi"))
        code = f"{{{self.package.stem.upper()}}}"
        change = f"UPDATE Property SET Value='{code}' WHERE Property='ProductCode'"
        self.sandbox.run("msibuild", self.package, "-q", change)
        assert self.msiexec("/i") == 0

    def registry(self, key: str, name: str | None = None) -> str | None:
        """A text value of the user, or the key's default value."""
        found = self.run.attempt("reg", "query", f"HKCU\\{key}", *(("/v", name) if name else ("/ve",)))
        return next(iter(re.findall(r"REG_SZ +(.*?)\r", found.text)), None)


class WindowsFiles:
    """A Windows program, so that its open files restrict others."""

    def __init__(self, wine: Wine) -> None:
        program = wine.compile("windows_files.c", wine.sandbox.directory / "files.exe")
        self._child = subprocess.Popen(
            [*wine.run.command, program],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**wine.sandbox.env, **wine.run.env},
            encoding="utf-8",
        )
        wine.sandbox.cleanup.callback(self._child.communicate)

    def call(self, *words: str | int | Path) -> int:
        assert self._child.stdin
        assert self._child.stdout
        line = [windows_path(word) if isinstance(word, Path) else word for word in words]
        print(*line, sep="\t", file=self._child.stdin, flush=True)
        answer = int(self._child.stdout.readline())
        if answer < 0:
            raise OSError(f"{line} has failed with Windows error {-answer}")
        return answer

    @contextlib.contextmanager
    def held(self, path: Path, access: int, sharing: int, creation: int = OPEN_EXISTING) -> Iterator[None]:
        handle = self.call("open", path, access, sharing, creation)
        try:
            yield
        finally:
            self.call("close", handle)


class WindowsUser(RandomUser):
    """Also leaves files open, as Office and virus scanners do."""

    def __init__(self, root: Path, rng: random.Random, files: WindowsFiles) -> None:
        super().__init__(root, rng, makes_links=False)
        self.files, self.open_files, self.held_count = files, contextlib.ExitStack(), 0

    def act(self) -> bool:
        if self.rng.random() < 0.1:
            self.open_files.close()
        if self.rng.random() < 0.25:
            modes = [(READ, SHARE_READ), (READ | WRITE, SHARE_READ), (READ | WRITE, SHARE_NOTHING)]
            with contextlib.suppress(OSError, IndexError):
                self.open_files.enter_context(self.files.held(self.file(), *self.rng.choice(modes)))
                self.held_count += 1
        return super().act()

    @contextlib.contextmanager
    def open_to_write(self, path: Path, is_new: bool) -> Iterator[BinaryIO]:
        creation = CREATE_NEW if is_new else OPEN_EXISTING
        with self.files.held(path, READ | WRITE, SHARE_READ, creation), path.open("r+b") as file:
            yield file

    def rename(self, source: Path, target: Path) -> None:
        self.files.call("move", source, target)

    def mkdir(self, path: Path) -> None:
        self.files.call("mkdir", path)
