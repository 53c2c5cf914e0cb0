"""An edge in front of a single node, with TLS on both hops: S3, the web API, native clients, revocation and faults."""

import contextlib
import http.client
import io
import json
import os
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import eventually
from harness.certificates import issue_certificate
from harness.edge import Edge
from harness.network import free_port
from harness.s3 import Gateway, create_key, read
from harness.trees import write
from harness.web_api import BASE, Browser, link_prefix, token_in

pytestmark = pytest.mark.slow

# The bound of I-ACL for a download in progress.
REVOCATION_SECONDS = 1.0
SCENE = slice(1_234_567, 1_934_567)
SCENE_RANGE = f"bytes={SCENE.start}-{SCENE.stop - 1}"


class Site:
    """The cluster, ann's folder `/media` that bob may read, and the edge `paris`."""

    def __init__(self, cluster):
        self.cluster, self.work = cluster, cluster.work
        self.certificate = issue_certificate(cluster.sandbox)
        cluster.up()
        self._s3_port = free_port()
        cluster.stop()
        self.start_origin()
        self.ann, self.bob = cluster.user("ann"), cluster.user("bob")
        self.ann("mkdir", "/media")
        assert self.ann("share", "/media", "bob"), "ann shares files with bob"
        self.folder = self.bob.json("shared")[0]["namespace"]
        issued = cluster.admin("admin", "cert", "issue", "edge/paris", "--out", "paris.cred")
        assert issued, "an administrator enrols an edge"
        self.paris = cluster.acting_as("paris").with_env(CLOUDSYNC_DISK_FAULTS=self.work / "faults")
        assert self.start_edge("200MB"), "it starts"

    def start_origin(self):
        tls = self.certificate.settings
        s3, web = (f'listen = "127.0.0.1:{port}"' for port in (self._s3_port, self._s3_port + 1))
        return self.cluster.serve("[s3]", s3, *tls, "[web]", web, *tls)

    def edge_options(self, size):
        return (
            *("--cache", self.work / "cache", "--cache-size", size, "--listen", "127.0.0.1:0"),
            *("--s3", "127.0.0.1:0", "--s3-origin", f"https://localhost:{self._s3_port}"),
            *("--web", "127.0.0.1:0", "--web-origin", f"https://localhost:{self._s3_port + 1}"),
            *("--origin-ca", self.certificate.authority),
            *("--certificate-file", self.certificate.chain, "--key-file", self.certificate.key),
        )

    def start_edge(self, size):
        self.edge = Edge(self.paris, *self.edge_options(size))
        return self.edge

    def store(self, name, content):
        self.ann("put", write(self.work / name, content), f"/media/{name}")
        return content

    def browser(self, login=None, listener="web"):
        headers = {"authorization": f"Bearer {token_in(self.work / f'{login}.cred')}"} if login else {}
        return Browser(f"https://localhost:{self.edge.port(listener)}", self.certificate.authority, **headers)

    def get(self, name, **headers):
        return self.browser("ann").get(f"/media/{name}", **headers)

    def curl(self, path, *options):
        browser = self.browser("ann")
        curl = self.cluster.sandbox.program("curl", "-sS", "--fail", "--cacert", self.certificate.authority)
        authorization = f"Authorization: {browser.headers()['authorization']}"
        return curl("-H", authorization, f"{browser.url}{BASE}/content?path={path}", *options)

    def native(self, user):
        return user.with_options("--edge", self.edge.addresses["native"])

    def cat(self, name):
        return self.native(self.ann)("cat", f"/media/{name}").stdout

    def cached_files(self):
        return [path for path in (self.work / "cache").rglob("*") if path.is_file() and path.name != "lock"]


@pytest.fixture
def site(cluster):
    return Site(cluster)


@pytest.fixture
def film():
    return os.urandom(48_000_000)


@pytest.fixture
def clip(site):
    return site.store("clip", os.urandom(2_000_000))


def download_across(browser, address, step):
    """Pauses a download while `step` runs, and returns the bytes received."""
    with contextlib.closing(browser.connect()) as connection:
        # Keeps the kernel from buffering the whole file for a paused reader.
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 200_000)
        connection.request("GET", address, headers=browser.headers())
        response = connection.getresponse()
        assert response.status == 200
        step()
        time.sleep(REVOCATION_SECONDS)
        try:
            return response.read()
        except http.client.IncompleteRead as error:
            return error.partial


def is_cut_short(received, film):
    return len(received) < len(film) // 2 and film.startswith(received)


