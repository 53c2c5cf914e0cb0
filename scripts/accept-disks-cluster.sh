#!/usr/bin/env bash
# Disk faults on eight nodes with 4+2: restarts under load, a disk that disappears and returns, a disk moved from a dead
# machine, a mass outage, and wiped disks.
#
#   scripts/accept-disks-cluster.sh            in about eight minutes
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(tools/binary.sh) || exit 1
source scripts/dev-nodes.sh

DOWN_OUT=12
disk_of() { echo "$cluster/node$1/disk1"; }
disk_json() { cloudsync --timeout 5 admin disk list -o json >"$work/disks.json" 2>"$work/disks.err"; }
until_disks() {
    local deadline=$((SECONDS + $1))
    until disk_json; [ "$(value "$work/disks.json" "$2" 2>/dev/null)" = True ]; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "condition not met: $2"; cloudsync --timeout 5 admin disk list; return 1; }
        sleep 0.3
    done
}
problem() { until_status "${2:-30}" "any('''$1''' in p for p in v['problems'])"; }
puts() {
    head -c 900000 /dev/urandom >"$work/new"
    cloudsync --timeout 20 put "$work/new" "/new$1" && cloudsync cat "/new$1" | cmp - "$work/new"
}

# traffic NAME: writes and reads files until the file `stop` exists, then prints the total and failed counts.
traffic() {
    local count=0 failed=0
    while [ ! -e "$work/stop" ]; do
        count=$((count + 1))
        head -c 300000 /dev/urandom >"$work/load.$1"
        { cloudsync --timeout 30 put "$work/load.$1" "/load/$1-$count" && cloudsync --timeout 30 cat "/load/$1-$count" | cmp - "$work/load.$1"; } >>"$work/load.log" 2>&1 ||
            failed=$((failed + 1))
    done
    echo "$count $failed" >"$work/done.$1"
}
healing() { cloudsync --timeout 10 admin heal status -o json >"$work/$1" 2>/dev/null; [ -s "$work/$1" ]; }
# restart NODE: reports the data repaired on the node and copied by its peers.
restart() {
    heals 120 && healing before.json && dev restart "$1" && heals 120 && healing after.json || return
    python3 - "$work" "$1" <<'PYTHON'
import json, sys
work, node = sys.argv[1], int(sys.argv[2])
before, after = (json.load(open(f"{work}/{name}.json"))["disks"] for name in ("before", "after"))
of = lambda disks: {d["disk"]: d["bytes"] for d in disks if d["node"] != node}
others = sum(of(after).values()) - sum(of(before).values())
own = sum(d["bytes"] for d in after if d["node"] == node)
print(f"      node {node} repaired {own} bytes; the other nodes rebuilt {others} bytes", file=open(f"{work}/restarts", "a"))
PYTHON
}

check "eight nodes start" dev up --nodes 8 --zones 4
for node in 1 2 3 4 5 6 7 8; do sed -i "s/^down_out = .*/down_out = $DOWN_OUT/" "$(config "$node")"; done
check "the nodes restart with short timeouts" dev restart 1 2 3 4 5 6 7 8
check "the cluster is healthy" heals 120
check "files are stored" fill

echo "-- ten restarts under load"
: >"$work/restarts"
cloudsync mkdir /load
loads=()
for name in a b; do
    traffic "$name" &
    loads+=($!)
done
background+=("${loads[@]}")
for node in 1 2 3 4 5 6 7 8 1 2; do check "node $node starts again: the cluster is healthy" restart "$node"; done
touch "$work/stop"
wait "${loads[@]}"
cat "$work/restarts"
read -r a_count a_failed <"$work/done.a"
read -r b_count b_failed <"$work/done.b"
echo "      $((a_count + b_count)) files were stored and read meanwhile"
check "no request failed" test $((a_failed + b_failed)) -eq 0 -a $((a_count + b_count)) -gt 20
check "no disk was marked out and no slot moved" until_status 5 "v['slots']['syncing'] == 0"
check "the files are intact" files_intact

echo "-- two nodes are down for a moment"
for node in 6 7; do dev kill "$node" >/dev/null; done
check "two nodes are down" until_status 30 "v['nodes_up'] == 6"
check "a put works" puts two
check "the new chunks are flagged as displaced or thin" \
    until_status 10 "v['chunks']['displaced'] + v['chunks']['thin'] > 0"
