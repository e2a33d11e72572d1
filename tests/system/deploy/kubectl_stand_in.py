"""The part of kubectl that k8s/restore.sh uses, on folders of the working directory.

``volumes/data-POD`` is a volume, and ``replicas`` is the size of the StatefulSet. `exec` runs the
real program. Each call is appended to ``calls``, and the call number ``FAILING`` fails.
"""

import os
import re
import sys
from pathlib import Path

REPLICAS, MOUNTED, CALLS = Path("replicas"), Path("mounted"), Path("calls")


def main(words: list[str]) -> None:
    with CALLS.open("a") as calls:
        print(*words, file=calls)
    if str(len(CALLS.read_text().splitlines())) == os.environ.get("FAILING"):
        sys.exit(1)
    match words:
        case ["get", "pvc", "-o", "name"]:
            print(*(f"pvc/{it}" for it in sorted(os.listdir("volumes"))), sep="\n")
        case ["get", "statefulset", _, "-o", "jsonpath={.spec.replicas}"]:
            print(REPLICAS.read_text())
        case ["scale", _, count]:
            REPLICAS.write_text(count.removeprefix("--replicas="))
        case ["apply", "-f", "-"]:
            MOUNTED.write_text(re.findall(r"claimName: (\S+)", sys.stdin.read())[0])
        case ["delete", "pod", "parkingd-volume", _]:
            MOUNTED.unlink(missing_ok=True)
        case ["exec", "-i", "parkingd-volume", "--", *command]:
            os.environ["PARKINGD_DATA_DIR"] = os.path.abspath(f"volumes/{MOUNTED.read_text()}")
            os.execv(sys.executable, [sys.executable, "-m", *command])
        case ["get" | "wait" | "rollout", *_]:
            pass
        case _:
            sys.exit(f"unknown command: {words}")


if __name__ == "__main__":
    main(sys.argv[3:])
