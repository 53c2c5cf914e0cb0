#!/bin/sh
# Runs the container's node, initialising it first if necessary (docs/operations/containers.md).
set -eu
umask 077

config=${CONFIG:-/etc/cloudsync/node.toml}
data=${CLOUDSYNC_DATA:-/var/lib/cloudsync}
token=${TOKEN_FILE:-/join/token}
join=$(dirname "$token")
host=$(hostname)

# A container that is told of no other is a cluster by itself.
[ -n "${FIRST_HOST:-}${TOKEN_FILE:-}" ] || [ -e "$join" ] || FIRST_HOST=$host

# A container's address changes on every start, so advertise the current one.
if [ -z "${CLOUDSYNC_ADVERTISE:-}" ]; then
    name=${ADVERTISE_NAME:-$host}
    found=$(getent ahostsv4 "$name" || getent ahosts "$name") || { echo "cannot resolve $name" >&2; exit 1; }
    export CLOUDSYNC_ADVERTISE="${found%% *}"
fi

[ "${1:-}" != doctor ] || exec cloudsync "$@" --config "$config"

# As PID 1, a shell ignores signals unless it traps them.
child=
trap '[ -z "$child" ] || kill "$child" 2>/dev/null; exit 0' TERM INT
run() {
    "$@" &
    child=$!
    wait "$child" && code=0 || code=$?
    child=
    return "$code"
}

until [ -e "$data/identity" ]; do
    if [ -s "$token" ]; then
        # The first host also joins if its volume was lost but the cluster survives. A token may have been used up
        # by another node, or may have expired, until a new one replaces it.
        run cloudsync join --config "$config" --token "$(cat "$token")" >/dev/null || run sleep 10
    elif [ "$host" = "${FIRST_HOST:-}" ] && [ ! -e "$join/founded" ]; then
        run cloudsync init --config "$config" >/dev/null
        touch "$data/first-account-due"
    else
        echo "waiting for a join token in $token"
        run sleep 2
    fi
done
if [ -e "$data/admin.cred" ] && { [ -e "$data/first-account-due" ] || [ -n "${CLUSTER_SECRET:-}" ]; }; then
    CLOUDSYNC_CREDENTIALS=$data/admin.cred "$(dirname "$0")/found-cluster" "$data" "$join" $$ &
fi
exec cloudsync node --config "$config"
