"""No protocol's write passes a lock that was taken through another (I-LOCK)."""

import uuid
from dataclasses import dataclass

import pytest

from harness import eventually
from harness.dav import Dav, share
from harness.devices import Device
from harness.editor import Closed, Editor
from harness.mounts import Mount
from harness.s3 import announced_gateway, read, refusal
from harness.trees import write
from harness.twins import Person
from harness.web_api import Browser, Upload, expect, link_prefix

FILE = "/team/docs/plan.txt"


@dataclass
class Team:
    """Ann owns /team, which Bob edits at the same path."""

    ann: Person
    bob: Person

    def lock(self, kind, path=FILE):
        """Returns the headers with which Ann's program passes."""
        if kind == "program":
            return {"if_": f"({Dav.of(self.ann.web).lock(path)})"}
        expect(self.ann.web.post("/locks", {"path": path}), 204)
        return {}

    def unlock(self, path=FILE):
        expect(self.ann.web.request("DELETE", f"/locks?path={path}"), 204)


@pytest.fixture(scope="module")
def node(module_cluster):
    module_cluster.up("--no-search")
    return module_cluster


@pytest.fixture
def team(node):
    team = Team(*(Person.join(node, name + uuid.uuid4().hex[:8]) for name in ("ann", "bob")))
    team.ann.web.mkdir("/team/docs")
    expect(team.ann.web.put(FILE, b"one"), 200)
    share(team.ann.web, "/team", team.bob.web, "editor", "/team")
    return team


@pytest.mark.parametrize("locked", [FILE, "/team/docs"])
@pytest.mark.parametrize("kind", ["manual", "program"])
def test_nobody_else_changes_a_locked_file(team, kind, locked):
    ann, bob, dav = team.ann.web, team.bob.web, Dav.of(team.bob.web)
    expect(ann.put(FILE, b"two"), 200)
    for path in ("/team/other", "/own"):
        expect(bob.put(path, b"other"), 200)
    guest = link_prefix(ann.post("/links", {"path": "/team", "role": "editor"}).json()["url"])
    tokens, holder = team.lock(kind, locked), ann.query("/session")["login"]
    changes = [
        *({"op": "remove", "path": path} for path in (FILE, "/team/docs")),
        *({"op": "move", "path": path, "to": to} for path in (FILE, "/team/docs") for to in ("/team/x", "/x")),
        *({"op": "move", "path": path, "to": FILE, "replace": True} for path in ("/team/other", "/own")),
        {"op": "restore_version", "path": FILE, "version": 1},
    ]
    assert [team.bob.change(change)[0][2] for change in changes] == ["locked"] * len(changes)
    assert holder in expect(bob.put(FILE, b"bob"), 423, "locked").text
    expect(Upload(bob, FILE, 3).send(0, b"bob"), 423)
    assert holder not in expect(Browser(ann.url).request("PUT", f"{guest}/content?path=/docs/plan.txt", b"x"), 423).text
    assert f"locked by {holder}" in team.bob.cli.refusal("put", "-", FILE, stdin="bob")
    for headers in ({}, tokens):
        assert [dav(method, FILE, **headers).status for method in ("PUT", "DELETE")] == [423, 423]
    assert [dav.move("/own", FILE, method).status for method in ("COPY", "MOVE")] == [423, 423]
    expect(dav.ask_lock(FILE), 423)
    expect(bob.post("/locks", {"path": FILE}), 423)
    expect(bob.request("DELETE", f"/locks?path={locked}&force=true"), 403)
    assert (bob.get(FILE).body, bob.names("/"), bob.names("/team")) == (b"two", ["own", "team"], ["docs", "other"])
    assert holder in dav("PROPFIND", FILE).text

    assert ann.put(FILE, b"ann").status == (423 if tokens else 200), "a program's lock is for that program alone"
    expect(Dav.of(ann)("PUT", FILE, b"ann", **tokens), 204)
    team.unlock(locked)
    expect(bob.put(FILE, b"bob"), 200)


def test_s3_does_not_pass_a_lock(node, team):
    login, bucket = team.ann.web.query("/session")["login"], f"bucket-{uuid.uuid4().hex[:8]}"
    node.admin("admin", "namespace", "create", bucket, "--owner", f"user/{login}")
    s3 = announced_gateway(node, team.ann.cli).client()
    for key in ("a", "b"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"one")
    (folder,) = (each for each in team.ann.web.query("/shared")["namespaces"] if each["name"] == bucket)
    team.ann.change({"op": "mount", "path": "/bucket", "shared": folder["ns"]})
    team.lock("program", "/bucket/a")
    calls = [
        (s3.put_object, {"Body": b"two"}),
        (s3.delete_object, {}),
        (s3.copy_object, {"CopySource": f"{bucket}/b"}),
        (s3.rename_object, {"RenameSource": f"/{bucket}/b"}),
    ]
    assert [refusal(call, Bucket=bucket, Key="a", **more) for call, more in calls] == [("AccessDenied", 403)] * 4
    assert read(s3, bucket, "a") == b"one"


