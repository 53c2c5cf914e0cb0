"""What search reads in real documents and scans, and previews of Office files, through the real sandbox."""

import socket
import sys
import zipfile

import pytest

from harness import ROOT, eventually
from harness.trees import write
from harness.web_api import Browser, expect, link_prefix, new_user

SAMPLES = ROOT / "server/extract/samples"
NAMESPACES = " ".join(
    f'xmlns:{prefix}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"'
    for prefix, name in [
        *((each, each) for each in ("office", "text", "table", "script")),
        ("draw", "drawing"),
        ("svg", "svg-compatible"),
    ]
)
BODIES = {
    "text": "<text:p>The lighthouse letter</text:p>",
    "spreadsheet": "<table:table><table:table-row><table:table-cell><office:annotation><text:p>walrus</text:p>"
    "</office:annotation><text:p>The lighthouse</text:p></table:table-cell></table:table-row></table:table>",
    "presentation": '<draw:page><draw:frame svg:width="20cm" svg:height="3cm"><draw:text-box>'
    "<text:p>The lighthouse talk</text:p></draw:text-box></draw:frame></draw:page>",
}


def flat_document(kind, body, scripts=""):
    return f"""<?xml version="1.0"?><office:document {NAMESPACES}
        xmlns:xlink="http://www.w3.org/1999/xlink" xmlns:ooo="http://openoffice.org/2004/office"
        office:version="1.2" office:mimetype="application/vnd.oasis.opendocument.{kind}">
        {scripts}<office:body><office:{kind}>{body}</office:{kind}></office:body></office:document>"""


def saved_as(sandbox, kind, extension):
    """A document as LibreOffice saves it."""
    source = write(sandbox.directory / f"{kind}.fod{kind[0]}", flat_document(kind, BODIES[kind]))
    profile = f"-env:UserInstallation=file://{sandbox.directory}/profile"
    sandbox.run("soffice", profile, "--headless", "--convert-to", extension, source)
    return source.with_suffix(f".{extension}")


def text_of_pdf(sandbox, pdf):
    return sandbox.run("pdftotext", "-", "-", stdin=pdf).text


def paths(hits):
    return sorted(hit["path"] for hit in hits)


def test_a_scan_is_found_and_what_is_unread_is_named(cluster):
    cluster.up()
    ann = new_user(cluster, "ann")
    expect(ann.put("/scan.png", (SAMPLES / "scan.png").read_bytes()), 200)
    expect(ann.put("/big.log", b"a line\n" * 700_000 + b"needle"), 200)
    assert eventually(lambda: paths(ann.query("/search", q="sample")["hits"]) == ["/scan.png"])
    assert eventually(lambda: ann.query("/search", q="needle")["incomplete_files"] == 1)
    assert ann.query("/search", q="big")["hits"][0]["text_gap"] == "too_long"
    assert ann.query("/search/coverage", path="/big.log") == {"text_gap": "too_long"}
    assert ann.query("/search/coverage", path="/scan.png") == {"text_gap": None}


def test_a_picture_in_a_document_is_found(cluster, work):
    cluster.up()
    ann = new_user(cluster, "ann")
    with zipfile.ZipFile(work / "a.docx", "w") as document:
        document.writestr("word/document.xml", "<t>lighthouse</t>")
        document.write(SAMPLES / "scan.png", "word/media/1.png")
    expect(ann.put("/a.docx", (work / "a.docx").read_bytes()), 200)
    # Mail is read in LibreOffice's sandbox, where that is installed.
    mail = b"Subject: lighthouse\r\nContent-Type: image/png\r\n\r\n" + (SAMPLES / "scan.png").read_bytes()
    expect(ann.put("/a.eml", mail), 200)
    assert eventually(lambda: paths(ann.query("/search", q="lighthouse sample")["hits"]) == ["/a.docx", "/a.eml"])
    assert ann.query("/search/coverage", path="/a.docx") == {"text_gap": None}


def test_the_command_explains_partial_matches_and_searches_the_trash(cluster, work):
    cluster.up()
    ann = cluster.user("ann")
    write(work / "tree/Old/deep/budget.csv", "harbour")
    write(work / "tree/budget.txt", "harbour lighthouse")
    ann("put", write(work / "tree/big.log", "a line\n" * 700_000).parent, "/")
    assert eventually(lambda: len(ann.json("find", "harbour")["hits"]) == 2)
    assert eventually(lambda: "(read in part: the file is too long)" in ann("find", "big"))
    assert "read in part" in ann("extract", "tree/big.log").output[-200:]
    partial = ann("find", "harbour lighthouse zebra")
    assert partial.text.startswith("~ /budget.txt")
    assert "nothing found with all the words" in partial
    assert "1 file could be read only in part" in partial
    for query in ("type:csv", "budget type:spreadsheets after:yesterday", "harbour -lighthouse", "budget in:/Old"):
        assert paths(ann.json("find", query)["hits"]) == ["/Old/deep/budget.csv"], query
    assert "needs a date" in ann.refusal("find", "after:soon")
    assert "at most 64 words" in ann.refusal("find", "a " * 500)

    ann("rm", "-r", "/Old")
    assert paths(ann.json("find", "--trash", "old budget")["trash"]) == ["/Old/deep/budget.csv"]
    assert paths(ann.json("find", "in:trash old")["trash"]) == ["/Old"]
    assert "by owner" in ann.refusal("find", "in:trash from:bob")
    assert cluster.user("bob").json("find", "in:trash budget")["trash"] == []


