#!/usr/bin/env bash
# Runs `parkingd restore` on the volumes of a StatefulSet: see operations.md.
#
#   k8s/restore.sh FILE [--dry-run] [--accept FAULT]
#   k8s/restore.sh --undo NUMBER [--dry-run]
#
# POD is the pod that made the backup, and NAMESPACE is its namespace.
set -euo pipefail

namespace=${NAMESPACE:-parking}
pod=${POD:-parkingd-0}
statefulset=${pod%-*}
saved=$statefulset.replicas # The number of pods, until they run again.

case ${1:--} in
    --undo) input=/dev/null ;;
    -*) echo "usage: $0 FILE | --undo NUMBER, and then flags of parkingd restore" >&2 && exit 2 ;;
    *) input=$1 && set -- - "${@:2}" ;;
esac

kube() { kubectl -n "$namespace" "$@"; }

close_volume() { kube delete pod parkingd-volume --ignore-not-found; }

open_volume() { # POD [MACHINE]: starts a temporary pod that has the volume of POD
    close_volume
    sed "s|IMAGE|$image|; s|CLAIM|data-$1|; s|MACHINE|${2:-}|" "$(dirname "$0")/volume-pod.yaml" |
        kube apply -f -
    kube wait --for=condition=Ready pod/parkingd-volume --timeout=120s
}

restore() { kube exec -i parkingd-volume -- parkingd restore "$@" < "$input"; }

scale_down() { # COUNT POD...: waits until these pods are gone
    local each
    kube scale "statefulset/$statefulset" --replicas="$1"
    for each in "${@:2}"; do
        kube wait --for=delete "pod/$each" --timeout=120s
    done
}

: < "$input"
kube get pvc "data-$pod"
claims=$(kube get pvc -o name)
read -ra pods <<< "$(echo "$claims" | sed -n "s|.*/data-\($statefulset-[0-9]*\)$|\1|p" | tr '\n' ' ')"
replicas=$(kube get statefulset "$statefulset" -o jsonpath='{.spec.replicas}')
image=$(kube get statefulset "$statefulset" -o jsonpath='{.spec.template.spec.containers[0].image}')
machine=$(kube get pod "$pod" --ignore-not-found -o jsonpath='{.spec.nodeName}')

# On the pod's machine, the volume can be opened while the pod still runs.
trap close_volume EXIT
open_volume "$pod" "$machine"
restore "$@" --name "$pod" --dry-run
[[ " $* " != *" --dry-run "* ]] || exit 0

if ((replicas > 1)) || [[ ! -s $saved ]]; then
    echo "$((replicas > 0 ? replicas : ${#pods[@]}))" > "$saved"
fi
# The first pod leaves last, so that the database which an undo returns to has every car.
read -ra later <<< "$(printf '%s\n' "${pods[@]}" | sed '/-0$/d' | tr '\n' ' ')"
((replicas <= 1)) || scale_down 1 "${later[@]}"
scale_down 0 "${pods[@]}"

restore "$@" --name "$pod"
input=/dev/null
for other in "${pods[@]}"; do
    if [[ $other != "$pod" ]]; then
        open_volume "$other"
        restore --from-members > /dev/null
    fi
done
close_volume
trap - EXIT

kube scale "statefulset/$statefulset" --replicas="$(cat "$saved")"
rm "$saved"
kube rollout status "statefulset/$statefulset"
