#!/usr/bin/env bash
# Accounts on five meta nodes: a thousand users in two tenants, role permissions, quotas under 32 writers, and
# revocations while nodes are paused and killed.
#
#   scripts/accept-people.sh                   in about six minutes
#   REVOKES=20 scripts/accept-people.sh        with fewer revocations
set -uo pipefail
cd "$(dirname "$0")/.."
bin=$(tools/binary.sh) || exit 1
source scripts/dev-nodes.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config
chaos=${bin%cloudsync}chaos
[ -x "$chaos" ] || { cargo build --release --locked --quiet --package chaos && chaos=${CARGO_TARGET_DIR:-target}/release/chaos; } || exit 1

check "five nodes start" dev up --nodes 5 --zones 5 --profile 2+1
check "the cluster is healthy" heals 120

echo "-- a thousand people"
python3 - >"$work/people.csv" <<'PYTHON'
print("login,name,email,tenant,quota,state")
for n in range(1000):
    print(f"person{n},Person {n},p{n}@example.org,1,,active")
PYTHON
SECONDS=0
check "1,000 accounts are imported" says "created 1000 accounts" cloudsync admin user import "$work/people.csv"
echo "      in $SECONDS s"
check "all of them are listed" bash -c "'$bin' -o json admin user list >'$work/users.json'"
check "each is listed once" holds "$work/users.json" 'len(v) == 1000 == len({u["login"] for u in v})'
for name in ann bob carl dora; do check "$name has an account" create "$name"; done
for name in ann bob carl dora; do check "$name signs in" signs_in "$name"; done
home=id:$(value "$work/ann.json" 'v["home"]')
all=$(python3 -c 'print(*(f"person{n}" for n in range(993)), *(f"nobody{n}" for n in range(7)))')
# shellcheck disable=SC2086
check "a grant to 1,000 names fails if 7 are unknown" exits 1 as ann access grant viewer $all
check "the grants are listed" bash -c "'$bin' --credentials '$work/ann.cred' -o json access list >'$work/access.json'"
check "no grant was made" holds "$work/access.json" 'len(v["grants"]) == 0'
# shellcheck disable=SC2086
check "--partly reports the unknown names" says "nobody3: there is no account" as ann access grant --partly viewer $all
as ann -o json access list >"$work/access.json"
check "--partly grants the other 993" holds "$work/access.json" 'len(v["grants"]) == 993'

echo "-- roles"
head -c 100000 /dev/urandom >"$work/file"
check "ann stores a file" as ann put "$work/file" /secret
# Succeeds if Bob can run the command in Ann's home.
try() {
    case $1 in
        see) as bob --namespace "$home" ls / ;;
        read) as bob --namespace "$home" cat /secret | cmp - "$work/file" ;;
        add) as bob --namespace "$home" put "$work/file" "/new$RANDOM$RANDOM" ;;
        edit) as bob --namespace "$home" mv /secret /moved && as bob --namespace "$home" mv /moved /secret ;;
        manage) as bob --namespace "$home" access grant viewer dora && as bob --namespace "$home" access revoke dora ;;
        own) as bob --namespace "$home" access give carl --yes ;;
    esac >/dev/null 2>&1
}
allowed() {
    local ability got=
    for ability in see read add edit manage own; do ! try "$ability" || got+="$ability "; done
    [ "$got" = "$1" ] || { echo "allowed: $got; expected: $1"; return 1; }
}
check "a user without a grant can do nothing" allowed ""
while read -r role abilities; do
    check "bob is granted $role" as ann access grant "$role" bob
    check "$role: ${abilities}" allowed "${abilities:+$abilities }"
done <<'ROLES'
viewer see read
uploader add
commenter see read
editor see read add edit
manager see read add edit manage
ROLES
check "bob's access is revoked" as ann access revoke bob
check "an unknown role is a usage error" exits 2 as ann access grant king bob

echo "-- tenants"
check "a second tenant is created" cloudsync admin tenant create
check "mia gets an account in it" create mia --tenant 2
check "mia signs in" signs_in mia
check "mia stores the same file as ann" eval 'as mia -o json put "$work/file" /file >"$work/put.json"'
check "it is not deduplicated across tenants" holds "$work/put.json" 'v["bytes_sent"] >= 100_000'
check "the first tenant cannot grant mia access" \
    says "there is no account mia in tenant 1" as ann access grant viewer mia
check "the first tenant creates a group" cloudsync group create design
check "mia sees no groups" bash -c "[ \"\$('$bin' --credentials '$work/mia.cred' -o json group list)\" = '[]' ]"

echo "-- quotas"
check "dora gets a 3 MB quota" cloudsync admin user quota dora 3MB
head -c 250000 /dev/urandom >"$work/quarter"
writers=()
for ((n = 0; n < 32; n++)); do
    as dora put "$work/quarter" "/$n" >/dev/null 2>&1 &
    writers+=($!)
done
stored=0
for writer in "${writers[@]}"; do ! wait "$writer" || stored=$((stored + 1)); done
echo "      $stored of 32 writers succeeded"
check "12 of 32 writers succeed" test "$stored" -eq 12
as dora -o json du / >"$work/du.json"
check "usage stays within the quota" holds "$work/du.json" 'v["bytes"] <= 3_000_000'

echo "-- a token is guessed"
guess() {
    python3 - "$work/ann.cred" "$work/guess.cred" <<'PYTHON'
import re, sys
text = open(sys.argv[1]).read()
print(re.sub(r'token = "(.{40})(.)', lambda m: f'token = "{m[1]}{"A" if m[2] != "A" else "B"}', text), file=open(sys.argv[2], "w"))
PYTHON
    as guess ls /
}
check "a tampered token is refused" exits 1 guess

echo "-- revocations while nodes are paused and killed"
"$chaos" revoke --owner "$work/ann.cred" --reader "$work/bob.cred" --rounds "${REVOKES:-200}" >"$work/revokes" 2>"$work/revokes.err" &
revoking=$!
background+=($revoking)
while is_running "$revoking"; do
    node=$((RANDOM % 5 + 1))
    case $((RANDOM % 3)) in
        0) kill -STOP "$(pid "$node")" 2>/dev/null; sleep 3; kill -CONT "$(pid "$node")" 2>/dev/null ;;
        1) dev kill "$node" >/dev/null 2>&1; sleep 2; dev restart "$node" >/dev/null 2>&1 ;;
        2) leader=$(dev leader 2>/dev/null) && { dev kill "$leader" >/dev/null 2>&1; sleep 1; dev restart "$leader" >/dev/null 2>&1; } ;;
    esac
    sleep 2
done
check "no request succeeds after a revocation" wait "$revoking"
sed 's/^/      /' "$work/revokes" "$work/revokes.err"
check "the cluster is healthy" heals 120
check "bob is denied" says "ask its owner" as bob --namespace "$home" ls /
check "no node panicked" no_panic
changes=$(cloudsync -o json admin audit | python3 -c 'import json, sys; print(sum(d["action"] == "access.change" for d in json.load(sys.stdin)))')
check "the audit log records all $changes changes" test "$changes" -ge $((2 * ${REVOKES:-200}))
print_totals
