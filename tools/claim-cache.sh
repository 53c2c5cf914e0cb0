#!/usr/bin/env bash
# Claims the build cache for this checkout. Cargo compares timestamps only, so checkouts that share a cache would
# otherwise get each other's binaries.
#
# Also deletes incremental build state, which can grow by 30 GB a day, when the checkout changes or disk space is low.
set -euo pipefail

MIN_FREE_GIB=30

mkdir -p "$CARGO_TARGET_DIR"
free=$(($(df --output=avail -k "$CARGO_TARGET_DIR" | tail -1) / 1048576))
[ "$free" -ge $MIN_FREE_GIB ] || rm -rf "$CARGO_TARGET_DIR"/*/incremental

checkout=$(cd "$(dirname "$0")/.." && pwd)
claim="$CARGO_TARGET_DIR/checkout"
[ "$(cat "$claim" 2>/dev/null)" = "$checkout" ] && exit 0

rm -rf "$CARGO_TARGET_DIR"/*/incremental
cd "$checkout"
# Touching the sources forces a rebuild; registry dependencies stay cached.
find . -name target -prune -o \( -name '*.rs' -o -name 'Cargo.toml' \) -exec touch {} +
# RocksDB takes 15 minutes, so keep it if it is unchanged from the previous checkout.
rocksdb=server/kv/librocksdb-sys
built=$(git rev-parse "HEAD:$rocksdb" 2>/dev/null || true)
if [ -n "$built" ] && [ "$built" = "$(cat "$CARGO_TARGET_DIR/rocksdb" 2>/dev/null)" ] && git diff --quiet HEAD -- "$rocksdb"; then
    find "$rocksdb" -type f -exec touch -d 2020-01-01 {} +
fi
echo "$built" >"$CARGO_TARGET_DIR/rocksdb"
echo "$checkout" >"$claim"
