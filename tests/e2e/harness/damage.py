"""Damages files and directories."""

from pathlib import Path


def flip(file: Path, offset: int | None = None) -> None:
    """Flips one bit, in the middle unless an offset is given."""
    size = file.stat().st_size
    assert size, f"{file} is empty: no bit to flip"
    with file.open("r+b") as opened:
        position = opened.seek(size // 2 if offset is None else min(offset, size - 1))
        byte = opened.read(1)[0]
        opened.seek(position)
        opened.write(bytes([byte ^ 0x10]))


def swap(one: Path, other: Path) -> None:
    aside = one.rename(one.with_name(f"{one.name}.aside"))
    other.rename(one)
    aside.rename(other)
