#!/usr/bin/env bash
# Disk faults on one node with twelve disks and 4+2: at startup, while running, in indexes, and beyond the profile's
# tolerance. After each, checks the reported status, that data is intact or reported lost, and that redundancy returns.
#
#   scripts/accept-disks.sh                    in about eight minutes
#   scripts/accept-disks.sh hang full          only these
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/disk-faults.sh

now() { date +%s; }
# at_start NAME DISK DAMAGE REPAIR STATE TEXT: damages a disk while the node is stopped and repairs it online.
at_start() {
    local name=$1 disk=$2 damage=$3 repair=$4 state=$5 text=$6
    check "$name: it stops" stop TERM 0
    "$damage" "$disk"
    check "$name: it starts" start
    check "$name: the disk is $state: $text" disk_is "$disk" "$state" "$text"
    check "$name: eleven disks are healthy" until_disks 20 "len([d for d in v if d['state'] == 'healthy']) == 11"
    check "$name: disk list exits with code 3" exits 3 cloudsync admin disk list
    check "$name: cluster status exits with code 3" exits 3 cloudsync admin cluster status
    check "$name: all files are intact" files_intact
    check "$name: a put works" puts "-$name"
    "$repair" "$disk"
    check "$name: the cluster heals without a restart" until_healthy 120
}
away() { mv "$(dir "$1")" "$work/away"; }
back() {
    rm -rf "$(dir "$1")"
    mv "$work/away" "$(dir "$1")"
}
emptied() {
    away "$1"
    mkdir "$(dir "$1")"
}
cloned() {
    away "$1"
    cp -a "$(dir 1)" "$(dir "$1")"
}
foreign() {
    away "$1"
    mkdir "$(dir "$1")"
    echo "my thesis" >"$(dir "$1")/thesis.tex"
}
other_cluster() {
    away "$1"
    cp -a "$work/other/disk1" "$(dir "$1")"
}
damaged() {
    cp "$(dir "$1")"/SUPER.* "$work/"
    garble "$(dir "$1")"
}
undamaged() { cp "$work"/SUPER.* "$(dir "$1")/"; }
read_only() { fault "$1 open EROFS"; }
unreadable() { fault "$1 any EIO"; }
no_fault() { fault; }

fault_missing() { at_start missing 3 away back missing "is not there: mount it"; }
fault_emptied() {
    at_start emptied 4 emptied back missing "is empty: mount it"
}
fault_cloned() { at_start cloned 5 cloned back missing "another disk is in its place"; }
fault_foreign() {
    at_start foreign 6 foreign back failed "thesis.tex"
}
fault_other_cluster() {
    "$bin" up --data "$work/other" --listen 127.0.0.9:7400 >"$work/other.out" 2>&1 &
    local pid=$!
    until grep -q "CloudSync is up" "$work/other.out"; do sleep 0.1; done
    kill -TERM "$pid"
    wait "$pid"
    at_start other_cluster 7 other_cluster back missing "another disk is in its place"
}
fault_superblocks() { at_start superblocks 8 damaged undamaged failed "no good superblock"; }
fault_read_only() { at_start read_only 9 read_only no_fault failed "os error 30"; }
fault_unreadable() { at_start unreadable 10 unreadable no_fault failed "os error 5"; }
fault_exchanged() {
    check "exchanged: it stops" stop TERM 0
    swap "$(dir 1)" "$(dir 2)"
    swap "$(dir 3)" "$(dir 12)"
    check "exchanged: it starts" start
    check "exchanged: the cluster is healthy" until_healthy 60
    check "exchanged: all files are intact" files_intact
}

