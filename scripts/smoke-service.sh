#!/usr/bin/env bash
# A node as a service: listen and advertised addresses, variables, shutdown, systemd notifications, logs, and small,
# missing or full disks.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh

mounted=
notify_listener=
clean_up() {
    [ -z "$notify_listener" ] || kill "$notify_listener" 2>/dev/null
    end_server
    [ -z "$mounted" ] || umount -l "$mounted"
    rm -rf "$work"
}
trap clean_up EXIT

# config NAME IP: writes the configuration of a six-disk node that listens on IP.
config() {
    local data=$work/$1 disks
    disks=$(printf ', "%s"' "$data"/disk{1..6})
    printf 'data = "%s"\nnative = "%s:%s"\ncontrol = "%s:%s"\ndisks = [%s]\n' \
        "$data" "$2" "$port" "$2" "$((port + 1))" "${disks#, }" >"$work/$1.toml"
}
# run NAME [OPTION…]: runs a node.
run() {
    local name=$1
    shift
    "$bin" node --config "$work/$name.toml" "$@" 2>"$work/$name.err" &
    server=$!
    home=$work
    ln -sf "$name.err" "$work/up.log"
}
# wait_for_text TEXT FILE: waits for TEXT to appear in FILE, while the node runs.
wait_for_text() {
    until grep -qsF -- "$1" "$2"; do
        kill -0 "$server" 2>/dev/null || { echo "the node has exited"; cat "$work/up.log"; return 1; }
        sleep 0.05
    done
}

# Kubernetes sets these for services named `cloudsync` and `cloudsync-admin`.
export CLOUDSYNC_SERVICE_HOST=10.96.0.12 CLOUDSYNC_SERVICE_PORT=7400 CLOUDSYNC_PORT=tcp://10.96.0.12:7400 \
    CLOUDSYNC_PORT_7400_TCP_ADDR=10.96.0.12 CLOUDSYNC_ADMIN_PORT_7402_TCP=tcp://10.96.0.13:7402

config everywhere 0.0.0.0
config one '[::1]'
config two 127.0.0.2
for command in init "join --token x" node; do
    # shellcheck disable=SC2086
    check "$command: 0.0.0.0 needs an advertised address" \
        says "set the key \`advertise\`" cloudsync $command --config "$work/everywhere.toml"
done
check "up: [::] needs an advertised address" says "--advertise" cloudsync up --data "$work/data" --listen "[::]:$port"
check "port 0 is refused" says "specify a port" cloudsync up --data "$work/data" --listen 127.0.0.1:0
check "nothing was created" test ! -e "$work/data"
check "a node that was never initialised says what to do" says "mount the disk that it is on" cloudsync node --config "$work/one.toml"
CLOUDSYNC_ZNOE=a check "a variable with a typo is named" says "did you mean \`zone\`" cloudsync init --config "$work/one.toml"
check "Kubernetes service variables are ignored" cloudsync init --config "$work/one.toml"

python3 - "cloudsync-$$" >"$work/notify_listener" <<'PYTHON' &
import socket, sys
with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify_listener:
    notify_listener.bind("\0" + sys.argv[1])
    print("listening", flush=True)
    while True:
        print(notify_listener.recv(100).decode(), flush=True)
PYTHON
notify_listener=$!
server=$notify_listener
check "a fake systemd socket listens" wait_for_text listening "$work/notify_listener"
NOTIFY_SOCKET=@cloudsync-$$ WATCHDOG_USEC=500000 run one --log-format json --log-file "$work/one.log"
check "systemd is notified of readiness" wait_for_text READY=1 "$work/notify_listener"
check "systemd receives watchdog pings" wait_for_text WATCHDOG=1 "$work/notify_listener"
check "the log has a JSON object per line" python3 - "$work/one.log" <<'PYTHON'
import json, sys
lines = [json.loads(line) for line in open(sys.argv[1])]
assert any(line["message"] == "node is up" and line["level"] == "INFO" and line["timestamp"] for line in lines), lines
PYTHON
export CLOUDSYNC_CREDENTIALS=$work/one/admin.cred
check "a client connects over IPv6" cloudsync put README.md /
token=$(cloudsync admin token create --role meta)
check "an IPv4 node joins over IPv6" cloudsync join --config "$work/two.toml" --token "$token"
check "SIGTERM: exit code 0" stop TERM 0
check "systemd is notified of the shutdown" grep -q STOPPING=1 "$work/notify_listener"

run two
check "a node waits while its peers are down" wait_for_text "" "$work/two.err"
check "SIGTERM still stops it: exit code 0" stop TERM 0

home=$work
export CLOUDSYNC_CREDENTIALS=$work/data/admin.cred CLOUDSYNC_DISK_FAULTS=$work/rules
rm "$work/up.log"
check "the node starts" start
check "it stops" stop INT 0
listen="[::1]:$port"
check "it starts at another address" start
check "the credentials and the node use the new address" cloudsync ls /
echo "$work/data any hang" >"$work/rules"
kill -TERM "$server"
check "shutdown begins while all disks hang" wait_for_text stopping "$work/up.log"
check "a second signal ends it at once" stop TERM 143
rm "$work/rules"
check "it starts after that" start
echo "$work/data any hang" >"$work/rules"
check "with a single signal it stops promptly: exit code 3" stop TERM 3
unset CLOUDSYNC_DISK_FAULTS

home=$work/small
mkdir -p "$home/data"
export CLOUDSYNC_CREDENTIALS=$home/data/admin.cred
if mount -t tmpfs -o size=250m tmpfs "$home/data" 2>"$work/mount.err"; then
    mounted=$home/data
    check "an empty disk is not formatted without consent: exit code 4" \
        exits 4 cloudsync up --data "$home/data" --listen "$listen"
    check "a node starts on a 250 MB disk" start --new
    head -c 1000000 /dev/urandom >"$work/small.bin"
    check "a 1 MB file fits" cloudsync put "$work/small.bin" /small
    head -c 200000000 /dev/urandom >"$work/large.bin"
    # Either the chunks or the metadata run out of space first.
    check "a 200 MB file is refused" eval '! timeout 60 "$bin" put "$work/large.bin" /large >"$work/full.out" 2>&1'
    check "the refusal names the full disk" grep -E "no space|the metadata disk of node [0-9]+ is full" "$work/full.out"
    check "the existing file is readable" bash -c "'$bin' cat /small | cmp - '$work/small.bin'"
    check "it stops" stop TERM 0
else
    echo "skip  a small disk: $(cat "$work/mount.err")"
fi
print_totals
