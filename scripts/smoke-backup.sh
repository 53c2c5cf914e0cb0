#!/usr/bin/env bash
# A small run of accept-backup.sh.
set -uo pipefail
cd "$(dirname "$0")/.."
FILES=2000 exec scripts/accept-backup.sh
