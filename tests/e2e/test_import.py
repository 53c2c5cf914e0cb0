"""`admin import` of directories and exports, in passes while both sides change (I-IMPORT)."""

import hashlib
import json
import os
import random
import signal
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from harness import eventually
from harness.dav import Dav
from harness.outside_buckets import access_to
from harness.ransomware import contents
from harness.s3 import announced_gateway, new_bucket
from harness.trees import write
from harness.twins import Person
from harness.web_api import expect

# Hashed by libxcrypt.
PASSWORD, BCRYPT = "U*U", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"
DAY_MS = 86_400_000


class OldSystem:
    """An export that a test changes between passes. Ids are the first names."""

    def __init__(self, cluster, *logins):
        self.cluster, self.lines, self.admin = cluster, {}, cluster.admin
        self.address = cluster.create_account("somebody").cluster
        for login in logins:
            self.add("account", login, login=login, email=f"{login}@example.org", password_hash=BCRYPT)

    def add(self, kind, key, **fields):
        self.lines[key] = {"type": kind, **({} if kind == "grant" else {"id": key}), **fields}

    def folder(self, name, parent=None, **more):
        self.add("folder", name, **{"owner": "ann", "parent": parent, "name": name, **more})

    def file(self, key, parent, *texts, **more):
        self.add("file", key, **{"owner": "ann", "parent": parent, "name": key, "versions": [], **more})
        for text in texts:
            self.save(key, text)

    def save(self, key, text, author="ann"):
        versions, data = self.lines[key]["versions"], text.encode() if isinstance(text, str) else text
        digest, number = hashlib.sha256(data).hexdigest(), len(versions) + 1
        write(self.cluster.work / "old" / digest, data)
        time = f"1970-01-{number + 1:02}T00:00:00Z"
        content = {"size": len(data), "path": digest, "sha256": digest}
        versions.append({"number": number, "author": author, "time": time, **content})

    def grant(self, key, role, **fields):
        self.add("grant", key, **{"owner": "ann", "role": role, **fields})

    def export(self, *more, encoding="utf-8", end="\n"):
        lines = [{"type": "source", "name": "old"}, *self.lines.values(), *more, {"type": "end"}]
        text = "".join((it if isinstance(it, str) else json.dumps(it, ensure_ascii=False)) + end for it in lines)
        return write(self.cluster.work / "old/export.jsonl", text.encode(encoding))

    def run(self, *options, code=0, export=None):
        return report(self.admin, export or self.export(), *options, code=code)

    def sign_in(self, login, password=PASSWORD):
        person = self.cluster.acting_as(login)
        person("login", login, "--cluster", self.address, "--password-stdin", stdin=password)
        return person


def report(admin, *arguments, code=0):
    """The counts that are not 0, and under each kind of finding its text. Whatever is left out means code 1."""
    done = admin.attempt("-o", "json", "admin", "import", *arguments)
    assert done.stdout, done
    found = {name: count for name, count in done.json()["counts"].items() if count}
    is_left_out = done.json()["finding_counts"]["kept"] or ("skipped" in found and "--verify" not in arguments)
    assert done.code == (code or int(bool(is_left_out))), done
    for finding in done.json()["findings"]:
        found[finding["kind"]] = found.get(finding["kind"], "") + f"{finding['subject']}: {finding['text']}\n"
    return found


def tree(person):
    """What a person has at home, as text."""
    target = person.sandbox.directory / os.urandom(4).hex()
    person("get", "/", target)
    return {str(it.relative_to(target)): it.read_text() for it in target.rglob("*") if it.is_file()}


def rewrite(path, text):
    """Changes a file's content, and keeps its time."""
    before = path.stat()
    path.write_text(text)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def links_and_shares(person):
    routes = person.json("access", "who", "/")["routes"]
    return person.json("link", "list") + [route for route in routes if route["kind"] == "file-share"]


def reach(person):
    """The shared folders that a person can read, with the names in each."""
    found = {}
    for folder in person.json("shared"):
        listing = person.attempt("--namespace", f"id:{folder['namespace']}", "ls", "/")
        found[folder["name"]] = sorted(line.split()[-1].rstrip("/") for line in listing.text.splitlines())
    return found


@pytest.fixture
def old(cluster):
    cluster.up("--no-search")
    return OldSystem(cluster, "ann", "bob", "cy")


def test_a_system_arrives_with_its_history_passwords_and_shares(old):
    old.lines["cy"]["password_hash"] = Argon2id(
        salt=b"0123456789abcdef", length=32, iterations=1, lanes=1, memory_cost=64
    ).derive_phc_encoded(b"cy's password")
    old.add("group", "design", name="Design & Co", accounts=["cy"])
    old.folder("secret", "team", inherits=False)
    old.folder("team")
    old.file("plan", "team", "first")
    old.save("plan", "second", author="bob")
    old.file("pay", "secret", "figures")
    old.file("own", None, "x" * 5000)
    old.grant("g1", "editor", folder="team", account="bob")
    old.grant("g2", "viewer", folder="secret", group="design")
    old.grant("g3", "viewer", file="own", account="bob")
    old.grant("g4", "viewer", folder="team", account="cy", expires="2001-01-01T00:00:00Z")
    old.add("link", "l1", owner="ann", folder="team", role="viewer", password_hash=BCRYPT)
    preview = old.run("--dry-run")
    assert len(old.admin.json("admin", "user", "list")) == 2, "the first account, and somebody"
    done = old.run()
    assert "new address" in done.pop("adapted")
    counts = {"accounts": 3, "passwords": 3, "groups": 1, "shared": 4}
    counts |= {"folders": 2, "files": 3, "versions": 4, "bytes": 5018}
    assert done == preview == counts
    ann, bob, cy = old.sign_in("ann"), old.sign_in("bob"), old.sign_in("cy", "cy's password")
    assert tree(ann) == {"team/plan": "second", "team/secret/pay": "figures", "own": "x" * 5000}
    history = [(it["author"], it["committed_ms"]) for it in ann.json("history", "/team/plan")]
    assert history == [("user/bob", 2 * DAY_MS), ("user/ann", DAY_MS)]
    assert ann("cat", "--version", 1, "/team/plan").text == "first"
    assert reach(cy) == {"secret": ["pay"]}
    team = bob.with_options("--namespace", f"id:{bob.json('shared')[0]['namespace']}")
    assert team("cat", "/plan").text == "second"
    assert team.refusal("cat", "/secret/pay")
    assert old.admin.refusal("--namespace", "~ann", "cat", "/own"), "the right to import reads nothing"
    assert "certificate" in ann.refusal("admin", "import", old.export())
    entries = old.admin("admin", "audit").text
    assert all(action in entries for action in ("import.begin", "account.import", "access.", "link."))
    assert old.run() == old.run("--verify") == {"unchanged": 3}
    assert old.admin("admin", "audit").text.count("import.begin") == entries.count("import.begin")


