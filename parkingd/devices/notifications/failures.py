"""Why an attempt of Apprise has failed, and whether another one could succeed.

Apprise returns no status and raises no error. Its log shows the exception that it is handling, and
the statuses are taken from the standard library, which is patched for the life of the worker.
"""

import logging
import os
import smtplib
import sys
from collections.abc import Callable
from http import HTTPStatus
from http.client import HTTPConnection, HTTPResponse
from types import MethodType
from typing import Final

_TRY_LATER: Final = (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY, HTTPStatus.TOO_MANY_REQUESTS)
_SMTP_PERMANENT: Final = range(500, 600)


def intercept(owner: type, name: str, wrapper: Callable[..., object]) -> None:
    """Replace a method by ``wrapper``, which gets the bound original before the arguments."""
    original = getattr(owner, name)

    def method(self: object, *args: object, **options: object) -> object:
        return wrapper(MethodType(original, self), *args, **options)

    setattr(owner, name, method)


def root_cause(error: BaseException) -> str:
    """The text of the first exception of the chain."""
    if isinstance(error, smtplib.SMTPResponseException):
        return f"{error.smtp_code} {os.fsdecode(error.smtp_error)}"
    if error.__context__ is not None:
        return root_cause(error.__context__)
    return getattr(error, "strerror", None) or str(error) or type(error).__name__


class Failures(logging.Handler):
    """The failures of this process since the last `clear`."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.first = ""
        self._are_permanent: list[bool] = []
        logging.getLogger("apprise").addHandler(self)
        intercept(HTTPConnection, "getresponse", self._get_response)

    @property
    def is_permanent(self) -> bool:
        """Whether there was a permanent refusal, and no other failure."""
        return bool(self._are_permanent) and all(self._are_permanent)

    def clear(self) -> None:
        """Begin a new attempt."""
        self.first = ""
        self._are_permanent.clear()

    def add(self, text: str, cause: BaseException | None) -> None:
        """Note a failure."""
        if cause is not None:
            text = f"{text} ({root_cause(cause)})"
            self._are_permanent.append(_is_permanent(cause))
        self.first = self.first or text

    def emit(self, record: logging.LogRecord) -> None:
        """Note a complaint of Apprise."""
        self.add(record.getMessage(), sys.exception())

    def _get_response(self, get_response: Callable[[], HTTPResponse]) -> HTTPResponse:
        response = get_response()
        if response.status >= 400:
            self._are_permanent.append(response.status < 500 and response.status not in _TRY_LATER)
        return response


def _is_permanent(error: BaseException) -> bool:
    if isinstance(error, smtplib.SMTPResponseException):
        return error.smtp_code in _SMTP_PERMANENT
    return isinstance(error, smtplib.SMTPNotSupportedError)
