#!/usr/bin/env bash
# Moves a slot between the partitions of four processes while it is read, written and watched. Then kills the coordinator
# of a move, and restores a backup taken during moves.
#
#   scripts/smoke-slots.sh                 with 2,000 files; part of `make test`
#   FILES=200000 scripts/smoke-slots.sh    to measure how long a move takes
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(tools/binary.sh)") || exit 1
source scripts/dev-nodes.sh
source scripts/people.sh
files=${FILES:-2000}

check "four nodes start" dev up --nodes 4 --zones 4 --profile 1+1
[ "$failed" -eq 0 ] || exit 1
check "every partition has its voters" votes
mkdir "$work/tree"
for ((i = 0; i < files; i++)); do echo "file $i" >"$work/tree/$i"; done
check "chunked files are stored" fill
check "$files small files are stored" cloudsync put "$work/tree" /tree

# slots EXPRESSION: true when the expression is true for `admin slot list`.
slots() { cloudsync admin slot list -o json >"$work/slots.json" && holds "$work/slots.json" "$1"; }
partition() { cloudsync admin slot show home -o json >"$work/slot.json" && value "$work/slot.json" 'v["partition"]'; }
move_on() {
    local target=$(($(partition) % 4 + 1))
    cloudsync admin slot move home "$target" && [ "$(partition)" = "$target" ]
}
# Ends at the first failed request, or once the file `stop` exists.
write_and_read() {
    local count=0
    until [ -e "$work/stop" ]; do
        count=$((count + 1))
        cloudsync put "$work/base/9" "/live-$count" && cloudsync cat "/live-$count" | cmp - "$work/base/9" || return
    done
}
# eventually command…: repeats the command for up to two minutes.
eventually() {
    local deadline=$((SECONDS + 120))
    until "$@"; do [ "$SECONDS" -lt "$deadline" ] || return; done
}

write_and_read >"$work/live" 2>&1 &
live=$!
background+=("$live")
for round in 1 2 3 4; do
    began=$(date +%s%3N)
    check "move $round" move_on
    echo "      in $(($(date +%s%3N) - began)) ms"
done
touch "$work/stop"
check "no request failed" eval 'wait "$live" || ! tail "$work/live"'
check "the slot is back in its range" slots 'all(p["slots"] == 4096 for p in v["partitions"])'

begin coordinator
status
coordinator=$(value "$work/status.json" 'v["partitions"][0]["leader"]')
move_on >/dev/null 2>&1 &
mover=$!
until slots 'v["move"] is not None' >/dev/null || ! is_running "$mover"; do :; done
kill -9 "$(pid "$coordinator")"
wait "$mover"
check "the move finishes without its coordinator" eventually slots 'v["move"] is None'
web=127.0.0.1:$(free_ports 1)
check "the node returns" eval 'CLOUDSYNC_WEB__LISTEN=$web start "$coordinator" && votes'
end
check "an account is created" create ann
check "live updates follow its home" python3 scripts/slots.py "$bin" "http://$web" ann "$(cat "$work/ann.password")"

rm "$work/stop"
until [ -e "$work/stop" ]; do move_on; done >/dev/null 2>&1 &
mover=$!
background+=("$mover")
check "the slot keeps moving" eventually slots 'v["move"] is not None'
check "a backup is made meanwhile" cloudsync admin backup create "$work/backups"
touch "$work/stop"
wait "$mover"
check "all metadata is lost" eval 'stop 1 2 3 4 && rm -r "$cluster"/node*/data/meta'
check "the backup is restored" cloudsync admin backup restore "$work/backups" --config "$(config 1)"
check "the cluster returns" eval 'start 1 && start 2 3 4 && heals 300'
check "no move is left unfinished" eventually slots 'v["move"] is None'
check "every small file is there" eval 'cloudsync get /tree "$work/copy" && diff -r "$work/tree" "$work/copy"'
check "replicas agree" cloudsync admin meta compare

check "only tree partitions take slots" says "no tree partition 0" cloudsync admin slot move home 0
check "slot numbers are checked" exits 2 cloudsync admin slot show slot:16384
check "a region must exist" says "no region" cloudsync admin region move home europe
check "cancelling nothing is harmless" says "no slot is moving" cloudsync admin slot cancel
check "the balancer can be turned off" says "the balancer is off" cloudsync admin slot balance off
print_totals
