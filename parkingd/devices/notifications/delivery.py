"""Sends one message to all targets of a URL. Only this module imports Apprise.

A *target* is a mailbox, a chat or a topic. The node knows only whole URLs, so its retry would
repeat the message for every target. Once some target has the message, the retries for the others
therefore happen here, where Apprise remembers who has which piece of it.
"""

import re
import ssl
import time
from collections.abc import Callable
from smtplib import SMTP, SMTPRecipientsRefused, SMTPResponseException
from types import MethodType
from typing import Final, cast
from urllib.parse import unquote

from apprise import Apprise, AppriseAsset, NotifyFormat, OverflowMode
from apprise.plugins.discord import NotifyDiscord
from apprise.plugins.ntfy import NotifyNtfy

from parkingd.devices.notifications.failures import Failures, intercept
from parkingd.devices.notifications.result import Result
from parkingd.system.tls import VERIFY_FLAGS

RETRIES: Final = 2
RETRY_S: Final = 3
RESPONSE_S: Final = 15
"""How long to wait for the response of a service. A webhook that responds later has probably got
the message, and gets it again."""

_FILE_OPTION: Final = re.compile(r"(?i)[?&;][\s+]*(template|(key|sub)file|pgp(key|pub|prv))[\s+]*=")
"""Matches the options of a URL that name a file. With these options, a user of the office could
send away the files of the machine."""
_DISCORD_MARKUP: Final = re.compile(r"(?m)[\\*_~`|\[\]<>#]|^-")

type _Refused = dict[str, tuple[int, bytes]]
"""Address -> the response of the mail server."""


class MessageDelivery:
    """The delivery of one message. It patches libraries, so a process may create only one
    instance."""

    def __init__(self, url: str, on_progress: Callable[[], None]) -> None:
        """``on_progress`` is called whenever a target has got a piece. Raises ValueError."""
        if _FILE_OPTION.search(unquote(url)):
            raise ValueError("options that name a file are not allowed")
        self._failures = Failures()
        asset = AppriseAsset(
            app_id="parkingd",
            app_desc="parkingd",
            image_url_mask="",
            image_url_logo="",
            service_timeout=0,
        )
        if (service := Apprise.instantiate(url, asset)) is None:
            raise ValueError(self._failures.first or "Apprise has no such service")
        self._service = service
        self._on_progress = on_progress
        self._has_arrived = False
        self._last_failure: Result | None = None
        self.service_name = str(service.service_name)

    def send(self, title: str, body: str, tone: str, link: str = "") -> Result:
        """Send plain text, in pieces if it is too long for the service. ``link`` is a URL in the
        text, which a tap on the notification opens if the service can do that."""
        service = self._service
        service.retry, service.wait = RETRIES, 0
        service.socket_read_timeout = max(service.socket_read_timeout, RESPONSE_S)
        if service.overflow_mode in (OverflowMode.UPSTREAM, OverflowMode.ATTACH):
            service.overflow_mode = OverflowMode.SPLIT
        if isinstance(service, NotifyDiscord):  # It renders Markdown in what Apprise calls text.
            title = _DISCORD_MARKUP.sub(r"\\\g<0>", title)
            if service.resolve_format(NotifyFormat.TEXT) == NotifyFormat.TEXT:
                lines = body.split("\n")
                escaped = (
                    it if it == link else _DISCORD_MARKUP.sub(r"\\\g<0>", it) for it in lines
                )
                body = "\n".join(escaped)
        if isinstance(service, NotifyNtfy) and link:
            service.click = service.click or link
        intercept(type(service), "notify", self._attempt)
        intercept(type(service), "mark_delivered", self._mark_delivered)
        intercept(SMTP, "sendmail", self._send_mail)
        for method in ("wrap_socket", "wrap_bio"):  # The second is used behind an HTTPS proxy.
            intercept(ssl.SSLContext, method, _trust_as_the_node_does)
        if Apprise(service).notify(body, title, tone, body_format=NotifyFormat.TEXT):
            return Result(self.service_name)
        return self._last_failure or self._failure()

    def _attempt(self, notify: Callable[..., bool], **message: object) -> bool:
        """Make one attempt to send. Apprise would retry after any failure. This wrapper allows a
        retry only if the failure is temporary and some target already has the message."""
        if self._last_failure is not None:
            if self._failures.is_permanent or not self._has_arrived:
                return False
            time.sleep(RETRY_S)
        self._failures.clear()
        try:
            return notify(**message)
        finally:
            self._last_failure = self._failure()

    def _failure(self) -> Result:
        error = self._failures.first or "the service has refused the message"
        if self._has_arrived:
            return Result(self.service_name, error, is_partial=True)
        return Result(self.service_name, error, is_permanent=self._failures.is_permanent)

    def _mark_delivered(
        self, mark: Callable[[object, bool], None], target: object, per_message: bool = False
    ) -> None:
        """Record that a target has received a piece. ``per_message`` means that the piece was only
        an extra, such as an icon, which does not count."""
        mark(target, per_message)
        if not per_message:
            self._has_arrived = True
            self._on_progress()

    def _send_mail(
        self, send: Callable[..., _Refused], sender: str, addresses: list[str], mail: str
    ) -> _Refused:
        """Send a mail to the addresses that do not have it yet. Apprise tracks only ``to``, and
        would send ``cc`` and ``bcc`` a copy at every attempt."""
        waiting = [it for it in addresses if not self._service.is_delivered((SMTP, it))]
        if not waiting:
            return {}
        try:
            refused = send(sender, waiting, mail)
        except SMTPRecipientsRefused as error:
            refused = error.recipients
        except OSError as error:
            self._failures.add("the mail server has not accepted the message", error)
            raise
        else:
            for address in set(waiting) - refused.keys():
                self._service.mark_delivered((SMTP, address))
        for address, response in refused.items():  # The whole address is part of the secret URL.
            text = f"the mail server refuses the address {address[:2]}..."
            self._failures.add(text, SMTPResponseException(*response))
        return refused


def _trust_as_the_node_does(wrap: MethodType, *streams: object, **named: object) -> object:
    """Begin a TLS connection with a context that a library has made. The context gets the machine's
    certificate authorities, which the library Requests omits, and the checks of `system.tls`."""
    context = cast("ssl.SSLContext", wrap.__self__)
    context.load_default_certs()
    context.verify_flags = VERIFY_FLAGS
    return wrap(*streams, **named)
