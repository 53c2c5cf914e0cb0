#!/usr/bin/env bash
# Tests the web API against its OpenAPI document. schemathesis generates about a thousand valid and invalid requests and
# checks that every response is documented and none is a server error. EXAMPLES sets the count per operation (15).
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh

tools=${CLOUDSYNC_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cloudsync}/schemathesis
[ -x "$tools/bin/schemathesis" ] || { python3 -m venv "$tools" && "$tools/bin/pip" install --quiet --disable-pip-version-check schemathesis==4.32.5; } || exit 1

start --web 127.0.0.1:0 >"$work/start.out" 2>&1
url=$(sed -n 's/^In a browser: //p' "$work/up.out")
check "an account is created" create ann
cookie=$(python3 - "$url" "$(cat "$work/ann.password")" <<'PYTHON'
import json, sys, urllib.request
payload = json.dumps({"login": "ann", "password": sys.argv[2]}).encode()
request = urllib.request.Request(f"{sys.argv[1]}/api/v1/session", payload, {"content-type": "application/json"})
print(urllib.request.urlopen(request).headers["set-cookie"].split(";")[0])
PYTHON
)
curl -s "$url/api/v1/openapi.json" >"$work/api.json"
# scripts/api.py covers sign-out, redirects and non-JSON responses.
conforms() {
    # schemathesis writes files to its working directory.
    cd "$work" && "$tools/bin/schemathesis" run "$work/api.json" --url "$url" -H "Cookie: $cookie" --no-color \
        --exclude-path-regex 'session|devices|password|live|sign-in|uploads(/{id})?$' --max-examples "${EXAMPLES:-15}" \
        --checks not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance |
        tee "$work/schemathesis.out"
}
check "every response matches the OpenAPI document" conforms
grep -A1 'Test cases:' "$work/schemathesis.out"
print_totals
