"""Packs and unpacks the fixtures in tests/frozen: NAME.tar.xz has the directories, and NAME.json what a test must know.

`v16` is a release's general fixture, and `v16-killed` a scene that the same release has written.
"""

import json
import os
import re
import tarfile
from decimal import Decimal
from pathlib import Path
from typing import Any

from harness.cluster import Cluster
from harness.frozen_node import fixed_ports
from harness.frozen_sync import adopt, fingerprints
from harness.programs import ROOT

FROZEN = ROOT / "tests/frozen"
# It stands for the test's directory in packed text files.
WORK = b"WORK"
ROCKSDB_INFO_LOG = re.compile(r"LOG(\.old\.\d+)?")

Manifest = dict[str, Any]


def frozen_names(scene: str = "") -> list[str]:
    """The general fixtures, or those of a scene, from the oldest to the newest."""
    pattern = re.compile(rf"v(\d+){scene and f'-{scene}'}")
    found = (pattern.fullmatch(file.stem) for file in FROZEN.glob("*.json"))
    return [name[0] for name in sorted(filter(None, found), key=lambda name: int(name[1]))]


def manifest_of(name: str, directory: Path = FROZEN) -> Manifest:
    manifest: Manifest = json.loads((directory / f"{name}.json").read_text())
    return manifest


def pack(work: Path, members: list[str], manifest: Manifest, directory: Path) -> list[Path]:
    """Writes both files of the fixture that the manifest names, and returns them."""

    def portable(member: tarfile.TarInfo) -> tarfile.TarInfo:
        member.uid = member.gid = 0
        member.uname = member.gname = ""
        # Sync compares times to the nanosecond, which tarfile's floats do not hold.
        member.pax_headers = {"mtime": str(Decimal((work / member.name).lstat().st_mtime_ns).scaleb(-9))}
        return member

    with_paths = []
    paths = (path for member in members for path in (work / member, *work.glob(f"{member}/**/*")))
    for file in sorted(filter(Path.is_file, paths)):
        if ROCKSDB_INFO_LOG.fullmatch(file.name):
            file.unlink()
        elif bytes(work) in (data := file.read_bytes()) and b"\0" not in data:
            file.write_bytes(data.replace(bytes(work), WORK))
            with_paths.append(str(file.relative_to(work)))
    directory.mkdir(parents=True, exist_ok=True)
    description, packed = (directory / f"{manifest['name']}.{extension}" for extension in ("json", "tar.xz"))
    synced = {member: fingerprints(work / member) for member in members if (work / member / ".cloudsync").is_dir()}
    notes = {"with_paths": with_paths, "synced": synced}
    description.write_text(json.dumps(manifest | notes, indent=1, sort_keys=True) + "\n")
    # Preallocated space is beyond the end of a file, so it does not enlarge the archive.
    with tarfile.open(packed, "w:xz", preset=9) as archive:
        for member in members:
            archive.add(work / member, member, filter=portable)
    return [description, packed]


def unpack(work: Path, name: str, directory: Path = FROZEN) -> Manifest:
    manifest = manifest_of(name, directory)
    with tarfile.open(directory / f"{name}.tar.xz") as archive:
        # Debian 12's Python has no filters.
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)
        archive.extractall(work)
        for member in archive:
            nanoseconds = int(Decimal(member.pax_headers.get("mtime", member.mtime)).scaleb(9))
            os.utime(work / member.name, ns=(nanoseconds, nanoseconds), follow_symlinks=False)
    for file in (work / path for path in manifest.get("with_paths", [])):
        file.write_bytes(file.read_bytes().replace(WORK, bytes(work)))
    return manifest


def thaw(cluster: Cluster, name: str, directory: Path = FROZEN) -> Manifest:
    """Unpacks a scene, and puts the cluster at its address and its time, so that nothing in it ever expires."""
    cluster.sandbox.cleanup.enter_context(fixed_ports())
    manifest = unpack(cluster.work, name, directory)
    for folder, originals in manifest["synced"].items():
        assert adopt(cluster.work / folder, originals)
    cluster.listen = manifest["listen"]
    cluster.sandbox.set_clock(manifest["frozen_at"])
    return manifest
