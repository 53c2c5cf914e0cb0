"""The inbox and its emails, and files that are shared one by one."""

import pytest

from harness import eventually
from harness.editor import Editor
from harness.mailbox import Mailbox
from harness.network import free_port
from harness.twins import Person, link, share
from harness.web_api import Browser, expect, link_prefix
from test_comments import comment, texts


@pytest.fixture(scope="module")
def mailbox(module_cluster):
    mailbox, listen = Mailbox(module_cluster.sandbox), f"127.0.0.1:{free_port()}"
    variables = {**mailbox.variables, "CLOUDSYNC_WEB__ADDRESS": f"http://{listen}"}
    module_cluster.cloudsync = module_cluster.cloudsync.with_env(**variables)
    module_cluster.up("--web", listen)
    return mailbox


def join(cluster, *logins):
    return [Person.join(cluster, login, "--email", f"{login}@example.org") for login in logins]


def items(person):
    return [(item["kind"], item["name"], item["is_new"]) for item in person.web.query("/inbox")["items"]]


def test_shares_answers_and_requested_files_reach_the_inbox(module_cluster, mailbox):
    ann, bob = join(module_cluster, "ann", "bob")
    ann.web.mkdir("/Plans")
    address = f"/comments/{expect(ann.web.put('/Plans/a.png', b'1'), 200).json()['id']}"
    ann.cli("share", "/Plans", "bob", "--role", "editor", "--message", "Have a look")
    assert "Have a look" in mailbox.next_text("bob@example.org")
    comment(ann, address, "Yes", thread=comment(bob, address, "Too dark?")["id"])
    assert "answered you in a.png" in mailbox.next_text("bob@example.org")
    assert items(bob) == [("answered", "a.png", True), ("shared", "Plans", True)]
    expect(bob.web.post("/inbox", {"read": bob.web.query("/inbox")["items"][0]["time"], "mail": "never"}), 204)
    assert [is_new for *_, is_new in items(bob)] == [False, False]

    ann.web.mkdir("/Offers")
    share(ann, "/Offers", "bob")
    expect(Browser(ann.web.url).request("PUT", f"{link(ann, '/Offers', 'uploader')}/content?path=/o.pdf", b"1"), 200)
    assert "Offers" in mailbox.next_text("ann@example.org"), "Bob has chosen no mail"
    assert [kind for kind, *_ in items(ann)] == ["received"]
    share(ann, "/Plans", "bob", None)
    assert items(bob) == [("shared", "Offers", True)], "it shows only what he may still see"


def test_a_shared_file_counts_as_access_everywhere(module_cluster, mailbox):
    cyd, dee, eli = (Person.join(module_cluster, login) for login in ("cyd", "dee", "eli"))
    file = expect(cyd.web.put("/note.md", b"lighthouse"), 200).json()["id"]
    other = expect(cyd.web.put("/other.md", b"lighthouse"), 200).json()["id"]
    address = f"/comments/{file}"
    cyd.cli("share", "/note.md", "dee", "--role", "editor")
    made = expect(cyd.web.post("/links", {"path": "/note.md", "role": "commenter", "with": "eli"}), 200).json()
    assert comment(cyd, address, "@dee @eli", mentions=["dee", "eli"])["without_access"] == []
    assert sorted(kind for kind, *_ in items(dee)) == ["mentioned", "shared"]
    comment(eli, address, "Fine")
    assert dee.web.query(address)["threads"][1]["comments"][0]["author"]["login"] == "eli"
    Editor(dee.web, file).connect().type("old ", 0).save().wait_for_file()
    assert cyd.web.get("/note.md").text == "old lighthouse"
    assert cyd.web.query("/versions", path="/note.md")["versions"][0]["author"] == "dee"
    assert not Editor(eli.web, file).connect().status["can_edit"]
    prefix = link_prefix(dee.web.query("/shared")["files"][0]["url"])
    expect(dee.web.request("PUT", f"{prefix}/content?path=/note.md", b"new lighthouse"), 200)
    assert dee.web.request("PUT", f"{prefix}/content?path=/other.md", b"mine").status == 403
    assert eli.web.request("PUT", f"{link_prefix(made['url'])}/content?path=/note.md", b"mine").status == 403
    assert [eli.web.request("GET", path).status for path in (f"/comments/{other}", prefix)] == [403, 403]
    assert eventually(lambda: [each["name"] for each in dee.web.query("/search", q="lighthouse")["shared_files"]]) == [
        "note.md"
    ]
    expect(cyd.web.request("DELETE", f"/links/{made['id']}"), 204)
    expect(eli.web.request("GET", address), 403)
    assert (items(eli), texts(cyd, address)) == ([], [["@dee @eli"], ["Fine"]])
    cyd.cli("unshare", "/note.md", "dee")
    expect(dee.web.request("GET", address), 403)


@pytest.mark.slow
def test_a_digest_and_a_welcome_are_mailed(cluster):
    mailbox, listen = Mailbox(cluster.sandbox), f"127.0.0.1:{free_port()}"
    settings = {"CLOUDSYNC_WEB__ADDRESS": f"http://{listen}", "CLOUDSYNC_META__EXPIRY_DAY": "5"}
    cluster.cloudsync = cluster.cloudsync.with_env(**mailbox.variables, **settings)
    cluster.up("--web", listen, "--no-search")
    ann, bob = join(cluster, "ann", "bob")
    expect(bob.web.post("/inbox", {"mail": "daily"}), 204)
    for name in ("/First", "/Second"):
        ann.web.mkdir(name)
        share(ann, name, "bob")
    digest = mailbox.next_text("bob@example.org")
    assert ("shared First" in digest, "shared Second" in digest) == (True, True)

    cluster.admin.attempt("group", "create", "cloudsync-administrators")
    cluster.admin("group", "add", "cloudsync-administrators", "ann")
    rows = b"login,email\ncyd,cyd@example.org\n"
    assert ann.web.query("/session")["is_admin"]
    done = ann.web.request("POST", "/organisation/import?apply=true&welcome=true", rows, content_type="text/csv")
    assert expect(done, 200).json()["created"] == [{"login": "cyd", "password": None}]
    assert mailbox.next_link("cyd@example.org")[0] == "cyd"

    listed = "login,email\ndee,dee@example.org\neli,\n"
    partly = cluster.admin.attempt("admin", "user", "import", "-", "--welcome", stdin=listed)
    assert "eli was not welcomed: the account has no confirmed email address" in partly.output
    assert [len(line.split()) for line in partly.text.splitlines()[1:]] == [1, 2], "only Eli's password is printed"
    assert mailbox.next_link("dee@example.org")[0] == "dee"
    cluster.admin("admin", "user", "welcome", "cyd")
    assert mailbox.next_link("cyd@example.org")[0] == "cyd"
