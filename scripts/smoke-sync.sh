#!/usr/bin/env bash
# Folder sync between three devices and a single node: changes, conflicts, sharing, guards and the daemon itself.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/private-network.sh
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/devices.sh
bus=
trap 'end_daemons; [ -z "$bus" ] || kill "$bus"; finish' EXIT
export XDG_CONFIG_HOME=$work/config
start >"$work/start.out" 2>&1
web=$(sed -n 's/^In a browser: //p' "$work/up.out")
a=$work/a b=$work/b c=$work/c

equal() { diff -r --no-dereference -x .cloudsync "$a" "$b"; }
agree() { settles a b a && equal; }
has() { [ "$(cat "$1")" = "$2" ] || { echo "$1 does not hold $2"; return 1; }; }
# answers EXPRESSION DEVICE COMMAND…: true if the expression holds for the command's JSON.
answers() { as "$2" -o json "${@:3}" >"$work/answer.json" && holds "$work/answer.json" "$1"; }
inode() { as a -o json stat "$1" >"$work/stat.json" && value "$work/stat.json" 'v["inode"]'; }
# diverge COMMANDS: runs shell commands while b is paused, so that a's changes reach the cluster first.
diverge() { as b sync pause && eval "$1" && settles a && as b sync resume && agree; }

echo "-- first sync"
create ann && create bob && joins a ann && joins b ann && joins c bob
mkdir -p "$a/docs/deep" "$a/empty" "$b/docs"
head -c 1500000 /dev/urandom >"$a/docs/large"
seq 9 >"$a/docs/notes.txt"
echo one >"$a/docs/deep/one"
cp "$a/docs/large" "$b/docs/large"
echo "only on b" >"$b/from-b"
kept=$(stat -c %i "$b/docs/large")
check "status says how to start the daemon" says "cloudsync sync daemon" as a sync status
check "a mistyped command creates no folder" exits 2 as a sync stauts
check "--once uploads a folder" answers 'v["folders"][0]["state"] == "synced"' a sync --once "$a" /box
check "the cluster has its files" says one as a cat /box/docs/deep/one
check "a nested folder is refused" says "overlaps" as a sync add "$a/docs" /other
check "a second remote is refused" says "already synced with /box" as a sync add "$a" /other
check "a folder with the credential file is refused" says "credential file" as a sync add "$work" /other
check "a remote file is refused" says "not a directory" as a sync add "$work/other" /box/docs/large
check "the folder is listed" answers '[f["remote"] for f in v] == ["/box"]' a sync list
check "the daemon starts" launch a
check "a second daemon is refused" says "already running" as a sync daemon
check "only the user can reach its socket" test "$(stat -c %a "$work/a.sync")" = 700
check "a partly populated folder syncs in the foreground" launch b "$b" /box
check "both folders are equal" agree
check "the file that was present is not replaced" test "$(stat -c %i "$b/docs/large")" = "$kept"
check "and gets no second version" answers 'len(v) == 1' a history /box/docs/large

