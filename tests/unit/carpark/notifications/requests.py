"""The requests that the tests of notifications share."""

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.core.lot.devices import Recipient


def adding(name, **options):
    recipient = Recipient(name=name, secret=f"passwords.{name}", **{"kind": "ntfy"} | options)
    return AddRecipient(recipient, "SEALED")


def do(box, verb, **args):
    return box.answer(box.submit(parse_command(verb, args)))
