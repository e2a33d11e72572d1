"""Which passwords are accepted, and their hashes.

A hash takes a quarter of a second and 16 MiB, so a worker thread computes it.

Source: the OWASP cheat sheets Authentication and Password Storage.
"""

import hashlib
import hmac
import secrets
import unicodedata
from typing import Final

LENGTH_MIN: Final = 15
LENGTH_MAX: Final = 256
DISTINCT_MIN: Final = 5
OWN_LENGTH_MIN: Final = 8
"""The minimum length of a password after repetitions and easily guessed words have been removed."""

SCHEME: Final = "scrypt-14-8-5"
"""The name of the hash function and its parameters. Other parameters need another name, because all
nodes must be able to verify a stored hash."""
SALT_BYTES: Final = 16

_OBVIOUS_WORDS: Final = ("parkingd", "password", "passwort")
_SEQUENCES: Final = (
    "0123456789" * 26,
    "abcdefghijklmnopqrstuvwxyz",
    "1234567890qwertyuiopasdfghjklzxcvbnm",
    "1234567890qwertzuiopasdfghjklyxcvbnm",
)


def weakness(password: str, name: str) -> str | None:
    """Why the account with this name cannot have this password; None if it can."""
    text = _normalized(password)
    if not LENGTH_MIN <= len(text) <= LENGTH_MAX:
        return f"a password has {LENGTH_MIN} to {LENGTH_MAX} characters"
    text = text.casefold()
    own = text[: (text + text).find(text, 1)]  # The shortest part that the text repeats.
    for word in (*_OBVIOUS_WORDS, name.casefold()):
        own = own.replace(word, "")
    is_sequence = any(text in it or text[::-1] in it for it in _SEQUENCES)
    if is_sequence or len(own) < OWN_LENGTH_MIN or len(set(text)) < DISTINCT_MIN:
        return "this password is easy to guess"
    return None


def hash_password(password: str) -> str:
    """The text that is stored for a new password."""
    return _hash(password, secrets.token_hex(SALT_BYTES))


def is_password(password: str, stored: str) -> bool:
    """Whether the password has this hash. It takes equally long if there is no hash."""
    salt = stored.partition("$")[2].partition("$")[0]
    return hmac.compare_digest(_hash(password, salt).encode(), stored.encode())


def _hash(password: str, salt: str) -> str:
    clear = _normalized(password).encode("utf-8", "surrogatepass")
    digest = hashlib.scrypt(clear, salt=salt.encode(), n=2**14, r=8, p=5, dklen=32)
    return f"{SCHEME}${salt}${digest.hex()}"


def _normalized(password: str) -> str:
    """The password in Unicode NFKC. Keyboards differ in how they encode a letter with an accent."""
    return unicodedata.normalize("NFKC", password)
