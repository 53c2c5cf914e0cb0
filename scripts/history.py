#!/usr/bin/env python3
"""Records a cluster's responses during faults and checks the history afterwards.

  history.py run BIN DIR FILE        until SIGTERM: creates the directories DIR/1, DIR/2, … while listing DIR, with
                                     and without --stale-ok; then retries a final listing until it succeeds
  history.py read BIN DIR FILE       only lists
  history.py judge FILE…             checks that no acknowledged write is missing and every stale read was marked
  history.py no-failures FILE…       checks that no request failed
  history.py gaps FILE TIME…         prints how long writes stalled after each of these times (Unix, seconds)

The check uses only metadata: a listing that starts after directory 7 was acknowledged and omits it is stale.
"""

import json, signal, subprocess, sys, threading, time

STALE_WARNING = "no leader is responding"
REQUEST_SECONDS = "5"
SETTLE_SECONDS = 60
PAUSE = 0.05

stopping = threading.Event()
lock = threading.Lock()


def run_command(program, *arguments):
    """Runs a command and returns its start time, exit code, stdout and stderr."""
    begin = time.time()
    result = subprocess.run([program, "--timeout", REQUEST_SECONDS, "-o", "json", *arguments], capture_output=True, text=True)
    return begin, result.returncode, result.stdout, result.stderr


def log_record(file, record):
    with lock:
        file.write(json.dumps(record) + "\n")
        file.flush()


def write_loop(program, directory, file):
    i = 0
    while not stopping.is_set():
        i += 1
        begin, code, _, errors = run_command(program, "mkdir", f"{directory}/{i}")
        log_record(file, {"op": "write", "i": i, "begin": begin, "end": time.time(), "ok": code == 0, "errors": errors.strip()})
        time.sleep(PAUSE if code == 0 else PAUSE * 4)


def list_once(program, directory, file, *options):
    begin, code, output, errors = run_command(program, "ls", directory, *options)
    record = {"op": "read", "options": options, "begin": begin, "end": time.time(), "ok": code == 0}
    if code == 0:
        entries = json.loads(output)
        record["marked"] = STALE_WARNING in errors and all(entry.get("stale") for entry in entries)
        record["marks"] = STALE_WARNING in errors or any(entry.get("stale") for entry in entries)
        record["seen"] = sorted(int(entry["path"].rsplit("/", 1)[-1]) for entry in entries)
    else:
        record["errors"] = errors.strip()
    log_record(file, record)
    return code == 0


def list_loop(program, directory, file):
    while not stopping.is_set():
        for options in [(), ("--stale-ok",)]:
            list_once(program, directory, file, *options)
            time.sleep(PAUSE)


def run(program, directory, path, writes):
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    with open(path, "w") as file:
        loops = [list_loop, write_loop] if writes else [list_loop]
        threads = [threading.Thread(target=loop, args=(program, directory, file)) for loop in loops]
        for thread in threads:
            thread.start()
        while not stopping.wait(0.2):
            pass
        for thread in threads:
            thread.join()
        deadline = time.time() + SETTLE_SECONDS
        while not list_once(program, directory, file) and time.time() < deadline:
            time.sleep(0.5)


def load(paths):
    return [json.loads(line) for path in paths for line in open(path)]


def judge(paths):
    records = load(paths)
    writes = [r for r in records if r["op"] == "write"]
    reads = [r for r in records if r["op"] == "read" and r["ok"]]
    acknowledged = sorted((r["end"], r["i"]) for r in writes if r["ok"])
    problems = []
    for read in reads:
        due = {i for end, i in acknowledged if end < read["begin"]}
        missing = sorted(due - set(read["seen"]))
        if read["marks"] and "--stale-ok" not in read["options"]:
            problems.append(f"stale result without --stale-ok, at {read['begin']:.3f}")
        if missing and not read["marked"]:
            problems.append(f"{len(missing)} of {len(due)} missing but not marked stale, starting with {missing[0]}, at {read['begin']:.3f}, {read['options']}")
    if not records or not records[-1]["ok"]:
        problems.append(f"the final request failed: {records[-1:]}")
    print("\n".join(problems[:8]))
    marked = sum(read["marked"] for read in reads)
    failed = len(writes) - len(acknowledged)
    print(f"{len(acknowledged)} writes acknowledged, {failed} failed; {len(reads)} reads answered, {marked} of them marked stale")
    return not problems and bool(acknowledged)


def no_failures(paths):
    failed = [r for r in load(paths) if not r["ok"]]
    for r in failed[:8]:
        print(f"{r['op']} failed after {r['end'] - r['begin']:.1f} s, at {r['begin']:.3f}: {r['errors']}")
    return not failed


def gaps(path, times):
    writes = [r for r in load([path]) if r["op"] == "write" and r["ok"]]
    ends = [r["end"] for r in writes]
    waits = []
    for at, until in zip(times, times[1:] + [ends[-1] + 1]):
        around = [end for end in ends if at - 1 <= end < until]
        waits.append(max((b - a for a, b in zip(around, around[1:])), default=until - at))
    intervals = sorted(b - a for a, b in zip(ends, ends[1:]))
    waits.sort()
    rank = lambda values, share: values[min(len(values) - 1, int(len(values) * share))]
    milliseconds = lambda seconds: round(seconds * 1000)
    print(json.dumps({
        "times": len(waits), "median_ms": milliseconds(rank(waits, 0.5)), "largest_ms": milliseconds(waits[-1]),
        "writes": len(ends), "p99_of_writes_ms": milliseconds(rank(intervals, 0.99)),
    }))


if __name__ == "__main__":
    command, arguments = sys.argv[1], sys.argv[2:]
    if command in ("run", "read"):
        run(*arguments, writes=command == "run")
    elif command == "judge":
        sys.exit(0 if judge(arguments) else 1)
    elif command == "no-failures":
        sys.exit(0 if no_failures(arguments) else 1)
    else:
        gaps(arguments[0], [float(time) for time in arguments[1:]])
