#!/usr/bin/env bash
# Stores files, deletes half and checks that a few GC cycles reclaim their disk space. A node is killed during one
# cycle.
#
#   scripts/accept-space.sh            with 2 GB, in about five minutes
#   MB=64 scripts/accept-space.sh      in about one minute
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
megabytes=${MB:-2000}

start && stop TERM 0 || exit 1
# All cycles are started explicitly.
check "a node starts with no GC grace period" serve '[gc]' 'period = 31536000' 'grace = 0'
[ "$failed" -eq 0 ] || exit 1

for side in kept gone; do
    mkdir -p "$work/tree/$side"
    head -c $((megabytes * 400000)) /dev/urandom | split -b 7M - "$work/tree/$side/large"
    head -c $((megabytes * 100000)) /dev/urandom | split -a 4 -b 50K - "$work/tree/$side/small"
done

disks() { du -s --block-size=1 "$work"/data/disk*/seg | awk '{ sum += $1 } END { printf "%.0f\n", sum }'; }
cycle() { "$bin" admin gc start --now --wait -o json >"$work/gc.json"; }
swept() { value "$work/gc.json" 'sum(c["swept"]["chunks"] for c in v["cycles"])'; }
same() { rm -rf "$work/out" && "$bin" get /tree/kept "$work/out" && diff -r "$work/tree/kept" "$work/out"; }

check "$megabytes MB are stored" "$bin" put "$work/tree" /tree
full=$(disks)
usage() { "$bin" du -o json "$1" >"$work/du.json" && holds "$work/du.json" "$2"; }
check "no bytes are purgeable" usage /tree "v['unique_bytes'] == v['bytes'] and v['purgeable_bytes'] == 0"
check "removing half of them reports the space to be freed" says "frees at most" "$bin" rm -r /tree/gone
check "the trash holds them" usage /tree "v['trash_bytes'] == v['purgeable_bytes'] == v['unique_bytes'] == $((megabytes * 500000))"
for _ in 1 2 3; do check "a GC cycle runs" cycle; done
check "GC keeps trashed files" test "$(swept)" -eq 0
check "the trashed files can be restored" \
    eval '"$bin" restore /tree/gone && rm -rf "$work/out" && "$bin" get /tree/gone "$work/out" && diff -r "$work/tree/gone" "$work/out"'
check "the files are purged" eval '"$bin" rm -r /tree/gone && "$bin" trash empty --yes'
SECONDS=0
check "a GC dry run succeeds" "$bin" admin gc start --dry-run
"$bin" admin gc start --now >/dev/null
check "kill -9 in the middle of a cycle" stop KILL 137
check "it starts again" serve '[gc]' 'period = 31536000' 'grace = 0'
# A large directory is erased incrementally, so continue until a cycle finds nothing.
is_last() { [ "$(swept)" -gt 0 ] && holds "$work/gc.json" 'v["cycles"][-1]["condemned"]["chunks"] + v["cycles"][-1]["swept"]["chunks"] == 0'; }
until_swept() { for _ in $(seq 60); do cycle && is_last && return; sleep 1; done; false; }
check "a few cycles later its chunks are gone" until_swept

# 4+2 uses 1.5 times the size, small chunks have three copies, and segments preallocate space.
live=$((megabytes * 500000))
most=$(((megabytes * 400000 * 3 / 2 + megabytes * 100000 * 3) * 105 / 100 + 6 * ${RESERVED:-17000000}))
until_reclaimed() { for _ in $(seq 240); do [ "$(disks)" -le "$most" ] && return; sleep 0.5; done; false; }
check "the disk space is reclaimed" until_reclaimed
echo "      $((full / 1000000)) MB before, $(($(disks) / 1000000)) MB after $SECONDS s, for $((live / 1000000)) MB of files"
check "the remaining files are intact" same
check "a large file is appended to" eval 'head -c 30000000 /dev/urandom >"$work/long" && "$bin" put "$work/long" /long && echo more >>"$work/long" && "$bin" put "$work/long" /long'
"$bin" history -o json /long >"$work/history.json"
check "its versions share all but the last chunks" \
    holds "$work/history.json" "all(0 < version['own_bytes'] < 3000000 for version in v)"
check "the old version counts only its own bytes" \
    usage /long "v['old_version_bytes'] == json.load(open('$work/history.json'))[1]['own_bytes']"
check "kill -9" stop KILL 137
check "the files are intact after a restart" eval 'serve "[gc]" "grace = 0" && same'
check "nothing is missing on any disk" "$bin" admin heal status
stop TERM 0
print_totals
