#!/usr/bin/env bash
# Measures web app latency with Chromium and a local single-node cluster, printing one line per figure. Part of
# `make bench`; run it alone with make bench ARGS='--only browser'.
set -uo pipefail
cd "$(dirname "$0")/.."
case " $* " in
*" --smoke "*) exit 0 ;;
*"only browser"* | *"only=browser"*) ;;
*"--only"*) exit 0 ;;
esac
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
start >"$work/start.out" 2>&1
create ann || exit 1
CLOUDSYNC_WEB_URL=$(sed -n 's/^In a browser: //p' "$work/up.out")
ANN_PASSWORD=$(cat "$work/ann.password")
export CLOUDSYNC_WEB_URL ANN_PASSWORD CLOUDSYNC_WEB_BENCH=yes
tools/web.sh test >"$work/bench.out" 2>&1 || { tail -40 "$work/bench.out"; exit 1; }
sed -n 's/^.*figure /  /p' "$work/bench.out"
