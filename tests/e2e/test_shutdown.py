"""A node stops in order although its clients or its disks are slow."""

import http.client
import os
import signal

import pytest
import requests

from harness import ROOT
from harness.s3 import announced_gateway, new_bucket
from harness.web_api import new_user

pytestmark = pytest.mark.slow

# More than the sockets' buffers hold.
CONTENT = os.urandom(40_000_000)


def test_stalled_downloads_do_not_prevent_the_handover(cluster):
    server = cluster.up("--no-search")
    gateway, browser = announced_gateway(cluster, cluster.user("ann")), new_user(cluster, "bob")
    bucket = new_bucket(gateway.client())
    gateway.client().put_object(Bucket=bucket, Key="film", Body=CONTENT)
    browser.put("/film", CONTENT)
    url = gateway.presign("GET", f"/{bucket}/film", {})
    prompt, stalled_s3 = (requests.get(url, stream=True, timeout=60) for _ in range(2))
    connection = browser.connect()
    connection.request("GET", f"{browser.base}/content?path=/film", headers=browser.headers())
    stalled_web = connection.getresponse()
    assert (stalled_s3.status_code, stalled_web.status) == (200, 200)

    server.send(signal.SIGTERM)
    assert prompt.content == CONTENT, "a download that keeps going completes"
    assert server.wait() == 0, "the stalled ones are not taken for a hung disk"
    assert "transferred leadership" in server.log.read_text()
    with pytest.raises(http.client.IncompleteRead):
        stalled_web.read()


def test_many_slow_disks_close_together(cluster, sandbox, work):
    library, flag = work / "slow_sync.so", work / "slow"
    sandbox.run("cc", "-shared", "-fPIC", "-o", library, ROOT / "tests/e2e/harness/slow_sync.c")
    cluster.cloudsync = cluster.cloudsync.with_env(LD_PRELOAD=library, SLOW_SYNCS=flag)
    cluster.up("--no-search", "--disks", 24)
    cluster.admin("put", "-", "/film", stdin=CONTENT)
    flag.touch()
    assert cluster.stop() == 0, "their delays do not add up"
    flag.unlink()
    cluster.up("--no-search")
    assert cluster.admin("cat", "/film").stdout == CONTENT, "the file is intact"
