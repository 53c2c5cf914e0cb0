# Sourced by scripts that test accounts and permissions. Each user has a credential file in `$work`. The caller sets
# `bin`, `work` and the administrator's CLOUDSYNC_CREDENTIALS.
# shellcheck shell=bash

# create NAME [OPTIONS…]: creates an account, saving its initial password in `$work/NAME.password` and the connection
# string in `$work/line`.
create() {
    local name=$1
    shift
    cloudsync -o json admin user create "$name" "$@" >"$work/$name.json" || return
    value "$work/$name.json" 'v["password"]' >"$work/$name.password"
    value "$work/$name.json" 'v["cluster"]' >"$work/line"
}

# as NAME COMMAND…: runs a command as a signed-in user.
as() {
    local name=$1
    shift
    cloudsync --credentials "$work/$name.cred" "$@"
}

signs_in() { as "$1" login "$1" --cluster "$(cat "$work/line")" --password-stdin <"$work/$1.password"; }
