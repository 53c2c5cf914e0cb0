#!/usr/bin/env bash
# A small run of accept-space.sh.
set -uo pipefail
cd "$(dirname "$0")/.."
MB=64 exec scripts/accept-space.sh
