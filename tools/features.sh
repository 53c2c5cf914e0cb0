#!/usr/bin/env bash
# Checks that the tests enable no library features that the programs lack. Otherwise cargo silently compiles the
# differing libraries and their dependents twice (decision 0003).
set -euo pipefail
cd "$(dirname "$0")/.."

features() { cargo tree --locked --format '{p} {f}' --prefix none "$@" | sed 's/ (\*)$//' | sort -u; }

# The first pass leaves out build tools, whose copy of a library could hide a difference.
for edges in normal,no-proc-macro normal,build; do
    differs=$(comm -13 <(features --workspace --edges "$edges,dev") <(features --workspace --edges "$edges"))
    [ -z "$differs" ] && continue
    printf 'a test enables more features of these libraries: enable them in Cargo.toml\n%s\n' "$differs"
    exit 1
done
