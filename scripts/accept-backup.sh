#!/usr/bin/env bash
# Deletes the metadata on all nodes and restores it from a backup taken under load. Then loses a whole node except for
# its disks.
#
#   scripts/accept-backup.sh               with 1,000,000 files, in about fifteen minutes
#   FILES=2000 scripts/accept-backup.sh    in about one minute
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(tools/binary.sh)") || exit 1
source scripts/dev-nodes.sh
files=${FILES:-1000000}
backups=$work/backups

check "three nodes start" dev up --nodes 3 --zones 3 --profile 1+1
[ "$failed" -eq 0 ] || exit 1
check "all three become voters" votes

# Small files, a thousand per directory, and some chunked ones.
python3 - "$work/tree" "$files" <<'PYTHON'
import os, sys
for number in range(int(sys.argv[2])):
    if number % 1000 == 0:
        directory = f"{sys.argv[1]}/{number // 1000}"
        os.makedirs(directory)
    with open(f"{directory}/{number}", "w") as file:
        file.write(f"file {number}")
PYTHON
check "chunked files are stored" fill
SECONDS=0
check "$files files are stored" cloudsync put "$work/tree" /tree
echo "      in $SECONDS s"
check "some files are removed or changed" eval 'cloudsync put "$work/base" /more && cloudsync rm /more/29 && cloudsync put README.md /more/5'

# --- backup under load
begin backup
SECONDS=0
check "a backup is made and verified" cloudsync -o json admin backup create "$backups"
echo "      $(du -sm "$backups" | cut -f1) MB in $SECONDS s"
end
cloudsync -o json admin backup list "$backups" >"$work/list.json"
name=$(value "$work/list.json" 'v[0]["name"]')
# A restore adds rows to every partition, so their digests change. The trees' positions and contents do not.
contents() {
    status
    value "$work/status.json" '[max(r["applied"] for r in p["replicas"]) for p in v["partitions"] if p["kind"] == "tree"]'
    cloudsync -o json ls -R / | sha256sum
    cloudsync -o json admin namespace list
}
check "a second backup is made while the cluster is idle" cloudsync admin backup create "$backups"
contents >"$work/contents"
check "both are listed" eval '[ "$(cloudsync admin backup list "$backups" | wc -l)" -eq 3 ]'

