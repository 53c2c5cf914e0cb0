#!/usr/bin/env bash
# Compares put with rsync and restic on one disk: many small files, ten changes in a large tree, and a sparse file. Part
# of `make bench`; run it alone with make bench ARGS='--only files'.
#
# rsync copies to another directory with --fsync, restic uses a local repository, and CloudSync uses eight nodes with
# 4+2. Each result is the median of three whole-process timings.
set -euo pipefail
cd "$(dirname "$0")/.."

case " $* " in
*" --smoke "*) exit 0 ;;
*"only files"* | *"only=files"*) ;;
*"--only"*) exit 0 ;;
esac

missing=()
command -v rsync >/dev/null || missing+=(rsync)
command -v restic >/dev/null || missing+=(restic)
if [ ${#missing[@]} -gt 0 ]; then
    command -v apt-get >/dev/null || { echo "bench-files: install ${missing[*]}" >&2; exit 1; }
    echo "bench-files: installing ${missing[*]}" >&2
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
fi

bin=$(realpath "$(tools/binary.sh)")
work=$(mktemp -d)
dev() { "$bin" dev cluster --dir "$work/cluster" "$@" >/dev/null; }
trap 'dev down || true; rm -rf "$work"' EXIT
dev up --nodes 8 --zones 3
export CLOUDSYNC_CREDENTIALS=$work/cluster/admin.cred RESTIC_PASSWORD=bench RESTIC_REPOSITORY=$work/restic
restic init --quiet
echo "load before: $(cut -d' ' -f1 /proc/loadavg); $(nproc) cores"

python3 - "$bin" "$work" <<'PYTHON'
import json, os, statistics, subprocess, sys, time
bin, work = sys.argv[1:]
RUNS = 3

def seconds(command):
    began = time.monotonic()
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{command}: {done.stderr[-500:]}")
    return time.monotonic() - began, done.stdout

def fill(top, count, size, per_dir=1000):
    for number in range(count):
        dir = f"{top}/{number // per_dir}"
        if number % per_dir == 0:
            os.makedirs(dir)
        with open(f"{dir}/{number}", "wb") as file:
            file.write(os.urandom(size))

def compare(what, goal, prepare):
    """Runs the three tools in turn. `prepare` returns the source and target of each run."""
    times, sent = {"cloudsync": [], "rsync": [], "restic": []}, []
    for run in range(RUNS):
        source, target = prepare(run)
        os.makedirs(f"{work}/rsync{target}", exist_ok=True)
        took, said = seconds([bin, "-o", "json", "put", source, target])
        times["cloudsync"].append(took)
        sent.append(json.loads(said)["bytes_sent"])
        times["rsync"].append(seconds(["rsync", "-a", "--fsync", "--sparse", source + "/", f"{work}/rsync{target}"])[0])
        times["restic"].append(seconds(["restic", "backup", "--quiet", source])[0])
    medians = {name: statistics.median(took) for name, took in times.items()}
    print(f"{what:<34} " + "  ".join(f"{name} {medians[name]:6.2f} s" for name in times)
          + f"  sent {statistics.median(sent):>11,.0f} bytes  {goal(medians, max(sent))}", flush=True)

def verdict(is_met, text):
    return f"goal: {text}: {'met' if is_met else 'MISSED'}"

def small(run):
    fill(f"{work}/small{run}", 10_000, 4096)
    return f"{work}/small{run}", f"/small{run}"

fill(f"{work}/many", 100_000, 100)
def changed(run):
    if run == 0:
        seconds([bin, "put", f"{work}/many", "/many"])
        os.makedirs(f"{work}/rsync/many")
        seconds(["rsync", "-a", f"{work}/many/", f"{work}/rsync/many"])
        seconds(["restic", "backup", "--quiet", f"{work}/many"])
    for number in range(10):
        with open(f"{work}/many/{number * 9}/{number * 9000 + run}", "ab") as file:
            file.write(b"changed")
    return f"{work}/many", "/many"

def hole(run):
    os.makedirs(f"{work}/hole{run}")
    with open(f"{work}/hole{run}/hole", "wb") as file:
        file.truncate(20 << 30)
        file.seek(20 << 30)
        file.write(os.urandom(100))
    return f"{work}/hole{run}", f"/hole{run}"

compare("10,000 files of 4 KiB", lambda t, _: verdict(t["cloudsync"] <= 1.0, "1.0 s"), small)
compare("100,000 files, 10 of them changed",
        lambda t, _: verdict(t["cloudsync"] <= 1.5 * t["rsync"], f"1.5 times rsync, is {t['cloudsync'] / t['rsync']:.2f}"), changed)
RUNS = 1
compare("a hole of 20 GiB", lambda t, sent: verdict(t["cloudsync"] <= 2.0 and sent < 5_000_000, "2 s, nothing sent"), hole)
PYTHON
