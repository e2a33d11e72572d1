"""What a worker tells the daemon."""

from typing import NamedTuple


class Result(NamedTuple):
    """The result of one delivery or one check of a URL. It has the name of the service, and the
    fields of `Notified`."""

    service: str = ""
    error: str = ""
    is_permanent: bool = False
    is_partial: bool = False
    is_finished: bool = True
    """False if the process gave no final result, because it did not start, or was ended."""
    has_timed_out: bool = False
