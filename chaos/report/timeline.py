"""One picture of a run: steps, leaders, latency, errors and redundancy over a shared time axis. Pure."""

import itertools
import math
from collections import defaultdict
from html import escape

from chaos.history import Operation
from chaos.report.summary import Summary

LEFT, RIGHT, ROW, COLUMN = 120, 20, 18, 4
STYLE = """
svg { --paper: #fff; --ink: #1c2430; --faint: #e6e9ee; font: 12px system-ui, sans-serif }
@media (prefers-color-scheme: dark) { svg { --paper: #14181e; --ink: #dde3ea; --faint: #2a313b } }
text { fill: var(--ink) } .paper { fill: var(--paper) } .rule { fill: var(--faint) }
.fault { fill: #e8862e } .procedure { fill: #9a6fe0 } .healing { fill: #e8862e; opacity: .3 }
.band { fill: #e8862e; opacity: .1 } .leader, .median { fill: #2f7de1 } .slowest { fill: #2f7de1; opacity: .25 }
.done { fill: #3aa76d } .error { fill: #dc4040 } .deficit { fill: #c9a227 } .unknown { fill: #8892a0; opacity: .4 }
"""
LEGEND = {
    "fault": "fault",
    "procedure": "procedure",
    "healing": "healing",
    "leader": "leads partitions",
    "done": "answered",
    "error": "no answer or error",
    "unknown": "no status",
}


class Canvas:
    def __init__(self, seconds: float) -> None:
        self.seconds, self.span = seconds, min(max(1000, int(seconds * 4)), 6000)
        self.parts: list[str] = []
        # The top of the next lane.
        self.y = 36.0

    def x(self, time: float) -> float:
        return LEFT + self.span * min(time / self.seconds, 1)

    def box(self, kind: str, start: float, end: float, y: float, height: float, title: str = "") -> None:
        place = f'x="{self.x(start):.1f}" y="{y:.1f}" width="{max(self.x(end) - self.x(start), 1):.1f}"'
        tip = f"<title>{escape(title)}</title>" if title else ""
        self.parts.append(f'<rect class="{kind}" {place} height="{height:.1f}">{tip}</rect>')

    def text(self, x: float, y: float, text: str, anchor: str = "start") -> None:
        self.parts.append(f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}">{escape(text)}</text>')

    def lane(self, name: str, height: float, gap: float = 14) -> float:
        """Returns its bottom."""
        self.text(8, self.y + height / 2 + 4, name)
        bottom, self.y = self.y + height, self.y + height + gap
        self.box("rule", 0, self.seconds, bottom, 1)
        return bottom


def draw_steps(canvas: Canvas, summary: Summary) -> None:
    bottom, ends = canvas.lane("Steps", 4 * ROW), [0.0] * 3
    for step in summary.history.steps:
        canvas.box("procedure" if step.is_procedure else "fault", step.start, step.end, bottom - 12, 12, str(step))
        if step.healed:
            canvas.box("healing", step.end, step.healed, bottom - 12, 12, f"{step.healed - step.end:.1f} s to heal")
        x = canvas.x(step.start)
        if (row := next((row for row, end in enumerate(ends) if end < x), None)) is not None:
            canvas.text(x, bottom - ROW * (row + 1), step.name)
            ends[row] = x + 7 * len(step.name)


def draw_nodes(canvas: Canvas, summary: Summary) -> None:
    samples, steps = summary.history.samples, summary.history.steps
    names = {name for sample in samples for name in sample.leads} | {name for step in steps for name in step.nodes}
    for name in sorted(names, key=lambda name: (len(name), name)):
        bottom = canvas.lane(name, ROW, 2)
        for step in (step for step in steps if name in step.nodes):
            canvas.box("procedure" if step.is_procedure else "fault", step.start, step.end, bottom - 16, 6, str(step))
        spans = [(one.leads.get(name, 0), one.time, other.time) for one, other in itertools.pairwise(samples)]
        for count, group in itertools.groupby(spans, key=lambda span: span[0]):
            run, height = list(group), min(2 * count, 10)
            if count:
                canvas.box("leader", run[0][1], run[-1][2], bottom - height, height, f"{name} leads {count}")
    canvas.y += 18


