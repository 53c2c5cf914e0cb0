# Sourced after `server.sh` to run `cloudsync mount`. Unmounts everything on exit.
# shellcheck shell=bash

declare -A mounts=()
end_mounts() {
    local name
    for name in "${!mounts[@]}"; do
        { kill -9 "${mounts[$name]}" && wait "${mounts[$name]}"; } 2>/dev/null || true
        fusermount3 -uz "$work/$name" 2>/dev/null || true
    done
}
trap 'end_mounts; finish' EXIT

# mount_at NAME [ARGUMENT…]: mounts at $work/NAME and waits until that is done.
mount_at() {
    local name=$1
    shift
    : >"$work/$name.out"
    "$bin" -o json --timeout 5 mount --state "$work/$name.state" "$work/$name" "$@" >"$work/$name.out" 2>"$work/$name.log" &
    mounts[$name]=$!
    until grep -q mounted "$work/$name.out"; do
        kill -0 "${mounts[$name]}" 2>/dev/null || { cat "$work/$name.log"; return 1; }
        sleep 0.05
    done
}

# end_mount NAME SIGNAL CODE: signals a mount, waits for it, and checks its exit code.
end_mount() {
    local code=0
    kill "-$2" "${mounts[$1]}"
    wait "${mounts[$1]}" || code=$?
    [ "$2" = KILL ] || unset "mounts[$1]"
    [ "$code" -eq "$3" ] || { echo "exit code $code instead of $3"; cat "$work/$1.log"; return 1; }
}

# soon COMMAND…: succeeds once the command does, or fails after `wait_seconds` seconds.
soon() {
    local end=$((SECONDS + ${wait_seconds:-30}))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || { "$@"; return; }
        sleep 0.1
    done
}
