"""No name, size or date stands for content, and exit code 0 means that all was done."""

import base64
import hashlib
import os
import shutil
import time

import pytest

from harness import eventually
from harness.dav import Dav
from harness.devices import Device
from harness.trees import write
from harness.twins import Person
from harness.web_api import expect

pytestmark = pytest.mark.slow


def release(path, number):
    """As a reproducible build makes it, and large enough for a transfer to remember it."""
    os.utime(write(path, f"version {number}\n" * 200_000), (315532800, 315532800))
    return path


def test_size_and_time_do_not_stand_for_content(cluster, work):
    cluster.up("--no-search")
    ann, first, second = cluster.user("ann"), release(work / "one/f", 1), release(work / "two/f", 2)
    ann("mkdir", "/rel")
    for source in (first, second, first.parent, second.parent):
        ann("put", source, "/rel/")
        ann("get", "/rel", "back")
        assert (work / "back/f").read_bytes() == (source / "f" if source.is_dir() else source).read_bytes()
    assert ann.json("put", "-n", second.parent, "/rel")["items"] == []
    release(second, 3)
    assert ann.json("put", second.parent, "/rel")["unchanged"] == 0, "the same inode was rewritten"
    assert ann.json("put", second.parent, "/rel")["unchanged"] == 1
    for number in (4, 5):
        cluster.admin("admin", "import", release(first, number).parent, "--user", "ann", "--into", "/in")
        assert ann("cat", "/in/f").text.startswith(f"version {number}")


def test_a_wrong_checksum_stores_nothing(cluster):
    cluster.up("--no-search")
    ann, right = Person.join(cluster, "ann"), os.urandom(300_000)
    dav, sha1 = Dav.of(ann.web), f"SHA1:{hashlib.sha1(right).hexdigest()}"
    md5, sha256 = (base64.b64encode(hashlib.new(name, right).digest()).decode() for name in ("md5", "sha256"))
    for stated in ({"oc_checksum": sha1}, {"content_md5": md5}, {"content_digest": f"sha-256=:{sha256}:"}):
        for wrong in (b"", b"short", right[::-1]):
            expect(dav("PUT", "/f", wrong, **stated), 400)
            expect(ann.web.put("/f", wrong, **stated), 400)
        expect(dav("PUT", "/f", right, **stated), 201)
        expect(dav("DELETE", "/f"), 204)
    expect(dav("PUT", "/f", right, oc_checksum="CRC7:1"), 400)
    uploads, target = dav.at("/remote.php/dav/uploads/ann/one"), dav.address("/joined")
    for content, status in ((right[::-1], 400), (right, 201)):
        expect(uploads("MKCOL", "", destination=target), 201)
        for name, part in (("/1", content[:200_000]), ("/2", content[200_000:])):
            expect(uploads("PUT", name, part, destination=target), 201)
        expect(uploads("MOVE", "/.file", destination=target, oc_checksum=sha1), status)
    assert dav("GET", "/joined").body == right


def test_no_name_makes_a_file_junk(cluster):
    cluster.up("--no-search")
    ann = cluster.user("ann")
    device, names = Device(ann, "laptop"), ("cad/gear.part", "cad/notes.txt~", "bracket.step")
    for name in (*names, "cad/.DS_Store"):
        write(device.folder / name, name)
    device.sync("--once", device.folder)
    assert [ann("cat", f"/{name}").text for name in names] == list(names)
    (device.folder / "bracket.step").rename(device.folder / "bracket.crdownload")
    ann("rm", "-r", "/cad")
    device.sync("--once", device.folder)
    assert ann("cat", "/bracket.crdownload").text == "bracket.step", "a rename is no deletion"
    assert list(device.folder.glob(".cloudsync/trash/unsent-*/cad/.DS_Store")), "what the cluster lacks is not purged"
    release(device.folder / "film.crdownload", 1)
    assert list(device.problems()) == ["film.crdownload"]


def test_a_rewind_or_an_import_that_leaves_something_fails(cluster, work):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    move_in = cluster.admin.with_options("admin", "import", write(work / "old/f", "good").parent, "--user", "ann")
    move_in("--into", "/team")
    team = f"id:{ann.json('share', '/team', 'bob', '--role', 'editor')['namespace']}"
    then = time.time_ns() // 1_000_000 + 1
    eventually(lambda: time.time_ns() // 1_000_000 > then)
    bob("--namespace", team, "put", "-", "/f", stdin="spoilt")
    write(work / "old/f", "better")
    rewind = ann.with_options("rewind", "/team", "--to", then)
    codes = [rewind.attempt().code, rewind.attempt("--yes").code, move_in.attempt("--into", "/team").code]
    assert (codes, ann("cat", "/team/f").text) == ([1, 1, 1], "spoilt")
    ann("put", "-", "/team/f", stdin="spoilt, and edited")
    left = rewind.attempt("--by", "bob", "--yes")
    assert (left.code, "/team/f" in left) == (1, True), "Bob's change lies under Ann's"
    rewind("--everyone", "--yes")
    assert ann("cat", "/team/f").text == "good"


def test_verify_reads_a_deleted_namespace(cluster):
    cluster.up("--no-search")
    cluster.admin("admin", "namespace", "create", "spare")
    cluster.admin("--namespace", "spare", "put", "-", "/f", stdin=os.urandom(100_000))
    cluster.admin("admin", "namespace", "delete", "spare", "--yes")
    assert cluster.admin.json("admin", "verify")["bytes"] == 100_000


def test_verify_reads_the_trash(cluster):
    cluster.up("--no-search")
    cluster.admin("put", "-", "/f", stdin=os.urandom(1_000_000))
    cluster.admin("rm", "/f")
    cluster.stop()
    for disk in sorted(cluster.data.glob("disk?"))[:3]:
        shutil.rmtree(disk)
    cluster.up("--no-search")
    verified = cluster.admin.attempt("-o", "json", "admin", "verify")
    assert (verified.code, [(it["path"], it["deleted"]) for it in verified.json()["unreadable"]]) == (3, [("f", True)])
