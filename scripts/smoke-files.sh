#!/usr/bin/env bash
# Stores a tree of edge cases. Unsupported entries must be reported and the rest stored exactly. An independent program
# compares `ls` with the local tree.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh

# json FILE command…: saves a command's JSON output and returns its exit code.
json() {
    local file=$1
    shift
    cloudsync -o json "$@" >"$work/$file"
}

# same DIR PATH: true when all entries below both have the same kind, size, mode, time and target.
same() {
    cloudsync -o json ls -R "$2" | python3 -c '
import json, os, stat, sys
top, at = os.fsencode(sys.argv[1]), sys.argv[2]
def here(path):
    found = os.lstat(path)
    kind = {stat.S_IFDIR: "dir", stat.S_IFREG: "file", stat.S_IFLNK: "link"}[stat.S_IFMT(found.st_mode)]
    mode = None if kind == "link" else "%04o" % stat.S_IMODE(found.st_mode)
    target = os.readlink(path).decode() if kind == "link" else None
    return kind, found.st_size if kind == "file" else 0, mode, found.st_mtime_ns, target
want = {}
for dir, dirs, files in os.walk(top):
    for name in dirs + files:
        path = os.path.join(dir, name)
        want[at + path[len(top):].decode()] = here(path)
found = {e["path"]: (e["kind"], e["size"] if e["kind"] == "file" else 0, e["mode"], e["modified_ns"], e["target"])
         for e in json.load(sys.stdin)}
for path in sorted(want.keys() | found.keys()):
    if want.get(path) != found.get(path):
        sys.exit(f"{path!r}: {want.get(path)} here, {found.get(path)} there")
' "$1" "$2"
}

# Runs cloudsync with the given arguments as an unprivileged user.
as_nobody() {
    if [ "$(id -u)" -ne 0 ]; then cloudsync "$@"; return; fi
    [ -e "$work/nobody/cloudsync" ] || {
        mkdir "$work/nobody" && cp "$bin" "$CLOUDSYNC_CREDENTIALS" "$work/nobody/" && chown -R 65534 "$work/nobody"
        chmod 755 "$work"
    }
    CLOUDSYNC_CREDENTIALS="$work/nobody/admin.cred" setpriv --reuid 65534 --regid 65534 --clear-groups \
        "$work/nobody/cloudsync" "$@"
}

start >"$work/start.out" 2>&1
check "the node starts" kill -0 "$server"

t=$work/t
mkdir -p "$t/empty" "$t/deep/er" "$t/full"
printf '#!/bin/sh\necho ok\n' >"$t/run"
chmod 4755 "$t/run"
: >"$t/nothing"
head -c 300000 /dev/urandom >"$t/full/chunks"
touch -d '1969-03-01 12:00:00.123456789 UTC' "$t/nothing"
touch -d '2100-01-01 00:00:00.000000001 UTC' "$t/full/chunks"
ln -s ../run "$t/deep/link"
ln -s /nowhere "$t/dangling"
ln -s . "$t/loop"
printf 1 >"$t/$(printf 'a%.0s' {1..255})"
printf 2 >"$t/"$'a\xcc\x88'
printf 3 >"$t/"$'\xc3\xa4'
printf 4 >"$t/"$'a\e[31m\nremoved x'
chmod 0700 "$t/deep"
touch -d '2001-02-03 04:05:06.789' "$t/deep" "$t/empty"
check "a tree with every kind of entry is uploaded" cloudsync put "$t" /t
check "the stored tree matches" same "$t" /t
json again.json put "$t" /t
check "a second put reads and changes nothing" \
    holds "$work/again.json" 'v["unchanged"] == v["files"] == 7 and v["bytes_sent"] < 10_000'
chmod 0711 "$t/run" "$t/deep"
touch "$t/full/chunks" "$t/empty"
check "put runs after a chmod and a touch" json again.json put "$t" /t
check "only those changes are sent" holds "$work/again.json" 'v["unchanged"] == 7 and v["bytes_sent"] < 20_000'
check "the stored tree matches again" same "$t" /t
rm -r "$t/full" "$t/nothing"
echo new >"$t/empty/new"
check "a dry run says what would be done" says "- /t/full/" cloudsync put --delete -n "$t" /t
check "and does nothing" cloudsync stat /t/full/chunks
check "put --delete removes entries deleted locally" cloudsync put --delete "$t" /t
check "and the trees are equal" same "$t" /t
printf '*.o\n' >"$t/deep/.cloudsyncignore"
touch "$t/deep/a.o" "$t/deep/a.c" "$t/a.o"
check "put runs with an ignore file and --exclude" cloudsync put --exclude a.c "$t" /t
check "the ignore file excludes an entry" says "/t/deep/a.o does not exist" cloudsync stat /t/deep/a.o
check "--exclude excludes an entry" says "/t/deep/a.c does not exist" cloudsync stat /t/deep/a.c
check "other entries are stored" cloudsync stat /t/a.o

