"""Structured logging for the daemon: one event per line, as text on a terminal, otherwise JSON.

How it works. The lower layers log with the standard library, passing the event name as the message
and its values in ``extra``::

    log.warning("mdns_off", extra={"values": {"reason": reason}})
    log.warning("frame_refused", extra={"values": {"reason": reason}, "limit_key": reason})

A record with a ``limit_key`` is rate-limited to one per interval and key; the next record that
passes reports how many were dropped (``suppressed``). One handler serves the whole process, so
libraries log in the same format. Tracebacks shrink to one value unless the level is ``debug``.
After `log_only_json`, whatever else the process prints becomes a record too.

Invariants: one record is one line, whatever untrusted text a value holds (control characters are
escaped); writing a log line never raises.
"""

import io
import json
import logging
import os
import sys
import time
import traceback
from collections import OrderedDict
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import Final, TextIO, cast

from parkingd.cli.text.colours import coloured
from parkingd.cli.text.error_text import message
from parkingd.cli.text.queued_output import QueuedStream
from parkingd.system.time_zones import machine_zone

LIMIT_INTERVAL_S: Final = 10.0
LIMIT_KEYS_MAX: Final = 256
"""Unauthenticated peers can cause new keys, so their number is bounded. The key that passed least
recently is evicted first.
"""

_PRIORITIES: Final = {"DEBUG": "<7>", "WARNING": "<4>", "ERROR": "<3>", "CRITICAL": "<2>"}
"""journald takes these prefixes off a line: see sd-daemon(3). Its default is info."""

_STYLES: Final = {
    "debug": "dim",
    "info": "good",
    "warning": "warn",
    "error": "bad",
    "critical": "critical",
}
_QUIET_LIBRARIES: Final = ("zeroconf",)
"""These libraries warn about conditions that the daemon already reports."""


