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

unpack() {
    git cat-file -e "$COMMIT^{commit}" 2>/dev/null || {
        echo "commit $COMMIT is not in this checkout: run 'git fetch --unshallow', or set OLD_BIN to its build" >&2
        exit 1
    }
    rm -rf "$work"
    mkdir -p "$work/source" "$work/target/debug"
    # Most libraries are the same as today's. The sources are newer than these files, so our own crates are compiled.
    local built=${CARGO_TARGET_DIR:-$cache/target}/debug
    [ ! -d "$built/build" ] || cp -a --reflink=auto "$built/build" "$work/target/debug"
    git archive "$COMMIT" | tar --extract --touch -C "$work/source"
    touch "$work/unpacked"
}

if [ ! -e "$home/cloudsync" ]; then
    [ "${1:-}" != --if-built ] || exit 0
    [ -e "$work/unpacked" ] || unpack
    (
        cd "$work/source"
        tools/web.sh
        # It is built once and handles little data.
        CARGO_TARGET_DIR=$work/target CARGO_INCREMENTAL=0 cargo build --locked --workspace --bin cloudsync \
            --config profile.dev.package.librocksdb-sys.opt-level=0
    ) >&2
    mv "$work/target/debug/cloudsync" "$home/cloudsync"
fi
rm -rf "$work"
echo "$home/cloudsync"
