#!/usr/bin/env bash
# Runs the object_store crate (scripts/object-store) over HTTP with path addressing and HTTPS with virtual hosts. Needs
# root, to define host names in a private mount namespace. tests/e2e/test_s3_programs.py runs the other S3 clients.
set -uo pipefail
cd "$(dirname "$0")/.."
[ "${IS_INSIDE:-}" = 1 ] || IS_INSIDE=1 exec unshare --mount "$0"
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
export XDG_CONFIG_HOME=$work/config AWS_DEFAULT_REGION=us-east-1
unset AWS_CA_BUNDLE AWS_PROFILE AWS_SESSION_TOKEN

start --s3 off || exit 1
check "ann signs in" eval "create ann && signs_in ann"
eval "$(as ann key create s3)"
check "it stops" stop TERM 0

{
    cat /etc/hosts
    echo 127.0.0.1 s3.test rust-http{,s}.s3.test
} >"$work/hosts"
key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
openssl req -x509 "${key[@]}" -subj /CN=authority -keyout "$work/ca.key" -out "$work/ca.pem" 2>/dev/null
openssl req -x509 "${key[@]}" -subj /CN=s3.test -CA "$work/ca.pem" -CAkey "$work/ca.key" -addext basicConstraints=critical,CA:FALSE \
    -addext 'subjectAltName=DNS:s3.test,DNS:*.s3.test' -keyout "$work/s3.key" -out "$work/s3.pem" 2>/dev/null
cat /etc/ssl/certs/ca-certificates.crt "$work/ca.pem" >"$work/trusted.crt"
mount --bind "$work/hosts" /etc/hosts && mount --bind "$work/trusted.crt" /etc/ssl/certs/ca-certificates.crt || exit 1

uses_rust() {
    export AWS_ALLOW_HTTP=true AWS_VIRTUAL_HOSTED_STYLE_REQUEST=false
    local endpoint=$AWS_ENDPOINT_URL
    # In virtual-host style, the endpoint must include the bucket.
    [ $style = path ] || { AWS_VIRTUAL_HOSTED_STYLE_REQUEST=true endpoint=${endpoint/s3.test/$bucket.s3.test}; }
    check "$bucket: the object_store crate works" \
        eval '"$aws" s3 mb "s3://$bucket" && AWS_ENDPOINT_URL=$endpoint BUCKET=$bucket \
        cargo test --quiet --release --locked --manifest-path scripts/object-store/Cargo.toml'
}

export AWS_CONFIG_FILE=$work/aws.conf AWS_CA_BUNDLE=$work/ca.pem AWS_ENDPOINT_URL
for scheme in http https; do
    AWS_ENDPOINT_URL=$scheme://s3.test:$((port + 2))
    style=path tls=()
    [ $scheme = http ] || style=virtual tls=("certificate_file = \"$work/s3.pem\"" "key_file = \"$work/s3.key\"")
    printf '[default]\ns3 =\n    addressing_style = %s\n' $style >"$AWS_CONFIG_FILE"
    check "$scheme: a node is up" serve '[s3]' "listen = \"127.0.0.1:$((port + 2))\"" 'domain = "s3.test"' "${tls[@]}"
    bucket=rust-$scheme uses_rust
    check "$scheme: it stops" stop TERM 0
done
print_totals
