#!/usr/bin/env bash
# Web Push from a real server to a push service on loopback (scripts/push_service.py). Every message is read in order, so one that
# should not have been sent fails a later check.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/web-clients.sh
export XDG_CONFIG_HOME=$work/config

issue_localhost_certificate
exec 7< <(exec "$python" scripts/push_service.py "$work" 2>"$work/push.log")
service=$!
trap 'kill $service 2>/dev/null; finish' EXIT
read -r -u 7 service_port keys || { cat "$work/push.log"; exit 1; }
host=localhost:$service_port
url=http://127.0.0.1:$((port + 2))

# restart SERVICES
restart() {
    stop TERM 0 && : >"$work/up.log" &&
        serve '[web]' "listen = \"${url#http://}\"" "hook_ca_file = \"$work/ca.pem\"" "push_services = [$1]"
}
# api NAME METHOD PATH [JSON]
api() {
    curl -sS --fail-with-body -b "$work/$1.cookies" -c "$work/$1.cookies" -H "Origin: $url" -X "$2" "$url/api/v1/$3" ${4:+--json "$4"}
}
opens_session() { api "$1" POST session "{\"login\": \"$1\", \"password\": \"$(cat "$work/$1.password")\"}"; }
# subscribe NAME [ENDPOINT [KEYS]]
subscribe() { api "$1" PUT push "{\"endpoint\": \"${2:-https://$host/$1}\", \"keys\": ${3:-$keys}}"; }
share() { as ann mkdir "/$1" && as ann share "/$1" "$2" --role editor; }
receives() {
    local line
    read -r -u 7 line
    [ "$line" = "$1" ] || { echo "received: $line"; return 1; }
}
becomes_unsubscribed() { while api "$1" GET push | grep -q "$host"; do :; done; says '"endpoint":null' api "$1" GET push; }

start >"$work/start.out" 2>&1
check "three people have accounts" eval "create ann && create bob && create carl && signs_in ann"
check "carl is in a nested group" eval "cloudsync group create staff && cloudsync group create design &&
    cloudsync group add staff group/design && cloudsync group add design carl"
check "the operator allows the local push service" restart "\"$host\""
for name in ann bob carl; do
    check "$name subscribes" eval "opens_session $name && subscribe $name"
done
api bob GET push | value /dev/stdin 'v["server_key"]' >"$work/server-key"
check "plain HTTP is refused" says "must have the form" subscribe bob "http://$host/bob"
check "an unlisted service is refused" says web.push_services subscribe bob "https://127.0.0.1:$service_port/bob"
check "a malformed key is refused" says P-256 subscribe bob "" '{"p256dh": "AAAA", "auth": "AAAAAAAAAAAAAAAAAAAAAA"}'

check "the server restarts" restart "\"$host\""
check "a share is announced, signed and encrypted" eval "share Trip bob && receives '/bob shared Trip by ann'"
check "a change is announced, but not to its author" eval "as ann mkdir /Trip/a && receives '/bob changed Trip by ann'"
check "a second change is held back" as ann mkdir /Trip/b
check "members of nested groups are notified" eval "share Plans group/staff && receives '/carl shared Plans by ann'"
check "a former member is not" eval "cloudsync group remove design carl && as ann mkdir /Plans/a"
check "nor is someone who signed out" eval "api bob DELETE session && share Later bob"
check "nor someone who unsubscribed" eval "api carl DELETE push && share Quiet carl"
check "a new session starts without a subscription" eval "opens_session bob && says '\"endpoint\":null' api bob GET push"
check "dora subscribes with an expired endpoint" eval "create dora && opens_session dora && subscribe dora https://$host/gone"
check "the push service responds with 410" eval "share Last dora && receives '/gone shared Last by ann'"
check "which ends the subscription" becomes_unsubscribed dora

check "the operator turns notifications off" restart ""
check "which the API reports" says '"server_key":null' api ann GET push
kill $service
check "nothing else was sent" receives ""
print_totals
