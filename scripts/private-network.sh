# Sourced first by scripts that change their network. Runs the script again in a network namespace of its own, and sets
# PRIVATE_NETWORK there. Does nothing if the system allows no namespace.
# shellcheck shell=bash

if [ -z "${PRIVATE_NETWORK:-}" ] && unshare --net true 2>/dev/null; then
    # Building may need the real network.
    CLOUDSYNC_BIN=$(realpath "$(tools/binary.sh)") || exit 1
    export CLOUDSYNC_BIN PRIVATE_NETWORK=yes
    exec unshare --net -- bash -c 'ip link set lo up && exec "$@"' private "scripts/$(basename "$0")" "$@"
fi
