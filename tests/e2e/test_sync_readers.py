"""Unsent work reaches nobody who could not read the place that it was saved in (I-SYNC)."""

import shutil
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


def set_aside(folder):
    files = (path for path in (folder / "Unsent").rglob("[!.]*") if path.is_file())
    return {str(path.relative_to(folder / "Unsent")): path.read_text() for path in files}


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
    assert laptop.sync.attempt("--once", laptop.folder).code == (0 if work == "rename" else 1)
    assert ann.web.names(f"{top}/team") == []
    assert set_aside(laptop.folder) == ({} if work == "rename" else {f"pay/{work}": "secret"})
    ann.cli("restore", f"{top}/team/pay")
    assert laptop.try_sync("--once", laptop.folder) == 0
    assert (ann.web.names(f"{top}/team/pay"), (pay / "old").read_text()) == (["old"], "one")


def test_a_new_first_sync_does_not_send_what_was_withheld(ann, top, laptop):
    ann.cli("share", f"{top}/team", "bob")
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    assert "Unsent/pay" in laptop.sync.refusal("--once", laptop.folder)
    laptop.sync("remove", laptop.folder)
    assert "Unsent/pay" in laptop.sync.refusal("--once", laptop.folder, top)
    assert (ann.web.names(top), ann.web.names(f"{top}/team")) == (["team"], [])
    assert set_aside(laptop.folder) == {"pay/new": "secret"}


def test_it_is_not_made_again_where_nobody_else_reads_either(ann, top, laptop):
    laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    for _ in range(2):
        assert list(laptop.problems()) == ["Unsent/pay"], "every run reports it"
    assert (ann.web.names(f"{top}/team"), set_aside(laptop.folder)) == ([], {"pay/new": "secret"})
    (laptop.folder / "Unsent/pay/new").unlink()
    assert ": synced" in laptop.sync("--once", laptop.folder)


@pytest.mark.parametrize("sync", ["later", "first", "join"])
def test_a_folder_joins_a_shared_one_only_on_request(ann, bob, top, laptop, sync):
    joins = sync == "join"
    if sync == "later":
        laptop.sync("--once", laptop.folder, top)
    (laptop.folder / "photos").mkdir(parents=True)
    (laptop.folder / "photos/mine").write_text("private")
    bob.web.mkdir(top)
    share(bob.web, top, ann.web, "editor", f"{top}/photos")
    laptop.sync("--once", laptop.folder, top, *["--join"] * joins)
    assert bob.web.names(top) == ["mine"] * joins
    assert ann.web.names(f"{top}/photos" if joins else f"{top}/photos (2)") == ["mine"]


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
    assert laptop.try_sync("--once", laptop.folder, top) == 0
    # A first sync joins nothing to a shared folder.
    assert bob.web.names(top if then == "forget" else f"{top}/team") == []
    assert (ann.web.get(f"{top}/pay/old").text == "one") == (then == "move out")


def test_a_mount_withholds_the_same(ann, top):
    ann.cli("share", f"{top}/team", "bob")
    mount = Mount(ann.cli, "writer").start(top)
    with (mount.path / "team/pay/new").open("wb", buffering=0) as file:
        file.write(b"secret")
        ann.cli("rm", "-r", f"{top}/team/pay")
        eventually(lambda: not (mount.path / "team/pay/old").exists())
    eventually(lambda: mount.status()["set_aside"] and not mount.status()["pending"])
    mount.stop(signal.SIGKILL)
    ann.cli.sandbox.run("fusermount3", "-uz", mount.path)
    mount.start(top)
    assert (ann.web.names(f"{top}/team"), set_aside(mount.state)) == ([], {"pay/new": "secret"})
    ann.cli("restore", f"{top}/team/pay")
    eventually(lambda: (mount.path / "team/pay/old").exists())
    assert ann.web.names(f"{top}/team/pay") == ["old"]


@pytest.fixture
def member(ann, bob, top):
    """Bob's device, with the folder `team` and its file `docs/plan`."""
    ann.web.mkdir(f"{top}/team/docs")
    expect(ann.web.put(f"{top}/team/docs/plan", b"plan"), 200)
    bob.web.mkdir(top)
    share(ann.web, f"{top}/team", bob.web, "editor", f"{top}/team")
    member = Device(bob.cli, top[1:])
    member.sync("--once", member.folder, top)
    return member


