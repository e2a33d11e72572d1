"""The codes that travel beside the sentences of an answer, so that no node has to read a sentence.

They mark the sentences that name another car's plate: see `api.other_plates`.
"""

from typing import Final, NamedTuple

JUST_READ: Final = "just_read"
SAME_CAR: Final = "same_car"
SAME_HOLDER: Final = "same_holder"
LEFT_AS: Final = "left_as"
COUNTED_AS: Final = "counted_as"
LIKE_DENIED: Final = "like_denied"
LIKE_LISTED: Final = "like_listed"
PERMIT_IN_USE: Final = "permit_in_use"
VISITOR_OF_PERMIT: Final = "visitor_of_permit"


class SentenceCode(NamedTuple):
    """The code of a warning or a hint, and the values that this code needs."""

    sentence: str
    code: str
    plate: str = ""
    """The plate of the other car."""
    reading: str = ""
    """What was read of the car that the answer is about."""
    command: str = ""
