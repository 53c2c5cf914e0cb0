"""What all workloads have in common: clients that repeat an action, and two users with a shared folder."""

import hashlib
import os
import threading
import traceback
from collections.abc import Callable
from dataclasses import replace
from random import Random

from chaos.checks import FINISHED
from chaos.history import Operation
from chaos.world.fleet import Fleet
from chaos.world.node import Node
from harness import eventually
from harness.dav import app_password, share
from harness.web_api import PASSWORD, Browser, sign_in

# Longer than an election.
TIMEOUT_SECONDS = 10
FOLDER = "/team"


def digest(content: bytes) -> str:
    return f"{hashlib.sha256(content).hexdigest()[:12]} ({len(content)} bytes)"


def new_content(random: Random) -> bytes:
    """Inline, replicated or striped. Large ones begin alike, so that deduplication meets garbage collection."""
    (size,) = random.choices([100, 3000, 20_000, 200_000, 1_000_000], [8, 8, 10, 4, 1])
    return Random(random.randrange(4)).randbytes(size) + os.urandom(16)


class Team:
    """Ann owns the shared folder, Eve edits it, and Sam is not in it."""

    def __init__(self, fleet: Fleet) -> None:
        url = f"http://{fleet.nodes[0].web}"
        accounts = [fleet.cluster.create_account(login) for login in ("ann", "eve", "sam")]
        self._browsers = {each.login: sign_in(Browser(url), each.login, each.password) for each in accounts}
        self.tokens = {login: app_password(browser) for login, browser in self._browsers.items()}
        for account in accounts:
            fleet.cluster.accounts[account.login] = replace(account, password=PASSWORD)
        self._browsers["ann"].mkdir(FOLDER)
        share(self._browsers["ann"], FOLDER, self._browsers["eve"], "editor", FOLDER)

    def browser(self, login: str | None, node: Node) -> Browser:
        """Without a login, a guest's."""
        browser = Browser(f"http://{node.web}")
        browser.cookie, browser.timeout = self._browsers[login].cookie if login else "", TIMEOUT_SECONDS
        return browser


class Workload:
    """It is prepared on a healthy cluster. `start`, `stop` and `survey` follow, and again after each restore."""

    name = ""
    client_count = 2
    pause_seconds = 0.5

    def __init__(self, fleet: Fleet, team: Team, seed: int, load_percent: int) -> None:
        self.fleet, self.team, self.seed = fleet, team, seed
        self.longest_pause = 2 * self.pause_seconds * 100 / load_percent
        self._randoms = [Random(f"{seed} {self.name} {client}") for client in range(self.client_count)]
        self._threads: list[threading.Thread] = []
        self._is_over = threading.Event()
        self.prepare()

    def prepare(self) -> None:
        """Creates what the clients need."""

    def act(self, client: int, random: Random) -> None:
        """Makes and records a request."""

    def survey(self) -> None:
        """Reads everything back from an idle cluster."""

    def after_restore(self) -> None:
        """Does what the manual asks of its users then."""

    def start(self) -> None:
        self._is_over.clear()
        self._threads = [threading.Thread(target=self._repeat, args=[n], daemon=True) for n in range(self.client_count)]
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._is_over.set()
        for thread in self._threads:
            thread.join()

    def record(self, action: str, key: str, via: str, request: Callable[[], object], value: str = "") -> Operation:
        """Without a value, the request returns it."""
        with self.fleet.recorder.attempt(Operation(self.name, action, key, value, via)) as operation:
            answer = eventually(request, 30) if action == "survey" else request()
            operation.value = value or str(answer)
        return operation

    def _repeat(self, client: int) -> None:
        random = self._randoms[client]
        try:
            while not self._is_over.wait(random.uniform(0, self.longest_pause)):
                self.act(client, random)
        except Exception:
            self.fleet.recorder.observe(*FINISHED, [f"the workload {self.name} broke: {traceback.format_exc()}"])
