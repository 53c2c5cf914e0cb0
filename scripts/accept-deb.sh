#!/usr/bin/env bash
# Installs the package in a fresh Debian 12 root and starts it with the packaged unit, user and configuration. Runs the
# README tour, then checks that removing and purging the package keeps the data.
#
#   scripts/accept-deb.sh            in about three minutes; as root, with access to a Debian mirror
#
# The root has no systemd, so the script runs the unit's command and listens for its notifications.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh

if [ -z "${INSIDE:-}" ]; then
    { command -v debootstrap && command -v lintian; } >/dev/null ||
        apt-get install -y -qq --no-install-recommends debootstrap lintian >/dev/null || exit 1
    # Leftover processes and mounts disappear with the namespace.
    INSIDE=yes exec unshare --mount --pid --fork --kill-child --mount-proc "$PWD/scripts/accept-deb.sh"
fi

work=$(mktemp -d)
root=$work/root
node=
finish() {
    [ -z "$node" ] || kill -9 "$node" 2>/dev/null
    umount -l "$root/proc" "$root/dev" 2>/dev/null
    rm -rf --one-file-system "$work"
}
trap finish EXIT

# in_root COMMAND… runs in the new root, and as_user COMMAND… runs there as the package's user. After
# `isolate_network`, both use a private network where the default ports are free.
network=/proc/self/ns/net
isolate_network() {
    unshare --net sleep infinity &
    until [ "$(readlink "/proc/$!/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.05; done
    network=/proc/$!/ns/net
    nsenter --net="$network" ip link set lo up
}
in_root() { nsenter --net="$network" chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"; }
as_user() { in_root setpriv --reuid cloudsync --regid cloudsync --clear-groups "$@"; }
unit() { sed -n "s/^$1=//p" "$root/usr/lib/systemd/system/cloudsync.service"; }

mirror=$(apt-cache policy | sed -n 's/^ *[0-9]* \(http[^ ]*\) bookworm\/main.*/\1/p' | head -1)
check "the package is built" bash -c "tools/deb.sh >'$work/deb'"
deb=$(cat "$work/deb")
# The publisher supplies the maintainer address.
check "lintian has no errors" lintian --fail-on error --suppress-tags bogus-mail-host,bogus-mail-host-in-debian-changelog "$deb"
check "a fresh Debian 12 root is created" \
    debootstrap --variant=minbase bookworm "$root" "${mirror:-http://deb.debian.org/debian}"
mount --bind /dev "$root/dev" && mount -t proc proc "$root/proc" || exit 1
cp -r /etc/apt/apt.conf.d "$root/etc/apt/"
cp "$deb" "$root/tmp/cloudsync.deb"
check "apt installs the package and its dependencies" \
    in_root sh -c "apt-get update -qq && apt-get install -y --no-install-recommends /tmp/cloudsync.deb"
check "the service user exists" in_root getent passwd cloudsync
check "man pages are installed" test -s "$root/usr/share/man/man1/cloudsync-put.1.gz"
check "shell completions are installed" grep -q _cloudsync "$root/usr/share/bash-completion/completions/cloudsync"
# missing_links DIR: prints broken links in the pages under DIR.
missing_links() {
    local page link
    find "$1" -name '*.md' | while read -r page; do
        grep -oP '\]\(\K[^)#]+' "$page" | grep -v '^https\?:' | while read -r link; do
            [ -e "$(dirname "$page")/$link" ] || echo "$page: $link"
        done
    done
}
check "the documentation has no broken links" test -z "$(missing_links "$root/usr/share/doc/cloudsync")"
check "the binary lists its licences" says "librocksdb-sys" in_root cloudsync version --licenses
sed "s|^ExecStart=|&$root|" "$root/usr/lib/systemd/system/cloudsync.service" >"$work/cloudsync.service"
check "the systemd unit is valid" systemd-analyze verify "$work/cloudsync.service"

check "a private network is created" isolate_network
echo 127.0.0.1 localhost >"$root/etc/hosts"
check "the first node is prepared" as_user cloudsync init --config /etc/cloudsync/node.toml
read -ra start <<<"$(unit ExecStart)"
python3 - "$root/run/notify" >"$work/notifications" <<'PYTHON' &
import os, socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
os.chmod(sys.argv[1], 0o777)
while True:
    print(listener.recv(100).decode(), flush=True)
PYTHON
until [ -S "$root/run/notify" ]; do sleep 0.05; done
as_user env NOTIFY_SOCKET=/run/notify "${start[@]}" >"$work/log" 2>&1 &
node=$!
is_ready() {
    until grep -q READY=1 "$work/notifications"; do
        kill -0 "$node" 2>/dev/null || { cat "$work/log"; return 1; }
        sleep 0.1
    done
}
check "the unit's command reports readiness" is_ready

awk '/<!-- tour -->/ { tour = 1; next } tour && /^```sh/ { lines = 1; next } lines && /^```/ { exit } lines' README.md >"$work/tour.sh"
mkdir -p "$root/tour/scripts"
cp -r docs README.md "$work/tour.sh" "$root/tour/"
cp tools/binary.sh "$root/tour/scripts/"
check "the README tour works" in_root CLOUDSYNC_BIN=/usr/bin/cloudsync CLOUDSYNC_CREDENTIALS=/var/lib/cloudsync/admin.cred \
    bash -c "cd /tour && bash -euxo pipefail tour.sh"

ends() { kill -TERM "$(pgrep -P "$node" cloudsync || echo "$node")" && wait "$node"; }
check "SIGTERM: exit code 0" ends
node=
# container NAME PORT VARIABLE…: runs the image's entry point alongside its peers.
nodes=()
container() {
    local name=$1 port=$2
    shift 2
    as_user env "$@" ADVERTISE_NAME=localhost TOKEN_FILE=/tmp/token CLOUDSYNC_DATA="/tmp/$name" CLOUDSYNC_DISKS="$(printf "/tmp/$name/%s," 1 2 3)" \
        CLOUDSYNC_NATIVE="0.0.0.0:$port" CLOUDSYNC_CONTROL="0.0.0.0:$((port + 1))" CLOUDSYNC_ADMIN=off \
        /usr/lib/cloudsync/start-container >"$work/$name.log" 2>&1 &
    nodes+=($!)
}
is_up() {
    until grep -q "node is up" "$work/$1.log"; do
        kill -0 "${nodes[@]}" 2>/dev/null || { cat "$work/$1.log"; return 1; }
        sleep 0.1
    done
}
container first 7500 FIRST_HOST="$(hostname)"
container second 7600 FIRST_HOST=other
check "a container prepares the first node of a cluster" is_up first
admin() { as_user cloudsync --credentials /tmp/first/admin.cred admin "$@"; }
admin token create --role meta >"$root/tmp/token"
check "another joins once there is a token" is_up second
check "the node advertises its reachable address, not its listen address" says 127.0.0.1:7600 admin node list
node=${nodes[0]}
check "the first container stops: exit code 0" ends
node=${nodes[1]}
check "the second container stops" ends
node=
check "apt purges the package" in_root apt-get purge -y cloudsync
check "the program is gone" test ! -e "$root/usr/bin/cloudsync"
check "the data is kept" test -e "$root/var/lib/cloudsync/keys/cluster.key"
print_totals