@pytest.mark.slow
@pytest.mark.parametrize("obstacle", ["lock", "quota"])
def test_a_version_waits_for_an_obstacle_to_go_and_keeps_the_attributes(cluster, work, obstacle):
    cluster.up("--no-search")
    ann = Person.join(cluster, "ann")
    dav, arguments = Dav.of(ann.web), (work / "disk", "--user", "ann")
    write(work / "disk/k.txt", b"one")
    report(cluster.admin, *arguments)
    expect(dav.patch("/k.txt", '<d:set><d:prop><colour xmlns="urn:x">teal</colour></d:prop></d:set>'), 207)
    if obstacle == "lock":
        expect(ann.web.post("/locks", {"path": "/k.txt"}), 204)
    else:
        cluster.admin("admin", "user", "quota", "ann", "1")
    write(work / "disk/k.txt", b"second")
    assert obstacle in report(cluster.admin, *arguments, code=1)["failed"]
    assert ann.web.get("/k.txt").text == "one"
    if obstacle == "lock":
        expect(ann.web.request("DELETE", "/locks?path=/k.txt"), 204)
    else:
        cluster.admin("admin", "user", "quota", "ann", "1GB")
    assert report(cluster.admin, *arguments)["versions"] == 1
    assert ann.web.get("/k.txt").text == "second"
    assert "teal" in dav("PROPFIND", "/k.txt").text


@pytest.mark.slow
def test_people_move_side_by_side_and_one_by_one(old):
    for owner, guest in (("ann", "bob"), ("bob", "cy"), ("cy", "ann")):
        old.folder(f"of {owner}", owner=owner)
        old.file(f"{owner}.txt", f"of {owner}", "first", "second", owner=owner)
        old.grant(f"to {guest}", "viewer", owner=owner, folder=f"of {owner}", account=guest)
    assert old.run("--people-only") == {"accounts": 3, "passwords": 3}
    export = old.export()
    with ThreadPoolExecutor() as machines:
        passes = list(machines.map(lambda login: old.run("--user", login, export=export), ["ann", "bob"]))
    assert [it["versions"] for it in passes] == [2, 2]
    ann, bob, cy = map(old.sign_in, ("ann", "bob", "cy"))
    assert [sorted(reach(it)) for it in (ann, bob, cy)] == [["of ann"], ["of ann", "of bob"], ["of bob"]]
    assert old.run()["versions"] == 2
    assert reach(ann) == {"of ann": ["ann.txt"], "of cy": ["cy.txt"]}
    assert old.run("--verify") == {"unchanged": 3}


@pytest.mark.slow
def test_the_organisations_rules_stop_a_link_and_a_hold_keeps_what_the_source_removed(old):
    old.file("kept", None, "evidence")
    old.file("shown", None, "text")
    old.add("link", "open", owner="ann", file="shown", role="viewer")
    old.add("link", "closed", owner="ann", file="shown", role="viewer", password_hash=BCRYPT)
    old.admin("admin", "rules", "set", "--link-password", "required", "--yes")
    assert "password" in old.run(code=1)["failed"]
    ann = old.sign_in("ann")
    assert len(links_and_shares(ann)) == 1
    old.admin("admin", "hold", "set", "~ann", "--reason", "case 7")
    del old.lines["kept"], old.lines["open"]
    old.run("--yes")
    assert tree(ann) == {"shown": "text"}
    assert "hold" in ann.refusal("trash", "empty", "--yes")
    ann("trash", "restore", ann.json("trash", "list")[0]["id"])
    old.run("--yes")
    assert tree(ann) == {"shown": "text", "kept": "evidence"}


@pytest.mark.slow
@pytest.mark.parametrize("first_pass", [["--people-only"], []], ids=["before the files", "after the files"])
def test_securing_keeps_imported_links_and_shared_files_until_the_account_is_used(old, first_pass):
    def reset(command="secure"):
        return old.admin.json("admin", "user", command, "ann")["password"]

    del old.lines["ann"]["password_hash"]
    old.file("own", None, "text")
    old.grant("g", "viewer", file="own", account="bob")
    old.add("link", "l", owner="ann", file="own", role="viewer")
    assert "admin user reset" in old.run(*first_pass)["adapted"]
    reset()
    password = reset()
    old.run()
    ann = old.sign_in("ann", password)
    assert len(links_and_shares(ann)) == 2
    assert old.run("--verify")["unchanged"] == 1
    assert len(links_and_shares(old.sign_in("ann", reset("reset")))) == 2, "a forgotten password ends nothing"
    # An intruder who has signed out again still knows the addresses.
    ann("logout")
    assert links_and_shares(old.sign_in("ann", reset())) == []


