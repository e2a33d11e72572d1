"""Check that all nodes report the same number of members and the same root.

Arguments: the nodes' operations ports, as http://host:port. The script polls until each node sees
all nodes alive and all roots are equal. Exit status 0 on success, 1 on timeout.
"""

import json
import sys
import time
import urllib.request

TIMEOUT_S = 60.0
PAUSE_S = 1.0
ANSWER_S = 3.0


def say(line):
    """Write a line to the pod's log."""
    sys.stdout.write(f"{line}\n")


def ask(node):
    """Return (members alive, root), or the error."""
    try:
        with urllib.request.urlopen(f"{node}/v1/status", timeout=ANSWER_S) as answer:
            status = json.load(answer)
        return int(status["members"]["alive"]), str(status["root"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        return f"{type(error).__name__}: {error}"


def main(nodes):
    """The exit status."""
    deadline_s = time.monotonic() + TIMEOUT_S
    while True:
        answers = {node: ask(node) for node in nodes}
        said = set(answers.values())
        if len(said) == 1 and next(iter(said))[0] == len(nodes):
            break
        if time.monotonic() > deadline_s:
            break
        time.sleep(PAUSE_S)
    for node, answer in answers.items():
        shown = answer if isinstance(answer, str) else f"{answer[0]} members, root {answer[1]}"
        say(f"{node}  {shown}")
    if len(said) == 1 and next(iter(said))[0] == len(nodes):
        say(f"all {len(nodes)} nodes see each other and hold the same record")
        return 0
    say(f"not all of {len(nodes)} nodes see each other and hold the same record")
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