o=$work/odd
mkdir -p "$o/closed" "$o/many"
echo 1 >"$o/closed/f"
echo 2 >"$o/good"
mkfifo "$o/pipe"
touch "$o/"$'\xfe' "$o/"$'\xff'
python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])' "$o/socket"
chmod 755 "$o"
chown -R "$([ "$(id -u)" -eq 0 ] && echo 65534 || id -u)" "$o"
chmod 000 "$o/closed"
check "a tree with unsupported entries: exit code 1" exits 1 as_nobody put "$o" /odd
as_nobody put "$o" /odd >"$work/odd.out" 2>&1
for name in "$o/closed: Permission denied" "$o/pipe: it is a named pipe" "$o/\\xfe: name" "$o/\\xff: name"; do
    check "it names ${name##*/}" grep -qF "$name" "$work/odd.out"
done
check "the rest is stored" says 2 cloudsync cat /odd/good
chmod 700 "$o/closed"
rm "$o/pipe" "$o/"$'\xfe' "$o/"$'\xff'
check "a socket alone does not fail the put" cloudsync put "$o" /odd

for ((i = 0; i < 1000; i++)); do head -c 10000 /dev/urandom >"$o/many/$i"; done
printf '%s read EIO\n' "$o/many/500" >"$work/faults"
json faulty.json put "$o/many" /many </dev/null
check "a thousand files are counted" holds "$work/faulty.json" 'v["files"] == 1000'
touch "$o"/many/*
CLOUDSYNC_DISK_FAULTS="$work/faults" json faulty.json put "$o/many" /many2 2>/dev/null
check "one unreadable file does not fail the others" \
    holds "$work/faulty.json" 'v["files"] == 999 and [f["kind"] for f in v["failures"]] == ["corrupt"]'
check "put works with 96 file descriptors" bash -c "ulimit -n 96; '$bin' put '$o/many' /many3"

check "a file that reports size 0 is uploaded" cloudsync put /proc/cpuinfo /cpuinfo
check "its real content is stored" bash -c "'$bin' cat /cpuinfo | grep -q processor"
check "a file that overstates its size is uploaded" cloudsync put /sys/kernel/mm/transparent_hugepage/enabled /enabled
check "its content matches" bash -c "'$bin' cat /enabled | cmp - /sys/kernel/mm/transparent_hugepage/enabled"

truncate -s 20G "$work/hole"
echo x >>"$work/hole"
cloudsync put "$work/hole" /hole >/dev/null
touch "$work/hole"
json hole.json put "$work/hole" /hole2
check "a hole of 20 GiB is not sent" holds "$work/hole.json" 'v["bytes_sent"] < 2_000_000 and v["bytes"] == 21474836482'
check "the sparse put takes under 5 s" holds "$work/hole.json" 'v["seconds"] < 5'
check "the data after the hole is stored" bash -c "[ \"\$('$bin' cat --range 21474836480- /hole2)\" = x ]"

mkdir "$work/grows"
echo still >"$work/grows/still"
head -c 30000000 /dev/urandom >"$work/grows/log"
python3 - "$work/grows/log" <<'PYTHON' &
import sys, time
with open(sys.argv[1], "ab", 0) as log:
    while True:
        log.write(b"one more line\n")
        time.sleep(0.001)
PYTHON
writer=$!
until [ "$(stat -c %s "$work/grows/log")" -gt 30000000 ]; do sleep 0.05; done
json grows.json put "$work/grows" /grows
check "a growing file is reported and the rest is stored" \
    holds "$work/grows.json" '(v["files"], [f["kind"] for f in v["failures"]]) == (1, ["conflict"])'
check "--allow-growing stores the growing file" cloudsync put --allow-growing "$work/grows" /grows
kill "$writer"
wait "$writer" 2>/dev/null
check "the stored content is a prefix of the file" \
    bash -c "'$bin' cat /grows/log | cmp -n \"\$('$bin' -o json stat /grows/log | grep -o '\"size\":[0-9]*' | cut -d: -f2)\" - '$work/grows/log'"
rm "$work/grows/log"

mkdir "$work/home"
echo mine >"$work/home/f"
ln -s "$work/data" "$work/home/data-link"
mkdir "$work/home/data"
cp "$work/data/disk1/SUPER.a" "$work/home/data/"
check "a CloudSync data directory is skipped with a message" \
    says "a CloudSync data directory" cloudsync put "$work/home" /home
check "skipping it does not fail the put" cloudsync put "$work/home" /home
check "the data directory is not stored" says "does not exist" cloudsync stat /home/data

# --- download, compared by an independent program

json hole.json get /hole2 "$work/hole-back"
check "a 20 GiB sparse file downloads without its hole" \
    holds "$work/hole.json" 'v["bytes_received"] < 2_000_000 and v["seconds"] < 5'
check "the download is sparse and has its last bytes" \
    bash -c "[ \"\$(du -k '$work/hole-back' | cut -f1)\" -lt 1000 ] && [ \"\$(tail -c 2 '$work/hole-back')\" = x ]"

k=$work/kept
mkdir -p "$k/src" "$k/node_modules"
echo KEY=1 >"$k/.env"
echo x >"$k/node_modules/x"
echo s >"$k/src/s"
printf '\xef\xbb\xbf.env\r\nnode_modules/\r\n' >"$k/.cloudsyncignore"
check "a tree with ignored files is uploaded" cloudsync put "$k" /kept
touch "$k/src/old"
check "get --delete runs over the source" cloudsync get --delete /kept "$k"
check "get --delete keeps the ignored files" test "$(cd "$k" && find . -type f | sort | tr '\n' ' ')" = \
    "./.cloudsyncignore ./.env ./node_modules/x ./src/s "
cloudsync mkdir /nothing
check "get --delete refuses an empty source" exits 4 cloudsync get --delete /nothing "$k/src"

mkdir -m 700 "$work/spare"
check "standard input is stored" \
    bash -c "umask 027; head -c 3000000 /dev/zero | TMPDIR='$work/spare' '$bin' put - /pipe"
check "its mode follows the umask" says " 0640 " cloudsync ls -l /pipe
check "no temporary file is left" test -z "$(ls -A "$work/spare")"
touch -d '2024-07-01 12:00:00 UTC' "$work/noon"
check "a file dated noon is stored" cloudsync put "$work/noon" /noon
check "times are shown in the local time zone" says "2024-07-01 21:00:00" env TZ=Asia/Tokyo "$bin" ls -l /noon

scripts/files.py make "$work/tree"
check "a tree of edge cases is uploaded" cloudsync put -X -H "$work/tree" /tree
check "the tree is downloaded" cloudsync get -X -H /tree "$work/back"
check "the download equals the source" scripts/files.py compare "$work/tree" "$work/back"
json back.json get -X -H --checksum /tree "$work/back"
check "unchanged files are not fetched again" holds "$work/back.json" 'v["unchanged"] == v["files"] > 2000'
touch "$work/back/many/mine"
check "a dry run lists the extra file" says "- $work/back/many/mine" cloudsync get --delete -n /tree "$work/back"
check "get --delete succeeds" cloudsync get -X -H --delete /tree "$work/back"
check "only the extra file is removed" scripts/files.py compare "$work/tree" "$work/back"
check "an unprivileged user downloads the tree, including read-only directories" \
    as_nobody get -X -H /tree "$work/nobody/tree"
check "the same get works with --checksum" as_nobody get -X -H --checksum /tree "$work/nobody/tree"
check "that download equals the source" scripts/files.py compare "$work/tree" "$work/nobody/tree"

mkdir -p "$work/way/outside" "$work/way/tree"
mkfifo "$work/way/pipe"
ln -s ../outside "$work/way/tree/sizes"
check "a pipe is not replaced" says "cloudsync cat" cloudsync get /t/run "$work/way/pipe"
check "it is still there" test -p "$work/way/pipe"
check "get refuses to write through a symlink" says "nothing is written through it" cloudsync get /tree "$work/way/tree"
check "the symlink's target is untouched" test -z "$(ls -A "$work/way/outside")"
check "the other files are downloaded" test -e "$work/way/tree/many/0001"
check "get writes to standard output" bash -c "'$bin' get /t/run - | cmp - '$t/run'"
chmod 600 "$work/way/tree/many/0001"
echo other >"$work/way/tree/many/0001"
cloudsync get /tree/many/0001 "$work/way/tree/many" >/dev/null
check "a file that is replaced keeps its permissions" test "$(stat -c %a "$work/way/tree/many/0001")" = 600
check "no temporary file is left" test -z "$(find "$work" -regextype egrep -regex '.*/[.]cloudsync-[0-9a-f]{32}[.]part' -print -quit)"

print_totals