@pytest.mark.slow
def test_a_password_that_cannot_be_checked_counts_as_none(old):
    for login, unusable in [("ann", "$6$salt$hash"), ("bob", "!")]:
        old.lines[login]["password_hash"] = unusable
    for options in (["--dry-run"], []):
        assert old.run(*options)["adapted"].count("admin user reset") == 2
    password = old.admin.json("admin", "user", "reset", "ann")["password"]
    assert old.run() == old.run("--verify") == {}
    old.sign_in("ann", password)
    for login, later in [("ann", BCRYPT), ("bob", BCRYPT), ("cy", "")]:
        old.lines[login]["password_hash"] = later
    for _ in range(2):
        done = old.run()
        assert "ann: its password was set here" in done["kept"]
        assert "cy: the source no longer has a usable password" in done["adapted"]
    for login, works in [("ann", password), ("bob", PASSWORD), ("cy", PASSWORD)]:
        old.sign_in(login, works)
    old.lines["ann"]["password_hash"] = None
    assert "cy: the source no longer" in old.run("--verify", code=3)["differs"]
    old.admin("admin", "user", "reset", "cy")
    assert old.run() == old.run("--verify") == {}


@pytest.mark.slow
def test_what_time_does_to_a_source_is_no_difference(old):
    old.folder("team")
    old.file("doc", "team")
    old.save("doc", "text", author="cy")
    for number, never in enumerate(["infinity", "9999-12-31T23:59:59+00:00"]):
        old.add("link", f"never {number}", owner="ann", file="doc", role="viewer", expires=never)
    old.run()
    ann = old.sign_in("ann")
    assert [link["expires_ms"] for link in ann.json("link", "list")] == [None, None]
    soon = datetime.now(UTC) + timedelta(seconds=5)
    old.add("link", "soon", owner="ann", folder="team", role="viewer", expires=soon.isoformat())
    old.grant("g", "viewer", folder="team", account="bob", expires=soon.isoformat())
    del old.lines["cy"]
    old.run("--yes")
    # The cluster counts a share's time from when it gets it.
    eventually(lambda: datetime.now(UTC) > soon and old.admin.attempt("admin", "import", old.export(), "--verify"))
    assert old.run("--verify") == {"unchanged": 1}


@pytest.mark.slow
def test_a_report_says_where_a_file_is_and_why_none_fits(old):
    old.lines["cy"]["quota"] = 0
    old.folder("team")
    old.file("doc", "team", "text")
    old.grant("g", "viewer", folder="team", account="bob")
    assert "cy: its quota of 0 allows no files" in old.run()["adapted"]
    del old.lines["doc"]
    namespace = old.sign_in("bob").json("shared")[0]["namespace"]
    assert f"ann: /doc in the shared folder id:{namespace}" in old.run(code=4)["pending"]


@pytest.mark.slow
def test_the_links_of_a_disabled_account_wait_until_it_is_enabled(old):
    old.lines["ann"]["disabled"] = old.lines["cy"]["disabled"] = True
    old.folder("team")
    old.file("own", "team", "text")
    old.file("of bob", None, "text", owner="bob")
    old.grant("g1", "viewer", folder="team", account="bob")
    old.grant("g2", "viewer", file="own", account="bob")
    old.grant("g3", "viewer", owner="bob", file="of bob", account="cy")
    old.add("link", "l", owner="ann", folder="team", role="viewer")
    for options, made in [(["--dry-run"], 3), ([], 3), ([], 0), (["--verify"], 0)]:
        done = old.run(*options)
        assert (done["adapted"].count("its owner is disabled"), done.get("accounts", 0)) == (2, made)
    assert reach(old.sign_in("bob")) == {"team": ["own"]}
    old.lines["ann"]["disabled"] = False
    assert old.run()["kept"].count("its owner is disabled here") == 2
    old.admin("admin", "user", "enable", "ann")
    old.run()
    assert len(links_and_shares(old.sign_in("ann"))) == 2
    old.run("--verify")


@pytest.mark.slow
def test_a_rewind_counts_as_a_change_made_here(old):
    old.folder("a")
    old.file("doc", "a", "first")
    old.run()
    ann = old.sign_in("ann")
    moment = datetime.now(UTC).isoformat()
    old.save("doc", "second")
    old.file("new", "a", "new")
    old.run()
    ann("rewind", "/a", "--to", moment, "--everyone", "--yes")
    old.save("doc", "third")
    assert "doc" in old.run()["kept"]
    assert tree(ann) == {"a/doc": "first"}


