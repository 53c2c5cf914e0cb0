#!/bin/sh
# Runs Debian's own Python where there is one, whatever comes first on the path. It is the oldest that the project
# supports, so a newer one would hide what fails there.
[ ! -e /etc/debian_version ] || [ ! -x /usr/bin/python3 ] || exec /usr/bin/python3 "$@"
exec python3 "$@"
