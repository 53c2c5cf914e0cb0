"""Makes and measures test pictures without a library."""

import struct
import zlib

PNG = b"\x89PNG\r\n\x1a\n"
# The frame headers of a baseline and a progressive JPEG.
JPEG_FRAMES = (0xC0, 0xC2)
# A TIFF structure up to the 20 bytes of its only value, `DateTimeOriginal`.
EXIF_START = bytes.fromhex(
    "49492a0008000000 0100 69870400010000001a000000 00000000 0100 03900200140000002c000000 00000000"
)


def png(width: int, height: int, taken: str = "") -> bytes:
    """A vertical gradient. `taken` is a date as cameras write it: `2024:05:31 18:30:00`."""

    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack("!I", len(data)) + kind + data + struct.pack("!I", zlib.crc32(kind + data))

    rows = b"".join(b"\0" + bytes([255 * y // height, 120, 200]) * width for y in range(height))
    head = struct.pack("!II5B", width, height, 8, 2, 0, 0, 0)
    exif = chunk(b"eXIf", EXIF_START + taken.encode() + b"\0") if taken else b""
    return PNG + chunk(b"IHDR", head) + exif + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")


def size_of(image: bytes) -> tuple[int, int]:
    """The width and height of a PNG or JPEG."""
    if image.startswith(PNG):
        width, height = struct.unpack("!II", image[16:24])
        return width, height
    assert image.startswith(b"\xff\xd8"), f"neither PNG nor JPEG: {image[:200]!r}"
    at = 2
    while image[at + 1] not in JPEG_FRAMES:
        at += 2 + int.from_bytes(image[at + 2 : at + 4], "big")
    height, width = struct.unpack("!HH", image[at + 5 : at + 9])
    return width, height
