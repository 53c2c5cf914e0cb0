"""The Firefox and the WebKit on the PATH, driven through WebDriver."""

import http.client
import json
import shutil
import socket
from abc import ABC, abstractmethod
from contextlib import closing
from pathlib import Path
from typing import Any

from harness.network import free_port
from harness.programs import Sandbox
from harness.waiting import DEADLINE_SECONDS, eventually

FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")
WEBKIT = shutil.which("WebKitWebDriver")


class DrivenBrowser(ABC):
    """Start one only in a private network, since it may call its maker's servers. Elements are found by XPath."""

    # None if it saves nothing without asking.
    downloads: Path | None = None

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

    @abstractmethod
    def _ask(self, command: str, **parameters: Any) -> Any: ...


class Firefox(DrivenBrowser):
    """It speaks Marionette, its own form of the protocol."""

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
        firefox = sandbox.program(str(FIREFOX)).with_env(HOME=sandbox.directory)
        firefox.spawn("--headless", "--marionette", "--no-remote", "--profile", profile)
        eventually(lambda: f":{port} " in sandbox.run("ss", "-Hltn"), 3 * DEADLINE_SECONDS)
        self._socket = sandbox.cleanup.enter_context(socket.create_connection(("127.0.0.1", port)))
        self._source = sandbox.cleanup.enter_context(self._socket.makefile("rb"))
        self._receive()
        self._ask("NewSession")
        self._ask("SetTimeouts", implicit=int(DEADLINE_SECONDS * 1000))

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


class WebKit(DrivenBrowser):
    """Safari's engine, in WebKitGTK's small browser on a virtual screen."""

    def __init__(self, sandbox: Sandbox) -> None:
        display = sandbox.program("Xvfb").spawn("-displayfd", 1, "-nolisten", "tcp", "-screen", 0, "1280x900x24")
        number, self._port = eventually(lambda: display.out.read_text().strip()), free_port()
        driver = sandbox.program(str(WEBKIT)).with_env(HOME=sandbox.directory, DISPLAY=f":{number}", LANG="C.UTF-8")
        driver.spawn(f"--port={self._port}")
        eventually(lambda: f":{self._port} " in sandbox.run("ss", "-Hltn"))
        wanted = {"alwaysMatch": {"timeouts": {"implicit": int(DEADLINE_SECONDS * 1000)}}}
        self._session = "/session/" + self._send("POST", "/session", {"capabilities": wanted})["sessionId"]

    def _ask(self, command: str, **parameters: Any) -> Any:
        element = f"element/{parameters.pop('id', '')}"
        paths = {
            "Navigate": "url",
            "FindElement": "element",
            "ElementClick": f"{element}/click",
            "ElementSendKeys": f"{element}/value",
            "ExecuteScript": "execute/sync",
        }
        return self._send("POST", f"{self._session}/{paths[command]}", parameters)

    def _send(self, method: str, path: str, body: object) -> Any:
        with closing(http.client.HTTPConnection("127.0.0.1", self._port)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            value = json.load(response)["value"]
        assert response.status == 200, value
        return value
