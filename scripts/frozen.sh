# Sourced to run a single-node cluster in ./data. The caller's exit trap kills it with `end_server`.
#
# A node is known by its address, so a fixture must be opened at its original one. Each has its own loopback address in
# 127.0.0.0/8, which the caller sets in `listen`.
# shellcheck shell=bash

source scripts/up.sh
home=.
listen=
export CLOUDSYNC_CREDENTIALS=data/admin.cred

# s3_object ARGUMENTS…: runs curl with Ann's key from the file `key`.
s3_object() {
    curl -sSf --aws-sigv4 aws:amz:us-east-1:s3 --user "$(cat key)" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"
}

# as DEVICE COMMAND…: runs a command with a credential file in ./devices.
as() { cloudsync --credentials "$PWD/devices/$1.cred" "${@:2}"; }

# content TEXT: prints a binary file that is determined by TEXT and too large to be stored inline.
content() { echo "$1" && head -c 6000 /dev/zero; }

# soon COMMAND…: repeats a command until it succeeds, for at most a minute.
soon() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { "$@"; return; }
        sleep 0.1
    done
}

is_indexed() {
    cloudsync -o json admin jobs >jobs.json &&
        holds jobs.json 'all(n["namespaces_behind"] + n["running"] + sum(n["waiting"].values()) == 0 for n in v["nodes"])'
}

# Mounts the laptop's /drive at ./drive, and waits until that is done.
mounter=
mount_drive() {
    drive=$PWD/drive
    : >mount.out
    "$bin" --credentials devices/laptop.cred -o json mount --state devices/mount.state "$drive" /drive >mount.out 2>mount.log &
    mounter=$!
    until grep -q mounted mount.out; do
        kill -0 "$mounter" 2>/dev/null || { mounter=; cat mount.log; return 1; }
        sleep 0.05
    done
}

# Kills the mount, so that it sends nothing more.
end_mount() {
    [ -n "$mounter" ] || return 0
    { kill -9 "$mounter" && wait "$mounter"; } 2>/dev/null || true
    mounter=
    fusermount3 -uz "$drive" 2>/dev/null || umount -l "$drive"
}
