#!/usr/bin/env bash
# Prints the path of the last release's `cloudsync`, for the mixed-version tests. It is built once, into the cache. If
# that is interrupted, the next call continues. OLD_BIN names another build.
#
#   tools/released.sh --if-built    prints nothing rather than build it
set -euo pipefail
cd "$(dirname "$0")/.."

COMMIT=a587176f

[ -z "${OLD_BIN:-}" ] || exec realpath -e "$OLD_BIN"
cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-${HOME:?}/.cache}/cloudsync}
home=$cache/released/$COMMIT work=$cache/released/$COMMIT/work
built=${CARGO_TARGET_DIR:-$cache/target}/debug

unpack() {
    git cat-file -e "$COMMIT^{commit}" 2>/dev/null || {
        echo "commit $COMMIT is not in this checkout: run 'git fetch --unshallow', or set OLD_BIN to its build" >&2
        exit 1
    }
    rm -rf "$work"
    mkdir -p "$work/source" "$work/target/debug"
    # Many libraries are the same as today's. The sources are newer than these files, so our own crates are compiled.
    [ ! -d "$built/build" ] || cp -a --reflink=auto "$built/build" "$work/target/debug"
    git archive "$COMMIT" | tar --extract --touch -C "$work/source"
    touch "$work/unpacked"
}

rocksdb_version() { grep -A1 '^name = "librocksdb-sys"$' "$1/Cargo.lock"; }

# The program is built once and handles little data, so optimising RocksDB and our own crates would not repay its time.
settings() {
    local crate library
    for crate in env extract kv librocksdb-sys merge net placement proto raft segments sync tree types; do
        echo "profile.dev.package.$crate.opt-level = 0"
    done
    # Cargo cannot tell that today's RocksDB is the same, because it lies in another checkout.
    library=$(find "$built/build" -name librocksdb.a -printf '%T@ %h\n' 2>/dev/null | sort -n | tail -1) || true
    if [ -n "$library" ] && [ "$(rocksdb_version .)" = "$(rocksdb_version "$work/source")" ]; then
        echo "[target.$(rustc --print host-tuple).rocksdb]"
        echo "rustc-link-search = ['native=${library#* }']"
        echo "rustc-link-lib = ['static=rocksdb', 'stdc++']"
    fi
}

if [ ! -e "$home/cloudsync" ]; then
    [ "${1:-}" != --if-built ] || exit 0
    [ -e "$work/unpacked" ] || unpack
    settings >"$work/settings.toml"
    (
        cd "$work/source"
        tools/web.sh
        CARGO_TARGET_DIR=$work/target CARGO_INCREMENTAL=0 cargo build --locked --workspace --bin cloudsync \
            --config "$work/settings.toml"
    ) >&2
    mv "$work/target/debug/cloudsync" "$home/cloudsync"
fi
rm -rf "$work"
echo "$home/cloudsync"
