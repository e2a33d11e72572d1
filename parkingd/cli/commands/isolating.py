"""`parkingd-ctl isolate`: a partition on one machine."""

from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.cli.text.times import duration_s
from parkingd.client.answers import Isolation
from parkingd.client.records import answer_to, as_document
from parkingd.errors import UsageError
from parkingd.formats.documents.printable import printable
from parkingd.protocol.values.limits import ISOLATION_S_MAX


def run_isolate(session: Session) -> int:
    """Start or end the isolation of the node; return the exit status."""
    seconds = _seconds(session.args.time)
    answer = answer_to(Isolation, session.call, "isolate", {"duration_s": seconds})
    if session.output != "table":
        return session.emit(as_document(answer))
    state = f"is cut off from its peers for {seconds} s" if seconds else "is not isolated any more"
    session.write([f"{printable(answer.node)} {state}"])
    return EXIT_DONE


def _seconds(text: str) -> int:
    """The duration on the command line; 0 for ``off``. Raises UsageError."""
    if text == "off":
        return 0
    seconds, longest = duration_s(text), f"{ISOLATION_S_MAX // 60}m"
    if not seconds:
        raise UsageError(f"{text!r} is not a valid duration", f"1s to {longest}, or off")
    if seconds > ISOLATION_S_MAX:
        raise UsageError(f"{text!r} is too long", f"a node is isolated for at most {longest}")
    return seconds
