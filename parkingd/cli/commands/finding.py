"""``where`` and ``vehicles --older-than``: the searches for cars."""

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.session.ctl_session import EXIT_NOT_FOUND, Session
from parkingd.cli.text.times import parse_time
from parkingd.client.errors import Error
from parkingd.client.operations.searches import ANYTHING, older, similar, where
from parkingd.client.records import as_document
from parkingd.formats.documents.document_values import Document
from parkingd.system.clock import wall_ms


def run_where(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    answer = where(session.call, session.plate)
    status = session.emit(as_document(answer))
    if answer.inside:
        return status
    if not session.wants_json and ANYTHING not in session.plate:
        try:
            stays = similar(session.call, session.plate).items
        except Error:
            stays = ()
        for other in dict.fromkeys(stay.plate for stay in stays):
            session.advise(f"{other} is inside: `{PROGRAM} where {other}`", repeat=False)
    return EXIT_NOT_FOUND


def list_older(session: Session) -> int:
    """List the cars that entered before ``--older-than``."""
    before_ms = parse_time("--older-than", session.args.older_than, wall_ms())
    items: list[Document] = []
    found = older(session.call, before_ms, items.extend)
    return session.emit(as_document(found) | {"items": items})
