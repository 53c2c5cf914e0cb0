# Sourced to set up S3 clients. Fast-moving ones come from PyPI into the cache, and the rest from Debian. Sets `aws`,
# and `python` with boto3.
# shellcheck shell=bash

source scripts/pypi.sh
clients=$cache/s3-clients
installs "$clients" "boto3[crt]" awscli || exit 1
python=$clients/bin/python
aws=$clients/bin/aws
