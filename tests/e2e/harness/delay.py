"""Relays connections with a delay. Bandwidth limits, loss and TCP slow start are not modelled."""

import asyncio
import contextlib
import functools
import socket
import threading
import time

from harness.programs import Sandbox


class DelayingRelay:
    """It connects from the network in which it was created, and can listen in others. Connecting costs a round trip."""

    def __init__(self, sandbox: Sandbox, round_trip_seconds: float) -> None:
        self._one_way = round_trip_seconds / 2
        self._servers: list[asyncio.Server] = []
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._loop = self._runner.get_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        sandbox.cleanup.callback(self._close)

    def listen(self, port: int, target: int) -> None:
        """Leads a loopback port of the caller's network to one of the relay's."""
        listener = socket.create_server(("127.0.0.1", port))
        # asyncio does this only for sockets that it has created. Connections inherit it.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        starting = asyncio.start_server(functools.partial(self._relay, target), sock=listener)
        self._servers.append(asyncio.run_coroutine_threadsafe(starting, self._loop).result())

    def _close(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        for server in self._servers:
            server.close()
        self._runner.close()

    async def _relay(self, target: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(2 * self._one_way)
        target_reader, target_writer = await asyncio.open_connection("127.0.0.1", target)
        await asyncio.gather(self._forward(reader, target_writer), self._forward(target_reader, writer))

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        queue: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(1024)

        async def receive() -> None:
            with contextlib.suppress(OSError):
                while data := await reader.read(1 << 20):
                    await queue.put((time.monotonic() + self._one_way, data))
            await queue.put((0, b""))

        receiving = asyncio.create_task(receive())
        with contextlib.suppress(OSError):
            while (item := await queue.get())[1]:
                await asyncio.sleep(item[0] - time.monotonic())
                writer.write(item[1])
                await writer.drain()
        receiving.cancel()
        writer.close()