echo "-- changes"
echo two >"$a/docs/deep/one"
check "an edit arrives automatically" waits has "$b/docs/deep/one" two
id=$(inode /box/docs/deep/one)
mv "$b/docs/deep" "$b/moved"
echo x >"$a/x" && echo y >"$a/y"
check "a directory is renamed" waits has "$a/moved/one" two
check "the folders agree" agree
check "its file keeps its identity" test "$(inode /box/moved/one)" = "$id"
mv "$a/x" "$a/t" && mv "$a/y" "$a/x" && mv "$a/t" "$a/y"
echo three >"$a/moved/.one.new" && mv "$a/moved/.one.new" "$a/moved/one"
ln -s ../nowhere "$a/link"
truncate -s 64M "$a/sparse" && echo end >>"$a/sparse"
printf '#!/bin/sh\n' >"$a/run" && chmod +x "$a/run"
printf X | dd of="$a/docs/large" bs=1 seek=700000 conv=notrunc status=none
rm "$a/from-b"
check "a swap, an atomic save, a link, a hole and a deletion arrive" agree
check "the swapped names are exchanged" has "$b/x" y
check "the atomic save is a version of the same file" test "$(inode /box/moved/one)" = "$id"
check "the hole stays a hole" test "$(du -k "$b/sparse" | cut -f1)" -lt 16384
check "the executable bit arrives" test -x "$b/run"
check "the deleted file is in the local trash" grep -rq "only on b" "$b/.cloudsync/trash"
rm "$a/sparse"
bad=$a/$'bad\xff'
mkfifo "$a/pipe" && echo x >"$bad" && echo x >"$a/.x.swp" && echo '*.o' >"$a/.cloudsyncignore" && echo x >"$a/x.o"
echo fine >"$a/fine"
check "a name that is not UTF-8 is a problem" exits 1 as a sync status --wait
check "the status names it" shows a 'any("bad" in p["path"] for p in f["problems"])'
check "other files still sync" waits has "$b/fine" fine
check "pipes and ignored files stay here" test ! -e "$b/pipe" -a ! -e "$b/.x.swp" -a ! -e "$b/x.o"
check "why explains an ignored file" says "ignore" as a sync why "$a/x.o"
check "why confirms a synced file" answers 'v["is_synced"]' a sync why "$a/fine"
rm "$a/pipe" "$bad" "$a/.x.swp" "$a/x.o"
check "removing the file clears the problem" agree

echo "-- conflicts"
check "two devices edit different lines" diverge 'sed -i 1s/1/first/ "$a/docs/notes.txt"; sed -i 9s/9/last/ "$b/docs/notes.txt"'
check "the text is merged" test "$(grep -c 'first\|last' "$a/docs/notes.txt")" = 2
check "one deletes what the other edits" diverge 'rm "$a/x"; echo edited >"$b/x"; echo edited >"$a/y"; rm "$b/y"'
check "the edits win" test "$(cat "$a/x" "$a/y")" = $'edited\nedited'
check "one renames what the other edits" diverge 'mv "$a/fine" "$a/finer"; echo edited >"$b/fine"'
check "both changes apply" has "$a/finer" edited
check "none of this is a conflict" answers 'v == []' a sync conflicts
names=(mine theirs both tool web gone renamed)
# fill DIR TEXT: writes a binary file for each name, too large to be stored inline.
fill() { for name in "${names[@]}"; do { echo "$2 $name"; head -c 6000 /dev/zero; } >"$1/$name.bin"; done; }
starts() { [ "$(head -1 "$1")" = "$2" ] || { echo "$1 does not start with $2"; return 1; }; }
fill "$a" base
check "binary files are synced" agree
check "both devices edit them" diverge 'fill "$a" a; fill "$b" b'
check "each is listed with the losing device" answers '[c["device"] for c in v] == ["b"] * 7' a sync conflicts
check "there are no conflicted copies" test -z "$(find "$a" "$b" -name '*conflict*' -not -path '*/.cloudsync/*')"
rm "$a/gone.bin" && mv "$a/renamed.bin" "$a/docs/elsewhere.bin"
check "one is deleted and one is moved" agree
check "keep mine" as b sync resolve --mine "$b/mine.bin"
check "keep theirs" as a sync resolve --theirs /box/theirs.bin
check "keep both" as a sync resolve --both "$a/both.bin"
check "keep mine of a deleted file" as a sync resolve --mine /box/gone.bin
check "keep mine of a moved file" as a sync resolve --mine /box/docs/elsewhere.bin
check "a failing merge tool resolves nothing" says "still in conflict" as a sync resolve --tool false /box/tool.bin
check "nor does one that saves nothing" says "did not save" as a sync resolve --tool true /box/tool.bin
check "a merge tool resolves" as a sync resolve --tool 'join() { head -qn1 "$1" "$3" >"$2"; }; join' /box/tool.bin
token=$(sed -n 's/^token = "\(.*\)"/\1/p' "$work/a.cred")
api() { curl -sS -H "Authorization: Bearer $token" "$web/api/v1/$1" "${@:2}"; }
api conflicts >"$work/web.json"
check "the web API lists the last one" holds "$work/web.json" '[c["path"] for c in v["conflicts"]] == ["/box/web.bin"]'
record=$(value "$work/web.json" 'v["conflicts"][0]["mine"]["path"]') id=$(value "$work/web.json" 'v["conflicts"][0]["id"]')
check "it serves the losing side under the file's name" says "web.bin" api "content?path=$record&download=1&name=web.bin" -I
check "it refuses a choice about an older version" says '"conflict"' api conflicts --json "{\"id\": \"$id\", \"keep\": \"mine\", \"version\": 1}"
check "it resolves" says '"/box/web.bin"' api conflicts --json "{\"id\": \"$id\", \"keep\": \"mine\", \"version\": 2}"
check "no conflict is left" answers 'v == []' b sync conflicts
check "the resolutions reach both devices" agree
for want in "mine.bin:b mine" "theirs.bin:a theirs" "both.bin:a both" "gone.bin:b gone" "docs/elsewhere.bin:b renamed" "web.bin:b web"; do
    check "${want%:*} starts with '${want#*:}'" starts "$b/${want%:*}" "${want#*:}"
