"""What a node sends to others: invitation emails, webhooks and Web Push."""

import email
import re
import ssl

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Mailbox
from standardwebhooks import Webhook

from harness import eventually
from harness.certificates import issue_certificate
from harness.frozen_files import thaw
from harness.http_server import HttpServer, Reply
from harness.network import free_port
from harness.push_service import PushService
from harness.web_api import Browser, expect

pytestmark = pytest.mark.slow

LOOPBACK_HOOKS = 'hook_networks = ["127.0.0.0/8"]'


@pytest.fixture
def certificate(sandbox):
    return issue_certificate(sandbox)


@pytest.fixture
def ann(cluster):
    cluster.up()
    return cluster.user("ann")


def web_url(cluster):
    return f"http://127.0.0.1:{cluster.port + 2}"


def restart(cluster, *lines):
    """The lines follow `[web]`."""
    assert cluster.stop() == 0, "the cluster stops"
    return cluster.serve("[web]", f'listen = "127.0.0.1:{cluster.port + 2}"', *lines)


def open_session(cluster, login):
    browser = Browser(web_url(cluster), origin=web_url(cluster))
    expect(browser.open_session(login, cluster.accounts[login].password), 200)
    return browser


def test_an_invitation_is_mailed_and_works_once(cluster, sandbox, work, ann):
    url, mail_server = web_url(cluster), Controller(Mailbox(work / "mail"), hostname="127.0.0.1", port=free_port())
    mail_server.start()
    sandbox.cleanup.callback(mail_server.stop)
    mail = ("[mail]", f'server = "smtp://127.0.0.1:{mail_server.port}"', 'from = "CloudSync <files@example.org>"')
    assert restart(cluster, f'address = "{url}"', "invite = true", *mail), "a node with a mail server is up"
    host = open_session(cluster, "ann")
    assert host, "ann signs in"
    response = host.post("/invitations", {"email": "Carol@example.org"})
    assert response.status == 200, "she invites carol"
    invited = response.json()
    assert (invited["is_sent"], invited["login"]) == (True, "carol@example.org"), "an email is sent"
    (saved,) = (work / "mail/new").iterdir()
    message = email.message_from_bytes(saved.read_bytes())
    assert message["To"] == "Carol@example.org", "the email is addressed to carol"
    links = re.findall(r"http.*/join#.*", message.get_payload(decode=True).decode())
    assert [link.rpartition(":")[0] for link in links] == [invited["url"]], "the email has the URL, with a token"

    carol, first = Browser(url), invited["url"].rsplit(":", 1)[1]
    assert carol.open_session("carol@example.org", first).status == 200, "carol signs in"
    chosen = carol.post("/password", {"old": first, "new": "carol likes long words"})
    assert chosen.status == 204, "and chooses a password"
    reused = Browser(url).open_session("carol@example.org", first)
    assert reused.json()["code"] == "wrong_password", "the invitation no longer works"
    again = host.post("/invitations", {"email": "carol@example.org"})
    assert again.json()["code"] == "exists", "a second invitation is refused"


def test_a_mail_server_may_have_a_private_authority(cluster, sandbox, work, certificate, ann):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate.chain, certificate.key)
    mail_server = Controller(Mailbox(work / "mail"), hostname="127.0.0.1", port=free_port(), ssl_context=tls)
    mail_server.start()
    sandbox.cleanup.callback(mail_server.stop)
    mail = ("[mail]", f'server = "smtps://localhost:{mail_server.port}"', 'from = "files@example.org"')
    for name, authority in [("untrusted", ""), ("trusted", certificate.authority)]:
        cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CA_FILE=authority)
        restart(cluster, f'address = "{web_url(cluster)}"', "invite = true", *mail)
        invited = open_session(cluster, "ann").post("/invitations", {"email": f"{name}@example.org"})
        assert invited.json()["is_sent"] == (name == "trusted")
    (saved,) = (work / "mail/new").iterdir()
    message = email.message_from_bytes(saved.read_bytes())
    assert re.fullmatch(r"<\w+@example\.org>", message["Message-ID"])
    assert message["MIME-Version"] == "1.0"