def test_a_lock_ends_without_its_holder(node, team):
    theirs = Dav.of(team.bob.web)
    token = theirs.lock(FILE, timeout="Second-1")
    assert eventually(lambda: team.ann.web.put(FILE, b"two").status == 200)
    expect(theirs("LOCK", FILE, if_=f"({token})"), 412)
    assert "Second-3600<" in theirs.ask_lock(FILE, timeout="Infinite").text
    (lock,) = team.ann.web.query("/locks", path="/team/docs")["locks"]
    assert (lock["name"], lock["holder"]["login"], lock["by_program"]) == ("plan.txt", theirs.login, True)
    expect(team.ann.web.request("DELETE", f"/locks?path={FILE}"), 423)
    expect(team.ann.web.request("DELETE", f"/locks?path={FILE}&force=true"), 204)
    expect(team.ann.web.put(FILE, b"three"), 200)
    assert "lock.break" in str(node.admin.json("admin", "audit"))


def test_a_holder_who_has_become_a_viewer_can_unlock(team):
    ann, bob = team.ann.web, team.bob.web
    expect(bob.post("/locks", {"path": FILE}), 204)
    change = {"who": bob.query("/session")["login"], "role": "viewer"}
    expect(ann.post("/access", {"ns": ann.query("/entry", path="/team")["ns"], "changes": [change]}), 200)
    expect(bob.request("DELETE", f"/locks?path={FILE}"), 204)
    expect(ann.put(FILE, b"two"), 200)


def test_sync_keeps_a_blocked_edit_and_names_the_holder(team):
    laptop, holder = Device(team.bob.cli, f"laptop-{uuid.uuid4().hex[:8]}"), team.ann.web.query("/session")["login"]
    expect(team.ann.web.put("/team/gone", b"one"), 200)
    laptop.sync("--once", laptop.folder, "/team")
    for path in (FILE, "/team/gone"):
        team.lock("manual", path)
    write(laptop.folder / "docs/plan.txt", "bob's")
    write(laptop.folder / "free", "free")
    (laptop.folder / "gone").unlink()
    assert [f"locked by {holder}" in message for message in laptop.problems().values()] == [True]
    assert (laptop.folder / "gone").read_text() == "one", "the deletion is undone"
    assert (team.ann.web.get("/team/free").text, (laptop.folder / "docs/plan.txt").read_text()) == ("free", "bob's")
    expect(team.ann.web.put("/team/gone", b"edited"), 200)
    for path in (FILE, "/team/gone"):
        team.unlock(path)
    laptop.sync("--once", laptop.folder)
    assert team.ann.web.get(FILE).text == "bob's"
    assert (laptop.folder / "gone").read_text() == "edited"


@pytest.mark.slow
def test_a_mount_keeps_a_blocked_edit(team):
    mount = Mount(team.bob.cli, f"mount-{uuid.uuid4().hex[:8]}").start("/team")
    with (mount.path / "docs/plan.txt").open("w") as file:
        file.write("bob's")
        file.flush()
        team.lock("program")
    assert eventually(lambda: "locked by" in str(mount.status()["changes"]))
    with pytest.raises(PermissionError):
        write(mount.path / "docs/plan.txt", "later")
    assert team.ann.web.get(FILE).text == "one"
    team.unlock()
    assert eventually(lambda: team.ann.web.get(FILE).text == "bob's")


def test_a_live_editor_only_reads_a_locked_file(team):
    editor = Editor.open(team.bob.web, FILE).type(" two").wait_for_file()
    team.lock("manual")
    with pytest.raises(Closed):
        editor.type(" three").save()
    reader = Editor.open(team.bob.web, FILE).type(" four")
    assert reader.wait_until(lambda: reader.was_denied)
    Editor.open(team.ann.web, FILE).type(".").wait_for_file()
    assert team.ann.web.get(FILE).text == "one two."


@pytest.mark.parametrize("loss", ["share", "device", "account"])
def test_a_lock_ends_with_its_holders_access(node, team, loss):
    ann, app = team.ann.web, Dav.of(team.bob.web)
    app.lock(FILE)
    expect(ann.put(FILE, b"two"), 423)
    if loss == "share":
        team.ann.cli("unshare", "/team", app.login)
    elif loss == "device":
        team.bob.cli("token", "revoke", team.bob.cli.json("token", "list")[0]["device"])
    else:
        node.admin("admin", "user", "disable", app.login)
    expect(ann.put(FILE, b"two"), 200)
    assert not ann.query("/locks", path="/team/docs")["locks"]


def test_commands_take_list_and_end_locks(team):
    ann, bob = team.ann.cli, team.bob.cli
    ann("link", "create", "/team/docs")
    bob("lock", "/team/docs")
    assert [[lock["path"] for lock in ann.json("locks", path)] for path in ("/team", FILE)] == [["/team/docs"]] * 2
    assert "have a manager of the folder end the lock" in ann.refusal("rm", FILE)
    assert "/team/docs is locked by bob" in ann.refusal("unlock", "/team/docs")
    ann("unlock", "--force", "/team/docs")
    ann("lock", FILE)
    bob.refusal("unlock", "--force", FILE)
    ann("unlock", FILE)
    bob("rm", FILE)
