"""Replays requests of Nextcloud's Android and iOS apps. The comments name the sources that they were read in."""

import json
import os
import re
import uuid
from urllib.parse import urlencode
from xml.etree import ElementTree

import pytest

from harness import eventually
from harness.dav import NAMESPACES, Dav, document, resources_in
from harness.pictures import png, size_of
from harness.trees import write
from harness.twins import Person
from harness.web_api import Browser, expect, link_prefix, new_user

FORM = "application/x-www-form-urlencoded"
SHARING = "/ocs/v2.php/apps/files_sharing/api/v1"
TAKEN, TAKEN_AS_TEXT = 1_700_000_000, "Tue, 14 Nov 2023 22:13:20 GMT"
BASICS = "d:getetag d:getlastmodified d:getcontenttype d:getcontentlength d:resourcetype oc:id oc:permissions"
LISTED = f"{BASICS} oc:fileid oc:size oc:favorite oc:owner-id oc:comments-unread nc:has-preview nc:is-encrypted nc:note"
TRASHED = "d:resourcetype oc:id oc:size nc:trashbin-filename nc:trashbin-original-location nc:trashbin-deletion-time"
TYPE_LIKE = "<d:like><d:prop><d:getcontenttype/></d:prop><d:literal>{}/%</d:literal></d:like>"
MEDIA = f"<d:or>{TYPE_LIKE.format('image')}{TYPE_LIKE.format('video')}</d:or>"
FAVOURITE = "<d:set><d:prop><oc:favorite>{}</oc:favorite></d:prop></d:set>"


@pytest.fixture(scope="module")
def bob(module_cluster):
    module_cluster.up()
    return new_user(module_cluster, "bob")


@pytest.fixture
def ann(module_cluster, bob):
    """A new user in each test, because searches and the trash cover a whole drive."""
    return new_user(module_cluster, f"ann{uuid.uuid4().hex[:8]}")


@pytest.fixture
def app(ann):
    return Dav.of(ann).as_nextcloud()


def prop(names):
    return "<d:prop>" + "".join(f"<{name}/>" for name in names.split()) + "</d:prop>"


def compare(operator, name, literal):
    return f"<d:{operator}>{prop(name)}<d:literal>{literal}</d:literal></d:{operator}>"


def propfind(app, path, names):
    return app("PROPFIND", path, document("d:propfind", prop(names)), depth="1")


def search(app, names, where, newest_by="", limit=0, **headers):
    order = "".join(f"<d:order>{prop(name)}<d:descending/></d:order>" for name in newest_by.split())
    scope = f"<d:scope><d:href>/files/{app.login}</d:href><d:depth>infinity</d:depth></d:scope>"
    query = f"<d:select>{prop(names)}</d:select><d:from>{scope}</d:from><d:where>{where}</d:where>"
    query += f"<d:orderby>{order}</d:orderby>" + f"<d:limit><d:nresults>{limit}</d:nresults></d:limit>" * bool(limit)
    return app.send(
        "SEARCH", "/remote.php/dav", document("d:searchrequest", f"<d:basicsearch>{query}</d:basicsearch>"), **headers
    )


def add_pictures(app):
    for age, name in enumerate(["/new.png", "/notes.txt", "/mid dle.png", "/old.png"]):
        expect(app("PUT", name, png(600, 400), x_oc_mtime=str(TAKEN - 100 * age)), 201)


def android_entries(app, response):
    """The texts of the properties by path. WebdavEntry fails on most properties that are present but empty."""
    entries = {}
    for href, found in resources_in(response).items():
        texts = {name: element.text or "" for name, element in found.items()}
        for name in texts.keys() & {"d:getcontentlength", "oc:fileid", "oc:size", "oc:comments-unread"}:
            assert 0 <= int(texts[name]) < 2**63, (href, name)
        for name in texts.keys() & {"d:getetag", "d:getlastmodified", "oc:favorite", "oc:owner-id", "nc:is-encrypted"}:
            assert texts[name], (href, name)
        assert href.endswith("/") == bool(len(found["d:resourcetype"]) or texts["d:resourcetype"]), href
        entries[href.removeprefix(app.root)] = texts
    return entries


