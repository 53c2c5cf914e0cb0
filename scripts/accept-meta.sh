#!/usr/bin/env bash
# Injects metadata faults into real processes under load, one at a time. After each, checks the reported status, that
# acknowledged writes survive, that stale reads were marked, and that the cluster recovers by itself or with the command
# it suggests.
#
#   scripts/accept-meta.sh                      all faults, in about ten minutes
#   scripts/accept-meta.sh short                the subset that `make test` runs
#   scripts/accept-meta.sh FAULT…               these functions, such as fault_removed
#
# WORK sets the working directory and keeps it afterwards. Its `history.*` files record the reads and writes.
#
# Covered elsewhere: clock skew (`sim`, since faking a real clock needs a preloaded library) and 5,000 long polls
# (metaserver/src/server/tests/lanes.rs).
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/dev-nodes.sh
source scripts/store-faults.sh

SHORT=(fault_removed fault_all_away fault_copied_back fault_log_bit fault_first_removed fault_leader_frozen fault_embedded)
ALL=(
    fault_removed fault_all_away fault_first_removed fault_emptied fault_copied_back fault_set_back fault_exchanged
    fault_cloned
    fault_current fault_table_bit fault_log_bit fault_label_bit fault_two_apart fault_leader_frozen fault_leader_killed
    fault_leader_silent fault_full fault_stopped_early fault_embedded fault_moved fault_half_joined fault_node_removed
    fault_majority_lost
)

bin=$(tools/binary.sh) || exit 1

# --- leaders

frozen_rounds=3
# A leader that was frozen must not serve stale state, even to a client that contacts no other node.
fault_leader_frozen() {
    begin leader_frozen
    local leader address frozen
    leader=$(dev leader)
    frozen=$(pid "$leader")
    address=$(value "$cluster/cluster.json" "v['nodes'][$leader - 1]['native']")
    sed "s/^endpoints.*/endpoints = [\"$address\"]/" "$cluster/admin.cred" >"$work/leader.cred"
    for ((round = 1; round <= frozen_rounds; round++)); do
        kill -STOP "$frozen"
        CLOUDSYNC_CREDENTIALS=$work/leader.cred scripts/history.py read "$bin" /h/leader_frozen "$work/history.frozen.$round" &
        history[read]=$!
        background+=($!)
        sleep 6
        [ "$round" -gt 1 ] || check "leader_frozen: another node takes over" test "$(dev leader)" != "$leader"
        kill -CONT "$frozen"
        sleep 2
        kill "${history[read]}"
        wait "${history[read]}" 2>/dev/null
    done
    check "leader_frozen: the old leader serves no stale reads to its own clients" \
        scripts/history.py judge "$work"/history.leader_frozen "$work"/history.frozen.*
    check "leader_frozen: three voters are up to date" votes
    end
}

# lose_leaders NAME LOSE RETURN: fails and restores the leader twenty times, and prints how long writes stalled.
lose_leaders() {
    local name=$1 lose=$2 return=$3 times=() leader
    begin "$name"
    for ((i = 0; i < ${LEADERS:-20}; i++)); do
        leader=$(dev leader) || { sleep 1; leader=$(dev leader); }
        times+=("$(date +%s.%3N)")
        "$lose" "$leader" >/dev/null
        sleep 2.5
        "$return" "$leader" >/dev/null
        votes 30 >/dev/null || echo "      not healthy after the leader's return: $leader"
    done
    scripts/history.py gaps "$work/history.$name" "${times[@]}" >"$work/gaps.json"
    value "$work/gaps.json" '"      %(times)d times: writes waited %(largest_ms)d ms at most, median %(median_ms)d ms; 99 %% of %(writes)d writes within %(p99_of_writes_ms)d ms of the one before" % v'
    check "$name: writes never waited longer than $gap_ms_max ms" holds "$work/gaps.json" "v['largest_ms'] <= $gap_ms_max"
    check "$name: three voters are up to date" votes
    end
}
gap_ms_max=10000
lose_killed() { dev kill "$1"; }
lose_frozen() { kill -STOP "$(pid "$1")"; }
return_thawed() { kill -CONT "$(pid "$1")"; }
fault_leader_killed() { lose_leaders leader_killed lose_killed start; }
fault_leader_silent() { lose_leaders leader_silent lose_frozen return_thawed; }

# --- a node and its machine

