#!/usr/bin/env bash
# Checks that all programs enable the same library features. Otherwise cargo silently recompiles the differing libraries
# and their dependents for each program (decision 0003).
set -euo pipefail
cd "$(dirname "$0")/.."

# features PACKAGES: prints their dependencies and features.
features() { cargo tree --locked -e normal,build -f '{p} {f}' --prefix none "$@" | sed 's/ (\*)$//' | sort -u; }

all=$(features --workspace)
for program in cloudsync bench chaos sim; do
    differs=$(comm -13 <(echo "$all") <(features --package "$program"))
    [ -z "$differs" ] && continue
    printf '%s enables different features than the workspace does: list these in libs/env/Cargo.toml\n%s\n' "$program" "$differs"
    failed=1
done
exit "${failed:-0}"
