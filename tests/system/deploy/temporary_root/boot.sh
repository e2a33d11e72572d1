#!/bin/sh
# usage: boot.sh ROOT [SOURCE:]PATH...
# The first process of the namespaces. It shows each PATH, or its SOURCE, read-only in ROOT,
# prints its process id, and runs until its standard input ends.
set -eu
[ $$ = 1 ]
read -r outer_pid _ </proc/self/stat
root=$1
shift
for path; do
    mount --mkdir --bind --read-only "${path%:*}" "$root${path#*:}"
done
for device in null urandom; do
    touch "$root/dev/$device"
    mount --bind "/dev/$device" "$root/dev/$device"
done
mount --mkdir --types proc --read-only proc "$root/proc"
ln -s /proc/self/fd "$root/dev/fd"
ip link set lo up
exec chroot "$root" sh -c "echo $outer_pid; cat"
