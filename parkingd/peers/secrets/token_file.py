"""Parses a token file. Each line has a role, a token and perhaps a name."""

from typing import Final

from parkingd.carpark.api.arguments import NAME_RULE
from parkingd.core.lot.access import ROLES, Grant, digest_of, is_name, token_grant
from parkingd.errors import ConfigError

TOKEN_LENGTH_MIN: Final = 16
"""The minimum number of characters in a token. A shorter token could be guessed, as the API does
not rate-limit attempts."""

NEW_TOKEN: Final = "`openssl rand -hex 32` makes one"
HINT: Final = f"write lines such as 'lane TOKEN NAME'; the roles are {', '.join(ROLES)}"


def parse_tokens(text: str, file: str) -> tuple[dict[bytes, Grant], ConfigError | None]:
    """The tokens of the valid lines by their digests, and the first error, which never contains a
    token. A token without a name is named after its role and line."""
    tokens: dict[bytes, Grant] = {}
    errors: list[ConfigError] = []
    for number, line in enumerate(text.splitlines(), 1):
        words = line.split()
        if not words or words[0].startswith("#"):
            continue
        where = f"{file}, line {number}"
        if len(words) not in (2, 3) or words[0] not in ROLES:
            errors.append(ConfigError(f"{where}: expected a role and a token", HINT))
            continue
        role, token, name, *_ = *words, f"{words[0]}-line-{number}"
        digest = digest_of(token)
        if len(token) < TOKEN_LENGTH_MIN or not token.isascii():
            wanted = f"{TOKEN_LENGTH_MIN} or more ASCII characters"
            errors.append(ConfigError(f"{where}: the token must have {wanted}", NEW_TOKEN))
        elif not is_name(name):
            errors.append(ConfigError(f"{where}: the name is not valid", NAME_RULE))
        elif tokens.setdefault(digest, token_grant(digest, name, role)).role != role:
            errors.append(ConfigError(f"{where}: this token already has another role", HINT))
    if not tokens:
        errors.append(ConfigError(f"{file} contains no tokens", HINT))
    return tokens, next(iter(errors), None)
