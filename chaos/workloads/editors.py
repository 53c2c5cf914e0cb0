"""Two users type into one live document, and connect to another node when theirs fails."""

import itertools
from functools import partial
from random import Random

from chaos.workloads.base import FOLDER, Workload
from chaos.world.node import Node
from harness.editor import Closed, Editor
from harness.web_api import expect

PATH = f"{FOLDER}/minutes.txt"
LOGINS = ("ann", "eve")
OTHER_GENERATION = 4409


class Editors(Workload):
    name = "editors"

    def prepare(self) -> None:
        browser = self.team.browser("ann", self.fleet.nodes[0])
        expect(browser.put(PATH, b"\n"), 200)
        self._file = browser.query("/entry", path=PATH)["id"]
        self._numbers = itertools.count()
        self._editors: dict[int, Editor] = {}
        self._nodes: dict[int, Node] = {}
        Editor(browser, self._file).connect().disconnect()

    def act(self, client: int, random: Random) -> None:
        word = f"{LOGINS[client]}{next(self._numbers)}"
        node = self._nodes.get(client) or random.choice(list(self.fleet.nodes))
        typed = self.record("write", PATH, node.name, partial(self._type, client, node, word), word)
        # Some users close the tab. An editor that reconnects sends again what the cluster has lost.
        if typed.outcome != "ok" and random.random() < 0.5 and (editor := self._editors.pop(client, None)):
            editor.disconnect()

    def stop(self) -> None:
        super().stop()
        for editor in self._editors.values():
            editor.disconnect()
        self._editors, self._nodes = {}, {}

    def survey(self) -> None:
        node = self.fleet.nodes[0]
        browser = self.team.browser("ann", node)

        def read() -> str:
            Editor(browser, self._file).connect().wait_for_file().disconnect()
            return expect(browser.get(PATH), 200).text

        self.record("survey", PATH, node.name, read)

    def _type(self, client: int, node: Node, word: str) -> None:
        browser = self.team.browser(LOGINS[client], node)
        editor = self._editors.setdefault(client, Editor(browser, self._file))
        try:
            if not self._nodes.pop(client, None):
                editor.browser = browser
                editor.connect(f"&generation={editor.status['generation']}" if editor.status else "")
            editor.type(f"{word}\n").save()
            self._nodes[client] = node
        except Closed as closed:
            if closed.args[0] == OTHER_GENERATION:
                del self._editors[client]
            raise
