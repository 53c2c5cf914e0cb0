#!/usr/bin/env bash
# Checks attributes, the journal, directory totals and encryption across stops, kills and restarts of a real process.
# Then runs the simulator with journal followers that start at random times.
#
#   scripts/accept-formats.sh        in about two minutes, plus SEEDS simulator runs (200; 0 for none)
#
# WORK sets the working directory and keeps it afterwards.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
SEEDS=${SEEDS:-200}

json() {
    local file=$1
    shift
    cloudsync -o json "$@" >"$work/$file"
}
# changes CURSOR FILE [PATH]: saves the changes after CURSOR as a list.
changes() {
    cloudsync -o json watch --after "$1" --once "${3:-/}" |
        python3 -c 'import json, sys; print(json.dumps([json.loads(line) for line in sys.stdin]))' >"$work/$2"
}
head_of_journal() { changes 0 head.json && value "$work/head.json" 'v[-1]["cursor"] if v else 0'; }
up() { start >"$work/start.out" 2>&1; }
# restart_with SIGNAL CODE: stops the server with SIGNAL and restarts it.
restart_with() { stop "$1" "$2" && up; }

# same_attributes FILE DIR TOP: succeeds if the listing matches `stat` for every file under DIR.
same_attributes() {
    python3 - "$@" <<'PYTHON'
import json, os, sys
listing, local, top = sys.argv[1:]
entries = {e["path"]: e for e in json.load(open(listing))}
wrong = count = 0
for at, _, names in os.walk(local):
    for name in names:
        path = os.path.join(at, name)
        found = os.lstat(path)
        entry = entries.get(top + path[len(local):], {})
        mode = found.st_mode & 0o7777
        want = {"kind": "file", "size": found.st_size, "modified_ns": found.st_mtime_ns, "version": 1,
                "mode": f"{mode:04o}", "executable": bool(mode & 0o111), "target": None, "media_type": ""}
        count += 1
        for key, value in want.items():
            if entry.get(key, "nothing") != value:
                wrong += 1
                print(f"{path}: {key} is {entry.get(key, 'nothing')!r} instead of {value!r}")
print(f"{count} files compared")
sys.exit(1 if wrong or not count else 0)
PYTHON
}

# recount FILE: succeeds if every directory's totals match a recursive listing.
recount() {
    local dir
    value "$1" '"\n".join(["/"] + [e["path"] for e in v if e["kind"] == "dir"])' >"$work/dirs"
    while IFS= read -r dir; do
        cloudsync -o json du "$dir" || return
    done <"$work/dirs" >"$work/du.lines"
    python3 - "$1" "$work/du.lines" <<'PYTHON'
import json, sys
entries = json.load(open(sys.argv[1]))
decoder, text, du_results = json.JSONDecoder(), open(sys.argv[2]).read(), []
while text.strip():
    found, end = decoder.raw_decode(text.strip())
    du_results.append(found)
    text = text.strip()[end:]
wrong = 0
for one in du_results:
    top = one["path"].rstrip("/") + "/"
    below = [e for e in entries if e["path"].startswith(top)]
    dirs = sum(e["kind"] == "dir" for e in below)
    # A link counts as an empty file.
    want = (len(below) - dirs, dirs, sum(e["size"] for e in below if e["kind"] == "file"))
    if (one["files"], one["dirs"], one["bytes"]) != want:
        wrong += 1
        print(f"{one['path']}: says {one['files'], one['dirs'], one['bytes']}, has {want}")
print(f"{len(du_results)} directories recounted")
sys.exit(1 if wrong or len(du_results) < 2 else 0)
PYTHON
}

check "the node starts" up
[ "$failed" -eq 0 ] || exit 1

echo "-- attributes"
mkdir -p "$work/local/deep/er"
# One file per mode, with timestamps around common overflow boundaries.
times=(1901-12-13T20:45:51.999999999Z 1965-03-01T12:00:00.123456789Z 1969-12-31T23:59:59.999999999Z
    1970-01-01T00:00:00Z 1970-01-01T00:00:00.000000001Z 2038-01-19T03:14:08.5Z 2262-04-11T23:00:00.000000007Z)
