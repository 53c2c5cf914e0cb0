"""An unreliable connection to a server on loopback."""

import contextlib
import socket
import threading


class FlakyProxy:
    """Cuts a connection once the client has sent more than `cut_after` bytes on it, `cuts` times in all."""

    def __init__(self, port: int, cut_after: int, cuts: int) -> None:
        self.cuts = cuts
        # The client's data is held back after this many bytes in all, until `resume` is set.
        self.pause_after: int | None = None
        self.paused, self.resume = threading.Event(), threading.Event()
        self._sent = 0
        self._port = port
        self._cut_after = cut_after
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._listen, daemon=True).start()

    def close(self) -> None:
        self.resume.set()
        close_all(self._listener)

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                self._relay(self._listener.accept()[0])

    def _relay(self, client: socket.socket) -> None:
        try:
            server = socket.create_connection(("127.0.0.1", self._port))
        except OSError:
            client.close()
            return
        for forward in (self._forward_requests, self._forward_responses):
            threading.Thread(target=forward, args=(client, server), daemon=True).start()

    def _forward_requests(self, client: socket.socket, server: socket.socket) -> None:
        forwarded = 0
        with contextlib.suppress(OSError):
            while data := client.recv(65536):
                server.sendall(data)
                forwarded += len(data)
                self._sent += len(data)
                if self.pause_after is not None and self._sent > self.pause_after:
                    self.paused.set()
                    self.resume.wait()
                if self.cuts > 0 and forwarded > self._cut_after:
                    self.cuts -= 1
                    break
        close_all(client, server)

    @staticmethod
    def _forward_responses(client: socket.socket, server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := server.recv(65536):
                client.sendall(data)
        close_all(client, server)


def close_all(*sockets: socket.socket) -> None:
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
        each.close()
