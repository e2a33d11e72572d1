#!/bin/sh
# Opens the barrier of one gate for every car that is admitted there.
#
#   examples/barrier_relay.sh GATE CMD ARG...
#   examples/barrier_relay.sh 1 usbrelay BITFT_1=1
#
# Run this beside the daemon of that gate: it runs CMD for each car. An event that is late, because
# the daemon or the network was down, is ignored: the driver has pressed the button again by then.
#
# It is for an input that must not get a second pulse, and does not fail over. On an open-only input,
# let the nodes open the barrier: docs/lane/barrier.md.
set -eu
gate=$1
shift

# shellcheck disable=SC2016 # These are variables of the inner shell.
exec parkingd-ctl watch --type admitted --kill-after 5 -- sh -c '
    [ "$PARKINGD_GATE" = "$0" ] || exit 0
    [ $(($(date +%s) - $(date -d "$PARKINGD_TIME" +%s))) -le 10 ] || { echo too late; exit 1; } >&2
    exec "$@"' "$gate" "$@"
