"""The figures of a run, as text and JSON. Pure."""

import bisect
import itertools
import json
import shlex
import statistics
from collections import Counter
from dataclasses import asdict, dataclass

from chaos.checks import Verdict, Violation
from chaos.history import History, Step, Turn
from chaos.steps import KINDS

# Per claim; the first are the most informative.
SHOWN_COUNT = 5


def longest_gap(times: list[float], start: float, end: float) -> float:
    """`times` is sorted."""
    within = times[bisect.bisect_left(times, start) : bisect.bisect_right(times, end)]
    return max(later - earlier for earlier, later in itertools.pairwise([start, *within, end]))


def spread(seconds: list[float]) -> str:
    return f"{statistics.median(seconds):.2f} / {max(seconds):.2f} s" if seconds else "not measured"


@dataclass
class Recovery:
    """All steps of one kind. Those that struck during a procedure are counted, but not timed."""

    name: str
    count: int
    # Each node counts once per time that it was hit.
    node_count: int
    # The longest time without an acknowledged write of the native clients.
    write_gaps: list[float]
    # From the end of the step.
    healing_times: list[float]


class Summary:
    def __init__(self, history: History, verdicts: list[Verdict]) -> None:
        self.history, self.header, self.verdicts = history, history.header, verdicts
        native = (each for each in history.operations if each.workload == "native" and each.outcome == "ok")
        self._writes = sorted(each.end for each in native if each.action in ("write", "change"))
        steps = {name: [step for step in history.steps if step.name == name] for name in KINDS}
        self.recoveries = [self._recovery(name, some) for name, some in steps.items() if some]
        self.outcomes: dict[str, Counter[str]] = {}
        for operation in history.operations:
            self.outcomes.setdefault(operation.workload, Counter())[operation.outcome] += 1
        self.unexercised = {
            name: lack or "not reached, or not possible in this cluster's shape"
            for name, lack in self.header.planned.items()
            if lack or steps.get(name) == []
        }
        colors = Counter(verdict.color for verdict in verdicts)
        self.passed_count = colors["green"]
        self.failed_count = colors["red"] + colors["grey"] * (self.header.scenario == "smoke")
        self.has_passed = not self.failed_count

    def _recovery(self, name: str, steps: list[Step]) -> Recovery:
        timed = [(step, step.healed) for step in steps if step.healed]
        # A gap that outlasts the healing counts in full.
        ends = [
            self._writes[at] if (at := bisect.bisect(self._writes, it)) < len(self._writes) else it for _, it in timed
        ]
        gaps = [longest_gap(self._writes, step.start, end) for (step, _), end in zip(timed, ends, strict=True)]
        healing = [healed - step.end for step, healed in timed]
        return Recovery(name, len(steps), sum(len(step.nodes) for step in steps), gaps if self._writes else [], healing)

    def replay(self, violation: Violation | None = None) -> str:
        """The command that repeats the steps up to a violation, or all."""
        until = violation and violation.time
        begun: list[Step | Turn] = [*self.history.steps, *self.history.turns]
        last = max((it.number for it in begun if not until or it.start <= until), default=0)
        return f"make chaos ARGS={shlex.quote(shlex.join([*self.header.arguments, '--steps', str(last)]))}"

    def text(self) -> str:
        lines = [f"seed {self.header.seed}"]
        for verdict in self.verdicts:
            color, violations = verdict.color.replace("red", "RED"), verdict.violations
            lines.append(f"{color:6} {verdict.claim} ({verdict.invariant}, checked {verdict.exercised} times)")
            lines += [f"       ! {violation.text}" for violation in violations[:SHOWN_COUNT]]
            lines += [f"       ! and {len(violations) - SHOWN_COUNT} more"] * (len(violations) > SHOWN_COUNT)
        counts = (f"{name} {it.total()} ({it['unknown']} unanswered)" for name, it in sorted(self.outcomes.items()))
        lines += [
            f"operations: {len(self.history.operations)}" + f", of these {', '.join(counts)}" * bool(self.outcomes),
            "faults: (median / worst)",
        ]
        for it in self.recoveries:
            timed = f" ({len(it.healing_times)} timed)" * (len(it.healing_times) < it.count)
            times = {"no write for": it.write_gaps, "healthy after": it.healing_times}
            spreads = "".join(f"; {name} {spread(seconds)}" for name, seconds in times.items() if seconds)
            lines.append(f"  {it.name}: {it.count}{timed}{spreads}")
        for reason in sorted(set(self.unexercised.values())):
            lines.append(f"grey   {reason}: {', '.join(name for name, it in self.unexercised.items() if it == reason)}")
        lines += [] if self.has_passed else [f"replay: {self.replay()}"]
        return "\n".join([*lines, f"{self.passed_count} passed, {self.failed_count} failed"])

    def json(self) -> str:
        verdicts = [
            asdict(it)
            | {"color": it.color, "violations": [asdict(one) | {"replay": self.replay(one)} for one in it.violations]}
            for it in self.verdicts
        ]
        fields = {
            **{name: getattr(self.header, name) for name in ("scenario", "seed", "shape", "version")},
            "passed": self.has_passed,
            "seconds": self.history.seconds,
            "replay": self.replay(),
            "verdicts": verdicts,
            "recoveries": [asdict(it) for it in self.recoveries],
            "operations": self.outcomes,
            "unexercised": self.unexercised,
            "steps": [asdict(step) for step in self.history.steps],
        }
        return json.dumps(fields, indent=1) + "\n"
