"""Two devices change the same files: merges, conflicts and every way to resolve them."""

import urllib.parse

import pytest

from harness import eventually
from harness.devices import agree, diverging, exchange, new_pair, synced_pair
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
    side = {"path": last["mine"]["path"], "version": last["mine"]["version"]}
    download = urllib.parse.urlencode(side | {"download": 1, "name": "web.bin"})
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


@pytest.mark.slow
def test_a_first_sync_keeps_both_of_two_differing_files(cluster):
    a, b = new_pair(cluster)
    write(a.folder / "thesis.txt", "old")
    write(b.folder / "thesis.txt", "new")
    a.once()
    first = b.sync("--once", b.folder, "/box")
    [copy] = b.folder.glob("thesis (conflict, b, *).txt")
    assert copy.name in first, "the command names the second file"
    a.once()
    for device in (a, b):
        assert [(device.folder / name).read_text() for name in ("thesis.txt", copy.name)] == ["old", "new"]


@pytest.mark.slow
def test_a_conflict_shows_on_every_device_until_it_is_resolved(pair):
    a, b = pair
    edit_on_both(a, b, "one", "two")
    b.quit()
    for options in ((), ("--strict",)):
        once = b.sync.attempt("--once", *options, b.folder)
        assert (once.code, "synced, 2 conflicts to resolve" in once) == (1, True), repr(once)
    b.launch()
    for device in pair:
        status = device.sync.refusal("status", "--wait")
        assert "synced, 2 conflicts to resolve" in status, "the status counts them, also after a restart"
        assert device.sync.attempt("status", "--strict").code == 1
    a.sync("resolve", "--theirs", "/box/one.bin")
    assert eventually(lambda: b.status()["open_conflicts"] == 1), "the count follows another device's decision"
    a.sync("resolve", "--mine", "/box/two.bin")
    assert all(device.sync("status", "--wait", "--strict") for device in pair), "nothing is left"


@pytest.mark.slow
def test_only_safe_formats_are_merged_and_merges_are_named(cluster):
    a, b = new_pair(cluster)
    base = b"".join(b"key%d = 1\n" % number for number in range(9))
    # What a puts first and b last.
    edits = {
        "notes.txt": (b"first\n", b"last\n"),
        "fine.toml": (b"host = 1\n", b"port = 443\n"),
        "c.toml": (b"port = 80\n", b"port = 443\n"),
        "mixed.txt": ("café\n".encode("latin-1"), "café\n".encode()),
        "rows.csv": (b"7,ann\n", b"7,ann\n"),
        "code.py": (b"def renamed(): pass\n", b"original()\n"),
    }
    for name in edits:
        write(a.folder / name, base)
    exchange(a, b)
    for name, (first, last) in edits.items():
        write(a.folder / name, first + base)
        write(b.folder / name, base + last)
    a.once()
    status = b.sync.refusal("--once", b.folder)
    merged = {"notes.txt", "fine.toml"}
    for name, (first, last) in edits.items():
        assert (b.folder / name).read_bytes() == first + base + (last if name in merged else b""), name
        assert (f"merged: {name}" in status) == (name in merged), "the status names the merged files"
    assert {conflict["path"] for conflict in b.conflicts()} == {f"/box/{name}" for name in edits.keys() - merged}
    a.once()
    write(a.folder / "notes.txt", base)
    exchange(a, b)
    marks = [version["merged_on"] for version in a.cloudsync.json("history", "/box/notes.txt")]
    assert marks[:2] == [None, "b"], "the history marks the merge, and not the edit after it"
    assert not any(marks[2:])
    assert "merged on" in a.cloudsync("history", "/box/notes.txt").text.lower()

    write(a.folder / "notes.txt", b"first\n" + base)
    write(b.folder / "notes.txt", base + b"last\n")
    a.once()
    b.once("--merge", "off")
    assert "/box/notes.txt" in [conflict["path"] for conflict in b.conflicts()], "--merge off lists the edit instead"
    assert b.cloudsync.json("sync", "list")[0]["never_merge"], "the choice is saved"
