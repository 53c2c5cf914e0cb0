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

# Runs `put` and its arguments as an unprivileged user.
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
check "up" kill -0 "$server"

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
check "a tree with every kind of entry" cloudsync put "$t" /t
check "is stored as it is" same "$t" /t
json again.json put "$t" /t
check "a second time nothing is read or changed" \
    holds "$work/again.json" 'v["unchanged"] == v["files"] == 7 and v["bytes_sent"] < 10_000'
chmod 0711 "$t/run" "$t/deep"
touch "$t/full/chunks" "$t/empty"
check "after a chmod and a touch" json again.json put "$t" /t
check "only that is sent" holds "$work/again.json" 'v["unchanged"] == 7 and v["bytes_sent"] < 20_000'
check "and there" same "$t" /t
rm -r "$t/full" "$t/nothing"
echo new >"$t/empty/new"
check "a dry run says what would be done" says "- /t/full/" cloudsync put --delete -n "$t" /t
check "and does nothing" cloudsync stat /t/full/chunks
check "what is gone here goes there" cloudsync put --delete "$t" /t
check "and the trees are equal" same "$t" /t
printf '*.o\n' >"$t/deep/.cloudsyncignore"
touch "$t/deep/a.o" "$t/deep/a.c" "$t/a.o"
check "rules in the tree and on the line" cloudsync put --exclude a.c "$t" /t
check "keep entries out" says "/t/deep/a.o does not exist" cloudsync stat /t/deep/a.o
check "each of them" says "/t/deep/a.c does not exist" cloudsync stat /t/deep/a.c
check "and no others" cloudsync stat /t/a.o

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
check "a tree with what cannot be stored: exit code 1" exits 1 as_nobody put "$o" /odd
as_nobody put "$o" /odd >"$work/odd.out" 2>&1
for name in "$o/closed: Permission denied" "$o/pipe: it is a named pipe" "$o/\\xfe: name" "$o/\\xff: name"; do
    check "it names ${name##*/}" grep -qF "$name" "$work/odd.out"
done
check "the rest is stored" says 2 cloudsync cat /odd/good
chmod 700 "$o/closed"
rm "$o/pipe" "$o/"$'\xfe' "$o/"$'\xff'
check "a socket alone is no failure" cloudsync put "$o" /odd