check "both start again" dev restart 6 7
check "nothing is flagged any more" until_status 60 "v['chunks']['displaced'] + v['chunks']['thin'] == 0"
check "the cluster is healthy" heals 120

echo "-- a disk vanishes and comes back"
mv "$(disk_of 5)" "$work/five"
check "the disk is reported missing" until_disks 30 "any(d['node'] == 5 and d['state'] == 'missing' for d in v)"
check "the cluster waits for the disk" problem "waiting"
check "the files are intact" files_intact
check "a put works" puts a
check "the disk is marked out" until_disks 60 "any(d['node'] == 5 and d['out'] for d in v)"
check "its slots are rebuilt on other disks" \
    until_status 120 "v['slots']['syncing'] == 0 and v['slots']['offline'] == 0"
mv "$work/five" "$(disk_of 5)"
check "the disk returns and is marked in" \
    until_disks 30 "any(d['node'] == 5 and d['state'] == 'healthy' and not d['out'] for d in v)"
check "the cluster is healthy" heals 180

echo "-- a machine dies, its disk moves"
check "node 8 is killed" dev kill 8
mkdir "$work/moved"
mv "$(disk_of 8)" "$work/moved/disk"
check "adopting a path without a disk fails" exits 1 cloudsync admin disk adopt "$work/moved/nothing" --node 7
check "node 8 is down" until_status 30 "v['nodes_up'] == 7"
check "node 7 adopts the disk" cloudsync --timeout 20 admin disk adopt "$work/moved/disk" --node 7
check "the disk is healthy on node 7" \
    until_disks 60 "any(d['node'] == 7 and d['path'].endswith('moved/disk') and d['state'] == 'healthy' for d in v)"
check "the files are intact" files_intact
check "node 7 starts again" dev restart 7
check "node 7 still has the disk" \
    until_disks 60 "any(d['node'] == 7 and d['path'].endswith('moved/disk') and d['state'] == 'healthy' for d in v)"
check "node 8 starts again, without a disk" dev restart 8
check "the status reports that node 8 has no disk" problem "node 8: no disk was found" 60
mkdir -p "$(disk_of 8)"
check "node 8 adopts a new disk" cloudsync --timeout 20 admin disk adopt "$(disk_of 8)" --node 8
check "the cluster is healthy" heals 240

echo "-- a mass outage"
for node in 2 3 4; do mv "$(disk_of $node)" "$work/gone$node"; done
check "the status reports a mass outage" until_status 30 "v['storm']"
check "repair waits, and says so" problem "repair waits: 3 disks in 3 nodes are unavailable at once"
sleep $((DOWN_OUT + 4))
check "no disk was marked out" until_disks 10 "not any(d['out'] for d in v)"
for node in 2 3 4; do mv "$work/gone$node" "$(disk_of $node)"; done
check "the disks return and the cluster is healthy" heals 180
check "the files are intact" files_intact

echo "-- two disks are wiped at once"
for node in 5 6; do rm -rf "$(disk_of $node)"; mkdir "$(disk_of $node)"; done
check "two disks are missing" until_disks 30 "len([d for d in v if d['state'] == 'missing']) == 2"
check "the files are intact" files_intact
check "both disks are marked out" until_disks 60 "len([d for d in v if d['out']]) == 2"
check "both disks are replaced" \
    bash -c "for node in 5 6; do '$bin' --timeout 20 admin disk adopt '$cluster/node'\$node/disk1 --node \$node || exit; done"
check "their shards are rebuilt" until_status 180 "v['slots']['syncing'] == 0 and v['slots']['offline'] == 0 and v['chunks']['thin'] == 0"
disk_json
for disk in $(value "$work/disks.json" "' '.join(str(d['id']) for d in v if d['state'] == 'missing')"); do
    check "disk $disk is removed" cloudsync admin disk remove-lost "$disk" --yes
done
check "the cluster is healthy" heals 240
check "nothing is lost" says "nothing is lost" cloudsync admin lost list
check "the files are intact" files_intact
check "no node panicked" no_panic
print_totals
