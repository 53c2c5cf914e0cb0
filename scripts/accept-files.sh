#!/usr/bin/env bash
# Round-trips a tree of edge cases through eight nodes: into empty and existing directories, after kill -9 and Ctrl-C,
# onto a full disk, with few descriptors, and without root. An independent tool compares the results.
#
#   scripts/accept-files.sh                 in about three minutes; mounts a small tmpfs if it may
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(scripts/binary.sh)") || exit 1
source scripts/dev-nodes.sh

equal() { scripts/files.py compare "$@"; }
leftovers() { find "$@" -regextype egrep -regex '.*/[.]cloudsync-[0-9a-f]{32}[.]part'; }
no_leftovers() { [ -z "$(leftovers "$@")" ] || { leftovers "$@"; return 1; }; }
json() {
    local file=$1
    shift
    cloudsync -o json "$@" >"$work/$file"
}
# begins TARGET BYTES: waits until a download has written BYTES into TARGET.
begins() {
    local i size
    for ((i = 0; i < 1000; i++)); do
        size=$(find "$1" -name '.cloudsync-*.part' -printf '%b\n' 2>/dev/null | awk '{ sum += $1 } END { print sum * 512 }')
        [ "${size:-0}" -lt "$2" ] || return 0
        sleep 0.01
    done
    echo "nothing is written to $1"
    return 1
}

check "eight nodes in three zones start" dev up --nodes 8 --zones 3 --profile 4+2
scripts/files.py make "$work/tree"

check "a tree with all that there is" cloudsync put -X -H "$work/tree" /tree
check "comes back" cloudsync get -X -H /tree "$work/back"
check "as it was" equal "$work/tree" "$work/back"
check "a second time nothing is fetched" json again.json get -X -H /tree "$work/back"
check "as all is there" holds "$work/again.json" 'v["unchanged"] == v["files"] > 2000 and v["bytes_received"] < 3_000_000'
check "and nothing has changed" equal "$work/tree" "$work/back"
check "contents are compared if asked for" json sum.json get -X -H --checksum /tree "$work/back"
check "and found to be equal" holds "$work/sum.json" 'v["unchanged"] == v["files"]'

scripts/files.py change "$work/tree"
check "the tree changes" cloudsync put -X -H --delete "$work/tree" /tree
echo "not from there" >"$work/back/many/mine"
check "a dry run tells" says "mine" cloudsync get -X -H --delete --dry-run /tree "$work/back"
check "and changes nothing" test -e "$work/back/many/mine"
check "the changes come onto what is there" json changed.json get -X -H --delete /tree "$work/back"
check "and nothing else" holds "$work/changed.json" 'v["removed"] == 1 and v["files"] - v["unchanged"] < 20 and v["bytes_received"] < 6_000_000'
# A file that is replaced keeps its permissions.
chmod --reference="$work/tree/sizes/4096" "$work/back/sizes/4096"
chmod --reference="$work/tree/sizes/0" "$work/back/sizes/0"
check "it is as the source again" equal "$work/tree" "$work/back"

# --- interrupted

head -c 400000000 /dev/urandom >"$work/large"
check "a large file" cloudsync put "$work/large" /large
mkdir "$work/killed" "$work/stopped"
"$bin" get /large "$work/killed/f" >"$work/get.out" 2>&1 &
get=$!
check "a get of it begins" begins "$work/killed" 150000000
kill -9 "$get"
wait "$get" 2>/dev/null
check "killed, it leaves what it has under a name of its own" bash -c "[ ! -e '$work/killed/f' ] && ls -A '$work/killed' | grep -q '^[.]cloudsync-'"
check "put passes that over" json passed.json put "$work/killed" /killed
check "all of it" holds "$work/passed.json" 'v["files"] == 0 and not v["failures"]'
check "the next one goes on" json resumed.json get /large "$work/killed/f"
check "and does not begin anew" holds "$work/resumed.json" 'v["bytes_received"] < 260_000_000'
check "the file is equal" cmp "$work/large" "$work/killed/f"
check "nothing else is left" no_leftovers "$work/killed"

"$bin" get /large "$work/stopped/f" >"$work/get.out" 2>&1 &
get=$!
check "another one begins" begins "$work/stopped" 50000000
kill -INT "$get"
check "Ctrl-C ends it as a signal does" exits 130 wait "$get"
check "and leaves nothing" test -z "$(ls -A "$work/stopped")"
"$bin" get /tree "$work/stopped/tree" >"$work/get.out" 2>&1 &
get=$!
check "a tree begins" begins "$work/stopped" 1
kill -TERM "$get"
check "SIGTERM ends it" exits 143 wait "$get"
check "without leftovers" no_leftovers "$work/stopped"
check "it goes on where it was" cloudsync get -X -H /tree "$work/stopped/tree"
check "to the end" equal "$work/tree" "$work/stopped/tree"

