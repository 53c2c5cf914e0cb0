#!/usr/bin/env bash
# Procedures of the manual on real processes, after which every acknowledged file is read back (I-LOG, I-ACK).
#
#   scripts/accept-lifecycle.sh [drain] [recover] [index]
#
# ROUNDS repeats each one. FOUNDER_BIN names an older build that founds the cluster of `drain`, which is then upgraded.
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(tools/binary.sh) || exit 1
source scripts/dev-nodes.sh
FILES=${FILES:-5000}

mkdir "$work/small" "$work/large"
head -c $((FILES * 4000)) /dev/urandom | split -b 4000 -a 5 - "$work/small/"
head -c 2000000 /dev/urandom | split -b 100000 - "$work/large/"
echo later >"$work/later"

# reads_back REMOTE LOCAL
reads_back() {
    rm -rf "$work/out"
    cloudsync get "$1" "$work/out" && diff -r "$2" "$work/out"
}

# --- nodes that are set up as the manual says

declare -A pid_of=()

# configure NODE DISKS [REGION]
configure() {
    local dir=$cluster/node$1 port
    port=$(free_ports 1)
    mkdir -p "$dir"
    cat >"$dir/node.toml" <<TOML
data = "$dir/data"
zone = "zone$1"
${3:+region = \"$3\"}
native = "127.0.0.1:$port"
control = "127.0.0.1:$((port + 1))"
disks = [$(seq -f "\"$dir/disk%g\"" -s , "$2")]
[cluster]
profile = "2+1"
[search]
enabled = false
TOML
}

# run NODE [PROGRAM]
run() {
    "${2:-$bin}" node --config "$(config "$1")" >>"$cluster/node$1/log" 2>&1 &
    pid_of[$1]=$!
    background=("${pid_of[@]}")
}

halt() {
    local node
    for node in "$@"; do kill "${pid_of[$node]}" 2>/dev/null; done
    for node in "$@"; do wait "${pid_of[$node]}"; unset "pid_of[$node]"; done
    background=("${pid_of[@]}")
}

# found PROGRAM: founds a cluster on node 1.
found() {
    rm -rf "$cluster"
    configure 1 3
    "$1" init --config "$(config 1)" && run 1 "$1" || return
    export CLOUDSYNC_CREDENTIALS=$cluster/node1/data/admin.cred
    eventually cloudsync admin cluster status
}

# join PROGRAM NODE DISKS [REGION]
join() {
    configure "${@:2}"
    cloudsync admin token create --role meta -o json >"$work/token.json" || return
    "$1" join --config "$(config "$2")" --token "$(value "$work/token.json" 'v["token"]')" && run "$2" "$1"
}

layout_shows() { cloudsync admin layout show -o json >"$work/layout.json" && holds "$work/layout.json" "$1"; }
region_is() { cloudsync admin region list -o json >"$work/regions.json"; holds "$work/regions.json" "$1"; }

# The founder leaves the partition of the files as the cluster grows, and a drain brings it back empty.
drain() {
    local first=${FOUNDER_BIN:-$bin} node
    check "one node founds a cluster" found "$first"
    check "$FILES files are stored" cloudsync put "$work/small" /small
    for node in 2 3 4; do check "node $node joins" join "$first" "$node" 1; done
    check "the founder deletes its replica of the files" \
        eventually grep -q "closed and deleted the replica.*partition=1" "$cluster/node1/log"
    check "the cluster is healthy" heals
    if [ "$first" != "$bin" ]; then
        for node in 1 2 3 4; do halt "$node"; run "$node"; check "node $node is upgraded" heals; done
    fi
    check "one more file is stored" cloudsync put "$work/later" /later
    check "a drain of node 2 is staged" cloudsync admin layout stage drain node:2
    check "it is applied" cloudsync admin layout apply 1
    check "it ends" eventually layout_shows '{d["state"] for d in v["disks"] if d["node"] == 2} == {"drained"}'
    check "all $FILES files are read back" reads_back /small "$work/small"
    check "so is the later one" reads_back /later "$work/later"
    check "the replicas are equal" eventually cloudsync admin meta compare
    halt 1 2 3 4
}

# Two of three regions are lost, and the recovery is requested on every node of the third.
recover() {
    local node region
    rm -rf "$cluster"
    export CLOUDSYNC_CREDENTIALS=$cluster/admin.cred
    check "nine nodes in three regions start" dev up --regions a,b,c --no-namespaces
    check "files are stored" cloudsync put "$work/large" /large
    check "and read in region a" dev exec a -- "$bin" get /large "$work/in-a"
    rm -rf "$work/in-a"
    check "regions b and c are lost" dev kill 4 5 6 7 8 9
    check "region a stops" stop 1 2 3
    for node in 1 2 3; do
        check "a recovery is requested on node $node" \
            cloudsync admin meta recover --config "$(config "$node")" --lost 4,5,6,7,8,9 --yes
    done
    watch_logs
    start 1 2 3 >/dev/null 2>&1
    for node in 1 2 3; do check "node $node completes it" logged "$node" "the recovery is complete" 60; done
    check "one more file is stored" eventually cloudsync put "$work/later" /later
    for region in b c; do check "region $region is evacuated" cloudsync admin region evacuate "$region" --yes; done
    check "the evacuations end" eventually region_is '[r["state"] for r in v] == ["up", "evacuated", "evacuated"]'
    for region in b c; do check "region $region is removed" eventually cloudsync admin region remove "$region" --yes; done
    check "the cluster is healthy" heals
    check "all files are read back" reads_back /large "$work/large"
    check "so is the later one" reads_back /later "$work/later"
    check "the replicas are equal" eventually cloudsync admin meta compare
    dev down >/dev/null
}

# The only meta node of a region loses its metadata, and the operator takes the way out that the node names.
index() {
    check "one node founds a cluster" found "$bin"
    check "region b is added" cloudsync admin region add b --first a
    check "region c is added" cloudsync admin region add c
    check "node 2 joins region b" join "$bin" 2 3 b
    check "node 3 joins region c" join "$bin" 3 3 c
    check "all regions vote" until_status 120 'v["state"] == "healthy" and len(v["partitions"][0]["voters"]) == 3'
    check "files are stored" cloudsync put "$work/large" /large
    halt 2
    rm -r "$(data 2)/meta"
    check "the node names the way out" says "admin region evacuate b" timeout 60 "$bin" node --config "$(config 2)"
    check "its metadata is discarded" cloudsync admin meta forget --config "$(config 2)" --yes
    check "it says the same then" says "admin region evacuate b" timeout 60 "$bin" node --config "$(config 2)"
    check "the region is shown as down" eventually region_is 'v[1]["state"] == "down"'
    check "all files are read back" reads_back /large "$work/large"
    check "region b is evacuated" cloudsync admin region evacuate b --yes
    check "the evacuation ends" eventually region_is 'v[1]["state"] == "evacuated"'
    check "region b is removed" eventually cloudsync admin region remove b --yes
    check "a backup is made" eventually cloudsync admin backup create "$cluster/backups"
    check "all files are read back" reads_back /large "$work/large"
    halt 1 3
}

procedures=("$@")
[ $# -gt 0 ] || procedures=(drain recover index)
for procedure in "${procedures[@]}"; do
    for round in $(seq "${ROUNDS:-1}"); do
        echo "-- $procedure, round $round"
        "$procedure"
        check "no node panicked" no_panic
    done
done
print_totals
