"""The web API and S3 behind a real nginx, both configured as the manual says."""

import os
import re
import socket

import pytest

from harness import ROOT, eventually
from harness.certificates import issue_certificate
from harness.network import machine_network
from harness.s3 import Gateway, all_keys, create_key, new_bucket, read
from harness.web_api import Browser, Upload, expect, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.root]

PAGE = (ROOT / "docs/operations/proxy.md").read_text()
WEB, S3 = "files.example.org", "s3.example.org"
CLIENT = "127.0.0.9"
# More than nginx accepts by default, and than the sockets hold.
LARGE = os.urandom(30 << 20)


def block(language):
    return re.search(f"```{language}\n(.*?)```", PAGE, re.DOTALL)[1]


@pytest.fixture
def names(monkeypatch):
    """Both names lead to the proxy, from an address other than its own."""
    resolve, connect = socket.getaddrinfo, socket.socket.connect

    def connect_from_afar(self, address):
        if address[1] == 443:
            self.bind((CLIENT, 0))
        connect(self, address)

    monkeypatch.setattr(socket, "getaddrinfo", lambda _host, *rest, **more: resolve("127.0.0.1", *rest, **more))
    monkeypatch.setattr(socket.socket, "connect", connect_from_afar)


def start_nginx(sandbox, certificate):
    """Debian's package is only unpacked, since installing it would start a server."""
    with machine_network():
        sandbox.run("apt-get", "download", "nginx")
    sandbox.run("dpkg", "--extract", *sandbox.directory.glob("nginx_*.deb"), "nginx")
    site = block("nginx").replace("/etc/cloudsync/files.pem", str(certificate.chain))
    site = site.replace("/etc/cloudsync/files.key", str(certificate.key))
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
    main = f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {paths} {site} }}"
    (sandbox.directory / "nginx.conf").write_text(main)
    sandbox.program(sandbox.directory / "nginx/usr/sbin/nginx").spawn("-p", sandbox.directory, "-c", "nginx.conf")
    assert eventually(lambda: ":443 " in sandbox.run("ss", "-Hltn")), "nginx listens"


def test_the_web_api_and_s3_work_behind_nginx(private_network, cluster, sandbox, names):
    cluster.up()
    cluster.stop()
    cluster.serve(block("toml"))
    certificate = issue_certificate(sandbox, WEB, S3)
    start_nginx(sandbox, certificate)

    browser = Browser(f"https://{WEB}", certificate.authority, origin=f"https://{WEB}")
    ann = sign_in(browser, "ann", cluster.create_account("ann").password)
    assert CLIENT in str(cluster.admin.json("admin", "audit")), "the audit log has the client's address"
    live = ann.live()
    assert live.status == 101, "the WebSocket opens"
    live.send({"watch": [{"id": "a", "path": "/"}]})
    before = live.receive().get("seq", 0)
    expect(ann.put("/large", LARGE), 200)
    assert live.receive()["seq"] > before, "a change is announced"
    assert ann.get("/large").body == LARGE, "a large file passes in both directions"
    assert expect(ann.get("/large", range="bytes=5-9"), 206).body == LARGE[5:10], "so does a range"
    expect(ann.put("/large", LARGE, if_none_match="*"), 409, "exists")
    expect(Browser(ann.url, certificate.authority).put("/large", LARGE), 401, "sign_in_needed")
    upload = Upload(ann, "/resumed", len(LARGE))
    expect(upload.send(0, LARGE[:1000]), 204)
    expect(upload.send(upload.offset(), LARGE[1000:]), 204)
    assert ann.get("/resumed").body == LARGE, "an upload is resumed"

    gateway = Gateway(f"https://{S3}", create_key(cluster.user("bob")), certificate.authority)
    s3 = gateway.client()
    bucket, key = new_bucket(s3), "a//b/./c %2F+ü"
    metadata = {"with_underscore": "kept", "with.dot": "kept"}
    s3.put_object(Bucket=bucket, Key=key, Body=LARGE, Metadata=metadata)
    assert (all_keys(s3, bucket), read(s3, bucket, key)) == ([key], LARGE), "a signed path arrives unchanged"
    assert s3.head_object(Bucket=bucket, Key=key)["Metadata"] == metadata, "and so do headers"
    link = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key})
    assert gateway.fetch(link).body == LARGE, "a presigned URL works"
