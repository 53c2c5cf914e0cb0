"""The Windows client under Wine, from its installer. SEEDS and STEPS size the random test."""

import os
import random
import re

import pytest

from harness import eventually
from harness.devices import Device, settle
from harness.office import Login
from harness.packages import built
from harness.random_user import DIR_NAMES, FILE_NAMES, RandomUser
from harness.trees import write
from harness.web_api import new_user
from harness.wine import (
    READ,
    SHARE_NOTHING,
    SHARE_READ,
    WRITE,
    WindowsFiles,
    WindowsUser,
    Wine,
    alias,
    unaliased,
    windows_path,
)
from test_sync_storm import REMOTE, SETTLE_SECONDS, Victim, find_contents, have_converged, storm

pytestmark = pytest.mark.release

SEEDS = [int(seed) for seed in os.environ.get("SEEDS", "1").split()]
STEPS = int(os.environ.get("STEPS", "400"))
RUN_KEY = r"Software\Microsoft\Windows\CurrentVersion\Run"
FORBIDDEN = [r"..\up.txt", r"C:\drive.bin", "a.txt:stream", "what?.txt", "aux.txt", "dot.", "space "]


@pytest.fixture
def wine(sandbox):
    return Wine(sandbox)


@pytest.fixture
def pair(cluster, wine):
    """Ann's Windows and Linux devices, signed in by the address."""
    cluster.up()
    browser = new_user(cluster, "ann")
    devices = Device(wine.install(), "windows"), Device(cluster.acting_as("linux"), "linux")
    for device in devices:
        Login(device.cloudsync, cluster.web, "--no-browser").approve(browser)
    return devices


def start(wine, line):
    """Runs a command line from the registry, as Explorer does."""
    return wine.run.spawn(*(quoted or word for quoted, word in re.findall(r'"([^"]*)"|(\S+)', line)))


def test_disk_and_volume_conform(wine):
    for crate, count in [("env", 6), ("sync", 4)]:
        result = wine.run(built(f"windows-tests/{crate}.exe"), "conformance", "windows::", "--skip", "tests::windows")
        assert f"ok. {count} passed" in result


def test_from_installation_to_removal(cluster, pair, wine):
    (windows, linux), settings = pair, wine.user_dir / "AppData/Local/CloudSync"
    assert 'token = "CloudSync/' in (settings / "signed-in.cred").read_text(), "the token is in the credential store"
    assert all(check["good"] for check in windows.cloudsync.json("doctor", "--filesystem", cluster.work))
    assert "needs Linux" in windows.cloudsync.refusal("mount", "drive")
    document = write(windows.folder / "Büro/plan 100%.txt", "one")
    windows.sync("add", windows.folder, "/box")
    launcher = start(wine, wine.registry(RUN_KEY, "CloudSync"))
    assert eventually(lambda: windows.settle()), "the daemon starts at login, and answers on its pipe"
    assert windows.status()["dir"] == windows_path(windows.folder)
    assert "already running" in windows.sync.refusal("daemon"), "a second daemon is refused"
    write(document, "two")
    assert eventually(lambda: linux.cloudsync("cat", "/box/Büro/plan 100%.txt").text == "two"), "an edit is noticed"

    menu = {
        verb: wine.registry(rf"Software\Classes\*\shell\CloudSync.{verb}\command")
        for verb in ("CopyLink", "CopyPublicLink", "History")
    }
    assert start(wine, menu["CopyLink"].replace("%1", windows_path(document))).wait() == 0
    assert linux.cloudsync.json("link", "list") == [], "copying a link publishes nothing"
    assert start(wine, menu["CopyPublicLink"].replace("%1", windows_path(document))).wait() == 0
    [link] = linux.cloudsync.json("link", "list")
    assert document.name in str(link), "Explorer's menu makes a public link"
    wine.run = wine.run.with_env(BROWSER="reg add HKCU\\Software\\Opened /f /ve /d")
    assert start(wine, menu["History"].replace("%1", windows_path(document))).wait() == 0
    assert "/versions/" in eventually(lambda: wine.registry(r"Software\Opened")), "and opens the versions"

    assert windows.cloudsync("logout")
    assert "not signed in" in windows.cloudsync.refusal("whoami")
    assert wine.msiexec("/x") == 0
    assert launcher.wait() == 0, "removal stops the daemon"
    assert (list(wine.program_dir.glob("*")), wine.registry(RUN_KEY, "CloudSync")) == ([], None)
    assert document.read_text() == "two", "the user's files stay"


def test_an_upgrade_restarts_sync_and_keeps_the_choice_about_login(wine):
    cloudsync = wine.install()
    wine.upgrade()
    assert wine.registry(RUN_KEY, "CloudSync")
    log = wine.user_dir / "AppData/Local/CloudSync/signed-in.sync/daemon.log"
    assert eventually(lambda: log.exists() and cloudsync.json("sync", "quit")["stopped"]), "the daemon was started"
    wine.run("reg", "delete", f"HKCU\\{RUN_KEY}", "/v", "CloudSync", "/f")
    wine.upgrade()
    assert wine.registry(RUN_KEY, "CloudSync") is None
    assert cloudsync("--version")


