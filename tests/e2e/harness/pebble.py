"""Pebble, a certificate authority for tests of ACME, and the one address behind which it finds several nodes."""

import contextlib
import json
import socket
import ssl
import threading
import urllib.request
from collections import Counter
from pathlib import Path

from harness.certificates import issue_certificate
from harness.flaky_proxy import close_all
from harness.network import free_port
from harness.programs import Sandbox
from harness.waiting import eventually


class Balancer:
    """Hands each connection to the next port that takes it, as a load balancer does that leaves TLS alone."""

    def __init__(self, sandbox: Sandbox, ports: list[int]) -> None:
        self.ports, self.port = ports, free_port()
        self.served: Counter[int] = Counter()
        self._listener = socket.create_server(("127.0.0.1", self.port))
        sandbox.cleanup.callback(close_all, self._listener)
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                self._relay(self._listener.accept()[0])

    def _relay(self, client: socket.socket) -> None:
        for port in sorted(self.ports, key=self.served.__getitem__):
            with contextlib.suppress(OSError):
                server = socket.create_connection(("127.0.0.1", port))
                self.served[port] += 1
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=self._forward, args=ends, daemon=True).start()
                return
        client.close()

    @staticmethod
    def _forward(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
        close_all(source, target)


class Pebble:
    """It finds every name at 127.0.0.1, and proves it on `port`. Each order needs new proofs."""

    def __init__(self, sandbox: Sandbox, port: int, lifetime_seconds: int = 86_400) -> None:
        own = issue_certificate(sandbox)
        self.authority: Path = own.authority
        api, management, names, control = (f"127.0.0.1:{free_port()}" for _ in range(4))
        self.directory = f"https://localhost:{api.split(':')[1]}/dir"
        settings = {"listenAddress": api, "managementListenAddress": management, "tlsPort": port, "httpPort": port}
        settings |= {"certificate": str(own.chain), "privateKey": str(own.key)}
        config = sandbox.directory / "pebble.json"
        config.write_text(json.dumps({"pebble": settings | {"certificateValidityPeriod": lifetime_seconds}}))
        unused = ("-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "")
        sandbox.program("pebble-challtestsrv").spawn("-dns01", names, "-management", control, *unused)
        variables = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", "PEBBLE_WFE_NONCEREJECT": "0"}
        self.process = sandbox.program("pebble").with_env(**variables).spawn("-config", config, "-dnsserver", names)
        secure = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=own.authority))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), secure)
        url = f"https://localhost:{management.split(':')[1]}/roots/0"
        self.trust = ssl.create_default_context(cadata=eventually(lambda: opener.open(url).read().decode()))

    def settings(self, *names: str) -> dict[str, str]:
        """The variables that make a node order from it."""
        acme = {"CLOUDSYNC_ACME__NAMES": ",".join(names), "CLOUDSYNC_ACME__DIRECTORY": self.directory}
        return acme | {"CLOUDSYNC_CA_FILE": str(self.authority)}

    def count(self, what: str) -> int:
        return self.process.output.count(what)

    def fetch(self, name: str, port: int, path: str = "/api/v1/site") -> tuple[str, int]:
        """The serial number of the certificate, which must be valid, and the status of a request."""
        with (
            socket.create_connection(("127.0.0.1", port)) as plain,
            self.trust.wrap_socket(plain, server_hostname=name) as secure,
        ):
            secure.sendall(f"GET {path} HTTP/1.1\r\nHost: {name}\r\nConnection: close\r\n\r\n".encode())
            serial = (secure.getpeercert() or {})["serialNumber"]
            return str(serial), int(secure.makefile("rb").readline().split()[1])
