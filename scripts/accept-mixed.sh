#!/usr/bin/env bash
# Rolling upgrade under load to a build with one more feature level. No request may fail. The level rises only after the
# last meta node is upgraded, and the old build is then rejected.
#
#   scripts/accept-mixed.sh                     in about three minutes, plus two builds
#
# CLOUDSYNC_BIN and NEXT_BIN select the two binaries. Any that is unset is built.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/dev-nodes.sh

# Copy it, because a build with different features overwrites the binary.
next=$work/cloudsync-next
bin=$work/cloudsync
built=$(CLOUDSYNC_BIN=${NEXT_BIN:-} tools/binary.sh --features next-level) && cp "$built" "$next" || exit 1
built=$(tools/binary.sh) && cp "$built" "$bin" || exit 1
STORAGE=(4 5)
META=(1 2 3)

# update NODE…: restarts nodes with the next build.
update() { "$next" dev cluster --dir "$cluster" restart "$@"; }

# Prints an expression that is true if every replica is healthy and at the given level.
level() { echo "all(p['level'] == $1 and all(r['level'] == $1 and not r['problem'] for r in p['replicas']) for p in v['partitions'])"; }
# stays SECONDS EXPRESSION: succeeds if the status satisfies the expression throughout.
stays() {
    local deadline=$((SECONDS + $1))
    while [ "$SECONDS" -lt "$deadline" ]; do
        status || true
        holds "$work/status.json" "$2" || return
        sleep 0.5
    done
}
equal() { cloudsync --timeout 10 admin meta compare; }

# Counts the commands that creating a directory adds to its partition.
commands_of_a_write() {
    local partition before after
    partition=$(value <(dev leader -o json) 'v["partition"]')
    before=$(value <(cloudsync admin meta compare "$partition" -o json) 'v[0]["position"]')
    cloudsync mkdir "$1" || return
    after=$(value <(cloudsync admin meta compare "$partition" -o json) 'v[0]["position"]')
    echo $((after - before))
}

times=()
# Upgrades one node at a time, waiting for full health in between.
roll() {
    local node
    for node in "$@"; do
        times+=("$(date +%s.%3N)")
        check "node $node is updated" update "$node"
        check "node $node rejoins and the cluster is healthy" heals
    done
}

check "five nodes start, three of them with metadata" dev up --nodes 5 --zones 3 --profile 2+1
[ "$failed" -eq 0 ] || exit 1
check "files are stored" fill
status
old=$(value "$work/status.json" "v['partitions'][0]['level']")
new=$((old + 2)) # The level in between is reached only by a restore.
check "a write is one command" test "$(commands_of_a_write /one)" -eq 1
begin mixed
cloudsync mkdir /h/mixed-next
scripts/history.py run "$next" /h/mixed-next "$work/history.mixed-next" &
history[next]=$!
background+=("${history[next]}")

roll "${STORAGE[@]}" "${META[@]:0:2}"
check "with one old node left, the level stays and the replicas are healthy" stays 8 "$(level $old)"
check "replicas are equal across builds" equal
roll "${META[@]:2}"
updated=$SECONDS
check "after the last upgrade the level rises in every partition" until_status 20 "$(level $new)"
echo "      $((SECONDS - updated)) s"
check "all replicas are equal" equal

watch_logs
times+=("$(date +%s.%3N)")
check "node 3 goes back to the old build" start 3
check "node 3 is refused, with the levels and the remedy" \
    logged 3 "is at feature level $new, this build knows levels up to $old: update this node"
check "the status names it" until_status 20 "v['state'] == 'degraded' and any('node 3' in p for p in v['problems'])"
check "the cluster continues without it" cloudsync --timeout 5 mkdir /without
check "the replica comparison exits with code 3" exits 3 equal
times+=("$(date +%s.%3N)")
check "node 3 is updated again" update 3
check "node 3 rejoins" heals
check "all replicas are at the new level" until_status 20 "$(level $new)"
check "all replicas are equal" equal

kill "${history[next]}"
wait "${history[next]}" 2>/dev/null
end
check "nothing acknowledged is missing for clients of the next build" scripts/history.py judge "$work/history.mixed-next"
scripts/history.py judge "$work/history.mixed-next" | tail -1 | sed 's/^/      /'
check "no request failed" scripts/history.py no-failures "$work/history.mixed" "$work/history.mixed-next"
scripts/history.py gaps "$work/history.mixed" "${times[@]}" >"$work/gaps.json"
value "$work/gaps.json" '"      %(times)d restarts: writes waited %(largest_ms)d ms at most, median %(median_ms)d ms; 99 %% of %(writes)d writes within %(p99_of_writes_ms)d ms of the one before" % v'
check "a write is two commands, the second at the new level" test "$(commands_of_a_write /two)" -eq 2
check "all nodes stop when asked" dev down
print_totals
