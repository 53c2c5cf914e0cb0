#!/usr/bin/env bash
# Runs real S3 clients: 1,000 files each way, a 200 MB multipart upload, versions and presigned URLs. Uses HTTP with
# path addressing and HTTPS with virtual hosts. Needs root, to define host names in a private mount namespace.
#
#   scripts/clients.sh              FILES=100 makes a shorter run
set -uo pipefail
cd "$(dirname "$0")/.."
[ "${IS_INSIDE:-}" = 1 ] || IS_INSIDE=1 exec unshare --mount "$0"
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
# Versions that predate default checksums.
old=$clients-old
installs "$old" boto3==1.35.99 awscli==1.36.40 || exit 1
export XDG_CONFIG_HOME=$work/config AWS_DEFAULT_REGION=us-east-1
unset AWS_CA_BUNDLE AWS_PROFILE AWS_SESSION_TOKEN

start --s3 off || exit 1
check "ann and bob sign in" eval "create ann && create bob && signs_in ann && signs_in bob"
check "access keys of every kind are created" has_keys
eval "$(as ann key create s3)"
check "it stops" stop TERM 0

# Resolve *.s3.test to this machine: any name for Python clients, listed names for the others.
{
    cat /etc/hosts
    echo 127.0.0.1 s3.test {new,old,rclone,s3cmd,restic,s3fs,rust}-http{,s}.s3.test
} >"$work/hosts"
mkdir "$work/site"
cat >"$work/site/sitecustomize.py" <<'PYTHON'
import socket
ask = socket.getaddrinfo
socket.getaddrinfo = lambda host, *more, **named: ask("127.0.0.1" if str(host).endswith("s3.test") else host, *more, **named)
PYTHON
export PYTHONPATH=$work/site
key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
openssl req -x509 "${key[@]}" -subj /CN=authority -keyout "$work/ca.key" -out "$work/ca.pem" 2>/dev/null
openssl req -x509 "${key[@]}" -subj /CN=s3.test -CA "$work/ca.pem" -CAkey "$work/ca.key" -addext basicConstraints=critical,CA:FALSE \
    -addext 'subjectAltName=DNS:s3.test,DNS:*.s3.test' -keyout "$work/s3.key" -out "$work/s3.pem" 2>/dev/null
cat /etc/ssl/certs/ca-certificates.crt "$work/ca.pem" >"$work/trusted.crt"
mount --bind "$work/hosts" /etc/hosts && mount --bind "$work/trusted.crt" /etc/ssl/certs/ca-certificates.crt || exit 1

for i in $(seq "${FILES:-1000}"); do
    mkdir -p "$work/tree/$((i % 20))"
    head -c $((i % 97 * 211)) /dev/urandom >"$work/tree/$((i % 20))/file $i"
done
head -c 200000000 /dev/urandom >"$work/large"
same() { diff -r "$work/tree" "$1" && rm -rf "$1"; }
matches_large() { cmp "$work/large" "$1" && rm "$1"; }

# Round trips, with one bucket per client.

# uses_aws PROGRAM
uses_aws() {
    local aws=$1
    check "$bucket: files round-trip" eval '"$aws" s3 mb "s3://$bucket" && "$aws" s3 sync --quiet "$work/tree" "s3://$bucket/t" &&
        "$aws" s3 sync --quiet "s3://$bucket/t" "$work/back" && same "$work/back"'
    check "$bucket: a 200 MB file round-trips" eval '"$aws" s3 cp --quiet "$work/large" "s3://$bucket/l" &&
        "$aws" s3 cp --quiet "s3://$bucket/l" "$work/l" && matches_large "$work/l"'
    check "$bucket: a presigned URL works" eval 'curl -sf "$("$aws" s3 presign "s3://$bucket/l")" -o "$work/l" && matches_large "$work/l"'
}

uses_rclone() {
    export RCLONE_CONFIG=$work/rclone.conf RCLONE_CONFIG_CS_TYPE=s3 RCLONE_CONFIG_CS_PROVIDER=Other RCLONE_CONFIG_CS_ENV_AUTH=true
    export RCLONE_CONFIG_CS_ENDPOINT=$AWS_ENDPOINT_URL
    RCLONE_CONFIG_CS_FORCE_PATH_STYLE=$([ $style = path ] && echo true || echo false)
    export RCLONE_CONFIG_CS_FORCE_PATH_STYLE
    touch "$RCLONE_CONFIG"
    # rclone uses the system trust store and rejects an S3-specific CA bundle.
    rclone() { env -u AWS_CA_BUNDLE rclone "$@"; }
    check "$bucket: files round-trip" eval 'rclone copy "$work/tree" "cs:$bucket/t" && rclone check "$work/tree" "cs:$bucket/t" &&
        rclone copy "cs:$bucket/t" "$work/back" && same "$work/back"'
    check "$bucket: a 200 MB file round-trips" eval 'rclone copyto "$work/large" "cs:$bucket/l" &&
        rclone copyto "cs:$bucket/l" "$work/l" && matches_large "$work/l"'
}

