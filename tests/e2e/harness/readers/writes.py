"""Unique bytes for each write. Their size is unique too, so that a listing says which write it shows."""

SIZE_BASE = 100
WORD = "canary"


def content(write: int) -> bytes:
    """One line, which sync cannot merge with another."""
    return f"{WORD} {write} ".ljust(SIZE_BASE + write, ".").encode()


def write_of(size: int) -> int:
    """0 for a file that is not the tester's."""
    return max(size - SIZE_BASE, 0)
