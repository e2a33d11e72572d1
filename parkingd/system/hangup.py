"""Decides whether SIGHUP stops the daemon, and protects a starting daemon from it."""

import os
import signal


def is_in_terminal() -> bool:
    """Whether SIGHUP means that the terminal of this process has closed."""
    is_nohup = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    return not is_nohup and any(map(os.isatty, range(3)))


def ignore_reload_requests() -> None:
    """Without a terminal, ignore SIGHUP until the daemon installs its handler. systemd does not
    restart a process that this signal has ended."""
    if not is_in_terminal():
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
