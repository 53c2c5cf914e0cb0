"""A client on networks that drop, filter, delay and change, with a real nginx and a real proxy on the way."""

import os
import signal

import pytest

from harness import eventually
from harness.baseline import round_trip
from harness.delay import DelayingRelay
from harness.devices import Device
from harness.network import free_port, new_namespace
from harness.office import ADDRESS, LAPTOP_IP, SERVER_IP, Login, Office, connection
from harness.proxies import PROXY_PORT, start_tinyproxy
from harness.web_api import Browser, expect, new_user, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.root]


@pytest.fixture
def office(private_network, cluster):
    return Office(cluster)


def start_syncing(cloudsync):
    device = Device(cloudsync, "laptop")
    device.once()
    device.launch("daemon", "--page", "off")
    return device


def carries_changes(device, browser, name):
    """Whether a running daemon passes a file on in each direction, without being asked to."""
    up, down = os.urandom(200_000), os.urandom(200_000)
    (device.folder / f"{name}-up").write_bytes(up)
    eventually(lambda: expect(browser.put(f"/box/{name}-down", down), 200))
    eventually(lambda: (device.folder / f"{name}-down").read_bytes() == down)
    return eventually(lambda: browser.get(f"/box/{name}-up").body == up)


def test_a_new_user_signs_in_and_syncs_with_only_port_443(office):
    office.allow_only(443)
    laptop = office.enrol(office.client("laptop"))
    assert f"tunnel through {ADDRESS}" in connection(laptop)
    device = start_syncing(laptop)
    assert carries_changes(device, office.ann, "first")
    office.cluster.stop(signal.SIGKILL)
    office.start_cluster()
    assert carries_changes(device, office.ann, "restarted")


def test_the_audit_log_has_the_address_behind_the_tunnel(office):
    office.allow_only(443)
    options = ("--cluster", ADDRESS, "--ca-file", office.certificate.authority, "--password-stdin")
    office.client("laptop")("login", "bob", *options, stdin=office.cluster.create_account("bob").password)
    assert LAPTOP_IP in str(office.cluster.admin.json("admin", "audit"))


def test_a_connection_string_is_enough_without_udp(office):
    office.block("meta l4proto udp")
    account, laptop = office.cluster.create_account("bob"), office.client("laptop")
    laptop("login", "bob", "--cluster", account.cluster, "--password-stdin", stdin=account.password)
    assert "TCP, directly" in connection(laptop)
    assert round_trip(laptop, "/file")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("cut", [Office.block, Office.block_answers])
def test_a_daemon_leaves_paths_that_are_cut_after_their_handshake(office, cut):
    device = start_syncing(office.enrol(office.client("laptop")))
    cut(office, "meta l4proto udp ct packets > 30")
    assert carries_changes(device, office.ann, "over-tcp")
    cut(office, "meta l4proto udp ct packets > 30", "meta l4proto tcp ct original proto-dst != 443 ct packets > 20")
    assert carries_changes(device, office.ann, "tunnelled")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("cut", [Office.block, Office.block_answers])
def test_a_command_leaves_paths_that_are_cut_after_their_handshake(office, cut):
    laptop = office.enrol(office.client("laptop"))
    for packets in (6, 8, 10, 12, 30):
        cut(office, f"meta l4proto udp ct packets > {packets}")
        assert round_trip(laptop, f"/over-tcp-{packets}", size=2_000_000)
    cut(office, "meta l4proto udp ct packets > 30", "meta l4proto tcp ct original proto-dst != 443 ct packets > 20")
    assert round_trip(laptop, "/tunnelled", size=2_000_000)


def test_no_code_is_shown_unless_a_path_works(office):
    office.cluster.stop()
    config = office.cluster.work / "up.toml"
    config.write_text(config.read_text().replace("[web]", "[web]\ntunnel = false"))
    office.start_cluster()
    office.allow_only(443)
    refusal = office.client("laptop").refusal("login", ADDRESS, "--ca-file", office.certificate.authority)
    assert "turned the tunnel off" in refusal
    assert "the code" not in refusal


