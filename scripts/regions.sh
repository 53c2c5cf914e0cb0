# Sourced by the region scripts: a development cluster in three regions, writers, and the loss of a region.
# shellcheck shell=bash
bin=$(tools/binary.sh) && chaos=$(tools/binary.sh chaos) || exit 1
source scripts/dev-nodes.sh

mkdir -p "$work/files" "$work/logs"
declare -A nodes_of=([us-east]="1 2 3" [us-west]="4 5 6" [europe]="7 8 9")
writers=()

# at REGION ARGUMENTS…: runs cloudsync in a region.
at() { dev exec "$1" -- "$bin" "${@:2}"; }
tool() { python3 scripts/regions.py "$@"; }
note() { echo "      $1: $(cat "$work/result.json")"; }
result() { holds "$work/result.json" "$1"; }

# shows EXPRESSION ARGUMENTS…: true if the expression holds for the JSON output of a command in us-east.
shows() {
    at us-east "${@:2}" -o json >"$work/shown.json"
    holds "$work/shown.json" "$1"
}

# writer REGION NAME SIZE [OPTIONS…]: writes files in the background.
writer() {
    rm -f "$work/files/stop"
    : >"$work/logs/$2"
    "$bin" dev cluster --dir "$cluster" exec "$1" -- "$chaos" write --namespace "${namespace:-home}" --dir "$work/files" \
        --prefix "$2" --size "$3" "${@:4}" >"$work/logs/$2" &
    writers+=($!)
    background=("${writers[@]}" ${watcher:+"$watcher"})
}
await_writers() { wait "${writers[@]}"; writers=(); background=(${watcher:+"$watcher"}); }
stop_writers() { touch "$work/files/stop"; await_writers; }
has_written() { [ "$(grep -c ' ok$' "$work/logs/$1")" -ge "$2" ]; }

# writes_more COUNT NAME…: waits until each writer has this many more files acknowledged.
writes_more() {
    local name
    for name in "${@:2}"; do eventually has_written "$name" $(($(grep -c ' ok$' "$work/logs/$name") + $1)) || return; done
}

# Reads everything in a region and compares it with what was acknowledged.
compare_in() {
    rm -rf "$work/read"
    check "$1 reads everything" at "$1" get / "$work/read"
    tool compare "$work/files" "$work/read" "$work"/logs/* >"$work/result.json"
    note "compared"
    check "no acknowledged file is lost" result 'v["lost"] == 0 and v["acknowledged"] > 0'
}

leads_home() { [[ " ${nodes_of[$1]} " = *" $(dev leader) "* ]]; }

start_regions() {
    check "nine nodes in three regions start" says "kept apart by" dev up --regions us-east,us-west,europe "$@"
    dev up -o json >"$work/up.json"
    network=$(value "$work/up.json" 'v["network"]')
    echo "      kept apart by $network"
    check "the namespace moves to europe" eventually at europe admin region move home europe
    check "the namespace's leader is in europe" eventually leads_home europe
}

# lose_europe FILES LIMIT_MS: kills the region that leads the namespace while all regions write, and brings it back.
lose_europe() {
    local region node victims=()
    for node in ${nodes_of[europe]}; do victims+=("$(pid "$node")"); done
    head -c 100000 /dev/urandom >"$work/only"
    check "a namespace is created" at europe admin namespace create local
    check "the namespace is set to one-region" at europe admin region policy local one-region
    check "it gets a file in europe" at europe --namespace local put "$work/only" /only
    for region in us-east us-west europe; do writer "$region" "$region" 300000; done
    check "all regions write at once" writes_more "$1" us-east us-west europe
    check "europe is killed with -9" kill -9 "${victims[@]}"
    check "the other regions continue writing" writes_more "$1" us-east us-west
    stop_writers
    tool latency "$work"/logs/us-* >"$work/result.json"
    note "milliseconds per write of 300 kB"
    check "no write failed or took longer than $2 ms" result "v['failed'] == [] and v['max'] <= $2"
    check "the region shows as down" eventually shows '[r["state"] for r in v] == ["up", "up", "down"]' admin region list
    compare_in us-west
    check "the file that only europe had is listed as stranded" shows '[f["path"] for f in v] == ["/only"]' admin region stranded
    check "the lag report does not call it safe" says "region europe is down" at us-east admin region lag
    check "a plain put repairs it" at us-east --namespace local put "$work/only" /only
    check "so that it is readable" eval 'at us-west --namespace local cat /only | cmp - "$work/only"'
    # shellcheck disable=SC2086 # several nodes
    check "europe starts again" start ${nodes_of[europe]}
    check "the cluster heals" eventually at europe admin cluster status
    compare_in europe
    check "no file is stranded" at us-east admin region stranded --all
    check "the replicas are equal" eventually at europe admin meta compare
}
