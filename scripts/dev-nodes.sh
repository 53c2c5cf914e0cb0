# Sourced by acceptance scripts that break or upgrade a development cluster: node control, log and status checks, and
# background load. The caller sets `bin` to the binary under test.
#
# WORK sets the working directory and keeps it afterwards. Its `history.*` files record the reads and writes.
# shellcheck shell=bash
source scripts/checks.sh

work=${WORK:-$(mktemp -d)}
mkdir -p "$work"
work=$(realpath "$work")
cluster=$work/cluster
export CLOUDSYNC_CREDENTIALS="$cluster/admin.cred"
unset CLOUDSYNC_LOG
background=()
mounted=
cloudsync() { "$bin" "$@"; }
dev() { "$bin" dev cluster --dir "$cluster" "$@"; }

finish() {
    local pid
    for pid in "${background[@]}"; do
        kill -CONT "$pid" 2>/dev/null
        kill -9 "$pid" 2>/dev/null
    done
    for pid in $(pids); do kill -CONT "$pid" 2>/dev/null; done
    dev down >/dev/null 2>&1
    [ -z "$mounted" ] || umount "$mounted"
    [ -n "${WORK:-}" ] || rm -rf "$work"
}
trap finish EXIT

# --- nodes

data() { echo "$cluster/node$1/data"; }
config() { echo "$cluster/node$1/node.toml"; }
pids() { [ ! -e "$cluster/cluster.json" ] || value "$cluster/cluster.json" '" ".join(str(n["pid"]) for n in v["nodes"] if n["pid"])'; }
pid() { value "$cluster/cluster.json" "v['nodes'][$1 - 1]['pid']"; }

# A zombie does not count as running.
is_running() { kill -0 "$1" 2>/dev/null && [ "$(cut -d' ' -f3 "/proc/$1/stat" 2>/dev/null)" != Z ]; }

# is_gone PID SECONDS: waits for a process to exit.
is_gone() {
    local deadline=$((SECONDS + $2))
    while is_running "$1"; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "process $1 is still running after $2 s"; return 1; }
        sleep 0.05
    done
}

# stop NODE…: asks nodes to stop.
stop() {
    local node
    for node in "$@"; do kill -TERM "$(pid "$node")"; done
    for node in "$@"; do is_gone "$(pid "$node")" 10 || return; done
}
start() { dev restart "$@"; }

# A node's active store directory: the most recently written one.
store() { find "$(data "$1")/meta" -type f -printf '%T@ %P\n' | sort -n | tail -1 | sed "s|^[^ ]* \([^/]*\)/.*|$(data "$1")/meta/\1|"; }

# Prints free loopback ports. The two after each are free too, because `up` uses them.
free_ports() {
    python3 - "$1" <<'PYTHON'
import random, socket, sys
held = []
while len(held) < int(sys.argv[1]):
    try:
        port = random.randrange(10_000, 32_768)
        sockets = [socket.socket(type=kind) for _ in range(3) for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM)]
        for index, one in enumerate(sockets):
            one.bind(("127.0.0.1", port + index // 2))
        held.append((port, sockets))
    except OSError:
        pass
print(*(port for port, _ in held))
PYTHON
}

# flip FILE OFFSET: flips one bit. A negative offset is relative to the middle.
flip() {
    python3 - "$1" "$2" <<'PYTHON'
import os, sys
with open(sys.argv[1], "r+b") as f:
    size, offset = os.path.getsize(sys.argv[1]), int(sys.argv[2])
    if size == 0:
        sys.exit("the file is empty: no bit to flip")
    at = min(offset, size - 1) if offset >= 0 else size // 2
    f.seek(at)
    byte = f.read(1)
    f.seek(at)
    f.write(bytes([byte[0] ^ 0x10]))
    print(f"flipped a bit in byte {at} of {size}")
PYTHON
}

# --- logs and status

# eventually COMMAND…: repeats a command until it succeeds, for at most two minutes.
eventually() {
    local deadline=$((SECONDS + 120))
    until "$@"; do
        [ "$SECONDS" -lt "$deadline" ] || return
        sleep 0.3
    done
}

declare -A seen=()
# Makes `logged` ignore earlier lines.
watch_logs() {
    local log
    for log in "$cluster"/node*/log; do seen[$log]=$(stat -c %s "$log"); done
}
new_lines() { tail -c "+$((${seen[$1]:-0} + 1))" "$1"; }

# logged NODE TEXT [SECONDS]: waits until a node has logged TEXT.
logged() {
    local log=$cluster/node$1/log deadline=$((SECONDS + ${3:-20}))
    until new_lines "$log" | grep -qF -- "$2"; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "node $1 has not logged \"$2\" but:"; new_lines "$log" | tail -12; return 1; }
        sleep 0.2
    done
}
no_panic() { ! grep -h "panicked" "$cluster"/node*/log; }

status() { cloudsync --timeout 5 admin cluster status -o json >"$work/status.json" 2>"$work/status.err"; }

# until_status SECONDS EXPRESSION: waits until the expression is true for the status.
until_status() {
    local deadline=$((SECONDS + $1))
    until status; [ "$(value "$work/status.json" "$2" 2>/dev/null)" = True ]; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "condition not met: $2"; cat "$work/status.err"; cloudsync --timeout 5 admin cluster status; return 1; }
        sleep 0.3
    done
}

# Every partition has a leader and three participating, up-to-date voters.
ALL_VOTERS_HEALTHY='all(len(p["voters"]) == 3 and p["leader"] and len([r for r in p["replicas"] if r["votes"] and not r["problem"] and r["lag"] <= 50]) == 3 for p in v["partitions"])'
votes() { until_status "${1:-60}" "$ALL_VOTERS_HEALTHY"; }
heals() { until_status "${1:-90}" "v['state'] == 'healthy' and $ALL_VOTERS_HEALTHY"; }

# --- background load

# Stores reference files and records the cluster id.
fill() {
    local i
    status # Only the id matters, even if the cluster is degraded.
    cluster_id=$(value "$work/status.json" 'v["cluster"]') || return
    mkdir "$work/base"
    for ((i = 0; i < 30; i++)); do head -c $((i * 3000)) /dev/urandom >"$work/base/$i"; done
    cloudsync put "$work/base" /base
}

fault=
declare -A history=()
# begin NAME: starts background reads and writes.
begin() {
    fault=$1
    echo "-- $fault"
    watch_logs
    cloudsync mkdir -p "/h/$fault" || return
    scripts/history.py run "$bin" "/h/$fault" "$work/history.$fault" &
    history[run]=$!
    background+=($!)
    sleep 1
}

# Checks by id and epoch that this is still the same cluster.
same_cluster() {
    status || true
    holds "$work/status.json" "v['cluster'] == '$cluster_id' and v['epoch'] >= ${epoch:-0}" || return
    epoch=$(value "$work/status.json" 'v["epoch"]')
}
files_intact() {
    rm -rf "$work/out"
    cloudsync get /base "$work/out" && diff -r "$work/base" "$work/out"
}

# Runs the checks that follow every fault.
end() {
    kill "${history[run]}"
    wait "${history[run]}" 2>/dev/null
    check "$fault: no acknowledged write is missing, and stale reads are marked" \
        scripts/history.py judge "$work/history.$fault"
    scripts/history.py judge "$work/history.$fault" | tail -1 | sed 's/^/      /'
    check "$fault: the files are intact" files_intact
    check "$fault: cluster id and epoch are preserved" same_cluster
    check "$fault: no node panicked" no_panic
}
