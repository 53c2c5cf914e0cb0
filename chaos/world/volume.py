"""An ext4 file system on an image without a name, which vanishes with this process."""

import contextlib
import fcntl
import os
import struct
import tempfile
from collections.abc import Iterator
from pathlib import Path

from harness import Sandbox, eventually

# Images are sparse.
SIZE = 16 << 30
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
# Zeroing the inode tables would fill the image.
OPTIONS = "noinit_itable"


class Volume:
    def __init__(self, sandbox: Sandbox, path: Path, images: Path) -> None:
        """Mounts it at `path`. It takes its space from the file system of `images`."""
        self.path, self._sandbox = path, sandbox
        with tempfile.TemporaryFile(dir=images) as image:
            image.truncate(SIZE)
            source = f"/proc/{os.getpid()}/fd/{image.fileno()}"
            sandbox.run("mkfs.ext4", "-qF", "-m0", "-E", "lazy_itable_init,lazy_journal_init,nodiscard", source)
            sandbox.run("mount", "--no-canonicalize", "-t", "ext4", "-o", f"loop,{OPTIONS}", source, path)
        self._device = sandbox.run("findmnt", "--noheadings", "--output", "SOURCE", path).text.strip()
        # The kernel frees the loop device when its last user is gone.
        os.open(self._device, os.O_RDONLY)

    def cut_power(self) -> None:
        """From now on, nothing reaches the image: neither dirty pages nor the journal."""
        directory = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        os.close(directory)

    def recover(self) -> None:
        eventually(lambda: self._sandbox.run("umount", self.path))
        self._sandbox.run("mount", "-o", OPTIONS, self._device, self.path)

    def loses_unsynced_data(self) -> bool:
        """Whether a power cut is real on this kernel."""
        synced, unsynced = self.path / "synced", self.path / "unsynced"
        with synced.open("wb", buffering=0) as file:
            file.write(b"data")
            os.fsync(file)
        unsynced.write_bytes(b"data")
        self.cut_power()
        self.recover()
        return synced.read_bytes() == b"data" and not (unsynced.exists() and unsynced.read_bytes())

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Every write blocks in the kernel."""
        # Otherwise the path would name the file system around it.
        assert self.path.is_mount()
        self._sandbox.run("fsfreeze", "--freeze", self.path)
        try:
            yield
        finally:
            self._sandbox.run("fsfreeze", "--unfreeze", self.path)

    @contextlib.contextmanager
    def filled(self) -> Iterator[None]:
        with tempfile.TemporaryFile(dir=self.path) as filler:
            # A failed allocation keeps all that it got.
            with contextlib.suppress(OSError):
                os.posix_fallocate(filler.fileno(), 0, SIZE)
            yield
