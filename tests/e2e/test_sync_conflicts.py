"""Two devices change the same files: merges, conflicts and every way to resolve them."""

import urllib.parse

import pytest

from harness.devices import agree, diverging, synced_pair
from harness.trees import write
from harness.web_api import Browser, expect, token_in


@pytest.fixture
def pair(cluster):
    return synced_pair(cluster)


def fill(device, names, text):
    """Writes binary files that are too large to be stored inline."""
    for name in names:
        write(device.folder / f"{name}.bin", f"{text} {name}\n".encode() + bytes(6000))


def edit_on_both(a, b, *names):
    fill(a, names, "base")
    assert agree(a, b), "binary files are synced"
    with diverging(a, b):
        fill(a, names, "a")
        fill(b, names, "b")
    assert agree(a, b), "both devices edit them"


def first_line(path):
    return path.read_text().partition("\n")[0]


def test_compatible_changes_are_merged(pair):
    a, b = pair
    lines = "".join(f"{number}\n" for number in range(1, 10))
    for name in ("notes.txt", "x", "y", "fine"):
        write(a.folder / name, lines)
    agree(a, b)
    with diverging(a, b):
        write(a.folder / "notes.txt", lines.replace("1", "first"))
        write(b.folder / "notes.txt", lines.replace("9", "last"))
    assert agree(a, b), "two devices edit different lines"
    assert (a.folder / "notes.txt").read_text() == lines.replace("1", "first").replace("9", "last"), (
        "the text is merged"
    )
    with diverging(a, b):
        for deleter, editor, name in ((a, b, "x"), (b, a, "y")):
            (deleter.folder / name).unlink()
            write(editor.folder / name, "edited")
    assert agree(a, b), "one deletes what the other edits"
    assert [(a.folder / name).read_text() for name in "xy"] == ["edited", "edited"], "the edits win"
    with diverging(a, b):
        (a.folder / "fine").rename(a.folder / "finer")
        write(b.folder / "fine", "edited")
    assert agree(a, b), "one renames what the other edits"
    assert (a.folder / "finer").read_text() == "edited", "both changes apply"
    assert a.conflicts() == [], "none of this is a conflict"


def test_conflicts_are_listed_and_resolved(cluster, pair, work):
    a, b = pair
    (a.folder / "docs").mkdir()
    edit_on_both(a, b, "mine", "theirs", "both", "tool", "web", "gone", "renamed")
    assert [conflict["device"] for conflict in a.conflicts()] == ["b"] * 7, "each is listed with the losing device"
    copies = [path for device in pair for path in device.folder.rglob("*conflict*") if ".cloudsync" not in path.parts]
    assert not copies, "there are no conflicted copies"
    (a.folder / "gone.bin").unlink()
    (a.folder / "renamed.bin").rename(a.folder / "docs/elsewhere.bin")
    assert agree(a, b), "one is deleted and one is moved"

    resolve = a.sync.with_options("resolve")
    assert b.sync("resolve", "--mine", b.folder / "mine.bin"), "keep mine"
    assert resolve("--theirs", "/box/theirs.bin"), "keep theirs"
    assert resolve("--both", a.folder / "both.bin"), "keep both"
    assert resolve("--mine", "/box/gone.bin"), "keep mine of a deleted file"
    assert resolve("--mine", "/box/docs/elsewhere.bin"), "keep mine of a moved file"
    failed = resolve.attempt("--tool", "false", "/box/tool.bin")
    assert "still in conflict" in failed, "a failing merge tool resolves nothing"
    assert "did not save" in resolve.attempt("--tool", "true", "/box/tool.bin"), "nor does one that saves nothing"
    # The option takes a shell command.
    assert resolve("--tool", 'join() { head -qn1 "$1" "$3" >"$2"; }; join', "/box/tool.bin"), "a merge tool resolves"

    web = Browser(cluster.web, authorization=f"Bearer {token_in(work / 'a.cred')}")
    [last] = web.query("/conflicts")["conflicts"]
    assert last["path"] == "/box/web.bin", "the web API lists the last one"
    download = urllib.parse.urlencode({"path": last["mine"]["path"], "download": 1, "name": "web.bin"})
    headers = expect(web.request("HEAD", f"/content?{download}"), 200).headers
    assert "web.bin" in headers["content-disposition"], "it serves the losing side under the file's name"
    choice = {"id": str(last["id"]), "keep": "mine"}
    stale = web.post("/conflicts", choice | {"version": 1})
    assert '"conflict"' in stale.text, "it refuses a choice about an older version"
    assert '"/box/web.bin"' in expect(web.post("/conflicts", choice | {"version": 2}), 200).text, "it resolves"

    assert b.conflicts() == [], "no conflict is left"
    assert agree(a, b), "the resolutions reach both devices"
    winners = {
        "mine.bin": "b mine",
        "theirs.bin": "a theirs",
        "both.bin": "a both",
        "gone.bin": "b gone",
        "docs/elsewhere.bin": "b renamed",
        "web.bin": "b web",
    }
    for name, line in winners.items():
        assert first_line(b.folder / name) == line, f"{name} starts with '{line}'"
    [copy] = b.folder.glob("both (conflict, b, *).bin")
    assert first_line(copy) == "b both", "the copy holds the losing side"
    assert (b.folder / "tool.bin").read_text() == "b tool\na tool\n", "the tool's result is the file"

    assert b.sync("add", b.folder, "--conflicts", "copies"), "a folder can ask for conflicted copies"
    with diverging(a, b):
        fill(a, ["mine"], "a2")
        fill(b, ["mine"], "b2")
    assert agree(a, b), "both devices edit a file again"
    [copy] = a.folder.glob("mine (conflict, b, *).bin")
    assert first_line(copy) == "b2 mine", "the losing side is a copy"
