"""Reads the journal as `cloudsync watch` prints it."""

import json
from typing import Any

from harness.programs import Program


def records(output: str) -> list[Any]:
    """The complete lines of a watch's JSON output."""
    return [json.loads(line) for line in output.split("\n")[:-1]]


def changes(cloudsync: Program, after: int = 0, path: str = "/") -> list[Any]:
    """All changes so far after a cursor."""
    return records(cloudsync("-o", "json", "watch", "--after", after, "--once", path).text)
