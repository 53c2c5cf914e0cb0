#!/usr/bin/env bash
# Opens every frozen data directory with this build, verifies it, writes more, and verifies again after a restart. If
# there are none, it freezes a temporary one so that this path is always tested. An argument, such as v5, selects one.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/frozen.sh
here=$PWD
work=${WORK:-$(mktemp -d)}
mkdir -p "$work"
trap 'end_mount; end_server; [ -n "${WORK:-}" ] || rm -rf "$work"' EXIT

describe() { "$here/scripts/frozen.py" describe "$bin" "$listen" "$line" >"$1"; }
same() { "$here/scripts/frozen.py" same "$@"; }

# has TEXT COMMAND…: succeeds if the command prints the content for TEXT.
has() { cmp <(content "$1") <("${@:2}"); }
# answers EXPRESSION DEVICE COMMAND…: succeeds if the expression holds for the command's JSON.
answers() { as "$2" -o json "${@:3}" >answer.json && holds answer.json "$1"; }
lists() { [ "$(as laptop ls "$1" | xargs)" = "$2" ] || { as laptop ls "$1"; return 1; }; }

# Uses the credentials, the synced folder and the mount that were frozen beside the cluster.
check_devices() {
    check "a shared folder is readable" has photo as carl cat /from-bob/one
    check "and writable" eval 'content two | as carl put - /from-bob/two && has two as laptop cat /photos/two'
    check "a link serves its folder" has photo as viewer cat /one
    check "an upload link takes a file" eval 'content three >three && as uploader put three /three'
    check "and shows nothing" says "may not" as uploader ls /
    check "search finds a name" soon says /photos/AnnualReport.md as laptop find annual
    check "and content in a shared folder" soon says /from-bob/AnnualReport.md as carl find lighthouse
    check "and a new file" soon says /photos/three as laptop find three

    local box=$PWD/devices/box
    sed -i "s|WORK|$PWD|" devices/laptop.sync.toml
    check "the synced folder is still listed" answers '[f["remote"] for f in v] == ["/box"]' laptop sync list
    check "its state knows that it was copied" says folder-restored as laptop -o json sync --once "$box" /box
    check "the copy takes the original's place" "$here/scripts/frozen.py" adopt "$box"
    as laptop -o json stat /box/docs/kept >kept.json
    check "sync resumes" answers 'v["folders"][0]["state"] == "synced"' laptop sync --once "$box" /box
    check "an unchanged file is left alone" eval 'as laptop -o json stat /box/docs/kept | cmp - kept.json'
    check "and is still here" has docs/kept cat "$box/docs/kept"
    check "an offline edit is sent" has "edited offline" as laptop cat /box/edited
    check "only the file deleted offline is deleted" lists /box "arrived conflict docs/ edited"
    check "a remote change arrives" has "from the desktop" cat "$box/arrived"
    check "the one conflict is listed" answers '[c["device"] for c in v] == ["laptop"]' laptop sync conflicts
    check "with the winner in place" has theirs as laptop cat /box/conflict
    check "and the loser kept" eval 'as laptop sync resolve --mine /box/conflict && has mine as laptop cat /box/conflict'

    if ! mount_drive >mounted && grep -q "FUSE is unavailable" mounted; then
        echo "skipped: FUSE is unavailable here"
        return
    fi
    check "the mount starts on its old state" eval 'cat mounted && test -n "$mounter"'
    check "its unsent file arrives" soon has "written offline" as laptop cat /drive/new/file
    check "and its unsent edit" soon has "changed offline" as laptop cat /drive/changed
    check "and its rename" soon has renamed as laptop cat /drive/new/moved
    check "and its removal, and nothing else" soon lists /drive "changed new/ read"
    check "a cached file is readable" has read cat drive/read
    end_mount
}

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
    [ ! -d devices ] || check_devices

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
archives=("$here"/tests/frozen/*.tar.xz)
[ $# -eq 0 ] || archives=("$here/tests/frozen/$1.tar.xz")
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
