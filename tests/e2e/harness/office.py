"""A laptop in a strict office, and a cluster behind nginx as the manual says. Both need a private network."""

import re
import subprocess

from harness.certificates import issue_certificate
from harness.cluster import Cluster
from harness.network import Host
from harness.programs import ROOT, Argument, Process, Program
from harness.proxies import start_nginx
from harness.waiting import eventually
from harness.web_api import Browser, expect, sign_in

NAME = "files.example.org"
ADDRESS = f"https://{NAME}"
# The two ends of the laptop's link.
SERVER_IP, LAPTOP_IP = "10.77.0.1", "10.77.0.2"


def example(section: str, language: str) -> str:
    """A block of the manual's page on reverse proxies."""
    page = (ROOT / "docs/operations/proxy.md").read_text()
    found = re.search(f"## {section}\\n.*?```{language}\n(.*?)```", page, re.DOTALL)
    assert found, f"{section} has no {language}"
    return found[1]


class Login:
    """A running `cloudsync login` that waits for approval."""

    def __init__(self, cloudsync: Program, *arguments: Argument) -> None:
        self.process: Process = cloudsync.spawn("login", *arguments, stdin=subprocess.DEVNULL)
        self.process.wait_for("the code ")
        self.code: str = eventually(lambda: re.findall(r"the code ([A-Z-]{14})", self.process.output))[0]

    def answer(self, browser: Browser, approve: bool = True) -> int:
        """Decides as the page does, and returns the command's exit code."""
        expect(browser.post(f"/approvals/{self.code}", {"approve": approve}), 204)
        return self.process.wait()

    def approve(self, browser: Browser) -> None:
        assert self.answer(browser) == 0, self.process.output


class Office:
    """Starts the cluster, nginx and the laptop, and signs Ann in to the web app. At first nothing is blocked."""

    def __init__(self, cluster: Cluster, section: str = "On their own host names") -> None:
        self.cluster, self.sandbox = cluster, cluster.sandbox
        (cluster.work / "up.toml").write_text(example(section, "toml"))
        self.start_cluster()
        self.certificate = issue_certificate(self.sandbox, NAME, "www.example.org")
        site = example(section, "nginx").replace("/etc/cloudsync/files.pem", str(self.certificate.chain))
        start_nginx(self.sandbox, site.replace("/etc/cloudsync/files.key", str(self.certificate.key)))
        self.laptop = Host(self.sandbox, "laptop")
        self.laptop.share_loopback(0)
        self.hosts = cluster.work / "hosts"
        self.publish_names(SERVER_IP)
        self.ann = self.new_user("ann")

    def start_cluster(self) -> None:
        self.cluster.up("--config", self.cluster.work / "up.toml")

    def new_user(self, login: str) -> Browser:
        """A browser beside the node."""
        return sign_in(Browser("http://127.0.0.1:7490"), login, self.cluster.create_account(login).password)

    def publish_names(self, address: str) -> None:
        """Changes what the web app's names resolve to, also for running programs."""
        self.hosts.write_text(f"{address} {NAME} www.example.org unnamed.example.org\n")

    def with_names(self, program: Program) -> Program:
        """The same program, for which the names resolve."""
        return program.under("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', self.hosts)

    def block(self, *rules: str) -> None:
        """From now on, exactly those of the laptop's packets are dropped that match one of these nftables rules."""
        self._filter("input", "iifname", rules)

    def block_answers(self, *rules: str) -> None:
        """The same for packets to the laptop."""
        self._filter("output", "oifname", rules)

    def _filter(self, hook: str, selector: str, rules: tuple[str, ...]) -> None:
        drops = "".join(f'{selector} "{self.laptop.link}" {rule} drop;' for rule in rules)
        chain = f"chain firewall {{ type filter hook {hook} priority 0; {drops} }}"
        self.sandbox.run("nft", "-f", "-", stdin=f"flush ruleset\ntable inet office {{\n{chain}\n}}\n")

    def allow_only(self, port: int) -> None:
        self.block("meta l4proto udp", f"tcp dport != {port}")

    def client(self, name: str) -> Program:
        """`cloudsync` on the laptop, with a credential file of its own."""
        return self.laptop.runs(self.with_names(self.cluster.acting_as(name)))

    def enrol(self, cloudsync: Program, address: str = ADDRESS) -> Program:
        """Signs a client in as Ann."""
        Login(cloudsync, address, "--no-browser", "--ca-file", self.certificate.authority).approve(self.ann)
        return cloudsync


def connection(cloudsync: Program) -> str:
    """What `doctor` says about the path in use."""
    return next(line for line in cloudsync.attempt("doctor").output.splitlines() if "connection" in line)
