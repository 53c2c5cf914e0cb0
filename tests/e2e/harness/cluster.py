"""A real cluster: `cloudsync up`, a configured node, or a process per node."""

import json
import re
import signal
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from harness.network import free_port
from harness.nodes import Nodes
from harness.programs import Argument, Process, Program, Sandbox, binary
from harness.waiting import DEADLINE_SECONDS, eventually

# A replica that is this many commands behind its leader still counts as up to date.
LAG_MAX = 50


def has_three_voters(status: Any) -> bool:
    """Whether every partition has a leader and three participating, up-to-date voters."""
    return all(
        len(partition["voters"]) == 3
        and partition["leader"]
        and sum(bool(r["votes"] and not r["problem"] and r["lag"] <= LAG_MAX) for r in partition["replicas"]) == 3
        for partition in status["partitions"]
    )


@dataclass(frozen=True)
class Account:
    """A user, as `admin user create` describes one."""

    login: str
    password: str
    home: int
    # The connection string for `cloudsync login`.
    cluster: str


class Cluster:
    """Nothing runs until `up`, `serve` or `up_nodes`."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.work = sandbox.directory
        self.data = self.work / "data"
        self.port = free_port()
        self.listen = f"127.0.0.1:{self.port}"
        # The program without credentials. Replace it before starting, to run another build or set variables.
        self.cloudsync = sandbox.program(binary())
        self.credentials = self.data / "admin.cred"
        self.accounts: dict[str, Account] = {}
        self._server: Process | None = None
        self._nodes: Nodes | None = None

    @property
    def admin(self) -> Program:
        """The program as the administrator."""
        return self.cloudsync.with_env(CLOUDSYNC_CREDENTIALS=self.credentials)

    # One process

    def up(self, *options: Argument) -> Process:
        """Runs `cloudsync up`, and waits until it serves."""
        self._server = self.cloudsync.spawn("up", "--data", self.data, "--listen", self.listen, *options)
        self._server.wait_for("Ctrl-C stops it")
        return self._server

    def serve(self, *lines: str) -> Process:
        """Runs the cluster that `up` created from a configuration file with these further lines."""
        settings = {
            "data": str(self.data),
            "native": self.listen,
            "control": f"127.0.0.1:{self.port + 1}",
            "disks": sorted(str(disk) for disk in self.data.glob("disk[0-9]")),
        }
        config = self.work / "node.toml"
        config.write_text("\n".join([*(f"{key} = {json.dumps(value)}" for key, value in settings.items()), *lines, ""]))
        self._server = self.cloudsync.spawn("node", "--config", config)
        self._server.wait_for("node is up")
        return self._server

    @property
    def server(self) -> Process:
        """The process that `up` or `serve` started last."""
        if self._server is None:
            raise RuntimeError("call `up` first")
        return self._server

    def stop(self, number: int = signal.SIGTERM) -> int:
        return self.server.stop(number)

    def announced(self, pattern: str) -> str:
        """The pattern's first group in what the server has printed."""
        found = re.search(pattern, self.server.output)
        assert found, f"{pattern} is not in:\n{self.server.output}"
        return found[1]

    @property
    def web(self) -> str:
        """The web app's URL."""
        return self.announced(r"In a browser: (\S+)")

    # A process per node

    def up_nodes(self, *options: Argument) -> Nodes:
        """Runs `cloudsync dev cluster up`."""
        if self._nodes is None:
            self._nodes = Nodes(self.cloudsync, self.work / "cluster")
            self.sandbox.cleanup.callback(self._nodes.close)
            self.credentials = self._nodes.directory / "admin.cred"
        self._nodes.dev("up", *options)
        return self._nodes

    @property
    def nodes(self) -> Nodes:
        if self._nodes is None:
            raise RuntimeError("call `up_nodes` first")
        return self._nodes

    # Status

    def report(self, *command: Argument) -> Any:
        """The answer of an `admin` command, also if its exit code says that the cluster is degraded."""
        result = self.admin.attempt("--timeout", 5, "-o", "json", "admin", *command)
        assert result.code in (0, 3), repr(result)
        return result.json()

    def wait_for(self, command: str, condition: Callable[[Any], object], seconds: float = DEADLINE_SECONDS) -> Any:
        """Returns the first answer of an `admin` command, such as "disk list", that meets the condition."""

        def probe() -> list[Any]:
            answer = self.report(*command.split())
            assert condition(answer), f"admin {command}: {json.dumps(answer)}"
            return [answer]

        return eventually(probe, seconds)[0]

    def status(self) -> Any:
        """`admin cluster status`, also of a degraded cluster."""
        return self.report("cluster", "status")

    def wait_for_status(self, condition: Callable[[Any], object], seconds: float = DEADLINE_SECONDS) -> Any:
        return self.wait_for("cluster status", condition, seconds)

    def wait_for_problem(self, text: str) -> Any:
        return self.wait_for_status(lambda status: any(text in problem for problem in status["problems"]))

    def wait_for_voters(self) -> Any:
        """Waits until every partition has three healthy voters."""
        return self.wait_for_status(has_three_voters)

    def wait_until_healed(self, seconds: float = DEADLINE_SECONDS) -> Any:
        """Waits until the cluster is healthy, with three voters."""
        return self.wait_for_status(lambda status: status["state"] == "healthy" and has_three_voters(status), seconds)

    def wait_until_healthy(self) -> Any:
        """Returns the first healthy status."""
        return eventually(lambda: self.admin.json("--timeout", 5, "admin", "cluster", "status"))

    # People

    def create_account(self, login: str, *options: Argument) -> Account:
        made = self.admin.json("admin", "user", "create", login, *options)
        self.accounts[login] = Account(login, made["password"], made["home"], made["cluster"])
        return self.accounts[login]

    def acting_as(self, name: str) -> Program:
        """The program with the credential file NAME.cred, which need not exist yet."""
        return self.cloudsync.with_options("--credentials", self.work / f"{name}.cred")

    def sign_in(self, login: str, device: str | None = None) -> Program:
        """The program as this user. Each device has credentials of its own."""
        account, program = self.accounts[login], self.acting_as(device or login)
        named = ("--device", device) if device else ()
        program("login", login, *named, "--cluster", account.cluster, "--password-stdin", stdin=account.password)
        return program

    def user(self, login: str, *options: Argument) -> Program:
        """Creates an account and signs it in."""
        self.create_account(login, *options)
        return self.sign_in(login)
