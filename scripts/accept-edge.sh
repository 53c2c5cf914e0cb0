#!/usr/bin/env bash
# Measures an edge that can cache a tenth of the content, 50 ms from its cluster: byte hit rate under a Zipf load,
# origin reads per chunk, and the start of a video. ZIPF sets the exponent. Needs unprivileged network namespaces.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config

start --web 127.0.0.1:0 --s3 off || exit 1
web=$(sed -n 's/^In a browser: .*://p' "$work/up.out")
python3 scripts/edge_load.py create "$work" || exit 1
{ create ann && signs_in ann && as ann put "$work/media" /media; } >"$work/setup.log" || exit 1
cloudsync admin cert issue edge/far --out "$work/far.cred" >/dev/null || exit 1

# The edge runs in its own network namespace, where the cluster's addresses lead through a delaying relay.
python3 scripts/delay.py 0 "$work/native.sock=$port" "$work/web.sock=$web" >"$work/relay.out" &
relay=$!
trap 'kill "$relay"; rm -f "$check_output"; finish' EXIT
server=$relay wait_for_output ready "$work/relay.out" || exit 1
unshare --map-root-user --net -- bash -c 'ip link set lo up && exec "$@"' far \
    python3 scripts/edge_load.py measure "$work" "$bin" "$port" "$web" "${ZIPF:-1.0}"
