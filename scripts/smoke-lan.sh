#!/usr/bin/env bash
# Devices in network namespaces on one bridge fetch a file from each other instead of the cluster.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/private-network.sh
source scripts/checks.sh
if [ -z "${PRIVATE_NETWORK:-}" ] || [ ! -w /dev/fuse ] || ! ip link add switch type bridge; then
    echo "skipped: needs network namespaces, a bridge and FUSE"
    print_totals
    exit
fi
source scripts/server.sh
source scripts/people.sh
source scripts/devices.sh
source scripts/mounts.sh
declare -A hosts=()
trap 'end_daemons; end_mounts; kill "${hosts[@]}"; finish' EXIT
export XDG_CONFIG_HOME=$work/config
ip address add 10.77.0.1/24 dev switch && ip link set switch up
listen=10.77.0.1:$port
size=12000000

is_isolated() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

# host NAME NUMBER USER: adds a computer at 10.77.0.NUMBER. The program $work/NAME.bin runs cloudsync there.
host() {
    unshare --net sleep infinity &
    hosts[$1]=$!
    soon is_isolated $! && ip link add "to-$1" type veth peer name eth0 netns $! && ip link set "to-$1" master switch up &&
        nsenter -t $! -n sh -c "ip link set lo up && ip address add 10.77.0.$2/24 dev eth0 && ip link set eth0 up &&
            ip route add default via 10.77.0.1" || return
    printf '#!/usr/bin/env bash\nXDG_CACHE_HOME=%q exec nsenter -t %s -n %q "$@"\n' "$work/$1.cache" $! "$bin" >"$work/$1.bin"
    chmod +x "$work/$1.bin"
    joins "$1" "$3" >/dev/null 2>&1
}
mounts_on() { bin=$work/$1.bin mount_at "$1" --credentials "$work/$1.cred" "${@:2}"; }
cluster_sent() { ip -j -s link show switch >"$work/link.json" && value "$work/link.json" 'v[0]["stats64"]["tx"]["bytes"]'; }

# from cluster|peer COMMAND…: runs a command that reads the file, and checks who sent it.
from() {
    local before sent
    before=$(cluster_sent)
    "${@:2}" || return
    sent=$(($(cluster_sent) - before))
    echo "the cluster sent $sent bytes for a file of $size"
    # At the end of a ticket's time step, the chunks in flight come from the cluster.
    if [ "$1" = peer ]; then [ "$sent" -lt $((size / 2)) ]; else [ "$sent" -ge "$size" ]; fi
}
reads() { cmp "$work/$2" "$work/$1/team/$2"; }
syncs() { bin=$work/$1.bin launch "$1" "$work/$1" --lan --lan-peer "$2" && soon reads "$1" one && soon reads "$1" two && soon reads "$1" three; }

start >"$work/start.out" 2>&1 || { cat "$work/start.out"; exit 1; }
create ann && create bob && host a 2 ann && host b 3 bob && host c 4 ann && host d 5 ann && as a mkdir /team >/dev/null || exit 1
for name in one two three; do
    head -c "$size" /dev/urandom >"$work/$name"
    as a put "$work/$name" "/team/$name" >/dev/null
done
as a share /team bob >/dev/null
as b -o json shared >"$work/shared.json"
as b shared add "id:$(value "$work/shared.json" 'v[0]["namespace"]')" /team >/dev/null || exit 1

mounts_on a --lan && mounts_on b --lan && mounts_on c || exit 1
check "two devices find each other" soon grep -q "found a LAN peer.*10.77.0.2" "$work/b.log"
check "the first reader gets a file from the cluster" from cluster reads a one
check "another user of the folder gets it from the first" from peer reads b one
tail -1 "$check_output" | sed 's/^/      /'
check "a device without --lan asks no peer" from cluster reads c one
check "and does not listen" test -z "$(nsenter -t "${hosts[c]}" -n ss -Hltun 'sport = 7420')"

reads a two && reads a three
for chunk in "$work"/a.cache/cloudsync/lan-*/*; do printf damaged | dd of="$chunk" conv=notrunc status=none; done
check "a peer's wrong bytes are replaced from the cluster" from cluster reads b two
check "and that peer is skipped" grep -q "skipping a LAN peer.*wrong bytes" "$work/b.log"
check "a peer stops cleanly" end_mount a TERM 0
check "without it the cluster serves" from cluster reads b three
size=$((3 * size))
check "a synced folder fetches from a given peer" from peer syncs d 10.77.0.3:7420
print_totals