modes=(0400 0600 0640 0644 0700 0751 0777)
for i in "${!times[@]}"; do
    head -c $((i * 1500)) /dev/urandom >"$work/local/deep/$i"
    chmod "${modes[i]}" "$work/local/deep/$i"
    touch -d "${times[i]}" "$work/local/deep/$i"
done
head -c 300000 /dev/urandom >"$work/local/deep/er/chunked"
touch -d 1965-03-01T12:00:00.123456789Z "$work/local/deep/er/chunked"
check "files are stored" cloudsync put "$work/local" /a
json ls.json ls -R /a
check "kind, size, mode and nanosecond time are preserved" same_attributes "$work/ls.json" "$work/local" /a
check "the files are downloaded" cloudsync get /a "$work/back"
check "their content is equal" diff -r "$work/local" "$work/back"

printf 'one' >"$work/f" && chmod 0640 "$work/f" && touch -d 1960-01-01T00:00:00.5Z "$work/f"
check "a first version is stored" cloudsync put "$work/f" /f
printf 'second' >"$work/f" && chmod 0755 "$work/f" && touch -d 2000-01-01T00:00:00.25Z "$work/f"
check "a second version is stored" cloudsync put "$work/f" /f
check "restoring an old version creates a new one" says "as version 3" cloudsync restore /f --version 1
json history.json history /f
check "versions are numbered 3, 2, 1" holds "$work/history.json" '[x["version"] for x in v] == [3, 2, 1]'
check "each version records its base" holds "$work/history.json" '[x["base"] for x in v] == [2, 1, None]'
check "each version has its own size and time" holds "$work/history.json" \
    '[(x["size"], x["modified_ns"]) for x in v[1:]] == [(6, 946684800250000000), (3, -315619199500000000)] and v[0]["size"] == 3'
check "a restored version has the time of the restore" holds "$work/history.json" \
    'v[0]["modified_ns"] // 1_000_000 == v[0]["committed_ms"]'
json stat.json stat /f
check "a restored version keeps its mode" holds "$work/stat.json" \
    '(v["size"], v["mode"], v["executable"], v["version"]) == (3, "0640", False, 3)'
check "an old version is copied" cloudsync cp --version 2 /f /copy
json copy.json stat /copy
check "the copy is version 1 and has the source's attributes" holds "$work/copy.json" \
    '(v["size"], v["mode"], v["executable"], v["modified_ns"], v["version"]) == (6, "0755", True, 946684800250000000, 1)'
check "a symlink is created" cloudsync ln $'../nowhere/\xc3\xa9 x' /a/link
json link.json stat /a/link
check "the symlink keeps its target" \
    holds "$work/link.json" '(v["kind"], v["target"], v["version"]) == ("link", "../nowhere/\u00e9 x", 1)'
check "a rename replaces a file" cloudsync mv -f /copy /a/deep/1
json moved.json stat /a/deep/1
check "the rename changes only the path" holds "$work/moved.json" \
    "[v[k] for k in ('inode', 'mode', 'modified_ns', 'version', 'content')] == [w[k] for k in ('inode', 'mode', 'modified_ns', 'version', 'content')]$(
        printf ' if (w := json.load(open("%s"))) else False' "$work/copy.json")"
json trash.json trash list
check "the replaced file is in the trash" holds "$work/trash.json" '(v[0]["path"], v[0]["size"]) == ("/a/deep/1", 1500)'
check "the replaced file is restored" cloudsync trash restore "$(value "$work/trash.json" 'v[0]["id"]')" /second
json second.json stat /second
check "it keeps its attributes" holds "$work/second.json" \
    '(v["size"], v["mode"], v["modified_ns"], v["version"]) == (1500, "0600", -152625599876543211, 1)'
check "a file is removed and stays in the trash" cloudsync rm /a/deep/2
everything() { { cloudsync -o json ls -R / && cloudsync -o json trash list && cloudsync -o json history /f; } >"$work/$1"; }
everything before
check "the server stops" restart_with INT 0
everything after
check "the state is unchanged after a restart" cmp "$work/before" "$work/after"
check "the server is killed" restart_with KILL 137
everything after
check "the state is unchanged after the kill" cmp "$work/before" "$work/after"

