#!/usr/bin/env bash
# Shared folders, mounts and public links on a single node.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config
start >"$work/start.out" 2>&1

# same FILE COMMAND…: succeeds if the command's output equals FILE.
same() {
    local file=$1
    shift
    "$@" | cmp - "$file"
}

for name in ann bob carl; do
    check "$name has an account" create $name
    check "and signs in" signs_in $name
done
mkdir -p "$work/photos/2024"
head -c 300000 /dev/urandom >"$work/photos/large"
echo one >"$work/photos/2024/one"
check "ann stores photos" as ann put "$work/photos" /my/photos
check "she shares them with bob" says "bob can use /my/photos as editor" as ann share /my/photos bob --role editor
check "they stay where they are" same "$work/photos/large" as ann cat /my/photos/large
check "and are listed as a folder" says "photos/" as ann ls /my
check "with all that is in it" says "photos/2024/one" as ann ls -R /my
check "bob finds them" says "photos" as bob shared
folder=$(as bob -o json shared | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["namespace"])')
check "and puts them into his home" as bob shared add "id:$folder" "/from ann"
check "which his list says" says "/from ann" as bob shared
check "he reads" same "$work/photos/large" as bob cat "/from ann/large"
echo two >"$work/two"
check "writes" as bob put "$work/two" "/from ann/2024/"
check "and ann sees it" same "$work/two" as ann cat /my/photos/2024/two
check "directories are made in it" as ann mkdir -p /my/photos/a/b
check "things are renamed in it" as bob mv "/from ann/2024/two" "/from ann/a/zwei"
check "and copied out of it, without bytes" as bob cp "/from ann/large" /large
check "which he keeps" same "$work/photos/large" as bob cat /large
check "whole folders too" as bob cp -r "/from ann/2024" /2024
check "and moved out of it" as bob mv "/from ann/2024" /moved
check "from where it goes" says "does not exist" as bob ls "/from ann/2024"
check "and back" as bob mv /moved "/from ann/2024"
check "a file has versions there" says "user/ann" as bob history "/from ann/large"
check "what is removed there comes back there" as bob rm "/from ann/a/zwei"
check "for whoever restores it" as ann restore /my/photos/a/zwei
check "a whole home is fetched with it" as ann get / "$work/all"
check "as it was" diff -r "$work/photos/2024" "$work/all/my/photos/2024"
check "and stored with it" as ann put "$work/all" /
check "where it belongs" says "nothing new" as ann put "$work/all" /
check "du looks into it" says "files        " as ann du --quick /my/photos

check "a folder in a shared one is shared with others" as ann share /my/photos/2024 carl
check "who see that" says "2024" as carl shared
check "and not what is around it" says "may not" as carl --namespace "id:$folder" ls /
check "while bob still sees it where it was" same "$work/photos/2024/one" as bob cat "/from ann/2024/one"
check "a file is not shared" says "is not a directory" as ann share /my/photos/large carl
check "nor a whole home" says "an entire home" as ann share / carl

check "ann removes the folder from her home" says "other users are unaffected" as ann rm /my/photos
check "bob goes on" same "$work/photos/large" as bob cat "/from ann/large"
check "she wants it back" as ann restore /my/photos
check "and has it" same "$work/photos/large" as ann cat /my/photos/large

link() { as ann -o json link create "$@" >"$work/link.json" && value "$work/link.json" 'v.get("link")'; }
check "a link to a folder" as ann link create /my/photos --out "$work/guest.cred"
check "opens it without an account" same "$work/photos/large" as guest cat /large
check "and nothing more" says "may not" as guest mkdir /x
check "nor anything about ann" says "may not" as guest access reach
id=$(as ann -o json link list | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["link"])')
check "it is listed" says "viewer" as ann link list
check "and ends at once" as ann link remove "$id"
check "for whoever has it" says "sign in again" as guest ls /
check "an uploader's link" as ann link create /my/photos/2024 --role uploader --out "$work/guest.cred"
check "takes files" as guest put "$work/two" /from-a-guest
check "and shows none" says "may not" as guest ls /
check "ann has it" same "$work/two" as ann cat /my/photos/2024/from-a-guest
check "with a password" says "cloudsync-token" as ann link create /my/photos/large --password-stdin <<<"open sesame"

check "ann exports what is hers" as ann export "$work/export"
check "once, and her links" bash -c "[ \$(find '$work/export/files' -name large | wc -l) = 1 ] && grep -q viewer '$work/export/links.json'"
check "bob exports nothing of hers" bash -c "'$bin' --credentials '$work/bob.cred' export '$work/bobs' && [ ! -e '$work/bobs/files/~bob/from ann/large' ]"
check "ann keeps bob out" says "bob cannot use /my/photos any more" as ann unshare /my/photos bob
check "at once" exits 1 as bob ls "/from ann"
check "also of what is in it" exits 1 as bob ls "/from ann/2024"
check "carl keeps his" says one as carl --namespace "id:$(as carl -o json shared | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["namespace"])')" ls /
sum_up