cloudsync put "$work/tree/sizes/3145728" /other
for n in 1 2 3 4; do
    [ $((n % 2)) -eq 0 ] && name=/large || name=/other
    "$bin" get "$name" "$work/stopped/both" >/dev/null 2>&1 &
done
wait
check "of several at once one wins, whole" bash -c "cmp '$work/stopped/both' '$work/large' || cmp '$work/stopped/both' '$work/tree/sizes/3145728'"
check "without leftovers" no_leftovers "$work/stopped"

# --- obstructed destinations

mkdir "$work/in-the-way"
mkfifo "$work/in-the-way/pipe"
ln -s /etc/hostname "$work/in-the-way/link"
for name in pipe link; do
    check "a $name is not replaced" says "cloudsync cat" cloudsync get /other "$work/in-the-way/$name"
done
check "both are still there" bash -c "[ -p '$work/in-the-way/pipe' ] && [ -L '$work/in-the-way/link' ]"
mkdir "$work/in-the-way/tree" "$work/outside"
ln -s "$work/outside" "$work/in-the-way/tree/sizes"
check "through a link in the tree nothing is written" exits 1 cloudsync get /tree "$work/in-the-way/tree"
check "nothing at all" test -z "$(ls -A "$work/outside")"
check "but the rest is there" test -e "$work/in-the-way/tree/many/0001"

# --- low disk space, few descriptors, no permissions

if mkdir "$work/small" && mount -t tmpfs -o size=20m tmpfs "$work/small" 2>/dev/null; then
    mounted=$work/small
    echo old >"$work/small/f"
    check "what does not fit is refused" says "no space left" cloudsync get /large "$work/small/f"
    check "the old file is there, and alone" bash -c "[ \"\$(cat '$work/small/f')\" = old ] && [ \"\$(ls -A '$work/small')\" = f ]"
    cloudsync get /tree "$work/small/tree" >"$work/full.out" 2>&1
    check "a tree that does not fit fails" exits 1 cloudsync get /tree "$work/small/tree"
    check "in a few words" test "$(wc -l <"$work/full.out")" -lt 10
    check "that say why" says "no space left" cat "$work/full.out"
    check "and leaves nothing half" no_leftovers "$work/small"
    check "what fits is there" test -e "$work/small/tree/many/0001"
else
    echo "      no tmpfs can be mounted here: not tried on a full disk"
fi
check "few descriptors are enough" bash -c "ulimit -n 96; '$bin' get -X -H /tree '$work/few'"
check "for all of it" equal "$work/tree" "$work/few"
if [ "$(id -u)" -eq 0 ]; then
    cp "$CLOUDSYNC_CREDENTIALS" "$work/nobody.cred"
    mkdir "$work/nobody"
    chown nobody "$work/nobody.cred" "$work/nobody"
    chmod 711 "$work"
    cp "$bin" "$work/cloudsync"
    as_nobody() { setpriv --reuid nobody --regid nogroup --clear-groups "$work/cloudsync" --credentials "$work/nobody.cred" "$@"; }
    check "somebody without rights gets it, too" as_nobody get -X -H /tree "$work/nobody/tree"
    check "all of it" equal "$work/tree" "$work/nobody/tree"
    check "onto what is there and read-only" as_nobody get -X -H /tree "$work/nobody/tree"
    check "and it stays so" equal "$work/tree" "$work/nobody/tree"
    check "but nothing where only others may write" says "Permission denied" as_nobody get /other "$work/back/x"
fi

# --- speed

truncate -s 20G "$work/hole"
echo x >>"$work/hole"
check "a hole of 20 GiB" json put.json put "$work/hole" /hole
check "comes back" json get.json get /hole "$work/hole-back"
check "without a byte of it on the way" holds "$work/get.json" 'v["bytes_received"] < 2_000_000'
check "as a hole" test "$(du -k "$work/hole-back" | cut -f1)" -lt 1000
check "of the same size" test "$(stat -c %s "$work/hole-back")" = "$(stat -c %s "$work/hole")"
mkdir "$work/ten-thousand"
python3 -c 'import os, sys
for n in range(10_000): open(f"{sys.argv[1]}/{n}", "wb").write(os.urandom(4096))' "$work/ten-thousand"
check "10,000 small files" json small.json put "$work/ten-thousand" /ten-thousand
check "come back" json small-back.json get /ten-thousand "$work/ten-thousand-back"
echo "      hole: put $(value "$work/put.json" 'v["seconds"]') s, get $(value "$work/get.json" 'v["seconds"]') s;" \
    "10,000 files: put $(value "$work/small.json" 'v["seconds"]') s, get $(value "$work/small-back.json" 'v["seconds"]') s"
sum_up
