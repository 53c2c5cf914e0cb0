"""Writes what feature level 16 stores into a directory that is being frozen, and uses it once that is opened.

Dora comes from a directory. She manages the team folder Sales, and her tablet has let a guest into it.
Every namespace makes each description of the cluster slower, so the features share these few.
"""

from harness.frozen_node import FrozenNode, content
from harness.frozen_state import differences
from harness.scim import USERS, Scim
from harness.trees import write
from harness.waiting import eventually
from harness.web_api import PASSWORD, Browser, Json, expect, new_user, sign_in

GUEST = "guest@example.org"
BROUGHT_ID, BROUGHT_SECRET = "an-old-key", "the secret of an old key"
IMPORTED_MS = 1_000_000_000_000
RULES = {"invitations": ["sales-marketing"], "public_buckets": "forbidden", "default_quota": 10**10, "removals": 5}
ARCHIVE_KEEPS = {"daily": 40, "years": 30}


def bearer(node: FrozenNode, token: str) -> Browser:
    return Browser(node.cluster.web, authorization=f"Bearer {token}")


def session(node: FrozenNode, name: str) -> Browser:
    browser = Browser(node.cluster.web)
    expect(browser.open_session(name, PASSWORD), 200)
    return browser


def set_active(scim: Scim, user: str, is_active: bool) -> None:
    expect(scim.patch(f"{USERS}/{user}", {"op": "replace", "value": {"active": is_active}}), 200)


def import_directory(node: FrozenNode) -> dict[str, int]:
    """One pass into dora's home. Returns the counts that are not 0."""
    write(node.cluster.work / "old-disk/imported", content("imported"), time=IMPORTED_MS * 10**6)
    # A source is known by its absolute path, and this one is the same wherever the fixture is unpacked.
    counts = node.cluster.admin.json("admin", "import", "/proc/self/cwd/old-disk", "--user", "dora")["counts"]
    return {name: count for name, count in counts.items() if count}


def add_organisation(node: FrozenNode) -> Json:
    """It needs bob, ann's bucket and the archive. Returns what the checks need."""
    admin = node.cluster.admin
    scim = add_dora(node)
    dora, desktop = session(node, "dora"), node.device("dora")
    desktop("login", "dora", "--cluster", node.cluster.accounts["dora"].cluster, "--password-stdin", stdin=PASSWORD)
    admin("group", "create", "Sales & Marketing")
    admin("group", "add", "sales-marketing", "dora")
    members = ("--manager", "dora", "--editor", "group/sales-marketing")
    team = admin.json("admin", "team", "create", "Sales", *members)["namespace_str"]
    rules = ("--invitations", "sales-marketing", "--public-buckets", "forbidden", "--default-quota", "10GB")
    admin("admin", "rules", "set", *rules, "--removals", 5, "--yes")
    expect(dora.post("/inbox", {"read": dora.query("/inbox")["items"][0]["time"], "mail": "never"}), 204)

    moved = expect(dora.put("/plan", content("plan")), 200).json()["id"]
    desktop("mv", "/plan", "/Sales")
    import_directory(node)
    # Only the import's notes tell where it has gone.
    desktop("mv", "/imported", "/renamed")

    for name in ("tax", "audit"):
        admin("admin", "hold", "set", f"id:{team}", "--name", name, "--reason", f"the {name} case")
    expect(dora.put("/Sales/evidence", b"evidence"), 200)
    desktop("rm", "/Sales/evidence")

    admin("admin", "service", "create", "app")
    node.cluster.acting_as("ann")("--namespace", "frozen", "access", "grant", "viewer", "user/app")
    brought = ("--id", BROUGHT_ID, "--password-stdin", "--prefix", "frozen/deep/")
    admin("admin", "service", "key", "app", "old", *brought, stdin=BROUGHT_SECRET)
    # The archive's base has the former retention, so only its notes have this one.
    admin("admin", "archive", "set", "archive", *(f"--{name}={count}" for name, count in ARCHIVE_KEEPS.items()))
    return {"scim": scim, "team": team, "moved": moved} | add_tablet(node, dora, team)


def add_dora(node: FrozenNode) -> Json:
    """The directory takes over her account, renames her, and has disabled her once."""
    new_user(node.cluster, "dora", "--email", "dora@example.test")
    scim = Scim(node.cluster)
    user = scim.add_user("dora")
    expect(scim.patch(f"{USERS}/{user}", {"op": "replace", "value": {"userName": "Dóra Berg"}}), 200)
    for is_active in (False, True):
        set_active(scim, user, is_active)
    return {"token": scim.token, "user": user, "group": scim.add_group("Domain Users", user)}


def add_tablet(node: FrozenNode, dora: Browser, team: str) -> Json:
    """It makes a token, invites the guest into the team folder, and locks a file there."""
    made = expect(dora.post("/tokens", {"name": "tablet", "opens_account": True}), 200).json()
    tablet = bearer(node, made["token"])
    script = expect(tablet.post("/tokens", {"name": "script"}), 200).json()["token"]
    url = expect(tablet.post("/invitations", {"email": GUEST}), 200).json()["url"]
    sign_in(Browser(node.cluster.web), GUEST, url.rsplit(":", 1)[1])
    granted = tablet.post("/access", {"ns": team, "changes": [{"who": GUEST, "role": "editor"}]})
    assert granted.json()["results"] == [{"ok": True}], granted
    expect(tablet.post("/locks", {"path": "/Sales/plan"}), 204)
    return {"tablet": made["id"], "script": script}