echo "-- the journal"
cursor=$(head_of_journal)
printf 'x' >"$work/g"
expect_change() { printf '%s\n' "$1" >>"$work/expected"; }
: >"$work/expected"
{
    cloudsync mkdir /j && expect_change 'created /j dir'
    cloudsync put "$work/g" /j/g && expect_change 'created /j/g file'
    printf 'yz' >"$work/g" && cloudsync put "$work/g" /j/g && expect_change 'modified /j/g file'
    cloudsync ln there /j/l && expect_change 'created /j/l link'
    cloudsync cp /j/g /j/h && expect_change 'created /j/h file'
    cloudsync mv /j/h /j/i && expect_change 'moved /j/i file from /j/h'
} >"$work/acts" 2>&1
check "all six changes were made" test "$(wc -l <"$work/expected")" -eq 6
# format_changes FILE: formats watch output like `expect_change`.
format_changes() { value "$1" '"\n".join(" ".join([r["action"], r["path"], r["kind"]] + (["from", r["from"]] if "from" in r else [])) for r in v)'; }
matches_expected() {
    changes "$1" now.json && format_changes "$work/now.json" | tail -n "$2" >"$work/happened"
    diff "$work/happened" <(tail -n "$2" "$work/expected") && holds "$work/now.json" "[r['cursor'] for r in v] == list(range($1 + 1, $1 + 1 + $2))"
}
check "a watch from a cursor reports exactly those changes" matches_expected "$cursor" 6
check "a watch from a later cursor reports the rest" matches_expected $((cursor + 4)) 2
check "a watch from the newest cursor reports nothing" matches_expected $((cursor + 6)) 0
cp "$work/now.json" "$work/empty.json"
changes "$cursor" first.json

# Watches across server restarts, resuming from the last printed cursor.
follow() {
    local after=$1 watching
    trap 'kill "$watching" 2>/dev/null; exit' TERM
    while true; do
        "$bin" -o json watch --after "$after" >>"$work/live.out" 2>>"$work/live.err" &
        watching=$!
        wait "$watching"
        [ ! -s "$work/live.out" ] || after=$(tail -1 "$work/live.out" | python3 -c 'import json, sys; print(json.load(sys.stdin)["cursor"])')
        sleep 0.1
    done
}
: >"$work/live.out"
follow $((cursor + 3)) &
watch=$!
for ((i = 0; i < 300; i++)); do [ "$(wc -l <"$work/live.out")" -ge 3 ] && break; sleep 0.1; done
check "the server stops" restart_with TERM 0
changes "$cursor" second.json
check "after a restart the journal is the same" cmp "$work/first.json" "$work/second.json"
{
    cloudsync mv -f /j/i /j/g && expect_change 'moved /j/g file from /j/i'
    cloudsync rm /j/g && expect_change 'removed /j/g file'
    cloudsync restore /j/g && expect_change 'restored /j/g file'
} >>"$work/acts" 2>&1
check "the server is killed" restart_with KILL 137
{
    cloudsync put "$work/f" /j/last && expect_change 'created /j/last file'
} >>"$work/acts" 2>&1
check "a watch reports the changes before and after the restarts" matches_expected "$cursor" 10
for ((i = 0; i < 300; i++)); do [ "$(wc -l <"$work/live.out")" -ge 7 ] && break; sleep 0.1; done
kill "$watch" 2>/dev/null
wait "$watch" 2>/dev/null
python3 -c 'import json, sys; print(json.dumps([json.loads(line) for line in sys.stdin]))' <"$work/live.out" >"$work/live.json"
check "a continuous watch saw each change once" diff <(format_changes "$work/live.json") <(tail -n 7 "$work/expected")
changes "$cursor" below.json /j/l
check "a watch on a path reports only changes to that path" \
    holds "$work/below.json" '[r["path"] for r in v] == ["/j", "/j/l"]'

echo "-- directory totals"
mkdir "$work/sums"
for i in {0..40}; do
    dir="$work/sums/$((i % 3))/$((i % 5))/$((i % 2))"
    mkdir -p "$dir" && head -c $((i * 97)) /dev/urandom >"$dir/$i"