# Fills a voter's metadata disk. The others continue, and the voter recovers once space is freed.
fault_full() {
    local dir
    dir=$(data 3)
    begin full
    check "full: node 3 stops" stop 3
    mv "$dir" "$work/full"
    mkdir "$dir"
    if ! mount -t tmpfs -o "size=$(($(du -sm "$work/full" | cut -f1) + 24))m" tmpfs "$dir" 2>"$work/mount.err"; then
        echo "skip  full: $(cat "$work/mount.err")"
        rmdir "$dir"
        mv "$work/full" "$dir"
        start 3 >/dev/null
        votes
        end
        return
    fi
    mounted=$dir
    cp -a "$work/full/." "$dir"
    start 3 >/dev/null
    check "full: node 3 starts on a small disk" votes
    # RocksDB and the log keep their preallocated space, so repeat until nothing fits.
    for _ in 1 2 3 4 5; do
        cat /dev/zero >>"$dir/filler" 2>/dev/null
        sleep 1
    done
    check "full: writes continue" cloudsync --timeout 10 mkdir /h/full-1
    check "full: the status names the node" says "node 3" cloudsync admin cluster status
    check "full: the status exits with code 3" exits 3 cloudsync admin cluster status
    rm "$dir/filler"
    check "full: with space freed, three voters are up to date" votes 90
    check "full: node 3 stops" stop 3
    cp -a "$dir/." "$work/full"
    umount "$dir" && mounted=
    rmdir "$dir"
    mv "$work/full" "$dir"
    start 3 >/dev/null
    check "full: node 3 starts on its old disk" votes
    end
}

# SIGTERM at ten points during startup stops the process within 5 s, with and without running peers.
fault_stopped_early() {
    begin stopped_early
    local ms pid late=0
    stop 3
    stop_after() {
        "$bin" node --config "$(config 3)" >>"$cluster/node3/log" 2>&1 &
        pid=$!
        background+=("$pid")
        sleep "$(awk "BEGIN { print $1 / 1000 }")"
        kill -TERM "$pid" 2>/dev/null
        is_gone "$pid" 5 || { late=$((late + 1)); kill -9 "$pid"; }
        wait "$pid" 2>/dev/null
    }
    for ms in 0 10 30 60 100 200 400 800 1500 3000; do stop_after "$ms"; done
    check "stopped_early: ten starts end within 5 s of SIGTERM" test "$late" -eq 0
    stop 1 2
    late=0
    for ms in 50 500 2000; do stop_after "$ms"; done
    check "stopped_early: the same holds without running peers" test "$late" -eq 0
    start 1 2 3 >/dev/null
    check "stopped_early: three voters are up to date" votes
    end
}

# A single-node cluster that lost its metadata must not bootstrap a new cluster.
fault_embedded() {
    echo "-- embedded"
    local dir=$work/embedded port cred pid
    read -r port < <(free_ports 1)
    cred=$dir/admin.cred
    # Succeeds if the node comes up, and leaves it running in the background.
    up() {
        : >"$work/up.out"
        "$bin" up --data "$dir" --listen "127.0.0.1:$port" >"$work/up.out" 2>"$work/up.log" &
        pid=$!
        background+=("$pid")
        until grep -q "CloudSync is up" "$work/up.out"; do
            is_running "$pid" || { cat "$work/up.log"; return 1; }
            sleep 0.1
        done
    }
    refuses() { ! up && exits 1 wait "$pid"; }
    check "embedded: a cluster is created" up
    check "embedded: a directory is created" "$bin" --credentials "$cred" mkdir /kept
    kill "$pid"
    check "embedded: it stops" is_gone "$pid" 10
    mv "$dir/meta" "$work/meta.away"
    check "embedded: without its metadata it does not start: exit code 1" refuses
    check "embedded: the error describes the problem" grep "is gone: it was started 1 times" "$work/up.log"
    check "embedded: the error says what to do" grep "put the directory meta/.* back as it was" "$work/up.log"
    check "embedded: a second start is refused too" refuses
    rm -rf "$dir/meta"
    mv "$work/meta.away" "$dir/meta"
    check "embedded: the node starts once its metadata is back" up
    check "embedded: the directory still exists" says kept "$bin" --credentials "$cred" ls /
    kill "$pid"
    is_gone "$pid" 10
}

# --- many nodes