def check_organisation(node: FrozenNode, kept: Json) -> None:
    """It can run only once, since it lifts the holds and removes the tablet."""
    dora = session(node, "dóra berg")
    inbox = dora.query("/inbox")
    assert inbox["mail"] == "never", "an inbox keeps its setting"
    assert not any(item["is_new"] for item in inbox["items"]), "and what was read"
    assert dora.query(f"/items/{kept['moved']}")["path"] == "/Sales/plan", "an id follows a file to another owner"
    assert import_directory(node) == {"unchanged": 1}, "a repeated import changes nothing"
    assert "imported" not in dora.names("/")
    (version,) = dora.query("/versions", path="/renamed")["versions"]
    assert version["committed"] == IMPORTED_MS, "an imported version has its time in the source"
    check_rules_and_team(node)
    check_team_holds(node, kept["team"])
    check_brought_key(node)
    check_guest_and_tablet(node, kept)
    check_scim(node, dora, kept["scim"])


def check_rules_and_team(node: FrozenNode) -> None:
    admin, bob = node.cluster.admin, node.browser("laptop")
    assert list(differences(RULES, admin.json("admin", "rules", "show"))) == [], "the rules are unchanged"
    refused = expect(bob.post("/invitations", {"email": "other@example.org"}), 403)
    assert "does not allow you" in refused.text, "and they apply"
    admin("group", "add", "sales-marketing", "bob")
    assert "Sales" in bob.names("/"), "a group's new member gets its team folder"
    assert bob.get("/Sales/plan").body == content("plan")
    # His home is described with a certificate, for which groups do not count.
    node.device("laptop")("rm", "-r", "/Sales")


def check_team_holds(node: FrozenNode, team: str) -> None:
    trash = node.device("dora").with_options("--namespace", f"id:{team}", "trash")
    for name in ("tax", "audit"):
        assert "legal hold" in trash.refusal("empty", "--yes"), "each of several holds keeps the trash"
        node.cluster.admin("admin", "hold", "lift", f"id:{team}", "--name", name)
    trash("empty", "--yes")


def check_brought_key(node: FrozenNode) -> None:
    key = f"{BROUGHT_ID}:{BROUGHT_SECRET}"
    assert node.s3(key, "frozen/deep/key").text == "an object\n", "a key that an application has brought works"
    assert "AccessDenied" in node.s3_refusal(key, "frozen"), "only below its prefix"


def check_guest_and_tablet(node: FrozenNode, kept: Json) -> None:
    guest, script = session(node, GUEST), bearer(node, kept["script"])
    plan = f"/content?ns={kept['team']}&path=/plan"
    assert [each.request("GET", plan).body for each in (guest, script)] == [content("plan")] * 2
    assert guest.put("/own", b"own").status == 507, "a guest has no storage"
    ended = node.device("dora").json("device", "remove", kept["tablet"], "--with-made")
    assert ended["remaining"] == [f"invitation of {GUEST}"]
    statuses = [each.request("GET", plan).status for each in (guest, script)]
    assert statuses == [403, 401], "a device takes along the share and the token that it has made"


def check_scim(node: FrozenNode, dora: Browser, kept: Json) -> None:
    scim = Scim(node.cluster, kept["token"])
    assert scim.find(USERS, 'userName eq "Dóra Berg"') == [kept["user"]], "a directory finds its person"
    assert scim.find("/Groups", 'displayName eq "Domain Users"') == [kept["group"]], "and its group"
    assert scim.members(kept["group"]) == [kept["user"]]
    set_active(scim, kept["user"], False)
    assert dora.get("/renamed").status == 401, "and disables her"
    set_active(scim, kept["user"], True)


def check_lock_ends_with_device(node: FrozenNode, kept: Json) -> None:
    """Only within a week of the freezing."""
    node.cluster.admin("group", "add", "sales-marketing", "bob")
    bob = node.browser("laptop")
    assert "Sales" in bob.names("/")
    assert bob.put("/Sales/plan", b"new").status == 423, "a lock holds"
    node.device("dora")("device", "remove", kept["tablet"])
    assert bob.put("/Sales/plan", b"new").status == 200, "until the device that took it is removed"


def check_archive_notes(node: FrozenNode) -> None:
    """It turns the archive on again, which then changes."""
    keeps = node.cluster.admin.json("admin", "archive", "set", "archive")["keeps"]
    assert list(differences(ARCHIVE_KEEPS, keeps)) == [], "an archive remembers its retention"


def add_ignore_rules(node: FrozenNode) -> None:
    """The running mount keeps a file local by an ignore file that is then removed elsewhere."""
    laptop, drive = node.device("laptop"), node.mount.path
    laptop("put", "-", "/drive/.cloudsyncignore", stdin="*.o\n")
    eventually((drive / ".cloudsyncignore").exists)
    (drive / "old.o").write_bytes(content("ignored"))
    eventually(lambda: node.mount.status()["ignored"] == 1)
    laptop("rm", "/drive/.cloudsyncignore")
    eventually(lambda: not (drive / ".cloudsyncignore").exists())


def check_ignore_rules(node: FrozenNode) -> None:
    (node.mount.path / "new.o").write_bytes(content("ignored"))
    assert eventually(lambda: node.mount.status()["ignored"] == 2), "the saved rules keep an old and a new file local"
