"""The desktop client does a user's work without any server code."""

import os

import pytest

from harness import binary


@pytest.fixture
def desktop(sandbox):
    return sandbox.program(binary("cloudsync-desktop"))


def test_the_desktop_client_stores_and_syncs_files(cluster, desktop, work):
    cluster.up()
    cluster.create_account("ann")
    cluster.cloudsync = desktop
    ann, content = cluster.sign_in("ann"), os.urandom(300_000)
    assert ann("put", "-", "/stored", stdin=content), "it stores a file"
    (work / "folder").mkdir()
    (work / "folder/synced").write_text("hello")
    assert ann("sync", "--once", "folder"), "it syncs a folder"
    assert (work / "folder/stored").read_bytes() == content, "the stored file arrives"
    assert ann("cat", "/synced").text == "hello", "the folder's file is in the cluster"


def test_doctor_checks_a_file_system_without_a_sign_in(desktop, work):
    (work / "folder").mkdir()
    checks = desktop.json("doctor", "--filesystem", "folder")
    assert {"renames", "changes"} <= {check["subject"] for check in checks if check["good"]}
    assert not list((work / "folder").iterdir()), "it leaves nothing behind"
    missing = desktop.attempt("doctor", "--filesystem", "missing")
    assert (missing.code, "name an existing directory" in missing) == (3, True)


def test_the_desktop_client_offers_what_it_can_do(cluster, desktop):
    def offered(program):
        return {line.split()[0] for line in program("--help").text.split("\n\n")[2].splitlines() if line[2] != " "}

    missing = offered(cluster.cloudsync) - offered(desktop)
    assert {"sync", "mount", "put", "share", "login"} <= offered(desktop), "its help lists the user's commands"
    assert {"up", "admin"} <= missing, "and not the server's"
    for command in missing:
        refused = desktop.attempt(command)
        assert (refused.code, "install the full cloudsync" in refused) == (2, True), f"{command} is refused with advice"
    libraries = " ".join(desktop.json("version", "--licenses")["libraries"])
    assert "quinn" in libraries, "it lists its libraries"
    assert "rocksdb" not in libraries, "RocksDB is not among them"


def test_completions_and_man_pages_fit_the_desktop_client(desktop, sandbox, work):
    (work / "cloudsync").symlink_to(binary("cloudsync-desktop"))
    for name, program in [("cloudsync-desktop", desktop), ("cloudsync", sandbox.program(work / "cloudsync"))]:
        (work / "script").write_text(program("completions", "bash").text)
        ask = f'. ./script; set -- $(complete -p {name}); COMP_WORDS=({name} "") COMP_CWORD=1; "${{@: -2:1}}" {name} ""'
        offered = sandbox.run("bash", "-c", f'{ask}; echo "${{COMPREPLY[@]}}"').text.split()
        assert ("sync" in offered, "admin" in offered) == (True, False), f"{name} completes the commands that it has"
    desktop("man", "pages")
    assert (work / "pages/cloudsync-sync.1").exists(), "its commands have man pages"
    assert not list(work.glob("pages/*admin*")), "and the server's have none"
