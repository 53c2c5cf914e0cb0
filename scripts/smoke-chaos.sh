#!/usr/bin/env bash
# A short chaos run under load: kills two nodes, then a leader, pauses a node, and kills all nodes. Ends with
# `N passed, N failed`, counting invariants. An invariant that was not exercised counts as failed.
set -euo pipefail
cd "$(dirname "$0")/.."

chaos=$(tools/binary.sh chaos)
work=$(mktemp -d)
# Keep a failed run's files for diagnosis.
trap 'code=$?; [ $code -ne 0 ] && echo "kept for inspection: $work" >&2 || rm -rf "$work"' EXIT
"$chaos" smoke --dir "$work/run"
