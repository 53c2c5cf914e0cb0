#!/usr/bin/env bash
# Restores a backup that is older than two of three machines, twice: on a node that still knows the newer layout, and into
# an empty data directory. Every file of the backup must come back without further steps.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh

declare -A nodes=()
end_nodes() { local pid; for pid in "${nodes[@]}"; do kill -9 "$pid" 2>/dev/null; done; }
trap 'end_nodes; finish' EXIT

# soon COMMAND…: repeats a command until it succeeds, for at most two minutes.
soon() {
    local deadline=$((SECONDS + 120))
    until "$@" >"$work/soon.out" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { cat "$work/soon.out"; return 1; }
        sleep 0.5
    done
}
# join NODE ROLE: prepares a node with two disks.
join() {
    local at=$((port + 100 + 2 * $1)) roles='"block"'
    [ "$2" = block ] || roles='"meta", "block"'
    printf 'data = "node%s"\ndisks = ["disk%sa", "disk%sb"]\nzone = "zone%s"\nroles = [%s]\n' "$1" "$1" "$1" "$1" "$roles" >"$work/node$1.toml"
    printf 'native = "127.0.0.1:%s"\ncontrol = "127.0.0.1:%s"\n' $at $((at + 1)) >>"$work/node$1.toml"
    cloudsync -o json admin token create --role "$2" >"$work/token.json" &&
        cloudsync join --config "$work/node$1.toml" --token "$(value "$work/token.json" 'v["token"]')"
}
run() {
    local node
    for node in "$@"; do
        "$bin" node --config "$work/node$node.toml" 2>>"$work/node$node.log" &
        nodes[$node]=$!
    done
}
halt() {
    local node
    for node in "$@"; do kill -9 "${nodes[$node]}" && wait "${nodes[$node]}"; unset "nodes[$node]"; done
}
status_holds() { cloudsync --timeout 5 -o json admin cluster status >"$work/status.json"; holds "$work/status.json" "$1"; }
is_complete() {
    status_holds 'v["state"] == "healthy" and v["nodes"] == 3 and all(len(p["voters"]) == 3 for p in v["partitions"])' &&
        cloudsync -o json admin disk list >"$work/disks.json" && holds "$work/disks.json" 'len(v) == 10'
}
# The first node's disks have given up shards to the others.
has_moved() { is_complete && holds "$work/disks.json" "sum(d['used_bytes'] for d in v if d['node'] == 1) < $1 * 0.4"; }
files_intact() { rm -rf "$work/out" && cloudsync get /tree "$work/out" && diff -r "$work/tree" "$work/out"; }
verifies() { exits "$1" cloudsync -o json admin verify "${@:3}" >"$work/verify.json" && holds "$work/verify.json" "$2"; }
finds() { cloudsync find --names --limit 100 "$1" >"$work/found" && [ "$(grep -c '^/' "$work/found")" -eq "$2" ]; }
inode() { cloudsync -o json stat "$1" >"$work/stat.json" && value "$work/stat.json" 'v["inode"]'; }
lose_metadata() { halt 2 3 && stop KILL 137 && rm -rf "$work"/{data,node2,node3}/meta; }

mkdir "$work/tree" "$work/ferns"
for i in $(seq 56); do head -c $((i * 9000)) /dev/urandom >"$work/tree/oak$i"; done
for i in $(seq 12); do echo "$i" >"$work/ferns/fern$i"; done
# `up` takes over this cluster, which is smaller than the one it would create.
printf 'data = "data"\nnative = "%s"\ncontrol = "127.0.0.1:%s"\ndisks = ["%s"]\n[cluster]\npg_count = %s\nprofile = "%s"\n' \
    "$listen" $((port + 1)) "$(echo data/disk{1..6} | sed 's/ /", "/g')" "${PG_COUNT:-64}" "${PROFILE:-2+1}" >"$work/node1.toml"
check "a cluster starts on one machine" eval 'cloudsync init --config "$work/node1.toml" && start'
check "files are stored" cloudsync put "$work/tree" /tree
check "a node joins and is removed" eval 'join 9 block && cloudsync admin node remove 2 --yes'
check "a backup is made" cloudsync admin backup create "$work/backups"
check "two machines join" eval 'join 2 meta && join 3 meta && run 2 3'
check "most shards move to them" soon has_moved $((56 * 57 * 9000 * 3 / 4))
check "the tree changes after the backup" eval 'cloudsync rm -r /tree && cloudsync mkdir /later && soon finds later 1'
lost_inode=$(inode /later)

echo "-- the first node remembers the layout"
check "all metadata is lost" lose_metadata
check "the backup is restored" cloudsync admin backup restore "$work/backups" --data "$work/data"
check "the first node starts, without search" start --no-search
check "it is not healthy on its own" soon status_holds 'any("restored from a backup" in p for p in v["problems"])'
check "nor does it say that nothing is lost" exits 3 cloudsync admin lost list
check "verify names what needs the other machines" \
    verifies 3 'v["checked"] == 56 and {(f["owner"], f["path"][:9]) for f in v["unreadable"]} == {("admin/admin", "/tree/oak")}'
run 2 3
check "with them, the cluster heals" soon is_complete
check "every file of the backup is intact" files_intact
check "nothing is lost" says "nothing is lost" cloudsync admin lost list
check "verify reads every file" verifies 0 'v["checked"] == 56 and v["unreadable"] == []'
check "or a sample" verifies 0 'v["checked"] == 5 and v["versions"] == 56' --sample 5
check "the journal grows past its former end" eval 'cloudsync mkdir /again && cloudsync put "$work/ferns" /ferns'
first_inode=$(inode /again)
check "no inode is used twice" test "$first_inode" -gt $((lost_inode + 1000))
ln -s "$work" "$work/link"
check "the first node restarts with search, and other paths to its disks" \
    eval 'stop KILL 137 && { (cd "$work" && exec "$bin" node --config link/data/../node1.toml 2>"$work/up.log") & server=$!; }'
check "its disks are still six" soon is_complete
check "search finds the new and the restored files" eval 'soon finds fern 13 && soon finds oak 56'

echo "-- only the first node's disks and the key are left"
check "all metadata is lost again" eval 'lose_metadata && cp "$work/data/keys/cluster.key" "$work"'
find "$work/data" -mindepth 1 -maxdepth 1 ! -name 'disk?' -exec rm -rf {} +
check "the same backup is restored" cloudsync admin backup restore "$work/backups" --config "$work/node1.toml" --key "$work/cluster.key"
check "the first node starts" start
check "alone, it finds chunks missing" soon eval 'says "chunks lost" cloudsync admin lost list'
run 2 3 9
check "the later machines are taken in with their disks" soon is_complete
check "every file of the backup is intact" files_intact
check "nothing is lost" says "nothing is lost" cloudsync admin lost list
check "no inode is used twice" eval 'cloudsync mkdir /again && test "$(inode /again)" -gt $((first_inode + 1000))'
check "search forgets the files that were lost" eval 'soon finds oak 56 && soon finds fern 0'
check "the node that was removed before the backup stays out" \
    eval 'soon grep "does not accept this node" "$work/node9.log" && is_complete'
check "no other was told that it was removed, or to wipe a disk" eval '! grep -E "removed|wipe|panicked" "$work"/node[23].log'
check "with a machine stopped, all files are still readable" eval 'halt 3 9 && soon files_intact'
print_totals