@pytest.mark.slow
def test_a_later_pass_carries_the_sources_changes_and_spares_ours(old):
    old.folder("a")
    old.folder("b", "a")
    old.folder("empty", "a")
    for name in ("edited", "both", "moved", "gone", "ours gone", "gone but edited", "renamed here", "one", "two"):
        old.file(name, "b", name)
    old.run()
    ann = old.sign_in("ann")
    for name in ("both", "gone but edited"):
        ann("put", "-", f"/a/b/{name}", stdin="ours")
    ann("put", "-", "/a/b/new", stdin="ours")
    ann("rm", "/a/b/ours gone")
    ann("mv", "/a/b/renamed here", "/elsewhere")
    for name in ("edited", "both", "ours gone", "renamed here"):
        old.save(name, "theirs")
    old.file("new", "b", "theirs")
    old.lines["moved"].update(parent=None, name="moved up")
    old.lines["one"]["name"], old.lines["two"]["name"] = "two", "one"
    old.lines["b"]["parent"], old.lines["a"]["parent"] = None, "b"
    for name in ("gone", "gone but edited", "empty"):
        del old.lines[name]
    assert "/a/b/gone" in old.run(code=4)["pending"]
    done = old.run("--yes")
    assert done["removed"] == 2
    assert all(name in done["kept"] for name in ("both", "ours gone", "gone but edited"))
    old.run()
    assert tree(ann) == {
        "b/edited": "theirs",
        "b/both": "ours",
        "b/gone but edited": "ours",
        "b/new": "ours",
        "b/new (2)": "theirs",
        "b/one": "two",
        "b/two": "one",
        "elsewhere": "theirs",
        "moved up": "moved",
    }
    assert ann.json("ls", "/b/a") == []
    assert "gone" in ann("trash", "list")


@pytest.mark.slow
def test_a_folder_that_was_deleted_here_stays_so_and_what_left_it_goes_on(old):
    old.folder("deleted")
    old.folder("team")
    for name, parent in (("inside", "deleted"), ("rescued", "deleted"), ("dropped", "deleted"), ("withdrawn", "team")):
        old.file(name, parent, "first")
    old.run()
    ann = old.sign_in("ann")
    for name in ("rescued", "dropped"):
        ann("mv", f"/deleted/{name}", f"/{name}")
    ann("rm", "-r", "/deleted")
    del old.lines["dropped"]
    old.lines["withdrawn"]["parent"] = "deleted"
    for name in ("inside", "rescued", "withdrawn"):
        old.save(name, "second")
    old.grant("g1", "viewer", folder="team", account="bob")
    done = old.run("--yes", code=1)
    assert all(text in done["failed"] for text in ("withdrawn: the source has moved it", "it would open withdrawn"))
    assert tree(ann) == {"rescued": "second", "dropped": "first", "team/withdrawn": "first"}
    assert reach(old.sign_in("bob")) == {}


@pytest.mark.slow
def test_no_pass_shows_anybody_more_than_the_source_does(old):
    old.add("group", "all", name="all", accounts=["cy"])
    for name in ("team", "other", "later"):
        old.folder(name)
        old.file(f"{name}.txt", name, "text")
    old.file("withdrawn", "team", "text")
    old.file("deleted", "later", "text")
    old.grant("g1", "editor", folder="team", account="bob")
    old.grant("g2", "viewer", folder="team", group="all")
    old.grant("g3", "viewer", folder="other", account="bob")
    old.grant("g4", "viewer", folder="other", account="cy")
    old.add("link", "l1", owner="ann", file="team.txt", role="viewer")
    old.run()
    ann, bob, cy = map(old.sign_in, ("ann", "bob", "cy"))
    ann("unshare", "/other", "cy")
    ann("mkdir", "/mine")
    ann("put", "-", "/mine/private", stdin="ours")
    old.lines["g1"]["role"], old.lines["g4"]["role"] = "viewer", "editor"
    old.lines["all"]["accounts"], old.lines["withdrawn"]["parent"] = [], None
    for name in ("g3", "l1", "deleted"):
        del old.lines[name]
    old.folder("mine")
    old.grant("g5", "viewer", folder="mine", account="bob")
    old.grant("g6", "viewer", folder="later", account="bob")
    assert "it would open deleted" in old.run(code=1)["failed"]
    assert "later" not in reach(bob)
    old.run("--yes")
    assert reach(bob) == {"team": ["team.txt"], "later": ["later.txt"], "mine (2)": []}
    assert (reach(cy), links_and_shares(ann)) == ({}, [])
    team = next(it["namespace"] for it in bob.json("shared") if it["name"] == "team")
    assert bob.refusal("--namespace", f"id:{team}", "put", "-", "/late", stdin="text")
    old.lines["bob"]["disabled"] = True
    del old.lines["cy"], old.lines["g4"]
    old.run("--yes")
    assert not bob.attempt("ls", "/")
    assert not cy.attempt("ls", "/")


@pytest.mark.slow
@pytest.mark.parametrize("fate", ["trash", "hand-over", "team", "owner deleted", "owner left"])
def test_a_grant_ends_with_the_sources_whatever_became_of_its_folder(old, fate):
    old.folder("team")
    old.file("plan", "team", "text")
    old.grant("g1", "editor", folder="team", account="bob")
    old.run()
    ann, bob, admin = old.sign_in("ann"), old.sign_in("bob"), old.admin
    folder = f"id:{bob.json('shared')[0]['namespace']}"
    if fate == "trash":
        ann("rm", "-r", "/team")
    elif fate == "hand-over":
        admin("admin", "user", "hand-over", "ann", "--to", "cy", "--yes")
    elif fate == "team":
        admin("admin", "team", "create", "Design", "--from", folder)
    elif fate == "owner deleted":
        admin("admin", "user", "delete", "ann", "--yes")
    else:
        del old.lines["ann"], old.lines["team"], old.lines["plan"]
    del old.lines["g1"]
    assert "user/bob" in old.run("--verify", code=3)["differs"]
    assert old.run(code={"owner deleted": 1, "owner left": 4}.get(fate, 0))["ended"] == 1
    if fate == "trash":
        ann("restore", "/team")
    assert bob.refusal("--namespace", folder, "cat", "/plan")


