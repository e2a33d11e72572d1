"""A process that makes one delivery: a job on standard input, and its result on standard output.

A process returns the memory of Apprise, shares no interpreter lock with the lanes, and can be ended
whatever a service does. Only this module imports Apprise.
"""

from __future__ import annotations

import json
import logging
import re
import signal
import sys
from contextlib import redirect_stdout
from typing import Final
from urllib.parse import unquote, urlsplit
from urllib.request import Request, urlopen

_FILE_OPTION: Final = re.compile(r"(?i)[?&;][\s+]*(template|(key|sub)file|pgp(key|pub|prv))[\s+]*=")
"""With these options, a user of the office could send away the files of the machine."""


class _Errors(logging.Handler):
    """Keeps the first complaint of Apprise, with the exception that it was handling."""

    first = ""

    def emit(self, record: logging.LogRecord) -> None:
        cause = sys.exception()
        self.first = self.first or record.getMessage() + (f" ({_root(cause)})" if cause else "")


def _root(error: BaseException) -> str:
    if error.__context__ is not None:
        return _root(error.__context__)
    return getattr(error, "strerror", None) or str(error) or type(error).__name__


def _call(url: str, *, is_check: bool) -> None:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError("a heartbeat needs the web address that your monitor shows")
    if parts.username or not re.fullmatch("[!-~]+", url):
        raise ValueError("it may have no login, no space and only ASCII characters")
    if not is_check:
        urlopen(Request(url, headers={"User-Agent": "parkingd"}), timeout=10).close()


def _notify(url: str, message: dict[str, str] | None) -> str:
    import apprise  # noqa: PLC0415 - a heartbeat does not need it

    if _FILE_OPTION.search(unquote(url)):
        raise ValueError("options that name a file are not allowed")
    logging.getLogger("apprise").addHandler(errors := _Errors(logging.WARNING))
    asset = apprise.AppriseAsset(
        app_id="parkingd", app_desc="parkingd", image_url_mask="", image_url_logo=""
    )
    if (service := apprise.Apprise.instantiate(url, asset)) is None:
        raise ValueError(errors.first or "Apprise has no such service")
    if message and not apprise.Apprise(service).notify(
        message["body"], message["title"], message["tone"], body_format="text"
    ):
        raise ValueError(errors.first or "the service has refused the message")
    return str(service.service_name)


def without_secrets(text: str, url: str) -> str:
    """Any part of a URL may be a secret, even its host."""
    rest = url.partition("://")[2] or url
    parts = {form for it in re.split("[/:@?&=,;]", rest) for form in (it, unquote(it)) if form[2:]}
    for part in sorted(parts, key=len, reverse=True):
        text = re.sub(re.escape(part) if part[5:] else rf"\b{re.escape(part)}\b", "***", text)
    return text


def main() -> None:
    """A job without a message only checks its URL."""
    job = json.load(sys.stdin)
    signal.alarm(job["timeout_s"])  # This also ends the process of a daemon that was killed.
    service = error = ""
    try:
        with redirect_stdout(sys.stderr):
            if job["is_heartbeat"]:
                _call(job["url"], is_check=job["message"] is None)
            else:
                service = _notify(job["url"], job["message"])
    except Exception as failure:  # noqa: BLE001 - the daemon reports it
        error = without_secrets(_root(failure), job["url"])
    json.dump([service, error], sys.stdout)


if __name__ == "__main__":
    main()
