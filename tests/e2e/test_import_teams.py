"""`admin import` of a file server into team folders, while people work on both sides (I-IMPORT)."""

import os
from pathlib import Path

import pytest

from harness.trees import write
from test_import import report

pytestmark = pytest.mark.slow


class Firm:
    """Mia manages the team folder Finance, and Bob edits it."""

    def __init__(self, cluster):
        cluster.up("--no-search")
        self.admin, self.nas = cluster.admin, cluster.work / "nas"
        self.mia, self.bob = cluster.user("mia"), cluster.user("bob")
        team = self.admin.json("admin", "team", "create", "Finance", "--manager", "mia", "--editor", "bob")
        self.folder = f"id:{team['namespace_str']}"

    def save(self, *names, text=None):
        for name in names:
            write(self.nas / os.fsdecode(name), name if text is None else text)

    def run(self, *options, code=0):
        return report(self.admin, self.nas, "--team", "Finance", *options, code=code)


@pytest.fixture
def firm(cluster):
    return Firm(cluster)


def readable(person, top="/Finance"):
    """The files that a person gets, as text."""
    target = person.sandbox.directory / os.urandom(4).hex()
    person.attempt("get", top, target)
    return {str(it.relative_to(target)): it.read_text("latin-1") for it in target.rglob("*") if it.is_file()}


def test_a_directory_arrives_in_a_team_folder_and_never_in_its_account(firm):
    firm.save("plan", "2026/budget")
    for into in ((), ("--into", "/Finance")):
        assert '--team "Finance"' in firm.admin.refusal("admin", "import", firm.nas, "--user", "team-finance", *into)
    assert "no team folder" in firm.admin.refusal("admin", "import", firm.nas, "--team", "Sales")
    assert firm.run("--dry-run") == firm.run() == {"folders": 1, "files": 2, "versions": 2, "bytes": 15}
    assert readable(firm.bob) == {"plan": "plan", "2026/budget": "2026/budget"}
    assert firm.admin.refusal("--namespace", firm.folder, "cat", "/plan"), "the right to import reads nothing"
    firm.mia("share", "/Finance/2026", "bob")
    firm.save("2026/budget", "2026/late", text="later")
    assert firm.run()["versions"] == 2
    assert firm.run("--verify") == {"unchanged": 3}
    assert readable(firm.bob) == {"plan": "plan", "2026/budget": "later", "2026/late": "later"}


def test_what_is_excluded_does_not_come_and_does_not_count_as_gone(firm):
    firm.save("a/plan", "a/@eaDir/thumb", "#recycle/old", "a/x.tmp", "early/deep/file")
    junk = ("--exclude", "@eaDir", "--exclude", "#recycle", "--exclude", "*.tmp")
    assert firm.run(*junk)["excluded"] == 3
    assert firm.run(*junk, "--exclude", "/early", "--yes") == {"unchanged": 1, "excluded": 4}
    assert sorted(readable(firm.bob)) == ["a/plan", "early/deep/file"]


def test_names_in_an_old_encoding_stay_apart_or_are_refused(firm):
    firm.save(b"M\xfcller/a", b"M\xf6ller/b", "Bär/c", "same/Jürgen/d", b"same/J\xfcrgen/e", text="text")
    assert firm.run(code=1)["failed"].count("is not UTF-8") == 3
    assert "is not UTF-8" in firm.run("--verify", code=3)["failed"]
    assert "no known encoding" in firm.admin.refusal("admin", "import", firm.nas, "--team=Finance", "--encoding=x")
    assert firm.run("--encoding", "latin1", code=1)["failed"].count("would be Jürgen here too") == 2
    assert sorted(readable(firm.bob)) == ["Bär/c", "Möller/b", "Müller/a", "same/Jürgen/d"]


def test_what_was_private_in_the_source_is_named_and_stays_closed(firm):
    firm.save("plan", "diary", "board/minutes", "sub/pay/list")
    for name, mode in (("", 0o755), ("diary", 0o600), ("board", 0o700), ("board/minutes", 0o600), ("sub/pay", 0o750)):
        (firm.nas / name).chmod(mode)
    for options in (["--dry-run"], []):
        done = firm.run(*options, code=1)
        assert [line.split(":")[0] for line in done["adapted"].splitlines()] == ["board", "sub/pay"]
        assert done["failed"].startswith("diary: it is private in the source")
    assert list(readable(firm.bob)) == list(readable(firm.mia)) == ["plan"]
    firm.mia("share", "/Finance/board", "mia")
    firm.save("board/late")
    firm.run("--open", "diary", "--open", "/sub/pay")
    assert sorted(readable(firm.bob)) == ["diary", "plan", "sub/pay/list"]
    assert sorted(readable(firm.mia, "/Finance/board")) == ["late", "minutes"]


