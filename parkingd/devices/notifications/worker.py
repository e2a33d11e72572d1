"""A process that makes one delivery: a job on standard input, and its `Result` on standard output.

A separate process has three advantages. The memory of the library Apprise is freed when it exits,
it does not hold the daemon's interpreter lock, and it can be killed if a service hangs.

A long message is sent in pieces. After each delivered piece, the process prints a provisional
result, and its time limit starts again. The last line of the output is the final result.
"""

import json
import os
import re
import signal
import sys
from collections.abc import Callable
from contextlib import redirect_stdout
from functools import partial
from ipaddress import ip_address
from urllib.parse import unquote, urlsplit
from urllib.request import Request, urlopen

from parkingd.devices.notifications.failures import root_cause
from parkingd.devices.notifications.result import Result
from parkingd.system.tls import client_context


def _call(url: str, *, is_check: bool) -> None:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError("a heartbeat needs the web address that your monitor shows")
    if parts.username or not re.fullmatch("[!-~]+", url):
        raise ValueError("it may have no login, no space and only ASCII characters")
    if not is_check:
        request = Request(url, headers={"User-Agent": "parkingd"})
        urlopen(request, timeout=10, context=client_context()).close()


def _notify(url: str, message: dict[str, str] | None, on_progress: Callable[[], None]) -> Result:
    # A heartbeat does not need Apprise.
    from parkingd.devices.notifications.delivery import MessageDelivery  # noqa: PLC0415

    delivery = MessageDelivery(url, on_progress)
    return delivery.send(**message) if message else Result(delivery.service_name)


def _is_of_this_machine(url: str) -> bool:
    try:
        host = urlsplit(url).hostname or ""
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False


def without_secrets(text: str, url: str) -> str:
    """The text with every part of the URL replaced by asterisks. Any part of a URL may be a secret,
    even its host."""
    rest = url.partition("://")[2] or url
    pieces = re.split("[/:@?&=,;]", rest)
    parts = {form for piece in pieces for form in (piece, unquote(piece)) if len(form) > 2}
    for part in sorted(parts, key=len, reverse=True):
        pattern = re.escape(part)
        if len(part) <= 5:  # A short part may also occur inside an ordinary word.
            pattern = rf"\b{pattern}\b"
        text = re.sub(pattern, "***", text)
    return text


def main() -> None:
    """Run the job on standard input. A job without a message only checks its URL."""
    job = json.load(sys.stdin)
    output = sys.stdout
    if _is_of_this_machine(job["url"]):  # A proxy would get the message, and call its own machine.
        os.environ["no_proxy"] = "*"

    def report(result: Result) -> None:
        signal.alarm(job["timeout_s"])  # This also ends the process of a daemon that was killed.
        output.write(json.dumps(result) + "\n")
        output.flush()

    result = Result()
    report(result)
    try:
        with redirect_stdout(sys.stderr):
            if job["is_heartbeat"]:
                _call(job["url"], is_check=job["message"] is None)
            else:
                on_progress = partial(report, Result(is_partial=True))
                result = _notify(job["url"], job["message"], on_progress)
    except Exception as failure:  # noqa: BLE001 - the daemon reports it
        result = Result(error=root_cause(failure))
    report(result._replace(error=without_secrets(result.error, job["url"])))


if __name__ == "__main__":
    main()
