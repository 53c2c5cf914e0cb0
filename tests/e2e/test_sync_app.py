"""What surrounds the desktop app: its start and end, who may use it, notifications, and the file manager's menu.

The page itself is tested in apps/web/tests/desktop-*.test.ts.
"""

import os
import shutil
from urllib.parse import quote

import pytest

from harness import binary, eventually
from harness.devices import Device, new_pair
from harness.session_bus import start_bus
from harness.trees import write
from harness.web_api import Browser, link_prefix

needs_dbus = pytest.mark.skipif(not (shutil.which("dbus-daemon") and shutil.which("dbus-monitor")), reason="no D-Bus")


@pytest.fixture
def desktop(sandbox, work):
    """The client in a home of its own. Its browser and its clipboard are files."""
    browser = write(work / "bin/browser", f'#!/bin/sh\necho "$1" >{work}/opened\n', 0o755)
    write(work / "bin/wl-copy", f"#!/bin/sh\ncat >{work}/clipboard\n", 0o755)
    program = sandbox.program(binary("cloudsync-desktop"))
    program = program.with_env(HOME=work, BROWSER=browser, WAYLAND_DISPLAY="none", PATH=f"{work}/bin:/usr/bin:/bin")
    sandbox.cleanup.callback(program, "sync", "quit")
    return program


@pytest.fixture
def notifications(sandbox):
    """A session bus's address, and a process that prints the notifications on it."""
    address = start_bus(sandbox)
    monitor = sandbox.program("dbus-monitor").spawn("--address", address, "member=Notify")
    monitor.wait_for("NameLost")
    return address, monitor


def test_the_app_starts_once_and_serves_only_its_own_page(desktop, sandbox, work):
    assert "not signed in" in desktop.refusal("sync", "daemon"), "without its flag, the daemon needs a sign-in"
    first = desktop.json("sync", "app")
    assert eventually(lambda: (work / "opened").read_text().strip() == first["url"]), "the browser gets the address"
    assert (first["started"], desktop.json("sync", "app")["started"]) == (True, False), "one daemon is enough"

    curl = sandbox.program("curl", "-sS", "-w", " %{http_code} %{redirect_url}")
    page = curl(first["url"]).text.split()[-1]
    assert "<title>CloudSync" in curl(page), "the address leads to the page"
    assert "has expired" in curl(first["url"]), "but only once"
    post = curl.with_options("-H", "Content-Type: application/json", "-d")
    assert '"account":null' in post('{"action":"state"}', page), "nobody is signed in"
    stop, ticket = '{"action":"quit"}', desktop.json("sync", "app")["url"]
    for code, refused in [
        (403, post(stop, "-H", "Origin: http://example.org", page)),
        (403, post(stop, "-H", "Host: example.org", page)),
        (404, post(stop, page.rpartition("/")[0] + "/")),
        (404, post(stop, ticket)),
        (405, curl("-d", stop, page)),
        (400, post('{"action":', page)),
        (400, post('{"action":"open","dir":"/"}', page)),
        (404, curl("--path-as-is", f"{page}/../../etc/passwd")),
    ]:
        assert refused.text.split()[-1] == str(code), repr(refused)
    assert [desktop.json("sync", "quit")["stopped"] for _ in range(2)] == [True, False], "it ran until now"


@pytest.mark.slow
@pytest.mark.root
def test_another_user_cannot_redeem_an_address_from_the_browsers_command_line(desktop, sandbox):
    url, curl = desktop.json("sync", "app")["url"], sandbox.program("curl", "-qsS")
    assert "404" in curl.under("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")(url)
    assert "303" in curl(url), "it still works for its owner"


@pytest.mark.slow
def test_the_app_says_why_it_cannot_open(desktop, work):
    daemon = desktop.spawn("sync", "daemon", "--wait-for-sign-in", "--page", "off")
    daemon.wait_for("sync is running")
    assert "without `--page off`" in desktop.refusal("sync", "app")
    desktop("sync", "quit")
    assert daemon.wait() == 0
    write(work / "config/cloudsync/signed-in.sync.toml", "colour = 1")
    assert "unknown field `colour`" in desktop.refusal("sync", "app")


