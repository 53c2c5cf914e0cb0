#!/usr/bin/env bash
# Races GC against six clients that store, read and delete the same contents, with a cycle every few seconds and node
# kills. No acknowledged data may be lost, and no garbage may remain at the end.
#
#   scripts/accept-races.sh                20 minutes
#   SECONDS_LONG=60 scripts/accept-races.sh
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(tools/binary.sh)") || exit 1
source scripts/dev-nodes.sh
long=${SECONDS_LONG:-1200}
nodes=5

check "five nodes start" dev up --nodes $nodes --zones 3 --profile 2+1
[ "$failed" -eq 0 ] || exit 1
speed_up_gc() { # Delete garbage after two cycles, with no grace period.
    local node
    for node in $(seq $nodes); do sed -i 's/^period = .*/period = 3/; s/^grace = .*/grace = 0/' "$(config "$node")"; done
    dev restart $(seq $nodes) && dev up
}
check "GC runs every three seconds" speed_up_gc
check "every partition has its voters" votes
mkdir -p "$work/races"

cycles() { cloudsync -o json admin gc status | python3 -c 'import json, sys; print(json.load(sys.stdin)["cycle"])'; }
"$PWD/scripts/races.py" run "$bin" "$CLOUDSYNC_CREDENTIALS" "$work/races" "$long" >"$work/races.log" 2>&1 &
races=$!
background+=($!)
faults=0
while is_running $races; do
    sleep $((RANDOM % 8 + 4))
    case $((RANDOM % 3)) in
        0) dev kill "$(dev leader 2>/dev/null || echo 1)" >/dev/null 2>&1 ;;
        1) dev kill $((RANDOM % nodes + 1)) >/dev/null 2>&1 ;;
        2) frozen=$(pid $((RANDOM % nodes + 1))) && kill -STOP "$frozen" && sleep 3 && kill -CONT "$frozen" ;;
    esac
    faults=$((faults + 1))
    sleep $((RANDOM % 4))
    dev up >/dev/null 2>&1
done
check "all reads were correct over $long s and $faults faults" wait $races
sed 's/^/      /' "$work/races.log"
check "all nodes are back" eval 'dev up && heals 180'
echo "      $(cycles) cycles"
check "everything acknowledged is there" "$PWD/scripts/races.py" check "$bin" "$CLOUDSYNC_CREDENTIALS" "$work/races"
check "nothing is lost" cloudsync admin lost list

check "all files are purged" eval 'cloudsync rm -r /races && cloudsync trash empty --yes'
chunks() { cloudsync -o json du -q / | python3 -c 'import json, sys; print(json.load(sys.stdin)["cluster"]["chunks"])'; }
nothing_left() { for _ in $(seq 120); do [ "$(chunks)" -eq 0 ] && return; sleep 1; done; echo "$(chunks) chunks are left"; cloudsync admin gc status; false; }
check "no garbage remains" nothing_left
check "no node panicked" no_panic
print_totals
