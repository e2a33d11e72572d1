#!/bin/sh
# Posts every event to a web address as JSON.
#
#   examples/webhook.sh URL [FLAGS of parkingd-ctl watch]
#   examples/webhook.sh https://example.org/parking --type admitted,exited
#
# If the server does not respond, or responds with 5xx, curl retries twice. An event that the server
# did not accept is reported and counted, and the next one is posted. With --stop-on-error the
# script exits instead, and prints the --from value to resume with.
set -eu
url=$1
shift

exec parkingd-ctl watch "$@" -- curl --silent --show-error --fail --max-time 2 \
    --retry 2 --retry-delay 1 --retry-connrefused \
    --header 'Content-Type: application/json' --data-binary @- --output /dev/null --url "$url"
