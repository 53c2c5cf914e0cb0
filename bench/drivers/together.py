"""Puts the same typing on CloudSync, Hocuspocus and y-sweet, and replays recorded editing through CloudSync.

Each system runs alone, and starts empty for each case.

Variables, with their defaults: PEERS="cloudsync hocuspocus y-sweet", CASES="team regions crowd documents kill",
TOGETHER_SECONDS=15 for each case, TOGETHER_EDITORS=50, TOGETHER_KEYS=20 a second, TOGETHER_CROWD=500,
TOGETHER_DOCUMENTS=2000. Y_SWEET_BIN selects a built y-sweet. EDITING_TRACES names a checkout of the traces, and TRACES
selects some by name.
"""

import gzip
import json
import os
import resource
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness import eventually
from harness.web_api import Json
from measuring import print_load, scratch, setting
from together_servers import CloudSync, Hocuspocus, Server, YSweet, answer, require_scripts, require_y_sweet

SECONDS = setting("TOGETHER_SECONDS", 15)
EDITORS, KEYS = setting("TOGETHER_EDITORS", 50), setting("TOGETHER_KEYS", 20)
CROWD, DOCUMENTS = setting("TOGETHER_CROWD", 500), setting("TOGETHER_DOCUMENTS", 2000)
SERVERS: dict[str, type[Server]] = {"cloudsync": CloudSync, "hocuspocus": Hocuspocus, "y-sweet": YSweet}
# Long enough for an allocator to give back the memory that starting a server and creating the files took.
REST_SECONDS = 20
TRACES_SOURCE = "https://github.com/josephg/editing-traces"


def one_document(server: Server, editors: int, keys_per_second: int, seconds: int | None) -> Json:
    """A `Load` of bench/together/typing.ts, with an observer at each gateway."""
    people = {"editors": editors, "observers": len(server.gateways)}
    return {"documents": [server.create("notes")], **people, "keys_per_second": keys_per_second, "seconds": seconds}


def latency(result: Any, *ranks: str) -> list[str]:
    """The cells for the times and for the load generator."""
    times = ["never" if result["ms"][rank] is None else f"{result['ms'][rank]:,.0f} ms" for rank in ranks]
    notes = [" and ".join(times)]
    if result["unseen_share"]:
        notes.append(f"{result['unseen_share']:.2%} of the keys never seen")
    if endings := result["endings"]:
        notes.append(f"{len(endings)} connections ended ({endings[0].strip()})")
    return ["; ".join(notes), f"{result['generator_share']:.0%}"]


def team(server: Server) -> list[str]:
    return latency(server.ask("type", one_document(server, EDITORS, KEYS, SECONDS)), "p50", "p99")


def crowd(server: Server) -> list[str]:
    return latency(server.ask("type", one_document(server, CROWD, 1, SECONDS)), "p50", "p95")


def many_documents(server: Server) -> list[str]:
    names = [server.create(f"notes-{number}") for number in range(DOCUMENTS)]
    time.sleep(REST_SECONDS)
    before = server.memory_bytes()
    load = {"documents": names, "editors": 1, "observers": 1, "keys_per_second": 1, "seconds": SECONDS}
    result = answer(server.generate("type", load))
    after = server.memory_bytes()
    memory = f"{(after - before) / DOCUMENTS / 1e3:,.0f} kB, of {after / 1e6:,.0f} MB"
    return [*latency(result, "p50", "p99"), memory]


def kill(server: Server) -> list[str]:
    """The editors do not return, so nobody sends a lost key again."""
    load = one_document(server, EDITORS, KEYS, None)
    generator = server.generate("type", load)
    generator.wait_for("typing\n")
    time.sleep(SECONDS)
    server.kill()
    result = answer(generator)
    server.start()
    stored = server.ask("read", load["documents"][0])

    def lost(counts: dict[str, int]) -> str:
        missing = sum(max(0, count - stored["typed"].get(editor, 0)) for editor, count in counts.items())
        return f"{missing:,} of {sum(counts.values()):,}"

    return [lost(result["acknowledged"]), lost(result["seen"])]


