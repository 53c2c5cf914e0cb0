"""Signing in by the web address, the tunnel through the web port, and the desktop client's packages."""

import os
import tomllib

import pytest

from harness import binary, eventually
from harness.certificates import NEW_KEY, Certificate
from harness.delay import DelayingRelay
from harness.devices import Device
from harness.http_server import HttpServer, Reply
from harness.network import new_namespace
from harness.office import Login, connection
from harness.web_api import PASSWORD, Browser, expect, new_user, token_in
from harness.web_socket import WebSocket


@pytest.fixture(scope="module")
def site(module_cluster):
    packages = module_cluster.work / "packages"
    packages.mkdir()
    (module_cluster.work / "up.toml").write_text(f'[web]\ndesktop_dir = "{packages}"\n')
    module_cluster.up("--config", module_cluster.work / "up.toml")
    return module_cluster


@pytest.fixture(scope="module")
def ann(site):
    return new_user(site, "ann")


def desktop(site, name):
    return site.sandbox.program(binary("cloudsync-desktop"), "--credentials", site.work / f"{name}.cred")


def device_names(program):
    return {device["name"] for device in program.json("device", "list")}


@pytest.mark.root
def test_the_web_port_alone_is_enough_to_sign_in_and_sync(site, ann):
    relay, port = DelayingRelay(site.sandbox, 0), int(site.web.rsplit(":", 1)[1])
    laptop, content = Device(desktop(site, "laptop"), "laptop"), os.urandom(3 << 20)
    with new_namespace():
        relay.listen(port, port)
        login = Login(laptop.cloudsync, site.web, "--no-browser", "--device", "Ann's <laptop>")
        assert ann.query(f"/approvals/{login.code.lower().replace('-', '')}")["device"] == "Ann's <laptop>"
        login.approve(ann)
        assert f"tunnel through {site.web}" in connection(laptop.cloudsync)
        laptop.once()
        (laptop.folder / "up").write_bytes(content)
        expect(ann.put("/box/down", content[::-1]), 200)
        laptop.once()
    assert (ann.get("/box/up").body, (laptop.folder / "down").read_bytes()) == (content, content[::-1])
    assert "QUIC" in connection(laptop.cloudsync), "the same credentials take the direct path where there is one"


def test_the_browser_is_opened_at_the_page_of_the_code(site, ann):
    opener = site.work / "browser"
    opener.write_text('#!/bin/sh\necho "$1" >"$0.url"\n')
    opener.chmod(0o755)
    program = desktop(site, "opened").with_env(BROWSER=opener)
    login = Login(program, f"{site.web}/files/Büro?sort=name")
    login.approve(ann)
    assert eventually(opener.with_suffix(".url").read_text) == f"{site.web}/device?code={login.code}\n"
    assert program.json("whoami")["login"] == "ann"


def test_a_denied_device_gets_nothing(site, ann):
    login = Login(desktop(site, "denied"), site.web, "--no-browser")
    assert login.answer(ann, approve=False) != 0
    assert "denied in the browser" in login.process.output
    assert not (site.work / "denied.cred").exists()
    expect(ann.post(f"/approvals/{login.code}", {"approve": True}), 404, "not_found")


def test_an_approval_by_somebody_else_is_undone(site):
    bob = new_user(site, "bob")
    login = Login(desktop(site, "taken"), site.web, "--no-browser", "--as", "ann", "--device", "taken")
    assert login.answer(bob) != 0
    assert "bob approved this device, so it was signed out again" in login.process.output
    assert not (site.work / "taken.cred").exists()
    own = desktop(site, "bob")
    own("login", "bob", "--cluster", site.web, "--device", "own", "--password-stdin", stdin=PASSWORD)
    assert "own" in device_names(own)
    assert "taken" not in device_names(own)


def test_only_a_signed_in_person_can_approve(site, ann):
    owner = desktop(site, "owner")
    Login(owner, site.web, "--no-browser").approve(ann)
    owner("token", "create", "script", "--role", "viewer", "--out", site.work / "script.cred")
    text = (site.work / "script.cred").read_text()
    assert tomllib.loads(text)["web"].rstrip("/") == site.web.rstrip("/"), "a token keeps the tunnel"
    script = Browser(site.web, authorization=f"Bearer {token_in(site.work / 'script.cred')}")
    login = Login(desktop(site, "waiting"), site.web, "--no-browser", "--device", "waiting")
    expect(Browser(site.web).post(f"/approvals/{login.code}", {"approve": True}), 401, "sign_in_needed")
    expect(script.post(f"/approvals/{login.code}", {"approve": True}), 403, "denied")
    expect(ann.post("/approvals/BBBB-BBBB-BBBB", {"approve": True}), 404, "not_found")
    assert login.process.is_running
    assert "waiting" not in device_names(owner)


def test_the_tunnel_leads_to_nodes_only(site):
    def status(query):
        socket = WebSocket(Browser(site.web).connect(), f"/api/v1/tunnel{query}", {})
        socket.close()
        return socket.status

    assert [status(""), status("?node=1"), status("?node=99")] == [101, 101, 404]
    assert [status(f"?node={site.listen}"), status(f"?address={site.listen}")] == [400, 400]


@pytest.mark.parametrize(
    ("reply", "advice"),
    [
        (Reply(302, headers={"Location": "http://portal.hotel.example/?from=x"}), "network's own sign-in page"),
        (Reply(200, b"<html>Welcome to our hotel</html>"), "is not CloudSync"),
        (Reply(511), "sign in to that network"),
        (Reply(502), "is not running"),
    ],
)
def test_a_stranger_at_the_address_is_named(site, reply, advice):
    stranger = HttpServer(site.sandbox, lambda _: reply)
    assert advice in desktop(site, "stranger").refusal("login", stranger.url, "--no-browser")


def test_a_self_signed_certificate_is_accepted_once_it_is_named(site):
    def self_signed(name):
        chain, key = site.work / f"{name}.pem", site.work / f"{name}.key"
        subject = ("-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}")
        site.sandbox.run("openssl", *NEW_KEY, *subject, "-keyout", key, "-out", chain)
        return HttpServer(site.sandbox, lambda _: Reply(502), Certificate(chain, chain, key)).url, chain

    (url, own), (other_url, other) = self_signed("localhost"), self_signed("elsewhere")
    login = desktop(site, "self-signed").with_options("login")
    assert "--ca-file" in login.refusal(url)
    assert "--ca-file" in login.refusal(url, "--ca-file", other)
    assert "not valid for name" in login.refusal(other_url, "--ca-file", other)
    assert "502" in login.refusal(url, "--ca-file", own), "it gets as far as the answer"


def test_the_operators_packages_are_offered(site, ann):
    content = os.urandom(700_000)
    (site.work / "packages/cloudsync-windows-x86_64.msi").write_bytes(content)
    (site.work / "packages/notes.txt").write_text("private")
    (package,) = ann.query("/desktop")["packages"]
    assert (package["system"], package["size"]) == ("windows", len(content))
    assert ann.request("GET", f"/desktop/{package['name']}").body == content
    for name in ("notes.txt", "..%2Fup.toml"):
        expect(ann.request("GET", f"/desktop/{name}"), 404, "not_found")
    expect(Browser(site.web).request("GET", "/desktop"), 401, "sign_in_needed")
