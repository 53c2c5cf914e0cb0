"""Gives a member or a link guest access, takes it away, and has them try every node after each change."""

from collections.abc import Callable
from functools import partial
from random import Random

from chaos.checks import ABSENT
from chaos.workloads.base import Workload
from chaos.world.node import Node
from harness.web_api import Browser, expect, link_prefix

PATH, GRANTED = "/secret", "granted"


class Sharing(Workload):
    name = "sharing"
    pause_seconds = 1

    def prepare(self) -> None:
        ann = self.team.browser("ann", self.fleet.nodes[0])
        ann.mkdir(PATH)
        expect(ann.put(f"{PATH}/plan", bytes(range(256)) * 40), 200)
        self._namespace = expect(ann.post("/shares", {"path": PATH}), 200).json()["ns"]
        self._link_count = 0

    def act(self, client: int, random: Random) -> None:
        node = random.choice(list(self.fleet.nodes))
        (self._member, self._guest)[client](self.team.browser("ann", node), node)

    def _member(self, ann: Browser, node: Node) -> None:
        def change(role: str | None) -> None:
            changes = {"ns": self._namespace, "changes": [{"who": "sam", "role": role}]}
            (result,) = expect(ann.post("/access", changes), 200).json()["results"]
            assert result["ok"], result

        for role, value in (("viewer", GRANTED), (None, ABSENT)):
            if self._change("sam", node, partial(change, role), value):
                self._probe("sam", "sam", f"/content?ns={self._namespace}&path=/plan")

    def _guest(self, ann: Browser, node: Node) -> None:
        self._link_count += 1
        key, link = f"link {self._link_count}", dict[str, str]()
        terms = {"path": PATH, "role": "viewer"}
        if self._change(key, node, lambda: link.update(expect(ann.post("/links", terms), 200).json()), GRANTED):
            target = f"{link_prefix(link['url'])}/content?path=/plan"
            self._probe(key, None, target)
            if self._change(key, node, lambda: expect(ann.request("DELETE", f"/links/{link['id']}"), 204), ABSENT):
                self._probe(key, None, target)

    def _change(self, key: str, node: Node, request: Callable[[], object], value: str) -> bool:
        return self.record("write", key, node.name, request, value).outcome == "ok"

    def _probe(self, key: str, login: str | None, target: str) -> None:
        def read(node: Node) -> str:
            response = self.team.browser(login, node).request("GET", target)
            assert response.status in (200, 401, 403, 404, 410), response
            return GRANTED if response.status == 200 else ABSENT

        for node in list(self.fleet.nodes):
            self.record("read", key, node.name, partial(read, node))
