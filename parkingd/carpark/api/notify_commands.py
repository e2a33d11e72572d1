"""The commands about the recipients of notifications."""

from dataclasses import field

from parkingd.carpark.api.access_commands import Attributed
from parkingd.core.lot.devices import Recipient
from parkingd.core.lot.recipients import HEARTBEAT
from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.protocol.values.frozen import frozen


@frozen
class AddRecipient(Attributed):
    """Add or replace a recipient. The daemon checks its URL, and turns it into ``sealed``."""

    recipient: Recipient
    sealed: str = field(default="", repr=False)


@frozen
class RemoveRecipient(Attributed):
    """Remove a recipient."""

    name: str


@frozen
class CheckRecipient:
    """Send a test message from this node."""

    name: str


@frozen
class ReadRecipients:
    """Read the recipients, with the result of the last delivery."""


def prepare_add(given: dict[str, object]) -> dict[str, object]:
    """Convert the arguments of `notify_add` to the fields of `AddRecipient`. Raises UsageError."""
    blocked = bool(given["blocked"])
    marked = str(given["marked"] or "").strip()
    waiting = bool(given["waiting"])
    url = str(given["url"]).strip()
    if given["heartbeat"] and (blocked or marked):
        raise UsageError("a heartbeat reports no plates", "add a second recipient for them")
    if given["heartbeat"] and waiting:
        raise UsageError("a heartbeat reports no drivers", "add a second recipient for them")
    if given["only_plates"] and not (blocked or marked or waiting):
        raise UsageError(
            Coded("this recipient would get nothing", "no_subjects"),
            "ask for waiting drivers, or for blocked or marked plates",
        )
    if not given["heartbeat"] and "@" in url and "://" not in url:
        raise UsageError(
            Coded("an e-mail address names no mailbox to send from", "mail_address", field="url"),
            "write mailtos://USER:PASSWORD@DOMAIN?to=ADDRESS; see docs/operate/notifications.md",
        )
    recipient = Recipient(
        name=str(given["name"]),
        kind=HEARTBEAT if given["heartbeat"] else "",
        password=url,
        warnings=not (given["heartbeat"] or given["only_plates"]),
        blocked=blocked,
        marked=marked,
        waiting=waiting,
    )
    return {"recipient": recipient}