done
check "the copy holds the losing side" starts "$b/both (conflict, b, "*").bin" "b both"
check "the tool's result is the file" has "$b/tool.bin" $'b tool\na tool'
check "a folder can ask for conflicted copies" as b sync add "$b" --conflicts copies
names=(mine)
check "both devices edit a file again" diverge 'fill "$a" a2; fill "$b" b2'
check "the losing side is a copy" starts "$a/mine (conflict, b, "*").bin" "b2 mine"

echo "-- sharing and selection"
check "ann shares a directory while it is synced" as a share /box/docs bob --role editor
as c -o json shared >"$work/shared.json"
check "bob mounts it" as c shared add "id:$(value "$work/shared.json" 'v[0]["namespace"]')" /team
check "his daemon starts without folders" launch c
check "it picks up a new folder" as c sync add "$c"
check "ann's folders still agree" agree
check "bob gets the shared files" eval 'settles c && diff -r "$a/docs" "$c/team"'
echo hello >"$c/team/from-bob"
check "his file reaches ann" waits has "$a/docs/from-bob" hello
check "they both edit it" eval 'as c sync pause && echo ann >"$a/docs/from-bob" && echo bob >"$c/team/from-bob" && settles a && as c sync resume && settles c'
check "ann sees bob's conflict" answers '[c["path"] for c in v] == ["/box/docs/from-bob"]' a sync conflicts
check "bob resolves it" as c sync resolve --theirs "$c/team/from-bob"
check "b excludes a directory" as b sync exclude "$b/moved"
check "it is removed from b only" eval 'settles b a && test ! -e "$b/moved" -a -e "$a/moved/one"'
check "b includes it again" as b sync include "$b/moved"
check "it returns" agree

echo "-- limits"
check "a rate of zero is refused" says "at least" as a sync limit --upload 0
check "limits are set" answers 'v["upload"] == 50_000_000 and v["metered"]' a sync limit --upload 50MB --metered on
head -c 1200000 /dev/urandom >"$a/film" && echo small >"$a/small"
check "a metered device sends small files" waits has "$b/small" small
check "and holds large ones" waits shows a 'f["held"] == 1'
check "they follow once it is unmetered" eval 'as a sync limit --upload none --metered off && agree'

