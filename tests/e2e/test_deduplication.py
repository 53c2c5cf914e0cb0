"""Deduplication answers no questions, and still saves the disks and the sender's link."""

import os

import pytest

from harness.trees import write
from harness.waiting import eventually

SIZE = 3_000_000
LITTLE = 20_000


def sent(user, source, target):
    return user.json("put", "--checksum", source, target)["bytes_sent"]


def stored(cluster):
    return cluster.admin.json("du", "-q", "/")["cluster"]["unique_bytes"]


def let_marks_expire(cluster):
    for _ in range(3):
        cluster.admin("admin", "gc", "start", "--now", "--wait")


def wait_until_indexed(user, name):
    assert eventually(lambda: name in user("find", name).text)


def test_an_upload_does_not_tell_what_others_have(cluster, work):
    cluster.up()
    ann, bob = cluster.user("ann"), cluster.user("bob")
    letter = os.urandom(7000)
    for salary in (61, 62, 63):
        write(work / f"l{salary}", letter + f"Salary: {salary}000".encode())
    size = (work / "l62").stat().st_size
    ann("put", "l62", "/letter")
    assert all(sent(bob, f"l{salary}", f"/l{salary}") > size for salary in (61, 62, 63))
    assert stored(cluster) == 3 * size, "her letter is stored once"
    usage = bob.json("du", "/")
    assert usage["unique_bytes"] == 3 * size
    assert "cluster" not in usage, "nor do the totals tell"
    assert sent(bob, "l62", "/again") < size / 2, "he knows what he has sent"
    assert bob("cat", "/again").stdout == ann("cat", "/letter").stdout


@pytest.mark.slow
def test_neither_waiting_nor_a_narrow_token_tells(cluster, work):
    cluster.up()
    ann, bob = cluster.user("ann"), cluster.user("bob")
    write(work / "guess", os.urandom(SIZE))
    ann("put", "guess", "/secret")
    wait_until_indexed(ann, "secret")
    ann("mkdir", "/drop")
    drop = f"id:{ann.json('share', '/drop', 'bob')['namespace']}"
    ann("token", "create", "drop", "--only", drop, "--out", work / "drop.cred")
    holder = cluster.acting_as("drop").with_options("--namespace", drop)
    assert sent(holder, "guess", "/guess") > SIZE, "its holder cannot read her home"
    holder("rm", "/guess")

    assert sent(bob, "guess", "/guess") > SIZE
    bob("rm", "/guess")
    let_marks_expire(cluster)
    assert sent(bob, "guess", "/later") > SIZE, "the chunks' survival would tell that somebody has them"
    assert stored(cluster) == SIZE
    assert {disk["used_bytes"] for disk in bob.json("admin", "disk", "list")} == {None}, "nor do the disks"


@pytest.mark.slow
def test_what_one_can_read_is_not_sent(cluster, work):
    cluster.up()
    ann, bob = cluster.user("ann"), cluster.user("bob")
    content = os.urandom(SIZE)
    write(work / "film", content)
    ann("mkdir", "/team")
    ann("put", "film", "/team/film")
    ann("share", "/team", "bob", "--role", "editor")
    bob("shared", "add", f"id:{bob.json('shared')[0]['namespace_str']}", "/team")
    wait_until_indexed(bob, "film")
    let_marks_expire(cluster)

    assert sent(ann, "film", "/copy") < LITTLE, "a copy of her own old file"
    write(work / "edited", content[:-1] + b"!")
    assert sent(bob, "edited", "/team/film") < SIZE / 2, "an edit of a colleague's file sends the changed chunk"
    assert sent(bob, "edited", "/mine") < LITTLE, "a copy of a colleague's file"
    assert bob("cat", "/mine").stdout == content[:-1] + b"!"
    assert ann("cat", "/copy").stdout == content
