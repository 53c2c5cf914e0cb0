#!/usr/bin/env python3
"""The thumbnail measurements of bench-find.sh: `thumbnail_bench.py BINARY WORK INPUT`.

The photos are uploaded while search is off. The clock starts when the node is up again with search on, and covers
reading each photo from the cluster. The first screen is requested at once, over six connections like a browser's, for
the photos that were uploaded last. vipsthumbnail reads its files from memory, in one process per core.

The photos are ten synthetic pictures, made distinct by a comment, so each one has to be decoded.
"""

from __future__ import annotations

import json
import os
import shutil
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench_node import Api, Node, run, timed, until

PHOTOS = int(os.environ.get("PHOTOS", 1000))
PICTURES, SCREEN, CONNECTIONS, PAGE = 10, 60, 6, 50


def make_picture(scratch: Path, seed: int) -> bytes:
    """A JPEG of 4000 x 3000 pixels with colour patches and grain, which compresses like a photo."""
    bands = [f"{scratch}/{band}.v" for band in range(3)]
    for number, band in enumerate(bands):
        run("vips", "gaussnoise", band, "100", "75", "--sigma=50", f"--seed={seed * 4 + number}")
    run("vips", "bandjoin", " ".join(bands), scratch / "small.v")
    run("vips", "resize", scratch / "small.v", scratch / "large.v", "40")
    run("vips", "gaussnoise", scratch / "grain.v", "4000", "3000", "--mean=0", "--sigma=4", f"--seed={seed * 4 + 3}")
    run("vips", "add", scratch / "large.v", scratch / "grain.v", scratch / "sum.v")
    run("vips", "copy", scratch / "sum.v", f"{scratch}/photo.jpg[Q=88]", "--interpretation=srgb")
    return (scratch / "photo.jpg").read_bytes()


def make_photos(source: Path) -> list[Path]:
    """Writes the photos into `source/photos`."""
    (source / "photos").mkdir()
    (source / "scratch").mkdir()
    pictures = [make_picture(source / "scratch", seed) for seed in range(min(PICTURES, PHOTOS))]
    shutil.rmtree(source / "scratch")
    photos = [source / "photos" / f"IMG_{number:06}.jpg" for number in range(PHOTOS)]
    for number, photo in enumerate(photos):
        picture = pictures[number % len(pictures)]
        photo.write_bytes(picture[:2] + b"\xff\xfe" + struct.pack("!H", 10) + b"%08d" % number + picture[2:])
    return photos


def fetch(node: Node, photos: list[Path]) -> None:
    """Fetches thumbnails as a browser does."""

    def fetch_share(start: int) -> None:
        api = Api(node.token)
        for photo in photos[start::CONNECTIONS]:
            image = api.request("GET", "thumbnail", path=f"/photos/{photo.name}")
            assert image.startswith(b"\xff\xd8"), f"the thumbnail of {photo.name} is not a JPEG"

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(fetch_share, range(CONNECTIONS)))


def wait_for_placeholders(node: Node) -> None:
    """Waits until every photo is listed with a placeholder, which shows that its thumbnail exists."""
    api, page = Api(node.token), {"next": ""}
    while page["next"] is not None:
        query = {"path": "/photos", "limit": str(PAGE)} | ({"after": page["next"]} if page["next"] else {})

        def is_complete(query: dict[str, str] = query) -> bool:
            listing = json.loads(api.request("GET", "entries", None, **query))
            page["next"] = listing["next"]
            return all("picture" in entry for entry in listing["entries"])

        until(is_complete, "every photo has a placeholder")


def run_vips(photos: list[Path], target: Path) -> None:
    """Makes the same thumbnails with libvips."""
    cores = len(os.sched_getaffinity(0))
    command = ("vipsthumbnail", "--vips-concurrency=1", "--size=256", "-o", f"{target}/%s.jpg[Q=80,strip]")
    target.mkdir()
    with ThreadPoolExecutor(cores) as pool:
        list(pool.map(lambda start: run(*command, *photos[start::cores]), range(min(cores, len(photos)))))
    assert len(list(target.iterdir())) == len(photos), "vipsthumbnail skipped files"


def main() -> None:
    """Measures both and prints a Markdown table."""
    binary, work, source = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
    photos = make_photos(source)
    screen = photos[-SCREEN:]
    with Node(binary, work / "thumbnails", has_search=False) as node:
        node.user("put", source / "photos", "/photos")
        node.stop()
        os.sync()
        node.start(has_search=True)
        started = time.monotonic()
        first = timed(lambda: fetch(node, screen))
        node.settle(PHOTOS)
        wait_for_placeholders(node)
        whole = time.monotonic() - started
        again = timed(lambda: fetch(node, screen))
    vips_whole = timed(lambda: run_vips(photos, work / "all"))
    vips_first = timed(lambda: run_vips(screen, work / "screen"))
    print(f"{PHOTOS:,} photos of 12 megapixels and {photos[0].stat().st_size / 1e6:.1f} MB\n")
    print("| | CloudSync | vipsthumbnail |\n|---|--:|--:|")
    print(f"| all thumbnails | {whole:.1f} s | {vips_whole:.1f} s |")
    print(f"| first screen of {len(screen)} | {first:.2f} s | {vips_first:.2f} s |")
    print(f"| the same screen again | {again:.2f} s | |")


if __name__ == "__main__":
    main()
