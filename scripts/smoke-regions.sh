#!/usr/bin/env bash
# Runs three regions of real processes under load and kills one. Time limits only catch hangs; accept-regions.sh
# measures.
# Options go to `dev cluster up`.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/regions.sh

start_regions "$@"
lose_europe 3 60000
print_totals
