#!/usr/bin/env bash
# Tests invitation emails and webhooks against real mail and web servers (scripts/mail_and_hooks.py).
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/web-clients.sh
export XDG_CONFIG_HOME=$work/config

issue_localhost_certificate
"$python" scripts/mail_and_hooks.py "$work" 2>"$work/receivers.log" &
receivers=$!
trap 'kill $receivers; finish' EXIT
until [ -e "$work/ports" ]; do kill -0 $receivers || { cat "$work/receivers.log"; exit 1; }; sleep 0.1; done
read -r mail hook <"$work/ports"

start >"$work/start.out" 2>&1
check "ann and bob have accounts" eval "create ann && create bob && signs_in ann && signs_in bob"
check "the cluster stops" stop TERM 0
url=http://127.0.0.1:$((port + 2))
check "a node with a mail server is up" serve '[web]' "listen = \"${url#http://}\"" "address = \"$url\"" 'invite = true' \
    "hook_ca_file = \"$work/ca.pem\"" '[mail]' "server = \"smtp://127.0.0.1:$mail\"" 'from = "CloudSync <files@example.org>"'

# post COOKIES PATH JSON
post() { curl -sS --fail-with-body -b "$work/$1.cookies" -c "$work/$1.cookies" "$url/api/v1/$2" --json "$3"; }
open_session() { post "$1" session "{\"login\": \"$2\", \"password\": \"$3\"}"; }
check "ann signs in" open_session ann ann "$(cat "$work/ann.password")"
check "she invites carol" eval "post ann invitations '{\"email\": \"Carol@example.org\"}' >'$work/invited.json'"
check "an email is sent" holds "$work/invited.json" 'v["is_sent"] and v["login"] == "carol@example.org"'
saved_mail() { cat "$work"/mail/new/*; }
check "the email is addressed to carol" says 'To: Carol@example.org' saved_mail
invitation=$("$python" -c 'import email, sys; print(email.message_from_file(sys.stdin).get_payload(decode=True).decode())' < <(saved_mail) | grep -o 'http.*/join#.*')
check "the email contains the invitation URL" [ "$invitation" = "$(value "$work/invited.json" 'v["url"]')" ]
first=${invitation##*:}
check "carol signs in" open_session carol carol@example.org "$first"
check "and chooses a password" post carol password "{\"old\": \"$first\", \"new\": \"carol likes long words\"}"
check "the invitation no longer works" says wrong_password open_session other carol@example.org "$first"
check "a second invitation is refused" says exists post ann invitations '{"email": "carol@example.org"}'

check "ann creates a webhook for her home" eval "as ann webhook create https://localhost:$hook/changes >'$work/secret'"
check "bob cannot create one there" exits 1 as bob --namespace '~ann' webhook create "https://localhost:$hook/changes"
check "ann's home changes" as ann mkdir /new
until_delivered() { until [ -s "$work/deliveries" ]; do kill -0 $receivers && [ ! -e "$work/refused" ] || { cat "$work/refused"; return 1; }; sleep 0.1; done; }
check "the webhook receives a signed event" until_delivered
check "the event has its type and journal position" \
    holds "$work/deliveries" 'v["type"] == "namespace.changed" and v["data"]["seq"] > 0'
as ann -o json webhook list >"$work/hooks.json"
check "the webhook reports no problem" holds "$work/hooks.json" 'v[0]["problem"] == ""'
check "the webhook is removed" as ann webhook remove "$(value "$work/hooks.json" 'v[0]["webhook"]')"
print_totals
