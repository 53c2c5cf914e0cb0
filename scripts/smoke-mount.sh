#!/usr/bin/env bash
# Mounts a cluster twice and uses it through the kernel: reads, saves, shared folders, conflicts, crashes, offline use.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/mounts.sh

a=$work/a b=$work/b
store() { echo "$2" | cloudsync put - "$1" >/dev/null; }
shows() { [ "$(cat "$1")" = "$2" ]; }
stored() { [ "$(cloudsync cat "$1")" = "$2" ]; }
versions() { cloudsync -o json stat "$1" >"$work/stat.json" && holds "$work/stat.json" "v['version'] == $2"; }
lists() { [ "$(find "$1" -mindepth 1 -maxdepth 1 -printf '%f\n' | LC_ALL=C sort | xargs)" = "$2" ]; }
cached_below() { [ "$(du -sb "$work/$1.state/cache" | cut -f1)" -le "$2" ]; }

start
head -c 60000000 /dev/urandom >"$work/big"
head -c 3000000 /dev/urandom >"$work/medium"
for dir in /docs /pinned/deep /team; do cloudsync mkdir -p "$dir" >/dev/null; done
cloudsync put "$work/big" /big >/dev/null
cloudsync put "$work/medium" /pinned/deep/medium >/dev/null
store /docs/note one
store /pinned/small small

if ! mount_at a --cache-size 32MB --pin /pinned >"$work/first"; then
    grep -q "FUSE is unavailable" "$work/first" || { cat "$work/first"; exit 1; }
    echo "skipped: FUSE is unavailable here"
    print_totals
    exit
fi
mount_at b

check "a mount point in use is refused" says "another \`cloudsync mount\`" cloudsync mount --state "$a.state" "$a"
check "a directory with files is refused" says "is not empty" cloudsync mount --state "$work/c.state" "$work/data"
check "a file cannot be mounted" says "not a directory" cloudsync mount --state "$work/c.state" "$work/c" /big
check "a pin outside the mount is a usage error" exits 2 cloudsync mount --pin /team "$work/c" /docs

check "the root is listed" lists "$a" "big docs pinned team"
check "a range is read" cmp -i 41000000 -n 100 "$work/big" "$b/big"
check "without the rest of the file" cached_below b 8000000
check "a file larger than the cache is read" cmp "$work/big" "$a/big"
check "the cache stays within its limit" cached_below a 32100000
check "a small file is read" shows "$a/docs/note" one
store /docs/note "two, longer"
check "a new version replaces what the kernel cached" soon shows "$a/docs/note" "two, longer"
cloudsync mv /docs/note /docs/moved >/dev/null
check "a rename elsewhere is followed" soon test ! -e "$a/docs/note"

mkdir -p "$a/docs/new/deep"
cp "$work/medium" "$a/docs/new/deep/file"
ln -s deep/file "$a/docs/new/link"
printf '#!/bin/sh\necho runs\n' >"$a/docs/new/script"
chmod 750 "$a/docs/new/script"
check "files, directories and links reach the other mount" soon cmp "$work/medium" "$b/docs/new/link"
check "so does the executable bit" soon says runs "$b/docs/new/script"
for file in "$work/medium" "$a/docs/new/deep/file"; do printf x | dd of="$file" bs=1 seek=2000000 conv=notrunc status=none; done
check "a write in the middle of a file arrives" soon cmp "$work/medium" "$b/docs/new/link"
cloudsync put "$work/medium" /pinned/deep/medium >/dev/null

echo three >"$a/docs/temporary" && mv "$a/docs/temporary" "$a/docs/moved"
check "a file renamed over another is saved" soon stored /docs/moved three
mv "$a/docs/moved" "$a/docs/moved~" && echo four >"$a/docs/moved" && rm "$a/docs/moved~"
check "so is one written after a backup" soon stored /docs/moved four
echo four >"$a/docs/moved"
echo lock | tee "$a/docs/.moved.swp" >"$a/docs/film.part"
rm -r "$a/docs/new"
check "removals arrive, and working files stay local" soon lists "$b/docs" moved
check "each save made one version, unless the content was unchanged" versions /docs/moved 4

exec 3>>"$a/docs/moved"
echo mine >&3
store /docs/moved theirs
exec 3>&-
check "after a conflict the mount shows the other side" soon shows "$a/docs/moved" theirs
check "and the cluster keeps this side" stored "/.cloudsync/conflicts/$(cloudsync ls /.cloudsync/conflicts)" $'four\nmine'
check "in a directory that is hidden" lists "$b" "big docs pinned team"