echo "-- guards"
guarded() { exits 4 as "$1" -o json sync status --wait >"$work/guard.json" && holds "$work/guard.json" "'$2' in str(v['folders'][0]['guard'])"; }
mkdir "$a/many" && for ((i = 0; i < 80; i++)); do echo "$i" >"$a/many/$i"; done
check "many files are synced" agree
check "resume --restore is refused if no guard has tripped" says "no guard" as a sync resume --restore "$a"
mv "$a/many" "$work/away"
check "a mass deletion is held back" guarded a mass-deletion
check "the cluster still has the files" says 79 as a cat /box/many/79
check "--restore brings them back" eval 'as a sync resume --restore "$a" && agree && has "$a/many/79" 79'
rm -r "$a/many"
check "the next one is held back too" guarded a mass-deletion
check "--delete deletes them everywhere" eval 'as a sync resume --delete "$a" && agree && test ! -e "$b/many"'
check "SIGTERM stops a daemon cleanly" quits b
mv "$b" "$work/disk" && mkdir "$b"
check "an unmounted disk stops sync" exits 4 as b sync --once "$b"
check "the daemon starts anyway" launch b
check "it names the cause" guarded b folder-missing
check "--delete does not clear that guard" says "does not answer" as b sync resume --delete "$b"
rmdir "$b" && mv "$work/disk" "$b"
check "sync resumes when the disk is back" eval 'as b sync resume && agree && test -e "$a/film"'
quits b
cp -a "$b" "$work/backup" && rm -r "$b" "$work/backup/small" && mv "$work/backup" "$b"
launch b
check "a restored backup stops sync" guarded b folder-restored
check "--restore deletes nothing" eval 'as b sync resume --restore "$b" && agree && has "$b/small" small'
quits b
CLOUDSYNC_MACHINE_ID=clone launch b
check "a cloned machine stops sync" guarded b machine-cloned
check "--restore adopts it" eval 'as b sync resume --restore "$b" && agree'
as a rm -r /box >/dev/null
check "a removed remote directory stops sync" guarded a remote-missing
check "the local files stay" has "$a/small" small
check "--restore uploads them again" eval 'as a sync resume --restore "$a" && settles a && says small as a cat /box/small'
check "a folder is removed" as b sync remove "$b"
check "its files stay and its database is deleted" test -e "$b/small" -a ! -e "$b/.cloudsync/state.db"
quits b

echo "-- status page, tray icon and restarts"
mkdir "$a/<b>" && settles a >/dev/null && as a sync exclude "$a/<b>" >/dev/null && settles a >/dev/null
as a -o json sync status >"$work/status.json"
page=$(value "$work/status.json" 'v["page"]')
check "the page shows names as text" says "excluded: &lt;b&gt;" curl -sS "$page"
check "it needs its secret" says "404" curl -sS "${page%/*}/"
check "it refuses other host names" says "403" curl -sS -H "Host: example.org" "$page"
quits c
if command -v dbus-daemon >/dev/null && command -v gdbus >/dev/null; then
    address=unix:path=$work/bus
    # A bus of our own that can start no services.
    cat >"$work/bus.conf" <<CONFIG
<busconfig><type>session</type><listen>$address</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>
CONFIG
    dbus-daemon --config-file "$work/bus.conf" --nofork 2>"$work/bus.log" &
    bus=$!
    waits test -S "$work/bus"
    DBUS_SESSION_BUS_ADDRESS=$address launch c
    tray() { gdbus call --address "$address" --dest "org.kde.StatusNotifierItem-${daemons[c]}-1" --object-path "$1" --method "${@:2}"; }
    icon() { tray /StatusNotifierItem org.freedesktop.DBus.Properties.Get org.kde.StatusNotifierItem IconName; }
    check "the tray icon shows that all is synced" waits says emblem-default icon
    item=$(tray /MenuBar com.canonical.dbusmenu.GetLayout 0 1 '[]' | sed -n "s/.*<(\([0-9]*\), {[^}]*Pause syncing.*/\1/p")
    check "its menu pauses sync" tray /MenuBar com.canonical.dbusmenu.Event "$item" clicked '<0>' 0
    check "the icon shows the pause" waits says media-playback-pause icon
    quits c
fi
quits a
stop TERM 0
echo offline >"$a/offline"
check "the daemon starts without a cluster" launch a daemon --timeout 1
check "it reports being offline" exits 1 as a sync status --wait
start >"$work/start.out" 2>&1
check "it syncs once the cluster is back" waits says offline as a cat /box/offline
quits a

echo "-- random work"
for device in x y z; do joins $device ann; done
check "three devices converge after random work and faults, and lose nothing" \
    scripts/sync_storm.py "$bin" "$work" x y z --seed 1 --steps 150
check "no daemon panicked" eval '! grep panicked "$work"/?.log'
print_totals
