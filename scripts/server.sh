# Sourced to run a single-node cluster. Sets `work` (kept if the caller supplies it), `port` and the variables of
# `scripts/up.sh`. Kills the server on exit.

source scripts/up.sh
work=${WORK:-$(mktemp -d)}
mkdir -p "$work"
home=$work
export CLOUDSYNC_CREDENTIALS="$work/data/admin.cred"
finish() {
    end_server
    [ -n "${WORK:-}" ] || rm -rf "$work"
}
trap finish EXIT

# Three consecutive free ports, below the range from which the kernel assigns ports to other sockets.
port=$(python3 - <<'PYTHON'
import random, socket
while True:
    with socket.socket() as a, socket.socket() as b, socket.socket() as c:
        try:
            a.bind(("127.0.0.1", random.randrange(20_000, 30_000)))
            b.bind(("127.0.0.1", a.getsockname()[1] + 1))
            c.bind(("127.0.0.1", a.getsockname()[1] + 2))
        except OSError:
            continue
        print(a.getsockname()[1])
        break
PYTHON
)
listen=127.0.0.1:$port

# serve LINE…: runs the same cluster from a configuration file, for settings that `up` has no flag for.
serve() {
    {
        printf 'data = "%s"\nnative = "%s"\ncontrol = "127.0.0.1:%s"\n' "$work/data" "$listen" $((port + 1))
        printf 'disks = ["%s"]\n' "$(echo "$work"/data/disk? | sed 's/ /", "/g')"
        printf '%s\n' "$@"
    } >"$work/node.toml"
    "$bin" node --config "$work/node.toml" 2>"$work/up.log" &
    server=$!
    wait_for_output "node is up" "$work/up.log"
}

# Writes a test CA (ca.pem) and a certificate for localhost (web.pem, web.key) to `work`.
issue_localhost_certificate() {
    local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
    openssl req -x509 "${key[@]}" -subj /CN=authority -keyout "$work/ca.key" -out "$work/ca.pem" 2>/dev/null
    openssl req -x509 "${key[@]}" -subj /CN=localhost -CA "$work/ca.pem" -CAkey "$work/ca.key" -addext basicConstraints=critical,CA:FALSE \
        -addext 'subjectAltName=DNS:localhost' -keyout "$work/web.key" -out "$work/web.pem" 2>/dev/null
}