@pytest.mark.slow
def test_what_was_changed_here_opens_nothing_and_is_opened_by_nothing(old):
    old.add("group", "all", name="all", accounts=["bob", "cy"])
    for name, parent in (("team", None), ("sub", "team"), ("private", None), ("later", None), ("inner", "later")):
        old.folder(name, parent)
    old.file("doc", "team", "first")
    old.file("dropped", "inner", "first")
    old.grant("g1", "viewer", folder="team", group="all")
    old.run()
    ann, bob, cy = map(old.sign_in, ("ann", "bob", "cy"))
    for name in ("sub", "doc"):
        ann("mv", f"/team/{name}", f"/team/{name}2")
        old.lines[name]["parent"] = "private"
    ann("put", "-", "/later/inner/dropped", stdin="ours")
    old.admin("group", "remove", "all", "cy")
    old.save("doc", "secret")
    old.file("secret", "sub", "secret")
    del old.lines["dropped"]
    old.lines["g1"]["role"] = "editor"
    old.grant("g2", "viewer", folder="later", account="bob")
    old.add("link", "l1", owner="ann", folder="later", role="viewer")
    for _ in range(2):
        assert old.run("--yes", code=1)["failed"].count("it would open inner/dropped") == 2
    assert tree(ann) == {"team/doc2": "first", "later/inner/dropped": "ours"}
    assert (reach(bob), reach(cy), links_and_shares(ann)) == ({"team": ["doc2", "sub2"]}, {}, [])
    bob("--namespace", f"id:{bob.json('shared')[0]['namespace']}", "put", "-", "/by bob", stdin="an editor")
    ann("mv", "/team/doc2", "/private/doc")
    ann("rm", "/later/inner/dropped")
    assert old.run()["shared"] == 2
    assert ann("cat", "/private/doc").text == "secret"


def seen_by(person):
    """The texts of all files in the folders that are shared with a person."""
    texts = set()
    for folder in person.json("shared"):
        target = person.sandbox.directory / os.urandom(4).hex()
        person.attempt("--namespace", f"id:{folder['namespace']}", "get", "/", target)
        texts |= {it.read_text() for it in target.rglob("*") if it.is_file()}
    return texts


@pytest.mark.slow
def test_what_lies_in_a_share_only_here_gets_no_new_content(old):
    for name, parent in (("team", None), ("sub", "team"), ("private", None), ("within", "team")):
        old.folder(name, parent)
    old.folder("closed", "team", inherits=False)
    for name, parent in (("doc", "team"), ("tidied", "team"), ("diary", "private")):
        old.file(name, parent, f"{name} 1")
    old.grant("g1", "viewer", folder="team", account="bob")
    old.run()
    old.lines["sub"]["parent"] = old.lines["doc"]["parent"] = "private"
    old.run()
    ann, bob = old.sign_in("ann"), old.sign_in("bob")
    for name in ("sub", "doc", "diary"):
        ann("mv", f"/private/{name}", f"/team/{name}")
    ann("mv", "/team/tidied", "/team/within/tidied")
    closed = next(it["namespace"] for it in ann.json("shared") if it["name"] == "closed")
    ann("--namespace", f"id:{closed}", "access", "open")
    for name in ("doc", "diary", "tidied"):
        old.save(name, f"{name} 2")
    old.file("in sub", "sub", "secret")
    old.file("in closed", "closed", "secret")
    assert old.run()["kept"].count("no new content") == 4
    assert seen_by(bob) == {"doc 1", "diary 1", "tidied 2"}


@pytest.mark.slow
@pytest.mark.parametrize("way", ["move", "grant", "link", "opening"])
def test_what_was_put_or_edited_here_gets_no_new_readers(old, way):
    old.folder("team")
    old.grant("g1", "viewer", folder="team", account="bob")
    for name in ("added", "edited"):
        old.folder(name, **({"parent": "team", "inherits": False} if way == "opening" else {}))
        old.file(f"in {name}", name, "theirs")
    old.file("single", None, "theirs")
    old.run()
    ann, bob, above = old.sign_in("ann"), old.sign_in("bob"), "/team" if way == "opening" else ""
    for path in (f"{above}/added/new", f"{above}/edited/in edited", "/single"):
        ann("put", "-", path, stdin="ours")
    for name, kind in (("added", "folder"), ("edited", "folder"), ("single", "file")):
        if way == "grant":
            old.grant(f"to {name}", "viewer", account="bob", **{kind: name})
        elif way == "link":
            old.add("link", f"to {name}", owner="ann", role="viewer", **{kind: name})
        else:
            old.lines[name].update(parent="team", **({"inherits": True} if kind == "folder" else {}))
    assert old.run(code=1)["failed"].count("it would open") == 3
    assert (seen_by(bob), links_and_shares(ann)) == (set(), [])
    ann("mv", f"{above}/added/new", "/new")
    assert old.run(code=1)["failed"].count("it would open") == 2
    assert (seen_by(bob), len(links_and_shares(ann))) == ((set(), 1) if way == "link" else ({"theirs"}, 0))


@pytest.mark.slow
def test_the_trash_and_dropped_versions_get_no_new_readers(old):
    for name, parent in (("trashed", None), ("outer", None), ("inner", "outer"), ("dropped", None), ("grown", None)):
        old.folder(name, parent)
        old.file(f"in {name}", name, "secret", "clean")
    for name in ("trashed", "inner"):
        old.grant(f"{name} for cy", "viewer", folder=name, account="cy")
    old.run()
    del old.lines["in trashed"], old.lines["in inner"], old.lines["in dropped"]["versions"][0]
    old.save("in grown", "newest")
    for name in ("trashed", "outer", "dropped", "grown"):
        old.grant(f"{name} for bob", "editor", folder=name, account="bob")
    failed = old.run("--yes", code=1)["failed"]
    assert (failed.count("in the trash of"), failed.count("it would open in dropped")) == (2, 1)
    ann, bob = old.sign_in("ann"), old.sign_in("bob")
    assert list(reach(bob)) == ["grown"]
    assert "in dropped: it has a version here" in old.run("--verify", code=3)["differs"]
    trashed = next(it["namespace"] for it in ann.json("shared") if it["name"] == "trashed")
    ann("--namespace", f"id:{trashed}", "trash", "empty", "--yes")
    assert "in dropped: it has a version here" in old.run(code=1)["adapted"]
    assert sorted(reach(bob)) == ["grown", "trashed"]