GENERATOR = "The load generator's share of a core"
# Each case's measurement, and the rows that it fills.
CASES: dict[str, tuple[Callable[[Server], list[str]], list[str]]] = {
    "team": (team, [f"{EDITORS} editors at {KEYS} keys a second, p50 and p99", GENERATOR]),
    "regions": (team, [f"{EDITORS} editors in three regions, p50 and p99", GENERATOR]),
    "crowd": (crowd, [f"{CROWD:,} editors in one document, p50 and p95", GENERATOR]),
    "documents": (many_documents, [f"{DOCUMENTS:,} active documents, p50 and p99", GENERATOR, "Memory per document"]),
    "kill": (kill, ["Acknowledged keys lost to `kill -9`", "Keys lost that others had seen"]),
}


def chosen(variable: str, known: list[str]) -> list[str]:
    names = os.environ.get(variable, "").split() or known
    if unknown := [name for name in names if name not in known]:
        sys.exit(f"bench: {variable} names {unknown[0]}; choose from {' '.join(known)}")
    return names


def measure(system: type[Server], case: str) -> list[str] | None:
    """The case's cells. A system that fails in one case does not end the comparison."""
    try:
        with scratch() as sandbox:
            return CASES[case][0](system(sandbox, has_regions=case == "regions"))
    except AssertionError as error:
        print(f"{system.name}: {case}: {error}", file=sys.stderr)
        return None


def run() -> None:
    systems, cases = [SERVERS[name] for name in chosen("PEERS", list(SERVERS))], chosen("CASES", list(CASES))
    require_scripts()
    if YSweet in systems:
        require_y_sweet()
    # The servers inherit it. Each document takes two sockets.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    print_load()
    print(f"| | {' | '.join(system.name for system in systems)} |\n|---|{'--:|' * len(systems)}", flush=True)
    has_failed = False
    for case in cases:
        columns = [measure(system, case) for system in systems]
        for index, row in enumerate(CASES[case][1]):
            print(f"| {row} | {' | '.join(cells[index] if cells else 'failed' for cells in columns)} |", flush=True)
        has_failed |= None in columns
    if has_failed:
        sys.exit("bench: a case failed; its reason is above")


def find_traces() -> dict[str, Path]:
    directory = os.environ.get("EDITING_TRACES")
    paths = sorted(Path(directory).resolve().glob("*_traces/*.json.gz")) if directory else []
    if not paths:
        sys.exit(f"bench: set EDITING_TRACES to a checkout of {TRACES_SOURCE}")
    traces = {path.name.removesuffix(".json.gz"): path for path in paths}
    return {name: traces[name] for name in chosen("TRACES", list(traces))}


def replay(server: CloudSync, name: str, trace: Path) -> str:
    """Fails unless the file and, after `kill -9`, the document have the trace's final text."""
    text = json.loads(gzip.decompress(trace.read_bytes()))["endContent"]
    document = server.create(name)
    result = server.ask("replay", document, str(trace))

    def is_in_file() -> bool:
        assert server.file(name) == text.encode(), f"{name}: the file differs from the final text"
        return True

    eventually(is_in_file)
    server.kill()
    server.start()
    opened = server.ask("read", document)
    assert opened["text"] == text, f"{name}: the document differs from the final text"
    replayed = f"{result['authors']} | {result['edits']:,} | {result['edits'] / result['seconds']:,.0f}"
    return f"| {name} | {replayed} | exact, {len(text.encode()):,} bytes | {opened['ms']:,.0f} ms |"


def run_traces() -> None:
    traces = find_traces()
    require_scripts()
    print_load()
    print("| Trace | Authors | Edits | Edits a second | Final text | Opened after a restart |")
    print("|---|--:|--:|--:|--:|--:|", flush=True)
    with scratch() as sandbox:
        server = CloudSync(sandbox, has_regions=False)
        for name, trace in traces.items():
            print(replay(server, name, trace), flush=True)
