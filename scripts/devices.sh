# Sourced by the sync scripts, after `people.sh`. A device is one sign-in with the folder `$work/NAME` and its own daemon.
# shellcheck shell=bash

declare -A daemons=()
# Keeps the tray icon off the developer's desktop.
unset DBUS_SESSION_BUS_ADDRESS

# joins DEVICE USER: signs a device in.
joins() {
    as "$1" -o json login "$2" --device "$1" --cluster "$(cat "$work/line")" --password-stdin <"$work/$2.password" >/dev/null
}

# waits COMMAND…: repeats a command until it succeeds, for at most a minute.
waits() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { "$@"; return; }
        sleep 0.05
    done
}

# launch DEVICE [ARGUMENT…]: starts `sync daemon`, or `sync` with these arguments, and waits until it answers.
launch() {
    local device=$1
    shift
    "$bin" --credentials "$work/$device.cred" sync "${@:-daemon}" >>"$work/$device.log" 2>&1 &
    daemons[$device]=$!
    waits as "$device" sync status
}

# quits DEVICE: stops a daemon and checks its exit code.
quits() {
    local pid=${daemons[$1]}
    unset "daemons[$1]"
    kill -TERM "$pid" && wait "$pid"
}
end_daemons() { [ ${#daemons[@]} -eq 0 ] || kill -9 "${daemons[@]}" 2>/dev/null; }

# settles DEVICE…: syncs the devices one after the other.
settles() {
    local device
    for device in "$@"; do timeout 60 "$bin" --credentials "$work/$device.cred" sync status --wait || return; done
}

# shows DEVICE EXPRESSION: true if the expression holds for `f`, the status of the device's first folder.
shows() { as "$1" -o json sync status >"$work/status.json" && holds "$work/status.json" "(lambda f: $2)(v['folders'][0])"; }
