#!/usr/bin/env bash
# A camera feeds `enter`: one plate per line on standard input; COMMAND opens the barrier.
#
#   read-plates | examples/camera.sh GATE COMMAND [ARGUMENT]...
#
# Each car gets a request id before the first attempt. While there is no response, or no node has
# decided, the script retries with the same id, so the car enters at most once. It prints one result
# line per plate. A car that is read again gets no second pulse: on a step-by-step input, that pulse
# would close the arm on the car.
set -u
gate=${1:?GATE is missing}
shift
: "${1:?COMMAND is missing}"
attempts=5
pause_s=${CAMERA_PAUSE_S:-0.5}

# Prints "admitted", "read_again", "again" (retry), or the reason of the denial.
ask() {
    local answer status
    # After -- the plate cannot be parsed as a flag.
    answer=$(parkingd-ctl enter --request-id "$2" --timeout 2 --json -- "$1" "$gate" 2>/dev/null)
    status=$?
    case "$status $answer" in
        0\ *'"decision": "admitted"'*)
            if [[ $answer == *'"read_again"'* ]]; then echo read_again; else echo admitted; fi ;;
        1\ *'"reason": "no_owner"'* | 1\ *'"reason": "not_ready"'* | 1\ *'"reason": "draining"'*)
            echo again ;;        # no node has decided
        3\ * | 4\ *) echo again ;; # no daemon, no response
        6\ *) echo again ;;        # the disk fails, or the node is leaving
        1\ *) sed -n 's/.*"reason": "\([a-z_]*\)".*/\1/p' <<<"$answer" ;;
        *) echo "exit status $status" ;;
    esac
}

while IFS= read -r plate || [[ -n $plate ]]; do
    plate=${plate%$'\r'}
    # Hide control characters, which a terminal would interpret.
    shown=${plate//[[:cntrl:]]/?}
    shown=${shown:0:64}
    id=$(tr -dc 0-9a-f </dev/urandom | head -c 32)
    result=again
    for ((attempt = 1; attempt <= attempts; attempt++)); do
        result=$(ask "$plate" "$id" </dev/null)
        [[ $result == again ]] || break
        sleep "$pause_s"
    done
    # Without </dev/null COMMAND could read the next plates.
    case $result in
        admitted)
            if "$@" </dev/null; then
                printf '%s: admitted\n' "$shown"
            else
                printf '%s: the barrier did not open\n' "$shown"
            fi ;;
        read_again) printf '%s: read again\n' "$shown" ;;
        again) printf '%s: nobody answered; repeat it with --request-id %s\n' "$shown" "$id" ;;
        *) printf '%s: denied, %s\n' "$shown" "$result" ;;
    esac
done
