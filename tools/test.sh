#!/usr/bin/env bash
# Runs formatting checks, lints, project rules, all tests and real clients, without modifying the tree.
#
# Every step runs even after a failure. The last line totals cargo's tests and the smoke scripts, each of which ends
# with `N passed, N failed`.
#
# Smoke scripts mostly wait, so two lanes of them run alongside the lower-priority compilers. Each script gets its own
# network namespace. Timing-sensitive steps run alone at the end.
#
# Each step has a budget in seconds on two cores. Exceeding it is reported but does not fail the run. A step that hangs
# is killed after HANG seconds and fails; the last test it printed is the cause.
set -uo pipefail
cd "$(dirname "$0")/.."

# Absolute: scripts change their directory.
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
export logs HANG=900
began=$SECONDS

# step NAME SECONDS COMMAND…: runs a step and prints its output in one piece when it ends.
step() {
    local name=$1 budget=$2 start=$SECONDS verdict=ok
    shift 2
    timeout "$HANG" "$@" >"$logs/$name.log" 2>&1 </dev/null || verdict=failed
    local took=$((SECONDS - start))
    [ "$took" -le "$budget" ] || verdict="$verdict, over budget"
    printf '%-14s %4d s of %4d s  %s\n' "$name" "$took" "$budget" "$verdict" >>"$logs/times"
    { flock 9; echo "== $name"; cat "$logs/$name.log"; } 9>"$logs/lock"
}

declare -A budgets=([sync]=150 [lan]=120 [bench]=180 [chaos]=150 [cluster]=150 [disks]=270 [files]=90 [freeze]=300 [grow]=120 [meta]=120 [people]=90 [restore]=150 [s3]=150 [service]=90 [sign-in]=90 [space]=120 [sharing]=90 [tree]=90 [up]=90 [web]=120 [api]=60 [mail]=60)
for name in "${!budgets[@]}"; do export "BUDGET_${name//-/_}=${budgets[$name]}"; done

# smoke SCRIPT: runs a step in a network namespace, if the system allows one.
smoke() {
    local name budget isolate=()
    name=$(basename "$1" .sh)
    budget=BUDGET_${name#smoke-}
    budget=${budget//-/_}
    unshare --net true 2>/dev/null && isolate=(unshare --net -- bash -c 'ip link set lo up && exec "$@"' isolate)
    step "$name" "${!budget:-90}" "${isolate[@]}" "$1"
}
export -f step smoke

# These crates compile slowly and their tests mostly wait, so test builds leave them unoptimised. Lower crates and the
# smoke test binary are built as shipped.
UNOPTIMISED=$(printf -- '--config profile.release.package.%s.opt-level=0 ' client follow search metaserver gateway api node cloudsync oracle sim bench chaos)
export UNOPTIMISED

low() { nice -n 15 "$@"; }
lints() { low cargo clippy --release --workspace --all-targets --locked --quiet -- -D warnings; }
tests() {
    if command -v cargo-nextest >/dev/null; then
        # shellcheck disable=SC2086 # several arguments
        low cargo nextest run $UNOPTIMISED --release --workspace --tests --locked --cargo-quiet
    else
        # shellcheck disable=SC2086
        low cargo test $UNOPTIMISED --release --workspace --tests --locked --no-fail-fast --quiet
    fi
}
export -f low lints tests

step format 20 cargo fmt --all --check
step features 30 tools/features.sh
step web-build 60 tools/web.sh
# A cold build takes 25 minutes.
HANG=3000 step build 1800 cargo build --release --package cloudsync --package bench --package chaos --package sim --locked --quiet

# Install now, because PyPI is unreachable from a network namespace.
step clients 120 bash -c 'source scripts/s3-clients.sh && source scripts/web-clients.sh'

CLOUDSYNC_BIN=$(realpath "${CARGO_TARGET_DIR:-target}")/release/cloudsync
export CLOUDSYNC_BIN
# The test build replaces `sim` with an unoptimised one, so instructions are counted on a copy.
export SIM_BIN=$logs/sim
cp "$(dirname "$CLOUDSYNC_BIN")/sim" "$SIM_BIN"
# Slowest first. Without network namespaces they run sequentially.
lanes=2
unshare --net true 2>/dev/null || lanes=1
waiting=(disks s3 sync cluster freeze web meta space people sharing api up files tree sign-in mail push service)
for script in scripts/smoke-*.sh; do
    name=$(basename "${script#scripts/smoke-}" .sh)
    [[ " ${waiting[*]} bench chaos regions " = *" $name "* ]] || waiting+=("$name")
done
printf 'scripts/smoke-%s.sh\n' "${waiting[@]}" | xargs -P "$lanes" -I{} bash -c 'smoke {}' &

HANG=2400 step lints 600 bash -c lints
# shellcheck disable=SC2086
HANG=2400 step test-build 480 nice -n 15 cargo test $UNOPTIMISED --release --workspace --tests --locked --no-run --quiet
# Only accept-mixed.sh builds the next feature level, so check that it compiles.
step next-level 120 nice -n 15 cargo check --release --locked --quiet -p tree --features next-level
step tidy 60 cargo xtask tidy
HANG=1800 step web-checks 400 nice -n 15 tools/web.sh check
HANG=1800 step tests 300 bash -c tests
wait
step smoke-regions 120 scripts/smoke-regions.sh
step smoke-chaos 150 scripts/smoke-chaos.sh
step smoke-bench 180 scripts/smoke-bench.sh

printf '== time: %d s\n' $((SECONDS - began))
cat "$logs/times"

# `test result: ok. 5 passed; 0 failed; …` by cargo, `Summary … 5 passed, …` by nextest, `5 passed, 0 failed` by a smoke script.
results=$(cat "$logs"/*.log | grep -E '^test result: |^ *Summary |^[0-9]+ passed, [0-9]+ failed$')
count() { grep -oE "[0-9]+ $1" <<<"$results" | awk '{ sum += $1 } END { print sum + 0 }'; }
# Repeat the failures at the end, where they are easy to find.
cat "$logs"/*.log | grep -E '^test .* FAILED$|^error: |process did.* exit successfully|^ *(FAIL|TIMEOUT|SIGABRT|SIGSEGV) ' | sort -u | head -40
echo "$(count passed) passed, $(($(count failed) + $(count 'timed out'))) failed"
! grep -q '  failed' "$logs/times"
