"""Accounts on a single node: sign-in, homes, grants, revocation, tokens, groups, quotas and the audit log."""

import os

import pytest

CONTENT = os.urandom(200_000)


@pytest.fixture
def admin(cluster):
    cluster.up()
    return cluster.admin


@pytest.fixture
def ann(cluster, admin, work):
    """She has one file."""
    ann = cluster.user("ann", "--name", "Ann Lee", "--quota", "1MB")
    (work / "file").write_bytes(CONTENT)
    assert ann("put", "file", "/file"), "ann stores a file in her home"
    return ann


@pytest.fixture
def bob(cluster, admin):
    return cluster.user("bob")


@pytest.mark.slow
def test_a_new_account_is_told_the_web_address(cluster, admin):
    cluster.stop()
    cluster.serve('web.address = "https://files.test"')
    cluster.wait_until_healthy()
    said = admin("admin", "user", "create", "ann").text
    assert ("cloudsync login https://files.test" in said, "--cluster" in said) == (True, False)


def test_accounts_sign_in_and_out(cluster, admin):
    account = cluster.create_account("ann")
    assert account, "accounts are created"
    assert cluster.create_account("bob"), "a second account is created"
    assert "looks like bob" in admin.attempt("admin", "user", "create", "b0b"), "a lookalike name is reported"
    admin("admin", "user", "create", "cat", "--email", "cat@example.org")
    assert "looks like cat" in admin.attempt("admin", "user", "create", "dog", "--email", "Cat@example.org")
    assert "never given twice" in admin.refusal("admin", "user", "create", "ann"), "a name cannot be reused"
    assert (ann := cluster.sign_in("ann")), "ann signs in"
    assert (bob := cluster.sign_in("bob")), "and so does bob"
    eve = cluster.acting_as("eve").with_options("login", "ann", "--cluster", account.cluster, "--password-stdin")
    assert "wrong name or password" in eve.refusal(stdin="wrong horse"), "a wrong password is refused"
    assert "user/ann" in ann("whoami"), "whoami names the user"
    assert "temporary password" in ann.refusal("passwd", "--password-stdin", stdin=f"{account.password}\n" * 2)
    passwords = f"{account.password}\nanother horse\n"
    assert ann("passwd", "--password-stdin", stdin=passwords), "ann changes her password"
    assert admin("admin", "user", "disable", "bob"), "an account is disabled"
    assert "is disabled" in bob.refusal("ls", "/"), "the disabled account is refused"
    assert ann("logout"), "ann signs out"
    assert ann.attempt("ls", "/").code == 1, "her commands then fail"


def test_a_home_is_private(admin, ann, bob):
    assert ann("cat", "/file").stdout == CONTENT, "and gets it back"
    assert "has not shared" in bob.refusal("--namespace", "~ann", "ls", "/"), "bob does not see it"
    visitor = admin.with_options("--namespace", "~ann")
    assert "break-glass" in visitor.refusal("cat", "/file"), "an administrator cannot read it"
    assert visitor("admin", "break-glass", "--reason", "a court order"), "an administrator takes break-glass access"
    assert visitor("cat", "/file").stdout == CONTENT, "the administrator can read"
    assert "a court order" in admin("admin", "audit"), "the audit log records the reason"


def test_a_viewer_reads_until_revoked(cluster, ann, bob):
    visitor = bob.with_options("--namespace", "~ann")
    assert ann("access", "grant", "viewer", "bob"), "ann grants bob access"
    assert visitor("cat", "/file").stdout == CONTENT, "bob can read"
    assert "may not add files" in visitor.refusal("mkdir", "/x"), "bob cannot write"
    assert "bob is viewer: by user/ann" in ann("access", "explain", "bob"), "access explain shows the grant"
    assert "~ann" in bob("access", "reach"), "access reach lists ann's home for bob"
    assert ann("access", "revoke", "bob"), "ann revokes bob's access"
    home = f"id:{cluster.accounts['ann'].home}"
    assert "ask its owner" in bob.refusal("--namespace", home, "ls", "/"), "the revocation applies at once"


