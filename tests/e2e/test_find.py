"""Search and thumbnails on a single node, through the command line, the web API and a link."""

import datetime
import os
import signal

import pytest

from harness import eventually
from harness.pictures import png, size_of
from harness.trees import write
from harness.web_api import Browser, expect, link_prefix, token_in

PHOTO = "/photos/IMG_2024-07.png"
TEXTS = {
    "office/AnnualReport.md": "The quarterly budget covers the lighthouse repairs.",
    "office/minutes.txt": "Repairs of the lighthouse are covered by insurance.",
    "office/terminal.txt": "an \033[2J alarming \x9b escape\n/forged",
    "languages/de.txt": "Die Größe der Häuser überrascht.",
    "languages/fr.txt": "Le café près de l'hôtel est fermé.",
    "languages/ru.txt": "Библиотека открыта до вечера.",
    "languages/zh.txt": "我们明天在北京大学图书馆见面。",
    "languages/ja.txt": "来週の会議は東京駅の近くで行います。",
    "team/itinerary.txt": "The zeppelin leaves at dawn.",
}


def found(user, *arguments):
    """The paths that a search finds, sorted."""
    return sorted(line.split(" ")[0] for line in user("find", *arguments).text.splitlines() if line.startswith("/"))


def soon_finds(user, path, *arguments):
    """The index follows changes in the background."""
    return eventually(lambda: found(user, *arguments) == [path])


def browser_of(cluster, login):
    return Browser(cluster.web, authorization=f"Bearer {token_in(cluster.work / f'{login}.cred')}")


def thumbnail_size(browser, address=f"/thumbnail?path={PHOTO}"):
    return size_of(browser.request("GET", address).body)


def start_with_files(cluster):
    """Returns ann, once her files are indexed."""
    cluster.up("--web", "127.0.0.1:0")
    ann, tree = cluster.user("ann"), cluster.work / "tree"
    for name, text in TEXTS.items():
        write(tree / name, f"{text}\n")
    write(tree / "office/backup.zip", os.urandom(300_000), time=int(datetime.datetime(2019, 5, 5).timestamp()) * 10**9)
    write(tree / PHOTO.lstrip("/"), png(1200, 900))
    write(tree / "photos/broken.png", png(1200, 900)[:60])
    assert ann("put", tree, "/"), "ann stores her files"
    assert soon_finds(ann, "/office/minutes.txt", "minutes"), "a new name is found"
    assert soon_finds(ann, "/team/itinerary.txt", "zeppelin"), "new text is found"
    assert eventually(lambda: ann.json("find")["indexing_percent"] is None), "indexing finishes"
    return ann


@pytest.fixture(scope="module")
def ann(module_cluster):
    """The tests that use her leave her files as they are."""
    return start_with_files(module_cluster)


def test_names_are_found_by_their_parts(ann):
    itinerary = ["/team/itinerary.txt"]
    assert found(ann, "--names", "itin") == itinerary, "a name is found by a prefix"
    assert found(ann, "--names", "nerar") == itinerary, "a name is found by a substring"
    assert found(ann, "--names", "itinarary") == itinerary, "a name is found despite a typo"
    assert found(ann, "--names", "report") == ["/office/AnnualReport.md"], "a word inside camelCase is found"
    assert found(ann, "img", "07") == [PHOTO], "the parts of IMG_2024-07 are found"
    assert found(ann, "IMG_2024-07") == [PHOTO], "so is the whole name"
    assert found(ann, "languages") == ["/languages/"], "a folder is found"
    assert found(ann, "--names", "lighthouse") == [], "--names ignores text"
    assert found(ann, "--text", "minutes") == [], "--text ignores names"


def test_text_is_found_in_any_language(ann):
    assert found(ann, "lighthouse", "insurance") == ["/office/minutes.txt"], "all words must match"
    assert found(ann, '"lighthouse repairs"') == ["/office/AnnualReport.md"], "a phrase must be adjacent"
    assert "quarterly «budget» covers" in ann("find", "budget"), "the match is marked in its snippet"
    assert found(ann, "HÄUSER") == ["/languages/de.txt"], "German is found in any case"
    assert found(ann, "cafe", "hotel") == ["/languages/fr.txt"], "French is found without accents"
    assert found(ann, "библиотека") == ["/languages/ru.txt"], "Russian is found"
    assert found(ann, "图书馆") == ["/languages/zh.txt"], "Chinese is found"
    assert found(ann, "東京駅") == ["/languages/ja.txt"], "Japanese is found"
    printed = ann("find", "alarming").stdout
    assert printed.count(b"\n") == 2
    assert not set(printed) & {0x1B, 0x9B}, "a file's text cannot control the terminal"


def test_filters_narrow_a_search(ann):
    backup = "/office/backup.zip"
    assert found(ann, "lighthouse", "--in", "/team") == [], "filter by folder"
    assert found(ann, "--kind", "image", "--kind", "archive") == [backup, PHOTO, "/photos/broken.png"], "filter by kind"
    assert found(ann, "--larger", "200kB", "--smaller", "400kB") == [backup], "filter by size"
    assert found(ann, "--after", "2019-05-05", "--before", "2019-05-06") == [backup], "filter by day"
    assert found(ann, "backup", "--after", "7d") == [], "filter by age"
    truncated = ann("find", "lighthouse", "--limit", 1)
    assert "there may be more" in truncated, "a truncated result says that there may be more"
    assert "there is no folder /nowhere" in ann.refusal("find", "x", "--in", "/nowhere"), "a missing folder is reported"
    assert ann.attempt("find", "--after", "yesterday").code == 2, "a bad date is a usage error"


