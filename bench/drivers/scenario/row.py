"""A row of the scoreboard."""

from dataclasses import dataclass

MINUTE, HOUR = 60, 3600


@dataclass(frozen=True)
class Row:
    number: int
    problem: str
    before: str
    result: str
    # The service's best figure divided by ours. None if it names no figure, or if ours is zero.
    factor: float | None = None

    def __str__(self) -> str:
        # Two digits are all that one run can show.
        factor = "" if self.factor is None else f"{float(f'{self.factor:.2g}'):,.{int(self.factor < 10)}f}×"
        return f"| {self.number} | {self.problem} | {self.before} | {self.result} | {factor} |"


def duration(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if seconds < 1 else f"{seconds:.1f} s"
