"""Freezes a data directory in the current formats, which every later version must open.

    tools/python.sh python tests/e2e/freeze.py NAME

It writes NAME.tar.xz, and NAME.json with what must be read back. A name such as v16-killed selects a scene of
harness/frozen_scenes.py. A name such as v16 selects the general fixture.

That directory contains inline, chunked, versioned and pre-1970 files; directories, links and copies; trash entries;
namespaces, one of them split off; rotated keys; a content policy; a moved slot; an account with a group, a retention
policy, a pinned version and an S3 object; a shared folder and one in the trash, links, a file shared with one person,
marks, a conflict, a search index, a synced folder, a mount, live documents with a comment, a rewind, a hidden file,
holds, an erased person, locked files and objects, app passwords, a dated photo, a scan and an organisation. The cluster
has been restored from a backup, has changed its profile, split partitions and erasure coded its cold chunks. A backup
and an archive of all that lie beside it.

CLOUDSYNC_BIN selects the program that writes it. It needs FUSE. See docs/internals/formats/README.md.
"""

import argparse
import contextlib
import hashlib
import itertools
import os
import re
import shutil
import signal
import tempfile
from pathlib import Path
from typing import Any

from harness import ROOT, Cluster, Program, Sandbox, eventually
from harness.archives import archived
from harness.dav import Dav, app_password
from harness.editor import Editor
from harness.frozen_files import FROZEN, pack
from harness.frozen_node import FrozenNode, content, fixed_ports, new_address
from harness.frozen_organisation import add_ignore_rules, add_organisation
from harness.frozen_scenes import SCENES, Scene
from harness.frozen_state import Inspector
from harness.pictures import png
from harness.web_api import Browser, expect

MODIFIED = "2026-01-02T03:04:05.678901234Z"
RETAINED_UNTIL = "2100-01-01T00:00:00Z"


