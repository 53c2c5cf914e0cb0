"""Which mail servers a node trusts."""

import ssl

import pytest

from harness.certificates import NEW_KEY
from harness.mailbox import Mailbox
from harness.twins import Person
from harness.web_api import expect


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "trusted", "is_sent"),
    [("IP:127.0.0.1", "own", True), ("IP:127.0.0.1", "other", False), ("DNS:mail.example.org", "own", False)],
)
def test_a_mail_servers_own_certificate_counts_only_if_it_is_named(cluster, work, name, trusted, is_sent):
    for each in ("own", "other"):
        files = ("-keyout", work / f"{each}.key", "-out", work / f"{each}.pem")
        cluster.sandbox.run("openssl", *NEW_KEY, "-subj", f"/CN={each}", "-addext", f"subjectAltName={name}", *files)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(work / "own.pem", work / "own.key")
    mailbox, listen = Mailbox(cluster.sandbox, tls=tls), f"127.0.0.1:{cluster.port + 3}"
    variables = {"CLOUDSYNC_WEB__ADDRESS": f"http://{listen}", "CLOUDSYNC_CA_FILE": work / f"{trusted}.pem"}
    cluster.cloudsync = cluster.cloudsync.with_env(**variables, **mailbox.variables)
    cluster.up("--web", listen, "--no-search")
    ann = Person.join(cluster, "ann")
    expect(ann.web.post("/profile", {"name": "Ann Lee", "email": "ann@example.org"}), 204)
    assert (ann.web.post("/email/send", {}).status == 204) == is_sent
    assert mailbox.is_empty != is_sent
