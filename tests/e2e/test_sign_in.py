"""Single sign-on on a single node, with a simulated browser and provider."""

import re
import subprocess
from urllib.parse import parse_qs, urlsplit

import pytest
import requests

from harness import ROOT, eventually
from harness.provider import Provider
from harness.scim import USERS, Scim
from harness.web_api import PASSWORD, Browser, expect, new_user

pytestmark = pytest.mark.slow


@pytest.fixture
def provider(cluster, sandbox, work):
    """Bob has an account with a password."""
    provider = Provider(sandbox)
    settings = f'[sign_in]\nissuer = "{provider.issuer}"\nclient_id = "cloudsync"\ncreate = true\nperiod = 1\n'
    (work / "sign-in.toml").write_text(settings)
    cluster.up("--sign-in", "sign-in.toml")
    assert cluster.create_account("bob"), "an account with a password is created"
    return provider


def new_browser():
    browser = requests.Session()
    browser.trust_env = False
    return browser


def begin_login(cluster, name, *options):
    """The waiting command and the URL that it printed, or None if it gave up."""
    command = cluster.acting_as(name).with_options("login", "--sso", "--cluster", cluster.accounts["bob"].cluster)
    login, pattern = command.spawn(*options, stdin=subprocess.PIPE), re.compile(r"(http://\S*/authorize\S*)\s")
    cluster.sandbox.cleanup.callback(login.child.stdin.close)
    eventually(lambda: not login.is_running or pattern.search(login.output))
    found = pattern.search(login.output)
    return login, found and found[1]


def sign_in_with_browser(cluster, name):
    """The exit code, and what the browser and the command showed."""
    login, url = begin_login(cluster, name)
    page = new_browser().get(url).text
    return login.wait(), page + login.output


def sign_in_by_paste(cluster, name, answer):
    """Signs in from a machine without a browser. `answer` turns the printed URL into the one to paste."""
    login, url = begin_login(cluster, name, "--paste")
    if url:
        login.child.communicate(f"{answer(url)}\n".encode())
    return login.wait(), login.output


def redirect(url):
    return new_browser().get(url, allow_redirects=False).headers["location"]


def forged_redirect(url):
    return f"?code=guess&state={parse_qs(urlsplit(url).query)['state'][0]}"


def test_the_first_sign_in_creates_an_account(cluster, provider):
    admin, ann = cluster.admin, cluster.acting_as("ann")
    assert admin("group", "create", "design"), "a group is created"
    provider.knows_visitor_as("7", "ann", "/design")
    assert "You can close this page" in sign_in_with_browser(cluster, "ann")[1], "ann signs in through the provider"
    assert "user/ann" in ann("whoami"), "ann gets an account"
    assert ann("put", ROOT / "README.md", "/README.md"), "ann gets a home"
    assert "user/ann" in admin("group", "members", "design"), "ann joins the group in her claim"

    provider.knows_visitor_as("7", "ann-lee")
    code, _ = sign_in_by_paste(cluster, "ann2", redirect)
    assert code == 0, "she signs in under a new name from a machine without a browser"
    assert "user/ann" in cluster.acting_as("ann2")("whoami"), "she gets the same account"
    assert "user/ann" not in admin("group", "members", "design"), "she leaves the group when the claim is gone"

    provider.claims = {"sub": "9", "aud": ["cloudsync", "project"], "azp": "cloudsync"}
    provider.user_info = {"preferred_username": "dora"}
    assert sign_in_with_browser(cluster, "dora")[0] == 0, "dora signs in with a minimal ID token"
    assert "user/dora" in cluster.acting_as("dora")("whoami"), "she is still identified"

    assert "does not know this code" in sign_in_by_paste(cluster, "carl", forged_redirect)[1], (
        "a forged code is refused"
    )
    provider.close()
    _, output = sign_in_by_paste(cluster, "carl", forged_redirect)
    assert "cannot be reached" in output, "an unreachable provider is reported"
    assert ann("ls", "/"), "existing sessions keep working"


def test_a_leaver_is_suspended_until_they_sign_in_again(cluster, provider):
    for subject, name in (("7", "ann"), ("9", "dora")):
        provider.knows_visitor_as(subject, name)
        assert sign_in_with_browser(cluster, name)[0] == 0
    ann = cluster.acting_as("ann")
    ann("put", "-", "/note", stdin="mine")
    provider.dismiss("7")
    eventually(lambda: "is suspended" in ann.attempt("cat", "/note"))
    assert cluster.acting_as("dora")("ls", "/"), "the others go on"

    provider.knows_visitor_as("7", "ann")
    assert sign_in_with_browser(cluster, "ann2")[0] == 0
    assert "mine" in ann("cat", "/note"), "her first device continues"


