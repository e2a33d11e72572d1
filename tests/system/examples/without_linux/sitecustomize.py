"""Hides what Python on macOS may lack, in each process that has this folder in ``PYTHONPATH``."""

import errno
import importlib
import os
import re
import sys

MISSING = {
    "select": r"e?poll|E?POLL.*",
    "os": r"fdatasync|pipe2|posix_fa.*|POSIX_FADV.*|sched_[gs]et.*|(eventfd|memfd|pidfd|timerfd).*"
    r"|.*xattr|getrandom|[gs]etres[ug]id|copy_file_range|splice|waitid|unshare|setns"
    r"|O_(DIRECT|NOATIME|PATH|TMPFILE)",
    "socket": r"AF_(PACKET|NETLINK)|MSG_(NOSIGNAL|MORE)|SOCK_(CLOEXEC|NONBLOCK)"
    r"|SO_(PEERCRED|PASSCRED|BINDTODEVICE|MARK)|TCP_(INFO|USER_TIMEOUT|KEEPIDLE|CORK|QUICKACK)",
    "time": r"CLOCK_(BOOTTIME|TAI)|pthread_getcpuclockid",
    "signal": r"SIG(PWR|RTMIN|RTMAX)|sigtimedwait|sigwaitinfo|pidfd_send_signal",
    "resource": r"prlimit|RUSAGE_THREAD",
    "fcntl": r"F_[GS]ETPIPE_SZ",
    "mmap": r"MAP_POPULATE|MADV_(HUGEPAGE|DONTDUMP)",
}


def hide_kernel_files(event, args):
    if event in ("open", "os.listdir", "os.scandir") and re.match(r"/(proc|sys)/", str(args[0])):
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), args[0])


class PlatformOfProduct(type(sys)):
    """Only parkingd sees ``darwin``, because its libraries must still talk to this kernel."""

    @property
    def platform(self):
        caller = sys._getframe(1).f_globals.get("__name__", "")
        return "darwin" if caller.startswith("parkingd") else "linux"


# `selectors` keeps epoll as a stand-in for kqueue.
selectors = importlib.import_module("selectors")
selectors.select = type(sys)("select")
vars(selectors.select).update(vars(importlib.import_module("select")))
del selectors.PollSelector, selectors.EpollSelector

for module_name, pattern in MISSING.items():
    module = importlib.import_module(module_name)
    for name in [it for it in vars(module) if re.fullmatch(pattern, it)]:
        delattr(module, name)
if hasattr(os, "process_cpu_count"):  # `os` does the same where it lacks `sched_getaffinity`.
    os.process_cpu_count = os.cpu_count
sys.addaudithook(hide_kernel_files)
del sys.platform  # Newer interpreters would cache this value, and skip the property.
sys.__class__ = PlatformOfProduct
