#!/usr/bin/env bash
# Fuzzes the gateway's parsers: requests, signatures, signed chunks and documents.
#
#   tools/fuzz.sh                  SECONDS_EACH=600 for longer than a minute
set -euo pipefail
cd "$(dirname "$0")/../server/gateway"
command -v cargo-fuzz >/dev/null || cargo install --quiet --locked cargo-fuzz
corpus=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}/fuzz
export CARGO_TARGET_DIR=$corpus/target
for target in request chunks document; do
    mkdir -p "$corpus/$target"
    cargo fuzz run --sanitizer none "$target" "$corpus/$target" "fuzz/seeds/$target" -- -max_total_time="${SECONDS_EACH:-60}" -print_final_stats=1 -verbosity=0
done