class RateLimit:
    """Lets one record per key and interval pass and counts the others."""

    def __init__(
        self, interval_s: float = LIMIT_INTERVAL_S, clock_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._interval_s = interval_s
        self._clock_s = clock_s
        self._keys: OrderedDict[str, tuple[float, int]] = OrderedDict()
        """Key -> when a record last passed, and how many were suppressed since; oldest first."""

    def suppressed(self, key: str) -> int | None:
        """Count a record with this key. Returns None if it must be suppressed, and otherwise the
        number of records that were suppressed before it."""
        now_s = self._clock_s()
        passed_s, dropped = self._keys.get(key, (float("-inf"), 0))
        if now_s - passed_s < self._interval_s:
            self._keys[key] = (passed_s, dropped + 1)
            return None
        self._keys[key] = (now_s, 0)
        self._keys.move_to_end(key)
        if len(self._keys) > LIMIT_KEYS_MAX:
            self._keys.popitem(last=False)
        return dropped


def configure_logging(
    level: str, format: str | None, stream: TextIO, node: str | None = None
) -> logging.Handler:
    """Send every log record of this process to ``stream``, and nowhere else. Returns the handler.

    ``level``: the minimum level of parkingd's own records: debug, info, warning or error. Libraries
    log at warning and above. ``format``: ``text``, ``json``, or None for text on a terminal and
    JSON elsewhere. ``node``: the name in each line of JSON.
    """
    terminal = stream.isatty()
    traces = level == "debug"
    handler = logging.StreamHandler(stream)
    formatter: _EventFormatter = _JsonFormatter(node, traces=traces)
    if (format or ("text" if terminal else "json")) == "text":
        formatter = _TextFormatter(colour=terminal and _colour_wanted(), traces=traces)
    formatter.has_priority = is_journal(stream)
    handler.setFormatter(formatter)
    handler.addFilter(_limit_filter(RateLimit()))
    if isinstance(stream, QueuedStream):
        stream.set_loss_formatter(lambda count: handler.format(_lost_lines_record(count)))
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(logging.WARNING)
    logging.getLogger("parkingd").setLevel(level.upper())
    for library in _QUIET_LIBRARIES:
        logging.getLogger(library).setLevel(logging.WARNING if traces else logging.CRITICAL)
    logging.raiseExceptions = False  # A full disk behind standard error must not cause more output.
    logging.captureWarnings(True)
    return handler


def log_only_json(level: str, node: str | None) -> None:
    """Log JSON to standard error, and turn everything else that Python writes to either standard
    stream into records. Call it again after the streams have been replaced."""
    stream = sys.stderr.target if isinstance(sys.stderr, _LoggedStream) else sys.stderr
    handler = configure_logging(level, "json", stream, node)
    sys.stdout = sys.stderr = cast(TextIO, _LoggedStream(stream, handler))


class _LoggedStream(io.TextIOBase):
    """A text stream that logs each line as the event ``output``."""

    def __init__(self, target: TextIO, handler: logging.Handler) -> None:
        super().__init__()
        self.target = target
        self.handler = handler
        self._partial_line = ""

    def write(self, text: str) -> int:
        """Log the lines that are complete."""
        *lines, self._partial_line = (self._partial_line + text).split("\n")
        for line in filter(str.strip, lines):
            self.handler.handle(_record(logging.WARNING, "output", text=line))
        return len(text)

    def flush(self) -> None:
        """Also log an incomplete line."""
        self.write("\n")

    def fileno(self) -> int:
        """The descriptor of the log."""
        return self.target.fileno()


def is_journal(stream: TextIO) -> bool:
    """Whether journald reads this stream. ``JOURNAL_STREAM`` must name this very stream, because
    a child process with redirected output inherits the variable too."""
    try:
        status = os.fstat(stream.fileno())
    except OSError, ValueError:
        return False
    return os.environ.get("JOURNAL_STREAM") == f"{status.st_dev}:{status.st_ino}"


def print_fatal(reason: str, hint: str) -> None:
    """Write the reason why the process ends, and its remedy, to standard error."""
    if isinstance(sys.stderr, _LoggedStream):
        sys.stderr.handler.handle(_record(logging.ERROR, "fatal", reason=reason, hint=hint))
        return
    priority = _PRIORITIES["ERROR"] if is_journal(sys.stderr) else ""
    line = f"parkingd: {reason}; {hint}" if hint else f"parkingd: {reason}"
    print(priority + message(line), file=sys.stderr)


def _lost_lines_record(count: int) -> logging.LogRecord:
    """The record that reports how many lines were dropped because the reader was blocked."""
    return _record(logging.WARNING, "lines_lost", count=count)


def _record(level: int, event: str, **values: object) -> logging.LogRecord:
    fields = {"levelno": level, "levelname": logging.getLevelName(level), "name": "parkingd"}
    return logging.makeLogRecord(fields | {"msg": event, "values": values})


def _colour_wanted() -> bool:
    return not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def _limit_filter(limit: RateLimit) -> Callable[[logging.LogRecord], bool]:
    def passes(record: logging.LogRecord) -> bool:
        key = getattr(record, "limit_key", None)
        if key is None:
            return True
        dropped = limit.suppressed(f"{record.msg} {key}")
        record.suppressed = dropped
        return dropped is not None

    return passes


class _EventFormatter(logging.Formatter):
    """Reads a log record as an event with values."""

    def __init__(self, *, traces: bool) -> None:
        super().__init__()
        self._traces = traces
        self.has_priority = False

    def format(self, record: logging.LogRecord) -> str:
        """The record as one line. For journald, the line begins with its priority."""
        priority = _PRIORITIES.get(record.levelname, "") if self.has_priority else ""
        return priority + self.formatMessage(record)

    def values(self, record: logging.LogRecord) -> dict[str, object]:
        """All values to show after time, level and event."""
        given = getattr(record, "values", None)
        values: dict[str, object] = dict(given) if isinstance(given, Mapping) else {}
        if record.name.split(".")[0] != "parkingd":
            values["logger"] = record.name
        if getattr(record, "suppressed", None):
            values["suppressed"] = getattr(record, "suppressed", 0)
        if record.exc_info and record.exc_info[1] is not None:
            error = record.exc_info[1]
            values["error"] = f"{type(error).__name__}: {error}"
            if self._traces:
                values["traceback"] = "".join(traceback.format_exception(error))
        return values


class _TextFormatter(_EventFormatter):
    """``12:34:56.789 WARNING mdns_off reason="No such device"``, in local time.

    A value that is None is left out; the items of a list are separated by commas.
    """

    def __init__(self, *, colour: bool, traces: bool) -> None:
        super().__init__(traces=traces)
        self._colour = colour

    def formatMessage(self, record: logging.LogRecord) -> str:
        """The record as one line."""
        at = datetime.fromtimestamp(record.created, machine_zone())
        level = record.levelname.lower()
        shown = f"{level.upper():<7}"
        if self._colour and level in _STYLES:
            shown = coloured(shown, _STYLES[level])
        words = [f"{at:%H:%M:%S}.{at.microsecond // 1000:03}", shown, _line(record.getMessage())]
        values = self.values(record).items()
        words += [f"{key}={_word(value)}" for key, value in values if value is not None]
        return " ".join(words)


class _JsonFormatter(_EventFormatter):
    """One JSON object: ts (RFC 3339, UTC), level, node, event, then the values."""

    def __init__(self, node: str | None, *, traces: bool) -> None:
        super().__init__(traces=traces)
        self._node = node

    def formatMessage(self, record: logging.LogRecord) -> str:
        """The record as one line of ASCII."""
        at = datetime.fromtimestamp(record.created, UTC)
        head: dict[str, object] = {
            "ts": f"{at:%Y-%m-%dT%H:%M:%S}.{at.microsecond // 1000:03}Z",
            "level": record.levelname.lower(),
            "node": self._node,
            "event": record.getMessage(),
        }
        values = {str(key): value for key, value in self.values(record).items() if key not in head}
        return json.dumps(head | values, default=str)


def _line(text: str) -> str:
    return text if text.isprintable() else json.dumps(text)


def _word(value: object) -> str:
    text = ",".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
    if text and text.isprintable() and not any(mark in text for mark in ' "='):
        return text
    return json.dumps(text, ensure_ascii=not text.isprintable())
