#!/usr/bin/env bash
# The benchmark at a tiny size: every measurement runs once and works. It fails on errors, never on speed.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh

bench=$(scripts/binary.sh bench) || exit 1
check "bench measures everything once" "$bench" --smoke
check "bench traces a commit through all its steps" says "leader: apply" "$bench" --smoke --only meta --trace
sum_up
