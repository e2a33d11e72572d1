#!/bin/sh
# A stand-in for systemctl that runs the real daemon. Like systemd, it knows a changed unit only
# after daemon-reload. If /run/systemd/fault exists, the next start runs that script and fails.
set -eu
cd /run/systemd
unit=/usr/local/lib/systemd/system/parkingd.service
enabled=/etc/systemd/parkingd.enabled

is_running() { ! flock --nonblock running true; }

start() {
    if is_running; then return; fi
    install --directory --mode=0700 --owner=parkingd /var/lib/parkingd/ /run/parkingd
    if [ -e fault ]; then
        sh -e fault
        mv fault failed
        return
    fi
    command=$(sed -n 's/^ExecStart=//p' loaded | tail -n 1)
    install --mode=0400 --owner=parkingd /etc/parkingd/cookie cookie
    export PARKINGD_COOKIE_FILE=/run/systemd/cookie
    exec 9>running
    flock 9
    setpriv --reuid=parkingd --regid=parkingd --clear-groups sh -c "exec $command" >log 2>&1 &
    echo $! >pid
}

stop() {
    if is_running; then kill "$(cat pid)"; fi
    flock running rm -rf /run/parkingd
}

case $* in
--version) echo "systemd 252" ;;
daemon-reload) cat $unit $unit.d/*.conf >loaded || rm loaded ;;
"reset-failed parkingd.service") rm -f failed ;;
"enable parkingd.service") test -e $unit && touch $enabled ;;
"disable parkingd.service") rm -f $enabled ;;
"disable --now parkingd.service") rm -f $enabled && stop ;;
"start --no-block parkingd.service") start ;;
"stop parkingd" | "stop parkingd.service") stop ;;
"stop parkingd-install-guard.service") rm guard ;;
show*"=ActiveState parkingd-install-guard.service") [ -e guard ] && echo active || echo inactive ;;
show*"=ActiveState parkingd.service") is_running && echo active || echo inactive ;;
show*"=LoadState parkingd.service") [ -e loaded ] && echo loaded || echo not-found ;;
show*"=Result parkingd.service") [ -e failed ] && echo exit-code || echo success ;;
show*"=StatusText parkingd.service") echo ;; # The daemon has no NOTIFY_SOCKET here.
show*"=UnitFileState parkingd.service") [ -e $enabled ] && echo enabled || echo disabled ;;
*) echo "the stand-in does not know: $*" >&2 && exit 1 ;;
esac
