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
check "ann still reads them at the same path" same "$work/photos/large" as ann cat /my/photos/large
check "the share is listed as a folder" says "photos/" as ann ls /my
check "a recursive listing includes its contents" says "photos/2024/one" as ann ls -R /my
check "bob finds them" says "photos" as bob shared
folder=$(as bob -o json shared | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["namespace_str"])')
check "an id that no namespace has is refused" says "namespace $((folder + 999)) does not exist" as bob shared add "id:$((folder + 999))" /x
check "bob mounts the share in his home" as bob shared add "id:$folder" "/from ann"
check "his list of shares shows the mount" says "/from ann" as bob shared
check "bob can read" same "$work/photos/large" as bob cat "/from ann/large"
echo two >"$work/two"
check "bob can write" as bob put "$work/two" "/from ann/2024/"
check "ann sees his file" same "$work/two" as ann cat /my/photos/2024/two
check "directories can be created in the share" as ann mkdir -p /my/photos/a/b
check "files can be renamed in the share" as bob mv "/from ann/2024/two" "/from ann/a/zwei"
check "a file is copied out of the share" as bob cp "/from ann/large" /large
check "bob can read his copy" same "$work/photos/large" as bob cat /large
check "a folder is copied out of the share" as bob cp -r "/from ann/2024" /2024
check "a folder is moved out of the share" as bob mv "/from ann/2024" /moved
check "the moved folder is gone from the share" says "does not exist" as bob ls "/from ann/2024"
check "the folder is moved back" as bob mv /moved "/from ann/2024"
check "files in the share have a history" says "user/ann" as bob history "/from ann/large"
check "bob removes a file from the share" as bob rm "/from ann/a/zwei"
check "ann restores it" as ann restore /my/photos/a/zwei
check "get of the home includes the share" as ann get / "$work/all"
check "the downloaded share is equal" diff -r "$work/photos/2024" "$work/all/my/photos/2024"
check "put of the home includes the share" as ann put "$work/all" /
check "a second put finds nothing new" says "nothing new" as ann put "$work/all" /
check "du works on the share" says "files        " as ann du --quick /my/photos

check "a subfolder is shared with carl" as ann share /my/photos/2024 carl
check "carl sees the subfolder" says "2024" as carl shared
check "carl cannot see its parent" says "may not" as carl --namespace "id:$folder" ls /
check "while bob still sees it where it was" same "$work/photos/2024/one" as bob cat "/from ann/2024/one"
check "a file cannot be shared" says "is not a directory" as ann share /my/photos/large carl
check "an entire home cannot be shared" says "an entire home" as ann share / carl

check "ann removes the folder from her home" says "other users are unaffected" as ann rm /my/photos
check "bob keeps his access" same "$work/photos/large" as bob cat "/from ann/large"
check "ann restores the folder" as ann restore /my/photos
check "ann can read it again" same "$work/photos/large" as ann cat /my/photos/large

link() { as ann -o json link create "$@" >"$work/link.json" && value "$work/link.json" 'v.get("link")'; }
check "a link to a folder is created" as ann link create /my/photos --out "$work/guest.cred"
check "the link works without an account" same "$work/photos/large" as guest cat /large
check "the link cannot write" says "may not" as guest mkdir /x
check "the link reveals nothing about ann" says "may not" as guest access reach
id=$(as ann -o json link list | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["link"])')
check "it is listed" says "viewer" as ann link list
check "the link is removed" as ann link remove "$id"
check "the removed link is refused at once" says "sign in again" as guest ls /
check "an upload link is created" as ann link create /my/photos/2024 --role uploader --out "$work/guest.cred"
check "the upload link accepts files" as guest put "$work/two" /from-a-guest
check "the upload link cannot list files" says "may not" as guest ls /
check "ann sees the uploaded file" same "$work/two" as ann cat /my/photos/2024/from-a-guest
check "a link with a password is created" \
    says "cloudsync-token" as ann link create /my/photos/large --password-stdin <<<"open sesame"

check "ann exports her data" as ann export "$work/export"
check "the export has each file once, and her links" \
    bash -c "[ \$(find '$work/export/files' -name large | wc -l) = 1 ] && grep -q viewer '$work/export/links.json'"
check "bob exports nothing of hers" bash -c "'$bin' --credentials '$work/bob.cred' export '$work/bobs' && [ ! -e '$work/bobs/files/~bob/from ann/large' ]"
check "ann unshares the folder" says "bob cannot use /my/photos any more" as ann unshare /my/photos bob
check "bob is denied at once" exits 1 as bob ls "/from ann"
check "bob is denied its subfolders too" exits 1 as bob ls "/from ann/2024"
check "carl keeps his access" \
    says one as carl --namespace "id:$(as carl -o json shared | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["namespace"])')" ls /
print_totals
