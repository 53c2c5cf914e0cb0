#!/usr/bin/env bash
# Takes a trial to production as the manual says: a configuration file, more machines, and the first one retired. Every
# client must still find the cluster. Each loopback address stands for a machine.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
export XDG_STATE_HOME=$work/state
others=()
trap 'kill -9 "${others[@]}" 2>/dev/null; finish' EXIT
cd "$work" || exit 1

as() { cloudsync --credentials "$1.cred" "${@:2}"; }
eventually() { local i; for ((i = 0; i < 240; i++)); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done; "$@"; }
signs_in() { value ann.json 'v["password"]' | as "$1" login ann --password-stdin "${@:2}"; }
is_drained() {
    cloudsync -o json admin layout show >layout.json && holds layout.json 'all(d["state"] == "drained" for d in v["disks"] if d["node"] == 1)'
}
add_machine() {
    printf 'data = "data%s"\nzone = "zone%s"\ndisks = ["disk%sa", "disk%sb"]\n' "$1" "$1" "$1" "$1" >"node$1.toml"
    printf 'native = "127.0.0.%s:%s"\ncontrol = "127.0.0.%s:%s"\n' "$1" "$port" "$1" $((port + 1)) >>"node$1.toml"
    cloudsync join --config "node$1.toml" --token "$(cloudsync admin token create --role meta)" || return
    "$bin" node --config "node$1.toml" 2>"node$1.log" &
    others+=($!)
    eventually grep -q "node is up" "node$1.log"
}

head -c 300000 /dev/urandom >file
check "a misspelt variable is refused" says 'did you mean `s3.domain`' env CLOUDSYNC_S3__DOMIAN=x "$bin" up --data data
CLOUDSYNC_CLUSTER__PG_COUNT=64 check "a trial starts" start
check "with the variable's setting" eval 'cloudsync -o json admin layout show >layout.json && holds layout.json "sum(d[\"slots\"] for d in v[\"disks\"]) == 64 * 6"'
check "an account is created" eval 'cloudsync -o json admin user create ann >ann.json'
check "Ann signs in" signs_in ann --cluster "$(value ann.json 'v["cluster"]')"
check "and stores a file" as ann put file /file
check "the trial stops" stop INT 0

issue_localhost_certificate
cat >up.toml <<TOML
data = "data"
native = "$listen"
[web]
listen = "127.0.0.9:$port"
address = "https://localhost:$port"
certificate_file = "web.pem"
key_file = "web.key"
TOML
: >up.out
"$bin" up --config up.toml >up.out 2>up.log &
server=$!
check "it starts with a configuration file" wait_for_output "Found cluster" up.out
check "and names its public address" grep -q "In a browser: https://localhost:$port" up.out
check "which serves TLS" curl -fsS --noproxy '*' --cacert ca.pem --resolve "localhost:$port:127.0.0.9" "https://localhost:$port/" -o /dev/null

sed "s/^endpoints = .*/endpoints = [\"localhost:$port\"]/" data/admin.cred >named.cred
check "a host name works as the only endpoint" as named admin node list
check "issued credentials inherit it" eval 'as named admin cert issue edge/e --out edge.cred && grep "localhost:$port" edge.cred'
check "so does a user's, through the connection string" eval \
    'signs_in invited --cluster "$(as named admin user invite | sed "s/.* //")" && grep "localhost:$port" invited.cred'
cp ann.cred idle.cred && cp ann.cred syncing.cred && cp ann.cred fixed.cred && mkdir fixed.cred.nodes synced
"$bin" --credentials syncing.cred sync synced >sync.log 2>&1 &
others+=($!)
check "a folder is synced" eventually cmp file synced/file

for machine in 2 3 4; do check "machine $machine joins" add_machine "$machine"; done
check "Ann uses the cluster" eventually as ann ls /
check "also where she cannot write beside her credentials" eventually as fixed ls /
check "a drain warns about the only administrator" says "only admin/admin can" cloudsync admin layout stage drain node:1
check "a copy of that file names the new machines" eval 'cp data/admin.cred copy.cred && grep "127.0.0.4:$port" copy.cred'
check "a second administrator is issued credentials" cloudsync admin cert issue bob --out bob.cred
check "which ends the warning" exits 1 says "can administer" cloudsync admin layout plan
check "the drain is applied" eventually cloudsync admin layout apply 1
check "the first machine is drained" eventually is_drained
check "the running sync has learned the new machines" eventually grep "127.0.0.4:$port" syncing.cred.nodes
check "the first machine stops" stop TERM 0
check "and is removed" eventually as copy admin node remove 1 --yes
check "the second administrator reaches the cluster" as bob admin node list
rm ./*.pass
for client in ann fixed; do check "$client.cred still reads the file" eval "as $client cat /file | cmp - file"; done
check "Ann signs in again without a connection string" signs_in ann
check "Ann joins a group, which ends her sessions" eval 'as bob group create team && as bob group add team ann'
check "the running sync signs in again and uploads" eval 'cp file synced/later && eventually as ann stat /later'
XDG_STATE_HOME=$work/elsewhere check "a client that never saw the new machines is told what to do" says 'in `endpoints` of' as idle --timeout 3 ls /
print_totals
