"""The web API and S3 behind a real nginx and Caddy, all configured as the manual says."""

import os
import re
import socket

import pytest
import requests

from harness.certificates import issue_certificate
from harness.office import example
from harness.proxies import start_caddy, start_nginx
from harness.s3 import Gateway, all_keys, create_key, new_bucket, read
from harness.web_api import PASSWORD, Browser, Upload, expect, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.root]

WEB, S3, SHARED = "files.example.org", "s3.example.org", "www.example.org"
PROXIES = {"nginx": start_nginx, "caddy": start_caddy}
CLIENT = "127.0.0.9"
# More than nginx accepts by default, and than the sockets hold.
LARGE = os.urandom(30 << 20)


@pytest.fixture
def names(monkeypatch):
    """All names lead to the proxy, from an address other than its own."""
    resolve, connect = socket.getaddrinfo, socket.socket.connect

    def connect_from_afar(self, address):
        if address[1] == 443:
            self.bind((CLIENT, 0))
        connect(self, address)

    monkeypatch.setattr(socket, "getaddrinfo", lambda _host, *rest, **more: resolve("127.0.0.1", *rest, **more))
    monkeypatch.setattr(socket.socket, "connect", connect_from_afar)


def deploy(cluster, proxy, section):
    """Starts the node and the proxy as a section of the manual says. Returns the certificate's authority."""
    (cluster.work / "up.toml").write_text(example(section, "toml"))
    cluster.up("--config", cluster.work / "up.toml")
    certificate = issue_certificate(cluster.sandbox, WEB, S3, SHARED)
    site = example(section, proxy).replace("/etc/cloudsync/files.pem", str(certificate.chain))
    PROXIES[proxy](cluster.sandbox, site.replace("/etc/cloudsync/files.key", str(certificate.key)))
    return certificate.authority


def check_web_api(cluster, browser, authority):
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
    expect(Browser(ann.url, authority).put("/large", LARGE), 401, "sign_in_needed")
    upload = Upload(ann, "/resumed", len(LARGE))
    expect(upload.send(0, LARGE[:1000]), 204)
    expect(upload.send(upload.offset(), LARGE[1000:]), 204)
    assert ann.get("/resumed").body == LARGE, "an upload is resumed"
    assert ann.post("/links", {"path": "/large", "role": "viewer"}).json()["url"].startswith(f"{ann.url}/s/")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("proxy", PROXIES)
def test_the_web_app_works_below_a_path(private_network, cluster, names, proxy):
    authority, url = deploy(cluster, proxy, "Below a path"), f"https://{SHARED}/cloud"
    browser = Browser(url, authority, origin=f"https://{SHARED}")
    check_web_api(cluster, browser, authority)
    assert "; Path=/cloud/;" in browser.open_session("ann", PASSWORD).headers["set-cookie"]
    assert browser.query("/openapi.json")["servers"] == [{"url": "/cloud"}]
    web = requests.Session()
    web.verify, web.trust_env = str(authority), False
    for address in (url, f"{url}/files/a/b"):
        paths = re.findall(r'(?:src|href)="(.*?)"', web.get(address).text)
        assert paths, "the page is served"
        for path in paths:
            assert path.startswith("/cloud/")
            response = web.get(f"https://{SHARED}{path}")
            assert (response.status_code, "html" in response.headers["content-type"]) == (200, False), path


@pytest.mark.sampled(1)
@pytest.mark.parametrize("proxy", PROXIES)
def test_the_web_api_and_s3_work_behind_a_proxy(private_network, cluster, names, proxy):
    authority = deploy(cluster, proxy, "On their own host names")
    check_web_api(cluster, Browser(f"https://{WEB}", authority, origin=f"https://{WEB}"), authority)

    gateway = Gateway(f"https://{S3}", create_key(cluster.user("bob")), authority)
    s3 = gateway.client()
    bucket, key = new_bucket(s3), "a//b/./c %2F+ü"
    metadata = {"with_underscore": "kept", "with.dot": "kept"}
    s3.put_object(Bucket=bucket, Key=key, Body=LARGE, Metadata=metadata)
    assert (all_keys(s3, bucket), read(s3, bucket, key)) == ([key], LARGE), "a signed path arrives unchanged"
    # As the manual says, Caddy capitalises the names.
    shown = {name.capitalize() if proxy == "caddy" else name: value for name, value in metadata.items()}
    assert s3.head_object(Bucket=bucket, Key=key)["Metadata"] == shown, "and so do headers"
    link = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key})
    assert gateway.fetch(link).body == LARGE, "a presigned URL works"
