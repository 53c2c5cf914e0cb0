#!/usr/bin/env bash
# An edge in front of a single node, with TLS on both hops: S3, the web API and native clients, revocation and faults.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/s3-clients.sh
export XDG_CONFIG_HOME=$work/config
edge=
trap '[ -z "$edge" ] || kill -9 "$edge"; finish' EXIT

start_origin() {
    local tls=("certificate_file = \"$work/web.pem\"" "key_file = \"$work/web.key\"")
    : >"$work/up.log"
    serve '[s3]' "listen = \"127.0.0.1:$((port + 2))\"" "${tls[@]}" '[web]' "listen = \"127.0.0.1:$((port + 3))\"" "${tls[@]}"
}

# start_edge SIZE: sets `edge` to its pid, and `native`, `web` and `pages` to its addresses.
start_edge() {
    : >"$work/edge.json"
    CLOUDSYNC_DISK_FAULTS=$work/faults "$bin" -o json --credentials "$work/paris.cred" edge \
        --cache "$work/cache" --cache-size "$1" --listen 127.0.0.1:0 --metrics 127.0.0.1:0 \
        --s3 127.0.0.1:0 --s3-origin "https://localhost:$((port + 2))" \
        --web 127.0.0.1:0 --web-origin "https://localhost:$((port + 3))" --origin-ca "$work/ca.pem" \
        --certificate-file "$work/web.pem" --key-file "$work/web.key" >"$work/edge.json" 2>"$work/edge.log" &
    edge=$!
    server=$edge wait_for_output '}' "$work/edge.json" || { cat "$work/edge.log"; edge=; return 1; }
    native=$(value "$work/edge.json" 'v["native"]')
    pages=http://$(value "$work/edge.json" 'v["metrics"]')
    web=https://localhost:$(value "$work/edge.json" 'v["web"].split(":")[1]')
}
stop_edge() { server=$edge stop "$@" && edge=; }

eventually() {
    for _ in $(seq 600); do
        "$@" && return
        sleep 0.1
    done
    return 1
}
sample() { curl -sf "$pages/metrics" | sed -n "s/^cloudsync_edge_$1 //p"; }
is_idle() { [ "$(sample loading_chunks)" = 0 ]; }
metric() { eventually is_idle && sample "$1"; }

# grows METRIC OPERATOR NUMBER COMMAND…: compares the metric's growth during a command that must succeed.
grows() {
    local before growth
    before=$(metric "$1") && "${@:4}" || return
    growth=$(($(metric "$1") - before))
    echo "$1 grew by $growth"
    test "$growth" "$2" "$3"
}

https() { curl -sS --fail --cacert "$work/ca.pem" "$@"; }
token() { sed -n 's/^token = "\(.*\)"/\1/p' "$work/$1.cred"; }
# content USER PATH [CURL OPTION…]
content() { https -H "Authorization: Bearer $(token "$1")" "$web/api/v1/content?path=$2" "${@:3}"; }
# same FILE COMMAND…: succeeds if the command prints that file.
same() { "${@:2}" | cmp - "$work/media/$1"; }
client() { "$python" scripts/edge_clients.py "$work" "$@"; }
cached_files() { find "$work/cache" -type f ! -name lock "$@"; }

issue_localhost_certificate
{ start && stop TERM 0 && start_origin; } || exit 1
mkdir "$work/media"
head -c 48000000 /dev/urandom >"$work/media/film"
for name in clip cold late; do head -c 2000000 /dev/urandom >"$work/media/$name"; done
tail -c +1234568 "$work/media/film" | head -c 700000 >"$work/media/scene"
{ seq -f 'secret line %g' 9000; head -c 4000000 /dev/zero; } >"$work/media/sparse"
echo hello >"$work/media/note"
: >"$work/media/empty"
check "ann and bob sign in" eval 'create ann && create bob && signs_in ann && signs_in bob'
check "ann shares files with bob" eval 'as ann put "$work/media" /media && as ann share /media bob'
as bob -o json shared >"$work/shared.json"
folder=$(value "$work/shared.json" 'v[0]["namespace"]')
as ann -o json key create s3 >"$work/key.json"

check "an administrator enrols an edge" cloudsync admin cert issue edge/paris --out "$work/paris.cred"
options=(--cache "$work/cache" --cache-size 1GB)
check "an edge does not start with other credentials" \
    says "is not an edge" cloudsync edge "${options[@]}" --listen 127.0.0.1:0
check "it starts" start_edge 200MB
check "a second edge cannot use the same cache" says "another edge" as paris edge "${options[@]}" --listen 127.0.0.1:0

