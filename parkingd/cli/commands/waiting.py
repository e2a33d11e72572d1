"""`wait`: waits until conditions hold, also for a daemon that has yet to start."""

import re
import time
from typing import Any, Final

from parkingd.carpark.api.conditions import COUNTED, FLAGS
from parkingd.cli.session.ctl_session import (
    EXIT_TIMED_OUT,
    Session,
)
from parkingd.cli.text.flag_parser import did_you_mean
from parkingd.client.answers import Wait
from parkingd.client.control.codes import CODE_NO_DAEMON
from parkingd.client.errors import Error
from parkingd.client.operations.conventions import (
    CONDITION_FORMS,
    condition_of,
)
from parkingd.client.operations.local_wait import await_equal
from parkingd.client.records import answer_to, as_document
from parkingd.errors import UsageError

START_POLL_S: Final = 0.1
"""How often `wait` polls for a daemon that has not started yet."""


def run_wait(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    conditions = [parse_condition(text) for text in session.args.conditions or ()]
    if not conditions:
        raise UsageError("a condition to wait for is missing", "parkingd-ctl wait --for ready")
    answer = _wait_with_retries(session, {"conditions": conditions})
    status = session.emit(as_document(answer))
    if not answer.met:
        return EXIT_TIMED_OUT
    return status


def _wait_with_retries(session: Session, args: dict[str, Any]) -> Wait:
    """Send the `wait` request, retrying until the timeout while no daemon is running."""
    until_s = time.monotonic() + session.timeout_s
    is_reported = False
    while True:
        try:
            answer = answer_to(Wait, session.call, "wait", args)
            choice = session.choice
            return await_equal(session.call, choice, args, answer) if choice else answer
        except Error as error:
            is_late = time.monotonic() + START_POLL_S >= until_s
            if error.code != CODE_NO_DAEMON or is_late or session.is_remote:  # That has retried.
                raise
            if not is_reported and session.output == "table":
                session.note(error.code, f"{error.reason}: waiting for it")
                is_reported = True
        time.sleep(START_POLL_S)


def parse_condition(text: str) -> list[str | int | bool]:
    """Parse a condition like `condition_of`, but raise UsageError with a suggestion."""
    condition = condition_of(text)
    if condition is not None:
        return condition
    key = re.split("[<>=]", text, maxsplit=1)[0].strip()
    if key in COUNTED:
        suggestion = f"{key} takes a whole number, as in {key}=3 or {key}>=3."
    elif key in FLAGS:
        suggestion = f"{key} takes no value."
    else:
        suggestion = did_you_mean(key, (*COUNTED, *FLAGS))
    raise UsageError(
        f"{text!r} is not a valid condition",
        f"{suggestion} Use {CONDITION_FORMS}".lstrip(),
    )
