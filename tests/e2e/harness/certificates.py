"""TLS certificates for the servers of a test."""

from dataclasses import dataclass
from pathlib import Path

from harness.programs import Sandbox

NEW_KEY = ("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2")


@dataclass(frozen=True)
class Certificate:
    """PEM files."""

    authority: Path
    chain: Path
    key: Path

    @property
    def settings(self) -> tuple[str, str]:
        """The lines that make a node's listener use it."""
        return f'certificate_file = "{self.chain}"', f'key_file = "{self.key}"'


def issue_certificate(sandbox: Sandbox, name: str = "localhost", *other_names: str) -> Certificate:
    """Creates an authority, and a certificate that it has signed."""
    directory = sandbox.directory / f"tls-{name}"
    directory.mkdir()
    openssl = sandbox.program("openssl", *NEW_KEY).within(directory)
    openssl("-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.pem")
    names = ",".join(f"DNS:{each}" for each in (name, *other_names))
    signed = openssl.with_options("-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=critical,CA:FALSE")
    signed("-subj", f"/CN={name}", "-addext", f"subjectAltName={names}", "-keyout", "web.key", "-out", "web.pem")
    return Certificate(directory / "ca.pem", directory / "web.pem", directory / "web.key")
