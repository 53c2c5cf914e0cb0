#!/usr/bin/env bash
# Freezes a data directory in the current formats, which every later version must open (docs/internals/formats/README.md):
#
#   scripts/freeze.sh take NAME [DIR]      writes DIR/NAME.tar.xz and DIR/NAME.json; DIR is `tests/frozen` unless given
#
# It contains inline, chunked, versioned and pre-1970 files; directories, links and copies; trash entries; namespaces,
# one of them split off; rotated keys; a content policy; a moved slot; and an account with a group, a retention policy, a
# pinned version and an S3 object; a shared folder, links, a conflict, a search index, a synced folder and a mount.
# The cluster has been restored from a backup.
# NAME.json lists what must be read back. CLOUDSYNC_BIN selects the program that writes it. Needs FUSE.
set -euo pipefail
cd "$(dirname "$0")/.."
usage() { sed -n '2,/^set/{/^set/!s/^# \{0,1\}//p}' "$0" >&2; exit 2; }
[ $# -ge 2 ] && [ "$1" = take ] || usage
name=$2
[[ "$name" =~ ^[A-Za-z0-9._-]+$ ]] || usage
mkdir -p "${3:-tests/frozen}"
target=$(realpath "${3:-tests/frozen}")/$name
[ ! -e "$target.tar.xz" ] || { echo "$target.tar.xz already exists, and fixtures are immutable" >&2; exit 1; }

here=$PWD
source scripts/checks.sh
source scripts/frozen.sh
listen=127.$((RANDOM % 200 + 50)).$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1)):7400
work=$(mktemp -d)
trap 'end_mount; end_server; rm -rf "$work"' EXIT
cd "$work"
quietly() { "$@" >>output.log 2>&1 || { cat output.log >&2; return 1; }; }

# put PATH SIZE [TIME]: stores a new file and records its content.
declare -A next=()
: >versions
put() {
    head -c "$2" /dev/urandom >file
    chmod "${mode:-0644}" file
    touch -d "${3:-2026-01-02T03:04:05.678901234Z}" file
    quietly cloudsync ${owner:+--credentials "$owner"} --namespace "${namespace:-home}" put file "$1"
    next[$1]=$((${next[$1]:-0} + 1))
    printf '%s\t%s\t%s\t%s\n' "${namespace:-home}" "$1" "${next[$1]}" "$(sha256sum file | cut -d' ' -f1)" >>versions
}

quietly start --s3 "${listen%:*}:7480"
quietly cloudsync mkdir -p /dir/below/deep
put /inline 1000
quietly cloudsync admin backup create backup
quietly stop INT 0
rm -r data/meta
quietly cloudsync admin backup restore backup --data data
quietly start --s3 "${listen%:*}:7480"
quietly soon cloudsync admin cluster status
put /empty 0
mode=0751 put /dir/old 3000 1965-03-01T12:00:00.123456789Z
put /dir/chunked 120000
put /dir/versions 90000
put /dir/versions 500
put /dir/below/gone 2000
quietly cloudsync admin key rotate
put /dir/versions 100000 1969-12-31T23:59:59.999999999Z
put /after-rotation 70000
put /dir/below/replaced 700
quietly cloudsync ln ../inline /dir/link
quietly cloudsync cp /dir/old /dir/below/copy
quietly cloudsync mv /after-rotation /dir/below/deep/moved
quietly cloudsync mv -f /dir/below/copy /dir/below/replaced
quietly cloudsync rm /dir/below/gone
quietly cloudsync mkdir /split
put /split/file 60000
quietly cloudsync admin namespace split /split
quietly cloudsync admin namespace create team --owner user/ann
quietly cloudsync admin cert issue user/ann --out ann.cred
owner=$work/ann.cred namespace=team put /theirs 4000
quietly cloudsync admin region policy team home-first
partition=$(cloudsync -o json admin slot show home | value /dev/stdin 'v["partition"]')
quietly cloudsync admin slot move home $((partition % 4 + 1))
quietly cloudsync mkdir -p /removed/with
put /removed/with/content 1500
quietly cloudsync rm -r /removed