def test_nothing_arrives_openly_beside_a_closed_folder_of_its_name(firm):
    firm.mia("mkdir", "/Finance/board")
    firm.mia("share", "/Finance/board", "mia", "--role", "manager", "--only")
    firm.save("plan", "board/minutes")
    assert "closed folder has its name" in firm.run(code=1)["failed"]
    assert list(readable(firm.bob)) == ["plan"]


@pytest.mark.parametrize("way", ["becomes a team folder", "is moved into one"])
@pytest.mark.parametrize("is_top", [True, False], ids=["the destination", "a subfolder"])
def test_passes_follow_a_folder_to_its_team(firm, way, is_top):
    mia, bob, jobs = firm.mia, firm.bob, firm.nas / "Jobs"
    arguments = (jobs, "--user", "mia", "--into", "/Jobs") if is_top else (firm.nas, "--user", "mia")
    for name in ("edited", "deep/edited", "deep/gone", "deleted here", "taken out", "both"):
        write(jobs / name, "first")
    report(firm.admin, *arguments)
    mia("rm", "/Jobs/deleted here")
    mia("mv", "/Jobs/taken out", "/taken out")
    if way == "becomes a team folder":
        folder, top = mia.json("share", "/Jobs", "bob", "--role", "editor")["namespace"], "/Jobs"
        firm.admin("admin", "team", "create", "Jobs", "--from", f"id:{folder}")
    else:
        top = "/Finance/Jobs"
        mia("mv", "/Jobs", top)
    for name in ("edited", "deep/edited", "new/file", "late"):
        write(jobs / name, "second")
    (jobs / "deep/gone").unlink()
    write(jobs / "board/minutes", "secret").parent.chmod(0o700)
    done = report(firm.admin, *arguments, "--yes")
    assert (done["versions"], done["removed"], done.get("kept")) == (5, 1, None)
    second = dict.fromkeys(("edited", "deep/edited", "new/file", "late"), "second")
    assert readable(bob, top) == second | {"both": "first"}
    differs = report(firm.admin, *arguments, "--verify", code=3)["differs"]
    assert sorted(Path(line.split(":")[0]).name for line in differs.splitlines()) == ["deleted here", "taken out"]
    bob("put", "-", f"{top}/both", stdin="ours")
    for name in ("both", "edited"):
        write(jobs / name, "the third")
    assert "both: it was changed both" in report(firm.admin, *arguments, code=1)["kept"]
    assert readable(bob, top) == second | {"both": "ours", "edited": "the third"}


def test_a_cut_over_needs_all_of_the_source_and_ends_the_passes(firm):
    firm.save("both", "ours", "gone", "theirs")
    firm.run()
    for name in ("both", "ours"):
        firm.bob("put", "-", f"/Finance/{name}", stdin="edited here")
    firm.save("both", "theirs", text="edited there")
    (firm.nas / "gone").unlink()
    assert "gone" in firm.run("--cut-over", code=4)["pending"]
    assert "both: it was changed both" in firm.run("--cut-over", "--yes", code=1)["kept"]
    firm.bob("put", firm.nas / "both", "/Finance/both")
    command = firm.admin.with_options("admin", "import", firm.nas, "--team", "Finance")
    assert "The move is complete" in command("--cut-over")
    firm.save("straggler")
    (firm.nas / "theirs").unlink()
    assert "was cut over" in command.refusal("--yes")
    assert readable(firm.bob) == {"both": "edited there", "ours": "edited here", "theirs": "edited there"}
    assert "straggler: this file is missing" in firm.run("--verify", code=3)["differs"]


def test_a_file_without_a_size_is_read_to_its_end(firm):
    source = Path(f"/proc/{os.getpid()}")
    others = [f"--exclude=/{it.name}" for it in source.iterdir() if it.name != "cmdline"]
    arguments, content = (source, "--team", "Finance", *others), (source / "cmdline").read_bytes()
    assert ((source / "cmdline").stat().st_size, report(firm.admin, *arguments)["bytes"]) == (0, len(content))
    assert firm.bob("cat", "/Finance/cmdline").stdout == content
    assert report(firm.admin, *arguments, "--verify")["unchanged"] == 1
