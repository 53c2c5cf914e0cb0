#!/usr/bin/env bash
# Accounts on a single node: sign-in, homes, grants, revocation, tokens, groups, quotas and the audit log.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config
start >"$work/start.out" 2>&1

check "accounts are created" create ann --name "Ann Lee" --quota 1MB
check "a second account is created" create bob
check "a lookalike name is reported" says "looks like bob" cloudsync admin user create b0b
check "a name cannot be reused" says "never given twice" cloudsync admin user create ann
check "ann signs in" signs_in ann
check "and so does bob" signs_in bob
check "a wrong password is refused" \
    says "wrong name or password" as eve login ann --cluster "$(cat "$work/line")" --password-stdin <<<"wrong horse"
check "whoami names the user" says "user/ann" as ann whoami
head -c 200000 /dev/urandom >"$work/file"
check "ann stores a file in her home" as ann put "$work/file" /file
check "and gets it back" bash -c "cmp '$work/file' <('$bin' --credentials '$work/ann.cred' cat /file)"
check "bob does not see it" says "has not shared" as bob --namespace ~ann ls /
check "an administrator cannot read it" says "break-glass" cloudsync --namespace ~ann cat /file

check "ann grants bob access" as ann access grant viewer bob
check "bob can read" bash -c "cmp '$work/file' <('$bin' --credentials '$work/bob.cred' --namespace ~ann cat /file)"
check "bob cannot write" says "may not add files" as bob --namespace ~ann mkdir /x
check "access explain shows the grant" says "bob is viewer: by user/ann" as ann access explain bob
check "access reach lists ann's home for bob" says "~ann" as bob access reach
check "ann revokes bob's access" as ann access revoke bob
check "the revocation applies at once" \
    says "ask its owner" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" ls /
check "a grant with unknown names is refused" says "add --partly" as ann access grant viewer bob nobody
check "--partly grants the known names: exit code 1" exits 1 as ann access grant --partly uploader bob nobody
check "an uploader adds a file" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" put "$work/file" /from-bob
check "the uploader cannot list files" \
    says "may not look into" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" ls /
check "the uploader cannot read his own file" \
    says "may not read" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" cat /from-bob

head -c 900000 /dev/urandom >"$work/large"
check "the quota is enforced" says "quota" as ann put "$work/large" /large
check "she gets another namespace" cloudsync admin namespace create plans --owner user/ann
check "her quota covers that namespace too" says "quota" as ann --namespace plans put "$work/large" /large
check "a file within the quota is stored" as ann --namespace plans put "$work/file" /file
check "ann exports her data" as ann export "$work/export"
check "the export contains her files and metadata" \
    bash -c "cmp '$work/file' '$work/export/files/~ann/file' && cmp '$work/file' '$work/export/files/plans/file' && grep -q 'Ann Lee' '$work/export/account.json'"
check "a group is created" cloudsync group create design
check "ann becomes its manager" cloudsync group add design ann --manager
check "the manager adds a member" as ann group add design bob
check "the group is granted access" as ann access grant editor group/design
check "the member can write" as bob --namespace ~ann mkdir /by-bob

check "a read-only token is created" as ann token create backup --role viewer --out "$work/backup.cred"
check "the token can read" as backup ls /
check "the token cannot write" says "may not" as backup mkdir /x
check "it is listed" says backup as ann token list
check "the token is removed" bash -c "id=\$('$bin' --credentials '$work/ann.cred' -o json token list | python3 -c 'import json, sys; print(json.load(sys.stdin)[0][\"device\"])') && '$bin' --credentials '$work/ann.cred' token revoke \"\$id\""
check "the removed token is refused at once" says "sign in again" as backup ls /

printf '%s\nanother horse\n' "$(cat "$work/ann.password")" >"$work/passwords"
check "ann changes her password" as ann passwd --password-stdin <"$work/passwords"
check "an administrator takes break-glass access" cloudsync --namespace ~ann admin break-glass --reason "a court order"
check "the administrator can read" cloudsync --namespace ~ann cat /file
check "the audit log records the reason" says "a court order" cloudsync admin audit
check "an account is disabled" cloudsync admin user disable bob
check "the disabled account is refused" says "is disabled" as bob ls /
check "ann joins the administrators' group" cloudsync group add cloudsync-administrators ann
check "she can see garbage collection" as ann admin gc status
for command in "gc pause" "region add europe --first home" "region lag" "layout stage manual" "slot balance off"; do
    # shellcheck disable=SC2086 # several arguments
    check "she cannot run admin $command" says "may not administer" as ann admin $command
done
check "ann signs out" as ann logout
check "her commands then fail" exits 1 as ann ls /
printf 'login,name,email,tenant,quota,state\ncarl,Carl,c@x.org,1,,active\ndora,"Dora, D.",,1,500,active\n' >"$work/people.csv"
check "accounts are imported" says "created 2 accounts" cloudsync admin user import "$work/people.csv"
check "accounts are exported" says 'dora,"Dora, D.",,1,500,active' cloudsync admin user export
printf 'login,name,email,tenant,quota,state\ne e,,,1,,\nfay,,,x,,\n' >"$work/people.csv"
check "import reports a bad line by number" says "line 3: tenant" cloudsync admin user import "$work/people.csv"
print_totals