@pytest.mark.slow
def test_doctor_converts_a_sample_with_each_program(cluster):
    cluster.up()
    programs = "pdftotext, pdftoppm, heif-convert, ffmpeg, tiff2rgba, tesseract, soffice"
    assert f"converted a sample with {programs}" in cluster.admin.attempt("doctor")


@pytest.mark.slow
def test_libreoffice_runs_without_writable_code_as_under_the_systemd_unit(cluster):
    deny = "import ctypes, os, sys; ctypes.CDLL(None).prctl(65, 1, 0, 0, 0); os.execv(sys.argv[1], sys.argv[1:])"
    confined = cluster.cloudsync.under(sys.executable, "-c", deny)
    assert "application/pdf" in confined("extract", "--preview", SAMPLES / "letter.rtf")


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("kind", "extensions"), [("text", "doc docx"), ("spreadsheet", "xls xlsx"), ("presentation", "ppt pptx")]
)
def test_office_files_are_searched_and_shown(cluster, sandbox, kind, extensions):
    cluster.up()
    ann, names = new_user(cluster, "ann"), [f"/team/a.{extension}" for extension in extensions.split()]
    ann.mkdir("/team")
    for name in names:
        expect(ann.put(name, saved_as(sandbox, kind, name.split(".")[1]).read_bytes()), 200)
    query = "lighthouse walrus" if kind == "spreadsheet" else "lighthouse"
    assert eventually(lambda: paths(ann.query("/search", q=query)["hits"]) == names)
    for name in names:
        preview = expect(ann.request("GET", f"/preview?path={name}"), 200)
        assert "The lighthouse" in text_of_pdf(sandbox, preview.body)
        expect(ann.request("GET", f"/thumbnail?path={name}"), 200)

    def as_guest(path, role, inner, **terms):
        link = link_prefix(ann.post("/links", {"path": path, "role": role, **terms}).json()["url"])
        return Browser(cluster.web).request("GET", f"{link}/preview?path={inner}").status

    inner = names[1].removeprefix("/team")
    assert as_guest("/team", "viewer", inner) == as_guest(names[1], "viewer", inner) == 200
    assert as_guest("/team", "uploader", inner) in (403, 404)
    assert as_guest("/team", "viewer", inner, password="another horse") in (401, 403)
    once = link_prefix(ann.post("/links", {"path": "/team", "role": "viewer", "download_limit": 1}).json()["url"])
    statuses = [
        Browser(cluster.web).request("GET", f"{once}/preview?path={name.removeprefix('/team')}").status
        for name in names
    ]
    assert [status == 200 for status in statuses] == [True, False], "a preview counts as a download"


@pytest.mark.slow
def test_a_document_reaches_no_macro_file_or_server(cluster, sandbox, work):
    secret, server = write(work / "secret.txt", "topsecret"), socket.create_server(("127.0.0.1", 0))
    sandbox.cleanup.callback(server.close)
    server.setblocking(False)
    picture = f'<draw:image xlink:href="http://127.0.0.1:{server.getsockname()[1]}/a.png" xlink:type="simple"/>'
    body = f'<text:p>shown<draw:frame svg:width="2cm" svg:height="2cm">{picture}</draw:frame></text:p>'
    for number, file in enumerate([secret, "/etc/passwd"]):
        body += f'<text:section text:name="s{number}"><text:section-source xlink:href="file://{file}"/></text:section>'
    macro = f"""<office:scripts><office:script script:language="ooo:Basic"><ooo:libraries>
        <ooo:library-embedded ooo:name="Standard"><ooo:module ooo:name="M"><ooo:source-code>Sub Main
        ThisComponent.Text.End.String = "macro"
        MkDir "{work}/made"
        End Sub</ooo:source-code></ooo:module></ooo:library-embedded></ooo:libraries></office:script>
        <office:event-listeners><script:event-listener script:language="ooo:script" script:event-name="dom:load"
        xmlns:dom="http://www.w3.org/2001/xml-events"
        xlink:href="vnd.sun.star.script:Standard.M.Main?language=Basic&amp;location=document"/>
        </office:event-listeners></office:scripts>"""
    write(work / "a.odt", flat_document("text", body, macro))
    cluster.cloudsync("extract", "--preview", "--save", ".", "a.odt")
    assert text_of_pdf(sandbox, (work / "a.odt.pdf").read_bytes()).split() == ["shown"]
    assert not (work / "made").exists()
    with pytest.raises(BlockingIOError):
        server.accept()

    with zipfile.ZipFile(work / "broken.docx", "w") as broken:
        broken.writestr("word/document.xml", b"\0")
    assert "cannot open the file" in cluster.cloudsync.refusal("extract", "--preview", "broken.docx")
