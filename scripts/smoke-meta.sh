#!/usr/bin/env bash
# The quick faults of scripts/accept-meta.sh: a removed, rolled-back or damaged store, and a frozen leader.
exec "$(dirname "$0")/accept-meta.sh" short