def draw_operations(canvas: Canvas, summary: Summary) -> None:
    width = canvas.seconds * COLUMN / canvas.span
    columns: dict[float, list[Operation]] = defaultdict(list)
    for each in summary.history.operations:
        # Sync's operations are local, and a poll waits on purpose.
        if each.workload != "sync" and each.action not in ("poll", "survey"):
            columns[each.end // width * width].append(each)
    latency, rate = canvas.lane("Latency", 110, 20), canvas.lane("Requests", 60, 20)

    def level(seconds: float) -> float:
        return latency - 25 * min(max(math.log10(max(seconds, 1e-6) * 1000), 0), 4.4)

    for seconds, label in ((0.01, "10 ms"), (0.1, "100 ms"), (1, "1 s"), (10, "10 s")):
        canvas.box("rule", 0, canvas.seconds, level(seconds), 1)
        canvas.text(LEFT - 6, level(seconds) + 4, label, "end")
    most = max(map(len, columns.values()), default=1)
    canvas.text(LEFT - 6, rate - 52, f"{most / width:.0f}/s", "end")
    for start, operations in columns.items():
        times, end = sorted(each.end - each.start for each in operations if each.outcome != "unknown"), start + width
        if times:
            median, slowest = times[len(times) // 2], times[-1]
            title = f"median {median * 1000:.0f} ms, slowest {slowest * 1000:.0f} ms"
            canvas.box("slowest", start, end, level(slowest), level(median) - level(slowest), title)
            canvas.box("median", start, end, level(median) - 1, 2)
        done = 60 * len(times) / most
        canvas.box("done", start, end, rate - done, done)
        if failed := [each for each in operations if each.outcome == "unknown"]:
            height, title = (
                max(60 * len(failed) / most, 2),
                f"{len(failed)}, such as {failed[0].key} {failed[0].note[:120]}",
            )
            canvas.box("error", start, end, rate - done - height, height, title)


def draw_redundancy(canvas: Canvas, summary: Summary) -> None:
    bottom = canvas.lane("Slots not serving", 50)
    canvas.text(LEFT - 6, bottom - 42, "100%", "end")
    for sample, following in itertools.pairwise(summary.history.samples):
        if sample.deficit is None:
            canvas.box("unknown", sample.time, following.time, bottom - 50, 50)
        elif sample.deficit:
            height = max(50 * sample.deficit, 1)
            canvas.box("deficit", sample.time, following.time, bottom - height, height, f"{sample.deficit:.0%}")


def timeline(summary: Summary) -> str:
    canvas, x = Canvas(summary.history.seconds), LEFT
    for kind, label in LEGEND.items():
        canvas.parts.append(f'<rect class="{kind}" x="{x}" y="11" width="10" height="10"/>')
        canvas.text(x + 15, 20, label)
        x += 35 + 7 * len(label)
    for draw in (draw_steps, draw_nodes, draw_operations, draw_redundancy):
        draw(canvas, summary)
    tick = next((it for it in (5, 10, 30, 60, 300, 1800) if canvas.x(it) - LEFT >= 70), 7200)
    for time in range(0, int(canvas.seconds) + 1, tick):
        canvas.text(canvas.x(time), canvas.y + 4, f"{time // 60}:{time % 60:02}", "middle")
    lanes, canvas.parts, top = canvas.parts, [], 36 + 4 * ROW
    for step in (step for step in summary.history.steps if not step.is_procedure):
        canvas.box("band", step.start, step.end, top, canvas.y - top - 14)
    for violation in (verdict.violations[0] for verdict in summary.verdicts if verdict.violations):
        if violation.time:
            canvas.box("error", violation.time, violation.time, 30, canvas.y - 44, violation.text)
    width, height = LEFT + canvas.span + RIGHT, int(canvas.y) + 14
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
        f' role="img" aria-label="The timeline of the run"><style>{STYLE}</style>'
        f'<rect class="paper" width="100%" height="100%"/>{"".join(canvas.parts + lanes)}</svg>\n'
    )