def test_no_name_leaves_its_directory(pair, wine, work):
    windows, linux = pair
    names = [*FORBIDDEN, r"..\..\dir/file", ".. /file", "/".join(["long" * 30] * 3), "?" * 80]
    for name in names:
        write(linux.folder / name, name)
    linux.once()
    want, target, windows.folder = unaliased(linux.folder), work / "a/b/got", work / "a/b/synced"
    windows.once()
    windows.cloudsync("get", "/box", target)
    assert (unaliased(windows.folder), unaliased(target)) == (want, want), "sync and get use the same aliases"
    assert (target / f"what{alias('?')}.txt").exists()
    (work / "a/b/one").mkdir()
    windows.cloudsync("get", r"/box/..\up.txt", work / "a/b/one")
    assert list(unaliased(work / "a/b/one")) == [r"..\up.txt"]
    outside = {name for name in unaliased(work / "a") if not name.startswith(("b/got", "b/synced", "b/one"))}
    assert (outside, list((work / "wine/drive_c").glob("drive*"))) == ({"b"}, []), "nothing is written elsewhere"
    again = windows.cloudsync.json("put", "--delete", target, "/box")
    assert (again["unchanged"], again["removed"]) == (len(names), 0), "put gives the names back"

    linux.cloudsync("mkdir", "/case")
    for content in (os.urandom(300_000), os.urandom(300_000)):
        linux.cloudsync("put", "-", "/case/README", stdin=content)
        windows.cloudsync("get", "/case", work / "case")
        assert (work / "case/README").read_bytes() == content, "get replaces a file"
    (work / "case/README").rename(work / "case/Readme")
    windows.cloudsync("get", "--delete", "/case", work / "case")
    linux.cloudsync("put", "-", "/case/readme", stdin="another")
    assert "cannot tell its name from another" in windows.cloudsync.refusal("get", "/case", work / "case")
    assert [path.read_bytes() for path in (work / "case").iterdir()] == [content], "case deletes and overwrites nothing"


def test_open_files_wait(pair, wine):
    (windows, linux), files = pair, WindowsFiles(wine)
    for text in ("old", "new"):
        windows.once()
        for name in ("scanned", "office", "free"):
            write(linux.folder / name, text)
        linux.once()
    with (
        files.held(windows.folder / "scanned", READ, SHARE_READ),
        files.held(windows.folder / "office", READ | WRITE, SHARE_READ),
        files.held(write(windows.folder / "locked", "mine"), READ | WRITE, SHARE_NOTHING),
    ):
        problems = windows.problems()
        assert {name for name, message in problems.items() if "close it" in message} == {"scanned", "office", "locked"}
        assert [(windows.folder / name).read_text() for name in ("scanned", "office", "free")] == ["old", "old", "new"]
    windows.once()
    linux.once()
    assert unaliased(windows.folder) == unaliased(linux.folder), "they follow once they are closed"
    assert [(linux.folder / name).read_text() for name in ("office", "locked")] == ["new", "mine"]


@pytest.mark.root
def test_a_full_disk_is_reported_and_loses_nothing(pair, sandbox, work):
    (windows, linux), disk = pair, work / "disk"
    disk.mkdir()
    sandbox.run("mount", "-t", "tmpfs", "-o", "size=36m", "tmpfs", disk)
    sandbox.cleanup.callback(sandbox.run, "umount", "--lazy", disk)
    windows.folder = disk / "folder"
    for content in (b"small", os.urandom(1 << 20) * 40):
        windows.once()
        write(linux.folder / "file", content)
        linux.once()
    assert "the disk is full" in windows.problems()["file"]
    assert (windows.folder / "file").read_bytes() == b"small"
    assert "free some space" in windows.cloudsync.refusal("get", "/box/file", disk / "got")
    sandbox.run("mount", "-o", "remount,size=128m", disk)
    windows.once()
    assert (windows.folder / "file").read_bytes() == content


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("seed", SEEDS)
def test_windows_and_linux_converge_and_lose_nothing(pair, wine, work, seed):
    windows, linux = pair
    here = WindowsUser(windows.folder, random.Random(f"{seed} windows"), WindowsFiles(wine))
    there = RandomUser(linux.folder, random.Random(f"{seed} linux"), makes_links=False)
    here.file_names = [*FILE_NAMES, f"what{alias('?')}.txt", "B.txt"]
    there.file_names, there.dir_names = [*FILE_NAMES, *FORBIDDEN, "A.txt"], [*DIR_NAMES, "P", "nul"]
    victims = [Victim(device, number, is_isolated=False) for number, device in enumerate(pair)]
    linux.cloudsync("policy", "set", "--hold")
    for victim in victims:
        victim.device.sync("--once", victim.device.folder, REMOTE)
        victim.start()
        eventually(lambda device=victim.device: settle(device))

    victims[0].faults += [victims[0].kill] * 3
    counts = storm([victims[0], *victims], [here, there], None, random.Random(seed), STEPS)
    here.open_files.close()
    print("work and faults:", dict(counts), "open files:", here.held_count)
    assert eventually(lambda: have_converged(pair, False, unaliased), SETTLE_SECONDS), "both trees are equal"
    windows.sync("quit")
    assert victims[0].daemon.wait() == 0
    windows.cloudsync("get", REMOTE, work / "copy")
    assert unaliased(work / "copy") == unaliased(linux.folder), "the cluster has the same tree"
    missing = here.expected | there.expected
    print(len(missing), "contents must survive; found in:", find_contents([linux], missing))
    assert not missing, "no content is lost"