for ((i = 0; i < 1000; i++)); do head -c 10000 /dev/urandom >"$o/many/$i"; done
printf '%s read EIO\n' "$o/many/500" >"$work/faults"
json faulty.json put "$o/many" /many </dev/null
check "a thousand files" holds "$work/faulty.json" 'v["files"] == 1000'
touch "$o"/many/*
CLOUDSYNC_DISK_FAULTS="$work/faults" json faulty.json put "$o/many" /many2 2>/dev/null
check "one that cannot be read does not decide about the others" \
    holds "$work/faulty.json" 'v["files"] == 999 and [f["kind"] for f in v["failures"]] == ["corrupt"]'
check "few descriptors are enough" bash -c "ulimit -n 96; '$bin' put '$o/many' /many3"

check "a file that says it is empty" cloudsync put /proc/cpuinfo /cpuinfo
check "is stored with what it has" bash -c "'$bin' cat /cpuinfo | grep -q processor"
check "so is one that says it is larger" cloudsync put /sys/kernel/mm/transparent_hugepage/enabled /enabled
check "byte for byte" bash -c "'$bin' cat /enabled | cmp - /sys/kernel/mm/transparent_hugepage/enabled"

truncate -s 20G "$work/hole"
echo x >>"$work/hole"
cloudsync put "$work/hole" /hole >/dev/null
touch "$work/hole"
json hole.json put "$work/hole" /hole2
check "a hole of 20 GiB is not sent" holds "$work/hole.json" 'v["bytes_sent"] < 2_000_000 and v["bytes"] == 21474836482'
check "in no time" holds "$work/hole.json" 'v["seconds"] < 5'
check "its end is there" bash -c "[ \"\$('$bin' cat --range 21474836480- /hole2)\" = x ]"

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
check "a file that keeps growing is named, the rest is stored" \
    holds "$work/grows.json" '(v["files"], [f["kind"] for f in v["failures"]]) == (1, ["conflict"])'
check "on request it is stored as it was" cloudsync put --allow-growing "$work/grows" /grows
kill "$writer"
wait "$writer" 2>/dev/null
check "a beginning of it" bash -c "'$bin' cat /grows/log | cmp -n \"\$('$bin' -o json stat /grows/log | grep -o '\"size\":[0-9]*' | cut -d: -f2)\" - '$work/grows/log'"
rm "$work/grows/log"

mkdir "$work/home"
echo mine >"$work/home/f"
ln -s "$work/data" "$work/home/data-link"
mkdir "$work/home/data"
cp "$work/data/disk1/SUPER.a" "$work/home/data/"
check "a data directory of ours is left out with a line" says "a CloudSync data directory" cloudsync put "$work/home" /home
check "which is no failure" cloudsync put "$work/home" /home
check "and is not there" says "does not exist" cloudsync stat /home/data

# --- download, compared by an independent program

json hole.json get /hole2 "$work/hole-back"
check "a hole of 20 GiB comes back" holds "$work/hole.json" 'v["bytes_received"] < 2_000_000 and v["seconds"] < 5'
check "as a hole, with its end" bash -c "[ \"\$(du -k '$work/hole-back' | cut -f1)\" -lt 1000 ] && [ \"\$(tail -c 2 '$work/hole-back')\" = x ]"

k=$work/kept
mkdir -p "$k/src" "$k/node_modules"
echo KEY=1 >"$k/.env"
echo x >"$k/node_modules/x"
echo s >"$k/src/s"
printf '\xef\xbb\xbf.env\r\nnode_modules/\r\n' >"$k/.cloudsyncignore"
check "a tree with secrets" cloudsync put "$k" /kept
touch "$k/src/old"
check "comes back as it is stored" cloudsync get --delete /kept "$k"
check "and what was never to be stored is still here" test "$(cd "$k" && find . -type f | sort | tr '\n' ' ')" = \
    "./.cloudsyncignore ./.env ./node_modules/x ./src/s "
cloudsync mkdir /nothing
check "nothing is no reason to remove all" exits 4 cloudsync get --delete /nothing "$k/src"

mkdir -m 700 "$work/spare"
check "a pipe is stored" bash -c "umask 027; head -c 3000000 /dev/zero | TMPDIR='$work/spare' '$bin' put - /pipe"
check "as the shell would make it" says " 0640 " cloudsync ls -l /pipe
check "and nothing of it was kept here" test -z "$(ls -A "$work/spare")"
touch -d '2024-07-01 12:00:00 UTC' "$work/noon"
check "a file of noon" cloudsync put "$work/noon" /noon
check "times are those of the clock on the wall" says "2024-07-01 21:00:00" env TZ=Asia/Tokyo "$bin" ls -l /noon

scripts/files.py make "$work/tree"
check "a tree with every oddity" cloudsync put -X -H "$work/tree" /tree
check "comes back" cloudsync get -X -H /tree "$work/back"
check "as it was" scripts/files.py compare "$work/tree" "$work/back"
json back.json get -X -H --checksum /tree "$work/back"
check "what is there is not fetched again" holds "$work/back.json" 'v["unchanged"] == v["files"] > 2000'
touch "$work/back/many/mine"
check "a dry run tells what would go" says "- $work/back/many/mine" cloudsync get --delete -n /tree "$work/back"
check "and it goes" cloudsync get -X -H --delete /tree "$work/back"
check "alone" scripts/files.py compare "$work/tree" "$work/back"
check "somebody else gets it all, read-only directories too" as_nobody get -X -H /tree "$work/nobody/tree"
check "and again" as_nobody get -X -H --checksum /tree "$work/nobody/tree"
check "as it was" scripts/files.py compare "$work/tree" "$work/nobody/tree"

mkdir -p "$work/way/outside" "$work/way/tree"
mkfifo "$work/way/pipe"
ln -s ../outside "$work/way/tree/sizes"
check "a pipe is not replaced" says "cloudsync cat" cloudsync get /t/run "$work/way/pipe"
check "it is still there" test -p "$work/way/pipe"
check "through a link nothing is written" says "nothing is written through it" cloudsync get /tree "$work/way/tree"
check "nothing at all" test -z "$(ls -A "$work/way/outside")"
check "the rest is there" test -e "$work/way/tree/many/0001"
check "to standard output" bash -c "'$bin' get /t/run - | cmp - '$t/run'"
chmod 600 "$work/way/tree/many/0001"
echo other >"$work/way/tree/many/0001"
cloudsync get /tree/many/0001 "$work/way/tree/many" >/dev/null
check "a file that is replaced keeps its permissions" test "$(stat -c %a "$work/way/tree/many/0001")" = 600
check "nothing is left on the way" test -z "$(find "$work" -regextype egrep -regex '.*/[.]cloudsync-[0-9a-f]{32}[.]part' -print -quit)"

sum_up
