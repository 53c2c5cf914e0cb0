"""The web API on a single node: grants, shared folders, links and live updates."""

import uuid
from urllib.parse import urlsplit

import pytest

from harness.pictures import png, size_of
from harness.web_api import PASSWORD, Browser, Upload, expect, link_prefix, new_user

pytestmark = pytest.mark.both_http_versions


@pytest.fixture(scope="module")
def ann(module_cluster):
    """She has the private file `/lost`."""
    module_cluster.up()
    ann = new_user(module_cluster, "ann")
    expect(ann.put("/lost", b"found"), 200)
    return ann


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    return new_user(module_cluster, "bob")


@pytest.fixture
def guest(ann):
    return Browser(ann.url)


@pytest.fixture
def shared(ann, bob):
    """The path and the namespace of a new folder of ann's that bob may edit."""
    path = f"/{uuid.uuid4().hex}"
    ann.mkdir(path)
    return path, share_with_bob(ann, path)


def share_with_bob(ann, path):
    ns = expect(ann.post("/shares", {"path": path}), 200).json()["ns"]
    granted = ann.post("/access", {"ns": ns, "changes": [{"who": "bob", "role": "editor"}]})
    assert granted.json()["results"] == [{"ok": True}]
    return ns


def create_link(owner, **options):
    return link_prefix(expect(owner.post("/links", options), 200).json()["url"])


def next_notice(live):
    """The next message that does not announce a change."""
    while "seq" in (message := live.receive()):
        pass
    return message


def test_grants_control_what_others_see(module_cluster, ann):
    carl, home = new_user(module_cluster, "carl"), ann.query("/session")["home"]
    expect(carl.request("GET", f"/entries?ns={home}"), 403, "denied")
    granted = ann.post("/access", {"changes": [{"who": "carl", "role": "viewer"}, {"who": "x y", "role": "viewer"}]})
    assert [result["ok"] for result in granted.json()["results"]] == [True, False]
    assert ann.query("/access")["grants"][0]["who"] == "carl"
    shared = carl.query("/shared")["namespaces"]
    owner = {"owner": "ann", "owner_name": "ann"}
    assert shared == [{"ns": home, "name": "~ann", **owner, "role": "viewer", "places": [], "is_new": True}]
    assert "lost" in carl.names("/", ns=home)
    expect(carl.request("PUT", f"/content?ns={home}&path=/by-carl", b"x"), 403, "denied")

    live = carl.live()
    assert live.status == 101
    live.send({"watch": [{"id": "a", "ns": home, "path": "/"}, {"id": "b", "path": "/none"}]})
    first = {message["id"]: message for message in (live.receive(), live.receive())}
    assert first["b"] == {"id": "b", "code": "not_found"}
    expect(ann.put("/news", b"new"), 200)
    message = live.receive()
    assert message["id"] == "a"
    assert message["seq"] > first["a"].get("seq", 0)
    assert "news" in carl.names("/", ns=home)

    expect(ann.post("/access", {"changes": [{"who": "carl", "role": None}]}), 200)
    assert next_notice(live) == {"id": "a", "code": "denied"}, "a revocation reaches live connections"
    expect(carl.request("GET", f"/entries?ns={home}"), 403, "denied")


def test_a_folder_is_shared_in_place(ann, bob):
    ann.mkdir("/plans/2025")
    expect(ann.put("/plans/2025/a.txt", b"a"), 200)
    ns = share_with_bob(ann, "/plans")
    assert ann.post("/shares", {"path": "/plans"}).json()["ns"] == ns
    (found,) = (folder for folder in bob.query("/shared")["namespaces"] if folder["ns"] == ns)
    assert (found["name"], found["owner"], found["role"]) == ("plans", "ann", "editor")
    (entry,) = (entry for entry in ann.query("/entries")["entries"] if entry["name"] == "plans")
    assert (entry["kind"], entry["shared"], entry["ns"]) == ("dir", True, ns)
    assert ann.query("/entry", path="/plans")["ns"] == ns
    assert ann.names("/plans/2025") == ["a.txt"] == bob.names("/2025", ns=ns)
    expect(bob.request("PUT", f"/content?ns={ns}&path=/2025/b.txt", b"b"), 200)
    assert ann.get("/plans/2025/b.txt").body == b"b", "members see each other's changes"
    assert ann.change({"op": "move", "path": "/plans", "to": "/ideas"})[0]["ok"]
    assert ann.names("/ideas/2025") == ["a.txt", "b.txt"]
    assert bob.change({"op": "remove", "path": "/2025/a.txt"}, ns=ns)[0]["ok"]
    assert ann.names("/ideas/2025") == ["b.txt"]