@pytest.mark.slow
def test_a_renewed_grant_and_a_replaced_version_count_as_new(old):
    for name in ("renewed", "redacted"):
        old.folder(name)
        old.file(f"in {name}", name, "secret")
    old.run()
    ann, bob = old.sign_in("ann"), old.sign_in("bob")
    soon = datetime.now(UTC) + timedelta(seconds=10)
    old.grant("g1", "viewer", folder="renewed", account="bob", expires=soon.isoformat())
    assert old.run()["shared"] == 1
    eventually(lambda: not seen_by(bob))
    ann("put", "-", "/renewed/mine", stdin="ours")
    old.lines["g1"]["expires"] = None
    old.file("in redacted", "redacted", "redact")
    old.grant("g2", "viewer", folder="redacted", account="bob")
    assert old.run(code=1)["failed"].count("it would open") == 2
    assert seen_by(bob) == set()


@pytest.mark.slow
def test_roles_that_were_given_here_end_with_the_sources_and_never_return(old):
    old.folder("team")
    old.file("single", None, "first")
    old.grant("g1", "editor", file="single", account="bob")
    old.run()
    ann, bob = old.sign_in("ann"), old.sign_in("bob")
    ann("share", "/single", "bob", "--role", "viewer")
    ann("share", "/team", "bob")
    for name in ("folder", "file", "moved"):
        ann("mkdir", f"/{name}")
        ann("share", f"/{name}", "cy")
    del old.lines["g1"]
    old.grant("g2", "editor", folder="team", account="bob")
    old.folder("folder")
    old.file("file", "folder", "text", name="inside")
    old.file("beside", None, "text", name="file")
    old.lines["single"]["name"] = "moved"
    assert old.run()["ended"] == 1
    assert sorted(tree(ann)) == ["file (2)", "folder (2)/inside", "moved (2)"]
    ann("unshare", "/team", "bob")
    old.run()
    assert bob.json("shared") == links_and_shares(ann) == []


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", range(8))
def test_a_pass_shows_nothing_new_that_the_source_hides_whatever_both_sides_do(old, seed):
    chance, folders, texts = random.Random(seed), [f"d{number}" for number in range(6)], map(str, range(1000))
    for at, name in enumerate(folders):
        old.folder(name, chance.choice([None, *folders[:at]]))
        old.file(f"in {name}", name, next(texts))
    old.grant("d0 for bob", "viewer", folder="d0", account="bob")
    old.run()
    ann, bob = old.sign_in("ann"), old.sign_in("bob")

    def ancestors(name):
        return [name, *ancestors(old.lines[name]["parent"])] if name else []

    def is_shown(name):
        line = old.lines[name]
        inherits = line["parent"] and line.get("inherits", True)
        return f"{name} for bob" in old.lines or bool(inherits and is_shown(line["parent"]))

    def change_source():
        folder, files = chance.choice(folders), [key for key, it in old.lines.items() if it["type"] == "file"]
        match chance.randrange(7):
            case 0:
                old.file(f"f{next(texts)}", folder, next(texts))
            case 1:
                old.save(chance.choice(files), next(texts))
            case 2:
                old.lines[chance.choice(files)]["parent"] = folder
            case 3:
                old.lines[folder]["inherits"] = not old.lines[folder].get("inherits", True)
            case 4 if not old.lines.pop(f"{folder} for bob", None):
                old.grant(f"{folder} for bob", "viewer", folder=folder, account="bob")
            case 5 | 6:
                old.lines[folder]["parent"] = chance.choice(
                    [None, *(it for it in folders if folder not in ancestors(it))]
                )

    def change_here():
        copy = ann.sandbox.directory / next(texts)
        ann("get", "/", copy)
        paths = sorted(copy.rglob("*"))
        item, folder = chance.choice(paths), chance.choice([copy, *(it for it in paths if it.is_dir())])
        source, target = (f"/{it.relative_to(copy)}" for it in (item, folder / item.name))
        if chance.random() < 0.6:
            ann.attempt("mv", source, target)
        else:
            ann("put", "-", source if item.is_file() else f"{source}/ours", stdin=f"ours {next(texts)}")

    arrived = set()
    for _ in range(15):
        for _ in range(4):
            change_source()
        if chance.random() < 0.6:
            change_here()
        before = seen_by(bob)
        assert old.admin.attempt("admin", "import", old.export()).code in (0, 1)
        shown = (it["versions"] for key, it in old.lines.items() if it["type"] == "file" and is_shown(key))
        allowed = {(old.cluster.work / "old" / it["path"]).read_text() for versions in shown for it in versions}
        new = seen_by(bob) - before
        assert new <= allowed
        arrived |= new
    assert arrived


