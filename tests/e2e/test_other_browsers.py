"""The core of the web app in Firefox and WebKit, below a path of an nginx that has only its defaults.

That proxy takes 1 MB per request, passes no WebSocket, and replaces the host.
"""

import os
import zipfile

import pytest

from harness import eventually
from harness.pictures import png
from harness.proxies import start_nginx
from harness.web_api import PASSWORD, Browser, expect, sign_in
from harness.webdriver import FIREFOX, WEBKIT, Firefox, WebKit

pytestmark = [pytest.mark.release, pytest.mark.root]

URL = "http://localhost:8080/cloud"
SITE = "server { listen 127.0.0.1:8080; location /cloud/ { proxy_pass http://127.0.0.1:7490; } }"
PDF = b"""%PDF-1.4
1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj
2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj
3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]/Contents 4 0 R
/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj
4 0 obj <</Length 40>> stream
BT /F 20 Tf 20 99 Td (Lighthouse) Tj ET
endstream endobj
trailer <</Root 1 0 R>>
"""


@pytest.mark.parametrize(
    "engine",
    [
        pytest.param(Firefox, marks=pytest.mark.skipif(not FIREFOX, reason="Firefox is not installed")),
        pytest.param(WebKit, marks=pytest.mark.skipif(not WEBKIT, reason="WebKitWebDriver is not installed")),
    ],
)
def test_a_person_and_a_guest_use_the_app(private_network, cluster, sandbox, work, engine):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_WEB__ADDRESS=URL)
    cluster.up("--web", "127.0.0.1:7490")
    start_nginx(sandbox, SITE, 8080)
    ann = sign_in(Browser(URL), "ann", cluster.create_account("ann").password)
    ann.mkdir("/Trip")
    browser = engine(sandbox)

    browser.open(f"{URL}/")
    browser.type("//input[@autocomplete='username']", "ann")
    browser.type("//input[@type='password']", PASSWORD)
    browser.click("//button[@type='submit']")
    browser.click("//main//a[@href='/cloud/files/Trip']")
    browser.find_text("This folder is empty")
    assert eventually(lambda: browser.evaluate("navigator.serviceWorker.controller !== null")), "the worker runs"

    files = {f"note{number}": os.urandom(200_000) for number in range(8)}
    files |= {"film": os.urandom(9_000_000), "song": os.urandom(3_000_000), "a.pdf": PDF, "a.png": png(40, 30)}
    for name, content in files.items():
        (work / name).write_bytes(content)
    browser.type("//input[@aria-label='Files to upload']", "\n".join(str(work / name) for name in files))
    browser.find_text(f"{len(files)} files uploaded")
    assert all(ann.get(f"/Trip/{name}").body == content for name, content in files.items()), "uploads pass the proxy"

    files["added"] = b"from another device"
    expect(ann.put("/Trip/added", files["added"]), 200)
    assert browser.find("//*[@role='row'][contains(., 'added')]"), "a change appears without a WebSocket"
    assert "Not connected" not in browser.evaluate("document.body.innerText")

    browser.open(f"{URL}/look/files/Trip/a.pdf")
    assert browser.find_text("Lighthouse"), "a PDF is shown"
    browser.open(f"{URL}/look/files/Trip/a.png")
    assert eventually(lambda: 40 in browser.evaluate("[...document.images].map((image) => image.naturalWidth)"))

    link = ann.post("/links", {"path": "/Trip", "role": "viewer"}).json()["url"]
    browser.open(link)
    assert browser.find("//*[@role='row'][contains(., 'added')]"), "a guest sees the folder"
    if browser.downloads is None:
        return
    browser.click("//button[contains(., 'Download all')]")
    (saved,) = eventually(lambda: [path for path in browser.downloads.glob("*.zip") if zipfile.is_zipfile(path)])
    with zipfile.ZipFile(saved) as archive:
        found = {entry.filename.split("/")[-1]: archive.read(entry) for entry in archive.filelist if not entry.is_dir()}
    assert found == files, "everything is downloaded through a link"
