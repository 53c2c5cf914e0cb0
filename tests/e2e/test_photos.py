"""The photo timeline and the check for stored photos, through the web API."""

import datetime
import urllib.parse

import pytest

from harness import eventually
from harness.pictures import png
from harness.web_api import Browser, expect, link_prefix, new_user


@pytest.fixture(scope="module")
def node(module_cluster):
    module_cluster.up()
    return module_cluster


def millis(text):
    return int(datetime.datetime.fromisoformat(f"{text}Z").timestamp()) * 1000


def put(user, path, content, **more):
    expect(user.request("PUT", "/content?" + urllib.parse.urlencode({"path": path, **more}), content), 200)


def timeline(user, **parameters):
    """The page, once the index has caught up."""
    return eventually(lambda: (page := user.query("/photos", **parameters))["indexing"] is None and page)


def paths(user, **parameters):
    return [photo["path"] for photo in timeline(user, **parameters)["photos"]]


def share(owner, path, who, role):
    ns = owner.post("/shares", {"path": path}).json()["ns"]
    expect(owner.post("/access", {"ns": ns, "changes": [{"who": who, "role": role}]}), 200)
    return ns


def described(user, path, name):
    """A stored file as a device describes its own copy."""
    return {"name": name, "pieces": user.query("/content/pieces", path=path)["pieces"]}


def stored(user, *files, **folder):
    return expect(user.post("/photos/stored", {"path": "/Photos", "files": files, **folder}), 200).json()["stored"]


def test_pictures_are_ordered_by_the_date_taken_or_else_modified(node):
    ann = new_user(node, "ann")
    ann.mkdir("/a/b")
    put(ann, "/a/b/old.png", png(40, 30, "1965:06:07 08:09:10"))
    put(ann, "/a/eve.PNG", png(40, 30, "2023:12:31 23:30:00"))
    put(ann, "/unset.png", png(40, 30, "0000:00:00 00:00:00"), modified=millis("2022-02-02T10:00:00"))
    put(ann, "/undated.png", png(40, 30), modified=millis("2023-12-31T23:40:00"))
    put(ann, "/IMG-20200105-WA0014.jpg", b"no picture")
    put(ann, "/empty.jpg", b"")
    put(ann, "/notes.txt", b"text")
    order = ["/undated.png", "/a/eve.PNG", "/unset.png", "/IMG-20200105-WA0014.jpg", "/a/b/old.png"]
    assert paths(ann) == order
    assert [path for offset in (0, 2, 4, 6) for path in paths(ann, offset=offset, limit=2)] == order
    assert paths(ann, path="/a") == ["/a/eve.PNG", "/a/b/old.png"]

    page = timeline(ann, utc_offset=60, limit=2)
    months = ["2024-01", "2023-12", "2022-02", "2020-01", "1965-06"]
    assert page["months"] == [{"month": month, "count": 1} for month in months], "a camera's clock is local already"
    assert [photo["taken"] for photo in page["photos"]] == [millis("2024-01-01T00:40"), millis("2023-12-31T23:30")]
    # A busy node answers without placeholders.
    assert eventually(lambda: timeline(ann, limit=2)["photos"][1]["entry"].get("picture"))["width"] == 40

    ann.change({"op": "remove", "path": "/a/b"}, {"op": "move", "path": "/a/eve.PNG", "to": "/eve.png"})
    assert paths(ann) == ["/undated.png", "/eve.png", "/unset.png", "/IMG-20200105-WA0014.jpg"]
    assert "at most 1000" in expect(ann.request("GET", "/photos?limit=1001"), 400).text
    assert "subfolder" in expect(ann.request("GET", "/photos?offset=4294967295"), 400).text
    expect(ann.request("GET", "/photos?path=/notes.txt"), 404)


def test_a_timeline_follows_access(node):
    bob, carl, dora = (new_user(node, login) for login in ("bob", "carl", "dora"))
    bob.mkdir("/trip/private")
    put(bob, "/trip/beach.png", png(40, 30, "2021:07:01 12:00:00"))
    put(bob, "/trip/private/secret.png", png(40, 30, "2019:07:01 12:00:00"))
    both = ["/trip/beach.png", "/trip/private/secret.png"]
    assert paths(bob) == both
    ns = share(bob, "/trip", "carl", "viewer")
    share(bob, "/trip", "dora", "uploader")
    private = bob.post("/shares", {"path": "/trip/private"}).json()["ns"]
    expect(bob.post("/access", {"ns": private, "changes": [], "closed": True}), 200)
    assert paths(bob) == both == paths(bob, path="/trip"), "sharing keeps the pictures and their dates"
    assert paths(carl, ns=ns) == ["/beach.png"]
    assert [each["month"] for each in timeline(carl, ns=ns)["months"]] == ["2021-07"], "nor is a closed folder counted"
    assert paths(carl) == []

    beach = described(bob, "/trip/beach.png", "beach.png")
    assert stored(carl, beach) == [False], "somebody else's copy is no backup"
    assert stored(carl, beach, ns=ns, path="/") == [True]
    assert stored(dora, beach, ns=ns, path="/") == [False], "an uploader learns nothing"
    expect(dora.request("GET", f"/photos?ns={ns}"), 403)
    link = link_prefix(bob.post("/links", {"path": "/trip", "role": "viewer"}).json()["url"])
    assert Browser(node.web).request("GET", f"{link}/photos").status == 404, "links have no timeline"
    share(bob, "/trip", "carl", None)
    expect(carl.request("GET", f"/photos?ns={ns}"), 403)


def test_a_photo_counts_as_stored_only_while_its_content_is(node):
    eve = new_user(node, "eve")
    eve.mkdir("/sorted")
    put(eve, "/sorted/renamed.png", png(40, 30))
    put(eve, "/other.png", png(41, 30))
    photo, other = described(eve, "/sorted/renamed.png", "IMG_1.PNG"), described(eve, "/other.png", "renamed.png")
    eve.change({"op": "remove", "path": "/other.png"})
    timeline(eve)
    assert stored(eve, other, photo, path="/sorted") == [False, True], "the name does not matter"
    assert stored(eve, photo, path="/", only_here=True) == [False]
    for name, content in {"/IMG_1.PNG": png(42, 30), "/IMG_1 (2).PNG": png(40, 30)}.items():
        put(eve, name, content)
    assert stored(eve, photo, path="/", only_here=True) == [True], "an earlier backup gave it a number"
    eve.change({"op": "remove", "path": "/sorted"}, {"op": "remove", "path": "/IMG_1 (2).PNG"})
    assert stored(eve, photo) == [False], "not even while the index lags"

    for piece in ({"hash": "no hash", "size": 1}, {"hash": "0" * 64, "size": 0}):
        expect(eve.post("/photos/stored", {"path": "/", "files": [{"name": "a.jpg", "pieces": [piece]}]}), 400)
    expect(eve.post("/photos/stored", {"path": "/", "files": [photo] * 1001}), 400)
