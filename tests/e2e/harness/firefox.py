"""The Firefox on the PATH, driven through Marionette, its own WebDriver protocol."""

import json
import shutil
import socket
from typing import Any

from harness.network import free_port
from harness.programs import Sandbox
from harness.waiting import DEADLINE_SECONDS, eventually

PROGRAM = shutil.which("firefox-esr") or shutil.which("firefox")


class Firefox:
    """Start it only in a private network, since it calls its maker's servers. Elements are found by XPath."""

    def __init__(self, sandbox: Sandbox) -> None:
        profile, self.downloads, port = sandbox.directory / "firefox", sandbox.directory / "downloads", free_port()
        profile.mkdir()
        self.downloads.mkdir()
        preferences = {
            "marionette.port": port,
            "browser.download.folderList": 2,
            "browser.download.dir": str(self.downloads),
            "browser.download.alwaysOpenPanel": False,
            "network.manage-offline-status": False,
            "intl.accept_languages": "en",
        }
        lines = [f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in preferences.items()]
        (profile / "user.js").write_text("".join(lines))
        firefox = sandbox.program(str(PROGRAM)).with_env(HOME=sandbox.directory)
        firefox.spawn("--headless", "--marionette", "--no-remote", "--profile", profile)
        eventually(lambda: f":{port} " in sandbox.run("ss", "-Hltn"), 3 * DEADLINE_SECONDS)
        self._socket = sandbox.cleanup.enter_context(socket.create_connection(("127.0.0.1", port)))
        self._source = sandbox.cleanup.enter_context(self._socket.makefile("rb"))
        self._receive()
        self._ask("NewSession")
        self._ask("SetTimeouts", implicit=int(DEADLINE_SECONDS * 1000))

    def open(self, url: str) -> None:
        self._ask("Navigate", url=url)

    def find(self, xpath: str) -> str:
        """Waits for an element, and returns its id."""
        try:
            (element,) = self._ask("FindElement", using="xpath", value=xpath).values()
        except AssertionError as error:
            error.add_note(self.evaluate("document.body.innerText"))
            raise
        return str(element)

    def find_text(self, text: str) -> str:
        return self.find(f"//*[contains(text(), '{text}')]")

    def click(self, xpath: str) -> None:
        self._ask("ElementClick", id=self.find(xpath))

    def type(self, xpath: str, text: str) -> None:
        """For a file input, `text` has a path on each line."""
        self._ask("ElementSendKeys", id=self.find(xpath), text=text)

    def evaluate(self, expression: str) -> Any:
        return self._ask("ExecuteScript", script=f"return {expression}", args=[])

    def _ask(self, command: str, **parameters: Any) -> Any:
        message = json.dumps([0, 1, f"WebDriver:{command}", parameters]).encode()
        self._socket.sendall(b"%d:%s" % (len(message), message))
        _, _, error, result = self._receive()
        assert error is None, error["message"]
        return result.get("value")

    def _receive(self) -> Any:
        size = b""
        while (digit := self._source.read(1)).isdigit():
            size += digit
        return json.loads(self._source.read(int(size)))
