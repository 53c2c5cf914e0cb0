#!/usr/bin/env bash
# Attributes, links, copies, the trash, watching and namespaces, before and after a restart.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh

# json FILE command…: saves a command's JSON output.
json() {
    local file=$1
    shift
    cloudsync -o json "$@" >"$work/$file"
}

# Collects the watch output so far into one JSON list.
watched() {
    python3 -c 'import json, sys; print(json.dumps([json.loads(line) for line in sys.stdin]))' >"$work/$1"
}

start --web off >"$work/start.out" 2>&1
check "the node starts" kill -0 "$server"

printf 'one' >"$work/f"
chmod 0751 "$work/f"
touch -d '1965-03-01 12:00:00.123456789 UTC' "$work/f"
check "a file from before 1970 is stored" cloudsync put "$work/f" /f
attributes='(v["modified_ns"], v["mode"], v["executable"], v["version"]) == (-152625599876543211, "0751", True, 1)'
json stat.json stat /f
check "it keeps its nanosecond time and mode, as version 1" holds "$work/stat.json" "$attributes"
printf 'three' >"$work/f"
check "a second version is stored" cloudsync put "$work/f" /f
json stat.json stat /f
check "it is version 2" holds "$work/stat.json" 'v["version"] == 2 and v["size"] == 5'
check "the first version is restored as version 3" says "as version 3" cloudsync restore /f --version 1

check "directories are created" cloudsync mkdir -p /d/e
check "a symlink is created" cloudsync ln "../f" /d/link
json ls.json ls -R /d
check "the symlink keeps its target" holds "$work/ls.json" '[e["target"] for e in v if e["kind"] == "link"] == ["../f"]'
check "a file is copied" cloudsync cp /f /d/e
check "an old version is copied" cloudsync cp --version 2 /f /d/old
check "a copy onto an existing file is refused" exits 1 cloudsync cp /f /d/old
json du.json du /d
check "du reports a directory's totals" holds "$work/du.json" '(v["files"], v["dirs"], v["bytes"]) == (3, 1, 8)'
json ls.json ls --sort size --reverse /d
check "entries are sorted by size" holds "$work/ls.json" '[e["name"] for e in v] == ["old", "link", "e"]'
check "a rename onto an existing file is refused" says "already exists" cloudsync mv /f /d/old
check "mv -f replaces the file" cloudsync mv -f /f /d/old
json trash.json trash list
check "the replaced file is in the trash" holds "$work/trash.json" 'v[0]["path"] == "/d/old" and v[0]["size"] == 5'
check "it is restored to another path" cloudsync trash restore "$(value "$work/trash.json" 'v[0]["id"]')" /back
check "it keeps its content" bash -c "[ \"\$('$bin' cat /back)\" = three ]"
check "a file is removed" cloudsync rm /d/e/f
check "and its directory renamed" cloudsync mv /d /moved
json trash.json trash list /d
check "the file is restored from the trash" cloudsync trash restore "$(value "$work/trash.json" 'v[0]["id"]')"
check "it is in the renamed directory" cloudsync stat /moved/e/f

check "a tree is created" cloudsync mkdir -p /box/in
check "a file is added" cloudsync cp /back /box/in/f
check "another file is added" cloudsync cp /back /box/g
check "the tree is copied" cloudsync cp -r /box /copy
json copy.json ls -R /copy
check "the copy is complete" holds "$work/copy.json" '[e["path"] for e in v] == ["/copy/g", "/copy/in", "/copy/in/f"]'
check "both trees are removed" cloudsync rm -r /box /copy
check "one file is restored from the removed directory" cloudsync restore /box/in/f
check "it keeps its content" bash -c "[ \"\$('$bin' cat /box/in/f)\" = three ]"
check "a second file is restored into the recreated directory" cloudsync restore /box/g
json box.json ls -R /box
check "nothing else is restored" holds "$work/box.json" '[e["path"] for e in v] == ["/box/g", "/box/in", "/box/in/f"]'
check "restoring an existing file asks for --version" says "--version" cloudsync restore /box/g
check "the tree is removed again" cloudsync rm -r /box

cloudsync -o json watch --after 0 --once | watched all.json
check "the journal has no gaps" holds "$work/all.json" '[r["cursor"] for r in v] == list(range(1, len(v) + 1))'
check "the journal records each action" holds "$work/all.json" \
    '[r["action"] for r in v if r["path"] == "/f"][:3] == ["created", "modified", "modified"]'
middle=$(value "$work/all.json" 'v[len(v) // 2]["cursor"]')
cloudsync -o json watch --after "$middle" --once | watched rest.json
check "a watch resumes from a cursor" holds "$work/rest.json" "v[0]['cursor'] == $middle + 1"
"$bin" -o json watch --after "$(value "$work/rest.json" 'v[-1]["cursor"]')" /watched >"$work/live.out" &
watch=$!
cloudsync mkdir /elsewhere
cloudsync mkdir /watched
for ((i = 0; i < 100; i++)); do [ -s "$work/live.out" ] && break; sleep 0.05; done
kill "$watch"
wait "$watch" 2>/dev/null
watched live.json <"$work/live.out"
check "a live watch reports only changes to its path" holds "$work/live.json" '[r["path"] for r in v] == ["/watched"]'

check "a namespace is created for a user" cloudsync admin namespace create team --owner user/ann
check "its name cannot be taken by another owner" exits 1 cloudsync admin namespace create team --owner user/bob
check "its owner is changed" cloudsync admin namespace owner team user/bob
json split.json admin namespace split /moved
id=$(value "$work/split.json" 'v["namespace"]')
check "a directory becomes a namespace" cloudsync --namespace "id:$id" stat /e/f
check "the directory leaves its old namespace" exits 1 cloudsync stat /moved
cloudsync --namespace "id:$id" -o json watch --after 0 --once | watched begun.json
check "the new journal records its origin" holds "$work/begun.json" 'v[0]["action"] == "begun" and v[0]["split_from"][1] > 0'
json list.json admin namespace list
check "all namespaces are listed with their totals" holds "$work/list.json" \
    'sorted((n["name"], n["owner"], n["files"]) for n in v) == [("", "admin/admin", 3), ("home", "admin/admin", 1), ("team", "user/bob", 0)]'
check "an empty namespace is deleted" cloudsync admin namespace delete team
check "deleting a non-empty namespace needs --yes" exits 4 cloudsync admin namespace delete home

cloudsync -o json ls -R / >"$work/before.json"
cloudsync --namespace "id:$id" -o json ls -R / >>"$work/before.json"
check "Ctrl-C stops the node" stop INT 0
start --web off >"$work/start.out" 2>&1
check "the node starts again" kill -0 "$server"
cloudsync -o json ls -R / >"$work/after.json"
cloudsync --namespace "id:$id" -o json ls -R / >>"$work/after.json"
check "everything is as it was, attributes included" cmp "$work/before.json" "$work/after.json"

check "a cursor ahead of the journal is reported" says "is ahead of" cloudsync watch --after 99999999 --once
print_totals