def test_an_edge_has_credentials_of_its_own(cluster, site, work, clip):
    edge = ("edge", "--cache", "cache", "--cache-size", "1GB", "--listen", "127.0.0.1:0")
    assert "is not an edge" in cluster.admin.refusal(*edge), "an edge does not start with other credentials"
    assert "another edge" in site.paris.refusal(*edge), "a second edge cannot use the same cache"
    reading = site.paris.refusal("--namespace", f"id:{site.folder}", "cat", "/clip")
    assert "may not" in reading, "the edge's credentials read no file"
    enrolling = site.paris.refusal("admin", "cert", "issue", "edge/rome", "--out", "rome.cred")
    assert "may not" in enrolling, "the edge's credentials cannot enrol another edge"
    endpoints = f'endpoints = ["{site.edge.addresses["native"]}"]'
    write(work / "misled.cred", re.sub(r"(?m)^endpoints = .*", endpoints, (work / "ann.cred").read_text()))
    assert "not a node" in cluster.acting_as("misled").refusal("ls", "/"), "clients never mistake the edge for a node"


def test_web_and_native_clients_share_the_cache(site, sandbox, work, clip, film):
    files = {
        "film": film,
        "sparse": "".join(f"secret line {number}\n" for number in range(1, 9001)).encode() + bytes(4_000_000),
        "note": b"hello\n",
        "empty": b"",
    }
    for name, content in files.items():
        site.store(name, content)

    with site.edge.growth() as grown, ThreadPoolExecutor(4) as pool:
        by_curl = [pool.submit(site.curl, "/media/clip", version) for version in ("--http1.1", "--http2")]
        native = [pool.submit(site.cat, "clip") for _ in range(2)]
        assert all(reader.result().stdout == clip for reader in by_curl)
        assert all(reader.result() == clip for reader in native)
    assert grown["origin_bytes_total"] == len(clip), "concurrent readers fetch each chunk once"
    with site.edge.growth() as grown:
        assert site.cat("clip") == clip
    assert grown["served_bytes_total"] > 0, "a native client reads from the cache"
    with site.edge.growth() as grown:
        assert site.get("film", range=SCENE_RANGE).body == film[SCENE]
    assert grown["origin_bytes_total"] < 3_000_000, "a range fetches only its chunks"
    for name, content in files.items():
        assert site.curl(f"/media/{name}").stdout == content, f"web: {name}"
    with site.edge.growth() as grown:
        assert site.cat("film") == film
    assert grown["origin_reads_total"] == 0, "native: film, from the same cache"
    assert sandbox.program("grep").attempt("-rq", "secret line", "cache").code == 1, "the cache holds no plain text"

    assert "content-length: 48000000" in site.curl("/media/film", "--head"), "HEAD gives the real length"
    upload = os.urandom(2_000_000)
    site.curl("/copy", "-T", write(work / "upload", upload))
    assert site.ann("cat", "/copy").stdout == upload, "uploads pass through"
    live = site.browser("ann").live()
    assert (live.status, live.ping(b"ping")) == (101, b"ping"), "so do WebSockets"


def test_s3_objects_are_cached_until_the_key_is_revoked(site, film):
    gateway = Gateway(f"https://localhost:{site.edge.port('s3')}", create_key(site.ann), site.certificate.authority)
    s3, key = gateway.client(), "a film+é"
    presigned = s3.generate_presigned_url("get_object", {"Bucket": "cinema", "Key": key})
    with site.edge.growth() as grown:
        s3.create_bucket(Bucket="cinema")
        s3.upload_fileobj(io.BytesIO(film), "cinema", key)
        assert read(s3, "cinema", key) == film
        assert read(s3, "cinema", key, Range="bytes=8000000-8999999") == film[8_000_000:9_000_000]
        assert read(s3, "cinema", key, PartNumber=2) == film[8 << 20 : 16 << 20]
        assert gateway.fetch(presigned, headers={"Range": "bytes=-9"}).body == film[-9:]
        for poster in (b"", b"small", film[:2_000_000]):
            s3.put_object(Bucket="cinema", Key="poster", Body=poster)
            assert read(s3, "cinema", "poster") == poster
        assert gateway.fetch("/cinema/poster").status == 403
        arn = "arn:aws:s3:::cinema/poster"
        public = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": arn}
        s3.put_bucket_policy(Bucket="cinema", Policy=json.dumps({"Version": "2012-10-17", "Statement": [public]}))
        assert gateway.fetch("/cinema/poster").body == poster
    assert grown["served_bytes_total"] > 14_000_000, "S3: objects, parts, ranges, presigned and public URLs"

    customer_key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    with site.edge.growth() as grown:
        s3.put_object(Bucket="cinema", Key="private", Body=film[:100_000], **customer_key)
        assert read(s3, "cinema", "private", **customer_key) == film[:100_000]
    assert grown["served_bytes_total"] == 0, "S3: a customer's key bypasses the cache"

    # I-ACL
    address = presigned.removeprefix(gateway.url)
    received = download_across(
        site.browser(listener="s3"), address, lambda: site.ann("key", "expire", gateway.key.device)
    )
    assert is_cut_short(received, film), "revoking an S3 key ends its download"


