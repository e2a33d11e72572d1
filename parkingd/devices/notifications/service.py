"""Runs one `worker` process for each delivery and each check of a URL."""

import asyncio
import json
import os
import re
import secrets
import signal
import sys
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import replace
from subprocess import DEVNULL, PIPE
from textwrap import shorten
from typing import Final

from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.core.lot.device_tables import PASSWORDS
from parkingd.core.lot.devices import Recipient
from parkingd.core.lot.recipients import HEARTBEAT
from parkingd.core.remarks import Coded
from parkingd.devices.feed import DeviceFeed
from parkingd.devices.notifications.result import Result
from parkingd.formats.documents.printable import printable
from parkingd.protocol.api.effects import Notify
from parkingd.protocol.api.facts import Fact, Notified
from parkingd.protocol.api.outcome import ErrorCode, Failure

TIMEOUT_S: Final = 25
WORKERS_MAX: Final = 2
"""The maximum number of worker processes. Each takes about 55 MB. With one, a service that hangs
would delay the others."""
TITLE_LENGTH_MAX: Final = 120

_EXAMPLES: Final = (
    "it begins with its service: mailtos:// for e-mail, ntfys://, tgram://, or jsons:// for a "
    "webhook; see docs/operate/notifications.md"
)
_WEBHOOK: Final = (
    "for a webhook, write json:// in place of http://, or jsons:// in place of https://; for a "
    "monitor, add --heartbeat"
)


def message_of(
    order: Notify, car_park: str, node: str, office: str | None = None
) -> dict[str, str]:
    """The texts for Apprise. Some services show no title, so the body names the car park too.
    ``office``: the URL of this node's office, if it serves one."""
    sender = node if car_park == "default" else f"{node} of {car_park}"
    car_park = "parkingd" if car_park == "default" else car_park
    paragraphs = list(order.paragraphs)
    office = office or order.office
    link = f"{office}#gates={order.gate}&at={order.car_ms}" if order.gate and office else ""
    if link:
        paragraphs.append(("Open the barrier, or dismiss the driver:", link))
    elif order.gate:
        paragraphs.append((f"`parkingd-ctl gate pulse {order.gate}` opens the barrier.",))
    paragraphs.append((f"Sent by {sender}.",))
    return {
        "title": shorten(
            _plain(f"{car_park}: {order.title}"), TITLE_LENGTH_MAX, placeholder=" ..."
        ),
        "body": "\n\n".join("\n".join(map(_plain, lines)) for lines in paragraphs),
        "tone": order.tone,
        "link": link,
    }


def _plain(text: str) -> str:
    """Make a text safe to post in a chat. A zero-width space keeps the chat from seeing a mention.
    Apprise itself escapes HTML and Markdown."""
    return re.sub(r"(?<!\w)@|@(?=everyone|here)|<(?=[!#])", "\\g<0>\u200b", printable(text))


class NotificationService:
    """Delivers notifications and checks new URLs, in worker processes. Runs on the event loop."""

    def __init__(
        self,
        node: str,
        title: Callable[[], str],
        office: Callable[[], str | None],
        feed: DeviceFeed,
        observe: Callable[[Fact], None],
    ) -> None:
        """``title`` returns the name of the car park, and ``office`` the URL of this node's office
        as people should use it."""
        self._node = node
        self._title = title
        self._office = office
        self._feed = feed
        self._observe = observe
        self._workers = asyncio.Semaphore(WORKERS_MAX)
        self._tasks: set[asyncio.Task[None]] = set()

    def submit(self, order: Notify) -> None:
        """Deliver in the background, and report `Notified`."""
        recipient = next(
            (it for it in self._feed.devices.recipients if it.secret == order.secret), None
        )
        message = message_of(order, self._title(), self._node, self._office())

        async def deliver() -> None:
            result = Result(error="this node cannot unseal the URL")
            if recipient is not None and recipient.password:
                result = await self._run(recipient, message)
            self._observe(
                Notified(order.number, result.error, result.is_permanent, result.is_partial)
            )

        self._start(deliver())

    def prepare(
        self, command: AddRecipient, done: Callable[[AddRecipient | Failure], None]
    ) -> None:
        """Check the URL in the background, and pass on the command with the URL sealed."""
        given = command.recipient

        async def check() -> None:
            result = await self._run(given, None)
            if not result.is_finished:
                done(_unchecked(result))
                return
            if result.error:
                hint = "it begins with https:// or http://" if given.kind else _EXAMPLES
                reason = f"the URL cannot be used: {result.error}"
                remark = Coded(reason, "unusable_url", field="url")
                if not given.kind and (given.password or "").lower().startswith(
                    ("http:", "https:")
                ):
                    remark = Coded(reason, "webhook_url", field="url")
                    hint = _WEBHOOK
                done(Failure(ErrorCode.USAGE, remark, hint))
                return
            secret = f"{PASSWORDS}.{secrets.token_hex(8)}"
            new = replace(given, kind=given.kind or result.service, secret=secret, password=None)
            sealed = self._feed.sealer.seal(given.password or "", new)
            done(replace(command, recipient=new, sealed=sealed))

        self._start(check())

    async def close(self) -> None:
        """End the deliveries."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _start(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _run(self, recipient: Recipient, message: dict[str, str] | None) -> Result:
        job = {
            "url": recipient.password,
            "is_heartbeat": recipient.kind == HEARTBEAT,
            "message": message,
            "timeout_s": TIMEOUT_S,
        }
        command = (sys.executable, "-P", "-m", f"{__package__}.worker")
        environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
        async with self._workers:
            try:
                process = await asyncio.create_subprocess_exec(
                    *command, stdin=PIPE, stdout=PIPE, stderr=DEVNULL, env=environment
                )
            except OSError as failure:
                error = f"cannot start {sys.executable}: {failure.strerror}"
                return Result(error=error, is_finished=False)
            try:
                output, _ = await process.communicate(json.dumps(job).encode())
            finally:
                with suppress(ProcessLookupError):
                    process.kill()
                await process.wait()
        return _result_of(output, process.returncode)


def _unchecked(result: Result) -> Failure:
    """The failure for a check that did not finish. A check sends nothing, so the cause is on this
    machine."""
    if result.has_timed_out:
        code = ErrorCode.TIMED_OUT
        reason = f"this machine has not checked the URL within {TIMEOUT_S} s"
    else:
        code = ErrorCode.OVERLOADED
        reason = f"this machine could not check the URL: {result.error}"
    hint = "nothing was changed; check the machine's load and memory, or use another node"
    return Failure(code, Coded(reason, "url_unchecked"), hint)


def _result_of(output: bytes, status: int | None) -> Result:
    result = Result()
    with suppress(ValueError, IndexError):
        result = Result(*json.loads(output.splitlines()[-1]))
        if status == 0:
            return result._replace(error=printable(result.error))
    result = result._replace(is_finished=False)
    if status == -signal.SIGALRM:
        return result._replace(error=f"no response within {TIMEOUT_S} s", has_timed_out=True)
    return result._replace(error=f"the sending process has ended with status {status}")
