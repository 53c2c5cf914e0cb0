#!/usr/bin/env bash
# Counts the instructions of a commit with callgrind, and fails if they exceed the baseline by more than a tenth.
#
# The workload is a simulated client and three replicas, so the count does not depend on the machine's load. It covers everything
# except RocksDB, TLS and the kernel. Update the baseline when a change makes commits cheaper, or is worth its cost.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh

# Instructions per file, and the compiler they were counted with. Under any other, the counts are only printed.
SINGLE=951000
BATCHED=132000
TOOLCHAIN="1.95.0 x86_64"

sim=${SIM_BIN:-$(tools/binary.sh sim)} || exit 1
toolchain="$(rustc --version | cut -d' ' -f2) $(uname -m)"

# instructions REQUESTS BATCH: the instructions of a whole run.
instructions() {
    local output
    output=$(valgrind --tool=callgrind --callgrind-out-file=/dev/null "$sim" commits --requests "$1" --batch "$2" 2>&1) &&
        grep -oP 'Collected : \K[0-9]+' <<<"$output" || { echo "$output" >&2; return 1; }
}

# compare NAME REQUESTS BATCH BASELINE
compare() {
    local total cost
    total=$(instructions "$2" "$3") || exit 1
    cost=$(((total - startup) / ($2 * $3)))
    if [ "$toolchain" = "$TOOLCHAIN" ]; then
        check "$1: $cost instructions per file, baseline $4" [ "$cost" -le $(($4 * 11 / 10)) ]
    else
        echo "skip  $1: $cost instructions per file; the baseline is for Rust $TOOLCHAIN, not $toolchain"
    fi
}

startup=$(instructions 0 1) || exit 1
compare "single commits" 500 1 "$SINGLE"
compare "batches" 10 512 "$BATCHED"
print_totals
