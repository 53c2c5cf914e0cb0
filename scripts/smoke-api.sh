#!/usr/bin/env bash
# Tests the web API on a single node: sign-in, files, versions, sharing and live updates (scripts/api.py).
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/web-clients.sh
export XDG_CONFIG_HOME=$work/config
start >"$work/start.out" 2>&1

check "up prints the web address" grep -q "In a browser: http://" "$work/up.out"
url=$(sed -n 's/^In a browser: //p' "$work/up.out")
check "ann's account is created" create ann --quota 100MB
check "bob's account is created" create bob
python3 scripts/api.py "$url" ann "$(cat "$work/ann.password")" bob "$(cat "$work/bob.password")" | tee "$work/api.out" | grep -v ' passed, '
passed=$((passed + $(grep -c '^ok ' "$work/api.out")))
failed=$((failed + $(grep -c '^FAIL ' "$work/api.out")))
check "every case of api.py ran" grep -q ' passed, ' "$work/api.out"
password=$(sed -n 's/^  sign in as me with the password //p' "$work/up.out")
python3 scripts/history_and_accounts.py "$url" me "$password" | tee "$work/history.out" | grep -v ' passed, '
passed=$((passed + $(grep -c '^ok ' "$work/history.out")))
failed=$((failed + $(grep -c '^FAIL ' "$work/history.out")))
check "every case of history_and_accounts.py ran" grep -q ' passed, ' "$work/history.out"

# A stock tus client on an unreliable connection, across a server restart.
session() {
    curl -si "$url/api/v1/session" --json "{\"login\": \"ann\", \"password\": \"another horse\"}" | sed -n 's/^set-cookie: \([^;]*\).*/\1/pi'
}
cookie=$(session)
head -c 40000000 /dev/urandom >"$work/film"
is_intact() { curl -s -H "Cookie: $cookie" "$url/api/v1/content?path=$1" | cmp - "$work/film"; }
uploads() { "$python" scripts/uploads.py "$url" "$cookie" "$work/film" "$@"; }
check "a stock client is cut off ten times" uploads /film 10
check "the uploaded file is intact" is_intact /film
uploads /film-2 5 >"$work/uploads.out" 2>&1 &
client=$!
until grep -q started "$work/uploads.out" || ! kill -0 "$client"; do sleep 0.1; done
sleep 1
check "the server is killed meanwhile" stop KILL 137
check "the server starts again" start --web "${url#http://}"
check "the upload resumes by itself" wait "$client"
check "the second file is intact" is_intact /film-2
print_totals
