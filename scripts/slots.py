#!/usr/bin/env python3
"""Checks that live updates follow a home from partition to partition: `slots.py BINARY URL LOGIN PASSWORD`."""

import subprocess
import sys

from api import Browser, expect, sign_in


def main(binary: str, url: str, login: str, password: str) -> None:
    """Expects an update on one connection for a write after each move."""
    browser = Browser(url)
    sign_in(browser, login, password)
    live = browser.live()
    live.send({"watch": [{"id": "a"}]})
    for partition in range(1, 5):
        subprocess.run([binary, "admin", "slot", "move", f"~{login}", str(partition)], check=True)
        expect(browser.put(f"/{partition}", b"new"), 200)
        while (message := live.receive()).get("seq", 0) < partition:
            assert message.keys() <= {"id", "seq"}, message


if __name__ == "__main__":
    main(*sys.argv[1:])
