# Sourced to install a tus client, a mail server and a webhook verification library. Sets `python` to an interpreter
# that has them.
# shellcheck shell=bash

source scripts/pypi.sh
installs "$cache/web-clients" tuspy==1.1.0 aiosmtpd==1.4.6 standardwebhooks==1.4.2 http-ece==1.2.1 pyjwt==2.15.1 || exit 1
python=$cache/web-clients/bin/python