def test_an_uploader_only_adds_files(cluster, ann, bob):
    grant = ann.with_options("access", "grant")
    assert "add --partly" in grant.refusal("viewer", "bob", "nobody"), "a grant with unknown names is refused"
    partly = grant.attempt("--partly", "uploader", "bob", "nobody")
    assert partly.code == 1, "--partly grants the known names: exit code 1"
    uploader = bob.with_options("--namespace", f"id:{cluster.accounts['ann'].home}")
    assert uploader("put", "file", "/from-bob"), "an uploader adds a file"
    assert "may not look into" in uploader.refusal("ls", "/"), "the uploader cannot list files"
    assert "may not read" in uploader.refusal("cat", "/from-bob"), "the uploader cannot read his own file"


def test_a_quota_and_an_export_cover_all_namespaces_of_a_user(admin, ann, work):
    (work / "large").write_bytes(os.urandom(900_000))
    assert "quota" in ann.refusal("put", "large", "/large"), "the quota is enforced"
    assert admin("admin", "namespace", "create", "plans", "--owner", "user/ann"), "she gets another namespace"
    plans = ann.with_options("--namespace", "plans")
    assert "quota" in plans.refusal("put", "large", "/large"), "her quota covers that namespace too"
    assert plans("put", "file", "/file"), "a file within the quota is stored"
    assert ann.json("export", "export")["audit_log"] is False, "ann exports her data, and learns what it lacks"
    exported = [(work / "export/files" / namespace / "file").read_bytes() for namespace in ("~ann", "plans")]
    assert exported == [CONTENT, CONTENT], "the export contains her files and metadata"
    assert "Ann Lee" in (work / "export/account.json").read_text()


def test_a_group_passes_its_access_on(admin, ann, bob):
    assert admin("group", "create", "design"), "a group is created"
    assert admin("group", "add", "design", "ann", "--manager"), "ann becomes its manager"
    assert ann("group", "add", "design", "bob"), "the manager adds a member"
    assert ann("access", "grant", "editor", "group/design"), "the group is granted access"
    assert bob("--namespace", "~ann", "mkdir", "/by-bob"), "the member can write"


def test_a_token_has_its_role_until_revoked(cluster, ann):
    made = ann("token", "create", "backup", "--role", "viewer", "--out", "backup.cred")
    assert made, "a read-only token is created"
    token = cluster.acting_as("backup")
    assert token("ls", "/"), "the token can read"
    assert "may not" in token.refusal("mkdir", "/x"), "the token cannot write"
    assert "backup" in ann("token", "list"), "it is listed"
    assert ann("token", "revoke", ann.json("token", "list")[0]["device"]), "the token is removed"
    assert "sign in again" in token.refusal("ls", "/"), "the removed token is refused at once"


def test_the_administrators_group_only_looks_at_the_cluster(admin, ann):
    assert admin("group", "add", "cloudsync-administrators", "ann"), "ann joins the administrators' group"
    assert ann("admin", "gc", "status"), "she can see garbage collection"
    commands = ["gc pause", "region add europe --first home", "region lag", "layout stage manual", "slot balance off"]
    for command in commands:
        assert "may not administer" in ann.refusal("admin", *command.split()), f"she cannot run admin {command}"


def test_accounts_are_imported_and_exported(admin, work):
    header, dora = "login,name,email,tenant,quota,state", 'dora,"Dora, D.",,1,500,active'
    (work / "people.csv").write_text(f"{header}\ncarl,Carl,c@x.org,1,,active\n{dora}\n")
    assert "created 2 accounts" in admin("admin", "user", "import", "people.csv"), "accounts are imported"
    assert dora in admin("admin", "user", "export"), "accounts are exported"
    (work / "people.csv").write_text(f"{header}\ne e,,,1,,\nfay,,,x,,\n")
    refusal = admin.refusal("admin", "user", "import", "people.csv")
    assert "line 3: tenant" in refusal, "import reports a bad line by number"
