#!/usr/bin/env bash
# Runs the same S3 load against CloudSync and Garage in turn, on one disk. Part of `make bench`; run it alone with make
# bench ARGS='--only s3'.
#
# CloudSync is one durable node with six disks and 4+2. Garage is one node with one copy, with and without fsync. RUNS
# sets the number of runs (3), and SECONDS_EACH the duration of each case (5).
set -euo pipefail
cd "$(dirname "$0")/.."

case " $* " in
*" --smoke "*) exit 0 ;;
*"only s3"* | *"only=s3"*) ;;
*"--only"*) exit 0 ;;
esac

cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}
garage=${GARAGE_BIN:-$cache/garage/bin/garage}
if [ ! -x "$garage" ]; then
    echo "bench-s3: building Garage, once; this takes a quarter of an hour" >&2
    cargo install --quiet --locked garage --version 2.5.0 --root "$cache/garage"
fi
cargo build --quiet --release --locked --package bench --bin s3-load
load=${CARGO_TARGET_DIR:-$cache/target}/release/s3-load

source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
others=()
trap 'kill -9 "${others[@]}" 2>/dev/null || true; finish' EXIT

start --s3 127.0.0.1:0
address=$(grep -oE 'http://[0-9.]+:[0-9]+' "$work/up.out" | head -1)
create ann >/dev/null && signs_in ann >/dev/null 2>&1
as ann key create bench >"$work/key"
# Create an object bucket; `admin namespace create` would make a folder bucket.
(eval "$(cat "$work/key")" && AWS_DEFAULT_REGION=us-east-1 AWS_ENDPOINT_URL=$address "$aws" s3 mb s3://bench) >/dev/null
systems=("CloudSync $server ${address#http://} $(sed -n 's/.*KEY_ID=//p' "$work/key") $(sed -n 's/.*SECRET_ACCESS_KEY=//p' "$work/key")")

for fsync in true false; do
    read -r rpc api admin < <(python3 - <<'PYTHON'
import socket
held = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
print(*(one.getsockname()[1] for one in held))
PYTHON
    )
    dir=$work/garage-$fsync
    mkdir -p "$dir"
    cat >"$dir/garage.toml" <<TOML
metadata_dir = "$dir/meta"
data_dir = "$dir/data"
db_engine = "lmdb"
metadata_fsync = $fsync
data_fsync = $fsync
replication_factor = 1
rpc_bind_addr = "127.0.0.1:$rpc"
rpc_secret = "$(printf '%064d' 1)"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:$api"
[admin]
api_bind_addr = "127.0.0.1:$admin"
TOML
    key=GK$(printf '%024d' 1) secret=$(printf '%064d' 2)
    GARAGE_DEFAULT_ACCESS_KEY=$key GARAGE_DEFAULT_SECRET_KEY=$secret GARAGE_DEFAULT_BUCKET=bench \
        "$garage" -c "$dir/garage.toml" server --single-node --default-bucket >"$dir/log" 2>&1 &
    others+=($!)
    name=Garage
    [ $fsync = true ] || name=Garage-without-fsync
    systems+=("$name $! 127.0.0.1:$api $key $secret")
done

python3 - "$load" "${RUNS:-3}" "${SECONDS_EACH:-5}" "${CASES:-}" "${systems[@]}" <<'PYTHON'
import json, os, statistics, subprocess, sys, time
load, runs, seconds, only, *systems = sys.argv[1:]
systems = [system.split() for system in systems]
CASES = "put4k get4k put64k get64k put1m parts64m get64m list delete mixed".split()

def run_load(system, *args, **more):
    _, _, server, key, secret = system
    env = {**os.environ, "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret}
    return subprocess.run([load, "--server", server, "--bucket", "bench", *args], env=env, capture_output=True, text=True, **more)

def memory(pid, name):
    return next(int(line.split()[1]) / 1024 for line in open(f"/proc/{pid}/status") if line.startswith(name))

idle = {system[0]: memory(system[1], "VmRSS") for system in systems}
for system in systems:
    for _ in range(100):
        done = run_load(system, "--seconds", "1", "--objects", "1", "put4k")
        if done.returncode == 0:
            break
        time.sleep(0.2)
    else:
        sys.exit(f"{system[0]} does not answer: {done.stderr}")
found = {}
for case in only.split() or CASES:
    for _ in range(int(runs)):
        for system in systems:
            objects = {"list": "5000", "delete": "5000"}.get(case, "2000")
            done = run_load(system, "--seconds", seconds, "--objects", objects, case)
            if done.returncode:
                print(f"{system[0]}: {case}: {done.stderr.strip()[:300]}", file=sys.stderr)
                continue
            line = json.loads(done.stdout)
            found.setdefault((case, system[0]), []).append(line)
            if line["errors"]:
                print(f"{system[0]}: {case}: {line['errors']} errors, such as {line['error'][:200]}", file=sys.stderr)

print(f"| | {' | '.join(system[0].replace('-', ' ') for system in systems)} |\n|---|{'---|' * len(systems)}")
median_of = lambda lines, name: statistics.median(line[name] for line in lines)
for case in only.split() or CASES:
    cells = []
    for system in systems:
        lines = found.get((case, system[0]))
        if not lines:
            cells.append("—")
            continue
        is_large = case in ["put1m", "parts64m", "get64m"]
        rate = f"{median_of(lines, 'mb_per_second'):,.0f} MB/s" if is_large else f"{median_of(lines, 'per_second'):,.0f}/s"
        cells.append(f"{rate}, p50 {median_of(lines, 'p50_ms'):.1f} ms, p99 {median_of(lines, 'p99_ms'):.1f} ms")
    print(f"| {case} | {' | '.join(cells)} |")
peaks = [f"{idle[system[0]]:.0f} MB at first, {memory(system[1], 'VmHWM'):.0f} MB at most" for system in systems]
print(f"| memory | {' | '.join(peaks)} |")
PYTHON