@pytest.mark.slow
@pytest.mark.parametrize("notices", [False, True])
def test_nothing_is_replayed_after_a_loss_of_access(ann, bob, top, member, notices):
    (member.folder / "team/draft").write_text("unsent")
    ann.cli("unshare", f"{top}/team", "bob")
    (member.folder / "team/docs/plan").unlink()
    if notices:
        assert "your access has ended" in member.sync.refusal("--once", member.folder)
        assert not (member.folder / "team").exists()
    ann.cli("share", f"{top}/team", "bob", "--role", "editor")
    assert list(member.problems()) == ["Unsent/team"]
    assert (ann.web.names(f"{top}/team"), ann.web.names(f"{top}/team/docs")) == (["docs", "pay"], ["plan"])
    assert set_aside(member.folder) == {"team/draft": "unsent"}


@pytest.mark.slow
def test_a_closed_folder_is_normal_on_an_outsiders_devices(ann, bob, top, member):
    mount = Mount(bob.cli, "outsider").start(top)
    assert [path.name for path in (member.folder / "team").iterdir()] == ["docs"]
    assert [path.name for path in (mount.path / "team").iterdir()] == ["docs"]
    assert (mount.path / "team/docs/plan").read_text() == "plan"
    ann.cli("share", f"{top}/team/docs", "cyd", "--only")
    member.sync("--once", member.folder)
    assert list((member.folder / "team").iterdir()) == []
    eventually(lambda: list((mount.path / "team").iterdir()) == [])
    ann.cli("share", f"{top}/team/pay", "bob")
    member.sync("--once", member.folder)
    assert (member.folder / "team/pay/old").read_text() == "one"


@pytest.mark.slow
def test_work_does_not_return_to_where_its_folder_was_moved_from(ann, top, member):
    (member.folder / "team/docs/new").write_text("secret")
    ann.cli("mv", f"{top}/team/docs", f"{top}/team/pay/docs")
    assert list(member.problems()) == ["Unsent/docs"]
    assert (ann.web.names(f"{top}/team"), set_aside(member.folder)) == (["pay"], {"docs/new": "secret"})
    assert list((member.folder / "team").iterdir()) == []


@pytest.mark.slow
def test_a_copied_folder_undoes_nothing(ann, bob, top, member):
    original = member.folder.rename(member.folder.with_name(f"{member.name}-original"))
    shutil.copytree(original, member.folder)
    ann.cli("mv", f"{top}/team/docs", f"{top}/team/pay/docs")
    member.launch(member.folder, top)
    assert member.cloudsync.attempt("sync", "status", "--wait", member.folder).code == 4
    member.sync("resume", "--restore", member.folder)
    member.sync("status", "--wait", member.folder)
    member.quit()
    assert (ann.web.names(f"{top}/team"), list((member.folder / "team").iterdir())) == (["pay"], [])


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
    client.join(ann.web)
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
    client.join(ann.web)
    (client.folder / "team/pay/new").write_text("secret")
    ann.cli("rm", "-r", f"{top}/team/pay")
    ann.cli("link", "create", f"{top}/team")
    client.sync()
    assert (ann.web.names(f"{top}/team"), (client.folder / "team/pay/new").read_text()) == ([], "secret")


@pytest.mark.slow
@pytest.mark.parametrize("way_out", ["close", "rename"])
def test_a_local_copy_of_a_closed_folder_is_not_published(ann, bob, top, laptop, way_out):
    ann.cli("share", f"{top}/team", "bob")
    laptop.sync("--once", laptop.folder, top)
    copy = shutil.copytree(laptop.folder / "team/pay", laptop.folder / "team/2027/pay")
    (copy / "added").write_text("secret")
    shutil.copy(copy / "old", laptop.folder / "team")
    assert "a copy of the closed folder team/pay" in laptop.problems()["team/2027/pay/added"]
    assert (ann.web.names(f"{top}/team/2027/pay"), ann.web.get(f"{top}/team/old").text) == ([], "one")
    if way_out == "close":
        ann.cli("share", f"{top}/team/2027/pay", "cyd", "--only")
    else:
        copy = copy.rename(copy.with_name("public"))
    laptop.sync("--once", laptop.folder)
    assert ann.web.names(f"{top}/team/2027/{copy.name}") == ["added", "old"]


