#!/usr/bin/env bash
# Lints the Python and shell files, and type-checks the Python files that are not tests.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

code=0
run() { tools/python.sh "$@" || code=1; }
mapfile -t shell < <(find tools bench tests deploy/container -name '*.sh')
mapfile -t typed < <(find tools bench chaos tests -name '*.py' -not -name 'test_*')

run ruff format --check --quiet --no-cache
run ruff check --quiet --no-cache
run mypy --cache-dir "${CLOUDSYNC_CACHE:-${TMPDIR:-/tmp}}/mypy" --no-error-summary "${typed[@]}"
run shellcheck .ci/run "${shell[@]}"
exit "$code"
