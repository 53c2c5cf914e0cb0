"""The fixtures of the S3 tests. `make test` runs each test by IP address; `make accept` also runs it by domain name."""

import socket
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from harness.certificates import issue_certificate
from harness.cluster import Cluster
from harness.programs import Program
from harness.s3 import Client, Gateway, Key, create_key, new_bucket

DOMAIN = "s3.test"
# HTTP with path addressing, and HTTPS with virtual hosts.
SCHEMES = [pytest.param(scheme, marks=pytest.mark.acceptance) for scheme in ("http", "https")]


@dataclass(frozen=True)
class Owners:
    ann: Program
    ann_key: Key
    bob_key: Key


@pytest.fixture(scope="module")
def s3_owners(module_cluster: Cluster) -> Owners:
    """Creates the cluster, and leaves it stopped."""
    module_cluster.up("--s3", "off")
    ann, bob = module_cluster.user("ann"), module_cluster.user("bob")
    owners = Owners(ann, create_key(ann), create_key(bob))
    assert module_cluster.stop() == 0, "it stops"
    return owners


@pytest.fixture(scope="module")
def s3_settings() -> list[str]:
    """Further lines of the node's configuration, which follow `[s3]`. A test file can override this."""
    return []


@pytest.fixture(scope="module", params=["ip", *SCHEMES])
def gateway(
    request: pytest.FixtureRequest, module_cluster: Cluster, s3_owners: Owners, s3_settings: list[str]
) -> Iterator[Gateway]:
    """The gateway, with ann's key."""
    port, key = module_cluster.port + 2, s3_owners.ann_key
    lines, gateway = ["[s3]", f'listen = "127.0.0.1:{port}"'], Gateway(f"http://127.0.0.1:{port}", key)
    if request.param != "ip":
        lines.append(f'domain = "{DOMAIN}"')
        gateway = Gateway(f"http://{DOMAIN}:{port}", key)
    if request.param == "https":
        certificate = issue_certificate(module_cluster.sandbox, DOMAIN, f"*.{DOMAIN}")
        lines += certificate.settings
        gateway = Gateway(f"https://{DOMAIN}:{port}", key, certificate.authority, "virtual")
    module_cluster.serve(*lines, *s3_settings)
    resolve = socket.getaddrinfo

    def resolve_domain(host: Any, *arguments: Any, **options: Any) -> Any:
        return resolve("127.0.0.1" if str(host).endswith(DOMAIN) else host, *arguments, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket, "getaddrinfo", resolve_domain)
        yield gateway
    assert module_cluster.stop() == 0, "SIGTERM stops the node"


@pytest.fixture(scope="module")
def s3(gateway: Gateway) -> Client:
    """boto3 as ann."""
    return gateway.client()


@pytest.fixture(scope="module")
def other_s3(gateway: Gateway, s3_owners: Owners) -> Client:
    """boto3 as bob."""
    return gateway.with_key(s3_owners.bob_key).client()


@pytest.fixture
def bucket(s3: Client) -> str:
    """A new bucket of ann's."""
    return new_bucket(s3)
