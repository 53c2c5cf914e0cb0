#!/usr/bin/env bash
# Lists a bucket of a million objects, deletes half and expires the rest. Compares request latency on another bucket
# with its idle latency.
#
#   scripts/accept-objects.sh                   in about fifteen minutes
#   OBJECTS=100000 scripts/accept-objects.sh    in about two minutes
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
export XDG_CONFIG_HOME=$work/config AWS_DEFAULT_REGION=us-east-1
unset AWS_CA_BUNDLE AWS_PROFILE AWS_SESSION_TOKEN
count=${OBJECTS:-1000000}
load=${S3_LOAD:-${bin%cloudsync}s3-load}
[ -x "$load" ] || { cargo build --release --locked --quiet --package bench --bin s3-load && load=${CARGO_TARGET_DIR:-target}/release/s3-load; } || exit 1

start --s3 off && { create ann && signs_in ann; } >/dev/null 2>&1 || exit 1
eval "$(as ann key create s3)"
stop TERM 0
address=127.0.0.1:$((port + 2))
export AWS_ENDPOINT_URL=http://$address
check "a node starts with ten-second lifecycle days" serve '[meta]' 'expiry_day = 10' '[s3]' "listen = \"$address\""
[ "$failed" -eq 0 ] || exit 1
"$aws" s3 mb s3://large >/dev/null && "$aws" s3 mb s3://other >/dev/null

# run_load BUCKET OPTIONS…: runs s3-load.
run_load() { "$load" --server "$address" --bucket "$@"; }
# Background load: 100 requests per second, mostly reads, timed from their scheduled start.
background_load() { run_load other --clients 16 --rate 100 --objects 500 --seconds "$1" mixed >"$work/$2.json"; }
p99() { value "$work/$1.json" 'round(v["p99_ms"], 1)'; }
left() {
    "$python" - <<'PYTHON'
import boto3
pages = boto3.client("s3").get_paginator("list_objects_v2").paginate(Bucket="large")
print(sum(page["KeyCount"] for page in pages))
PYTHON
}

SECONDS=0
check "$count objects are stored" run_load large --clients 64 --objects "$count" --seconds 1 list
echo "      in $SECONDS s"
background_load 10 idle
background_load 10 listed &
SECONDS=0
check "all of them are listed" test "$(left)" -eq "$count"
echo "      in $SECONDS s"
wait $!
background_load 10 deleted &
other=$!
SECONDS=0
check "half of them are deleted, a thousand at a time" "$python" - "$count" <<'PYTHON'
import concurrent.futures, sys, boto3
s3, half = boto3.client("s3"), int(sys.argv[1]) // 2
def gone(first):
    objects = [{"Key": f"list/{n:07}"} for n in range(first, min(first + 1000, half))]
    assert "Errors" not in s3.delete_objects(Bucket="large", Delete={"Objects": objects, "Quiet": True})
with concurrent.futures.ThreadPoolExecutor(4) as pool:
    list(pool.map(gone, range(0, half, 1000)))
PYTHON
echo "      in $SECONDS s"
wait "$other"
check "half is left" test "$(left)" -eq $((count - count / 2))
rule='{"Rules": [{"ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}]}'
SECONDS=0
check "a lifecycle rule expires the rest" \
    "$aws" s3api put-bucket-lifecycle-configuration --bucket large --lifecycle-configuration "$rule"
background_load 20 expired
for _ in $(seq $((60 + count / 1000))); do [ "$(left)" -ne 0 ] || break; sleep 1; done
check "the bucket is empty" test "$(left)" -eq 0
echo "      in $SECONDS s"
echo "      p99 on the other bucket: $(p99 idle) ms when idle, $(p99 listed) ms during listing, $(p99 deleted) ms during deletion, $(p99 expired) ms during expiry"
print_totals
