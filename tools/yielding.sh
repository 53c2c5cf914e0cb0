#!/bin/sh
# Runs a command that yields the processor to others: `yielding.sh COMMAND…`. It needs a session of its own.

# Where Linux shares the processor between sessions, `nice` alone ranks only the processes within one.
{ echo 10 >/proc/self/autogroup; } 2>/dev/null
exec nice -n 10 "$@"
