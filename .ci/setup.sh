# shellcheck shell=bash
# What .ci/run and .ci/search share. Sourcing it changes to the repository's root, and gives the
# script a scratch folder with a home and a bin directory of its own.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

scratch=$(mktemp -d)
clean_up() {
    local job
    for job in $(jobs -pr); do kill -- "-$job" 2>/dev/null || true; done
    rm -rf "$scratch"
}
trap clean_up EXIT
export HOME="$scratch/home" XDG_RUNTIME_DIR="$scratch/run" PATH="$scratch/bin:$PATH"
mkdir -m 0700 "$HOME" "$XDG_RUNTIME_DIR" "$scratch/bin"

step() { printf '\n== %s (%d s since the start)\n' "$1" "$SECONDS"; }

timed() { # NAME COMMAND...: a step that `print_times` lists
    local began=$SECONDS
    step "$1"
    "${@:2}"
    printf '%6d s  %s\n' "$((SECONDS - began))" "$1" >>"$scratch/times"
}

print_times() { cat "$scratch/times"; }

require_part() { # NAME: the script defines `usage`, and a function for each part
    if ! declare -F "part_$1" >/dev/null; then
        echo "unknown part '$1'" >&2
        usage >&2
        exit 2
    fi
}

# For whatever comes from a network.
retry() { "$@" || "$@" || "$@"; }

# Program -> the Debian packages that provide it.
declare -A INSTALLED=(
    [certutil]=libnss3-tools [chromium]="chromium fonts-dejavu-core" [curl]=curl
    [dnsmasq]=dnsmasq-base [dockerd]=docker.io
    [fish]=fish [ip]=iproute2 [lighttpd]=lighttpd [mandoc]=mandoc [mbpoll]=mbpoll
    [mkfs.ext4]=e2fsprogs [mmdebstrap]=mmdebstrap
    [mosquitto]=mosquitto [mosquitto_pub]=mosquitto-clients [mount]=mount [nft]=nftables
    [keepalived]=keepalived [openssl]=openssl [shellcheck]=shellcheck [systemd-analyze]=systemd
    [strace]=strace [tmux]=tmux [zsh]=zsh
)
# These are only unpacked, because their packages would start services.
declare -A UNPACKED=([etcd]=etcd-server [etcdctl]=etcd-client [nginx]=nginx [promtool]=prometheus)

apt_get() { DEBIAN_FRONTEND=noninteractive apt-get -qq -o Acquire::Retries=3 "$@"; }

need() { # PROGRAM...: install those that are missing
    local program packages=() unpack=() more
    for program; do
        if command -v "$program" >/dev/null; then
            continue
        elif [[ -v UNPACKED[$program] ]]; then
            unpack+=("$program")
        else
            read -ra more <<<"${INSTALLED[$program]}"
            packages+=("${more[@]}")
        fi
    done
    if ((${#packages[@]} + ${#unpack[@]})); then apt_get update; fi
    if ((${#packages[@]})); then apt_get install -y --no-install-recommends "${packages[@]}"; fi
    for program in "${unpack[@]}"; do
        (
            cd "$scratch"
            apt_get download "${UNPACKED[$program]}"
            dpkg -x "${UNPACKED[$program]}"_*.deb "$program.deb"
            mv "$program.deb"/usr/*bin/"$program" bin
        )
    done
}

# Debian's own Python and Node.js are too old. If the machine lacks the right versions, they come
# from conda-forge. They are kept in the clone, because .venv outlives the scratch folder.
need_languages() {
    local python_version node_version folder=$PWD/build/languages
    python_version=$(<.python-version)
    node_version=$(sed -nE 's/.*"node": ">=([0-9]+)".*/\1/p' package.json)
    if [[ $(python3 -V 2>&1) == "Python $python_version."* && $(node -v 2>&1) == "v$node_version."* ]]; then
        return
    fi
    [[ -d $folder/bin ]] || retry micromamba create --quiet --yes --channel conda-forge \
        --prefix "$folder" "python=$python_version" "nodejs=$node_version"
    ln -s "$folder"/bin/{node,npm} "$scratch/bin"
    # Not a symbolic link: a virtual environment would point to it.
    printf '#!/bin/sh\nexec %q "$@"\n' "$folder/bin/python3" >"$scratch/bin/python3"
    chmod +x "$scratch/bin/python3"
}

conda_install() { # NAME PACKAGE...
    [[ -d $scratch/$1/bin ]] ||
        retry micromamba create --quiet --yes --channel conda-forge --prefix "$scratch/$1" "${@:2}"
}

need_programs() { # those that the tests of the gate call
    require_root
    need certutil chromium curl dnsmasq etcd etcdctl fish ip keepalived lighttpd mandoc mbpoll \
        mkfs.ext4 mosquitto mosquitto_pub mount nft nginx openssl promtool strace \
        systemd-analyze tmux zsh
    conda_install kube kubernetes-helm=4.2.0 kubernetes-client=1.34.3
    ln -sf "$scratch"/kube/bin/{helm,kubectl} "$scratch/bin"
}

# Every program is installed, so a test may be skipped only because it cannot run as root.
refuse_skips() { # LOG
    local skipped
    if skipped=$(grep '^SKIPPED' "$1" | grep -v ' root'); then
        printf 'these tests may not be skipped here:\n%s\n' "$skipped" >&2
        return 1
    fi
}

python=.venv/bin/python
run_tests() { # ARGUMENT...: pytest under $python
    "$python" -m pytest "$@" | tee "$scratch/pytest.log"
    refuse_skips "$scratch/pytest.log"
}

require_root() {
    if ((EUID != 0)); then
        echo "$0 needs root: it installs Debian packages and makes network namespaces" >&2
        exit 2
    fi
}