class Freezer:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        # A restore compares every placement group, which takes minutes with the default number.
        settings = {"CLOUDSYNC_CLUSTER__PG_COUNT": 64, "CLOUDSYNC_GC__STRIPE_AFTER": 1}
        self.cluster.cloudsync = self.cluster.cloudsync.with_env(**settings)
        self.node = FrozenNode(cluster, cluster.listen)
        self.admin, self.work = cluster.admin, cluster.work
        # The digest of every version, by namespace, path and number.
        self.versions: dict[str, dict[str, dict[str, str]]] = {}
        # tar keeps only whole seconds exactly.
        self._seconds = itertools.count(1_767_225_601)

    def put(self, path: str, size: int, modified: str = MODIFIED, mode: int = 0o644, namespace: str = "home") -> None:
        """Stores a new version and records its content. Ann owns every namespace but `home`."""
        file, data = self.work / "file", os.urandom(size)
        file.write_bytes(data)
        file.chmod(mode)
        self.cluster.sandbox.run("touch", "-d", modified, file)
        owner = self.admin if namespace == "home" else self.cluster.acting_as("ann")
        owner("--namespace", namespace, "put", file, path)
        versions = self.versions.setdefault(namespace, {}).setdefault(path, {})
        versions[str(len(versions) + 1)] = hashlib.sha256(data).hexdigest()

    def write(self, file: Path, text: str) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content(text))
        seconds = next(self._seconds)
        os.utime(file, (seconds, seconds))

    def stop(self) -> None:
        assert self.cluster.stop(signal.SIGINT) == 0

    def start_from_backup(self) -> None:
        self.node.start()
        self.admin("mkdir", "-p", "/dir/below/deep")
        self.put("/inline", 1000)
        self.admin("admin", "backup", "create", "first-backup")
        self.stop()
        shutil.rmtree(self.work / "data/meta")
        self.admin("admin", "backup", "restore", "first-backup", "--data", "data")
        self.node.start()
        self.cluster.wait_until_healthy()

    def add_files(self) -> None:
        admin = self.admin
        self.put("/empty", 0)
        self.put("/dir/old", 3000, "1965-03-01T12:00:00.123456789Z", mode=0o751)
        self.put("/dir/chunked", 120_000)
        self.put("/dir/versions", 20_000)
        self.put("/dir/versions", 500)
        self.put("/dir/below/gone", 2000)
        admin("admin", "key", "rotate")
        self.put("/dir/versions", 30_000, "1969-12-31T23:59:59.999999999Z")
        self.put("/after-rotation", 15_000)
        self.put("/dir/below/replaced", 700)
        admin("ln", "../inline", "/dir/link")
        admin("cp", "/dir/old", "/dir/below/copy")
        admin("mv", "/after-rotation", "/dir/below/deep/moved")
        admin("mv", "-f", "/dir/below/copy", "/dir/below/replaced")
        # A file that replaced another has its own history.
        del self.versions["home"]["/dir/below/replaced"]
        admin("rm", "/dir/below/gone")
        admin("mkdir", "/split")
        self.put("/split/file", 10_000)
        admin("admin", "namespace", "split", "/split")
        admin("admin", "namespace", "create", "team", "--owner", "user/ann")
        admin("admin", "cert", "issue", "user/ann", "--out", "ann.cred")
        self.put("/theirs", 4000, namespace="team")
        admin("admin", "region", "policy", "team", "home-first")
        admin("admin", "slot", "move", "home", admin.json("admin", "slot", "show", "home")["partition"] % 4 + 1)
        admin("mkdir", "-p", "/removed/with")
        self.put("/removed/with/content", 1500)
        admin("rm", "-r", "/removed")

    def grow(self) -> None:
        self.admin("admin", "cluster", "grow", "--profile", "3+3", "--tree-partitions", 5, "--index-partitions", 5)
        self.cluster.wait_for("cluster grow", lambda shape: not shape["recoding"] and not shape["splitting"])
        self.cluster.wait_until_healthy()

    def stripe_cold_chunks(self) -> None:
        def is_striped() -> bool:
            self.admin("admin", "gc", "start", "--now", "--wait")
            chunks = self.admin.json("du", "/")["cluster"]
            # With 3+3, stripes take twice their content, and replicas four times.
            return bool(chunks["disk_bytes"] < 2.05 * chunks["unique_bytes"])

        eventually(is_striped)

    def add_locked_objects(self, key: str) -> dict[str, str]:
        """Returns the address of each one's version, by key."""
        s3, until = self.node.s3, f"retain-until-date: {RETAINED_UNTIL}"
        s3(key, "locked", "-X", "PUT", "-H", "x-amz-bucket-object-lock-enabled: true")
        terms = {"compliance": ["mode: COMPLIANCE", until], "governance": ["mode: GOVERNANCE", until]}
        versions = {}
        for name, headers in (terms | {"held": ["legal-hold: ON"]}).items():
            options = [f"-Hx-amz-object-lock-{header}" for header in headers]
            version = s3(key, f"locked/{name}", "-T", "object", *options, "-w", "%header{x-amz-version-id}").text
            versions[name] = f"locked/{name}?versionId={version}"
        rule = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>3</Days></DefaultRetention></Rule>"
        body = (
            f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
        )
        s3(key, "locked?object-lock=", "-X", "PUT", "-d", body)
        return versions

    def add_ann(self) -> Inspector:
        admin = self.admin
        account = self.cluster.create_account("ann", "--quota", "5GB", "--email", "ann@example.org")
        admin("group", "create", "family")
        admin("group", "add", "family", "ann")
        admin("access", "grant", "viewer", "group/family")
        admin("policy", "set", "--newest", 7)
        admin("pin", "/dir/versions", 1, "--name", "first draft")
        inspector = Inspector(self.cluster, account.cluster)
        inspector.ann()
        (self.work / "object").write_text("an object\n")
        self.node.s3(inspector.s3_key, "frozen", "-X", "PUT")
        self.node.s3(inspector.s3_key, "frozen/deep/key", "-T", "object")
        return inspector

    def sign_in(self, login: str, name: str) -> Program:
        account, device = self.cluster.accounts[login], self.node.device(name)
        device(
            "login", login, "--device", name, "--cluster", account.cluster, "--password-stdin", stdin=account.password
        )
        return device

    def add_synced_folder(self, laptop: Program, desktop: Program) -> None:
        """The desktop wins a conflict, and the laptop is left with changes in both directions."""
        box, other = self.node.devices / "box", self.work / "desktop"
        other.mkdir()
        for name in ("docs/kept", "edited", "deleted", "conflict"):
            self.write(box / name, name)
        laptop("sync", "--once", box, "/box")
        desktop("sync", "--once", other, "/box")
        self.write(other / "conflict", "theirs")
        self.write(box / "conflict", "mine")
        desktop("sync", "--once", other, "/box")
        assert "synced, 1 conflict to resolve" in laptop.refusal("sync", "--once", box, "/box")
        self.write(box / "edited", "edited offline")
        (box / "deleted").unlink()
        desktop("put", "-", "/box/arrived", stdin=content("from the desktop"))

    def add_shared_folder(self, laptop: Program, carl: Program) -> None:
        laptop("mkdir", "/photos")
        laptop("put", "-", "/photos/one", stdin=content("photo"))
        laptop("put", "-", "/photos/AnnualReport.md", stdin="The budget covers the lighthouse.\n")
        laptop("share", "/photos", "carl", "--role", "editor")
        carl("shared", "add", f"id:{carl.json('shared')[0]['namespace']}", "/from-bob")
        laptop("link", "create", "/photos", "--out", "devices/viewer.cred")
        laptop("link", "create", "/photos", "--role", "uploader", "--out", "devices/uploader.cred")
        eventually(lambda: "/from-bob/AnnualReport.md" in carl("find", "lighthouse"))

    def add_deleted_share(self, laptop: Program) -> None:
        """A shared folder in the trash, with a file that was moved into it and a trash of its own."""
        laptop("mkdir", "/trip")
        laptop("share", "/trip", "carl")
        for name in ("moved", "removed"):
            laptop("put", "-", f"/{name}", stdin=content(name))
            laptop("mv", f"/{name}", "/trip")
        laptop("rm", "/trip/removed")
        laptop("rm", "-r", "/trip")

    def add_marks_and_terms(self, laptop: Program) -> None:
        """Bob marks a file, and shares it with carl with a message."""
        laptop("put", "-", "/memo", stdin=content("memo"))
        web = self.node.browser("laptop")
        for op in ("favourite", "open"):
            expect(web.post("/marks", {"op": op, "path": "/memo"}), 204)
        expect(web.post("/links", {"path": "/memo", "role": "viewer", "with": "carl", "message": "Read me"}), 200)
        expect(self.node.browser("carl").post("/shared/seen", {}), 204)

    def add_documents(self, laptop: Program) -> None:
        """One document is in its file. Another has an edit that its file lacks, because that is in the trash."""
        web = self.node.browser("laptop")
        laptop("put", "-", "/photos/caption.txt", stdin="Sunset\r\n")
        Editor.open(web, "/photos/caption.txt").type("at sea\n" * 1000).wait_for_file().disconnect()
        comment = {"text": "Where?", "mentions": ["carl"], "passage": {"quote": "sea", "start": "", "end": ""}}
        expect(web.post(f"/comments/{web.query('/entry', path='/photos/caption.txt')['id']}", comment), 200)
        laptop("put", "-", "/draft.txt", stdin="A draft")
        draft = Editor.open(web, "/draft.txt").type(" with an edit").save()
        web.change({"op": "remove", "path": "/draft.txt"})
        assert (draft.close_code(), draft.status["version"]) == (4404, 1)

    def add_threads(self) -> Any:
        """A resolved thread with an edited answer, and an open one. Returns them as bob sees them."""
        bob, carl = map(self.node.browser, ("laptop", "carl"))
        address = f"/comments/{bob.query('/entry', path='/photos/AnnualReport.md')['id']}"
        passage = {"quote": "budget", "start": "", "end": ""}
        thread = expect(bob.post(address, {"text": "Enough?", "passage": passage}), 200).json()["id"]
        answer = expect(carl.post(address, {"text": "Yes", "thread": thread}), 200).json()["id"]
        expect(carl.request_json("PATCH", f"{address}/{answer}", {"text": "Just about"}), 204)
        expect(bob.request_json("PATCH", f"{address}/{thread}", {"is_resolved": True}), 204)
        expect(carl.post(address, {"text": "And the pier?"}), 200)
        return bob.query(address)["threads"]

    def add_protection(self, laptop: Program) -> str:
        """Returns a time at which /vault/purged and /vault/rewound were there."""
        laptop("mkdir", "/vault")
        for name in ("purged", "rewound"):
            laptop("put", "-", f"/vault/{name}", stdin=content(name))
        moment = str(laptop.json("stat", "/vault/rewound")["changed_ms"])
        laptop("rm", "/vault/purged", "/vault/rewound")
        laptop("trash", "empty", "/vault", "--yes")
        laptop("rewind", "/vault/rewound", "--to", moment, "--yes")
        self.cluster.create_account("eve")
        self.admin("admin", "user", "erase", "eve", "--yes")
        return moment

    def add_holds(self, laptop: Program, carl: Program) -> Any:
        """Legal holds on a person and on a folder, and an owner's hold on a namespace. Each keeps a deleted file."""
        team = self.cluster.acting_as("ann").with_options("--namespace", "team")
        laptop("mkdir", "/case")
        folder = laptop.json("share", "/case", "ann")["namespace"]
        for owner, path in ((carl, "/evidence"), (laptop, "/case/evidence"), (team, "/evidence")):
            owner("put", "-", path, stdin=content("evidence"))
            owner("rm", path)
        self.admin("admin", "hold", "set", "~carl", "--reason", "case 7")
        self.admin("admin", "hold", "set", f"id:{folder}", "--reason", "case 8")
        team("policy", "set", "--hold")
        return {hold["reason"]: hold for hold in self.admin.json("admin", "hold", "list")}

    def add_app_passwords(self) -> dict[str, str]:
        """Bob's: three from the web app, and one from Nextcloud's login flow."""
        web = Browser(self.cluster.web)
        expect(web.open_session("bob", self.cluster.accounts["bob"].password), 200)
        revoked = expect(web.post("/tokens", {"name": "revoked"}), 200).json()
        expect(web.request("DELETE", f"/devices/{revoked['id']}"), 204)
        guest = self.node.dav("")
        flow = expect(guest.send("POST", "/index.php/login/v2", authorization=""), 200).json()
        expect(web.post(f"/approvals/{flow['login'].rpartition('code=')[2]}", {"approve": True}), 204)
        granted = guest.send("POST", f"/index.php/login/v2/poll?token={flow['poll']['token']}", authorization="")
        return {
            "editor": app_password(web, name="editor"),
            "viewer": app_password(web, name="viewer", role="viewer"),
            "revoked": revoked["token"],
            "nextcloud": expect(granted, 200).json()["appPassword"],
        }

    def add_program_locks(self, dav: Dav) -> dict[str, str]:
        """WebDAV locks on a file and on a folder. Returns their tokens, by the file that each covers."""
        expect(dav("MKCOL", "/office"), 201)
        for path in ("/open", "/office/open"):
            expect(dav("PUT", path, b"open"), 201)
        return {"/open": dav.lock("/open"), "/office/open": dav.lock("/office")}

    def finish_archive(self) -> None:
        """It is turned off once it has everything, because the cluster knows it by an absolute path."""
        archived(self.cluster)
        self.admin("admin", "archive", "drill")
        self.admin("admin", "archive", "off", "--yes")

    def add_lock(self) -> None:
        """A locked file with a WebDAV property."""
        web = self.node.browser("laptop")
        dav = Dav(web.url, web.query("/session")["login"], web.post("/tokens", {"name": "app"}).json()["token"])
        expect(dav("PUT", "/locked", content("locked")), 201)
        expect(dav.patch("/locked", "<d:set><d:prop><x:colour>red</x:colour></d:prop></d:set>"), 207)
        expect(web.post("/locks", {"path": "/locked"}), 204)

    def add_mount(self, laptop: Program) -> None:
        laptop("mkdir", "/drive")
        for name in ("read", "changed", "renamed", "removed"):
            laptop("put", "-", f"/drive/{name}", stdin=content(name))
        for file in self.node.mount.start("/drive").path.iterdir():
            file.read_bytes()

    def change_mount_offline(self) -> None:
        """Changes that the mount cannot send before it is killed."""
        drive = self.node.mount.path
        (drive / "new").mkdir()
        (drive / "new/file").write_bytes(content("written offline"))
        (drive / "changed").write_bytes(content("changed offline"))
        (drive / "renamed").rename(drive / "new/moved")
        (drive / "removed").unlink()
        self.cluster.sandbox.run("sync", drive / "new/file", drive / "changed", drive)
        self.node.mount.stop(signal.SIGKILL)

    def is_indexed(self) -> bool:
        nodes = self.admin.json("admin", "jobs")["nodes"]
        return not any(node["namespaces_behind"] + node["running"] + sum(node["waiting"].values()) for node in nodes)

    def fill(self) -> dict[str, Any]:
        """Leaves `data`, `devices`, `archive` and `backup` to be packed, and returns the manifest."""
        devices = self.node.devices
        devices.mkdir()
        self.start_from_backup()
        self.add_files()
        inspector = self.add_ann()
        self.grow()
        self.stripe_cold_chunks()
        for login in ("bob", "carl"):
            self.cluster.create_account(login)
        laptop, carl = self.sign_in("bob", "laptop"), self.sign_in("carl", "carl")
        self.add_synced_folder(laptop, self.sign_in("bob", "desktop"))
        self.add_shared_folder(laptop, carl)
        self.add_deleted_share(laptop)
        self.add_marks_and_terms(laptop)
        self.add_documents(laptop)
        vault_time = self.add_protection(laptop)
        # What precedes is in the archive's base, and what follows in its log.
        self.admin("admin", "archive", "set", "archive")
        self.cluster.wait_for("archive status", lambda status: status["content_lag_ms"] is not None)
        self.add_lock()
        passwords = self.add_app_passwords()
        added = {
            "app_passwords": passwords,
            "lock_tokens": self.add_program_locks(self.node.dav(passwords["editor"])),
            "threads": self.add_threads(),
            "organisation": add_organisation(self.node),
            "holds": self.add_holds(laptop, carl),
            "locked_objects": self.add_locked_objects(inspector.s3_key),
        }
        laptop("put", "-", "/dated.png", stdin=png(40, 30, "2001:02:03 04:05:06"))
        laptop("put", ROOT / "server/extract/samples/scan.png", "/scan 2000-01-02.png")
        eventually(lambda: "/scan" in laptop("find", "sample"))
        self.add_mount(laptop)
        add_ignore_rules(self.node)
        eventually(self.is_indexed)
        self.finish_archive()
        self.admin("admin", "backup", "create", "backup")
        manifest = inspector.describe() | added
        self.stop()
        self.change_mount_offline()
        self.cluster.sandbox.run("rm", "-rf", *devices.glob("desktop.*"), *devices.glob("*.sync"))
        return manifest | {
            "has_drives": True,
            "has_marks": True,
            "has_documents": True,
            "has_locks": True,
            "has_dates": True,
            "has_scan": True,
            "has_backup": True,
            "has_ignore_rules": True,
            "vault_time": vault_time,
            "line": self.cluster.accounts["ann"].cluster,
            # Only of the files that are still at their original paths.
            "versions": {
                name: {path: digests for path, digests in paths.items() if path in manifest["trees"][name]["history"]}
                for name, paths in self.versions.items()
            },
        }


