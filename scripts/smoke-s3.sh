#!/usr/bin/env bash
# S3 on a single node, with boto3, the AWS CLI, rclone, restic and s3cmd.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
export XDG_CONFIG_HOME=$work/config
opens() {
    start --s3 127.0.0.1:0 && AWS_ENDPOINT_URL=$(grep -oE 'http://[0-9.]+:[0-9]+' "$work/up.out" | head -1)
}
opens || exit 1
export AWS_ENDPOINT_URL AWS_DEFAULT_REGION=us-east-1
unset AWS_CA_BUNDLE AWS_PROFILE AWS_SESSION_TOKEN

mkdir -p "$work/readme" "$work/path"
cp -r docs README.md "$work/readme/"
ln -s "$bin" "$work/path/cloudsync"
ln -s "$aws" "$work/path/aws"
awk '/<!-- s3 -->/ { found = 1; next } found && /^```sh/ { lines = 1; next } lines && /^```/ { exit } lines' docs/guide/s3.md |
    sed "s|http://127.0.0.1:7480|$AWS_ENDPOINT_URL|; s/\bann\b/zoe/g" >"$work/readme.sh"
check "the commands in the manual work line by line" \
    bash -c "cd '$work/readme' && PATH='$work/path':\$PATH bash -euxo pipefail '$work/readme.sh'"

check "ann and bob sign in" eval "create ann && create bob && signs_in ann && signs_in bob"
check "access keys of every kind are created" has_keys
check "the printed key can be evaluated by a shell" eval "$(as ann key create s3)"

for case in $("$python" scripts/s3.py); do
    check "boto3: $case" "$python" scripts/s3.py "$case"
done

: >"$work/acknowledged"
"$python" scripts/storm.py write_until_failure "$work/acknowledged" &
writer=$!
while kill -0 "$writer" 2>/dev/null && [ "$(wc -l <"$work/acknowledged")" -lt 500 ]; do sleep 0.05; done
check "kill -9 while objects are stored" stop KILL 137
wait "$writer"
check "500 were acknowledged" test "$(wc -l <"$work/acknowledged")" -ge 500
HOOK_PORT=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
export HOOK_PORT
check "it starts again" serve '[meta]' 'expiry_day = 1' '[s3]' "listen = \"${AWS_ENDPOINT_URL#http://}\"" \
    'web_domain = "web.test"' 'log_period = 1' "webhook = \"http://127.0.0.1:$HOOK_PORT/\""
check "each of them is there" "$python" scripts/storm.py read_back "$work/acknowledged"

echo "by hand" >"$work/note.txt"
check "files are stored in a namespace" \
    eval 'cloudsync admin namespace create team --owner user/ann && as ann --namespace team put "$work/note.txt" /note.txt'
check "the files are visible as objects" "$python" scripts/s3.py folders team
check "an object stored through S3 is visible as a file" \
    eval '[ "$(as ann --namespace team cat /new/deep/k)" = "by S3" ]'

for case in websites events expiration logs; do
    check "boto3: $case" timeout 60 "$python" scripts/s3.py "$case"
done

check "a user with a small quota signs in" eval 'create quinn --quota 3MB && signs_in quinn'
as quinn -o json key create s3 >"$work/quinn.key"
# puts SIZE KEY: the status, and how many bytes were sent.
puts() {
    head -c "$1" /dev/urandom >"$work/body"
    curl -s -o "$work/answer" -w '%{http_code} %{size_upload}' --aws-sigv4 aws:amz:us-east-1:s3 --user "$(value "$work/quinn.key" 'v["access_key"] + ":" + v["secret_key"]')" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -H 'Expect: 100-continue' --expect100-timeout 60 -T "$work/body" "$AWS_ENDPOINT_URL/$2"
}
check "the user creates a bucket" eval '[ "$(puts 0 small)" = "200 0" ]'
check "an object within the quota is stored" eval '[ "$(puts 2000000 small/key)" = "200 2000000" ]'
check "an overwrite within the quota is stored" eval '[ "$(puts 2500000 small/key)" = "200 2500000" ]'
check "an object over the quota is refused before its body is sent" eval '[ "$(puts 20000000 small/key)" = "409 0" ]'
quinn_s3api() {
    AWS_ACCESS_KEY_ID=$(value "$work/quinn.key" 'v["access_key"]') AWS_SECRET_ACCESS_KEY=$(value "$work/quinn.key" 'v["secret_key"]') \
        "$aws" s3api "$@"
}
# start_upload BUCKET starts a multipart upload of `key`, part NUMBER SIZE sends a part, and `complete_upload` finishes the upload
# with the last part sent.
start_upload() { upload_bucket=$1 upload=$(quinn_s3api create-multipart-upload --bucket "$1" --key key --query UploadId --output text); }
part() { puts "$2" "$upload_bucket/key?partNumber=$1&uploadId=$upload"; }
complete_upload() {
    quinn_s3api complete-multipart-upload --bucket "$upload_bucket" --key key --upload-id "$upload" \
        --multipart-upload "Parts=[{PartNumber=1,ETag=$(md5sum <"$work/body" | cut -c 1-32)}]"
}
check "a multipart upload starts" start_upload small
check "a part within the quota is stored" eval '[ "$(part 1 300000)" = "200 300000" ]'
check "a part over the quota is refused before its body is sent" eval '[ "$(part 2 300000)" = "409 0" ]'
check "the first part can be replaced" eval '[ "$(part 1 400000)" = "200 400000" ]'
check "completion counts the replaced object as freed" complete_upload
check "multipart uploads to a folder bucket are not counted twice" \
    eval 'cloudsync admin namespace create papers --owner user/quinn && start_upload papers &&
    [ "$(part 1 2000000)" = "200 2000000" ] && complete_upload'