uses_s3cmd() {
    local host=${AWS_ENDPOINT_URL#*://} id
    {
        printf '[default]\naccess_key = %s\nsecret_key = %s\n' "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"
        printf 'host_base = %s\nhost_bucket = %s%s\n' "$host" "$([ $style = path ] || echo '%(bucket)s.')" "$host"
        printf 'use_https = %s\nca_certs_file = %s\n' "$([ $scheme = https ] && echo True || echo False)" "$work/ca.pem"
    } >"$work/s3cfg"
    s3cmd() { command s3cmd -qc "$work/s3cfg" --multipart-chunk-size-mb=10 "$@"; }
    check "$bucket: files round-trip" eval 's3cmd mb "s3://$bucket" && s3cmd sync "$work/tree/" "s3://$bucket/t/" &&
        mkdir "$work/back" && s3cmd sync "s3://$bucket/t/" "$work/back/" && same "$work/back"'
    check "$bucket: a 200 MB upload is interrupted" interrupt_upload l
    check "$bucket: the upload resumes" s3cmd --continue-put --upload-id="$id" put "$work/large" "s3://$bucket/l"
    check "$bucket: the object is intact" eval 's3cmd get "s3://$bucket/l" "$work/l" && matches_large "$work/l"'
    check "$bucket: another upload is interrupted" interrupt_upload m
    check "$bucket: the upload is aborted" s3cmd abortmp "s3://$bucket/m" "$id"
    check "$bucket: the aborted upload leaves nothing" \
        eval '[ "$(uploads "length(Uploads || \`[]\`)")" = 0 ] && [ -z "$(s3cmd ls "s3://$bucket/m")" ]'
}

uploads() { "$aws" s3api list-multipart-uploads --bucket "$bucket" --query "$1" --output text; }

# interrupt_upload KEY: kills an upload after two parts and sets `id`.
interrupt_upload() {
    local upload count=0
    command s3cmd -qc "$work/s3cfg" --multipart-chunk-size-mb=10 --limit-rate=20m put "$work/large" "s3://$bucket/$1" &
    upload=$!
    until [ "$count" -ge 2 ]; do
        kill -0 "$upload" || return
        id=$(uploads 'Uploads[0].UploadId')
        [ "$id" = None ] ||
            count=$("$aws" s3api list-parts --bucket "$bucket" --key "$1" --upload-id "$id" --query 'length(Parts || `[]`)')
    done
    kill -9 "$upload"
    ! wait "$upload"
}

uses_restic() {
    export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/$bucket RESTIC_PASSWORD=x RESTIC_CACHE_DIR=$work/cache
    restic() { command restic -q -o "s3.bucket-lookup=$([ $style = path ] && echo path || echo dns)" "$@"; }
    check "$bucket: two backups are made" \
        eval 'restic init && (cd "$work" && restic backup tree large && restic backup tree)'
    check "$bucket: one backup is forgotten and pruned" restic forget --keep-last 1 --group-by '' --prune
    check "$bucket: check, restore" eval 'restic check --read-data && restic restore latest --target "$work/restored" &&
        same "$work/restored/tree"'
}

uses_s3fs() {
    local mounted=$work/mounted options=url=$AWS_ENDPOINT_URL,endpoint=us-east-1,passwd_file=$work/s3fs.key
    [ $style = virtual ] || options+=,use_path_request_style
    (umask 077 && echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" >"$work/s3fs.key")
    mkdir -p "$mounted"
    check "$bucket: the bucket is mounted" eval '"$aws" s3 mb "s3://$bucket" && s3fs "$bucket" "$mounted" -o "$options"'
    check "$bucket: files and 200 MB are copied there" eval 'cp -r "$work/tree" "$work/large" "$mounted" && umount "$mounted"'
    check "$bucket: the files survive a remount" eval 's3fs "$bucket" "$mounted" -o "$options" &&
        diff -r "$work/tree" "$mounted/tree" && cmp "$work/large" "$mounted/large"'
    check "$bucket: files are renamed and removed" \
        eval 'mv "$mounted/large" "$mounted/tree/0/l" && cmp "$work/large" "$mounted/tree/0/l" &&
        rm -r "$mounted/tree" && [ -z "$(ls "$mounted")" ]'
    umount "$mounted"
}

uses_rust() {
    export AWS_ALLOW_HTTP=true AWS_VIRTUAL_HOSTED_STYLE_REQUEST=false
    local endpoint=$AWS_ENDPOINT_URL
    # In virtual-host style, the endpoint must include the bucket.
    [ $style = path ] || { AWS_VIRTUAL_HOSTED_STYLE_REQUEST=true endpoint=${endpoint/s3.test/$bucket.s3.test}; }
    check "$bucket: the object_store crate works" \
        eval '"$aws" s3 mb "s3://$bucket" && AWS_ENDPOINT_URL=$endpoint BUCKET=$bucket \
        cargo test --quiet --release --locked --manifest-path scripts/object-store/Cargo.toml'
}

export AWS_CONFIG_FILE=$work/aws.conf AWS_CA_BUNDLE=$work/ca.pem AWS_ENDPOINT_URL S3_STYLE
for scheme in http https; do
    AWS_ENDPOINT_URL=$scheme://s3.test:$((port + 2))
    style=path tls=()
    [ $scheme = http ] || style=virtual tls=("certificate_file = \"$work/s3.pem\"" "key_file = \"$work/s3.key\"")
    S3_STYLE=$style
    printf '[default]\ns3 =\n    addressing_style = %s\n' $style >"$AWS_CONFIG_FILE"
    check "$scheme: a node is up" serve '[s3]' "listen = \"127.0.0.1:$((port + 2))\"" 'domain = "s3.test"' "${tls[@]}"
    for case in $("$python" scripts/s3.py); do
        check "$scheme: boto3: $case" "$python" scripts/s3.py "$case"
    done
    bucket=new-$scheme uses_aws "$aws"
    bucket=old-$scheme uses_aws "$old/bin/aws"
    for program in rclone s3cmd restic s3fs rust; do
        bucket=$program-$scheme uses_$program
    done
    check "$scheme: it stops" stop TERM 0
done
print_totals