GENERAL = Scene(lambda cluster: Freezer(cluster).fill(), ("data", "devices", "archive", "backup"))


def take(name: str, directory: Path) -> None:
    scene = SCENES.get(name.partition("-")[2], GENERAL)
    with tempfile.TemporaryDirectory() as temporary, contextlib.closing(Sandbox(Path(temporary).resolve())) as sandbox:
        cluster, work = Cluster(sandbox), sandbox.directory
        cluster.listen = new_address()
        manifest = scene.play(cluster) | {
            "name": name,
            "listen": cluster.listen,
            "made_by": cluster.cloudsync("--version").text.strip(),
            "frozen_at": int(sandbox.now()) + 1,
        }
        members = [path.name for pattern in scene.members for path in sorted(work.glob(pattern))]
        for file in pack(work, members, manifest, directory):
            print(f"{file}: {file.stat().st_size} bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name")
    parser.add_argument("directory", nargs="?", type=Path, default=FROZEN, help="tests/frozen unless given")
    arguments = parser.parse_args()
    if not re.fullmatch(rf"v[1-9][0-9]*(-({'|'.join(SCENES)}))?", arguments.name):
        parser.error(f"a name is `v` and the release's number, and for a scene `-` and one of: {', '.join(SCENES)}")
    if (archive := arguments.directory / f"{arguments.name}.tar.xz").exists():
        parser.exit(1, f"{archive} already exists, and fixtures are immutable\n")
    with fixed_ports():
        take(arguments.name, arguments.directory)


if __name__ == "__main__":
    main()
