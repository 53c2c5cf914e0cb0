#!/usr/bin/env bash
# The first-run experience of `cloudsync up`: start, the README tour, Ctrl-C, restart, kill -9 and error messages.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
export CLOUDSYNC_BIN=$bin

# Succeeds if the node's monitoring page has this status and matches this pattern.
page() {
    python3 - "http://127.0.0.1:$((port + 2))$1" "$2" "$3" <<'PYTHON'
import re, sys, urllib.error, urllib.request
try:
    answer = urllib.request.urlopen(sys.argv[1], timeout=5)
except urllib.error.HTTPError as error:
    answer = error
text = answer.read().decode()
found = answer.status == int(sys.argv[2]) and re.search(sys.argv[3], text, re.MULTILINE)
sys.exit(0 if found else f"{answer.status}: {text}")
PYTHON
}

# top_ends q|TERM STATUS: checks that `top` exits on a key or signal and restores the terminal.
top_ends() {
    python3 - "$bin" "$@" <<'PYTHON'
import os, pty, subprocess, sys, termios
program, by, want = sys.argv[1:]
terminal, inside = pty.openpty()
before, shown = termios.tcgetattr(terminal), b""
child = subprocess.Popen([program, "top"], stdin=inside, stdout=inside, stderr=inside)
os.close(inside)
while b"nodes up" not in shown:
    shown += os.read(terminal, 4096)
if by == "q":
    os.write(terminal, b"q")
else:
    child.terminate()
try:
    while piece := os.read(terminal, 4096):
        shown += piece
except OSError:
    pass  # The terminal was closed.
status = child.wait()
is_back = shown.startswith(b"\x1b[?1049h") and shown.endswith(b"\x1b[?1049l") and termios.tcgetattr(terminal) == before
sys.exit(0 if is_back and status == int(want) else f"{status}: {shown}")
PYTHON
}

check "without credentials the error says what to do" says "run \`cloudsync up\` here" cloudsync ls /
check "and the exit code is 1" exits 1 cloudsync ls /
check "a bad path is a usage error" exits 2 cloudsync stat relative/path
check "so is one with '..'" exits 2 cloudsync stat /a/../b
check "so is one that is not UTF-8" exits 2 cloudsync stat $'/a\xff'
check "so is an empty one" exits 2 cloudsync stat ""
check "errors are available as JSON" says '{"error":{"kind":"invalid"' cloudsync -o json stat relative/path

start >"$work/start.out" 2>&1
check "the node starts" kill -0 "$server"
check "it says what to try next" grep -q "cloudsync put README.md" "$work/up.out"
check "credentials are readable only by their owner" test "$(stat -c %a "$work/data/admin.cred")" = 600
check "a second start on the same data is refused" says "in use by a running node" cloudsync up --data "$work/data" --listen "127.0.0.1:$port"
check "a port in use is named" says "127.0.0.1:$port" timeout 20 "$bin" up --data "$work/other" --listen "127.0.0.1:$port"
check "and is an error" exits 1 timeout 20 "$bin" up --data "$work/other" --listen "127.0.0.1:$port"

mkdir -p "$work/tour/scripts"
cp -r docs README.md "$work/tour/"
cp tools/binary.sh "$work/tour/scripts/"
awk '/<!-- tour -->/ { tour = 1; next } tour && /^```sh/ { lines = 1; next } lines && /^```/ { exit } lines' README.md >"$work/tour.sh"
check "the README has a tour" test -s "$work/tour.sh"
check "the tour works line by line" bash -c "cd '$work/tour' && bash -euxo pipefail '$work/tour.sh'"
check "/healthz reports ok" page /healthz 200 '^ok$'
check "/readyz reports ready" page /readyz 200 '^ready$'
check "/metrics serves metrics" page /metrics 200 '^cloudsync_partition_leading.partition="0". 1$'
check "other paths return 404" page /else 404 '^404'
check "among them the time left for the node's certificate" page /metrics 200 '^cloudsync_certificate_expiry_seconds.certificate="node". [1-9]'
check "a healthy cluster: exit code 0" exits 0 cloudsync admin cluster status
check "top exits on q" top_ends q 0
check "and on SIGTERM" top_ends TERM -15