done
check "a tree is stored" cloudsync put "$work/sums" /s
{
    cloudsync mv /s/0/1 /s/2/moved && cloudsync rm -r /s/1/2 && cloudsync cp /s/2/moved/0/6 /s/1/copy &&
        cloudsync ln text /s/2/moved/link && cloudsync put "$work/f" /s/2/moved/0/6 && cloudsync mkdir -p /s/e/m/p/t/y
} >"$work/acts" 2>&1
check "the tree is changed in many places" test $? -eq 0
json all.json ls -R /
check "directory totals match a recursive listing" recount "$work/all.json"
check "all replicas have equal digests" cloudsync admin meta compare
check "the server is killed" restart_with KILL 137
check "the totals still match" recount "$work/all.json"
python3 - "$work/all.json" "$work/wrong.json" <<'PYTHON'
import json, sys
entries = json.load(open(sys.argv[1]))
entries.remove(next(e for e in entries if e["kind"] == "file" and e["path"].count("/") > 3))
json.dump(entries, open(sys.argv[2], "w"))
PYTHON
check "the recount detects a missing file" exits 1 recount "$work/wrong.json"

echo "-- encryption"
head -c 2000000 /dev/urandom >"$work/chunked"
head -c 3000 /dev/urandom >"$work/inline"
check "a chunked file is stored" cloudsync put "$work/chunked" /chunked
check "an inline file is stored" cloudsync put "$work/inline" /inline
check "the keys are rotated" cloudsync admin key rotate
json keys.json admin key list
check "there is an old key and a new one" holds "$work/keys.json" \
    'sorted(k["state"] for k in v["keys"] if k["tenant"] == 1) == ["current", "old"]'
head -c 700000 /dev/urandom >"$work/chunked2"
head -c 4000 /dev/urandom >"$work/inline2"
check "a chunked file is stored under the new key" cloudsync put "$work/chunked2" /chunked2
check "an inline file is stored under the new key" cloudsync put "$work/inline2" /inline2
reads() {
    local name
    for name in "$@"; do cloudsync cat "/$name" | cmp - "$work/$name" || return; done
}
check "files under both keys are readable" reads chunked inline chunked2 inline2
check "the server restarts" restart_with INT 0
check "files under both keys are still readable" reads chunked inline chunked2 inline2
plain() { scripts/plain.py "$@" "$work/chunked" "$work/inline" "$work/chunked2" "$work/inline2"; }
check "the data directory holds no 16 bytes of plaintext" plain "$work/data"
scripts/plain.py "$work/data" "$work/chunked" | head -1 | sed 's/^/      /'
# Positive control: plant 16 bytes of each at an unaligned offset near the end of a large file.
for name in chunked inline; do
    mkdir "$work/planted"
    head -c 20000001 /dev/urandom >"$work/planted/file"
    tail -c +1236 "$work/$name" | head -c 16 >>"$work/planted/file"
    head -c 3 /dev/urandom >>"$work/planted/file"
    check "the scan finds 16 planted bytes of the $name file" exits 1 plain "$work/planted"
    truncate -s -4 "$work/planted/file"
    check "the scan ignores 15 planted bytes" plain "$work/planted"
    rm -r "$work/planted"
done

check "destroying keys needs confirmation" exits 4 cloudsync admin key destroy 1
check "--yes destroys the keys" cloudsync admin key destroy 1 --yes
# Nodes drop destroyed keys within a minute and never fetch them again.
forgotten() { for ((i = 0; i < 75; i++)); do says "$1" cloudsync cat "$2" && return; sleep 1; done >/dev/null; says "$1" cloudsync cat "$2"; }
old=$(value "$work/keys.json" '[k["key"] for k in v["keys"] if k["tenant"] == 1 and k["state"] == "old"][0]')
new=$(value "$work/keys.json" '[k["key"] for k in v["keys"] if k["tenant"] == 1 and k["state"] == "current"][0]')
check "reading an inline file names the destroyed key" forgotten "key $old of tenant 1 was destroyed" /inline
check "reading a newer file names the other destroyed key" forgotten "key $new of tenant 1 was destroyed" /inline2
check "reading a chunked file names the destroyed key" forgotten "key $old of tenant 1 was destroyed" /chunked
check "the read exits with code 1" exits 1 cloudsync cat /inline
check "names and attributes are still there" cloudsync stat /inline
check "the server stops" stop INT 0

if [ "$SEEDS" -gt 0 ]; then
    echo "-- the simulator"
    sim_bin=$(env -u CLOUDSYNC_BIN tools/binary.sh sim) || exit 1
    check "$SEEDS seeds keep all invariants, with followers starting at random times" "$sim_bin" batch --seeds "$SEEDS"
fi
print_totals
