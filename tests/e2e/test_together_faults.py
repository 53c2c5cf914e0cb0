"""Live documents on three nodes that are killed and paused, beside a synced folder and across a restore (I-DOC).

KILLS and SAVES set the length of the runs. `-s` prints the longest wait for an acknowledgement.
"""

import os
import random
import shutil
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually
from harness.devices import Device
from harness.editor import Closed, Editor
from harness.network import free_port
from harness.trees import write
from harness.twins import Person
from harness.web_api import PASSWORD, Browser, expect, token_in

pytestmark = pytest.mark.slow


class Typist:
    """Types numbered words, one acknowledgement after the other, through whichever node answers."""

    def __init__(self, name, browsers, file):
        self.name, self.browsers, self.editor = name, browsers, Editor(browsers[0], file).connect()
        self.acknowledged, self.longest_wait = [], 0.0

    def run(self, is_over):
        while not is_over.wait(0.02):
            word, began = f"{self.name}{len(self.acknowledged)}", time.monotonic()
            self.settle(lambda word=word: self.editor.type(f" {word}", self.editor.text.index(f" {self.name}.")).save())
            self.acknowledged.append(word)
            self.longest_wait = max(self.longest_wait, time.monotonic() - began)

    def settle(self, action):
        def again():
            self.editor.browser = random.choice(self.browsers)
            try:
                return self.editor.connect().save()
            except (Closed, ConnectionResetError):
                return None

        try:
            action()
        except OSError:
            eventually(again, longest_pause=0.1)


def test_nothing_is_lost_while_leaders_are_killed_and_paused(cluster):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    ports = {node: free_port() for node in (1, 2, 3)}
    nodes.serve_web(ports)
    cluster.wait_for_voters()
    ann, token = cluster.user("ann"), token_in(cluster.work / "ann.cred")
    browsers = [Browser(f"http://127.0.0.1:{port}", authorization=f"Bearer {token}") for port in ports.values()]
    ann("put", "-", "/notes.txt", stdin="start a. b. c.")
    file = browsers[0].query("/entry", path="/notes.txt")["id"]
    partition = cluster.admin.json("admin", "slot", "show", "~ann")["partition"]
    typists = [Typist(name, browsers[at:] + browsers[:at], file) for at, name in enumerate("abc")]

    def wait_for_typing(some):
        counts = [len(typist.acknowledged) for typist in some]
        eventually(
            lambda: all(len(typist.acknowledged) > count + 2 for typist, count in zip(some, counts, strict=True))
        )

    is_over = threading.Event()
    with ThreadPoolExecutor() as pool:
        runs = [pool.submit(typist.run, is_over) for typist in typists]
        try:
            for number in range(int(os.environ.get("KILLS", 4))):
                wait_for_typing(typists)
                leader = next(
                    each["leader"] for each in cluster.wait_for_voters()["partitions"] if each["id"] == partition
                )
                if number % 2:
                    elsewhere = [each for each in typists if not each.editor.browser.host.endswith(f":{ports[leader]}")]
                    nodes.send(leader, signal.SIGSTOP)
                    wait_for_typing(elsewhere)
                    nodes.send(leader, signal.SIGCONT)
                else:
                    nodes.kill(leader)
                    wait_for_typing(typists)
                    nodes.start(leader)
        finally:
            is_over.set()
        for run in runs:
            run.result()
    edit_count = sum(len(each.acknowledged) for each in typists)
    print(f"{edit_count} edits, longest wait {max(each.longest_wait for each in typists):.1f} s")
    text = " ".join(["start", *(word for each in typists for word in [*each.acknowledged, f"{each.name}."])])
    assert eventually(lambda: ann("cat", "/notes.txt").text == text), "every edit is in the file, once"
    for typist in typists:
        typist.settle(lambda typist=typist: typist.editor.wait_for(text))


def test_saves_from_a_synced_folder_meet_typing_without_a_conflict(cluster):
    cluster.up()
    ann = Person.join(cluster, "ann")
    device = Device(ann.cli, "laptop")
    notes = device.folder / "notes.md"
    write(notes, "saved0 and a. b.\n")
    device.launch(device.folder, "/box")
    device.settle()
    file = ann.web.query("/entry", path="/box/notes.md")["id"]
    typists, is_over = [Typist(name, [ann.web], file) for name in "ab"], threading.Event()
    count = int(os.environ.get("SAVES", 30))
    with ThreadPoolExecutor() as pool:
        runs = [pool.submit(typist.run, is_over) for typist in typists]
        try:
            for number in range(1, count + 1):
                # As an editor does, which reloads a file that has changed.
                write(device.folder / ".notes.tmp", notes.read_text().replace(f"saved{number - 1} ", f"saved{number} "))
                (device.folder / ".notes.tmp").rename(notes)
                eventually(lambda number=number: f"saved{number} " in ann.web.get("/box/notes.md").text)
                eventually(lambda: notes.read_text() == ann.web.get("/box/notes.md").text)
        finally:
            is_over.set()
        for run in runs:
            run.result()
    words = [word for each in typists for word in [*each.acknowledged, f"{each.name}."]]
    text = " ".join([f"saved{count}", "and", *words]) + "\n"
    assert eventually(lambda: notes.read_text() == text)
    assert (typists[0].editor.wait_for(text).text, device.conflicts()) == (text, [])


def test_an_open_editor_brings_back_what_a_restore_has_lost(cluster, work):
    cluster.up()
    ann = Person.join(cluster, "ann")
    ann.web.put("/notes.txt", b"one")
    editor = Editor.open(ann.web, "/notes.txt").type(" two").wait_for_file()
    cluster.admin("admin", "backup", "create", work / "backups")
    editor.type(" three").wait_for_file()
    cluster.stop(signal.SIGKILL)
    shutil.rmtree(cluster.data / "meta")
    cluster.admin("admin", "backup", "restore", work / "backups", "--data", cluster.data)
    cluster.up()
    editor.browser = Browser(cluster.web)
    expect(editor.browser.open_session("ann", PASSWORD), 200)
    newcomer = Editor.open(editor.browser, "/notes.txt").type("zero ", 0).save()
    assert newcomer.text == "zero one two"
    editor.connect().type(" four").wait_for_file()
    assert newcomer.wait_for(editor.text).text == editor.browser.get("/notes.txt").text == "zero one two three four"