head -c 3000000 /dev/urandom >"$work/file"
check "a file is stored" cloudsync put "$work/file" /kept
check "the same file is stored again" bash -c "'$bin' put '$work/file' /kept -o json >'$work/put.json'"
check "the second put changes nothing and sends almost nothing" \
    holds "$work/put.json" 'v["unchanged"] == 1 and v["bytes_sent"] < 10_000'
check "cat reads a range" \
    bash -c "cmp <('$bin' cat --range 1000000-1999999 /kept) <(tail -c +1000001 '$work/file' | head -c 1000000)"
mkdir -p "$work/mixed"
cp "$work/file" "$work/mixed/good"
mkfifo "$work/mixed/pipe"
check "put reports a named pipe" says "a named pipe" cloudsync put "$work/mixed/pipe" /pipe
check "a tree with a pipe: exit code 1" exits 1 cloudsync put "$work/mixed" /mixed
check "the error names the pipe" says "mixed/pipe" cloudsync put "$work/mixed" /mixed
check "the rest of the tree is stored" bash -c "'$bin' cat /mixed/good | cmp - '$work/file'"
check "rm of a non-empty directory is refused as unsafe" exits 4 cloudsync rm /mixed
check "a missing path: exit code 1" exits 1 cloudsync stat /missing

printf 'data = "%s"\nnative = "127.0.0.1:1"\ncontrol = "127.0.0.1:2"\n' "$work/foreign" >"$work/foreign.toml"
check "another cluster is created" cloudsync init --config "$work/foreign.toml"
check "a second init is refused" says "already" cloudsync init --config "$work/foreign.toml"
sed "s/127.0.0.1:1/127.0.0.1:$port/" "$work/foreign/admin.cred" >"$work/foreign.cred"
check "its credentials are not accepted here" says "cluster" cloudsync --credentials "$work/foreign.cred" ls /
check "and that is an error" exits 1 timeout 20 "$bin" --credentials "$work/foreign.cred" ls /
sed 's/^native/natvie/' "$work/foreign.toml" >"$work/typo.toml"
check "a misspelt key gets a suggestion" says "did you mean \`native\`" cloudsync node --config "$work/typo.toml"
check "a bad token is explained" says "admin token create" cloudsync join --config "$work/foreign.toml" --token x

check "Ctrl-C stops it, exit code 0" stop INT 0
check "commands then fail promptly" exits 1 timeout 20 "$bin" --timeout 3 ls /
start >"$work/start.out" 2>&1
check "it starts again" kill -0 "$server"
check "the file is intact" bash -c "'$bin' cat /kept | cmp - '$work/file'"
check "kill -9" stop KILL 137
start >"$work/start.out" 2>&1
check "it starts after that" kill -0 "$server"
check "the file is still intact" bash -c "'$bin' cat /kept | cmp - '$work/file'"
check "and is healthy" exits 0 cloudsync admin cluster status
check "SIGTERM stops it, exit code 0" stop TERM 0
start --log-file "$work/node.log" >"$work/start.out" 2>&1
mv "$work/node.log" "$work/node.log.old"
check "SIGHUP does not stop it" kill -HUP "$server"
opens_log() { local i; for ((i = 0; i < 100; i++)); do [ -e "$work/node.log" ] && return; sleep 0.05; done; return 1; }
check "SIGHUP reopens the log" opens_log
check "SIGTERM still stops it" stop TERM 0
mv "$work/data/disk3" "$work/disk3"
check "without one of its disks it starts" start
names_disk3() { local i; for ((i = 0; i < 20; i++)); do "$bin" admin disk list >"$work/disks"; [ $? -eq 3 ] && grep missing "$work/disks" | grep -q disk3 && return; sleep 1; done; cat "$work/disks"; return 1; }
check "and names it: exit code 3" names_disk3
print_totals
