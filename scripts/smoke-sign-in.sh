#!/usr/bin/env bash
# Single sign-on on a single node, with a simulated browser and provider.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config

is() { printf '{"sub": "%s", "preferred_username": "%s", "groups": [%s]}' "$1" "$2" "${3:-}" >"$work/person.json"; }
is 7 ann '"/design"'
python3 scripts/provider.py "$work/person.json" "$work/issuer" &
provider=$!
trap 'kill "$provider" 2>/dev/null; finish' EXIT
until [ -s "$work/issuer" ]; do sleep 0.05; done
printf '[sign_in]\nissuer = "%s"\nclient_id = "cloudsync"\ncreate = true\n' "$(cat "$work/issuer")" >"$work/sign-in.toml"
start --sign-in "$work/sign-in.toml" >"$work/start.out" 2>&1

# The sign-in URL that the CLI printed.
address() { grep -om1 'http://[^ ]*/authorize[^ ]*' "$1"; }

# browse URL [once]: follows redirects and prints the page. With `once`, prints the first redirect.
browse() {
    python3 - "$@" <<'PYTHON'
import http.client, sys
from urllib.parse import urljoin, urlsplit
url = sys.argv[1]
while True:
    at = urlsplit(url)
    server = http.client.HTTPConnection(at.netloc)
    server.request("GET", f"{at.path or '/'}?{at.query}")
    answer = server.getresponse()
    to = answer.getheader("location")
    if not to or sys.argv[2:]:
        print(to or answer.read().decode())
        break
    url = urljoin(url, to)
PYTHON
}

# sign_in_with_browser NAME: signs in with a browser.
sign_in_with_browser() {
    : >"$work/browser.err" # Discard the previous URL.
    as "$1" login --sso --cluster "$(cat "$work/line")" 2>"$work/browser.err" &
    local login=$!
    until address "$work/browser.err" >/dev/null; do
        kill -0 "$login" 2>/dev/null || { cat "$work/browser.err"; return 1; }
        sleep 0.05
    done
    browse "$(address "$work/browser.err")"
    wait "$login" || { cat "$work/browser.err"; return 1; }
}

# The redirect URL after sign-in, with a real or a forged code.
back() { browse "$1" once; }
guess() { sed 's/.*[?&]state=\([^&]*\).*/?code=guess\&state=\1/' <<<"$1"; }

# sign_in_by_paste NAME back|guess: signs in from a machine without a browser.
sign_in_by_paste() {
    rm -f "$work/typed" && mkfifo "$work/typed" && : >"$work/paste.err"
    as "$1" login --sso --paste --cluster "$(cat "$work/line")" <"$work/typed" 2>"$work/paste.err" &
    local login=$!
    exec 9>"$work/typed"
    until address "$work/paste.err" >/dev/null; do
        kill -0 "$login" 2>/dev/null || { cat "$work/paste.err"; return 1; }
        sleep 0.05
    done
    "$2" "$(address "$work/paste.err")" >&9
    exec 9>&-
    wait "$login" || { cat "$work/paste.err"; return 1; }
}

check "an account with a password is created" create bob
check "a group is created" cloudsync group create design
check "ann signs in through the provider" says "You can close this page" sign_in_with_browser ann
check "ann gets an account" says "user/ann" as ann whoami
check "ann gets a home" as ann put README.md /README.md
check "ann joins the group in her claim" says "user/ann" cloudsync group members design
is 7 ann-lee
check "she signs in under a new name from a machine without a browser" sign_in_by_paste ann2 back
check "she gets the same account" says "user/ann" as ann2 whoami
check "she leaves the group when the claim is gone" exits 1 says "user/ann" cloudsync group members design
is 8 bob
check "a matching name does not grant an existing account" says "admin user link bob --subject ID" sign_in_with_browser eve
check "the refusal shows the user's provider ID" says "at the provider is 8" sign_in_with_browser eve
check "linking by a user-chosen name is refused" says "could claim the name bob" cloudsync admin user link bob
check "that refusal exits with code 1" exits 1 cloudsync admin user link bob
check "the account is linked to a provider ID" cloudsync admin user link bob --subject 8
is 10 bob
check "another user named bob is refused" says "your ID at the provider is 10" sign_in_with_browser eve
is 8 robert
check "bob signs in whatever his name at the provider" sign_in_with_browser bob2
check "he gets bob's account" says "user/bob" as bob2 whoami
web=$(sed -n 's/^In a browser: //p' "$work/up.out")
# browse_with_cookies PATH: browses with cookies, and prints the final URL and the signed-in user.
browse_with_cookies() {
    python3 - "$web" "$1" <<'PYTHON'
import sys, urllib.request
from http.cookiejar import CookieJar
web, path = sys.argv[1:]
browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(CookieJar()))
print(browser.open(web + path).url.removeprefix(web))
print(browser.open(web + "/api/v1/session").read().decode())
PYTHON
}
check "the web application offers the provider" says '{"provider":true}' curl -s "$web/api/v1/sign-in"
check "bob signs in there with a browser" says '"login":"bob"' browse_with_cookies "/api/v1/sign-in/provider?then=/files/a"
check "he is redirected to the requested page" says "/files/a" browse_with_cookies "/api/v1/sign-in/provider?then=/files/a"
check "redirects stay within the application" says '/' browse_with_cookies "/api/v1/sign-in/provider?then=//example.org"
check "a callback without a pending sign-in is refused" \
    says "begin again" curl -s "$web/api/v1/sign-in/return?code=x&state=y"
printf '{"sub": "9", "aud": ["cloudsync", "project"], "azp": "cloudsync", "user_info": {"preferred_username": "dora"}}' >"$work/person.json"
check "dora signs in with a minimal ID token" sign_in_with_browser dora
check "she is still identified" says "user/dora" as dora whoami
check "the audit log records the link" says "account.linked" cloudsync admin audit
check "a forged code is refused" says "does not know this code" sign_in_by_paste carl guess
kill "$provider"
check "an unreachable provider is reported" says "cannot be reached" sign_in_by_paste carl guess
check "existing sessions keep working" as ann ls /
print_totals