def ios_entries(app, response):
    """The texts of the properties by path. NKDataFileXML matches prefixes literally, and reads one propstat only."""
    found = resources_in(response)
    names = {name for properties in found.values() for name in properties} | {"d:multistatus"}
    assert names <= set(re.findall(r"<([\w:-]+)", response.text))
    assert all(" 200 " in it.findtext("*/d:status", "", NAMESPACES) for it in ElementTree.fromstring(response.body))
    return {href.removeprefix(app.root): {name: it.text for name, it in found[href].items()} for href in found}


def ocs(app, method, target, body=None, **headers):
    return expect(app.send(method, target, body, ocs_apirequest="true", **headers), 200)


def android_json(app, target, method="GET", **query):
    answer = ocs(app, method, f"{target}?{urlencode({'format': 'json', **query})}").json()["ocs"]
    assert (answer["meta"]["status"], type(answer["meta"]["message"])) == ("ok", str)
    return answer["data"]


def android_xml(app, method, target, body=None, content_type=FORM):
    answer = ElementTree.fromstring(ocs(app, method, SHARING + target, body, content_type=content_type).body)
    assert (answer.tag, answer.findtext("meta/statuscode")) == ("ocs", "200")
    return answer.find("data")


def ios_json(app, method, target, **form):
    response = ocs(app, method, target, urlencode(form).encode(), accept="application/json", content_type=FORM)
    answer = json.loads(response.body)
    assert answer["ocs"]["meta"]["statuscode"] == (100 if "/v1.php/" in target else 200)
    return answer["ocs"]["data"]


def log_in(browser, token_in_query):
    guest = Dav(browser.url, "", "")
    status = expect(guest.send("GET", "/status.php", authorization=""), 200).json()
    assert (status["installed"], status["maintenance"]) == (True, False)
    assert re.fullmatch(r"\d+(\.\d+){2,3}", status["version"])
    flow = expect(guest.send("POST", "/index.php/login/v2", authorization=""), 200).json()
    endpoint, form = "/index.php/login/v2/poll", f"token={flow['poll']['token']}"
    assert flow["poll"]["endpoint"] == guest.url + endpoint
    poll = ("POST", f"{endpoint}?{form}") if token_in_query else ("POST", endpoint, form.encode())
    # Android stops polling at the first answer that has a body.
    assert expect(guest.send(*poll, authorization="", content_type=FORM), 404).body == b""
    expect(browser.post(f"/approvals/{flow['login'].rpartition('/device?code=')[2]}", {"approve": True}), 204)
    granted = expect(guest.send(*poll, authorization="", content_type=FORM), 200).json()
    return Dav(granted["server"], granted["loginName"], granted["appPassword"]).as_nextcloud()


def test_android_signs_in_and_out(ann):
    # GetStatusRemoteOperation, AuthenticatorActivity
    app = log_in(ann, token_in_query=False)
    # ConnectivityServiceImpl, DetectAuthenticationMethodOperation, ExistenceCheckRemoteOperation
    expect(app.send("GET", "/index.php/204", authorization=""), 204)
    challenge = expect(app.send("HEAD", "/remote.php/dav", authorization=""), 401)
    assert "basic" in challenge.headers["www-authenticate"].lower()
    expect(app("HEAD", "/"), 200)
    # GetUserInfoRemoteOperation, UserInfo, Quota
    user = android_json(app, "/ocs/v2.php/cloud/user")
    assert (user["id"], type(user["display-name"])) == (app.login, str)
    assert {type(user["quota"][name]) for name in ("free", "used", "total", "quota")} == {int}
    # GetCapabilitiesRemoteOperation: each section is optional, but must have certain keys if it is there.
    data = android_json(app, "/ocs/v2.php/cloud/capabilities")
    assert {"major", "minor", "micro", "string", "edition"} <= data["version"].keys()
    required = {"core": "pollinterval", "files": "bigfilechunking", "theming": "name slogan color"}
    required |= {"files_sharing": "resharing", "public": "enabled", "password": "enforced", "expire_date": "enabled"}
    required |= {"user": "send_mail", "federation": "outgoing incoming"}
    sharing = data["capabilities"]["files_sharing"]
    sections = data["capabilities"] | sharing | sharing["public"]
    for name in required.keys() & sections.keys():
        assert set(required[name].split()) <= sections[name].keys(), name
    assert (sharing["api_enabled"], sections["files"]["undelete"], "activity" in sections) == (True, True, False)
    # DeleteAppPasswordRemoteOperation
    android_json(app, "/ocs/v2.php/core/apppassword", "DELETE")
    expect(app("HEAD", "/"), 401)


