#!/usr/bin/env bash
# Builds a program if necessary and prints its path. The default is `cloudsync`. PROFILE=release selects the optimised
# build. CLOUDSYNC_BIN selects a prebuilt binary, and other programs are then expected in the same directory.
#
#   tools/binary.sh [NAME] [OPTIONS OF CARGO…]
set -euo pipefail
cd "$(dirname "$0")/.."

name=cloudsync
if [ $# -gt 0 ] && [ "${1#-}" = "$1" ]; then
    name=$1
    shift
fi
if [ -n "${CLOUDSYNC_BIN:-}" ]; then
    if [ "$name" = cloudsync ]; then echo "$CLOUDSYNC_BIN"; else echo "$(dirname "$CLOUDSYNC_BIN")/$name"; fi
    exit
fi
cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-${HOME:?}/.cache}/cloudsync}
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$cache/target} PATH="$PATH:$HOME/.cargo/bin"
profile=${PROFILE:-dev}
# Other programs launch the cloudsync binary from their own directory.
cargo build --profile "$profile" --locked --quiet --workspace --bin cloudsync --bin "$name" "$@" >&2
echo "$CARGO_TARGET_DIR/${profile/#dev/debug}/$name"