def start_receiver(sandbox, certificate, port=0):
    """The URL of a webhook on loopback, and the requests that it has received."""
    deliveries = []

    def receive(request):
        deliveries.append(request)
        return Reply(204)

    return f"{HttpServer(sandbox, receive, certificate, port).url}/changes", deliveries


@pytest.fixture
def receiver(sandbox, certificate):
    return start_receiver(sandbox, certificate)


def listed_by_doctor(cluster):
    findings = cluster.admin.attempt("-o", "json", "doctor").json()
    return [finding["found"] for finding in findings if finding["subject"] == "webhooks"]


def test_webhooks_stay_out_of_private_networks(cluster, certificate, receiver, ann):
    url, deliveries = receiver
    for spelling in ("localhost", "127.0.0.1", "[::ffff:127.0.0.1]", "2130706433"):
        assert "web.hook_networks" in ann.refusal("webhook", "create", url.replace("localhost", spelling))
    assert listed_by_doctor(cluster) == []
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_CA_FILE=certificate.authority)
    restart(cluster, LOOPBACK_HOOKS)
    ann("webhook", "create", url)
    ann("mkdir", "/allowed")
    eventually(lambda: ann.json("webhook", "list")[0]["told"] and deliveries)
    (listed,) = listed_by_doctor(cluster)
    assert listed.startswith(f"{url.removesuffix('/changes')} goes to the private address"), "without its path"
    assert "created by user/ann" in listed

    restart(cluster)
    deliveries.clear()
    ann("mkdir", "/forbidden")
    problem = eventually(lambda: ann.json("webhook", "list")[0]["problem"])
    assert "private network" in problem, "each delivery is checked"
    assert "127.0.0.1" not in problem
    assert deliveries == []


def test_a_private_webhook_of_a_release_keeps_working(cluster, sandbox):
    port = thaw(cluster, "v15-webhook")["port"]
    certificate, ann = issue_certificate(sandbox), cluster.acting_as("ann")
    url, deliveries = start_receiver(sandbox, certificate, port)
    trusting = cluster.cloudsync.with_env(CLOUDSYNC_WEB__HOOK_CA_FILE=certificate.authority)
    cluster.cloudsync = trusting.with_env(CLOUDSYNC_WEB__HOOK_NETWORKS="127.0.0.0/8")
    cluster.up("--no-search")
    ann("mkdir", "/new")
    assert eventually(lambda: deliveries)
    assert url.removesuffix("/changes") in listed_by_doctor(cluster)[0]

    assert cluster.stop() == 0
    cluster.cloudsync = trusting
    cluster.up("--no-search")
    deliveries.clear()
    ann("mkdir", "/forbidden")
    problem = eventually(lambda: ann.json("webhook", "list")[0]["problem"])
    assert ("private network" in problem, deliveries) == (True, []), "it gains no reach by the upgrade"


def test_a_webhook_receives_signed_events(cluster, certificate, receiver, ann):
    bob, (url, deliveries) = cluster.user("bob"), receiver
    restart(cluster, f'hook_ca_file = "{certificate.authority}"', LOOPBACK_HOOKS)
    secret = ann("webhook", "create", url).text.strip()
    assert secret, "ann creates a webhook for her home"
    assert bob.attempt("--namespace", "~ann", "webhook", "create", url).code == 1, "bob cannot create one there"
    assert ann("mkdir", "/new"), "ann's home changes"
    (delivery,) = eventually(lambda: deliveries)
    event = Webhook(secret).verify(delivery.body, dict(delivery.headers))
    assert event, "the webhook receives a signed event"
    assert event["type"] == "namespace.changed", "the event has its type and journal position"
    assert event["data"]["seq"] > 0
    (hook,) = ann.json("webhook", "list")
    assert hook["problem"] == "", "the webhook reports no problem"
    assert ann("webhook", "remove", hook["webhook"]), "the webhook is removed"


