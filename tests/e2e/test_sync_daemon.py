"""The sync daemon itself: its status page, its tray icon, a new sign-in, and a start without a cluster."""

import os
import re
import shutil
import signal

import pytest

from harness import eventually
from harness.devices import Device
from harness.session_bus import start_bus
from harness.trees import write

pytestmark = pytest.mark.slow


@pytest.fixture
def device(cluster):
    cluster.up()
    device = Device(cluster.user("ann"), "a")
    device.sync("--once", device.folder, "/box")
    return device


def test_the_status_page_is_private(device, sandbox):
    device.launch()
    (device.folder / "<b>").mkdir()
    device.settle()
    device.sync("exclude", device.folder / "<b>")
    device.settle()
    page, curl = device.cloudsync.json("sync", "status")["page"], sandbox.program("curl", "-sS")
    assert "excluded: &lt;b&gt;" in curl(page), "the page shows names as text"
    assert "404" in curl(page.rpartition("/")[0] + "/"), "it needs its secret"
    assert "403" in curl("-H", "Host: example.org", page), "it refuses other host names"


@pytest.mark.skipif(not (shutil.which("dbus-daemon") and shutil.which("gdbus")), reason="it needs D-Bus")
def test_the_tray_icon_shows_and_pauses_sync(cluster, device, sandbox, work):
    address = start_bus(sandbox)
    write(work / "bin/xdg-open", f'#!/bin/sh\necho "$1" >{work}/opened\n', 0o755)
    path = f"{work}/bin:{os.environ['PATH']}"
    device.cloudsync = device.cloudsync.with_env(DISPLAY=":none", DBUS_SESSION_BUS_ADDRESS=address, PATH=path)
    name = f"org.kde.StatusNotifierItem-{device.launch().pid}-1"
    tray = sandbox.program("gdbus", "call", "--address", address, "--dest", name, "--object-path")
    menu = tray.with_options("/MenuBar", "--method")

    def icon():
        get = "org.freedesktop.DBus.Properties.Get"
        return tray("/StatusNotifierItem", "--method", get, "org.kde.StatusNotifierItem", "IconName")

    def click(label):
        [item] = re.findall(r"<\((\d+), \{[^}]*" + label, menu("com.canonical.dbusmenu.GetLayout", 0, 1, "[]").text)
        return menu("com.canonical.dbusmenu.Event", item, "clicked", "<0>", 0)

    assert eventually(lambda: "emblem-default" in icon()), "the tray icon shows that all is synced"
    click("Open CloudSync")
    url, curl = eventually(lambda: (work / "opened").read_text().strip()), sandbox.program("curl", "-sSL")
    assert url.startswith("http://127.0.0.1:"), "the browser gets an address, not a file"
    assert str(device.folder) in curl(url), "which leads to the page"
    assert "404" in curl(url), "but only once"

    other = Device.join(cluster, "ann", "b")
    other.once()
    write(device.folder / "plan", "a")
    write(other.folder / "plan", "b")
    device.settle()
    other.once()
    assert eventually(lambda: "dialog-warning" in icon()), "another device's conflict needs attention"
    assert "1 conflict to resolve" in curl(device.cloudsync.json("sync", "status")["page"]), "the page shows it too"
    device.sync("resolve", "--theirs", "/box/plan")
    assert eventually(lambda: "emblem-default" in icon()), "until it is resolved"
    assert click("Pause syncing"), "its menu pauses sync"
    assert eventually(lambda: "media-playback-pause" in icon()), "the icon shows the pause"
    device.quit()


def test_the_daemon_waits_for_its_cluster(cluster, device):
    assert cluster.stop() == 0
    write(device.folder / "offline", "offline")
    assert device.launch("daemon", "--timeout", 1), "the daemon starts without a cluster"
    assert device.sync.attempt("status", "--wait").code == 1, "it reports being offline"
    cluster.up()
    is_synced = eventually(lambda: device.cloudsync("cat", "/box/offline").text == "offline")
    assert is_synced, "it syncs once the cluster is back"
    device.quit()


def test_a_command_does_not_wait_for_the_next_attempt_to_connect(cluster, device):
    (device.folder / "videos").mkdir()
    device.once()
    assert cluster.stop() == 0
    device.launch("daemon", "--timeout", 1)
    assert "connecting to" not in device.sync.refusal("exclude", device.folder / "videos"), "it names the failure"
    cluster.up()
    assert device.sync("exclude", device.folder / "videos")
    device.quit()


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
def test_an_idle_daemon_notices_that_its_cluster_is_gone(cluster, device, end):
    device.launch("daemon", "--timeout", 3600)
    device.settle()
    cluster.stop(end)
    assert eventually(lambda: device.status()["state"] == "offline"), "it does not wait for its requests' timeout"
    cluster.up()
    assert eventually(lambda: device.status()["state"] == "synced")
    device.quit()


def test_signing_in_again_needs_no_restart(cluster, device):
    device.launch()
    device.settle()
    device.cloudsync("logout")
    other = cluster.sign_in("ann", "other")
    write(device.folder / "unsent", "unsent")
    device.daemon.wait_for("sign in again")
    cluster.sign_in("ann")
    assert eventually(lambda: other("cat", "/box/unsent").text == "unsent"), "the daemon continues unasked"
    other("put", "-", "/box/new", stdin="new")
    assert eventually(lambda: (device.folder / "new").read_text() == "new"), "in both directions"
    assert device.sync("status", "--wait", "--strict")
    device.quit()