def test_android_uploads_lists_and_moves(app):
    # CreateFolderRemoteOperation makes the parents after a 409.
    for path, status in [("/a/b c/", 409), ("/a/", 201), ("/a/b c/", 201), ("/a/", 405)]:
        expect(app("MKCOL", path), status)
    # CheckEnoughQuotaRemoteOperation, UploadFileRemoteOperation
    assert int(app.value("/a", "d:quota-available-bytes")) != 0
    before = app.value("/", "d:getetag")
    etag = expect(app("PUT", "/a/é+.txt", b"one", oc_total_length="3", x_oc_mtime=str(TAKEN)), 201).headers["etag"]
    expect(app("PUT", "/a/é+.txt", b"two", if_match='"stale"'), 412)
    # CheckEtagRemoteOperation, ReadFolderRemoteOperation
    assert app.value("/", "d:getetag") != before
    entries = android_entries(app, propfind(app, "/a/", LISTED))
    assert (next(iter(entries)), set(entries)) == ("/a/", {"/a/", "/a/b c/", "/a/é+.txt"})
    file = entries["/a/é+.txt"]
    assert (file["d:getetag"], file["d:getcontentlength"]) == (etag, "3")
    # DownloadFileRemoteOperation
    got = expect(app("GET", "/a/é+.txt"), 200)
    assert (got.body, got.headers["etag"], got.headers["last-modified"]) == (b"one", etag, file["d:getlastmodified"])
    # MoveFileRemoteOperation
    expect(app.move("/a/b c/", "/d/", overwrite="F"), 201)


def test_android_resumes_a_chunked_upload(ann, app):
    # ChunkedFileUploadRemoteOperation never tells the total length, and adds up the chunks that it finds.
    uploads, target = app.at(f"/remote.php/dav/uploads/{app.login}/{uuid.uuid4().hex}"), app.address("/film.bin")
    chunks, stored = {"/000001": b"a" * 10_240_000, "/000002": b"end"}, {}
    for name, chunk in chunks.items():
        assert uploads("MKCOL", "", destination=target).status in (201, 405)
        entries = android_entries(uploads, propfind(uploads, "", "d:getcontenttype d:resourcetype d:getcontentlength"))
        assert {path: int(it["d:getcontentlength"]) for path, it in entries.items() if path != "/"} == stored
        expect(uploads("PUT", name, chunk, destination=target), 201)
        stored[name] = len(chunk)
    expect(uploads("MOVE", "/.file", destination=target, overwrite="T", x_oc_mtime=str(TAKEN)), 201)
    assert ann.get("/film.bin").body == b"".join(chunks.values())
    assert app.value("/film.bin", "d:getlastmodified") == TAKEN_AS_TEXT


def test_android_shows_media_and_favourites(app):
    add_pictures(app)
    # SearchRemoteOperation, NcSearchMethod, GallerySearchTask
    assert "SEARCH" in re.split(r",\s*", app.send("OPTIONS", "/remote.php/dav").headers["allow"])

    def found(*query):
        return list(android_entries(app, search(app, BASICS, *query)))

    def gallery(end):
        dates = compare("lt", "d:getlastmodified", end) + compare("gt", "d:getlastmodified", 0)
        return found(f"<d:and>{dates}{MEDIA}</d:and>", "d:getlastmodified", 2)

    eventually(lambda: gallery(TAKEN + 1) == ["/new.png", "/mid dle.png"])
    eventually(lambda: gallery(TAKEN - 200) == ["/old.png"])
    file_id = app.value("/old.png", "oc:fileid")
    eventually(lambda: found(compare("eq", "oc:fileid", file_id)) == ["/old.png"])
    # OwnCloudClientExtensions, ThumbnailsCacheManager
    preview = f"core/preview?fileId={file_id}&x=256&y=256&a=1&mode=cover&forceIcon=0"
    for target in (preview, "apps/files/api/v1/thumbnail/256/256/mid%20dle.png"):
        assert min(size_of(expect(app.send("GET", f"/index.php/{target}"), 200).body)) > 0
    # ToggleFavoriteRemoteOperation
    expect(app.patch("/old.png", FAVOURITE.format(1)), 207)
    eventually(lambda: found(compare("eq", "oc:favorite", "yes")) == ["/old.png"])
    expect(app.patch("/old.png", f"<d:remove>{prop('oc:favorite')}</d:remove>"), 207)
    eventually(lambda: found(compare("eq", "oc:favorite", "yes")) == [])


