"""Claims the build cache for this checkout: `claim_cache.py TARGET_DIRECTORY`.

Cargo compares timestamps, not contents. A fresh clone would therefore recompile everything, and an older checkout would
get a newer one's binaries. So the cache records the content and the timestamp of each file that it was built from. When
the checkout changes, a file with the recorded content gets the recorded timestamp, and any other file the current time.
"""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import time
import uuid
from pathlib import Path
from typing import TypedDict

# Incremental build state can grow by 30 GB a day, so it is deleted when less than this is free.
FREE_BYTES_MIN = 30 << 30
# Tells a fresh clone from its predecessor at the same path.
MARKER = Path(".checkout")
# Ignored by git, but embedded in the binary.
WEB_APP = Path("apps/web/dist")


class Claim(TypedDict):
    checkout: str
    marker: str
    # The digest and the modification time in nanoseconds, by path.
    files: dict[str, tuple[str, int]]


def inputs() -> list[Path]:
    """The files that a build may read, and the directories whose timestamps cargo watches."""
    listed = subprocess.run(["git", "ls-files", "-zco", "--exclude-standard"], capture_output=True, check=False)
    known = [Path(os.fsdecode(name)) for name in listed.stdout.split(b"\0")] if listed.stdout else Path().rglob("*")
    files = {path for path in known if path.is_file() and not path.is_relative_to(WEB_APP.parent)}
    return sorted({*files, WEB_APP, *WEB_APP.rglob("*")})


def digest(path: Path) -> str:
    content = path.read_bytes() if path.is_file() else repr(sorted(one.name for one in path.iterdir())).encode()
    return hashlib.sha256(content).hexdigest()


def reliable_files(claim: Claim) -> dict[str, tuple[str, int]]:
    """Leaves out the files that were edited after the claim, since a build may have seen either content."""
    checkout = Path(claim["checkout"])
    if not (checkout / MARKER).exists() or (checkout / MARKER).read_text() != claim["marker"]:
        return claim["files"]
    files = claim["files"].items()
    return {name: was for name, was in files if (checkout / name).exists() and modified(checkout / name) == was[1]}


def modified(path: Path) -> int:
    return path.stat().st_mtime_ns


def claim_cache(target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    if shutil.disk_usage(target).free < FREE_BYTES_MIN:
        for state in target.glob("*/incremental"):
            shutil.rmtree(state)
    if not MARKER.exists():
        MARKER.write_text(uuid.uuid4().hex)
    record, checkout, marker = target / "claim.json", str(Path.cwd()), MARKER.read_text()
    last: Claim = json.loads(record.read_text()) if record.exists() else Claim(checkout="", marker="", files={})
    digests = {path: digest(path) for path in inputs()}
    if (last["checkout"], last["marker"]) != (checkout, marker):
        reliable, now = reliable_files(last), time.time_ns()
        for path, content in digests.items():
            then, timestamp = reliable.get(str(path), ("", 0))
            os.utime(path, ns=(now, timestamp if then == content else now))
    files = {str(path): (content, modified(path)) for path, content in digests.items()}
    draft = record.with_suffix(".new")
    draft.write_text(json.dumps(Claim(checkout=checkout, marker=marker, files=files)))
    draft.replace(record)


if __name__ == "__main__":
    claim_cache(Path(sys.argv[1]))
