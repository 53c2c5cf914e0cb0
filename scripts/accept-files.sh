#!/usr/bin/env bash
# Round-trips a tree of edge cases through eight nodes: into empty and existing directories, after kill -9 and Ctrl-C,
# onto a full disk, with few descriptors, and without root. An independent tool compares the results.
#
#   scripts/accept-files.sh                 in about three minutes; mounts a small tmpfs if permitted
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(tools/binary.sh)") || exit 1
source scripts/dev-nodes.sh

equal() { scripts/files.py compare "$@"; }
leftovers() { find "$@" -regextype egrep -regex '.*/[.]cloudsync-[0-9a-f]{32}[.]part'; }
no_leftovers() { [ -z "$(leftovers "$@")" ] || { leftovers "$@"; return 1; }; }
json() {
    local file=$1
    shift
    cloudsync -o json "$@" >"$work/$file"
}
# until_written TARGET BYTES: waits until a download has written BYTES into TARGET.
until_written() {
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

check "a tree of edge cases is uploaded" cloudsync put -X -H "$work/tree" /tree
check "the tree is downloaded" cloudsync get -X -H /tree "$work/back"
check "the download equals the source" equal "$work/tree" "$work/back"
check "a second get succeeds" json again.json get -X -H /tree "$work/back"
check "the second get skips every file" \
    holds "$work/again.json" 'v["unchanged"] == v["files"] > 2000 and v["bytes_received"] < 3_000_000'
check "the download is unchanged" equal "$work/tree" "$work/back"
check "get --checksum succeeds" json sum.json get -X -H --checksum /tree "$work/back"
check "get --checksum finds no difference" holds "$work/sum.json" 'v["unchanged"] == v["files"]'

scripts/files.py change "$work/tree"
check "a changed tree is uploaded" cloudsync put -X -H --delete "$work/tree" /tree
echo "not from there" >"$work/back/many/mine"
check "a dry run lists the changes" says "mine" cloudsync get -X -H --delete --dry-run /tree "$work/back"
check "the dry run changes nothing" test -e "$work/back/many/mine"
check "get updates the existing tree" json changed.json get -X -H --delete /tree "$work/back"
check "only the changes are transferred" \
    holds "$work/changed.json" 'v["removed"] == 1 and v["files"] - v["unchanged"] < 20 and v["bytes_received"] < 6_000_000'
# A file that is replaced keeps its permissions.
chmod --reference="$work/tree/sizes/4096" "$work/back/sizes/4096"
chmod --reference="$work/tree/sizes/0" "$work/back/sizes/0"
check "the updated tree equals the source" equal "$work/tree" "$work/back"

# --- interrupted

head -c 400000000 /dev/urandom >"$work/large"
check "a large file is uploaded" cloudsync put "$work/large" /large
mkdir "$work/killed" "$work/stopped"
"$bin" get /large "$work/killed/f" >"$work/get.out" 2>&1 &
get=$!
check "its download starts" until_written "$work/killed" 150000000
kill -9 "$get"
wait "$get" 2>/dev/null
check "a killed get leaves only a temporary file" bash -c "[ ! -e '$work/killed/f' ] && ls -A '$work/killed' | grep -q '^[.]cloudsync-'"
check "put succeeds on that directory" json passed.json put "$work/killed" /killed
check "put skips the temporary file" holds "$work/passed.json" 'v["files"] == 0 and not v["failures"]'
check "the next get completes" json resumed.json get /large "$work/killed/f"
check "it resumes instead of starting over" holds "$work/resumed.json" 'v["bytes_received"] < 260_000_000'
check "the file is equal" cmp "$work/large" "$work/killed/f"
check "no temporary file is left" no_leftovers "$work/killed"

"$bin" get /large "$work/stopped/f" >"$work/get.out" 2>&1 &
get=$!
check "another download starts" until_written "$work/stopped" 50000000
kill -INT "$get"
check "Ctrl-C stops it: exit code 130" exits 130 wait "$get"
check "the interrupted get leaves no file" test -z "$(ls -A "$work/stopped")"
"$bin" get /tree "$work/stopped/tree" >"$work/get.out" 2>&1 &
get=$!
check "a tree download starts" until_written "$work/stopped" 1
kill -TERM "$get"
check "SIGTERM stops it: exit code 143" exits 143 wait "$get"
check "no temporary file is left" no_leftovers "$work/stopped"
check "the tree download resumes" cloudsync get -X -H /tree "$work/stopped/tree"
check "the resumed tree equals the source" equal "$work/tree" "$work/stopped/tree"

cloudsync put "$work/tree/sizes/3145728" /other
for n in 1 2 3 4; do
    [ $((n % 2)) -eq 0 ] && name=/large || name=/other
    "$bin" get "$name" "$work/stopped/both" >/dev/null 2>&1 &
done
wait
check "concurrent gets to one path leave one complete file" \
    bash -c "cmp '$work/stopped/both' '$work/large' || cmp '$work/stopped/both' '$work/tree/sizes/3145728'"
check "no temporary file is left" no_leftovers "$work/stopped"

# --- obstructed destinations

mkdir "$work/in-the-way"
mkfifo "$work/in-the-way/pipe"
ln -s /etc/hostname "$work/in-the-way/link"
for name in pipe link; do
    check "a $name is not replaced" says "cloudsync cat" cloudsync get /other "$work/in-the-way/$name"
done
check "the pipe and the link still exist" bash -c "[ -p '$work/in-the-way/pipe' ] && [ -L '$work/in-the-way/link' ]"
mkdir "$work/in-the-way/tree" "$work/outside"
ln -s "$work/outside" "$work/in-the-way/tree/sizes"
check "get refuses to write through a symlink" exits 1 cloudsync get /tree "$work/in-the-way/tree"
check "the symlink's target is untouched" test -z "$(ls -A "$work/outside")"
check "the other files are downloaded" test -e "$work/in-the-way/tree/many/0001"

# --- low disk space, few descriptors, no permissions

if mkdir "$work/small" && mount -t tmpfs -o size=20m tmpfs "$work/small" 2>/dev/null; then
    mounted=$work/small
    echo old >"$work/small/f"
    check "a file that does not fit is refused" says "no space left" cloudsync get /large "$work/small/f"
    check "only the old file remains" bash -c "[ \"\$(cat '$work/small/f')\" = old ] && [ \"\$(ls -A '$work/small')\" = f ]"
    cloudsync get /tree "$work/small/tree" >"$work/full.out" 2>&1
    check "a tree that does not fit fails" exits 1 cloudsync get /tree "$work/small/tree"
    check "the error output is short" test "$(wc -l <"$work/full.out")" -lt 10
    check "the error names the full disk" says "no space left" cat "$work/full.out"
    check "no partial file is left" no_leftovers "$work/small"
    check "files that fit are downloaded" test -e "$work/small/tree/many/0001"
else
    echo "      no tmpfs can be mounted here: skipping the full-disk checks"
fi
check "get works with 96 file descriptors" bash -c "ulimit -n 96; '$bin' get -X -H /tree '$work/few'"
check "that download equals the source" equal "$work/tree" "$work/few"
if [ "$(id -u)" -eq 0 ]; then
    cp "$CLOUDSYNC_CREDENTIALS" "$work/nobody.cred"
    mkdir "$work/nobody"
    chown nobody "$work/nobody.cred" "$work/nobody"
    chmod 711 "$work"
    cp "$bin" "$work/cloudsync"
    as_nobody() { setpriv --reuid nobody --regid nogroup --clear-groups "$work/cloudsync" --credentials "$work/nobody.cred" "$@"; }
    check "an unprivileged user downloads the tree" as_nobody get -X -H /tree "$work/nobody/tree"
    check "that download equals the source" equal "$work/tree" "$work/nobody/tree"
    check "get runs again over read-only entries" as_nobody get -X -H /tree "$work/nobody/tree"
    check "the tree is unchanged" equal "$work/tree" "$work/nobody/tree"
    check "get fails without write permission" says "Permission denied" as_nobody get /other "$work/back/x"
fi

# --- speed

truncate -s 20G "$work/hole"
echo x >>"$work/hole"
check "a 20 GiB sparse file is uploaded" json put.json put "$work/hole" /hole
check "the sparse file is downloaded" json get.json get /hole "$work/hole-back"
check "its hole is not transferred" holds "$work/get.json" 'v["bytes_received"] < 2_000_000'
check "the download is sparse" test "$(du -k "$work/hole-back" | cut -f1)" -lt 1000
check "the download has the same size" test "$(stat -c %s "$work/hole-back")" = "$(stat -c %s "$work/hole")"
mkdir "$work/ten-thousand"
python3 -c 'import os, sys
for n in range(10_000): open(f"{sys.argv[1]}/{n}", "wb").write(os.urandom(4096))' "$work/ten-thousand"
check "10,000 small files are uploaded" json small.json put "$work/ten-thousand" /ten-thousand
check "the small files are downloaded" json small-back.json get /ten-thousand "$work/ten-thousand-back"
echo "      hole: put $(value "$work/put.json" 'v["seconds"]') s, get $(value "$work/get.json" 'v["seconds"]') s;" \
    "10,000 files: put $(value "$work/small.json" 'v["seconds"]') s, get $(value "$work/small-back.json" 'v["seconds"]') s"
print_totals
