#!/usr/bin/env bash
# Deletes the metadata on all nodes and restores it from a backup taken under load. Then loses a whole node except for
# its disks.
#
#   scripts/accept-backup.sh               with 1,000,000 files, in about fifteen minutes
#   FILES=2000 scripts/accept-backup.sh    in one
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(realpath "$(scripts/binary.sh)") || exit 1
source scripts/dev-nodes.sh
files=${FILES:-1000000}
backups=$work/backups

check "three nodes start" dev up --nodes 3 --zones 3 --profile 1+1
[ "$failed" -eq 0 ] || exit 1
check "they all vote" votes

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
check "files with chunks" fill
SECONDS=0
check "$files files are stored" cloudsync put "$work/tree" /tree
echo "      in $SECONDS s"
check "somebody removes and changes some" eval 'cloudsync put "$work/base" /more && cloudsync rm /more/29 && cloudsync put README.md /more/5'

# --- backup under load
begin backup
SECONDS=0
check "a backup is made and verified" cloudsync -o json admin backup create "$backups"
echo "      $(du -sm "$backups" | cut -f1) MB in $SECONDS s"
end
cloudsync -o json admin backup list "$backups" >"$work/list.json"
name=$(value "$work/list.json" 'v[0]["name"]')
# Excludes the root partition, whose voters change on restore.
digests() { cloudsync -o json admin meta compare | python3 -c 'import json, sys; print(*(sorted(set(p["digests"].values())) for p in json.load(sys.stdin)[1:]), sep="\n")'; }
check "another one, while nobody does" cloudsync admin backup create "$backups"
digests >"$work/digests"
check "both are listed" eval '[ "$(cloudsync admin backup list "$backups" | wc -l)" -eq 3 ]'

# --- S3 destination and damaged backups
door=$(free_ports 1)
opens() { CLOUDSYNC_S3__LISTEN=127.0.0.1:$door dev restart 1 && votes; }
check "a node speaks S3" opens
source scripts/people.sh
source scripts/s3-clients.sh
has_key() { create ann && signs_in ann && eval "$(as ann key create backups)" && export AWS_ENDPOINT_URL=http://127.0.0.1:$door; }
check "somebody has a bucket" eval 'has_key && "$aws" s3 mb s3://backups'
check "a backup goes to a bucket" cloudsync admin backup create s3://backups/here
check "and is the same there" says "is intact" cloudsync admin backup verify s3://backups/here
check "without a key it is not reached" says "AWS_SECRET_ACCESS_KEY" env -u AWS_SECRET_ACCESS_KEY "$bin" admin backup list s3://backups/here
cp -r "$backups" "$work/damaged"
check "a bit of a copy turns around" eval 'flip "$work/damaged/$name/$(ls "$work/damaged/$name" | grep partition-1 | head -1)" -1'
check "that is found out" says "does not match its checksum" cloudsync admin backup verify "$work/damaged" "$name"

# --- refused restores
restore() { "$bin" admin backup restore "$backups" --config "$(config "$1")" "${@:2}"; }
check "a node that runs is not touched" exits 4 restore 1
check "all nodes stop" stop 1 2 3
check "metadata that is there is not replaced" exits 4 restore 1
check "all metadata is lost" rm -rf "$(data 1)/meta" "$(data 2)/meta" "$(data 3)/meta"
check "a backup that is damaged brings nothing back" exits 1 "$bin" admin backup restore "$work/damaged" "$name" --config "$(config 1)"
check "nor one that is not there" says "there is no backup" "$bin" admin backup restore "$work" --config "$(config 1)"

# --- restore
SECONDS=0
check "one node gets everything" restore 1
echo "      $files files in $SECONDS s"
check "no other node does at the same time" eval 'dev restart 1 && exits 4 restore 2'
check "the others are filled from it" eval 'dev restart 2 3 && heals 300'
digests >"$work/digests.after"
check "partitions have the digests that they had" diff "$work/digests" "$work/digests.after"
there() {
    cloudsync -o json ls -R /tree >"$work/listed.json" && [ "$(grep -o '"kind":"file"' "$work/listed.json" | wc -l)" -eq "$files" ]
}
check "all files are listed" there
check "and can be read" eval 'cloudsync get /tree "$work/again" && diff -r "$work/tree" "$work/again"'
check "with chunks, too" eval 'cloudsync get /more "$work/more" && cmp "$work/base/12" "$work/more/12" && cmp README.md "$work/more/5"'
check "and what was removed" eval 'cloudsync restore /more/29 && cloudsync get /more/29 "$work/29" && cmp "$work/base/29" "$work/29"'
check "people go on" cloudsync put docs /docs
check "nothing is missing on any disk" eval 'until_status 120 "v[\"state\"] == \"healthy\"" && cloudsync admin lost list'

# --- restoring an older state while peers hold a newer one
check "all stop" stop 1 2 3
rm -rf "$(data 1)/meta"
check "one node is set back" restore 1
check "the others give up what they have" eval 'for node in 2 3; do "$bin" admin meta forget --config "$(config $node)" --yes || exit; done'
check "and are filled" eval 'dev up && heals 300'
check "what came later is gone" exits 1 cloudsync stat /docs
check "what was there is there" eval 'cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'

# --- restoring on several nodes
check "all stop, and have lost it again" eval 'stop 1 2 3 && rm -rf "$(data 1)/meta" "$(data 2)/meta" "$(data 3)/meta"'
check "each of two gets everything" eval 'restore 1 && restore 2'
check "one of them gives way, and the others are filled" eval 'dev up && heals 300'
check "there is one cluster" eval 'cloudsync admin meta compare && cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'

# --- losing a machine but not its disks
check "all stop once more" stop 1 2 3
cp "$(data 1)/keys/cluster.key" "$work/"
lost() { # A node's disks are next to its data directory.
    find "$(data 1)" -mindepth 1 -maxdepth 1 ! -name 'disk*' -exec rm -rf {} +
    rm -rf "$(data 2)/meta" "$(data 3)/meta"
}
check "a machine is lost" lost
check "without the key nothing comes back" says "--key" restore 1
check "with it the node does" restore 1 --key "$work/cluster.key"
export CLOUDSYNC_CREDENTIALS=$(data 1)/admin.cred
check "and the cluster" eval 'dev up && heals 300 && cloudsync get /base/12 "$work/12" && cmp "$work/base/12" "$work/12"'
check "nobody panicked" no_panic
sum_up
