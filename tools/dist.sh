#!/usr/bin/env bash
# Builds the desktop client's packages in dist/, or DIST_DIR, and installs the cross tools that they need.
#
#   tools/dist.sh                  all packages
#   tools/dist.sh SYSTEM…          windows, macos, linux-arm64 or linux-x86_64
#   tools/dist.sh windows-tests    the unit tests that tests/e2e/test_windows.py runs under Wine
set -euo pipefail
cd "$(dirname "$0")/.."

profile=${PROFILE:-release}
cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -1)
dir=${DIST_DIR:-dist}
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$dir"

# prepare SYSTEM TARGET installs the tools. `programs` is then where cargo puts the result.
prepare() {
    tools/setup.sh "$1"
    if [ ! -d "$(rustc --print target-libdir --target "$2")" ]; then
        command -v rustup >/dev/null || { echo "Rust's library for $2 is missing: install it, or rustup" >&2; exit 1; }
        rustup target add "$2"
    fi
    options=(--profile "$profile" --locked --package cloudsync-desktop --target "$2")
    programs=${CARGO_TARGET_DIR:-target}/$2/${profile/#dev/debug}
}

# contents NAME starts a package in the directory `tree`.
contents() {
    package=cloudsync-desktop-$version-$1
    tree=$root/$package
    [ -e "$root/licences.txt" ] || cargo xtask licences --texts cloudsync-desktop >"$root/licences.txt"
    install -D -m 0644 -t "$tree" LICENSE "$root/licences.txt"
}

archive() {
    tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner -f "$dir/$package.tar.gz" -C "$root" "$package"
    echo "$dir/$package.tar.gz"
}

windows() {
    prepare windows x86_64-pc-windows-gnu
    cargo build "${options[@]}" --features launcher
    contents windows-x86_64
    x86_64-w64-mingw32-strip -o "$tree/cloudsync.exe" "$programs/cloudsync-desktop.exe"
    x86_64-w64-mingw32-strip -o "$tree/cloudsync-launcher.exe" "$programs/cloudsync-launcher.exe"
    cp deploy/desktop/windows/cloudsync.wxs "$tree"
    (cd "$tree" && wixl --arch x64 --define "Version=$version" --output package.msi cloudsync.wxs)
    # An upgrade leaves the start at login off if it is. wixl cannot give a component a condition.
    msibuild "$tree/package.msi" -q "UPDATE Component SET Condition='AUTOSTARTS OR NOT REPLACED' WHERE Component='Autostart'"
    install -m 0644 "$tree/package.msi" "$dir/$package.msi"
    echo "$dir/$package.msi"
}

windows_tests() {
    prepare windows x86_64-pc-windows-gnu
    cargo test "${options[@]}" --package env --package sync --lib --no-run --message-format json-render-diagnostics |
        sed -n 's/.*"executable":"\([^"]*\)".*/\1/p' | while read -r program; do
        name=${program##*/}
        install -D "$program" "$dir/windows-tests/${name%-*}.exe"
    done
}

# linux NAME ARCHITECTURE
linux() {
    prepare "$1" "$2-unknown-linux-gnu"
    # A linker for this machine's own target would rebuild the macros, and with them every other package.
    local linker=()
    [ "$2" = "$(uname -m)" ] || linker=("CARGO_TARGET_${2^^}_UNKNOWN_LINUX_GNU_LINKER=$2-linux-gnu-gcc")
    env "${linker[@]}" cargo build "${options[@]}" --bin cloudsync-desktop
    contents "$1"
    "$2-linux-gnu-strip" -o "$tree/cloudsync" "$programs/cloudsync-desktop"
    archive
}

# Zig supplies the C library and the linker. For Apple's frameworks, the names of their symbols are enough.
macos() {
    prepare macos aarch64-apple-darwin
    local zig=$cache/cross/zig
    [ -x "$zig/bin/pip" ] || tools/system-python.sh -m venv "$zig"
    "$zig/bin/pip" install --quiet --disable-pip-version-check ziglang==0.15.2 cargo-zigbuild==0.24.1
    PATH=$zig/bin:$PATH CFLAGS_aarch64_apple_darwin="${CFLAGS_aarch64_apple_darwin:-} -fno-sanitize=all" \
        cargo-zigbuild rustc "${options[@]}" --bin cloudsync-desktop -- -L "framework=$PWD/deploy/desktop/macos"
    contents macos-arm64
    install "$programs/cloudsync-desktop" "$tree/cloudsync"
    archive
}

[ $# -gt 0 ] || set -- windows macos linux-arm64 linux-x86_64
for system; do
    case $system in
    windows) windows ;;
    windows-tests) windows_tests ;;
    macos) macos ;;
    linux-arm64) linux "$system" aarch64 ;;
    linux-x86_64) linux "$system" x86_64 ;;
    *) echo "$system is unknown: choose windows, macos, linux-arm64 or linux-x86_64" >&2 && exit 2 ;;
    esac
done