def test_web_push_reaches_only_those_concerned(cluster, sandbox, certificate, ann):
    """Every message is read in order, so one that should not have been sent fails a later check."""
    service, group = PushService(sandbox, certificate), cluster.admin.with_options("group")
    trust, allowed = f'hook_ca_file = "{certificate.authority}"', f'push_services = ["localhost:{service.port}"]'

    def subscribe(browser, endpoint, keys=service.subscription_keys):
        return browser.request_json("PUT", "/push", {"endpoint": endpoint, "keys": keys})

    def share(name, member):
        ann("mkdir", f"/{name}")
        return ann("share", f"/{name}", member, "--role", "editor")

    for login in ("bob", "carl", "dora"):
        cluster.create_account(login)
    group("create", "staff")
    group("create", "design")
    group("add", "staff", "group/design")
    assert group("add", "design", "carl"), "carl is in a nested group"
    assert restart(cluster, trust, allowed), "the operator allows the local push service"
    browsers = {login: open_session(cluster, login) for login in ("ann", "bob", "carl")}
    for login, browser in browsers.items():
        assert subscribe(browser, f"{service.url}/{login}").status == 204, f"{login} subscribes"
    bob = browsers["bob"]
    service.server_key = bob.query("/push")["server_key"]
    assert "must have the form" in subscribe(bob, f"http://localhost:{service.port}/bob").text, "plain HTTP is refused"
    unlisted = subscribe(bob, f"https://127.0.0.1:{service.port}/bob")
    assert "web.push_services" in unlisted.text, "an unlisted service is refused"
    malformed = subscribe(bob, f"{service.url}/bob", {"p256dh": "AAAA", "auth": "AAAAAAAAAAAAAAAAAAAAAA"})
    assert "P-256" in malformed.text, "a malformed key is refused"

    assert restart(cluster, trust, allowed), "the server restarts"
    share("Trip", "bob")
    assert service.next_message() == "/bob shared Trip by ann", "a share is announced, signed and encrypted"
    ann("mkdir", "/Trip/a")
    assert service.next_message() == "/bob changed Trip by ann", "a change is announced, but not to its author"
    assert ann("mkdir", "/Trip/b"), "a second change is held back"
    file = expect(browsers["ann"].put("/Trip/map.png", b"map"), 200).json()["id"]
    expect(browsers["ann"].post(f"/comments/{file}", {"text": "Look", "mentions": ["carl", "bob"]}), 200)
    assert service.next_message() == "/bob mentioned map.png by ann", "a mention is not, and needs access"
    share("Plans", "group/staff")
    assert service.next_message() == "/carl shared Plans by ann", "members of nested groups are notified"
    group("remove", "design", "carl")
    assert ann("mkdir", "/Plans/a"), "a former member is not"
    expect(bob.request("DELETE", "/session"), 204)
    assert share("Later", "bob"), "nor is someone who signed out"
    expect(browsers["carl"].request("DELETE", "/push"), 204)
    assert share("Quiet", "carl"), "nor someone who unsubscribed"
    assert open_session(cluster, "bob").query("/push")["endpoint"] is None, (
        "a new session starts without a subscription"
    )

    dora = open_session(cluster, "dora")
    assert subscribe(dora, f"{service.url}/gone").status == 204, "dora subscribes with an expired endpoint"
    share("Last", "dora")
    assert service.next_message() == "/gone shared Last by ann", "the push service responds with 410"
    assert eventually(lambda: dora.query("/push")["endpoint"] is None), "which ends the subscription"

    assert restart(cluster, trust, "push_services = []"), "the operator turns notifications off"
    assert browsers["ann"].query("/push")["server_key"] is None, "which the API reports"
    assert service.unread == [], "nothing else was sent"