echo plan >"$a/team/plan"
soon stored /team/plan plan
cloudsync admin user create bob >/dev/null
exec 3>>"$a/team/plan"
cloudsync share /team bob >/dev/null
echo more >&3
exec 3>&-
check "an open file survives the sharing of its folder" soon shows "$b/team/plan" $'plan\nmore'
check "a file moves into a shared folder" mv "$b/docs/moved" "$b/team/moved"
check "and arrives there" soon shows "$a/team/moved" theirs

check "pinned folders are fetched" soon cmp "$work/medium" "$a/pinned/deep/medium"
cmp "$work/big" "$a/big"
stop TERM 0
mkdir "$a/docs/offline" && echo offline >"$a/docs/offline/file"
echo edited >"$a/team/plan"
check "the mount is killed while the cluster is down" end_mount a KILL 137
check "it starts again offline" mount_at a --cache-size 32MB --pin /pinned
check "with its changes" shows "$a/docs/offline/file" offline
check "and its pinned files" cmp "$work/medium" "$a/pinned/deep/medium"
check "even one that was never opened" shows "$a/pinned/small" small
start
check "the changes are uploaded when the cluster is back" soon stored /docs/offline/file offline
check "and the other mount catches up" soon shows "$b/team/plan" edited

echo last >"$a/docs/last"
check "SIGTERM unmounts" end_mount a TERM 0
check "after uploading" stored /docs/last last
check "and leaves an empty mount point" lists "$a" ""
fusermount3 -u "$b"
check "fusermount3 ends the process" wait "${mounts[b]}"
unset "mounts[b]"
mount_at c --read-only /docs
check "a folder is mounted alone" lists "$work/c" "last offline"
check "--read-only refuses changes" says "Read-only" touch "$work/c/last"
check "SIGINT unmounts" end_mount c INT 0

cloudsync mkdir /moves >/dev/null
for name in log draft final unread; do store "/moves/$name" "$name"; done
cloudsync put "$work/medium" /moves/unread >/dev/null
mount_at d /moves
cat "$work/d/log" >/dev/null
stop TERM 0
mv "$work/d/log" "$work/d/log.1" && echo new >"$work/d/log"
mv "$work/d/draft" "$work/d/final"
mv "$work/d/unread" "$work/d/renamed"
end_mount d KILL 137
start
for name in log draft unread; do cloudsync rm "/moves/$name" >/dev/null; done
mount_at d /moves
check "an offline rename survives the removal of its source" soon stored /moves/log.1 log
check "also over another file" soon stored /moves/final draft
check "and without cached content" soon cmp "$work/medium" "$work/d/renamed"
check "leaving nothing to send" end_mount d TERM 0
check "and nothing behind" eval '! cloudsync ls / | grep move-'

# A private mount namespace gives this mount a small disk. Both disappear when the process exits.
if unshare --mount true 2>/dev/null; then
    mkdir "$work/e.state"
    # shellcheck disable=SC2016
    unshare --mount -- bash -c 'mount -t tmpfs -o size=4m tmpfs "$1" && head -c 2000000 /dev/zero >"$1/filler" && exec "${@:2}"' small \
        "$work/e.state" "$bin" mount --state "$work/e.state" --pin /pinned "$work/e" >/dev/null 2>"$work/e.log" &
    mounts[e]=$!
    check "pinning reports a full disk" soon grep "incomplete.*the cache cannot be written" "$work/e.log"
    check "instead of success" exits 1 grep "available offline" "$work/e.log"
    rm "/proc/${mounts[e]}/root$work/e.state/filler"
    check "and finishes once there is space" soon grep "available offline" "$work/e.log"
    end_mount e TERM 0
fi

# After a restore from backup, the same journal positions stand for other changes.
cloudsync mkdir /restored >/dev/null
cloudsync admin backup create "$work/backups" >/dev/null
mount_at f /restored
store /restored/lost lost
check "a mount follows changes that the backup lacks" soon lists "$work/f" lost
end_mount f TERM 0
cloudsync --timeout 120 -o json watch /restored >"$work/watch.out" 2>&1 &
watcher=$!
is_watching() { store /restored/watched x && grep -q watched "$work/watch.out"; }
soon is_watching
stop KILL 137
rm -r "$work/data/meta"
cloudsync admin backup restore "$work/backups" --data "$work/data" >/dev/null
start
for name in one two three; do cloudsync mkdir "/restored/$name" >/dev/null; done
check "a running watch notices the restore" soon grep '"reset"' "$work/watch.out"
kill "$watcher"
mount_at f /restored
check "so does the mount, although the journal has passed its cursor" soon lists "$work/f" "one three two"
end_mount f TERM 0
print_totals
