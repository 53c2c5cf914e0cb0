"""Visitors who stop reading take neither more memory than the budget nor the places of others."""

import http.client
import os
import resource
import socket
from contextlib import ExitStack, closing
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from harness.s3 import MIB, announced_gateway, new_bucket
from harness.waiting import DEADLINE_SECONDS
from harness.web_api import link_prefix, new_user


@pytest.fixture
def stack():
    """Holds thousands of sockets."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
    with ExitStack() as held:
        held.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        yield held


def publish(cluster, content):
    """The URL of a public object."""
    gateway = announced_gateway(cluster, cluster.user("bob"))
    s3 = gateway.client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="film", Body=content, ACL="public-read")
    return f"{gateway.url}/{bucket}/film"


def target_of(url):
    return urlsplit(url)._replace(scheme="", netloc="").geturl()


def stall(stack, url, source):
    parts, visitor = urlsplit(url), stack.enter_context(socket.socket())
    visitor.settimeout(DEADLINE_SECONDS)
    visitor.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    visitor.bind((source, 0))
    visitor.connect((parts.hostname, parts.port))
    visitor.sendall(f"GET {target_of(url)} HTTP/1.1\r\nHost: {parts.netloc}\r\n\r\n".encode())
    return visitor


def status_of(visitor):
    return int(visitor.recv(12).split()[1])


def download(url, source):
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=DEADLINE_SECONDS, source_address=(source, 0))
    with closing(connection):
        connection.request("GET", target_of(url))
        response = connection.getresponse()
        assert response.status == 200
        return response.read()


@pytest.mark.slow
def test_stalled_visitors_from_one_address_leave_public_objects_to_others(cluster, stack):
    cluster.up("--no-search")
    content = os.urandom(12_000_000)
    url = publish(cluster, content)
    # More than the 512 requests that anonymous callers may have in progress.
    assert {status_of(stall(stack, url, "127.0.0.2")) for _ in range(520)} == {200}
    assert download(url, "127.0.0.9") == content


@pytest.mark.acceptance
@pytest.mark.parametrize("address_count", [1, 50])
def test_two_thousand_stalled_downloads_stay_within_the_budget_and_another_address_is_served(
    cluster, stack, address_count
):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_MEMORY_MIB=512)
    cluster.up("--no-search")
    ann, content = new_user(cluster, "ann"), os.urandom(40_000_000)
    ann.mkdir("/public")
    assert ann.put("/public/film", content).status == 200
    link = link_prefix(ann.post("/links", {"path": "/public", "role": "viewer"}).json()["url"])
    api = f"{cluster.web.rstrip('/')}/api/v1{link}"
    urls = [f"{api}/content?path=/film", f"{api}/zip?path=/film", publish(cluster, content)]

    assert [status_of(stall(stack, url, "127.0.1.1")) for url in urls] == [200] * 3
    visitors = [stall(stack, urls[number % 3], f"127.0.1.{1 + number % address_count}") for number in range(2000)]
    statuses = [status_of(visitor) for visitor in visitors]
    assert set(statuses) <= {200, 503}
    assert all(content[:1000] in download(url, "127.0.0.9") for url in urls), "another address is served"

    status = Path(f"/proc/{cluster.server.pid}/status").read_text()
    peak = int(status.split("VmHWM:")[1].split()[0]) * 1024
    print(f"{statuses.count(200)} stalled, {statuses.count(503)} were refused, the peak was {peak // MIB} MiB")
    assert peak < 512 * MIB


@pytest.mark.slow
def test_idle_http_connections_leave_open_files_to_disks_and_native_clients(cluster, stack, work):
    cluster.cloudsync = cluster.cloudsync.under("prlimit", "--nofile=1024")
    cluster.up("--no-search")
    web, descriptors = urlsplit(cluster.web), Path(f"/proc/{cluster.server.pid}/fd")
    for _ in range(1100):
        visitor = stack.enter_context(socket.socket())
        visitor.setblocking(False)
        visitor.connect_ex((web.hostname, web.port))

    bob = cluster.user("bob")
    (work / "note").write_bytes(os.urandom(1_000_000))
    bob("put", "note", "/note")
    assert len(list(descriptors.iterdir())) < 512