def test_the_gallery_has_every_file_that_is_listed_as_a_picture_at_once(app):
    for name, seconds in {"a.png": TAKEN, "b.jxl": TAKEN, "c.ts": TAKEN, "d.mov": -5, "e.jpg": 5 * TAKEN}.items():
        expect(app("PUT", f"/{name}", b"x", x_oc_mtime=str(seconds)), 201)
    dates = compare("gt", "d:getlastmodified", 1) + compare("lt", "d:getlastmodified", 2 * TAKEN)
    found = android_entries(app, eventually(lambda: answered(search(app, BASICS, f"<d:and>{dates}{MEDIA}</d:and>"))))
    listed = [
        f"/{name}" for name in app.names("/") if re.match("image|video", app.value(f"/{name}", "d:getcontenttype"))
    ]
    assert sorted(found) == listed == ["/a.png", "/d.mov", "/e.jpg"]


def answered(response):
    """Unless the index says that it lags."""
    return response.status != 504 and response


@pytest.mark.parametrize(("count", "page_size"), [(7, 3), pytest.param(2300, 1000, marks=pytest.mark.release)])
def test_ios_pages_through_all_pictures(module_cluster, bob, work, count, page_size):
    # NCMediaNetwork goes on while the answer is marked as a page, and is full.
    person, names, found = Person.join(module_cluster, f"ios{count}"), [f"{n:04}.png" for n in range(count)], []
    for number, name in enumerate(names):
        write(work / "all" / name, "x" * (1 + number % 5))
        os.utime(work / "all" / name, (TAKEN, TAKEN - min(number, count // 3)))
    person.cli("put", work / "all", "/all")
    app = Dav.of(person.web).as_nextcloud()
    eventually(lambda: answered(search(app, BASICS, MEDIA, limit=1)))
    for offset in range(0, count, page_size):
        page = {"x_nc_paginate": "true", "x_nc_paginate_offset": str(offset), "x_nc_paginate_count": str(page_size)}
        answer = search(app, BASICS, MEDIA, "d:getlastmodified", 1_000_000, **page)
        assert answer.headers["x-nc-paginate"] == "true"
        found += android_entries(app, answer)
    assert found == [f"/all/{name}" for name in names]
    # It sends back the newest token, so a change between two pages skips nothing.
    found, page = [], {"x_nc_paginate": "true", "x_nc_paginate_count": str(page_size)}
    for offset in range(0, count, page_size):
        answer = search(app, BASICS, MEDIA, "d:getlastmodified", 1_000_000, x_nc_paginate_offset=str(offset), **page)
        found += android_entries(app, answer)
        page["x_nc_paginate_token"] = answer.headers.get("x-nc-paginate-token", "")
        expect(app("DELETE", found[-1]), 204)
        eventually(lambda: answered(search(app, BASICS, MEDIA, limit=1)))
    assert found == [f"/all/{name}" for name in names]


def test_android_restores_and_empties_the_trash(ann, app):
    # ReadTrashbinFolderRemoteOperation skips the first entry. TrashbinFile reads `oc:id` as a number.
    trash = app.at(f"/remote.php/dav/trashbin/{app.login}")
    ann.mkdir("/a")
    for path in ("/a/keep me.txt", "/a/drop.txt"):
        expect(app("PUT", path, b"text"), 201)
        expect(app("DELETE", path), 204)
    first, *items = android_entries(trash, propfind(trash, "/trash/", TRASHED)).items()
    assert (first[0], len(items)) == ("/trash/", 2)
    assert all(0 < int(it["oc:id"]) < 2**63 and TAKEN < int(it["nc:trashbin-deletion-time"]) < 2**32 for _, it in items)
    ((path, kept),) = (item for item in items if item[1]["nc:trashbin-filename"] == "keep me.txt")
    assert kept["nc:trashbin-original-location"] == "a/keep me.txt"
    # RestoreTrashbinFileRemoteOperation, EmptyTrashbinRemoteOperation
    assert trash.move(path, "/restore/keep me.txt", overwrite="T").status in (201, 204)
    assert ann.get("/a/keep me.txt").body == b"text"
    expect(trash("DELETE", "/trash"), 204)
    assert trash.names("/trash") == []


def test_android_shares_a_folder(ann, bob, app):
    ann.mkdir("/trip")
    # GetShareesRemoteOperation
    found = android_json(app, f"{SHARING}/sharees", itemType="file", search="bob", page=1, perPage=50, lookup="false")
    lists = [found["exact"]["emails"]]
    lists += [part[kind] for part in (found, found["exact"]) for kind in ("users", "groups", "remotes")]
    assert [it["value"]["shareWith"] for each in lists for it in each if it["label"]] == ["bob"]
    # CreateShareRemoteOperation, GetShareRemoteOperation. ShareXMLParser takes any share with a `url` for a link.
    for kind, who, permissions in [("3", "", 1), ("0", "bob", 31)]:
        form = urlencode({"path": "/trip/", "shareType": kind, "shareWith": who, "permissions": permissions})
        created = android_xml(app, "POST", "/shares", form.encode())
        tags = [field.tag for field in created]
        assert not {"url", "token"} & set(tags[: tags.index("id")])
        address = f"/shares/{created.findtext('id')}"
        (share,) = android_xml(app, "GET", f"{address}?include_tags=true").iterfind("element")
        assert (share.findtext("share_type"), share.find("url") is not None) == (kind, kind == "3")
        assert (share.findtext("path"), share.findtext("item_type")) == ("/trip", "folder")
        assert 0 < int(share.findtext("id")) < 2**31
        assert all(share.findtext(name, "0").isdigit() for name in ("item_source", "file_source", "stime"))
    # UpdateShareRemoteOperation sends JSON with numbers as strings.
    android_xml(app, "PUT", address, json.dumps({"permissions": "1", "note": ""}).encode(), "application/json")
    assert [it["role"] for it in bob.query("/shared")["namespaces"] if it["owner"] == app.login] == ["viewer"]
    # GetSharesForFileRemoteOperation, RemoveShareRemoteOperation
    assert len(android_xml(app, "GET", "/shares?path=%2F&reshares=true&subfiles=true")) == 2
    android_xml(app, "DELETE", address)
    left = android_xml(app, "GET", "/shares?path=%2Ftrip%2F&reshares=true&subfiles=false")
    assert [share.findtext("share_type") for share in left] == ["3"]


def test_ios_signs_in_and_out(ann):
    # NextcloudKit+Login
    app = log_in(ann, token_in_query=True)
    # NextcloudKit+API, NextcloudKit+Capabilities: one value of a wrong type makes all capabilities unreadable.
    assert ios_json(app, "GET", "/ocs/v2.php/cloud/user")["id"] == app.login
    data = ios_json(app, "GET", "/ocs/v1.php/cloud/capabilities")
    assert (type(data["version"]["major"]), type(data["version"]["string"])) == (int, str)
    assert data["capabilities"]["files_sharing"]["public"]["enabled"] is True
    ocs(app, "DELETE", "/ocs/v2.php/core/apppassword")
    expect(propfind(app, "", LISTED), 401)


def test_ios_uploads_copies_and_restores(ann, app):
    # NextcloudKit+WebDAV, NextcloudKit+Upload: the date is the answer's, and times have a fraction.
    made = expect(app("MKCOL", "/a", content_type=FORM), 201).headers
    times = {"x_oc_mtime": f"{TAKEN}.25", "x_oc_ctime": f"{TAKEN}.0"}
    put = expect(app("PUT", "/a/small", b"one", overwrite="true", **times), 201).headers
    uploads = app.at(f"/remote.php/dav/uploads/{app.login}/{str(uuid.uuid4()).upper()}")
    chunks = [bytes([number]) * 1000 for number in range(11)]
    whole = {"destination": app.address("/a/large"), "oc_total_length": "11000"}
    expect(uploads("PROPFIND", "", depth="0", **whole), 404)
    expect(uploads("MKCOL", "", **whole), 201)
    for number, chunk in enumerate(chunks, 1):  # NKCommon names them without leading zeros.
        expect(uploads("PUT", f"/{number}", chunk, **whole), 201)
    joined = expect(uploads("MOVE", "/.file", overwrite="T", **whole, **times), 201).headers
    entries = ios_entries(app, propfind(app, "/a", LISTED))
    for path, headers in [("/a/", made), ("/a/small", put), ("/a/large", joined)]:
        assert (headers["oc-fileid"], headers["date"][-3:]) == (entries[path]["oc:id"], "GMT")
        # NCUtility.ocIdToFileId
        assert int(re.match(r"(\d+)oc", headers["oc-fileid"])[1]) == int(entries[path]["oc:fileid"])
    assert (entries["/a/small"]["oc:size"], entries["/a/small"]["d:getetag"]) == ("3", put["etag"])
    assert entries["/a/large"]["d:getlastmodified"] == TAKEN_AS_TEXT
    expect(app.move("/a/large", "/copy", "COPY", overwrite="F"), 201)
    # NCTrash+Networking knows items by `oc:fileid`, and restores to the name in the href.
    trash = app.at(f"/remote.php/dav/trashbin/{app.login}")
    assert [app("DELETE", path).status for path in ("/copy", "/a/small")] == [204, 204]
    _, *items = ios_entries(trash, propfind(trash, "/trash/", f"{TRASHED} oc:fileid")).items()
    assert len({it["oc:fileid"] for _, it in items}) == 2
    paths = {it["nc:trashbin-filename"]: path for path, it in items}
    assert trash.move(paths["copy"], paths["copy"].replace("/trash/", "/restore/"), overwrite="T").status in (201, 204)
    expect(trash("DELETE", paths["small"]), 204)
    assert (ann.get("/copy").body, trash.names("/trash")) == (b"".join(chunks), [])


def test_ios_finds_media_favourites_and_names(app):
    add_pictures(app)
    # NCMediaNetwork
    dates = compare("lte", "d:getlastmodified", "2023-11-14T23:13:20+01:00")
    dates += compare("gte", "d:getlastmodified", "2023-11-14T22:10:00Z")
    query = f"<d:and>{MEDIA}<d:and>{dates}</d:and></d:and>", "d:getlastmodified d:displayname", 200
    eventually(lambda: list(ios_entries(app, search(app, LISTED, *query))) == ["/new.png", "/mid dle.png"])
    # NextcloudKit+WebDAV
    report = prop(LISTED) + "<oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules>"
    for value, favourites in [(1, ["/old.png"]), (0, [])]:
        expect(app.patch("/old.png", FAVOURITE.format(value)), 207)
        assert list(ios_entries(app, app("REPORT", "", document("oc:filter-files", report)))) == favourites
    # NextcloudKit+Search drops whatever lacks a field. NCNetworking+Search appends `path` to the drive's address.
    providers = ios_json(app, "GET", "/ocs/v2.php/search/providers")
    assert ("files", str, int) in [(it["id"], type(it["name"]), type(it["order"])) for it in providers]
    target = "/ocs/v2.php/search/providers/files/search?term=mid%20dle&limit=5&cursor=0"
    result = eventually(lambda: (answer := ios_json(app, "GET", target))["entries"] and answer)
    (entry,) = result["entries"]
    assert (type(result["name"]), type(result["isPaginated"]), type(entry["rounded"])) == (str, bool, bool)
    assert {type(entry[name]) for name in ("thumbnailUrl", "title", "subline", "resourceUrl", "icon")} == {str}
    assert (entry["attributes"]["path"], type(entry["attributes"]["fileId"])) == ("/mid dle.png", str)


def test_ios_shares_a_file_by_link(ann, app):
    # NextcloudKit+Share sends all settings with each update.
    expect(app("PUT", "/a b.txt", b"text"), 201)
    unchanged = {"permissions": 1, "publicUpload": "false", "hideDownload": "false"}
    share = ios_json(app, "POST", f"{SHARING}/shares", path="/a b.txt", shareType=3, **unchanged)
    address, guest, link = f"{SHARING}/shares/{int(share['id'])}", Browser(ann.url), link_prefix(share["url"])
    changed = ios_json(app, "PUT", address, password="open sesame", note="", label="", attributes="[]", **unchanged)
    assert (changed["id"], changed["url"]) == (share["id"], share["url"])
    expect(guest.request("GET", link), 401, "wrong_password")
    (listed,) = ios_json(app, "GET", f"{SHARING}/shares?path=/a%20b.txt&reshares=false&shared_with_me=false")
    assert (listed["share_type"], listed["path"], listed["uid_owner"]) == (3, "/a b.txt", app.login)
    ios_json(app, "DELETE", address)
    assert ios_json(app, "GET", f"{SHARING}/shares") == []
