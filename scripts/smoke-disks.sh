#!/usr/bin/env bash
# Disk faults at startup and at run time. The node must keep serving, report the faulty disks, format only new ones and
# accept returning ones. accept-disks.sh is the long version.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/disk-faults.sh

check "the cluster starts with eight disks" start --disks 8
check "it is healthy at once: all disks were registered together" until_healthy 20
check "files are stored" store_reference_files
check "the node stops" stop TERM 0
check "starting with fewer disks is refused" says "this cluster has 8 disks" cloudsync up --data "$home/data" --listen "$listen" --disks 6
check "the node starts without --disks" start
check "all eight disks are healthy" until_disks 20 "len(v) == 8 and all(d['state'] == 'healthy' for d in v)"
check "disk list exits with 0" exits 0 cloudsync admin disk list
check "the node stops" stop TERM 0

mv "$(dir 3)" "$work/three"
mv "$(dir 6)" "$work/six"
mkdir "$(dir 6)"
swap "$(dir 4)" "$(dir 5)"
check "one disk is gone, one directory is empty, two are exchanged: it starts" start
check "the first is missing" disk_is 3 missing "is not there: mount it"
check "the second is missing" disk_is 6 missing "is empty: mount it"
check "the other six serve" until_disks 20 "len([d for d in v if d['state'] == 'healthy']) == 6"
check "disk list exits with 3" exits 3 cloudsync admin disk list
check "cluster status exits with 3" exits 3 cloudsync admin cluster status
check "the status names the missing disk" problem "disk3 is missing"
check "all files are there" files_intact
check "a put works" puts a
check "nothing was formatted in the empty directory" is_empty "$(dir 6)"
mv "$work/three" "$(dir 3)"
rmdir "$(dir 6)"
mv "$work/six" "$(dir 6)"
check "both come back: they serve without a restart" until_disks 30 "all(d['state'] == 'healthy' for d in v)"
check "the cluster is healthy" until_healthy 60

mv "$(dir 2)" "$work/two"
check "a disk vanishes while it runs: it is missing" disk_is 2 missing
check "all files are there" files_intact
lost=$(id 2)
check "removing it is refused while data depends on it" exits 4 cloudsync admin disk remove-lost "$lost" --yes
check "with --force the plan is shown first" exits 4 cloudsync admin disk remove-lost "$lost" --force
check "with --yes the disk is removed" cloudsync admin disk remove-lost "$lost" --force --yes
check "the node forgets it" until_disks 20 "len(v) == 7"
check "its shards are rebuilt on other disks" until_healthy 120
check "heal status exits with 0" exits 0 cloudsync admin heal status
check "heal status counts the rebuilt shards" bash -c "'$bin' admin heal status -o json | python3 -c 'import json, sys; sys.exit(sum(d[\"made\"] for d in json.load(sys.stdin)[\"disks\"]) == 0)'"
mv "$work/two" "$(dir 2)"
check "the removed disk returns: it is reported and left alone" problem "was removed from the cluster: keep it until"
rm -rf "$(dir 2)"
mkdir "$(dir 2)"
check "the wiped disk is reported and left alone" problem "is empty, but previously held a disk"
check "its directory stays empty" is_empty "$(dir 2)"
check "the node adopts it as a new disk" cloudsync admin disk adopt "$(dir 2)"
check "the cluster is healthy" until_healthy 120
mkdir "$work/extra"
check "a directory outside the configuration can be adopted" cloudsync admin disk adopt "$work/extra"
check "a missing directory is refused" exits 1 cloudsync admin disk adopt "$work/nothing"
check "a directory with other files is refused" exits 1 cloudsync admin disk adopt "$work/base"
check "the cluster is healthy" until_healthy 120
check "the node stops" stop TERM 0
check "the node starts again" start
check "all nine disks are healthy" until_disks 20 "len(v) == 9 and all(d['state'] == 'healthy' for d in v)"

fault "1 any hang"
check "a disk hangs: the others serve" files_intact
check "a put works" puts b
check "the disk is reported as failed" disk_is 1 failed "does not answer"
fault
check "it answers again: it serves again" disk_is 1 healthy
fault "7/seg read EIO" "8/seg read flip"
check "one disk is unreadable and another corrupts reads: all files are there" files_intact
fault
check "lost shards are rebuilt" until_healthy 120
check "nothing is lost" says "nothing is lost" cloudsync admin lost list
check "lost list exits with 0" exits 0 cloudsync admin lost list
check "no node panicked" no_panic
check "SIGTERM stops it, exit code 0" stop TERM 0
print_totals
