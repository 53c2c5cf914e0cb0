#!/usr/bin/env bash
# Runs 64 S3 clients against five nodes with three gateways while a storage node, the metadata leader and a gateway are
# killed. Acknowledged data must stay intact, and one retry must be enough.
#
#   scripts/accept-s3.sh                        in about two minutes
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(tools/binary.sh) || exit 1
source scripts/dev-nodes.sh
source scripts/people.sh
source scripts/s3-clients.sh
export XDG_CONFIG_HOME=$work/config AWS_DEFAULT_REGION=us-east-1
unset AWS_CA_BUNDLE AWS_PROFILE AWS_SESSION_TOKEN

check "five nodes start" dev up --nodes 5 --zones 3 --profile 2+1
[ "$failed" -eq 0 ] || exit 1
S3_GATEWAYS=
read -ra ports < <(free_ports 3)
for node in 3 4 5; do
    address=127.0.0.1:${ports[node - 3]}
    sed -i "/^\[s3\]/,/^listen/ s/^listen = .*/listen = \"$address\"/" "$(config "$node")"
    check "node $node becomes a gateway" eval 'stop "$node" && start "$node"'
    S3_GATEWAYS+=" http://$address"
done
check "the cluster is healthy" heals 60
check "ann signs in" eval 'create ann && signs_in ann'
[ "$failed" -eq 0 ] || exit 1
eval "$(as ann key create s3)"
export S3_GATEWAYS AWS_ENDPOINT_URL=http://127.0.0.1:${ports[0]}

watch_logs
"$python" scripts/storm.py storm "$work/stop" "$work/healthy" 2>"$work/storm" &
storm=$!
background+=("$storm")
sleep 5
# Kill and restart a storage node, the metadata leader and a gateway under load.
leads() { value <(dev leader -o json) 'v["node"]'; }
for victim in 4 leader 5; do
    node=$victim
    [ "$victim" != leader ] || node=$(leads)
    check "kill -9 of node $node ($victim)" dev kill "$node"
    sleep 8
    check "node $node comes back" start "$node"
    check "the cluster is healthy again" heals 120
done
check "the clients still work" kill -0 "$storm"
touch "$work/stop"
check "the cluster is healthy at the end" heals 120
touch "$work/healthy"
check "nothing acknowledged is lost or wrong, one retry was enough" wait "$storm"
tail -3 "$work/storm"
check "no node panicked" no_panic
print_totals