# All addresses change while all nodes are stopped.
fault_moved() {
    begin moved
    kill "${history[run]}"
    wait "${history[run]}" 2>/dev/null
    check "moved: all nodes stop" dev down
    local addresses node
    # Absent voters are replaced after 5 s from here on, for the faults that follow.
    python3 - "$cluster" $(free_ports 18) <<'PYTHON'
import json, pathlib, re, sys
root, ports = pathlib.Path(sys.argv[1]), sys.argv[2:]
plan = json.loads((root / "cluster.json").read_text())
credentials = (root / "admin.cred").read_text()
for node in plan["nodes"]:
    file = root / f"node{node['number']}" / "node.toml"
    text = re.sub(r"down_out = .*", "down_out = 5", file.read_text())
    for key in ["native", "control", "admin"]:
        address = f"127.0.0.1:{ports.pop()}"
        text = text.replace(node[key], address)
        credentials = credentials.replace(node[key], address)
        node[key] = address
    file.write_text(text)
(root / "cluster.json").write_text(json.dumps(plan))
(root / "admin.cred").write_text(credentials)
PYTHON
    read -ra addresses < <(value "$cluster/cluster.json" '" ".join("%(number)d=%(native)s" % n for n in v["nodes"])')
    for node in 1 2 3 4 5 6; do
        check "moved: node $node is readdressed" \
            cloudsync admin node readdress --config "$(config "$node")" "${addresses[@]}"
    done
    check "moved: all nodes start" dev up
    check "moved: the cluster is healthy" heals
    scripts/history.py read "$bin" /h/moved "$work/history.moved.after" &
    history[read]=$!
    sleep 1
    kill "${history[read]}"
    wait "${history[read]}" 2>/dev/null
    check "moved: earlier writes survive" scripts/history.py judge "$work/history.moved" "$work/history.moved.after"
    check "moved: the files are intact" files_intact
    check "moved: cluster id and epoch are preserved" same_cluster
}

# wait_for_rebuild NODE: waits until a down node's slots have been rebuilt on other disks.
wait_for_rebuild() {
    local deadline=$((SECONDS + 90))
    until says "add --yes" cloudsync admin node remove "$1" >"$work/elsewhere"; do
        [ "$SECONDS" -lt "$deadline" ] || { cat "$work/elsewhere"; return 1; }
        sleep 1
    done
}

# The same node joins three times and dies each time before recording the result.
fault_half_joined() {
    begin half_joined
    short_wait
    local token dir=$work/late ports node
    token=$(cloudsync admin token create --role meta --uses 2)
    mkdir -p "$dir/disk1"
    node_count() { status || true; value "$work/status.json" 'v["nodes"]'; }
    half_join() {
        read -ra ports < <(free_ports 2)
        printf 'data = "%s"\nzone = "zone1"\nnative = "127.0.0.1:%s"\ncontrol = "127.0.0.1:%s"\nadmin = "off"\ndisks = ["%s"]\n' \
            "$dir/data" "${ports[@]}" "$dir/disk1" >"$dir/node.toml"
        # The file size limit kills it when it saves the map.
        (ulimit -c 0 -f 1; exec "$bin" join --config "$dir/node.toml" --token "$token") 2>&1 | cat
    }
    local before
    before=$(node_count)
    for _ in 1 2 3; do half_join >/dev/null 2>&1; done
    check "half_joined: the cluster has one more node" test "$(node_count)" -eq $((before + 1))
    check "half_joined: node list exits with code 3" exits 3 cloudsync admin node list
    check "half_joined: writes continue" cloudsync --timeout 10 mkdir /h/half
    check "half_joined: the unconfirmed node is dropped" until_status 30 "v['nodes'] == $before"
    check "half_joined: the cluster is healthy" heals
    rm -rf "$dir/data"
    check "half_joined: the fourth join succeeds" cloudsync join --config "$dir/node.toml" --token "$token"
    check "half_joined: the cluster has exactly one more node" test "$(node_count)" -eq $((before + 1))
    # Registering a new disk needs a quorum, so the first start waits and must still honour signals.
    local voters pid
    read -ra voters < <(value "$work/status.json" '" ".join(map(str, v["partitions"][0]["voters"]))')
    stop "${voters[@]:0:2}"
    "$bin" node --config "$dir/node.toml" >"$dir/log" 2>&1 &
    pid=$!
    background+=("$pid")
    sleep 2
    check "half_joined: its first start waits for a quorum" is_running "$pid"
    kill -TERM "$pid"
    check "half_joined: it stops within 5 s of SIGTERM" is_gone "$pid" 5
    start "${voters[@]:0:2}" >/dev/null
    votes >/dev/null
    # The node confirmed its join, so it must be removed explicitly.
    node=$(cloudsync admin node list -o json >"$work/nodes.json"; value "$work/nodes.json" 'max(n["id"] for n in v)')
    check "half_joined: it is down" until_status 20 "v['nodes_up'] == v['nodes'] - 1"
    # Its disk may have been registered and assigned slots once the voters returned.
    check "half_joined: its slots are rebuilt elsewhere" wait_for_rebuild "$node"
    check "half_joined: it is removed by hand" cloudsync admin node remove "$node" --yes
    check "half_joined: three voters are up to date" votes
    end
}

# The following faults need the minimum meta.down_out.
short_wait() {
    grep -q "down_out = 5$" "$(config 1)" && return
    sed -i "s/down_out = .*/down_out = 5/" "$cluster"/node*/node.toml
    local node
    for node in 1 2 3 4 5 6; do
        start "$node" >/dev/null
        votes >/dev/null
    done
    heals
}

