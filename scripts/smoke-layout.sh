#!/usr/bin/env bash
# Drains a node of a real cluster and replaces another with it: preview, refusals, freed sources, intact files.
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(tools/binary.sh) || exit 1
source scripts/dev-nodes.sh

layout() { cloudsync admin layout "$@"; }
shows() { layout "${@:2}" -o json >"$work/layout.json" && holds "$work/layout.json" "$1"; }
version() { shows True show && value "$work/layout.json" 'v["version"]'; }
is_empty() { shows "[(d['state'], d['used_bytes']) for d in v['disks'] if d['node'] == $1] == [('drained', 0)]" show; }

mkdir "$work/tree"
for i in $(seq 60); do head -c $((i * 7000)) /dev/urandom >"$work/tree/$i"; done
check "five nodes start" dev up --nodes 5 --zones 1 --profile 2+1
check "files are stored" cloudsync put "$work/tree" /tree
check "an unknown disk is refused" says "there is no disk 99" layout stage drain disk:99
check "draining everything is previewed as unsafe" eventually shows 'v["problems"] != []' stage drain zone:zone1
check "and refused" exits 4 layout apply "$(version)"
check "it is reverted" shows 'all(d["staged"] is None for d in v["disks"])' revert
check "draining a node moves close to the minimum" shows '0 < v["slots"] <= 1.02 * v["slots_min"]' stage drain node:5
echo "      $(value "$work/layout.json" 'v')"
check "staging moves nothing" shows 'all(d["slots"] > 0 for d in v["disks"])' show
check "an outdated version is refused" exits 4 layout apply 0
check "it is applied" layout apply "$(version)"
check "the node ends up empty" eventually is_empty 5
check "the cluster is healthy" eventually cloudsync admin cluster status
check "replacing a node moves close to the minimum" shows '0 < v["slots"] <= 1.02 * v["slots_min"]' stage replace node:4 node:5
check "it is applied" layout apply "$(version)"
check "the replaced node ends up empty" eventually is_empty 4
check "it is stopped" dev kill 4
check "and removed without force" eventually cloudsync admin node remove 4 --yes
check "the new layout is backed up" until_status 60 'v["backup"]["age_ms"] is not None and not v["backup"]["outdated"]'
check "one more node is killed" dev kill 3
check "the files are downloaded" cloudsync get /tree "$work/read"
check "the files are equal" diff -r "$work/tree" "$work/read"
print_totals
