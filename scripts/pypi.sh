# Sourced to install test clients and libraries from PyPI.
# shellcheck shell=bash

cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}

# installs DIRECTORY PACKAGES…: installs missing packages into a virtual environment.
installs() {
    [ "$(cat "$1/packages" 2>/dev/null)" != "${*:2}" ] || return 0
    rm -rf "$1"
    python3 -m venv "$1" && "$1/bin/pip" install --quiet --disable-pip-version-check "${@:2}" && echo "${*:2}" >"$1/packages"
}