fault_node_removed() {
    begin node_removed
    short_wait
    check "node_removed: removing a running node is refused: exit code 4" exits 4 cloudsync admin node remove 6
    check "node_removed: the error says to stop it first" \
        says "is up: stop it first" cloudsync admin node remove 6 --yes
    check "node_removed: it stops" stop 6
    check "node_removed: it is down" until_status 20 "v['nodes_up'] == v['nodes'] - 1"
    check "node_removed: its data is elsewhere" wait_for_rebuild 6
    check "node_removed: without --yes only the plan is shown: exit code 4" exits 4 cloudsync admin node remove 6
    check "node_removed: the plan asks for --yes" says "add --yes" cloudsync admin node remove 6
    check "node_removed: --yes removes the node" cloudsync admin node remove 6 --yes
    check "node_removed: the node is no longer listed" \
        bash -c "'$bin' admin node list -o json >'$work/nodes.json'; ! grep -q '\"id\": *6\\b' '$work/nodes.json'"
    watch_logs
    start 6 >/dev/null
    check "node_removed: the node logs how to rejoin" logged 6 "join again with a new data directory"
    stop 6
    check "node_removed: the cluster is healthy" heals
    end
}

# Two of four meta nodes are declared lost, costing the root and other partitions their quorum, and later return.
fault_majority_lost() {
    begin majority_lost
    local survivor other lost=() all=() recover
    status
    read -ra all < <(value "$work/status.json" '" ".join(map(str, v["partitions"][0]["voters"]))')
    survivor=${all[0]}
    lost=("${all[@]:1}")
    for other in 1 2 3 4; do [[ " ${all[*]} " == *" $other "* ]] || break; done
    recover=(cloudsync admin meta recover --lost "${lost[0]},${lost[1]}" --config)
    kill "${history[run]}"
    wait "${history[run]}" 2>/dev/null
    check "majority_lost: voters ${lost[*]} are killed" dev kill "${lost[@]}"
    # The leader may serve reads until its lease expires.
    sleep 3
    check "majority_lost: the status has no quorum: exit code 3" exits 3 timeout 15 "$bin" --timeout 5 admin cluster status
    check "majority_lost: a write fails promptly" exits 1 timeout 15 "$bin" --timeout 5 mkdir /h/no
    check "majority_lost: recover is refused while the node runs" exits 1 "${recover[@]}" "$(config "$survivor")" --yes
    check "majority_lost: nodes $survivor and $other stop" stop "$survivor" "$other"
    check "majority_lost: without --yes only the plan is shown: exit code 4" \
        exits 4 "${recover[@]}" "$(config "$survivor")"
    check "majority_lost: the plan says what may be lost" \
        says "Changes that only they held are lost" "${recover[@]}" "$(config "$survivor")"
    check "majority_lost: recover --yes succeeds" "${recover[@]}" "$(config "$survivor")" --yes
    check "majority_lost: recover succeeds on the other survivor" "${recover[@]}" "$(config "$other")" --yes
    watch_logs
    start "$survivor" "$other" >/dev/null
    alone() { local deadline=$((SECONDS + 30)); until cloudsync --timeout 5 mkdir "/h/alone$SECONDS"; do [ "$SECONDS" -lt "$deadline" ] || return; done; }
    check "majority_lost: the survivors continue alone" alone
    scripts/history.py read "$bin" /h/majority_lost "$work/history.alone" &
    history[read]=$!
    sleep 2
    kill "${history[read]}"
    wait "${history[read]}" 2>/dev/null
    check "majority_lost: all acknowledged writes survive" scripts/history.py judge "$work/history.majority_lost" "$work/history.alone"
    start "${lost[0]}" >/dev/null
    check "majority_lost: voter ${lost[0]} comes back and is refused" logged "${lost[0]}" "this store takes no part any more"
    check "majority_lost: it discards its old store" logged "${lost[0]}" "$ABANDONED"
    start "${lost[1]}" >/dev/null
    check "majority_lost: voter ${lost[1]} discards its old store" logged "${lost[1]}" "$ABANDONED"
    check "majority_lost: three voters are up to date" votes
    # Checked only now: the files tolerate one lost node, and two were down.
    check "majority_lost: the files are intact" files_intact
    check "majority_lost: cluster id and epoch are preserved" same_cluster
    check "majority_lost: no node panicked" no_panic
}

# --- run the faults

faults=("$@")
[ "${1:-}" != short ] || { faults=("${SHORT[@]}"); frozen_rounds=1; }
[ ${#faults[@]} -gt 0 ] || faults=("${ALL[@]}")

check "six nodes start, four of them with metadata" dev up --nodes 6 --zones 4 --profile 2+1
check "files are stored" fill
for name in "${faults[@]}"; do
    started=$SECONDS
    "$name"
    echo "      $((SECONDS - started)) s"
done
check "all nodes stop when asked" dev down
print_totals
