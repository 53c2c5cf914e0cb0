"""Compares WebDAV with Apache's mod_dav, and with the node's own S3. curl makes and times every request.

FILES sets the size of the drive that is checked for changes (1,000,000), and MEGABYTES that of a transfer (512).
"""

import os
import statistics
from collections.abc import Callable
from pathlib import Path

from harness import Cluster, Program, Sandbox
from harness.dav import Dav, document, share
from harness.network import free_port
from harness.s3 import announced_gateway, new_bucket
from harness.trees import write, write_random
from harness.twins import Person
from harness.web_api import expect
from measuring import install, listens, print_load, private_network, scratch, setting, until

FILES, MEGABYTES = setting("FILES", 1_000_000), setting("MEGABYTES", 512)
LISTED, BATCH, RECEIVED, READ_COUNT, TRANSFER_COUNT = 10_000, 500, 100, 21, 5
APACHE = Path("/usr/sbin/apache2")
USUAL = ("resourcetype", "getetag", "getlastmodified", "getcontentlength")

# It makes one request, and returns the seconds that it took.
Request = Callable[[], float]


def request(curl: Program, *arguments: str | Path) -> Request:
    options = ("--silent", "--fail", "--output", os.devnull, "--write-out", "%{time_total}")
    return lambda: float(curl(*options, *arguments).text)


def medians(requests: dict[str, Request], count: int) -> dict[str, float]:
    """The requests take turns."""
    rounds = [{name: run() for name, run in requests.items()} for _ in range(count)]
    return {name: statistics.median(times[name] for times in rounds) for name in requests}


def start_apache(sandbox: Sandbox, top: Path) -> str:
    port = free_port()
    modules = [
        f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so"
        for name in ("mpm_event", "authz_core", "dav", "dav_fs")
    ]
    settings = [
        f"Listen 127.0.0.1:{port}",
        "ServerName localhost",
        "User nobody",
        "Group nogroup",
        "PidFile apache.pid",
    ]
    settings += [
        "ErrorLog apache.log",
        f"DocumentRoot {top}",
        f"DavLockDB {top.parent}/locks/db",
        f"<Directory {top}>",
        "Dav On",
        "</Directory>",
    ]
    (top.parent / "locks").mkdir()
    for directory in (top.parent, top.parent / "locks"):
        directory.chmod(0o777)
    config = write(sandbox.directory / "apache.conf", "\n".join([*modules, *settings, ""]))
    sandbox.program(APACHE).spawn("-d", sandbox.directory, "-f", config, "-D", "FOREGROUND")
    until(lambda: listens(port), 0.1)
    return f"http://127.0.0.1:{port}/"


def fill(person: Person, folder: str, count: int) -> None:
    person.web.mkdir(folder)
    for start in range(0, count, BATCH):
        copies = [
            {"op": "copy", "path": "/file", "to": f"{folder}/{number}.txt"} for number in range(start, start + BATCH)
        ]
        assert all(result["ok"] for result in person.web.change(*copies)), "the files are stored"


def compare_listings(sandbox: Sandbox, curl: Program, dav: Dav) -> None:
    for number in range(LISTED):
        write(sandbox.directory / f"apache/{number}.txt", "x")
    urls = {"CloudSync": dav.address("/listed/"), "Apache": start_apache(sandbox, sandbox.directory / "apache")}
    named = document("d:propfind", "<d:prop>" + "".join(f"<d:{name}/>" for name in USUAL) + "</d:prop>").decode()
    for label, body in [("all properties", ""), ("four properties", named)]:
        listing = curl.with_options("--request", "PROPFIND", "--header", "Depth: 1", "--data", body)
        times = medians({name: request(listing, url) for name, url in urls.items()}, READ_COUNT)
        print(
            f"PROPFIND of {LISTED:,} files, {label}:",
            ", ".join(f"{name} {1000 * time:.0f} ms" for name, time in times.items()),
        )


def measure_unchanged(curl: Program, dav: Dav, ann: Person, bob: Person) -> None:
    body = document("d:propfind", "<d:prop><d:getetag/></d:prop>").decode()
    check = request(
        curl, "--request", "PROPFIND", "--header", "Depth: 0", "--data", body, dav.as_nextcloud().address("/")
    )

    def show(label: str) -> None:
        print(f"An unchanged drive of {FILES:,} files{label}: {1000 * medians({'': check}, READ_COUNT)['']:.1f} ms")

    for number in range(1, FILES // LISTED):
        fill(ann, f"/{number}", LISTED)
    show("")
    for number in range(RECEIVED):
        bob.web.mkdir(f"/{number}")
        share(bob.web, f"/{number}", ann.web, "editor", f"/from bob {number}")
    show(f" and {RECEIVED} received folders")


def compare_transfers(cluster: Cluster, curl: Program, dav: Dav, ann: Person) -> None:
    gateway, file = announced_gateway(cluster, ann.cli), cluster.work / "large"
    key, bucket = gateway.key, new_bucket(gateway.client())
    signing = ("--aws-sigv4", "aws:amz:us-east-1:s3", "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
    s3 = cluster.sandbox.program("curl", *signing, "--user", f"{key.access_key}:{key.secret_key}")
    ends = {"WebDAV": (curl, dav.address("/large")), "S3": (s3, f"{gateway.url}/{bucket}/large")}

    def upload(client: Program, url: str) -> Request:
        # New content each time, or it would only be deduplicated.
        return lambda: request(client, "--upload-file", write_random(file, MEGABYTES * 10**6), url)()

    makers: dict[str, Callable[[Program, str], Request]] = {"PUT": upload, "GET": request}
    for label, make in makers.items():
        times = medians({name: make(*end) for name, end in ends.items()}, TRANSFER_COUNT)
        print(
            f"{label} of {MEGABYTES} MB:",
            ", ".join(f"{name} {MEGABYTES / time:.0f} MB/s" for name, time in times.items()),
        )


def run() -> None:
    if not APACHE.exists():
        install("apache2-bin")
    print_load()
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        ann, bob = (Person.join(cluster, login) for login in ("ann", "bob"))
        cluster.admin("admin", "user", "quota", "ann", "none")
        dav = Dav.of(ann.web)
        curl = sandbox.program("curl", "--user", f"ann:{dav.password}")
        expect(ann.web.put("/file", b"x"), 200)
        fill(ann, "/listed", LISTED)
        compare_listings(sandbox, curl, dav)
        compare_transfers(cluster, curl, dav, ann)
        measure_unchanged(curl, dav, ann, bob)
