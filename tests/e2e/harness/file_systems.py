"""Real file systems on images, and a FUSE view of a directory. They need root, and are unmounted when the test ends."""

import contextlib
import os
from collections.abc import Iterator

from harness.programs import Sandbox

# The command that formats an image, and the type to mount it as.
IMAGES = {
    "ext4": (("mkfs.ext4", "-q"), "ext4"),
    "xfs": (("mkfs.xfs", "-q"), "xfs"),
    "exfat": (("mkfs.exfat",), "exfat-fuse"),
    "ntfs": (("mkfs.ntfs", "--force", "--fast", "--quiet"), "ntfs-3g"),
}
KINDS = [*IMAGES, "bindfs"]
# XFS needs 300 MiB. Images are sparse.
IMAGE_SIZE = 1 << 30


class FileSystem:
    """An empty file system, mounted at WORK/KIND."""

    def __init__(self, sandbox: Sandbox, kind: str) -> None:
        self._sandbox, self._kind = sandbox, kind
        self._is_mounted = False
        self.path = sandbox.directory / kind
        # The image, or the directory that bindfs shows.
        self.source = sandbox.directory / f"{kind}.source"
        self.path.mkdir()
        if kind in IMAGES:
            self.source.touch()
            os.truncate(self.source, IMAGE_SIZE)
            sandbox.run(*IMAGES[kind][0], self.source)
        else:
            self.source.mkdir()
        sandbox.cleanup.callback(self._detach)
        self._mount()

    def remount(self) -> None:
        """As unplugging a disk and plugging it in again. Fails if a file is still open."""
        self._sandbox.run("umount", self.path)
        self._is_mounted = False
        self._mount()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Every write blocks in the kernel, as on a disk that hangs."""
        # Otherwise the path would name the file system around it.
        assert self.path.is_mount()
        self._sandbox.run("fsfreeze", "--freeze", self.path)
        try:
            yield
        finally:
            self._sandbox.run("fsfreeze", "--unfreeze", self.path)

    def _mount(self) -> None:
        command = ("mount", "-o", "loop", "-t", IMAGES[self._kind][1]) if self._kind in IMAGES else ("bindfs",)
        self._sandbox.run(*command, self.source, self.path)
        self._is_mounted = True

    def _detach(self) -> None:
        if self._is_mounted:
            self._sandbox.run("umount", "--lazy", self.path)
