"""Runs `parkingd install` on a terminal, and interrupts it while it stops the node.

Usage, on a test machine: interrupt.py close|ctrl-c|SIGNAL COMMAND...
"""

import contextlib
import os
import pty
import re
import subprocess
import sys
from pathlib import Path


def holder(lock: str) -> str:
    inode, locks = os.stat(lock).st_ino, Path("/proc/locks").read_text()
    return re.findall(rf"\d: FLOCK +\w+ +WRITE (\d+) \S+:{inode} ", locks)[0]


def main(how: str, *command: str) -> None:
    pid, terminal = pty.fork()
    if not pid:
        os.execvp(command[0], command)
    shown = b""
    while b"- stop" not in shown:
        shown += os.read(terminal, 4096)
    installer = holder("/run/parkingd-install.lock")
    while how == "KILL" and not subprocess.call(["systemctl", "-q", "is-active", "parkingd"]):
        pass
    if how == "close":
        os.close(terminal)
    elif how == "ctrl-c":
        os.write(terminal, b"\x03")
    else:
        subprocess.run(["sudo", "sh", "-c", f"kill -{how} {installer}"], check=True)
    with contextlib.suppress(OSError):
        while more := os.read(terminal, 4096):
            shown += more
    print(shown.decode(), os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))


if __name__ == "__main__":
    main(*sys.argv[1:])
