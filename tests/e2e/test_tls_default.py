"""Beyond loopback a node serves TLS, or plain HTTP to a named proxy only, and clients send nothing otherwise."""

import json
import ssl
import stat
from http.client import HTTPSConnection

import pytest

from harness.s3 import Gateway, create_key, new_bucket, read

pytestmark = [pytest.mark.slow, pytest.mark.root]

# Both are addresses of this test's own network.
NODE, PROXY = "192.0.2.7", "192.0.2.8"
PLAIN, SECURE = f"http://{NODE}:7490", f"https://{NODE}:7490"


@pytest.fixture
def exposed(private_network, cluster):
    for address in (NODE, PROXY):
        cluster.sandbox.run("ip", "address", "add", f"{address}/32", "dev", "lo")
    cluster.listen = "0.0.0.0:7400"
    cluster.cloudsync = cluster.cloudsync.with_env(NO_PROXY="*", no_proxy="*")
    return cluster


def up(cluster, **variables):
    cluster.cloudsync = cluster.cloudsync.with_env(**variables)
    return cluster.up("--advertise", NODE, "--no-search")


def curl(cluster, *arguments):
    """The head and the body of the answer."""
    trust = ("--noproxy", "*", "--cacert", cluster.data / "https.pem")
    return cluster.sandbox.run("curl", "-sS", "--http1.1", "--include", *trust, *arguments).text


def sign_in(cluster, url, *options):
    body = json.dumps({"login": "me", "password": cluster.announced(r"with the password (\S+)")})
    return curl(cluster, *options, "--json", body, f"{url}/api/v1/session")


def test_opening_the_native_port_takes_no_password_in_the_clear(exposed):
    banner, certificate = up(exposed).output, exposed.data / "https.pem"
    assert exposed.web == SECURE
    fingerprint = exposed.sandbox.run("openssl", "x509", "-in", certificate, "-noout", "-fingerprint", "-sha256")
    assert fingerprint.text.strip().partition("=")[2] in banner
    assert str(certificate) in banner
    assert {stat.S_IMODE(file.stat().st_mode) for file in exposed.data.glob("https.*")} == {0o600}

    for refused in (sign_in(exposed, PLAIN), curl(exposed, f"http://{NODE}:7480/")):
        assert refused.startswith("HTTP/1.1 421")
        assert "use https://" in refused
        assert "set-cookie" not in refused
    assert f"location: {SECURE}/files?a" in curl(exposed, "-H", "Accept: text/html", f"{PLAIN}/files?a")
    assert "; Secure" in sign_in(exposed, SECURE)
    assert sign_in(exposed, "http://127.0.0.1:7490").startswith("HTTP/1.1 200"), "this machine needs no TLS"

    strict = ssl.create_default_context(cafile=certificate)
    strict.verify_flags |= ssl.VERIFY_X509_STRICT
    connection = HTTPSConnection(NODE, 7490, context=strict)
    connection.request("GET", "/status.php")
    assert connection.getresponse().status == 200
    connection.close()


def test_clients_need_https_and_a_certificate_that_they_were_given(exposed):
    up(exposed)
    password, ann = exposed.create_account("ann").password, exposed.acting_as("ann")
    login, certificate = ann.with_options("login", "ann", "--password-stdin", "--cluster"), exposed.data / "https.pem"
    assert "only on loopback" in login.refusal(PLAIN, stdin=password)
    assert "--ca-file" in login.refusal(SECURE, stdin=password)
    assert not (exposed.work / "ann.cred").exists()
    login(SECURE, "--ca-file", certificate, stdin=password)

    s3 = Gateway(f"https://{NODE}:7480", create_key(ann), certificate).client()
    bucket = new_bucket(s3)
    s3.put_object(Bucket=bucket, Key="note", Body=b"closed")
    assert read(s3, bucket, "note") == b"closed"


def test_only_a_named_proxy_may_speak_plain_http(exposed):
    up(exposed, CLOUDSYNC_WEB__PROXIES=PROXY)

    def through(proxy, scheme):
        headers = ("-H", "X-Forwarded-For: 192.0.2.9", "-H", f"X-Forwarded-Proto: {scheme}")
        return sign_in(exposed, PLAIN, "--interface", proxy, *headers)

    assert "; Secure" in through(PROXY, "https")
    assert through(PROXY, "http").startswith("HTTP/1.1 421"), "its client has used no TLS"
    assert f"If {NODE} is a proxy" in through(NODE, "https")
    assert curl(exposed, "--interface", PROXY, f"http://{NODE}:7480/").startswith("HTTP/1.1 421"), "S3 names its own"


def test_the_certificate_stays_until_a_name_is_missing(exposed):
    certificate = exposed.data / "https.pem"
    up(exposed)
    first = certificate.read_text()
    exposed.stop()
    up(exposed)
    assert certificate.read_text() == first
    exposed.stop()

    up(exposed, CLOUDSYNC_S3__DOMAIN="s3.example.org")
    name = "photos.s3.example.org:7480"
    assert curl(exposed, "--resolve", f"{name}:{NODE}", f"https://{name}/").startswith("HTTP/1.1 4")

    config = exposed.work / "node.toml"
    config.write_text(f'data = "{exposed.data}"\nweb.listen = "0.0.0.0:7490"\n')
    assert f"own certificate ({certificate}, SHA-256" in exposed.admin.attempt("doctor", "--config", config).text
