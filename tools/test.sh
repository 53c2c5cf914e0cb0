#!/usr/bin/env bash
# Runs the gate without modifying the tree.
#
#   tools/test.sh         formats, lints, types, project rules, Rust tests, the core end-to-end tests and a minute of chaos
#   tools/test.sh rest    what `make test-full` adds, on the release build
#
# Every step runs even after a failure, and prints its output in one piece when it ends. The last lines give the time of
# each step, the failures and the totals.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

# Only a step that hangs takes this long. The last test it printed is the cause.
HANG_SECONDS=3600
# End-to-end tests mostly wait, so there are more workers than cores.
WORKERS=$(($(nproc) + 2))

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
export NO_COLOR=1
target=${CARGO_TARGET_DIR:-$PWD/target}

# step NAME COMMAND…
step() {
    local name=$1 verdict=ok TIMEFORMAT='%0R %0U %0S' wall user system
    shift
    # In a subshell, or the time would include any other step that ends meanwhile.
    (time timeout "$HANG_SECONDS" "$@" >"$logs/$name.log" 2>&1 </dev/null) 2>"$logs/$name.time" || verdict=failed
    read -r wall user system <"$logs/$name.time"
    printf '%-14s %4d s  %4d s of CPU  %s\n' "$name" "$wall" $((user + system)) "$verdict" >>"$logs/times"
    { flock 9 && echo "== $name" && cat "$logs/$name.log"; } 9>"$logs/lock"
    [ "$verdict" = ok ]
}

# end_to_end NAME MARKERS WORKERS
end_to_end() { step "$1" tools/python.sh pytest tests/e2e --quiet --durations 5 -m "$2" --numprocesses "$3"; }

core() {
    local tests=(cargo test --no-fail-fast --quiet)
    ! command -v cargo-nextest >/dev/null || tests=(cargo nextest run --cargo-quiet)
    export CLOUDSYNC_BIN=$target/debug/cloudsync
    {
        step format cargo fmt --all --check
        step scripts tools/lint-scripts.sh
        step web-checks tools/web.sh check
    } &
    step features tools/features.sh
    step build cargo build --locked --quiet --workspace --bins
    end_to_end end-to-end 'not (slow or alone or release or acceptance)' "$WORKERS" &
    step tidy cargo xtask tidy
    # Compilers yield to the running clusters.
    step test-build nice -n 15 cargo test --locked --quiet --workspace --all-targets --no-run
    # Clippy has compiled the tests (tools/rustc.sh), and cargo repeats the warnings of whatever it has cached.
    step lints sh -c '! grep -h -A1 "^warning" "$@"' - "$logs/build.log" "$logs/test-build.log"
    # Beside the clusters, tests that wait in real time would starve.
    wait
    step tests "${tests[@]}" --locked --workspace --tests
    step chaos "$target/debug/chaos" quick
}

rest() {
    export CLOUDSYNC_BIN=$target/release/cloudsync
    # Only an acceptance test builds the next feature level.
    step next-level cargo check --locked --quiet --package tree --features next-level
    # The gate lints neither build scripts nor code that tests leave out.
    step lints cargo clippy --locked --quiet --workspace -- -D warnings
    step release-build cargo build --release --locked --quiet --workspace --bins
    export DIST_DIR=$target/dist
    # The page tests run one at a time, so the compilers get what they leave. With empty caches that can take an hour.
    HANG_SECONDS=$((2 * HANG_SECONDS)) step packages \
        env PROFILE=release nice -n 19 tools/dist.sh windows macos linux-arm64 linux-x86_64 windows-tests &
    step pages tools/web.sh test
    wait
    end_to_end end-to-end 'not (alone or acceptance)' "$WORKERS"
    end_to_end alone 'alone and not acceptance' 0
}

"${1:-core}"

printf '== time: %d s\n' "$SECONDS"
cat "$logs/times"
cat "$logs"/*.log | grep -E '^test .* FAILED$|^error: |^(FAILED|ERROR) |^ *(FAIL|TIMEOUT|SIGABRT|SIGSEGV) ' | sort -u | head -40
# The summaries of cargo, nextest, vitest and pytest.
results=$(cat "$logs"/*.log | grep -E '^test result: |^ *(Summary|Tests) |^[0-9]+ (passed|failed)[, ]')
count() { grep -oE "[0-9]+ ($1)" <<<"$results" | awk '{ sum += $1 } END { print sum + 0 }'; }
echo "$(count passed) passed, $(count 'failed|error|timed out') failed"
! grep -q '  failed' "$logs/times"