# index NAME DAMAGE: damages a disk index while the node is stopped and checks that it is rebuilt.
index() {
    local name=$1
    check "$name: it stops" stop TERM 0
    check "$name: the index is damaged" "$2" "$(dir 3)/index"
    check "$name: it starts" start
    check "$name: the cluster is healthy" until_healthy 120
    check "$name: all files are intact" files_intact
}
index_gone() { rm -r "$1"; }
current_gone() { rm "$1/CURRENT"; }
table_flipped() {
    python3 - "$1" <<'PYTHON'
import glob, os, sys
files = [f for f in glob.glob(sys.argv[1] + "/*") if f.endswith((".sst", ".log")) and os.path.getsize(f) > 100]
if not files: sys.exit("nothing to damage")
for path in files:
    with open(path, "r+b") as f:
        f.seek(60); byte = f.read(1); f.seek(60); f.write(bytes([byte[0] ^ 16]))
PYTHON
}
fault_index_gone() { index index_gone index_gone; }
fault_index_current() { index index_current current_gone; }
fault_index_bit() { index index_bit table_flipped; }

# while_running NAME DISK STATE TEXT RULE…: injects a fault into a running node, then clears it.
while_running() {
    local name=$1 disk=$2 state=$3 text=$4
    shift 4
    fault "$@"
    check "$name: all files are intact" files_intact
    check "$name: a put works" puts "-$name"
    [ -z "$state" ] || check "$name: the disk is $state: $text" disk_is "$disk" "$state" "$text"
    check "$name: all files are intact" files_intact
    fault
    check "$name: healthy again" until_healthy 180
}
fault_hang() { while_running hang 1 failed "does not answer" "1 any hang"; }
# Shutdown must not wait for a hung disk.
fault_hang_stop() {
    fault "1 any hang"
    check "hang_stop: the disk is reported as failed" disk_is 1 failed "does not answer"
    local started=$SECONDS
    kill -TERM "$server"
    wait "$server"
    echo "      ended with $? after $((SECONDS - started)) s"
    check "hang_stop: SIGTERM stops the node" test $((SECONDS - started)) -lt 45
    fault
    check "hang_stop: it starts" start
    check "hang_stop: healthy again" until_healthy 120
    check "hang_stop: all files are intact" files_intact
}
fault_slow() { while_running slow 2 "" "" "2 read delay 300" "2 sync delay 300"; }
fault_full() { while_running full 3 full "" "3 any full"; }
fault_lies() { while_running lies 4 "" "" "4/seg read flip"; }
fault_eio_reads() { while_running eio_reads 5 "" "" "5/seg read EIO"; }
fault_descriptors() { while_running descriptors 6 "" "" "6/seg open EMFILE"; }
fault_vanishes() {
    mv "$(dir 7)" "$work/away"
    check "vanishes: the disk is reported missing" disk_is 7 missing "is not there"
    check "vanishes: all files are intact" files_intact
    check "vanishes: a put works" puts -vanishes
    mv "$work/away" "$(dir 7)"
    check "vanishes: healthy again" until_healthy 120
}
# A write error is permanent: the disk is evacuated, then replaced.
fault_eio_writes() {
    fault "8/seg write EIO"
    check "eio_writes: puts work" puts -eio1
    until_disks 30 "any(d['path'] == '$(dir 8)' and d['state'] == 'read-only' for d in v)" >/dev/null || puts -eio2
    check "eio_writes: the disk is read-only" disk_is 8 read-only
    fault
    check "eio_writes: its slots move to other disks" \
        until_disks 180 "all(d['slots'] == 0 for d in v if d['path'] == '$(dir 8)')"
    check "eio_writes: all files are intact" files_intact
    wait_for_backfill() {
        local deadline=$((SECONDS + 180))
        until cloudsync admin cluster status -o json >"$work/status.json" 2>/dev/null; [ "$(value "$work/status.json" 'v["slots"]["syncing"]')" = 0 ]; do
            [ "$SECONDS" -lt "$deadline" ] || { cloudsync admin cluster status; return 1; }
            sleep 1
        done
    }
    check "eio_writes: the moved slots are backfilled" wait_for_backfill
    disks
    local lost
    lost=$(id 8)
    rm -rf "$(dir 8)"
    mkdir "$(dir 8)"
    check "eio_writes: the old disk is missing" disk_is 8 missing
    check "eio_writes: the old disk is removed without --force" cloudsync admin disk remove-lost "$lost" --yes
    check "eio_writes: a new disk is adopted" cloudsync admin disk adopt "$(dir 8)"
    check "eio_writes: healthy again" until_healthy 180
}

