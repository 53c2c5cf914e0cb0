#!/usr/bin/env bash
# Rolling upgrade from a released build to this one, with search on, while clients of both builds write. No write may
# fail, and both must read and find every file afterwards.
#
#   scripts/upgrade.sh OLD_BINARY      in about two minutes
#
# CLOUDSYNC_BIN selects the new binary. If it is unset, the binary is built.
set -uo pipefail
[ $# -eq 1 ] && [ -x "$1" ] || { sed -n '2,/^set/{/^set/!s/^# \{0,1\}//p}' "$0" >&2; exit 2; }
declare -A builds=([old]=$(realpath "$1"))
cd "$(dirname "$0")/.."
builds[new]=$(realpath "$(tools/binary.sh)") || exit 1
bin=${builds[old]}
source scripts/dev-nodes.sh

# write BUILD: stores inline and chunked files until told to stop, and reads each one back with the other build.
write() {
    local number=0 name other=${builds[old]}
    [ "$1" = new ] || other=${builds[new]}
    until [ -e "$work/stop" ]; do
        number=$((number + 1)) name=$1-$number.txt
        { echo "lighthouse $name" && head -c $((number % 2 * 40000)) /dev/urandom | base64; } >"$work/files/$name"
        if "${builds[$1]}" put "$work/files/$name" "/load/$name" >/dev/null &&
            "$other" cat "/load/$name" | cmp - "$work/files/$name"; then
            echo "$name" >>"$work/written.$1"
        else
            echo "$name failed" >&2
            touch "$work/failed"
        fi
        sleep 0.2
    done 2>>"$work/errors"
}
count() { wc -l <"$work/written.$1"; }
has_written() { [ "$(count "$1")" -ge "$2" ]; }
both_write() { eventually has_written old $(($(count old) + 3)) && eventually has_written new $(($(count new) + 3)); }
reads_all() { "${builds[$1]}" get /load "$work/read.$1" && diff -r "$work/files" "$work/read.$1"; }
finds_all() {
    "${builds[$1]}" find lighthouse --limit 1000 | grep -o '^/load/[^ ]*' | cut -d/ -f3 | sort |
        diff - <(sort "$work"/written.*)
}
is_healthy() { eventually "${builds[old]}" admin cluster status && eventually "${builds[new]}" admin cluster status; }

check "three nodes of the old build start" dev up --nodes 3 --zones 3 --profile 2+1
[ "$failed" -eq 0 ] || exit 1
check "all three vote" heals
check "files are stored" eval 'fill && cloudsync mkdir /load'
mkdir "$work/files"
writers=()
for build in old new; do
    : >"$work/written.$build"
    write $build &
    writers+=($!)
done
background+=("${writers[@]}")
begin upgrade
check "both clients write to the old nodes" both_write

for node in 1 2 3; do
    check "node $node is upgraded" "${builds[new]}" dev cluster --dir "$cluster" restart $node
    check "it runs the new build" test "/proc/$(pid $node)/exe" -ef "${builds[new]}"
    check "all three vote" heals
    check "both clients see a healthy cluster" is_healthy
    check "both clients write" both_write
done

touch "$work/stop"
wait "${writers[@]}"
background=("${history[run]}")
end
echo "      $(count old) files from the old client, $(count new) from the new one"
check "no write or read failed" eval '[ ! -e "$work/failed" ] || ! cat "$work/errors"'
for build in old new; do
    check "the $build client reads every file" reads_all $build
    check "and finds every file by its content" eventually finds_all $build
done
check "all replicas are equal" eventually "${builds[new]}" admin meta compare
check "the cluster has a backup" eventually says " old" "${builds[new]}" admin cluster status
background=()
check "all nodes stop when asked" "${builds[new]}" dev cluster --dir "$cluster" down
print_totals