# --- S3 destination and damaged backups
s3_port=$(free_ports 1)
enable_s3() { CLOUDSYNC_S3__LISTEN=127.0.0.1:$s3_port dev restart 1 && votes; }
check "a node serves S3" enable_s3
source scripts/people.sh
source scripts/s3-clients.sh
has_key() { create ann && signs_in ann && eval "$(as ann key create backups)" && export AWS_ENDPOINT_URL=http://127.0.0.1:$s3_port; }
check "a user creates a bucket" eval 'has_key && "$aws" s3 mb s3://backups'
check "a backup is written to the bucket" cloudsync admin backup create s3://backups/here
check "the backup in the bucket verifies" says "is intact" cloudsync admin backup verify s3://backups/here
verified() { cloudsync -o json admin verify >"$work/verify.json" && value "$work/verify.json" 'v["bytes"]'; }
before=$(verified)
check "an object is uploaded in parts" eval 'head -c 9000000 /dev/urandom | "$aws" s3 cp - s3://backups/parts'
check "an administrator verifies the user's objects" test "$(verified)" -ge $((before + 9000000))
check "access without an S3 key names the missing variable" \
    says "AWS_SECRET_ACCESS_KEY" env -u AWS_SECRET_ACCESS_KEY "$bin" admin backup list s3://backups/here
check "and is listed as whole" cloudsync admin backup list s3://backups/here
cp -r "$backups" "$work/partial" && rm "$work/partial/$name"/partition-1-*
check "a backup that lacks a file is listed as damaged" exits 3 cloudsync admin backup list "$work/partial"
check "the cluster has backed itself up" eventually says " old" eval 'cloudsync doctor | grep backup'
cp -r "$backups" "$work/damaged"
check "a bit is flipped in a copy of the backup" \
    eval 'flip "$work/damaged/$name/$(ls "$work/damaged/$name" | grep partition-1 | head -1)" -1'
check "verify detects the damage" \
    says "does not match its checksum" cloudsync admin backup verify "$work/damaged" "$name"

# --- refused restores
restore() { "$bin" admin backup restore "$backups" --config "$(config "$1")" "${@:2}"; }
check "restore refuses a running node" exits 4 restore 1
check "all nodes stop" stop 1 2 3
check "restore refuses to overwrite metadata" exits 4 restore 1
check "all metadata is lost" rm -rf "$(data 1)/meta" "$(data 2)/meta" "$(data 3)/meta"
check "restore refuses a damaged backup" exits 1 "$bin" admin backup restore "$work/damaged" "$name" --config "$(config 1)"
check "restore reports a missing backup" \
    says "there is no backup" "$bin" admin backup restore "$work" --config "$(config 1)"

# --- restore
SECONDS=0
check "one node is restored" restore 1
echo "      $files files in $SECONDS s"
check "restore refuses a second node while the first runs" eval 'dev restart 1 && exits 4 restore 2'
check "the other nodes replicate from the first" eval 'dev restart 2 3 && heals 300'
contents >"$work/contents.after"
check "the partitions hold the same" diff "$work/contents" "$work/contents.after"
lists_all_files() {
    cloudsync -o json ls -R /tree >"$work/listed.json" && [ "$(grep -o '"kind":"file"' "$work/listed.json" | wc -l)" -eq "$files" ]
}
check "all files are listed" lists_all_files
check "all files are readable" eval 'cloudsync get /tree "$work/again" && diff -r "$work/tree" "$work/again"'
check "chunked files are readable" \
    eval 'cloudsync get /more "$work/more" && cmp "$work/base/12" "$work/more/12" && cmp README.md "$work/more/5"'
check "a removed file can be restored from the trash" \
    eval 'cloudsync restore /more/29 && cloudsync get /more/29 "$work/29" && cmp "$work/base/29" "$work/29"'
check "new writes succeed" cloudsync put docs /docs
check "nothing is missing on any disk" eval 'until_status 120 "v[\"state\"] == \"healthy\"" && cloudsync admin lost list'

# --- restoring an older state while peers hold a newer one
check "all nodes stop" stop 1 2 3
rm -rf "$(data 1)/meta"
check "one node is restored to the older state" restore 1
check "the other nodes discard their metadata" \
    eval 'for node in 2 3; do "$bin" admin meta forget --config "$(config $node)" --yes || exit; done'
check "the other nodes replicate from the restored one" eval 'dev up && heals 300'
check "files written after the backup are gone" exits 1 cloudsync stat /docs
check "files in the backup are readable" eval 'cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'

# --- restoring on several nodes
check "all nodes stop and lose their metadata again" \
    eval 'stop 1 2 3 && rm -rf "$(data 1)/meta" "$(data 2)/meta" "$(data 3)/meta"'
check "two nodes are restored independently" eval 'restore 1 && restore 2'
check "the cluster heals from one of the two" eval 'dev up && heals 300'
check "the replicas agree" eval 'cloudsync admin meta compare && cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'

# --- losing a machine but not its disks
check "all stop once more" stop 1 2 3
cp "$(data 1)/keys/cluster.key" "$work/"
lost() { # A node's disks are next to its data directory.
    find "$(data 1)" -mindepth 1 -maxdepth 1 ! -name 'disk*' -exec rm -rf {} +
    rm -rf "$(data 2)/meta" "$(data 3)/meta"
}
check "a machine is lost" lost
check "restore asks for the cluster key" says "--key" restore 1
check "restore succeeds with the key" restore 1 --key "$work/cluster.key"
export CLOUDSYNC_CREDENTIALS=$(data 1)/admin.cred
check "the cluster heals and serves its files" \
    eval 'dev up && heals 300 && cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'
check "no node panicked" no_panic
print_totals
