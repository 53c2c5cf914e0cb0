#!/usr/bin/env bash
# Runs a program from tests/e2e/requirements.txt, installing them into the cache first if necessary.
#
#   tools/python.sh pytest tests/e2e -k quota
set -euo pipefail

requirements=$(dirname "$0")/../tests/e2e/requirements.txt
python=$(dirname "$0")/system-python.sh
cache=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-${HOME:?}/.cache}/cloudsync}
venv=$cache/python/$({ "$python" --version && cat "$requirements"; } | sha256sum | cut -c1-16)

mkdir -p "$cache/python"
exec 9>"$venv.lock"
flock 9
if [ ! -e "$venv/installed" ]; then
    echo "setup: installing Python packages" >&2
    rm -rf "$venv"
    "$python" -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-deps --no-compile --requirement "$requirements" >&2
    touch "$venv/installed"
fi
exec 9>&-
# Modules are compiled when they are first imported. With this variable, they would be at every start of a client.
unset PYTHONDONTWRITEBYTECODE
PATH=$venv/bin:$PATH exec "$@"
