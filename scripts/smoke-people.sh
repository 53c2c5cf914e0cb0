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
check "each prints how to sign in" create bob
check "names that look alike are named" says "looks like bob" cloudsync admin user create b0b
check "a name is given once" says "never given twice" cloudsync admin user create ann
check "ann signs in" signs_in ann
check "and so does bob" signs_in bob
check "a wrong password does not" says "wrong name or password" as eve login ann --cluster "$(cat "$work/line")" --password-stdin <<<"wrong horse"
check "whoami" says "user/ann" as ann whoami
head -c 200000 /dev/urandom >"$work/file"
check "ann stores a file in her home" as ann put "$work/file" /file
check "and gets it back" bash -c "cmp '$work/file' <('$bin' --credentials '$work/ann.cred' cat /file)"
check "bob does not see it" says "has not shared" as bob --namespace ~ann ls /
check "nor does an administrator read it" says "break-glass" cloudsync --namespace ~ann cat /file

check "ann lets bob in" as ann access grant viewer bob
check "he reads" bash -c "cmp '$work/file' <('$bin' --credentials '$work/bob.cred' --namespace ~ann cat /file)"
check "and does not write" says "may not add files" as bob --namespace ~ann mkdir /x
check "it can be explained" says "bob is viewer: by user/ann" as ann access explain bob
check "bob finds it among his" says "~ann" as bob access reach
check "ann keeps him out again" as ann access revoke bob
check "which counts at once" says "ask its owner" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" ls /
check "unknown names are told, and nothing is done" says "add --partly" as ann access grant viewer bob nobody
check "or the rest is, when that is asked for" exits 1 as ann access grant --partly uploader bob nobody
check "an uploader adds a file" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" put "$work/file" /from-bob
check "and sees none" says "may not look into" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" ls /
check "not even his own" says "may not read" as bob --namespace id:"$(value "$work/ann.json" 'v["home"]')" cat /from-bob

head -c 900000 /dev/urandom >"$work/large"
check "a quota holds" says "quota" as ann put "$work/large" /large
check "she gets another namespace" cloudsync admin namespace create plans --owner user/ann
check "for which her quota counts as well" says "quota" as ann --namespace plans put "$work/large" /large
check "but not against what fits" as ann --namespace plans put "$work/file" /file
check "she exports all that is hers" as ann export "$work/export"
check "files and what is known" bash -c "cmp '$work/file' '$work/export/files/~ann/file' && cmp '$work/file' '$work/export/files/plans/file' && grep -q 'Ann Lee' '$work/export/account.json'"
check "groups" cloudsync group create design
check "are kept by their managers" cloudsync group add design ann --manager
check "who add others" as ann group add design bob
check "and give them access together" as ann access grant editor group/design
check "which works" as bob --namespace ~ann mkdir /by-bob

check "a token that only reads" as ann token create backup --role viewer --out "$work/backup.cred"
check "reads" as backup ls /
check "and does not write" says "may not" as backup mkdir /x
check "it is listed" says backup as ann token list
check "removed, it is worthless" bash -c "id=\$('$bin' --credentials '$work/ann.cred' -o json token list | python3 -c 'import json, sys; print(json.load(sys.stdin)[0][\"device\"])') && '$bin' --credentials '$work/ann.cred' token revoke \"\$id\""
check "at once" says "sign in again" as backup ls /

printf '%s\nanother horse\n' "$(cat "$work/ann.password")" >"$work/passwords"
check "ann changes her password" as ann passwd --password-stdin <"$work/passwords"
check "an administrator breaks the glass" cloudsync --namespace ~ann admin break-glass --reason "a court order"
check "reads" cloudsync --namespace ~ann cat /file
check "and is remembered" says "a court order" cloudsync admin audit
check "an account is disabled" cloudsync admin user disable bob
check "and out" says "is disabled" as bob ls /
check "ann signs out" as ann logout
check "and is gone" exits 1 as ann ls /
printf 'login,name,email,tenant,quota,state\ncarl,Carl,c@x.org,1,,active\ndora,"Dora, D.",,1,500,active\n' >"$work/people.csv"
check "accounts come from a file" says "created 2 accounts" cloudsync admin user import "$work/people.csv"
check "and go into one" says 'dora,"Dora, D.",,1,500,active' cloudsync admin user export
printf 'login,name,email,tenant,quota,state\ne e,,,1,,\nfay,,,x,,\n' >"$work/people.csv"
check "every bad line is named" says "line 3: tenant" cloudsync admin user import "$work/people.csv"
sum_up
