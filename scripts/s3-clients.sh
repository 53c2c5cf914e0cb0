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
    local expired
    cloudsync admin namespace create elsewhere --owner user/ann || return
    eval "$(as bob key create s3 | sed 's/AWS_/OTHER_/')"
    eval "$(as ann key create elsewhere --only elsewhere | sed 's/AWS_/SCOPED_/')"
    eval "$(as ann key create reading --role viewer | sed 's/AWS_/READ_ONLY_/')"
    as ann -o json key create expired >"$work/expired.json" || return
    EXPIRED_ACCESS_KEY_ID=$(value "$work/expired.json" 'v["access_key"]')
    EXPIRED_SECRET_ACCESS_KEY=$(value "$work/expired.json" 'v["secret_key"]')
    expired=$(value "$work/expired.json" 'v["device"]')
    export {OTHER,SCOPED,READ_ONLY,EXPIRED}_{ACCESS_KEY_ID,SECRET_ACCESS_KEY}
    as ann key expire "$expired"
}
