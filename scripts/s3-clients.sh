# Sourced to set up S3 clients. Fast-moving ones come from PyPI into the cache, and the rest from Debian. Sets `aws`,
# and `python` with boto3.
# shellcheck shell=bash

source scripts/pypi.sh
clients=$cache/s3-clients
installs "$clients" "boto3[crt]" awscli || exit 1
python=$clients/bin/python
aws=$clients/bin/aws

# has_keys: creates and exports the additional keys that `scripts/s3.py` tests.
has_keys() {
    local ended
    cloudsync admin namespace create elsewhere --owner user/ann || return
    eval "$(as bob key create s3 | sed 's/AWS_/OTHER_/')"
    eval "$(as ann key create elsewhere --only elsewhere | sed 's/AWS_/ELSEWHERE_/')"
    eval "$(as ann key create reading --role viewer | sed 's/AWS_/READING_/')"
    as ann -o json key create ended >"$work/ended.json" || return
    ENDED_ACCESS_KEY_ID=$(value "$work/ended.json" 'v["access_key"]')
    ENDED_SECRET_ACCESS_KEY=$(value "$work/ended.json" 'v["secret_key"]')
    ended=$(value "$work/ended.json" 'v["device"]')
    export {OTHER,ELSEWHERE,READING,ENDED}_{ACCESS_KEY_ID,SECRET_ACCESS_KEY}
    as ann key expire "$ended"
}
