"""A long, lossy link between two TUN devices, for kernels without netem.

`wire.py NEAR FAR MEGABITS ROUND_TRIP_MS LOSS_PERCENT` creates both devices and carries packets until it is ended.
Each direction has that rate, half the round trip, that random loss, and a queue of one round trip.
"""

import contextlib
import fcntl
import os
import random
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
# Packets are delivered in steps of this many seconds.
TICK = 0.0005


def create(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


class Direction:
    def __init__(self, source: int, target: int, megabits: float, round_trip_ms: float, loss_percent: float) -> None:
        self.source, self.target = source, target
        self.byte_seconds, self.round_trip, self.loss = 8e-6 / megabits, round_trip_ms / 1000, loss_percent / 100
        # When the last queued packet will have left.
        self.free_at = 0.0
        self.in_flight: deque[tuple[float, bytes]] = deque()

    def take(self, now: float) -> None:
        self.free_at = max(self.free_at, now)
        while True:
            try:
                packet = os.read(self.source, 65536)
            except BlockingIOError:
                return
            if self.free_at - now < self.round_trip:
                self.free_at += len(packet) * self.byte_seconds
                if random.random() >= self.loss:
                    self.in_flight.append((self.free_at + self.round_trip / 2, packet))

    def deliver(self, now: float) -> None:
        while self.in_flight and self.in_flight[0][0] <= now:
            # A device that is still down refuses it.
            with contextlib.suppress(OSError):
                os.write(self.target, self.in_flight.popleft()[1])


def main() -> None:
    near, far = create(sys.argv[1]), create(sys.argv[2])
    shape = [float(argument) for argument in sys.argv[3:]]
    directions = [Direction(near, far, *shape), Direction(far, near, *shape)]
    print("created", flush=True)
    while True:
        if any(direction.in_flight for direction in directions):
            time.sleep(TICK)
        else:
            select.select([near, far], [], [])
        for direction in directions:
            direction.take(time.monotonic())
            direction.deliver(time.monotonic())


if __name__ == "__main__":
    main()
