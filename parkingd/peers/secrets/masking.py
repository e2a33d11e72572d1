"""Masks secrets in text that repeats an operator's input.

A secret that was given in the wrong place is recognised by its form. parkingd-ctl imports this
module, so the patterns are compiled only when a message is written.
"""

import re
from typing import Final

MASK: Final = "********"

_SECRETS: Final = (
    r"(parkingd1\.)[\w-]{8,}",  # An invitation.
    r"(://)\S{1,512}(?=@)",  # The user and the password of a URL.
    r"((?<![\w/:.-])[\w.-]{1,64}:)(?!//)[^\s@]{1,512}(?=@[\w\[])",  # The same without a scheme.
    r"([?&](?:token|password)=)[^\s&'\"]+",
    # A generated cookie or token. A request id is shorter, and a directory is followed by a slash.
    r"(/)[0-9a-fA-F]{16,}+(?![\w/.-])",
    r"((?<![\w-]))[0-9a-fA-F]{40,}+(?![\w/.-])",
    r"((?<![\w-]))(?=[\w-]*[A-Z])(?=[\w-]*[a-z])(?=[\w-]*[0-9])[\w-]{40,}+(?![/.])",
)
"""The patterns of secrets. The first group of each pattern is kept, and the rest is masked."""


def masked(text: str) -> str:
    """The text without invitations, generated cookies and tokens, and the passwords of URLs."""
    for secret in _SECRETS:
        text = re.sub(secret, rf"\g<1>{MASK}", text)
    return text