mkdir -p "$work/tree/a/b"
for i in $(seq 40); do head -c $((i * 700)) /dev/urandom >"$work/tree/a/file $i"; done
head -c 12000000 /dev/urandom >"$work/tree/a/b/large"
same() { diff -r "$work/tree" "$1"; }

check "aws: a bucket is created" "$aws" s3 mb s3://tree
check "aws: a tree is uploaded" "$aws" s3 sync --quiet "$work/tree" s3://tree/t
check "aws: the tree is downloaded intact" eval '"$aws" s3 sync --quiet s3://tree/t "$work/aws" && same "$work/aws"'
for command in "get --delete --allow-empty / $work/aws" "ls /" "stat /t" "cat /t" "du /t" "find a" "history /t" "trash list" "mount $work/path"; do
    # shellcheck disable=SC2086
    check "${command%% /*} refuses an object bucket" says "tree is a bucket of objects" as ann --namespace tree $command
done
check "and the local copy is intact" same "$work/aws"

export RCLONE_CONFIG_CS_TYPE=s3 RCLONE_CONFIG_CS_PROVIDER=Other RCLONE_CONFIG_CS_ENV_AUTH=true
export RCLONE_CONFIG_CS_ENDPOINT=$AWS_ENDPOINT_URL RCLONE_CONFIG=$work/rclone.conf
touch "$work/rclone.conf"
check "rclone: a tree is uploaded" rclone copy "$work/tree" cs:tree/r
check "rclone: check finds no difference" rclone check "$work/tree" cs:tree/r
check "rclone: the tree is downloaded intact" eval 'rclone copy cs:tree/r "$work/rclone" && same "$work/rclone"'
check "rclone: purge leaves nothing" eval 'rclone purge cs:tree/r && [ -z "$(rclone lsf cs:tree/r 2>/dev/null)" ]'

export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/backup RESTIC_PASSWORD=x RESTIC_CACHE_DIR=$work/cache
check "restic: backup" eval 'restic -q init && (cd "$work" && restic -q backup tree)'
check "restic: check, restore" eval 'restic -q check --read-data && restic -q restore latest --target "$work/restic" && same "$work/restic/tree"'

printf '[default]\naccess_key = %s\nsecret_key = %s\nhost_base = %s\nhost_bucket = %s\nuse_https = False\n' \
    "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" "${AWS_ENDPOINT_URL#http://}" "${AWS_ENDPOINT_URL#http://}" >"$work/s3cfg"
check "s3cmd: put, get" eval 's3cmd -qc "$work/s3cfg" put "$work/tree/a/file 9" s3://tree/c && s3cmd -qc "$work/s3cfg" get s3://tree/c "$work/c" && cmp "$work/c" "$work/tree/a/file 9"'

id=$(as ann -o json key list | "$python" -c 'import json, sys; print([k["device"] for k in json.load(sys.stdin) if k["name"] == "s3"][0])')
check "a key is listed" says s3 as ann key list
check "an expired key is denied" eval 'as ann key expire "$id" && says "AccessDenied" "$aws" s3 ls s3://tree'
check "SIGTERM stops the node" stop TERM 0
print_totals
