"""`notify add` and `notify remove`."""

from parkingd.carpark.api.notify_commands import AddRecipient, RemoveRecipient
from parkingd.carpark.api.outcomes import Change, no_recipient
from parkingd.carpark.operator.device_settings import erase_unused_passwords, write_text
from parkingd.core.lot.recipients import NOTIFY, RECIPIENTS_MAX, stored_form
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def change_recipient(
    shared: NodeContext, command: AddRecipient | RemoveRecipient, now: Now
) -> Change | Failure:
    """Add, replace or remove a recipient of notifications, if the request is valid."""
    names = {it.name for it in shared.replica.state.metadata.devices.recipients}
    if isinstance(command, RemoveRecipient):
        name = command.name
        text = ""
        what = "is removed"
        if name not in names:
            return no_recipient(name)
    else:
        name = command.recipient.name
        text = stored_form(command.recipient)
        what = f"({command.recipient.kind}) is {'replaced' if name in names else 'added'}"
        if len(names | {name}) > RECIPIENTS_MAX:
            reason = f"a car park has at most {RECIPIENTS_MAX} recipients"
            return Failure(ErrorCode.USAGE, reason, "one URL can name several people")
        write_text(shared, command.recipient.secret, command.sealed, "", now)
    write_text(shared, NOTIFY + name, text, "", now)
    erase_unused_passwords(shared, now)
    return Change((), (), (), f"the recipient {name} {what}")
