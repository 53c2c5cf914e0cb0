"""One certificate for the whole cluster, from a real ACME server."""

import pytest

from harness import eventually
from harness.certificates import issue_certificate
from harness.network import free_port
from harness.pebble import Balancer, Pebble
from harness.repeating import Repeating

pytestmark = pytest.mark.slow

NAME, ISSUED, ORDERED = "files.example.org", "Issued certificate", "Added order"


def test_three_nodes_share_a_certificate_and_renew_it_across_a_change_of_leader(cluster, sandbox):
    ports = {node: free_port() for node in (1, 2, 3)}
    balancer = Balancer(sandbox, list(ports.values()))
    pebble = Pebble(sandbox, balancer.port, lifetime_seconds=60)
    nodes = cluster.up_nodes("--nodes", 3, "--profile", "2+1")
    nodes.dev = nodes.dev.with_env(**pebble.settings(NAME))
    nodes.serve_web(ports)

    def shared():
        answers = {pebble.fetch(NAME, port) for port in ports.values()}
        assert len(answers) == 1
        return answers.pop()

    first = eventually(shared)
    assert (first[1], pebble.count(ISSUED), pebble.count("accounts in memory")) == (200, 1, 1)
    leader = next(it["leader"] for it in cluster.status()["partitions"] if it["kind"] == "root")
    away = ports.pop(leader)

    def visit(_):
        assert [pebble.fetch(NAME, port)[1] for port in ports.values()] == [200, 200]

    visitors = Repeating(sandbox, visit, pause=0.05)
    nodes.kill(leader)
    second = eventually(lambda: shared() != first and shared(), 90)
    assert visitors.stop() > 0
    assert (pebble.count(ISSUED), pebble.count(ORDERED), pebble.count("accounts in memory")) == (2, 2, 1)
    assert all(balancer.served[port] for port in ports.values()), "every node answers challenges"
    nodes.start(leader)
    eventually(lambda: pebble.fetch(NAME, away) == second)
    nodes.kill(*ports, leader)
    nodes.start(leader)
    assert eventually(lambda: pebble.fetch(NAME, away, "/"))[0] == second[0], "it needs no quorum to show it"
    stored = (path for node in (1, 2, 3) for path in nodes.data(node).glob("acme"))
    assert [b"PRIVATE KEY" in path.read_bytes() for path in stored] == [False] * 3


def test_s3_has_it_too_and_a_new_name_gets_a_new_one(cluster, sandbox):
    web, s3 = free_port(), free_port()
    pebble, plain = Pebble(sandbox, web), cluster.cloudsync
    cluster.up("--no-search")
    for names in ([NAME], [NAME], ["S3.example.org", NAME]):
        cluster.stop()
        cluster.cloudsync = plain.with_env(**pebble.settings(*names))
        cluster.serve("[web]", f'listen = "127.0.0.1:{web}"', "[s3]", f'listen = "127.0.0.1:{s3}"')
        assert eventually(lambda name=names[0]: pebble.fetch(name, s3, "/"))[0] == pebble.fetch(NAME, web)[0]
        assert pebble.count(ISSUED) == len(names)
    assert (
        f"{NAME}, s3.example.org has a certificate until"
        in cluster.admin.attempt("doctor", "--config", "node.toml").text
    )


def test_a_port_with_a_certificate_of_its_own_proves_the_name_for_the_other(cluster, sandbox):
    web, s3 = free_port(), free_port()
    pebble, own = Pebble(sandbox, web), issue_certificate(sandbox, NAME)
    cluster.up("--no-search")
    cluster.stop()
    cluster.cloudsync = cluster.cloudsync.with_env(**pebble.settings(NAME))
    cluster.serve("[web]", f'listen = "127.0.0.1:{web}"', *own.settings, "[s3]", f'listen = "127.0.0.1:{s3}"')
    ordered = eventually(lambda: pebble.fetch(NAME, s3, "/"))[0]
    pebble.trust.load_verify_locations(own.authority)
    assert pebble.fetch(NAME, web)[0] != ordered


def test_a_refusal_is_explained_and_not_repeated_at_a_restart(cluster, sandbox):
    pebble, lines = Pebble(sandbox, free_port()), ("[web]", f'listen = "127.0.0.1:{free_port()}"')
    cluster.up("--no-search")
    cluster.cloudsync = cluster.cloudsync.with_env(**pebble.settings(NAME))
    for _ in range(2):
        cluster.stop()
        cluster.serve(*lines).wait_for(f"port 443 of {NAME} must lead to these nodes")
    found = cluster.admin.attempt("doctor", "--config", "node.toml")
    assert found.code != 0
    assert all(text in found.text for text in (f"{NAME} has no certificate", "the next attempt is at"))
    assert pebble.count(ORDERED) == 1


@pytest.mark.parametrize(
    ("table", "cause"),
    [
        ('names = ["*.example.org"]', "a wildcard needs certificate files"),
        ('names = ["10.0.0.1"]', "host names"),
        ('names = ["a.example.org"]\ndirectory = "https://localhost:1/"', "needs `web.listen` or `s3.listen`"),
        ('directory = "http://localhost:1/"', "https://"),
        ('names = ["a.test"]\n[web]\nlisten = "127.0.0.1:1"\naddress = "https://b.test"', "the host of `web.address`"),
        ('email = "ann@example.org"', "needs the key `acme.names`"),
    ],
)
def test_a_setting_that_cannot_work_is_refused(cluster, work, table, cause):
    (work / "node.toml").write_text(f'data = "data"\n[acme]\n{table}\n')
    assert cause in cluster.cloudsync.refusal("init", "--config", "node.toml")
