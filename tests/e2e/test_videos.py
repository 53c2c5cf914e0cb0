"""Videos that are converted for a player: the same rights as the file, one conversion for all, and edges."""

import urllib.parse

import pytest

from harness.twins import Person, share
from harness.web_api import BASE, Browser, expect, link_prefix
from test_edge import Site


def film(cluster, seconds=5, size="320x180"):
    sources = ("-f", "lavfi", "-i", f"testsrc2={size}:25:{seconds}", "-f", "lavfi", "-i", f"sine=d={seconds}")
    path = cluster.work / "film.mov"
    cluster.sandbox.program("ffmpeg", "-nostdin", "-y")(*sources, "-g", "25", "-c:v", "mpeg4", "-q:v", "2", path)
    return path.read_bytes()


def listed(browser, address):
    """The addresses in a playlist, as a player resolves them."""
    lines = expect(browser.request("GET", address), 200).text.splitlines()
    return [urllib.parse.urljoin(address, line) for line in lines if not line.startswith("#")]


def segments(browser, address):
    return listed(browser, listed(browser, address)[0])


def watch(browser, address):
    return b"".join(expect(browser.request("GET", each), 200).body for each in segments(browser, address))


def jobs_done(cluster):
    def is_idle(jobs):
        return not any(
            node["namespaces_behind"] + node["running"] + sum(node["waiting"].values()) for node in jobs["nodes"]
        )

    return sum(node["done"] for node in cluster.wait_for("jobs", is_idle)["nodes"])


def test_a_video_is_converted_once_for_all_who_may_read_it(cluster):
    cluster.up()
    ann, bob, content = Person.join(cluster, "ann"), Person.join(cluster, "bob"), film(cluster)
    ann.web.mkdir("/films")
    for path in ("/films/a & b.mov", "/copy.mov"):
        expect(ann.web.put(path, content), 200)
    folder = share(ann, "/films", "bob", "viewer")
    assert ann.web.query("/video", path="/copy.mov")["sides"] == [360]
    stream, first = watch(ann.web, "/video/playlist.m3u8?path=/copy.mov"), jobs_done(cluster)

    shared = f"/video/playlist.m3u8?ns={folder}&path=/a%20%26%20b.mov"
    assert watch(ann.web, shared) == stream
    assert (done := jobs_done(cluster)) > first, "a copy that played at once would tell that somebody has the film"
    made = expect(ann.web.post("/links", {"path": "/copy.mov", "role": "viewer", "download_limit": 2}), 200).json()
    visitor, public = Browser(ann.web.url), f"{link_prefix(made['url'])}/video/playlist.m3u8?path=/"
    last = segments(bob.web, shared)[-1], segments(visitor, public)[-1]
    assert [each["download_count"] for each in ann.web.query("/links", path="/copy.mov")["links"]] == [0]
    assert [watch(bob.web, shared), watch(visitor, public), jobs_done(cluster)] == [stream, stream, done]
    assert [each["download_count"] for each in ann.web.query("/links", path="/copy.mov")["links"]] == [1]
    probe = cluster.sandbox.program("ffprobe", "-v", "error", "-of", "csv=p=0", "-count_packets", "-show_entries")
    counted = probe("stream=codec_name,nb_read_packets", f"{visitor.url.rstrip('/')}{BASE}{public}").text
    assert counted.split()[:2] == ["h264,125", "aac,235"], "another player reads all of it"
    assert [each["download_count"] for each in ann.web.query("/links", path="/copy.mov")["links"]] == [2]
    expect(visitor.request("GET", last[1].replace("number=2", "number=3")), 404)
    expect(ann.web.put("/copy.mov", film(cluster, 1)), 200)
    expect(visitor.request("GET", last[1].replace("number=2", "number=0")), 412)
    share(ann, "/films", "bob", "uploader")
    assert bob.web.request("GET", last[0]).status in (403, 404)
    expect(ann.web.put("/broken.mov", content[:1000]), 200)
    assert "damaged" in expect(ann.web.request("GET", "/video?path=/broken.mov"), 404).text


@pytest.mark.slow
def test_an_edge_fetches_each_segment_once_and_obeys_a_revocation(cluster):
    site = Site(cluster)
    site.store("film.mov", film(cluster))
    ann, bob, address = (
        site.browser("ann"),
        site.browser("bob"),
        f"/video/playlist.m3u8?ns={site.folder}&path=/film.mov",
    )
    with site.edge.growth() as first:
        stream = watch(ann, address)
    with site.edge.growth() as second:
        assert watch(bob, address) == stream
    assert [(each["origin_bytes_total"], each["served_bytes_total"]) for each in (first, second)] == [
        (len(stream), len(stream)),
        (0, len(stream)),
    ]
    cached = segments(bob, address)[0]
    site.ann("unshare", "/media", "bob")
    assert bob.request("GET", cached).status in (403, 404)


@pytest.mark.release
@pytest.mark.parametrize("container", ["mov", "mkv"])
def test_the_middle_of_a_large_4k_video_is_converted_in_the_sandbox(cluster, container):
    cluster.up()
    ann, ffmpeg, work = Person.join(cluster, "ann"), cluster.sandbox.program("ffmpeg", "-nostdin"), cluster.work
    hdr = (
        "-pix_fmt",
        "yuv420p10le",
        "-color_primaries",
        "bt2020",
        "-color_trc",
        "smpte2084",
        "-colorspace",
        "bt2020nc",
    )
    source = ("-f", "lavfi", "-i", "testsrc2=3840x2160:10:1", "-f", "lavfi", "-i", "sine=d=1")
    ffmpeg(*source, *hdr, "-c:v", "libx265", "-preset", "ultrafast", "-qp", "8", work / "second.mov")
    repeats = 200_000_000 // (work / "second.mov").stat().st_size
    ffmpeg("-stream_loop", repeats, "-i", work / "second.mov", "-c", "copy", work / f"large.{container}")
    ann.cli("put", work / f"large.{container}", f"/large.{container}")
    middle = f"/video/segment.ts?path=/large.{container}&side=720&number={repeats // 4}"
    probe = cluster.sandbox.program("ffprobe", "-v", "error", "-of", "csv=p=0", "-select_streams", "v", "-show_entries")
    found = probe("stream=width,height,color_transfer", "-", stdin=expect(ann.web.request("GET", middle), 200).body)
    assert found.text.split()[0] == "1280,720,bt709"
