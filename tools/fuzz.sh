#!/usr/bin/env bash
# Fuzzes the parsers of S3, WebDAV, live documents, exports, files and what people type. Each target has seeds.
#
#   tools/fuzz.sh [CRATE]          SECONDS_EACH=600 for longer than a minute
set -euo pipefail
cd "$(dirname "$0")/.."
command -v cargo-fuzz >/dev/null || cargo install --quiet --locked cargo-fuzz
corpus=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}/fuzz
export CARGO_TARGET_DIR=$corpus/target
for seeds in "$PWD"/*/*/fuzz/seeds/*; do
    target=${seeds##*/} crate=${seeds%/fuzz/seeds/*}
    [ "${1:-${crate##*/}}" = "${crate##*/}" ] || continue
    mkdir -p "$corpus/$target"
    (cd "$crate" && cargo fuzz run --sanitizer none "$target" "$corpus/$target" "$seeds" -- \
        -max_total_time="${SECONDS_EACH:-60}" -print_final_stats=1 -verbosity=0)
done
