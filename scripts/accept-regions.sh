#!/usr/bin/env bash
# Three regions of real processes, 80 to 140 ms apart: how soon a commit is visible, what each policy costs, the loss of a
# region, bad links and an evacuation. Run it as root on a quiet machine.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/regions.sh

start_regions
at us-east admin region list | sed 's/^/      /'

echo "== a commit in europe, watched from us-west"
"$bin" dev cluster --dir "$cluster" exec us-west -- "$bin" watch -o json > >(tool stamp >"$work/stamps") &
watcher=$!
is_watching() { at europe mkdir "/ready-$RANDOM" && [ -s "$work/stamps" ]; }
check "the watcher listens" eventually is_watching
writer europe commit 100 --count 201
await_writers
check "it sees the last commit" eventually grep -q '^/commit-200 ' "$work/stamps"
kill "$watcher"
watcher=
tool latency "$work/logs/commit" >"$work/result.json"
note "milliseconds until acknowledged"
tool visibility "$work/logs/commit" "$work/stamps" >"$work/result.json"
note "milliseconds until visible"
check "p99 is at most 400 ms" result 'v["p99"] <= 400'

echo "== the loss of a region"
lose_europe 20 5000

echo "== policies"
check "the namespace's leader is in europe again" eventually at europe admin region move home europe
eventually leads_home europe
for policy in one-region home-first region-safe; do
    at europe admin region policy home "$policy" >/dev/null
    writer europe "$policy" 300000 --count 20
    await_writers
    tool latency "$work/logs/$policy" >"$work/result.json"
    note "$policy, milliseconds per write of 300 kB"
done
check "the second copies are complete" eventually shows '[n["name"] for n in v] == ["local"]' admin region lag

# disturb NAME OPTIONS…: writes in both American regions while the links from europe change.
disturb() {
    local name=$1 region
    for region in us-east us-west; do writer "$region" "$name-$region" 20000; done
    writes_more 2 "$name"-us-{east,west}
    for region in us-east us-west; do dev link europe "$region" "${@:2}" >/dev/null; done
    check "$name: writes continue" writes_more 10 "$name"-us-{east,west}
    stop_writers
    for region in us-east us-west; do dev link europe "$region" >/dev/null; done
    tool latency "$work/logs/$name"-us-* >"$work/result.json"
    note "milliseconds per write"
    check "no write failed" result 'v["failed"] == []'
    check "the cluster heals" eventually at europe admin cluster status
}
if [ "$network" = "network namespaces" ]; then
    echo "== bad links"
    disturb cut --loss 100
    disturb one-way --loss 100 --one-way
    disturb slow --delay 150
    disturb lossy --loss 5
fi

echo "== evacuation"
for region in us-east europe; do writer "$region" "leaving-$region" 20000; done
check "the evacuation is previewed first" exits 4 at us-east admin region evacuate europe
check "a region in use cannot be removed" exits 4 at us-east admin region remove europe --yes
check "europe is evacuated" at us-east admin region evacuate europe --yes
check "the evacuation completes" eventually shows 'v[2]["state"] == "evacuated"' admin region list
stop_writers
tool latency "$work"/logs/leaving-* >"$work/result.json"
note "milliseconds per write"
check "no request failed" result 'v["failed"] == []'
dev kill 7 8 9 >/dev/null
check "the region is removed" eventually at us-east admin region remove europe --yes
check "the cluster is healthy" eventually at us-east admin cluster status
compare_in us-east
check "its one-region file has moved" cmp "$work/only" <(at us-west --namespace local cat /only)
print_totals
