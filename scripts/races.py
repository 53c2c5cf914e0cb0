#!/usr/bin/env python3
"""Repeatedly stores, reads and deletes the same contents during GC, and records what must survive.

  races.py run BIN CREDENTIALS DIR SECONDS     six clients; some of them are killed in the middle of a put
  races.py check BIN CREDENTIALS DIR           verifies that every acknowledged file reads back intact

Storing content that another client just purged reuses condemned chunks, which must be saved or uploaded again. DIR
holds the contents and each client's expected state.
"""

import hashlib, json, os, random, signal, subprocess, sys, threading, time

CLIENTS = 6
CONTENTS = 12
# In MB: a replicated chunk, one stripe, several chunks, and a manifest tree.
SIZES = [0.05, 0.2, 1, 20]
# The response deadline under injected faults.
TIMEOUT_SECONDS = 90

program, credentials, work_dir = sys.argv[2:5]
os.environ["CLOUDSYNC_CREDENTIALS"] = credentials
counts, problems = {}, []
lock = threading.Lock()


def count(what):
    with lock:
        counts[what] = counts.get(what, 0) + 1


def run_command(*arguments, kill_after=None):
    """A command's exit code and stderr; None if it was killed."""
    process = subprocess.Popen([program, "--timeout", "20", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    try:
        _, errors = process.communicate(timeout=kill_after)
    except subprocess.TimeoutExpired:
        process.send_signal(signal.SIGKILL)
        process.communicate()
        return None, ""
    return process.returncode, errors.decode()


def content(n):
    return os.path.join(work_dir, f"content-{n}")


def make_contents():
    for n in range(CONTENTS):
        with open(content(n), "wb") as file:
            file.write(os.urandom(int(SIZES[n % len(SIZES)] * 1e6)))


def digest(path):
    return hashlib.file_digest(open(path, "rb"), "sha256").hexdigest()


def read(path, wanted):
    """Returns None if the file has an allowed content, otherwise the problem. None in `wanted` allows absence."""
    local = os.path.join(work_dir, f"read-{threading.get_ident()}")
    deadline = time.time() + TIMEOUT_SECONDS
    while True:
        code, errors = run_command("get", "--checksum", path, local)
        if code == 0:
            found = digest(local)
            os.remove(local)
            return None if found in [digest(content(n)) for n in wanted if n is not None] else f"{path} has the wrong content"
        if None in wanted and "does not exist" in errors:
            return None
        if time.time() > deadline:
            return f"{path}: {errors.strip()}"
        time.sleep(1)


def client(number, until):
    """Returns each path's allowed contents: several after a killed command, and None for absence."""
    rng, files = random.Random(number * 1000 + int(until)), {}
    home = f"/races/{number}"
    run_command("mkdir", "-p", home)
    while time.time() < until:
        path = f"{home}/{rng.randrange(8)}"
        known = files.get(path, [None])
        roll = rng.random()
        if roll < 0.5:
            n = rng.randrange(CONTENTS)
            code, _ = run_command("put", content(n), path, kill_after=rng.random() * 0.4 if rng.random() < 0.3 else None)
            files[path] = [n] if code == 0 else [*known, n]
            count("stored" if code == 0 else "killed while storing" if code is None else "failed to store")
        elif roll < 0.75:
            code, _ = run_command("rm", path)
            if code == 0:
                files[path] = [None]
                count("removed")
            elif code is not None:
                files[path] = [*known, None]
            code, _ = run_command("trash", "empty", home, "--yes")
            count("purged" if code == 0 else "failed to purge")
        elif known != [None]:
            problem = read(path, known)
            count("read")
            if problem:
                problems.append(problem)
    with open(os.path.join(work_dir, f"client-{number}.json"), "w") as file:
        json.dump(files, file)


def run(seconds):
    make_contents()
    until = time.time() + seconds
    threads = [threading.Thread(target=client, args=(number, until)) for number in range(CLIENTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def check():
    for number in range(CLIENTS):
        for path, wanted in json.load(open(os.path.join(work_dir, f"client-{number}.json"))).items():
            problem = read(path, wanted)
            count("intact" if not problem else "lost")
            if problem:
                problems.append(problem)


run(float(sys.argv[5])) if sys.argv[1] == "run" else check()
print(", ".join(f"{number} {what}" for what, number in sorted(counts.items())))
for problem in problems[:20]:
    print("PROBLEM", problem)
sys.exit(bool(problems))