def test_files_move_between_shared_folders(ann, bob, shared):
    folder, ns = shared
    expect(ann.put("/letter", b"dear Bob"), 200)
    assert ann.change({"op": "move", "path": "/letter", "to": f"{folder}/letter"})[0]["ok"]
    assert "letter" not in ann.names("/")
    assert bob.change({"op": "move", "path": "/letter", "to": "/mine", "to_ns": "home"}, ns=ns)[0]["ok"]
    assert bob.get("/mine").body == b"dear Bob"
    assert "letter" not in ann.names(folder)


def test_a_nested_share_can_stop_inheriting_access(ann, bob, shared):
    folder, _ = shared
    ann.mkdir(f"{folder}/secret")
    ns = ann.post("/shares", {"path": f"{folder}/secret"}).json()["ns"]
    for closed, status in ((False, 200), (True, 403), (False, 200)):
        expect(ann.post("/access", {"ns": ns, "changes": [], "closed": closed}), 200)
        assert ann.query("/access", ns=ns)["closed"] == closed
        expect(bob.request("GET", f"/entries?ns={ns}"), status)


def test_links_work_without_an_account(ann, guest, shared):
    folder, _ = shared
    ann.mkdir(f"{folder}/2025")
    expect(ann.put(f"{folder}/2025/b.txt", b"b"), 200)
    created = expect(ann.post("/links", {"path": folder, "role": "viewer", "password": "open sesame"}), 200).json()
    address, prefix = urlsplit(created["url"]), link_prefix(created["url"])
    assert (address.netloc, address.path) == (ann.host, prefix.replace("/link/", "/s/"))
    expect(guest.request("GET", prefix), 401, "wrong_password")
    expect(guest.post(prefix, {"password": "open"}), 401, "wrong_password")
    expect(guest.post(prefix, {"password": "open sesame"}), 204)
    opened = guest.query(prefix)
    assert (opened["kind"], opened["role"], opened["owner"]) == ("dir", "viewer", "ann")
    assert [entry["name"] for entry in guest.query(f"{prefix}/entries", path="/2025")["entries"]] == ["b.txt"]
    assert guest.request("GET", f"{prefix}/content?path=/2025/b.txt").body == b"b"
    home = ann.query("/session")["home"]
    assert guest.request("GET", f"{prefix}/entries?ns={home}&path=/lost").status in (400, 404)
    expect(guest.request("PUT", f"{prefix}/content?path=/x", b"x"), 403, "denied")
    expect(guest.request("GET", "/entries"), 401, "sign_in_needed")

    upload = Upload(guest, "/dropped", 9_000, create_link(ann, path=folder, role="uploader"))
    expect(upload.send(0, b"x" * 5_000), 204)
    expect(upload.send(5_000, b"y" * 4_000), 204)
    assert ann.get(f"{folder}/dropped").body == b"x" * 5_000 + b"y" * 4_000

    (link,) = (link for link in ann.query("/links", path=folder)["links"] if link["has_password"])
    assert link["id"] == created["id"]
    expect(ann.request("DELETE", f"/links/{link['id']}"), 204)
    expect(guest.request("GET", f"{prefix}/entries?path=/2025"), 404)

    file = create_link(ann, path="/lost", role="viewer")
    assert guest.query(file)["name"] == "lost"
    assert guest.request("GET", f"{file}/content?path=/").body == b"found"


def test_downloads_of_a_link_are_counted(ann, bob, guest):
    created = ann.post("/links", {"path": "/lost", "role": "viewer", "download_limit": 2}).json()
    address = f"{link_prefix(created['url'])}/content?path=/"
    assert guest.request("GET", address).body == b"found"
    assert guest.request("GET", address, range="bytes=2-").body == b"und"
    expect(guest.request("HEAD", address), 200)
    assert guest.request("GET", address).body == b"found", "a resumed download counts once"
    expect(guest.request("GET", address), 403, "denied")
    assert guest.request("GET", address, range="bytes=2-").body == b"und"
    # Nobody else continues it, though they have the same address.
    for cookie in ("", f"cloudsync-download={'0' * 32}"):
        for span in ("bytes=0-", "bytes=1-"):
            expect(Browser(ann.url).request("GET", address, range=span, cookie=cookie), 403, "denied")
    uses = ann.query(f"/links/{created['id']}")["uses"]
    assert [(use["action"], use["path"]) for use in uses] == [("download", "/lost")] * 2
    expect(bob.request("GET", f"/links/{created['id']}"), 404, "not_found")