concurrent_readers() {
    local readers=() pid
    for version in --http1.1 --http2; do
        same clip content ann /media/clip $version &
        readers+=($!)
        same clip as ann --edge "$native" cat /media/clip &
        readers+=($!)
    done
    for pid in "${readers[@]}"; do wait "$pid" || return; done
}
check "concurrent readers fetch each chunk once" grows origin_bytes_total -eq 2000000 concurrent_readers
check "a native client reads from the cache" grows served_bytes_total -gt 0 same clip as ann --edge "$native" cat /media/clip
check "a range fetches only its chunks" grows origin_bytes_total -lt 3000000 same scene content ann /media/film -r 1234567-1934566
for name in film sparse note empty; do check "web: $name" same $name content ann /media/$name; done
check "native: film, from the same cache" grows origin_reads_total -eq 0 same film as ann --edge "$native" cat /media/film
check "HEAD gives the real length" says "content-length: 48000000" content ann /media/film --head
check "uploads pass through" eval 'content ann /copy -T "$work/media/cold" && same cold as ann cat /copy'
check "so do WebSockets" client websocket "$(token ann)"
check "S3: objects, parts, ranges, presigned and public URLs" grows served_bytes_total -gt 14000000 client objects
check "S3: a customer's key bypasses the cache" grows served_bytes_total -eq 0 client customer_key
check "the cache holds no plain text" exits 1 grep -rq "secret line" "$work/cache"

https -H "Authorization: Bearer $(token ann)" "$web/api/v1/links" --json '{"path": "/media/film", "role": "viewer"}' >"$work/link.json"
link="$web/api/v1/link/$(value "$work/link.json" 'v["url"].rsplit("/", 1)[1]')/content?path=/"
check "a link plays from the cache" grows served_bytes_total -eq 700000 same scene https "$link" -r 1234567-1934566
# I-ACL
ann=("$bin" --credentials "$work/ann.cred")
film="$web/api/v1/content?ns=$folder&path=/film"
check "removing the link ends a download" \
    client cut_short "$link" "" "${ann[@]}" link remove "$(value "$work/link.json" 'v["id"]')"
check "a download survives a change of role" client completes "$film" "$(token bob)" "${ann[@]}" share /media bob --role editor
check "a revocation ends a download" client cut_short "$film" "$(token bob)" "${ann[@]}" unshare /media bob
check "the web API then refuses the user" says 403 content bob "/clip&ns=$folder"
check "the native client is refused too" says "may not" as bob --edge "$native" --namespace "id:$folder" cat /clip
check "revoking an S3 key ends its download" client cut_short "$(client presign)" "" "${ann[@]}" key expire "$(value "$work/key.json" 'v["device"]')"
check "a stranger gets nothing" says 401 https "$film"
check "the edge's credentials read no file" says "may not" as paris --namespace "id:$folder" cat /clip
check "the edge's credentials cannot enrol another edge" \
    says "may not" as paris admin cert issue edge/rome --out "$work/rome.cred"
sed "s/^endpoints = .*/endpoints = [\"$native\"]/" "$work/ann.cred" >"$work/misled.cred"
check "clients never mistake the edge for a node" says "not a node" as misled ls /

check "kill -9" stop_edge KILL 137
check "native clients fall back to the cluster" same clip as ann --edge "$native" cat /media/clip
check "it starts again" start_edge 200MB
check "the cache survives the restart" grows origin_reads_total -eq 0 same clip content ann /media/clip
cached_files -exec truncate -s -1 {} +
check "damaged chunks are fetched again" grows damaged_total -gt 0 same clip content ann /media/clip
check "the damaged chunks are replaced" grows origin_reads_total -eq 0 same clip content ann /media/clip
echo "$work/cache write ENOSPC" >"$work/faults"
check "it serves with a full disk" grows write_failures_total -gt 0 same cold content ann /media/cold
rm "$work/faults"
check "and caches again afterwards" grows cache_chunks -gt 0 same cold content ann /media/cold
check "it restarts with a smaller cache" \
    eval 'stop_edge TERM 0 && start_edge 3MB && same late content ann /media/late && eventually is_idle'
check "and stays within it" test "$(cached_files -exec cat {} + | wc -c)" -le 3000000

check "the cluster stops" stop KILL 137
check "and the edge serves nothing" says 503 content ann /media/late
check "it serves again when the cluster is back" eval 'start_origin && eventually same late content ann /media/late'
check "an administrator revokes the edge" cloudsync admin cert revoke edge/paris
check "the revoked edge is not ready" eventually says revoked curl -s "$pages/readyz"
check "the revoked edge refuses HTTP" says 503 content ann /media/late
check "native clients bypass the revoked edge" \
    grows served_bytes_total -eq 0 same late as ann --edge "$native" cat /media/late
check "the revoked edge cannot start again" eval 'stop_edge TERM 0 && says revoked start_edge 3MB'
print_totals
