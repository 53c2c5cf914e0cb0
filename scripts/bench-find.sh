#!/usr/bin/env bash
# Compares search with PostgreSQL (scripts/find_bench.py) and thumbnails with vipsthumbnail (scripts/thumbnail_bench.py).
#
#   make bench ARGS='--only find'
#   make bench ARGS='--only thumbnails'
#
# Variables, with their defaults: FIND_PARTS="cloudsync postgres uploads", FIND_NAMES=1000000, FIND_DOCUMENTS=100000,
# FIND_ASKERS=8, FIND_SECONDS=15 for each kind of query, FIND_PAUSE_MS=0 between a client's queries, FIND_WRITES=20 a
# second, FIND_UPLOAD_FILES=50000, FIND_UPLOAD_RUNS=3, PHOTOS=1000. The input files are kept in /dev/shm.
set -euo pipefail
cd "$(dirname "$0")/.."

parts=()
case " $* " in *"only find"* | *"only=find"*) parts+=(find) ;; esac
case " $* " in *"only thumbnails"* | *"only=thumbnails"*) parts+=(thumbnail) ;; esac
[ ${#parts[@]} -gt 0 ] || exit 0

unshare --net true 2>/dev/null || { echo "bench-find: the servers run in a network namespace: run this as root" >&2; exit 1; }
if [[ " ${parts[*]} " = *" thumbnail "* ]] && ! command -v vipsthumbnail >/dev/null; then
    command -v apt-get >/dev/null || { echo "bench-find: install vips and vipsthumbnail" >&2; exit 1; }
    echo "bench-find: installing libvips-tools" >&2
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends libvips-tools >/dev/null
fi

bin=$(realpath "$(tools/binary.sh)")
work=$(mktemp -d)
input=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$work" "$input"' EXIT
# PostgreSQL runs as its own user.
chmod 755 "$work" "$input"
echo "load before: $(cut -d' ' -f1 /proc/loadavg); $(nproc) cores"
for part in "${parts[@]}"; do
    unshare --net -- bash -c 'ip link set lo up && exec "$@"' apart "scripts/${part}_bench.py" "$bin" "$work" "$input"
done
