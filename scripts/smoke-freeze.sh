#!/usr/bin/env bash
# Opens every frozen data directory with this build, verifies it, writes more, and verifies again after a restart. If
# there are none, it freezes a temporary one so that this path is always tested.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/frozen.sh
here=$PWD
work=${WORK:-$(mktemp -d)}
mkdir -p "$work"
trap 'end_server; [ -n "${WORK:-}" ] || rm -rf "$work"' EXIT

describe() { "$here/scripts/frozen.py" describe "$bin" "$listen" "$line" >"$1"; }
same() { "$here/scripts/frozen.py" same "$@"; }

# check_fixture ARCHIVE: all checks on one frozen directory.
check_fixture() {
    local manifest=${1%.tar.xz}.json name aspect line aspects=(entries totals history contents trash journal namespaces keys)
    name=$(basename "${1%.tar.xz}")
    echo "-- $name"
    mkdir "$work/$name" && cd "$work/$name" || exit 1
    check "$name has a manifest" test -s "$manifest"
    check "$name is unpacked" "$here/scripts/frozen.py" unpack "$1" .
    listen=$(value "$manifest" 'v["listen"]')
    line=$(value "$manifest" 'v.get("line", "")')
    [ -z "$line" ] || aspects+=(people fields metrics)
    [ "$(value "$manifest" '"policies" in v')" = False ] || aspects+=(policies)
    # The fixture has a fixed address, so concurrent runs must take turns.
    exec 8>"${TMPDIR:-/tmp}/cloudsync-frozen-$listen.lock"
    check "no other run is using it" flock --wait 300 8
    check "this build starts on it" start --s3 "${listen%:*}:7480"
    [ -n "$server" ] && kill -0 "$server" 2>/dev/null || return
    check "its state is recorded" describe opened.json
    for aspect in "${aspects[@]}"; do
        check "its $aspect are unchanged" same "$manifest" opened.json "$aspect"
    done
    if [ -n "$line" ]; then
        check "people sign in" "$here/scripts/frozen.py" sign-in "$bin" "$line" .
        check "and read their objects" eval '[ "$(s3_object "${listen%:*}:7480/frozen/deep/key")" = "an object" ]'
    fi
    check "every version of every file is intact" "$here/scripts/frozen.py" contents "$bin" "$manifest" /new/copies

    head -c 150000 /dev/urandom >chunked
    head -c 2500 /dev/urandom >inline
    local file first
    file=$(value "$manifest" 'next(p for p, e in sorted(v["trees"]["home"]["entries"].items()) if e["kind"] == "file")')
    first=$(value "$manifest" 'next(i for i in sorted(v["trees"]["home"]["trash"], key=int))')
    check "new files are stored" cloudsync put chunked /new/chunked
    check "an inline file is stored" cloudsync put inline /new/inline
    check "an old file gets a new version" cloudsync put inline "$file"
    check "an entry is restored from the old trash" cloudsync trash restore "$first" /new/back
    check "keys are rotated" cloudsync admin key rotate
    check "a file is stored under the new key" cloudsync put chunked /new/again
    check "the new state is recorded" describe written.json
    check "the old journal is a prefix of the new one" same "$manifest" written.json journal
    check "Ctrl-C stops the node" stop INT 0
    check "the node starts again" start
    check "the state is recorded after the restart" describe after.json
    for aspect in "${aspects[@]}"; do
        check "its $aspect are the same after a restart" same written.json after.json "$aspect"
    done
    check "the new file is readable" bash -c "'$bin' cat /new/chunked | cmp - chunked"
    check "the old file's new version is readable" bash -c "'$bin' cat '$file' | cmp - inline"
    check "the cluster is healthy" exits 0 cloudsync admin cluster status
    check "the node stops" stop INT 0
    exec 8>&-
    cd "$here" || exit 1
}

shopt -s nullglob
archives=("$here"/frozen/*.tar.xz)
if [ ${#archives[@]} -eq 0 ]; then
    check "nothing is frozen yet: one is taken now" scripts/freeze.sh take now "$work/frozen"
    archives=("$work"/frozen/*.tar.xz)
fi
check "at least one fixture exists" test ${#archives[@]} -gt 0
for archive in "${archives[@]}"; do
    check_fixture "$archive"
    cd "$here" || exit 1
done
print_totals
