"""Unsent work reaches nobody who could not read the place that it was saved in (I-SYNC)."""

import signal
import uuid

import pytest

from harness.dav import Dav, NextcloudClient, share
from harness.devices import Device
from harness.mounts import Mount
from harness.twins import Person, link
from harness.waiting import eventually
from harness.web_api import expect


@pytest.fixture(scope="module")
def ann(module_cluster):
    module_cluster.up("--no-search")
    return Person.join(module_cluster, "ann")


@pytest.fixture(scope="module")
def bob(module_cluster, ann):
    module_cluster.create_account("cyd")
    return Person.join(module_cluster, "bob")


@pytest.fixture
def top(ann, bob):
    """Ann's folder, in which team/pay is closed to all but Cyd."""
    top = f"/{uuid.uuid4().hex}"
    ann.web.mkdir(f"{top}/team/pay")
    expect(ann.web.put(f"{top}/team/pay/old", b"one"), 200)
    ann.cli("share", f"{top}/team/pay", "cyd", "--only")
    return top


@pytest.fixture
def laptop(ann, top):
    return Device(ann.cli, top[1:])


@pytest.mark.parametrize(
    ("reader", "synced", "work"), [("member", "", "new"), ("member", "/team", "old"), ("link", "/team", "rename")]
)
def test_a_closed_folder_that_has_gone_does_not_return_open(ann, top, laptop, reader, synced, work):
    if reader == "link":
        link(ann, f"{top}/team")
    else:
        ann.cli("share", f"{top}/team", "bob")
    laptop.sync("--once", laptop.folder, top + synced)
    (pay,) = laptop.folder.glob("**/pay")
    if work == "rename":
        pay.rename(pay.with_name("wages"))
    else:
        (pay / work).write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    assert "other people could read it" in str(laptop.problems())
    assert ann.web.names(f"{top}/team") == []
    ann.cli("restore", f"{top}/team/pay")
    laptop.sync("--once", laptop.folder)
    path, content = ("wages/old", "one") if work == "rename" else (f"pay/{work}", "secret")
    assert ann.web.get(f"{top}/team/{path}").text == content


def test_a_new_first_sync_does_not_send_what_was_withheld(ann, top, laptop):
    ann.cli("share", f"{top}/team", "bob")
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    assert laptop.problems()
    assert "team/pay.moved-away" in laptop.sync("remove", laptop.folder).output
    laptop.sync("--once", laptop.folder, top)
    assert (ann.web.names(f"{top}/team"), (laptop.folder / "team/pay.moved-away/new").read_text()) == ([], "secret")


def test_it_returns_where_nobody_else_reads(ann, top, laptop):
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    laptop.sync("--once", laptop.folder)
    assert ann.web.names(f"{top}/team/pay") == ["new"]


@pytest.mark.parametrize("is_first", [False, True])
def test_only_a_first_sync_joins_a_folder_with_a_shared_one(ann, bob, top, laptop, is_first):
    if not is_first:
        laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "photos").mkdir(parents=True)
    (laptop.folder / "photos/mine").write_text("private")
    bob.web.mkdir(top)
    share(bob.web, top, ann.web, "editor", f"{top}/photos")
    laptop.sync("--once", laptop.folder, top)
    assert bob.web.names(top) == ["mine"] * is_first
    assert ann.web.names(f"{top}/photos" if is_first else f"{top}/photos (2)") == ["mine"]


@pytest.mark.parametrize("then", ["move out", "delete", "forget"])
def test_no_move_to_another_owner_opens_a_closed_folder(ann, bob, top, laptop, then):
    bob.web.mkdir(top)
    share(bob.web, top, ann.web, "editor", f"{top}/bobs")
    mount = Mount(ann.cli, f"mover-{then[0]}").start(top)
    with pytest.raises(PermissionError):
        (mount.path / "team").rename(mount.path / "bobs/team")
    with (mount.path / "team/pay/old").open(), pytest.raises(PermissionError):
        (mount.path / "team").rename(mount.path / "bobs/team")
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "team").rename(laptop.folder / "bobs/team")
    assert "move it out first" in str(laptop.problems())
    assert bob.web.names(top) == []
    if then == "delete":
        ann.cli("rm", "-r", f"{top}/team/pay")
    elif then == "forget":
        laptop.sync("remove", laptop.folder)
    else:
        (laptop.folder / "bobs/team/pay").rename(laptop.folder / "pay")
    laptop.sync("--once", laptop.folder, top)
    assert bob.web.names(f"{top}/team") == []
    assert (ann.web.get(f"{top}/pay/old").text == "one") == (then == "move out")


def test_a_mount_withholds_the_same(ann, top):
    ann.cli("share", f"{top}/team", "bob")
    mount = Mount(ann.cli, "writer").start(top)
    with (mount.path / "team/pay/new").open("w") as file:
        ann.cli("rm", "-r", f"{top}/team/pay")
        file.write("secret")
    eventually(lambda: "other people could read it" in str(mount.status()))
    mount.stop(signal.SIGKILL)
    ann.cli.sandbox.run("fusermount3", "-uz", mount.path)
    mount.start(top)
    eventually(lambda: "other people could read it" in mount.process.output)
    assert ann.web.names(f"{top}/team") == []
    ann.cli("restore", f"{top}/team/pay")
    eventually(lambda: ann.web.get(f"{top}/team/pay/new").text == "secret")


@pytest.mark.slow
def test_a_mount_joins_no_unsent_folder_with_a_shared_one(cluster):
    cluster.up("--no-search")
    ann, bob = cluster.user("ann"), cluster.user("bob")
    bob("mkdir", "/photos")
    folder = bob.json("share", "/photos", "ann", "--role", "editor")["namespace"]
    mount = Mount(ann, "offline").start()
    assert list(mount.path.iterdir()) == []
    cluster.stop()
    for name in ("photos", "own"):
        (mount.path / name).mkdir()
        (mount.path / name / "mine").write_text("private")
    mount.stop()
    cluster.up("--no-search")
    ann("shared", "add", f"id:{folder}", "/photos")
    ann("mkdir", "/own")
    ann("share", "/own", "bob")
    mount.start()
    eventually(lambda: all(ann.attempt("cat", f"/{name} (2)/mine").text == "private" for name in ("photos", "own")))
    assert "mine" not in bob("ls", "/photos")


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["delete", "move", "rename"])
def test_nextclouds_client_does_not_reopen_it_either(ann, top, loss):
    ann.cli("share", f"{top}/team", "bob")
    client = NextcloudClient(ann.cli.sandbox, Dav.of(ann.web), f"nextcloud-{loss}", f"{top}/team")
    assert client.sync()
    (client.folder / "pay/new").write_text("secret")
    pay = f"{top}/team/pay"
    if loss == "rename":
        ann.cli("mv", pay, pay := f"{top}/team/wages")
    ann.cli(*(("mv", pay, top) if loss == "move" else ("rm", "-r", pay)))
    client.sync()
    assert (ann.web.names(f"{top}/team"), (client.folder / "pay/new").read_text()) == (["programs"], "secret")
    expect(Dav.of(ann.web)("MKCOL", f"{top}/team/pay"), 201)


@pytest.mark.slow
def test_nor_once_the_folder_above_it_has_a_link(ann, top):
    ann.cli("share", top, "bob")
    client = NextcloudClient(ann.cli.sandbox, Dav.of(ann.web), "nextcloud-link", top)
    assert client.sync()
    (client.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    ann.cli("link", "create", f"{top}/team")
    client.sync()
    assert (ann.web.names(f"{top}/team"), (client.folder / "team/pay/new").read_text()) == ([], "secret")