def test_a_providers_account_has_no_password_here(cluster, provider):
    for name in ("cy", "dee"):
        new_user(cluster, name, "--email", f"{name}@example.test")
    cluster.admin("admin", "user", "link", "cy", "--subject", 8)
    Scim(cluster).add_user("dee")
    for name in ("cy", "dee"):
        expect(Browser(cluster.web).open_session(name, PASSWORD), 401, "wrong_password")
        assert "comes from the identity provider" in cluster.admin.refusal("admin", "user", "reset", name)


def test_an_existing_account_is_linked_by_provider_id(cluster, provider):
    link = cluster.admin.with_options("admin", "user", "link", "bob")
    provider.knows_visitor_as("8", "bob")
    _, shown = sign_in_with_browser(cluster, "eve")
    assert "admin user link bob --subject ID" in shown, "a matching name does not grant an existing account"
    assert "at the provider is 8" in shown, "the refusal shows the user's provider ID"
    by_name = link.attempt()
    assert "could claim the name bob" in by_name, "linking by a user-chosen name is refused"
    assert by_name.code == 1, "that refusal exits with code 1"
    assert link("--subject", 8), "the account is linked to a provider ID"
    assert "account.linked" in cluster.admin("admin", "audit"), "the audit log records the link"

    provider.knows_visitor_as("10", "bob")
    _, shown = sign_in_with_browser(cluster, "eve")
    assert "your ID at the provider is 10" in shown, "another user named bob is refused"
    provider.knows_visitor_as("8", "robert")
    assert sign_in_with_browser(cluster, "bob2")[0] == 0, "bob signs in whatever his name at the provider"
    assert "user/bob" in cluster.acting_as("bob2")("whoami"), "he gets bob's account"


def test_the_web_app_signs_in_through_the_provider(cluster, provider):
    cluster.admin("admin", "user", "link", "bob", "--subject", 8)
    provider.knows_visitor_as("8", "robert")
    api, browser = f"{cluster.web}/api/v1", new_browser()

    def destination(page):
        """Where the browser is sent after signing in. It does not go there."""
        url = f"{api}/sign-in/provider?then={page}"
        for _ in ("to the provider", "back", "to the page"):
            url = browser.get(url, allow_redirects=False).next.url
        return url

    assert browser.get(f"{api}/sign-in").json() == {"provider": True}, "the web application offers the provider"
    assert destination("/files/a") == f"{cluster.web}/files/a", "he is redirected to the requested page"
    assert browser.get(f"{api}/session").json()["login"] == "bob", "bob signs in there with a browser"
    assert destination("//example.org") == f"{cluster.web}/", "redirects stay within the application"
    stray = new_browser().get(f"{api}/sign-in/return?code=x&state=y")
    assert "begin again" in stray.text, "a callback without a pending sign-in is refused"


def test_a_directorys_former_names_lead_nowhere(cluster, sandbox, work):
    provider = Provider(sandbox)
    settings = f'[sign_in]\nissuer = "{provider.issuer}"\nclient_id = "cloudsync"\nlogin_claim = "upn"\n'
    (work / "sign-in.toml").write_text(settings)
    cluster.up("--sign-in", "sign-in.toml")
    cluster.create_account("bob")
    scim = Scim(cluster)
    renaming = {"op": "replace", "path": "userName", "value": "o'brien"}
    expect(scim.patch(f"{USERS}/{scim.add_user('ann')}", renaming), 200)
    scim.add_group("board")
    provider.claims = {"sub": "8", "upn": "ann"}
    assert "somebody else's name" in sign_in_with_browser(cluster, "namesake")[1]
    provider.claims = {"sub": "7", "upn": "O'Brien", "groups": ["board"]}
    assert sign_in_with_browser(cluster, "ann")[0] == 0
    assert cluster.acting_as("ann").json("whoami")["login"] == "ann"
    assert cluster.admin.json("group", "members", "board") == [], "only the directory fills its groups"

    rules = cluster.admin.with_options("admin", "rules", "set")
    bob = cluster.sign_in("bob")
    assert "lock out every administrator" in rules.refusal("--single-sign-on", "required", "--yes")
    cluster.admin("group", "add", "cloudsync-administrators", "ann")
    assert rules.json("--single-sign-on", "required", "--yes")["without_provider"].count("bob") == 1
    assert "only single sign-on" in bob.refusal("ls", "/")
    assert cluster.acting_as("ann")("ls", "/")