@pytest.mark.slow
def test_an_unchanged_export_undoes_nothing_that_was_done_here(old):
    old.add("group", "inner", name="inner", accounts=["bob"])
    old.add("group", "outer", name="outer", groups=["inner"])
    old.add("group", "deleted", name="deleted", accounts=["bob"])
    old.add("group", "dropped", name="dropped", accounts=["bob"])
    old.lines["cy"]["disabled"] = True
    for name in ("outer", "deleted", "dropped"):
        old.folder(f"for {name}")
        old.file(f"of {name}", f"for {name}", name)
    for name in ("outer", "deleted"):
        old.grant(f"to {name}", "viewer", folder=f"for {name}", group=name)
    old.run()
    ann, bob, admin = old.sign_in("ann"), old.sign_in("bob"), old.admin
    ann("share", "/for dropped", "group/dropped")
    admin("group", "remove", "outer", "group/inner")
    admin("group", "delete", "deleted", "--yes")
    admin("admin", "user", "enable", "cy")
    assert old.run()["ended"] == 1, "the deleted group's grant"
    assert set(old.run()) == {"unchanged", "kept"}
    assert seen_by(bob) == {"dropped"}
    old.sign_in("cy")
    found = old.run("--verify", code=3)["differs"]
    assert all(text in found for text in ("group inner was removed", "deleted here", "enabled here"))
    del old.lines["dropped"]
    old.run()
    assert seen_by(bob) == set()


@pytest.mark.slow
def test_a_file_takes_a_directorys_place_and_directories_keep_their_permissions(cluster, work):
    cluster.up("--no-search")
    ann, arguments = cluster.user("ann"), (work / "disk", "--user", "ann")
    write(work / "disk/k/deep/inner", "first")
    write(work / "disk/own/file", "text").parent.chmod(0o700)
    report(cluster.admin, *arguments)
    (work / "disk/k").rename(work / "away")
    write(work / "disk/k", "second")
    report(cluster.admin, *arguments, "--yes")
    assert report(cluster.admin, *arguments, "--verify") == {"unchanged": 2}
    ann("get", "/", "back")
    assert ((work / "back/k").read_text(), (work / "back/own").stat().st_mode & 0o777) == ("second", 0o700)


@pytest.mark.slow
def test_an_account_that_was_here_before_stays_the_same_person(old):
    ann = old.cluster.user("ann", "--email", "ann@example.org")
    old.file("note", None, "first")
    old.run()
    old.lines["ann"].update(login="anne", email="anne@example.org")
    old.save("note", "second")
    assert "accounts" not in old.run()
    assert tree(ann) == {"note": "second"}


@pytest.mark.slow
def test_a_namesake_gets_nothing_and_a_chosen_password_stays(old):
    cluster = old.cluster
    namesake = cluster.user("ann", "--email", "another@example.org")
    old.file("diary", None, "private")
    old.folder("for ann", owner="bob")
    old.grant("g1", "viewer", owner="bob", folder="for ann", account="ann")
    old.lines["cy"]["password_hash"] = "$2a$31$" + BCRYPT[7:]
    done = old.run(code=1)
    assert all(cause in done["failed"] for cause in ("not this address", "was not imported"))
    assert "cost 14" in done["adapted"]
    assert (tree(namesake), reach(namesake)) == ({}, {})
    first = old.admin.json("admin", "user", "reset", "bob")["password"]
    old.lines["bob"]["password_hash"] = BCRYPT.replace("$2a$", "$2b$")
    assert "set here" in old.run(code=1)["kept"]
    old.sign_in("bob", first)


@pytest.mark.slow
def test_bad_lines_are_named_and_the_others_arrive(old, work):
    write(work / "outside", "secret")
    old.folder("x", "y")
    old.folder("y", "x")
    for name in ("circling", "good", "escaping", "linked", "altered", "missing", "twice", "a/b", "orphan", "ä"):
        old.file(name, {"circling": "x", "orphan": "nowhere"}.get(name), f"{name:6.6}")
    old.file("same name", None, "second", name="good")
    old.file("unowned", None, "text", owner="nobody")
    old.file("large", None, os.urandom(20_000), owner="bob")
    old.lines["bob"]["quota"] = 10_000
    (work / "old/link").symlink_to(work)
    for name, path in (("escaping", "../outside"), ("linked", "link/outside"), ("missing", "none")):
        old.lines[name]["versions"][0].update(path=path, sha256=None)
    write(work / "old" / old.lines["altered"]["versions"][0]["path"], "others")
    more = (old.lines["twice"], "not JSON", "", "x" * 17_000_000, {"type": "grant", "deny": True})
    done = old.run(code=1, export=old.export(*more, encoding="utf-16", end="\r\n"))
    for cause in (
        "x: it is in a circle",
        "escaping: version 1: ../outside: a path must stay inside",
        "linked: version 1: link/outside: a path must stay inside",
        "another SHA-256",
        "missing: version 1: none",
        "twice: another line has the id",
        "orphan: its owner has no folder nowhere",
        "no account nobody",
        "quota",
        "line 21: it is not JSON",
        "line 23: it is longer than 16 MiB",
        "`deny`",
    ):
        assert cause in done["failed"]
    ann = old.sign_in("ann")
    assert sorted(tree(ann)) == ["a_b", "good", "good (2)", "ä"]
    del old.lines["ä"]
    assert "could not be read" in old.run("--yes", code=1, export=old.export("{"))["pending"]
    cut = write(work / "cut.jsonl", b"".join(old.export().read_bytes().splitlines(keepends=True)[:-1]))
    assert "incomplete" in old.admin.refusal("admin", "import", cut, "--yes")
    assert "ä" in tree(ann)


