"""A device waits once for all its folders, and a crowd holds up neither an election nor an application."""

import json
import os
import re
import signal
import socket
from contextlib import ExitStack
from dataclasses import replace
from urllib.parse import urlsplit

import pytest

from harness import binary, eventually
from harness.devices import Device
from harness.ransomware import contents
from harness.s3 import announced_gateway, new_bucket
from harness.trees import write_random
from harness.web_api import PASSWORD, new_user

STATUS = ("admin", "cluster", "status")
SHARED = ("one", "two", "three")


def waiting_count(cluster):
    metrics = cluster.sandbox.run("curl", "-s", f"http://127.0.0.1:{cluster.port + 2}/metrics").text
    return int(re.search(r"^cloudsync_polls (\d+)$", metrics, re.MULTILINE)[1])


def follow_shared_folders(cluster):
    """Bob's device has three of ann's folders, and gets an edit in each without being asked to look."""
    ann, bob = cluster.user("ann"), cluster.user("bob")
    bob("mkdir", "/box")
    for name in SHARED:
        ann("mkdir", f"/{name}")
        bob("shared", "add", f"id:{ann.json('share', f'/{name}', 'bob')['namespace']}", f"/box/{name}")
    device = Device.join(cluster, "bob", "laptop")
    device.once()
    device.launch()
    device.settle()
    for name in SHARED:
        ann("put", "-", f"/{name}/news", stdin=name)
        eventually(lambda name=name: (device.folder / name / "news").read_text() == name)
    return device


def test_a_waiting_device_gets_the_edits_of_all_its_folders_also_after_a_restart(cluster):
    cluster.up("--no-search")
    device = follow_shared_folders(cluster)
    cluster.stop()
    cluster.up("--no-search")
    cluster.acting_as("ann")("put", "-", "/two/later", stdin="after a restart")
    assert eventually(lambda: (device.folder / "two/later").read_text() == "after a restart")


@pytest.mark.slow
def test_a_browser_hears_of_no_change_after_its_grant_has_expired(cluster):
    cluster.up("--no-search")
    ann, live = cluster.user("ann"), new_user(cluster, "bob").live()
    cluster.accounts["bob"] = replace(cluster.accounts["bob"], password=PASSWORD)
    bob = cluster.sign_in("bob")
    ann("mkdir", "/team")
    namespace = ann.json("share", "/team", "bob", "--valid", "8s")["namespace"]
    live.send({"watch": [{"id": "team", "ns": str(namespace)}]})
    first = live.receive()
    bob("shared", "add", f"id:{namespace}", "/team")
    eventually(lambda: not bob.attempt("ls", "/team"))
    ann("put", "-", "/team/secret", stdin="news")
    while (message := live.receive()) == first:
        pass
    assert message == {"id": "team", "code": "denied"}


@pytest.mark.slow
def test_the_waits_that_news_have_split_become_one_again(cluster):
    cluster.up("--no-search")
    follow_shared_folders(cluster)
    assert eventually(lambda: waiting_count(cluster) == 1, 120)


@pytest.mark.slow
def test_slow_visitors_of_a_presigned_url_leave_the_key_to_its_application(cluster):
    cluster.up("--no-search")
    s3 = announced_gateway(cluster, cluster.user("ann")).client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="film", Body=os.urandom(12_000_000))
    url = urlsplit(s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "film"}))
    with ExitStack() as stack:

        def visit():
            visitor = stack.enter_context(socket.socket())
            visitor.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            visitor.connect((url.hostname, url.port))
            visitor.sendall(f"GET {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n\r\n".encode())
            return visitor.recv(12).split()[1]

        assert [visit() for _ in range(257)] == [b"200"] * 256 + [b"503"]
        assert eventually(lambda: "slowing down presigned URLs of key" in cluster.admin.attempt(*STATUS).text)
        s3.put_object(Bucket=bucket, Key="new", Body=b"written meanwhile")
        assert s3.get_object(Bucket=bucket, Key="new")["Body"].read() == b"written meanwhile"


@pytest.mark.release
def test_the_root_elects_a_leader_under_full_load(cluster, sandbox):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    cluster.wait_for_voters()
    logins = ["quiet", *(f"loud{number}" for number in range(6))]
    quiet, *_ = [cluster.user(login) for login in logins]
    credentials = [f"{cluster.work / login}.cred" for login in logins]
    flood = sandbox.program(binary("chaos")).spawn(
        "flood", "--entries=1000", "--factors=3", "--seconds=20", "--quiet", *credentials
    )
    flood.wait_for("offering")
    eventually(lambda: "slowing down" in cluster.admin.attempt(*STATUS).text)
    leader = nodes.leader()
    nodes.kill(leader)
    assert eventually(lambda: nodes.leader() != leader)
    assert "acknowledged" not in flood.out.read_text(), "the flood was over before the election"
    flood.wait_for("acknowledged")
    found = json.loads(flood.out.read_text().splitlines()[-1])
    assert found["phases"][0]["after"]["seconds"]
    assert not found["phases"][0]["after"]["errors"]
    assert set(found["acknowledged"]) <= {line.rstrip("/") for line in quiet("ls", "/").text.split()}


@pytest.mark.slow
def test_a_device_that_reads_nothing_holds_up_nobody_and_misses_nothing(cluster, work):
    cluster.up("--no-search")
    device, ann = follow_shared_folders(cluster), cluster.acting_as("ann")
    (work / "news").mkdir()
    write_random(work / "news/large", 30_000_000)
    for number in range(200):
        write_random(work / "news" / str(number), 10_000)
    device.daemon.send(signal.SIGSTOP)
    for name in SHARED:
        ann("put", "news", f"/{name}/more")
    assert cluster.acting_as("bob")("cat", "/box/one/more/large").stdout == (work / "news/large").read_bytes()
    assert cluster.admin(*STATUS)
    device.daemon.send(signal.SIGCONT)
    for name in SHARED:
        eventually(lambda name=name: contents(device.folder / name / "more") == contents(work / "news"))