@pytest.mark.slow
@pytest.mark.parametrize("way_out", ["close", "rename"])
def test_nor_is_one_in_a_mount(ann, bob, top, way_out):
    ann.cli("share", f"{top}/team", "bob")
    mount = Mount(ann.cli, f"copier-{way_out}").start(top)
    copy = shutil.copytree(mount.path / "team/pay", mount.path / "team/pay copy")
    eventually(lambda: any("a copy of the closed folder" in change["detail"] for change in mount.status()["changes"]))
    eventually(lambda: "pay copy" in ann.web.names(f"{top}/team"))
    assert ann.web.names(f"{top}/team/pay copy") == []
    if way_out == "close":
        ann.cli("share", f"{top}/team/pay copy", "cyd", "--only")
    else:
        copy = copy.rename(copy.with_name("public"))
    eventually(lambda: not mount.status()["pending"])
    assert ann.web.get(f"{top}/team/{copy.name}/old").text == "one"


@pytest.mark.slow
def test_a_held_copy_stays_held_when_the_original_is_deleted(ann, bob, top, laptop):
    ann.cli("share", f"{top}/team", "bob")
    laptop.sync("--once", laptop.folder, top)
    mount = Mount(ann.cli, "keeper").start(top)

    def is_held_by_mount():
        return any("a copy of the closed folder" in change["detail"] for change in mount.status()["changes"])

    shutil.copytree(laptop.folder / "team/pay", laptop.folder / "team/pay 2")
    shutil.copytree(mount.path / "team/pay", mount.path / "team/pay 3")
    assert "team/pay 2/old" in laptop.problems()
    eventually(is_held_by_mount)
    ann.cli("rm", "-r", f"{top}/team/pay")
    eventually(lambda: "pay" not in [path.name for path in (mount.path / "team").iterdir()])
    mount.stop()
    mount.start(top)
    eventually(is_held_by_mount)
    for _ in range(2):
        assert "a copy of the closed folder" in laptop.problems()["team/pay 2/old"]
    assert not (laptop.folder / "team/pay").exists()
    assert (ann.web.names(f"{top}/team/pay 2"), ann.web.names(f"{top}/team/pay 3")) == ([], [])


@pytest.mark.slow
def test_a_teams_manager_closes_a_local_copy(module_cluster, ann, bob):
    team = uuid.uuid4().hex
    module_cluster.admin("admin", "team", "create", team, "--manager", "ann", "--viewer", "bob")
    ann.web.mkdir(f"/{team}/hr")
    expect(ann.web.put(f"/{team}/hr/pay", b"secret"), 200)
    ann.cli("share", f"/{team}/hr", "ann", "--only", "--role", "editor")
    laptop = Device(ann.cli, team)
    laptop.sync("--once", laptop.folder, f"/{team}")
    copy = shutil.copytree(laptop.folder / "hr", laptop.folder / "hr copy")
    assert "a copy of the closed folder hr" in laptop.problems()["hr copy/pay"]
    assert bob.web.names(f"/{team}/hr copy") == []
    ann.cli("share", f"/{team}/hr copy", "ann", "--only", "--role", "editor")
    assert list(laptop.problems()) == ["Unsent/hr copy"]
    (laptop.folder / "Unsent/hr copy/pay").rename(copy / "pay")
    laptop.sync("--once", laptop.folder)
    assert ann.web.get(f"/{team}/hr copy/pay").text == "secret"
    assert bob.web.get(f"/{team}/hr copy/pay").status in (403, 404)


@pytest.mark.slow
def test_a_managers_device_deletes_no_closed_folder_that_it_never_had(module_cluster, ann, bob):
    module_cluster.admin("admin", "team", "create", "Crew", "--manager", "ann", "--manager", "bob")
    bob.web.mkdir("/Crew/plans/pay")
    expect(bob.web.put("/Crew/plans/pay/old", b"one"), 200)
    bob.cli("share", "/Crew/plans", "cyd")
    bob.cli("share", "/Crew/plans/pay", "cyd", "--only")
    laptop = Device(ann.cli, "manager")
    laptop.sync("--once", laptop.folder, "/Crew")
    shutil.rmtree(laptop.folder / "plans")
    laptop.sync("--once", laptop.folder)
    assert (bob.web.get("/Crew/plans/pay/old").text, (laptop.folder / "plans").is_dir()) == ("one", True)