@pytest.mark.slow
def test_objects_arrive_and_a_verification_finds_what_was_planted(old):
    gateway = announced_gateway(old.cluster, old.cluster.sign_in("somebody"))
    s3, pieces = gateway.client(), {"a +%ü": os.urandom(9_000_000), "empty": b"", "b": b"end"}
    bucket, key = new_bucket(s3), gateway.key
    for name, data in pieces.items():
        s3.put_object(Bucket=bucket, Key=name, Body=data)
    access = access_to(gateway.url) | {"AWS_ACCESS_KEY_ID": key.access_key, "AWS_SECRET_ACCESS_KEY": key.secret_key}
    old.admin = old.admin.with_env(**access)
    old.folder("team")
    old.file("large", "team", "text", "later")
    old.file("small", "team", "text")
    first = old.lines["large"]["versions"][0]
    first.update(path=None, sha256=None, size=9_000_003, objects=[f"s3://{bucket}/{name}" for name in pieces])
    s3.delete_object(Bucket=bucket, Key="b")
    assert f"s3://{bucket}/b" in old.run(code=1)["failed"]
    s3.put_object(Bucket=bucket, Key="b", Body=b"end")
    old.run()
    ann = old.sign_in("ann")
    assert ann("cat", "--version", 1, "/team/large").stdout == b"".join(pieces.values())
    assert old.run("--verify") == {"unchanged": 2}
    s3.put_object(Bucket=bucket, Key="b", Body=b"END")
    ann("put", "-", "/team/small", stdin="ours")
    ann("share", "/team", "bob")
    found = old.run("--verify", code=3)["differs"]
    assert all(text in found for text in ("large: version 1", "small: it was changed here", "user/bob"))


@pytest.mark.slow
def test_a_directory_arrives_through_kills_and_is_never_written_to(cluster, work):
    cluster.up("--no-search")
    ann, source, admin = cluster.user("ann"), work / "source", cluster.admin
    for number in range(1500):
        write(source / f"{number % 7}/{number}", os.urandom(5000 if number % 3 else 10))
    (source / "link").symlink_to("/etc")
    ann("put", source / "0", "/in/0")
    arguments, before = (source, "--user", "ann", "--into", "/in"), contents(source)
    for folder in (1, 4):
        running = admin.spawn("admin", "import", *arguments)
        eventually(lambda folder=folder: ann.attempt("ls", f"/in/{folder}").text)
        running.stop(signal.SIGKILL)
    report(admin, *arguments)
    assert report(admin, *arguments) == report(admin, *arguments, "--verify") == {"unchanged": 1501}
    ann("get", "/in", "back")
    assert contents(work / "back") == contents(source) == before
    write(source / "1/1", "changed")
    (source / "2/2").unlink()
    assert report(admin, *arguments, "--yes") == {"versions": 1, "bytes": 7, "removed": 1, "unchanged": 1499}
    source.rename(work / "unmounted")
    source.mkdir()
    assert "not mounted" in report(admin, *arguments, "--yes", code=4)["pending"]
    assert ann("cat", "/in/1/1").text == "changed"


@pytest.mark.slow
def test_a_dry_run_names_the_folder_that_lies_too_deep(cluster):
    cluster.up("--no-search")
    old = OldSystem(cluster, "ann")
    for depth in range(1, 301):
        old.folder(f"d{depth}", f"d{depth - 1}" if depth > 1 else None)
    found = old.run("--dry-run", code=1)
    assert (found["folders"], "d257: its path of 257 components" in found["failed"]) == (256, True)


@pytest.mark.slow
def test_what_does_not_fit_the_quota_is_refused_before_the_first_change(cluster, work):
    cluster.up("--no-search")
    ann, admin = cluster.user("ann", "--quota", "10000"), cluster.admin
    arguments = (work / "disk", "--user", "ann", "--into", "/in")
    for name in ("a", "sub/b", "sub/c"):
        write(work / "disk" / name, name[-1] * 4000)
    for options in (("--dry-run",), ()):
        found = report(admin, *arguments, *options, code=1)
        assert "leaves 10000 bytes, and the new content needs 12000" in found.pop("failed")
        assert (found, ann.json("ls", "/")) == ({"skipped": 5}, [])
    (work / "disk/sub/c").unlink()
    ann("put", work / "disk", "/in")
    assert report(admin, *arguments) == {"unchanged": 2}, "what is here already needs no room"
    write(work / "disk/a", "A" * 5000)
    assert report(admin, *arguments)["versions"] == 1, "a new version needs only what it adds"


@pytest.mark.slow
def test_a_later_pass_undoes_nothing_and_says_so_whatever_its_path(cluster, work):
    cluster.up("--no-search")
    ann, admin, options = cluster.user("ann"), cluster.admin, ("--user", "ann", "--into", "/in/old")
    for name in ("deleted", "edited", "same"):
        write(work / "disk" / name, name)
    report(admin, work / "disk", *options)
    ann("rm", "/in/old/deleted")
    ann("put", "-", "/in/old/edited", stdin="ours")
    assert report(admin, work / "disk", *options) == {"unchanged": 1, "spared": 2}
    rewrite(work / "disk/edited", "EDITED")
    assert "edited: it was changed both" in report(admin, work / "disk", *options)["kept"]
    (work / "disk").rename(work / "mounted")
    kept = report(admin, work / "mounted", *options)["kept"]
    assert sorted(line.split(":")[0] for line in kept.splitlines()) == ["deleted", "edited"]
    assert tree(ann) == {"in/old/edited": "ours", "in/old/same": "same"}
    assert report(admin, work / "mounted", "--user", "ann", "--into", "/in")["files"] == 3, "another folder gets all"


@pytest.mark.slow
def test_an_export_without_checksums_has_its_content_compared(old, work):
    old.file("note", None, "first")
    version = old.lines["note"]["versions"][0]
    del version["sha256"]
    old.run()
    assert old.run() == {"unchanged": 1}
    rewrite(work / "old" / version["path"], "other")
    assert old.run()["versions"] == 1
    assert tree(old.sign_in("ann")) == {"note": "other"}
