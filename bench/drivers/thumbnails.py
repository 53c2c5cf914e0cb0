"""Compares thumbnails with vipsthumbnail.

The photos are uploaded while search is off. The clock starts when the node is up again with search on, and covers
reading each photo from the cluster. The first screen is requested at once, over six connections like a browser's, for
the photos that were uploaded last. vipsthumbnail reads its files from memory, in one process per core.

The photos are ten synthetic pictures, made distinct by a comment, so each one has to be decoded. They are kept in
/dev/shm, and PHOTOS sets their number (1000).
"""

import json
import os
import shutil
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Cluster, Program, Sandbox
from measuring import install, print_load, private_network, scratch, setting, timed, until
from search_node import SearchNode

PHOTOS = setting("PHOTOS", 1000)
PICTURES, SCREEN, CONNECTIONS, PAGE = 10, 60, 6, 50


def make_picture(sandbox: Sandbox, seed: int) -> bytes:
    """A JPEG of 4000 x 3000 pixels with colour patches and grain, which compresses like a photo."""
    vips, bands = sandbox.program("vips"), [f"{band}.v" for band in range(3)]
    for number, band in enumerate(bands):
        vips("gaussnoise", band, 100, 75, "--sigma=50", f"--seed={seed * 4 + number}")
    vips("bandjoin", " ".join(bands), "small.v")
    vips("resize", "small.v", "large.v", 40)
    vips("gaussnoise", "grain.v", 4000, 3000, "--mean=0", "--sigma=4", f"--seed={seed * 4 + 3}")
    vips("add", "large.v", "grain.v", "sum.v")
    vips("copy", "sum.v", "photo.jpg[Q=88]", "--interpretation=srgb")
    return (sandbox.directory / "photo.jpg").read_bytes()


def make_photos(directory: Path, count: int) -> list[Path]:
    with scratch("/dev/shm") as sandbox:
        pictures = [make_picture(sandbox, seed) for seed in range(min(PICTURES, count))]
    photos = [directory / f"IMG_{number:06}.jpg" for number in range(count)]
    for number, photo in enumerate(photos):
        picture = pictures[number % len(pictures)]
        photo.write_bytes(picture[:2] + b"\xff\xfe" + struct.pack("!H", 10) + b"%08d" % number + picture[2:])
    return photos


def fetch(node: SearchNode, photos: list[Path]) -> None:
    """Fetches thumbnails as a browser does."""

    def fetch_share(start: int) -> None:
        api = node.connect()
        for photo in photos[start::CONNECTIONS]:
            image = api.request("GET", "thumbnail", path=f"/photos/{photo.name}")
            assert image.startswith(b"\xff\xd8"), f"the thumbnail of {photo.name} is not a JPEG"

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(fetch_share, range(CONNECTIONS)))


def wait_for_placeholders(node: SearchNode) -> None:
    """Waits until every photo is listed with a placeholder, which shows that its thumbnail exists."""
    api, page = node.connect(), {"next": ""}
    while page["next"] is not None:
        query = {"path": "/photos", "limit": str(PAGE)} | ({"after": page["next"]} if page["next"] else {})

        def is_complete(query: dict[str, str] = query) -> bool:
            listing = json.loads(api.request("GET", "entries", None, **query))
            page["next"] = listing["next"]
            return all("picture" in entry for entry in listing["entries"])

        until(is_complete, 0.02)


def run_vips(vipsthumbnail: Program, photos: list[Path], target: Path) -> None:
    """Makes the same thumbnails with libvips."""
    cores = len(os.sched_getaffinity(0))
    command = vipsthumbnail.with_options("--vips-concurrency=1", "--size=256", "-o", f"{target}/%s.jpg[Q=80,strip]")
    target.mkdir()
    with ThreadPoolExecutor(cores) as pool:
        list(pool.map(lambda start: command(*photos[start::cores]), range(min(cores, len(photos)))))
    assert len(list(target.iterdir())) == len(photos), "vipsthumbnail skipped files"


def require_vips() -> None:
    if not shutil.which("vipsthumbnail"):
        install("libvips-tools")


def run() -> None:
    require_vips()
    print_load()
    with private_network(), scratch() as sandbox, scratch("/dev/shm") as source:
        compare(sandbox, source.directory)


def compare(sandbox: Sandbox, source: Path) -> None:
    """Measures both and prints a Markdown table."""
    photos = make_photos(source, PHOTOS)
    screen = photos[-SCREEN:]
    node = SearchNode(Cluster(sandbox), has_search=False)
    node.user("put", source, "/photos")
    node.cluster.stop()
    os.sync()
    node.cluster.up()
    started = time.monotonic()
    first = timed(fetch, node, screen)
    node.settle(PHOTOS)
    wait_for_placeholders(node)
    whole = time.monotonic() - started
    again = timed(fetch, node, screen)
    node.cluster.stop()
    vipsthumbnail = sandbox.program("vipsthumbnail")
    vips_whole = timed(run_vips, vipsthumbnail, photos, sandbox.directory / "all")
    vips_first = timed(run_vips, vipsthumbnail, screen, sandbox.directory / "screen")
    print(f"{PHOTOS:,} photos of 12 megapixels and {photos[0].stat().st_size / 1e6:.1f} MB\n")
    print("| | CloudSync | vipsthumbnail |\n|---|--:|--:|")
    print(f"| all thumbnails | {whole:.1f} s | {vips_whole:.1f} s |")
    print(f"| first screen of {len(screen)} | {first:.2f} s | {vips_first:.2f} s |")
    print(f"| the same screen again | {again:.2f} s | |")