@pytest.mark.slow
@needs_dbus
def test_conflicts_guards_and_a_full_quota_are_announced(cluster, notifications):
    (a, b), (address, monitor) = new_pair(cluster), notifications
    a.folder = a.folder.with_name("<b>")
    for number in range(60):
        write(a.folder / f"photos/{number}", str(number))
    write(a.folder / "plan", "first")
    a.once()
    b.once()
    write(b.folder / "plan", "b")
    b.once()
    write(a.folder / "plan", "a")
    a.cloudsync = a.cloudsync.with_env(DBUS_SESSION_BUS_ADDRESS=address)
    a.launch("daemon", "--no-tray")
    monitor.wait_for("&lt;b&gt;: 1 conflict to resolve")

    cluster.admin("admin", "user", "quota", "ann", "1MB")
    write(a.folder / "film", os.urandom(3_000_000))
    monitor.wait_for("Your storage is full")
    shutil.rmtree(a.folder / "photos")
    monitor.wait_for("files have vanished")
    a.quit()
    assert monitor.output.count("member=Notify") == 3, "each is told once"


@pytest.mark.slow
@needs_dbus
def test_the_menu_copies_a_link_and_opens_the_versions(cluster, desktop, notifications, sandbox, work):
    cluster.up()
    (address, monitor), account = notifications, cluster.create_account("ann")
    desktop = desktop.with_env(DBUS_SESSION_BUS_ADDRESS=address)
    desktop("login", "ann", "--cluster", cluster.web, "--password-stdin", stdin=account.password)
    device, name = Device(desktop, "folder"), "-a 'b' $(c).txt"
    write(device.folder / "docs" / name, "hello")
    device.sync("--once", device.folder)
    device.sync("menu", "install")
    scripts = work / ".local/share/nautilus/scripts/CloudSync"
    # Nautilus runs a script in the directory that it shows.
    copy_link, copy_public_link, history = (
        sandbox.program(scripts / script).with_env(**desktop.env).within(device.folder / "docs")
        for script in ("Copy link", "Copy public link", "Version history")
    )

    for selected, path in [(name, f"/docs/{name}"), (device.folder / "docs", "/docs")]:
        url = copy_link(selected).text.strip()
        assert url == f"{cluster.web}/item/{desktop.json('stat', path)['inode']}", "it is the web app's address"
        assert (work / "clipboard").read_text() == url
    monitor.wait_for("It works for people who have access")
    assert desktop.json("link", "list") == [], "and nothing is published"

    for selected, inner in [(name, "/"), (device.folder / "docs", f"/{name}")]:
        url = copy_public_link(selected).text.strip()
        assert (work / "clipboard").read_text() == url, "the link is in the clipboard"
        assert copy_public_link(selected).text.strip() == url, "and is not made twice"
        assert url.startswith(f"{cluster.web}/s/")
        shared = Browser(cluster.web).request("GET", f"{link_prefix(url)}/content?path={quote(inner)}")
        assert shared.text == "hello", "a guest can open it"
    monitor.wait_for("Anyone with the link can view /docs")
    url = history(name).text.strip()
    assert eventually(lambda: (work / "opened").read_text().strip() == url)

    write(device.folder / "docs/new", "new")
    for script, selected, reason in [
        (copy_link, [name, "new"], "select one file or folder"),
        (copy_public_link, ["new"], "has not been uploaded"),
        (copy_public_link, [device.folder], "would publish all your files"),
        (copy_link, [work / "bin"], "is not in a synced folder"),
        (history, [device.folder / "docs"], "only files have versions"),
    ]:
        assert reason in script.refusal(*selected)
        monitor.wait_for(reason)
    assert len(desktop.json("link", "list")) == 2, "a refusal makes no link"
    device.sync("menu", "remove")
    assert not [path for path in (work / ".local/share").rglob("*") if path.is_file()], "nothing of the menu is left"
