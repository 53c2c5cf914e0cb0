#!/usr/bin/env bash
# Runs the acceptance scripts, which are too slow for `make test`. Pass names to select some:
#
#   scripts/accept.sh resume
set -uo pipefail
cd "$(dirname "$0")/.."

names=("$@")
[ ${#names[@]} -gt 0 ] || for script in scripts/accept-*.sh; do
    name=${script#scripts/accept-}
    names+=("${name%.sh}")
done

failed=()
for name in "${names[@]}"; do
    echo "== accept-$name"
    "scripts/accept-$name.sh" || failed+=("$name")
done
[ ${#failed[@]} -eq 0 ] || { echo "failed: ${failed[*]}"; exit 1; }
