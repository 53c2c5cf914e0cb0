#!/usr/bin/env bash
# Builds the web app into apps/web/dist for the next binary build to embed. Returns quickly if nothing changed.
#
#   tools/web.sh             builds it
#   tools/web.sh lint        format, lints and types
#   tools/web.sh test […]    all tests; the page tests start nodes from CLOUDSYNC_BIN, or else from a fresh build
#   tools/web.sh run …       any command with the right Node.js: tools/web.sh run npm run dev
set -euo pipefail
cd "$(dirname "$0")/.."
cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-${HOME:?}/.cache}/cloudsync}

say() { echo "web: $*" >&2; }

has_node() { command -v npm >/dev/null && node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null; }

# Uses the system's Node.js 26 or later, or installs a private copy from conda-forge.
finds_node() {
    has_node && return
    export PATH=$cache/node/own:$PATH
    has_node && return
    say "getting Node.js"
    rm -rf "$cache/node"
    tools/system-python.sh -m venv "$cache/node"
    "$cache/node/bin/pip" install --quiet --disable-pip-version-check py-rattler==0.30.2
    "$cache/node/bin/python" tools/install_node.py 26 "$cache/node"
    # Its other programs, such as openssl, must not hide the system's.
    mkdir "$cache/node/own"
    ln -s "$cache"/node/prefix/bin/{node,npm,npx} "$cache/node/own"
    hash -r
    has_node || { say "this needs Node.js 26 or later: install it, then try again"; exit 1; }
}

# Installs exactly the locked versions, without running install scripts.
installs() {
    local installed=node_modules/.package-lock.json
    [ "$installed" -nt package-lock.json ] && [ "$installed" -nt package.json ] && return
    say "installing build dependencies"
    npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2
    touch "$installed"
}

# Keeps the old build until the new one is complete.
builds() {
    local sources=(build index.html package-lock.json public src vite.config.ts)
    # Not a file in dist, whose timestamps belong to the build cache.
    local stamp=node_modules/.built
    # The checks write schema.ts, which has only types.
    local changed=(find "${sources[@]}" -newer "$stamp" -not -name schema.ts -not -path src/api -print -quit)
    [ -e dist/app/files.rs ] && [ -e $stamp ] && [ -z "$("${changed[@]}")" ] && return
    say "building"
    CLOUDSYNC_WEB_OUT=dist/new npx vite build --logLevel warn >&2
    rm -rf dist/app
    mv dist/new dist/app
    touch $stamp
}

lints() {
    local code=0
    npx prettier --check --log-level warn . || { say "to format: tools/web.sh run npm run format"; code=1; }
    # Lints need the types generated from the OpenAPI document.
    npm run --silent types || code=1
    npx eslint --max-warnings 0 . || code=1
    return "$code"
}

finds_node
cd apps/web
# Concurrent builds would delete each other's files.
exec 9<.
flock 9
installs
builds
flock -u 9
case "${1:-build}" in
build) ;;
lint) lints ;;
test) exec npx vitest run "${@:2}" ;;
run) exec "${@:2}" ;;
*) sed -n '2,7s/^# \{0,1\}//p' ../../tools/web.sh >&2; exit 2 ;;
esac
