"""Relays connections with an added round-trip delay: delay.py MILLISECONDS FROM=TO…

An address is a loopback port or the path of a Unix socket. Connecting costs one round trip. Bandwidth limits, loss and
TCP slow start are not modelled.
"""

import asyncio
import contextlib
import functools
import sys
import time

ONE_WAY = float(sys.argv[1]) / 2000


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    queue: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(1024)

    async def receive() -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 20):
                await queue.put((time.monotonic() + ONE_WAY, data))
        await queue.put((0, b""))

    receiving = asyncio.create_task(receive())
    with contextlib.suppress(OSError):
        while (item := await queue.get())[1]:
            await asyncio.sleep(item[0] - time.monotonic())
            writer.write(item[1])
            await writer.drain()
    receiving.cancel()
    writer.close()


async def relay(target: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    await asyncio.sleep(2 * ONE_WAY)
    opening = asyncio.open_connection("127.0.0.1", target) if target.isdigit() else asyncio.open_unix_connection(target)
    target_reader, target_writer = await opening
    await asyncio.gather(forward(reader, target_writer), forward(target_reader, writer))


async def main() -> None:
    for route in sys.argv[2:]:
        source, target = route.split("=")
        serve = functools.partial(relay, target)
        await (asyncio.start_server(serve, "127.0.0.1", source) if source.isdigit() else asyncio.start_unix_server(serve, source))
    print("ready", flush=True)
    await asyncio.Event().wait()


asyncio.run(main())
