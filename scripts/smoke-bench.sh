#!/usr/bin/env bash
# Runs every benchmark once, at a tiny size. It fails on errors, never on speed.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh

bench=$(tools/binary.sh bench) || exit 1
check "bench measures everything once" "$bench" --smoke
check "bench traces a commit through all its steps" says "leader: apply" "$bench" --smoke --only meta --trace
print_totals
