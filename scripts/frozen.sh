# Sourced to run a single-node cluster in ./data. The caller's exit trap kills it with `end_server`.
#
# A node is known by its address, so a fixture must be opened at its original one. Each has its own loopback address in
# 127.0.0.0/8, which the caller sets in `listen`.
# shellcheck shell=bash

source scripts/up.sh
home=.
listen=
export CLOUDSYNC_CREDENTIALS=data/admin.cred

# s3_object ARGUMENTS…: runs curl with Ann's key from the file `key`.
s3_object() {
    curl -sSf --aws-sigv4 aws:amz:us-east-1:s3 --user "$(cat key)" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"
}
