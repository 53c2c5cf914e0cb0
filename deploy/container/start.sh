#!/bin/sh
# Runs the container's node, initialising it first if necessary. The host named by FIRST_HOST creates the cluster, and
# other hosts join once TOKEN_FILE contains a token.
#
# All other settings come from the node's configuration and variables, such as CLOUDSYNC_ZONE.
set -eu

config=${CONFIG:-/etc/cloudsync/node.toml}
data=${CLOUDSYNC_DATA:-/var/lib/cloudsync}
token=${TOKEN_FILE:-/join/token}
host=$(hostname)

# A container's address changes on every start, so advertise the current one.
if [ -z "${CLOUDSYNC_ADVERTISE:-}" ]; then
    name=${ADVERTISE_NAME:-$host}
    found=$(getent ahostsv4 "$name" || getent ahosts "$name") || { echo "cannot resolve $name" >&2; exit 1; }
    export CLOUDSYNC_ADVERTISE="${found%% *}"
fi

# As PID 1, a shell ignores signals unless it traps them.
child=
trap '[ -z "$child" ] || kill "$child" 2>/dev/null; exit 0' TERM INT
run() {
    "$@" &
    child=$!
    wait "$child"
    child=
}

until [ -e "$data/identity" ]; do
    if [ -s "$token" ]; then
        # The first host also joins if its volume was lost but the cluster survives.
        run cloudsync join --config "$config" --token "$(cat "$token")"
    elif [ "$host" = "${FIRST_HOST:-}" ]; then
        run cloudsync init --config "$config"
    else
        echo "waiting for a join token in $token"
        run sleep 2
    fi
done
exec cloudsync node --config "$config"