def test_a_daemon_follows_changes_of_the_network(office):
    device = start_syncing(office.enrol(office.client("laptop")))
    assert carries_changes(device, office.ann, "home")
    office.block("meta l4proto udp")
    assert carries_changes(device, office.ann, "hotel")
    office.allow_only(443)
    assert carries_changes(device, office.ann, "office")

    # The laptop sleeps, and wakes where the server's name has another address. Nobody closes its connections.
    device.daemon.send(signal.SIGSTOP)
    office.block("meta l4proto udp", "tcp dport != 443", f"ip daddr {SERVER_IP}")
    office.sandbox.run("ip", "address", "add", "10.77.0.9/24", "dev", office.laptop.link)
    office.publish_names("10.77.0.9")
    device.daemon.send(signal.SIGCONT)
    assert carries_changes(device, office.ann, "moved")


def test_a_proxy_may_need_a_password_and_cut_idle_connections(office):
    proxy = start_tinyproxy(office.sandbox, office.with_names, "BasicAuth ann s3cret", "Timeout 2")
    office.allow_only(PROXY_PORT)

    def through(credentials):
        return office.client("laptop").with_env(HTTPS_PROXY=f"http://{credentials}{SERVER_IP}:{PROXY_PORT}")

    assert "needs a password" in through("").refusal("login", ADDRESS)
    refusal = through("ann:guess@").refusal("login", ADDRESS)
    assert "refuses the name and password" in refusal
    assert "guess" not in refusal
    laptop = office.enrol(through("ann:s3cret@"))
    assert f"the proxy {SERVER_IP}:{PROXY_PORT}" in connection(laptop)
    # A service does not get the variables of the shell.
    device = start_syncing(laptop.with_env(HTTPS_PROXY=""))
    cuts = proxy.output.count("Idle Timeout")
    eventually(lambda: proxy.output.count("Idle Timeout") > cuts + 3)
    assert carries_changes(device, office.ann, "cut")


def test_only_a_trusted_certificate_for_the_name_is_accepted(office):
    laptop, authority = office.client("laptop"), office.certificate.authority
    assert "--ca-file" in laptop.refusal("login", ADDRESS)
    assert "is not accepted" in laptop.refusal("login", "https://unnamed.example.org", "--ca-file", authority)
    assert "no certificate" in laptop.refusal("login", ADDRESS, "--ca-file", office.certificate.key)
    installed = laptop.with_env(SSL_CERT_FILE=authority)
    Login(installed, "files.example.org", "--no-browser").approve(office.ann)
    assert round_trip(installed, "/file")


def test_the_address_may_have_a_path(private_network, cluster):
    office = Office(cluster, "Below a path")
    office.allow_only(443)
    laptop = office.enrol(office.client("laptop"), "www.example.org/cloud/files/photos")
    assert "tunnel through https://www.example.org/cloud" in connection(laptop)
    assert round_trip(laptop, "/file")


def test_a_narrow_link_carries_a_file(office):
    """A chunk takes longer than any request's timeout."""
    office.allow_only(443)
    laptop = office.enrol(office.client("laptop"))
    shaping = ("root", "tbf", "rate", "600kbit", "burst", "70kb", "latency", "500ms")
    office.sandbox.run("tc", "qdisc", "add", "dev", office.laptop.link, *shaping)
    office.laptop.runs(office.sandbox.program("tc"))("qdisc", "add", "dev", "uplink", *shaping)
    assert round_trip(laptop, "/file", size=1_500_000)


def test_a_satellite_link_is_enough(private_network, cluster):
    cluster.up()
    ann, laptop = new_user(cluster, "ann"), cluster.acting_as("laptop")
    relay, port = DelayingRelay(cluster.sandbox, 1.2), int(cluster.web.rsplit(":", 1)[1])
    with new_namespace():
        relay.listen(port, port)
        login = Login(laptop, cluster.web, "--no-browser")
    login.approve(ann)
    with new_namespace():
        relay.listen(port, port)
        assert round_trip(laptop, "/file")


def test_one_web_port_leads_to_every_node(private_network, cluster):
    nodes = cluster.up_nodes()
    leader = nodes.leader()
    front = next(node for node in nodes.pids() if node != leader)
    port = free_port()
    web = f"http://127.0.0.1:{port}"
    nodes.serve_web({front: port})
    cluster.wait_for_voters()
    ann = sign_in(Browser(web), "ann", cluster.create_account("ann").password)
    laptop, relay = cluster.acting_as("laptop"), DelayingRelay(cluster.sandbox, 0)
    with new_namespace():
        relay.listen(port, port)
        login = Login(laptop, web, "--no-browser")
    login.approve(ann)
    with new_namespace():
        relay.listen(port, port)
        device = start_syncing(laptop)
    assert carries_changes(device, ann, "all")
    nodes.kill(leader)
    assert carries_changes(device, ann, "failed-over")
