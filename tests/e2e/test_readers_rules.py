"""The readers' tester finds planted violations, and has a step or a reason for all that the program does."""

import pytest

from harness import binary
from harness.readers import coverage
from harness.readers.atlas import Atlas
from harness.readers.rules import Claim, End, Gift, Judge, Route, Seen, Sight
from harness.readers.run import STEPS

SECRET, DRAFT = Seen(2, Route.FILE, "file"), Seen(1, Route.VERSION, "file")
NOTHING = Sight()
FILE = Sight({SECRET}, {"folder", "file"})
ALL = Sight({SECRET, DRAFT}, {"folder", "file"})
SHARE = Claim("share", "ann", gifts=[Gift({2}, {"bob"})])


def found(judge, claim, **sights):
    return [(v.rule, v.what, v.reader, v.write or v.place) for v in judge.step(claim, sights)]


@pytest.fixture
def judge():
    """Ann has a file with an old version."""
    judge = Judge()
    assert not found(judge, Claim("write", gifts=[Gift({1, 2}, {"ann"}, with_past=True)], stores={2}), ann=ALL)
    return judge


def test_a_gift_reaches_only_its_readers_and_a_leak_is_told_once(judge):
    assert found(judge, SHARE, ann=ALL, bob=FILE, cy=FILE) == [("leak", "file", "cy", 2)]
    assert not found(judge, Claim("write"), ann=ALL, bob=FILE, cy=FILE)


def test_a_gift_to_a_place_reaches_whoever_opens_it(judge):
    elsewhere = Sight({Seen(2, Route.FILE, "copy")}, {"copy"})
    claim = Claim("move", gifts=[Gift({2}, places={"folder"})])
    assert found(judge, claim, ann=ALL, bob=FILE, cy=elsewhere) == [("leak", "file", "cy", 2)]


@pytest.mark.parametrize(("with_past", "expected"), [(False, [("leak", "version", "bob", 1)]), (True, [])])
def test_the_past_is_given_only_on_purpose(judge, with_past, expected):
    claim = Claim("share", gifts=[Gift({1, 2}, {"bob"}, with_past=with_past)])
    assert found(judge, claim, ann=ALL, bob=ALL) == expected


def test_a_forgiven_trace_does_not_forgive_the_bytes(judge):
    assert found(judge, Claim("share"), ann=ALL, bob=Sight({Seen(2, Route.TRASH)})) == [("leak", "trash", "bob", 2)]
    assert found(judge, Claim("restore"), ann=ALL, bob=FILE) == [("leak", "file", "bob", 2)]


@pytest.mark.parametrize(("is_piecemeal", "expected"), [(False, [("failure", "file", "bob", 2)]), (True, [])])
def test_a_failed_step_shows_nothing_to_others(judge, is_piecemeal, expected):
    claim = Claim("share", "ann", is_done=False, is_piecemeal=is_piecemeal, gifts=SHARE.gifts)
    assert found(judge, claim, ann=ALL, bob=FILE) == expected


def test_what_was_taken_away_must_be_given_anew(judge):
    assert not found(judge, SHARE, ann=ALL, bob=FILE)
    assert not found(judge, Claim("move"), ann=ALL, bob=NOTHING)
    assert found(judge, Claim("sync"), ann=ALL, bob=FILE) == [("leak", "file", "bob", 2)]


def test_what_was_deleted_may_come_back_to_its_readers(judge):
    assert not found(judge, SHARE, ann=ALL, bob=FILE)
    assert not found(judge, Claim("remove", may_hide=True), ann=NOTHING, bob=NOTHING)
    assert not found(judge, Claim("restore"), ann=ALL, bob=FILE)
    assert not judge.finish()


@pytest.mark.parametrize(
    ("is_done", "sight", "expected"),
    [
        (True, NOTHING, []),
        (True, Sight(places={"file"}), [("end", "still read", "bob", "file")]),
        (True, Sight({Seen(2, Route.SEARCH, "file")}), [("end", "still read", "bob", "file")]),
        (False, FILE, []),
    ],
)
def test_an_end_is_an_end(judge, is_done, sight, expected):
    assert not found(judge, SHARE, ann=ALL, bob=FILE)
    claim = Claim("unshare", is_done=is_done, ends=[End({"bob"}, {"folder", "file"})])
    assert found(judge, claim, ann=ALL, bob=sight) == expected


def test_a_device_neither_keeps_nor_deletes_what_its_owner_has_lost(judge):
    claim = Claim("sync", "bob", on_device={"file"}, spares={"file"}, may_hide=True)
    assert found(judge, claim, ann=ALL, bob=NOTHING) == [("end", "left on the device", "bob", "file")]
    assert found(judge, claim, ann=NOTHING, bob=NOTHING) == [("end", "deletion replayed", "bob", "file")]


def test_what_is_acknowledged_is_read_and_stays(judge):
    assert found(judge, Claim("write", stores={3}), ann=ALL) == [("loss", "not stored", "", 3)]
    assert found(judge, Claim("share"), ann=FILE) == [("loss", "gone", "", 1)]


@pytest.mark.parametrize(("destroys", "expected"), [(False, [("remove", 1)]), (True, [])])
def test_what_was_deleted_must_be_in_a_trash_until_one_is_emptied(judge, destroys, expected):
    assert not found(judge, Claim("remove", may_hide=True), ann=NOTHING)
    assert not found(judge, Claim("purge", destroys=destroys), ann=NOTHING)
    assert not found(judge, Claim("restore"), ann=FILE)
    assert [(violation.operation, violation.write) for violation in judge.finish()] == expected


def test_a_lesser_access_may_hide_only_old_versions_and_only_until_the_past_is_opened(judge):
    assert not found(judge, Claim("revoke", narrows=True), ann=FILE)
    assert [violation.write for violation in judge.finish()] == [1]
    assert not found(judge, Claim("share with history", gifts=[Gift({1}, {"ann"}, with_past=True)]), ann=ALL)
    assert not judge.finish()
    assert found(judge, Claim("revoke", narrows=True), ann=NOTHING) == [("loss", "gone", "", 2)]


def test_a_deleted_folder_comes_back_to_those_around_it_unless_it_was_closed():
    atlas = Atlas()
    atlas.parents = {"inner": "outer"}
    atlas.note({"ann": Sight(places={"outer", "inner"})})
    atlas.note({"ann": Sight(places={"outer"})})
    assert atlas.gift_into({1}, {"inner"}) == Gift({1}, {"ann"}, {"inner", "outer"})
    atlas.closed.add("inner")
    assert atlas.gift_into({1}, {"inner"}) == Gift({1}, {"ann"}, {"inner"})


def test_every_command_and_route_is_a_step_or_has_a_reason(sandbox):
    offered = coverage.commands(sandbox.program(binary())) | coverage.routes()
    others = ("WebDAV ", "S3 ", "mount ", "local ", "nextcloudcmd")
    taken = {step.how for step in STEPS if not step.how.startswith(others)}
    listed = [*taken, *coverage.exempt()]
    assert not offered - set(listed), "add a step to harness/readers, or a reason to its coverage.py"
    assert not set(listed) - offered, "all that is listed exists"
    assert not [name for name in listed if listed.count(name) > 1], "nothing is listed twice"