# wiped DISK…: wipes the disks and declares them lost.
wiped() {
    local disk
    disks
    for disk in "$@"; do lost+=("$(id "$disk")"); done
    for disk in "$@"; do rm -rf "$(dir "$disk")"; done
    for disk in "$@"; do mkdir "$(dir "$disk")"; done
}
fault_wiped() {
    local lost=() id file named=0 wrong=0
    wiped 9 10
    check "wiped: two disks are missing" until_disks 30 "len([d for d in v if d['state'] == 'missing']) == 2"
    check "wiped: all files are intact" files_intact
    wiped 11
    check "wiped: a third disk is missing" until_disks 30 "len([d for d in v if d['state'] == 'missing']) == 3"
    check "wiped: repair waits, and says so" problem "repair waits: 3 disks in 1 node are unavailable at once"
    for id in "${lost[@]}"; do
        check "wiped: disk $id is removed" cloudsync admin disk remove-lost "$id" --force --yes
    done
    until_lost() {
        local deadline=$((SECONDS + 180))
        until [ "$(value "$work/status.json" 'v["chunks"]["lost"] > 0 and v["chunks"]["thin"] == 0 and v["slots"]["syncing"] == 0' 2>/dev/null)" = True ]; do
            [ "$SECONDS" -lt "$deadline" ] || { cloudsync admin cluster status; return 1; }
            cloudsync admin cluster status -o json >"$work/status.json" 2>/dev/null
            sleep 1
        done
    }
    check "wiped: every chunk is repaired or reported lost" until_lost
    check "wiped: lost list exits with code 3" exits 3 cloudsync admin lost list
    cloudsync --timeout 30 admin lost list -o json >"$work/lost.json"
    for file in "$work"/base/*; do
        if [ "$(value "$work/lost.json" "any(f['path'] == '/base/$(basename "$file")' and f['newest'] for f in v['files'])")" = True ]; then
            named=$((named + 1))
        elif ! cloudsync --timeout 10 cat "/base/$(basename "$file")" | cmp - "$file" >/dev/null 2>&1; then
            wrong=$((wrong + 1))
        fi
    done
    echo "      $named of 20 files are reported lost, $(value "$work/lost.json" "len(v['chunks'])") chunks"
    check "wiped: files not reported lost are intact" test "$wrong" -eq 0
    check "wiped: some files are reported lost" test "$named" -gt 0
    check "wiped: the same files are uploaded again" cloudsync --timeout 30 put "$work/base" /base
    check "wiped: none of them is reported lost any more" \
        bash -c "'$bin' admin lost list -o json | python3 -c 'import json, sys; sys.exit(any(f[\"path\"].startswith(\"/base\") for f in json.load(sys.stdin)[\"files\"]))'"
    check "wiped: all files are intact" files_intact
    for file in 9 10 11; do check "wiped: new disk $file is adopted" cloudsync admin disk adopt "$(dir "$file")"; done
}

FAULTS="missing emptied cloned foreign other_cluster superblocks read_only unreadable exchanged index_gone index_current
    index_bit hang hang_stop slow full lies eio_reads descriptors vanishes eio_writes wiped"
check "a node starts with twelve disks" start --disks 12
check "the cluster is healthy at once" until_healthy 30
check "files are stored" store_reference_files
for fault in ${*:-$FAULTS}; do
    echo "-- $fault"
    started=$(now)
    "fault_$fault"
    check "$fault: no node panicked" no_panic
    echo "      $(($(now) - started)) s"
done
check "SIGTERM stops it, exit code 0" stop TERM 0
print_totals
