"""The oracle's clients, which `chaos record` runs. After a restore they go on in a new namespace."""

import json
import re
from pathlib import Path

from chaos.workloads.base import Workload
from harness import binary, eventually

SURVEY_SECONDS = 900


class Native(Workload):
    name = "native"
    pause_seconds = 0.12
    options: tuple[str | int, ...] = ("--mib", 128)
    first_options: tuple[str, ...] = ("--revocations",)

    def prepare(self) -> None:
        self._listings: dict[str, str] = {}

    def start(self) -> None:
        fleet, name = self.fleet, f"native{len(self._listings) + 1}"
        fleet.namespace, self._directory = name, fleet.work / name
        self._directory.mkdir()
        fleet.insist(fleet.cluster.admin, "admin", "namespace", "create", name, unless="exists")
        record = fleet.site.sandbox.program(binary("chaos"), "record", "--credentials", self._credentials())
        places = ("--namespace", name, "--dir", self._directory, "--out", fleet.site.results / f"{name}.bin")
        options = ("--pause-ms", round(self.longest_pause * 1000), *self.options)
        options += () if self._listings else self.first_options
        self._process = fleet.site.spawn(name, record.with_options("--seed", self.seed, *places, *options))
        self._process.wait_for("started")

    def stop(self) -> None:
        (self._directory / "stop").touch()
        self._process.wait_for("stopped")

    def survey(self) -> None:
        self._credentials()
        (self._directory / "survey").touch()
        eventually(lambda: not self._process.is_running, SURVEY_SECONDS)
        assert self._process.wait() == 0, self._process.output
        for name, listing in self._listings.items():
            problems = [] if self._list(name) == listing else [f"the tree of {name} has changed"]
            self.fleet.recorder.observe("I-ACK", "a restore keeps the tree that was backed up", problems)
        self._listings[self.fleet.namespace] = self._list(self.fleet.namespace)

    def _credentials(self) -> Path:
        """Writes them with the present nodes. Unlike the command line, `chaos record` remembers none."""
        file, endpoints = self._directory / "admin.cred", json.dumps([node.native for node in self.fleet.nodes])
        file.write_text(
            re.sub("(?m)^endpoints = .*", f"endpoints = {endpoints}", self.fleet.cluster.credentials.read_text())
        )
        return file

    def _list(self, namespace: str) -> str:
        return self.fleet.insist(self.fleet.cluster.admin, "--namespace", namespace, "ls", "-lR", "/").text


class BusyNative(Native):
    """For scenarios in which it has the machine to itself."""

    pause_seconds = 0.06
    options = first_options = ()
