"""``remove --all`` and ``remove --older-than``: removes many cars at once."""

from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.times import parse_time
from parkingd.client.operations.bulk_removal import remove_all
from parkingd.client.records import as_document
from parkingd.system.clock import wall_ms


def remove_many(session: Session) -> int:
    """Remove all cars, or those that entered before ``--older-than``."""
    given = session.args
    before_ms = None
    if given.older_than is not None:
        before_ms = parse_time("--older-than", given.older_than, wall_ms())
    request = session.new_request_id()
    change = remove_all(session.call_batch, before_ms, given.reason or "", request)
    return session.emit(as_document(change))
