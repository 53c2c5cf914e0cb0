"""The report as one HTML page, which needs no other file and no script. Pure."""

import itertools
from collections.abc import Iterable
from html import escape

from chaos.checks import Verdict
from chaos.report.summary import SHOWN_COUNT, Summary, spread
from chaos.steps import KINDS

STYLE = """
:root { color-scheme: light dark; font: 15px/1.45 system-ui, sans-serif }
body { max-width: 1140px; margin: 2rem auto; padding: 0 1rem; background: light-dark(#fff, #14181e) }
h1 { margin-bottom: 0; color: var(--tone) } h2 { margin-top: 2.2rem } small { opacity: .75 }
.green { --tone: #2c9160 } .red { --tone: #dc4040 } .grey { --tone: #808a98 }
.tiles { display: grid; grid-template-columns: repeat(auto-fill, minmax(260px, 1fr)); gap: .6rem; align-items: start }
details, article { padding: .5rem .8rem; border-left: 4px solid var(--tone); border-radius: 4px;
  overflow-wrap: anywhere; background: color-mix(in srgb, var(--tone) 10%, transparent) }
article { margin: .8rem 0 } summary { cursor: pointer } ul { padding-left: 1.1rem } li::marker { color: var(--tone) }
.wide { overflow-x: auto } table { border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: .25rem 1.4rem .25rem 0; text-align: left; vertical-align: top; border-bottom: 1px solid #8884 }
article table { min-width: 44rem; overflow-wrap: normal } td:first-child { white-space: nowrap }
code { user-select: all; overflow-wrap: anywhere }
"""
WORDS = {"red": "violated", "grey": "not exercised", "green": "held"}


def table(head: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    def row(tag: str, cells: Iterable[object]) -> str:
        return "<tr>" + "".join(f"<{tag}>{escape(str(cell))}</{tag}>" for cell in cells) + "</tr>"

    body = "".join(row("td", cells) for cells in rows)
    return f'<div class="wide"><table>{row("th", head)}{body}</table></div>' if body else ""


def clock(seconds: float) -> str:
    """As on the timeline."""
    minutes, milliseconds = divmod(round(seconds * 1000), 60_000)
    return f"{minutes}:{milliseconds / 1000:06.3f}"


def tally(verdicts: list[Verdict]) -> str:
    count, failed = sum(it.exercised for it in verdicts), sum(len(it.violations) for it in verdicts)
    return f"{failed:,} of " * bool(failed) + f"{count:,} check{'s' * (count != 1)}"


def tile(invariant: str, verdicts: list[Verdict]) -> str:
    color = next(color for color in WORDS if any(verdict.color == color for verdict in verdicts))
    count = sum(verdict.exercised for verdict in verdicts)
    word = "partly exercised" if color == "grey" and count else WORDS[color]
    claims = "".join(
        f'<li class="{it.color}">{escape(it.claim)} <small>{WORDS[it.color]}, {tally([it])}</small>' for it in verdicts
    )
    head = f"<b>{escape(invariant)}</b> {word} <small>{tally(verdicts)}</small>"
    return f'<details class="{color}"{" open" * (color == "red")}><summary>{head}</summary><ul>{claims}</ul></details>'


def card(summary: Summary, verdict: Verdict) -> str:
    parts = [
        f"<b>{escape(verdict.invariant)}: {escape(verdict.claim)}</b> <small>{len(verdict.violations):,} in all</small>"
    ]
    for violation in verdict.violations[:SHOWN_COUNT]:
        rows = (
            (
                f"{clock(it.start)} to {clock(it.end)}",
                f"{it.action} {it.key}",
                it.via,
                it.value[:80],
                f"{it.outcome} {it.note}",
            )
            for it in violation.witness
        )
        before = [step for step in summary.history.steps if violation.time and step.start <= violation.time]
        when = f"<br><small>Seen in or after {escape(str(before[-1]))}</small>" if before else ""
        parts.append(f"<p>{escape(violation.text)}{when}</p>")
        parts.append(table(("When", "Operation", "At", "Value", "Outcome"), rows))
    replay = f"<p>Replay up to there: <code>{escape(summary.replay(verdict.violations[0]))}</code></p>"
    return f'<article class="red">{"".join(parts)}{replay}</article>'


def page(summary: Summary, picture: str) -> str:
    header, history = summary.header, summary.history
    title = escape(f"{'Passed' if summary.has_passed else 'Failed'}: {header.scenario}, seed {header.seed}")
    facts = f"{len(history.steps):,} faults and procedures, {len(history.operations):,} operations"
    facts += f" in {history.seconds:.0f} s"
    grouped = itertools.groupby(summary.verdicts, key=lambda verdict: verdict.invariant)
    recoveries = (
        (
            it.name,
            KINDS[it.name].perform.__doc__,
            it.count,
            len(it.healing_times),
            spread(it.write_gaps),
            spread(it.healing_times),
        )
        for it in summary.recoveries
    )
    outcomes = ((name, it["ok"], it["refused"], it["unknown"]) for name, it in sorted(summary.outcomes.items()))
    sections = {
        "Invariants": f'<div class="tiles">{"".join(tile(name, list(some)) for name, some in grouped)}</div>',
        "Violations": "".join(card(summary, verdict) for verdict in summary.verdicts if verdict.violations),
        "Timeline": f'<small>A long run scrolls sideways.</small><div class="wide">{picture}</div>',
        "Recovery, median / worst": table(("Step", "", "Times", "Timed", "No write for", "Healthy after"), recoveries),
        "Operations": table(("Workload", "Done", "Refused", "No answer or error"), outcomes),
        "Not exercised": table(("Step or workload", "Why"), summary.unexercised.items()),
    }
    body = "".join(f"<h2>{name}</h2>{content}" for name, content in sections.items() if content)
    return (
        '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
        f"<title>{title}</title><style>{STYLE}</style>"
        f'<h1 class="{"green" if summary.has_passed else "red"}">{title}</h1>'
        f"<p>{facts}. {escape(header.version)}; {escape(header.shape)}.<br>"
        f"Replay: <code>{escape(summary.replay())}</code></p>"
        f"{body}</html>\n"
    )
