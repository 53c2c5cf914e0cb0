# Sourced to run `cloudsync up`. The caller sets `listen`, and `home` for the data directory and output. `server` holds
# the pid, or is empty while it is stopped.
# shellcheck shell=bash

bin=$(realpath "$(tools/binary.sh)") || exit 1
unset CLOUDSYNC_LOG
server=
cloudsync() { "$bin" "$@"; }
end_server() { [ -z "$server" ] || kill -9 "$server" 2>/dev/null; }

# start [OPTION…]: starts the cluster and waits until it is up.
start() {
    : >"$home/up.out"
    "$bin" up --data "$home/data" --listen "$listen" "$@" >"$home/up.out" 2>"$home/up.log" &
    server=$!
    wait_for_output "CloudSync is up" "$home/up.out"
}

# wait_for_output TEXT FILE: waits until the server writes TEXT to FILE.
wait_for_output() {
    until grep -q "$1" "$2"; do
        kill -0 "$server" 2>/dev/null || { cat "$home/up.log"; return 1; }
        sleep 0.05
    done
}

# stop SIGNAL CODE: signals the server, waits for it, and checks its exit code.
stop() {
    local code=0
    kill "-$1" "$server"
    wait "$server" || code=$?
    server=
    [ "$code" -eq "$2" ] || { echo "exit code $code instead of $2"; cat "$home/up.log"; return 1; }
}
