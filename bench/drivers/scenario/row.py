"""A row of the scoreboard."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Row:
    number: int
    problem: str
    # What the service reports, under its load and on its hardware: not comparable with the result.
    reported: str
    result: str

    def __str__(self) -> str:
        return f"| {self.number} | {self.problem} | {self.reported} | {self.result} |"


def duration(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if seconds < 1 else f"{seconds:.1f} s"
