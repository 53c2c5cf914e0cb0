#!/usr/bin/env bash
# Compares sync with Syncthing, Unison and rsync, each in its own network namespace (scripts/sync_bench.py).
#
#   make bench ARGS='--only sync'          the comparison, which is also part of `make bench`
#   make bench ARGS='--only sync-scale'    memory, idle CPU time and start time with a million files
#
# Variables, with their defaults: PEERS="cloudsync syncthing unison rsync", SYNC_RUNS=3, SYNC_FILES=10000, SYNC_MIB=1024,
# SYNC_EDITS=100, SCALE_FILES=1000000, SCALE_IDLE_SECONDS=60. SCALE_DROP_CACHES=yes empties the machine's page cache
# before the restart.
set -euo pipefail
cd "$(dirname "$0")/.."

case " $* " in
*" --smoke "*) exit 0 ;;
*"only sync-scale"* | *"only=sync-scale"*) part=scale peers=cloudsync ;;
*"only sync"* | *"only=sync"*) ;;
*"--only"*) exit 0 ;;
esac
read -ra peers <<<"${peers:-${PEERS:-cloudsync syncthing unison rsync}}"

unshare --net true 2>/dev/null || { echo "bench-sync: counting bytes needs network namespaces: run this as root" >&2; exit 1; }
missing=()
for peer in "${peers[@]}"; do
    case $peer in
    cloudsync) ;;
    syncthing | unison | rsync) command -v "$peer" >/dev/null || missing+=("$peer") ;;
    *) echo "bench-sync: PEERS may contain cloudsync, syncthing, unison and rsync, but not $peer" >&2; exit 2 ;;
    esac
done
if [ ${#missing[@]} -gt 0 ]; then
    command -v apt-get >/dev/null || { echo "bench-sync: install ${missing[*]}" >&2; exit 1; }
    echo "bench-sync: installing ${missing[*]}" >&2
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
fi

bin=$(realpath "$(tools/binary.sh)")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
isolated() { unshare --net -- bash -c 'ip link set lo up && exec "$@"' isolated scripts/sync_bench.py "$@"; }
echo "load before: $(cut -d' ' -f1 /proc/loadavg); $(nproc) cores"

if [ "${part:-}" = scale ]; then
    isolated scale "$bin" "$work"
    exit
fi
for ((run = 0; run < ${SYNC_RUNS:-3}; run++)); do
    for peer in "${peers[@]}"; do
        mkdir "$work/run"
        isolated "$peer" "$bin" "$work/run" >>"$work/results"
        rm -rf "$work/run"
    done
done
scripts/sync_bench.py report <"$work/results"