def test_a_revocation_reaches_cached_content(site, clip, film):
    """I-ACL"""
    ann, guest, bob = site.ann, site.browser(), site.browser("bob")
    site.store("film", film)
    assert site.get("film").body == film
    assert site.get("clip").body == clip
    link = site.browser("ann").post("/links", {"path": "/media/film", "role": "viewer"}).json()
    linked = f"{link_prefix(link['url'])}/content?path=/"
    with site.edge.growth() as grown:
        assert guest.request("GET", linked, range=SCENE_RANGE).body == film[SCENE]
    assert grown["served_bytes_total"] == 700_000, "a link plays from the cache"
    received = download_across(guest, BASE + linked, lambda: ann("link", "remove", link["id"]))
    assert is_cut_short(received, film), "removing the link ends a download"

    shared = f"/content?ns={site.folder}&path="
    received = download_across(bob, f"{BASE}{shared}/film", lambda: ann("share", "/media", "bob", "--role", "editor"))
    assert received == film, "a download survives a change of role"
    received = download_across(bob, f"{BASE}{shared}/film", lambda: ann("unshare", "/media", "bob"))
    assert is_cut_short(received, film), "a revocation ends a download"
    assert bob.request("GET", f"{shared}/clip").status == 403, "the web API then refuses the user"
    refusal = site.native(site.bob).refusal("--namespace", f"id:{site.folder}", "cat", "/clip")
    assert "may not" in refusal, "the native client is refused too"
    assert guest.request("GET", f"{shared}/film").status == 401, "a stranger gets nothing"


def test_the_cache_survives_a_kill_damage_and_a_full_disk(site, work, clip):
    def growth_by_reading(name, content):
        with site.edge.growth() as grown:
            assert site.get(name).body == content
        return grown

    cold, late = (site.store(name, os.urandom(2_000_000)) for name in ("cold", "late"))
    growth_by_reading("clip", clip)
    assert site.edge.process.stop(signal.SIGKILL) == 137, "kill -9"
    assert site.cat("clip") == clip, "native clients fall back to the cluster"
    assert site.start_edge("200MB"), "it starts again"
    assert growth_by_reading("clip", clip)["origin_reads_total"] == 0, "the cache survives the restart"

    for file in site.cached_files():
        os.truncate(file, file.stat().st_size - 1)
    assert growth_by_reading("clip", clip)["damaged_total"] > 0, "damaged chunks are fetched again"
    assert growth_by_reading("clip", clip)["origin_reads_total"] == 0, "the damaged chunks are replaced"

    faults = write(work / "faults", f"{work}/cache write ENOSPC\n")
    assert growth_by_reading("cold", cold)["write_failures_total"] > 0, "it serves with a full disk"
    faults.unlink()
    assert growth_by_reading("cold", cold)["cache_chunks"] > 0, "and caches again afterwards"

    assert site.edge.process.stop() == 0
    assert site.start_edge("3MB"), "it restarts with a smaller cache"
    growth_by_reading("late", late)
    assert sum(file.stat().st_size for file in site.cached_files()) <= 3_000_000, "and stays within it"


def test_an_edge_serves_only_with_the_clusters_consent(cluster, site, clip):
    assert site.get("clip").body == clip
    assert cluster.stop(signal.SIGKILL) == 137, "the cluster stops"
    assert site.get("clip").status == 503, "and the edge serves nothing"
    site.start_origin()
    assert eventually(lambda: site.get("clip").body == clip), "it serves again when the cluster is back"

    assert cluster.admin("admin", "cert", "revoke", "edge/paris"), "an administrator revokes the edge"
    assert eventually(lambda: "revoked" in site.edge.page("/readyz")), "the revoked edge is not ready"
    assert site.get("clip").status == 503, "the revoked edge refuses HTTP"
    with site.edge.growth() as grown:
        assert site.cat("clip") == clip
    assert grown["served_bytes_total"] == 0, "native clients bypass the revoked edge"
    assert site.edge.process.stop() == 0
    assert "revoked" in site.paris.refusal("edge", *site.edge_options("3MB")), "the revoked edge cannot start again"
