"""The real binary as its own sandboxed worker, with each external program.

server/extract/tests/sandbox.rs tests the confinement.
"""

import zlib

import pytest

from harness import binary

pytestmark = pytest.mark.slow

PDF = """%PDF-1.4
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Count 1/Kids[3 0 R]>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/Contents 4 0 R/MediaBox[0 0 200 100]
/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>endobj
4 0 obj<</Length 33>>stream
BT /F 8 Tf 5 5 Td (Invoice) Tj ET
endstream endobj
trailer<</Root 1 0 R>>
"""


@pytest.fixture
def extract(sandbox):
    return sandbox.program(binary(), "extract")


@pytest.fixture
def media(sandbox):
    """Creates film.mp4 and photo.jpg."""
    source = ("-f", "lavfi", "-i", "testsrc=640x360:d=1")
    sandbox.run("ffmpeg", "-v", "error", *source, "film.mp4", "-frames:v", 1, "photo.jpg")


def test_documents_have_text(extract, work):
    (work / "page.html").write_text("<meta charset=latin1><p>Grüße", encoding="latin1")
    (work / "page.pdf").write_text(PDF)
    assert "Grüße" in extract("page.html"), "HTML has text"
    assert "Invoice" in extract("page.pdf"), "a PDF has text"
    assert "512 x 256" in extract("--thumbnail", 256, "page.pdf"), "and a thumbnail"


def test_pictures_and_films_have_thumbnails(extract, sandbox, media):
    sandbox.run("heif-enc", "-o", "photo.heic", "photo.jpg")
    measure = sandbox.program("ffprobe", "-v", "error", "-show_entries", "stream=width,height", "-of", "csv=p=0")
    for file in ("photo.jpg", "photo.heic", "film.mp4"):
        assert "640 x 360" in extract("--thumbnail", 256, "--save", ".", file), f"{file} has a thumbnail"
        assert "256,144" in measure(f"{file}.jpeg"), "of the size asked for"
    assert extract.attempt("film.mp4").code == 1, "a failure sets the exit code"


def test_a_decompression_bomb_harms_no_other_file(extract, work, media):
    packer = zlib.compressobj(1, wbits=31)
    first, other = (packer.compress(b" " * 10**6) + packer.flush(zlib.Z_FULL_FLUSH) for _ in range(2))
    # 1,100 MB of spaces, in a file that claims one byte.
    (work / "bomb.svgz").write_bytes(first + other * 1099 + b"\1\0\0\0")
    both = extract.attempt("--thumbnail", 256, "bomb.svgz", "photo.jpg")
    assert "bomb.svgz: damaged" in both, "a decompression bomb stops at the memory limit"
    assert "640 x 360" in both, "and the next file is not affected"
