#!/usr/bin/env bash
# Two users and a guest use the web app in a real browser, on a fresh cluster. The steps are in apps/web/smoke.
set -uo pipefail
cd "$(dirname "$0")/.."
tools/web.sh || exit 1
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh

start --web 127.0.0.1:0 || exit 1
CLOUDSYNC_WEB_URL=$(grep -oE 'In a browser: http://[^ ]+' "$home/up.out" | cut -d' ' -f4)
[ -n "$CLOUDSYNC_WEB_URL" ] || { echo "the cluster does not say where browsers connect:"; cat "$home/up.out"; exit 1; }
create ann --name "Ann Lee" || exit 1
create bob || exit 1
ANN_PASSWORD=$(cat "$work/ann.password")
BOB_PASSWORD=$(cat "$work/bob.password")
export CLOUDSYNC_WEB_URL ANN_PASSWORD BOB_PASSWORD
tools/web.sh test