def test_a_ticket_continues_one_version_and_not_for_ever(ann, guest):
    def statuses(link, *spans):
        return [guest.request("GET", f"{link}/content?path=/", range=f"bytes={span}").status for span in spans]

    expect(ann.put("/ticketed", b"first"), 200)
    repeated, outdated = (create_link(ann, path="/ticketed", role="viewer", download_limit=1) for _ in range(2))
    assert statuses(repeated, "0-0", "0-", "0-", "0-", "1-") == [206, 206, 206, 403, 403]
    assert statuses(create_link(ann, path="/ticketed", role="viewer"), *["0-"] * 5) == [206] * 5
    assert statuses(outdated, "0-0") == [206]
    expect(ann.put("/ticketed", b"later"), 200)
    assert statuses(outdated, "1-") == [403]


def test_large_thumbnails_count_against_a_link(ann, guest):
    ann.mkdir("/views")
    expect(ann.put("/views/sky.png", png(600, 1200)), 200)
    expect(ann.put("/views/sea.png", png(1100, 550)), 200)
    folder = create_link(ann, path="/views", role="viewer", download_limit=1)
    # Small thumbnails do not count as downloads.
    for path in ("/sky.png", "/sea.png", "/sky.png&size=1024", "/sky.png&size=2048"):
        expect(guest.request("GET", f"{folder}/thumbnail?path={path}"), 200)
    expect(guest.request("GET", f"{folder}/thumbnail?path=/sea.png&size=1024"), 403, "denied")
    expect(guest.request("GET", f"{folder}/content?path=/sea.png"), 403, "denied")
    file = create_link(ann, path="/views/sea.png", role="viewer")
    assert size_of(guest.request("GET", f"{file}/thumbnail?path=/").body) == (256, 128)
    drop = create_link(ann, path="/views", role="uploader")
    expect(guest.request("GET", f"{drop}/thumbnail?path=/sky.png"), 403, "denied")


@pytest.mark.slow
def test_what_a_used_up_link_refuses_is_not_logged_as_read(request, module_cluster, ann, guest):
    admin = module_cluster.admin.with_options("admin")
    admin("protection", "audit-reads", "on")
    request.addfinalizer(lambda: admin("protection", "audit-reads", "off"))
    ann.mkdir("/once")
    for name in ("taken", "refused"):
        expect(ann.put(f"/once/{name}.png", png(600, 1200)), 200)
    link = create_link(ann, path="/once", role="viewer", download_limit=1)
    expect(guest.request("GET", f"{link}/content?path=/taken.png"), 200)
    for route in ("content?", "thumbnail?size=1024&", "preview?", "video/segment.ts?side=360&number=0&"):
        expect(guest.request("GET", f"{link}/{route}path=/refused.png"), 403, "denied")
    read = {event["target"] for event in admin.json("audit") if event["action"] in ("file.read", "file.preview")}
    assert [name for name in ("taken", "refused") if f"{name}.png" in str(read)] == ["taken"]


def save_whole(browser, ns, tag):
    return browser.request("PUT", f"/content?ns={ns}&path=/notes", b"new", if_match=tag)


def save_in_pieces(browser, ns, tag):
    conditional = Browser(browser.url, cookie=browser.cookie, if_match=tag)
    return Upload.begin(conditional, "/notes", 3, ns=ns)


@pytest.mark.parametrize("save", [save_whole, save_in_pieces])
def test_losing_access_is_not_reported_as_a_changed_file(ann, bob, shared, save):
    path, ns = shared
    tag = f'"{ann.put(f"{path}/notes", b"old").json()["etag"]}"'
    laptop = Browser(ann.url)
    expect(laptop.open_session("bob", PASSWORD), 200)
    expect(save(laptop, ns, '"other"'), 412, "changed")
    expect(bob.request("DELETE", "/devices"), 204)
    expect(save(laptop, ns, tag), 401, "sign_in_needed")
    for role in ["uploader", None]:
        expect(ann.post("/access", {"ns": ns, "changes": [{"who": "bob", "role": role}]}), 200)
        expect(save(bob, ns, tag), 403, "denied")
    assert ann.get(f"{path}/notes").body == b"old"


def test_signing_out_ends_the_session(module_cluster, ann):
    dora, other = new_user(module_cluster, "dora"), Browser(ann.url)
    expect(other.open_session("dora", PASSWORD), 200)
    live = other.live()
    live.send({"watch": [{"id": "a"}]})
    live.receive()
    assert len(dora.query("/devices")["devices"]) == 2
    expect(dora.request("DELETE", "/devices"), 204)
    assert next_notice(live) == {"signed_out": True}, "the other devices are signed out"
    expect(other.request("GET", "/entries"), 401, "sign_in_needed")
    cookie = dora.cookie
    expect(dora.request("DELETE", "/session"), 204)
    dora.cookie = cookie
    expect(dora.request("GET", "/session"), 401, "sign_in_needed")
