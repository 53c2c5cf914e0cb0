#!/usr/bin/env bash
# Three devices do random work against a three-node cluster while daemons are killed, suspended and cut off, and nodes
# are killed. All trees must end up equal, and no content may be lost (scripts/sync_storm.py).
#
#   SEEDS="1 2 3" STEPS=3000 scripts/accept-sync.sh
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/private-network.sh
bin=$(realpath "$(tools/binary.sh)") || exit 1
source scripts/dev-nodes.sh
source scripts/people.sh
source scripts/devices.sh

check "the cluster starts" dev up --nodes 3 --zones 3 --profile 1+1
for seed in ${SEEDS:-1 2 3}; do
    create "user$seed"
    devices=("a$seed" "b$seed" "c$seed")
    for device in "${devices[@]}"; do joins "$device" "user$seed"; done
    storm() {
        scripts/sync_storm.py "$bin" "$work" "${devices[@]}" --seed "$seed" --steps "${STEPS:-3000}" --cluster "$cluster" |
            tee "$work/storm.out"
    }
    check "seed $seed: all trees are equal and no content is lost" storm
    sed 's/^/      /' "$work/storm.out"
done
check "no daemon panicked" eval '! grep panicked "$work"/*.log'
check "no node panicked" no_panic
print_totals