line=$(cloudsync -o json admin user create ann --quota 5GB --email ann@example.org | tee made | value /dev/stdin 'v["cluster"]')
quietly cloudsync group create family
quietly cloudsync group add family ann
quietly cloudsync access grant viewer group/family
quietly cloudsync policy set --newest 7
quietly cloudsync pin /dir/versions 1 --name "first draft"
quietly "$here/scripts/frozen.py" sign-in "$bin" "$line" .
echo "an object" >object
s3_object -X PUT "${listen%:*}:7480/frozen" && s3_object -T object "${listen%:*}:7480/frozen/deep/key"

# Bob's laptop syncs /box, shares a folder with Carl, and mounts /drive. His desktop wins a conflict.
mkdir -p devices/box/docs desktop
joins() { quietly as "$1" login "$2" --device "$1" --cluster "$line" --password-stdin < <(value "$2.json" 'v["password"]'); }
for user in bob carl; do cloudsync -o json admin user create $user >$user.json; done
joins laptop bob && joins desktop bob && joins carl carl
writes=0
# write FILE TEXT: tar keeps only whole seconds exactly.
write() { content "$2" >"$1" && touch -d "@$((1767225600 + ++writes))" "$1"; }
for file in docs/kept edited deleted conflict; do write "devices/box/$file" "$file"; done
quietly as laptop sync --once "$work/devices/box" /box
quietly as desktop sync --once "$work/desktop" /box
write desktop/conflict theirs && write devices/box/conflict mine
quietly as desktop sync --once "$work/desktop" /box
quietly as laptop sync --once "$work/devices/box" /box
write devices/box/edited "edited offline" && rm devices/box/deleted
content "from the desktop" | quietly as desktop put - /box/arrived

for dir in /photos /drive; do quietly as laptop mkdir $dir; done
content photo | quietly as laptop put - /photos/one
echo "The budget covers the lighthouse." | quietly as laptop put - /photos/AnnualReport.md
quietly as laptop share /photos carl --role editor
quietly as carl shared add "id:$(as carl -o json shared | value /dev/stdin 'v[0]["namespace"]')" /from-bob
quietly as laptop link create /photos --out devices/viewer.cred
quietly as laptop link create /photos --role uploader --out devices/uploader.cred
for file in read changed renamed removed; do content $file | quietly as laptop put - /drive/$file; done
quietly mount_drive
cat drive/* >/dev/null
quietly soon says /from-bob/AnnualReport.md as carl find lighthouse
quietly soon is_indexed

"$here/scripts/frozen.py" describe "$bin" "$listen" "$line" >described
quietly stop INT 0

# Changes that the mount cannot send before it is killed.
mkdir drive/new && content "written offline" >drive/new/file
content "changed offline" >drive/changed
mv drive/renamed drive/new/moved && rm drive/removed
sync drive/new/file drive/changed drive
end_mount
rm -rf devices/desktop.* devices/*.sync
sed -i "s|$work|WORK|" devices/laptop.sync.toml

# Versions of the files that are still at their original paths.
python3 - described versions "$name" "$listen" "$("$bin" --version)" "$line" >"$target.json.new" <<'PYTHON'
import json, sys
described, versions, name, listen, by, line = sys.argv[1:]
manifest = json.load(open(described))
manifest.update({"name": name, "listen": listen, "made_by": by, "line": line, "versions": {}})
for stored in open(versions):
    namespace, path, number, digest = stored.rstrip("\n").split("\t")
    if path in manifest["trees"][namespace]["history"]:
        manifest["versions"].setdefault(namespace, {}).setdefault(path, {})[number] = digest
# A file that replaced another has its own history.
manifest["versions"]["home"].pop("/dir/below/replaced", None)
print(json.dumps(manifest, indent=1, sort_keys=True))
PYTHON
"$here/scripts/frozen.py" pack "$target.tar.xz.new" data devices
mv "$target.json.new" "$target.json"
mv "$target.tar.xz.new" "$target.tar.xz"
echo "$target.tar.xz: $(stat -c %s "$target.tar.xz") bytes; $target.json: $(stat -c %s "$target.json") bytes"