def test_thumbnails_are_served(module_cluster, ann):
    browser = browser_of(module_cluster, "ann")
    assert thumbnail_size(browser) == (256, 192), "the API serves a thumbnail"
    assert thumbnail_size(browser, f"/thumbnail?path={PHOTO}&size=1024") == (1024, 768), "and a larger rendering"
    assert eventually(lambda: '"width":1200,"height":900' in browser.request("GET", "/entries?path=/photos").text), (
        "the listing has a placeholder"
    )


def test_a_broken_picture_is_a_failed_job(module_cluster, ann):
    def jobs(*options):
        return module_cluster.admin.json("admin", "jobs", *options)["nodes"][0]

    thumbnail = browser_of(module_cluster, "ann").request("GET", "/thumbnail?path=/photos/broken.png")
    assert expect(thumbnail, 404, "not_found"), "a broken picture has none"
    assert eventually(lambda: any(job["name"] == "broken.png" and job["reason"] for job in jobs()["failures"])), (
        "it is listed with its reason"
    )
    assert "broken.png" in module_cluster.admin("admin", "jobs"), "the table shows it"
    assert jobs("--retry")["answered"], "it can be retried"
    assert eventually(lambda: jobs()["failed"] == 1), "it fails again"
    assert ann.attempt("admin", "jobs").code == 1, "users cannot see the jobs"


def test_the_index_follows_changes_and_access(cluster):
    ann, bob, minutes = start_with_files(cluster), cluster.user("bob"), "/bureau/minutes.txt"
    assert ann("mv", "/office", "/bureau"), "ann renames a folder"
    assert found(ann, "insurance") == [minutes], "its files are found at their new path at once"
    assert soon_finds(ann, "/bureau/", "--names", "bureau"), "the folder is found by its new name"
    assert ann("rm", "-r", "/bureau"), "she deletes it"
    assert found(ann, "insurance") == [], "its files are gone at once"
    assert ann("restore", "/bureau"), "she restores it"
    assert soon_finds(ann, minutes, "insurance"), "its files are found again"
    assert ann("put", "-", minutes, stdin="The harbour needs dredging.\n"), "she replaces a file's text"
    assert soon_finds(ann, minutes, "dredging"), "the new text is found"
    assert found(ann, "insurance") == [], "the old text is not"

    assert found(bob, "zeppelin") == [], "bob finds nothing of ann's"
    assert ann("share", "/team", "bob"), "ann shares a folder with him"
    assert soon_finds(bob, "/itinerary.txt", "zeppelin"), "he finds its text without mounting it"
    assert found(bob, "lighthouse") == [], "he still finds nothing outside it"
    assert soon_finds(ann, "/team/itinerary.txt", "zeppelin", "--shared"), "ann finds it at its usual path"
    assert found(ann, "zeppelin", "--private") == [], "it is no longer private"
    assert found(bob, "zeppelin", "--owner", "ann") == ["/itinerary.txt"], "filter by owner"
    assert found(bob, "zeppelin", "--owner", "bob") == [], "bob does not own it"
    hits = browser_of(cluster, "bob").query("/search", q="zeppelin")["hits"]
    assert [hit["path"] for hit in hits] == ["/itinerary.txt"], "he finds it through the API too"
    assert ann("unshare", "/team", "bob"), "ann revokes his access"
    assert found(bob, "zeppelin") == [], "he immediately stops finding the text"
    assert found(bob, "itinerary") == [], "and the name"

    browser, guest = browser_of(cluster, "ann"), Browser(cluster.web)
    link = link_prefix(browser.post("/links", {"path": "/photos", "role": "viewer"}).json()["url"])
    address = f"{link}/thumbnail?path=/IMG_2024-07.png"
    assert eventually(lambda: thumbnail_size(guest, address) == (256, 192)), "a link serves the thumbnail"
    assert expect(guest.request("GET", f"{link}/search?q=lighthouse"), 404, "not_found"), "a link cannot search"


def test_the_index_is_encrypted_and_survives_restarts(cluster, sandbox, work):
    # A backup is a copy of the metadata, names included.
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_GC__BACKUPS=work / "backups")
    ann = start_with_files(cluster)
    browser = browser_of(cluster, "ann")
    ann("put", "-", "/office/minutes.txt", stdin="The harbour needs dredging.\n")
    soon_finds(ann, "/office/minutes.txt", "dredging")
    assert thumbnail_size(browser) == (256, 192)
    assert cluster.admin("admin", "backup", "create", "backups"), "the metadata is backed up"
    assert cluster.stop() == 0, "the server stops"

    assert (cluster.data / "search/index").is_dir(), "the index is on disk"
    # grep exits with 1 only if it has read everything and found nothing.
    grep = sandbox.program("grep", "-rliaE")
    words = grep.attempt("lighthouse|zeppelin|dredging|图书", "data", "backups")
    assert words.code == 1, "no word is stored in plain text"
    names = grep.attempt("--exclude-dir=meta", "itinerary|annualreport", "data")
    assert names.code == 1, "names are in plain text only in the metadata"

    assert cluster.up("--web", browser.host), "the server starts again"
    assert soon_finds(ann, "/office/minutes.txt", "dredging"), "text is still found"
    assert eventually(lambda: thumbnail_size(browser) == (256, 192)), "thumbnails are still served"
    assert ann("put", "-", "/late.txt", stdin="A belated postcard.\n"), "ann stores one more file"
    assert cluster.stop(signal.SIGKILL) == 137, "the server is killed"
    assert cluster.up(), "the server starts once more"
    assert soon_finds(ann, "/late.txt", "postcard"), "the last file is found"

    cluster.stop()
    cluster.up("--web", browser.host, "--no-search")
    assert "search.enabled" in ann.refusal("find", "postcard"), "with search off, find says so"
    assert "IMG_2024-07.png" in browser.names("/photos"), "and pictures are still listed"
