"""Sessions and links: signed tokens that every node can verify and no node stores.

A token is ``ID.END.NONCE.MAC``. The MAC also covers the account's password hash and stamp, which
the token does not contain. So a link ends when the password is set, a session ends when either
changes, and both end when the account is removed or the cookie of the cluster changes. A
single session ends when the car park has its nonce: see `core.lot.access`.
"""

import hmac
import json
import re
import secrets
from typing import Final

from parkingd.core.lot.access import CLOCK_SLACK_MS, Access, Grant

SESSION_S: Final = 12 * 3_600
REMEMBERED_S: Final = 30 * 24 * 3_600

NONCE_BYTES: Final = 8
_TOKEN: Final = re.compile(r"(([A-Z2-7]{13})\.([0-9]{1,12})\.([0-9a-f]{16}))\.([0-9a-f]{64})")


def is_remembered(token: str, now_s: float) -> bool:
    """Whether this valid token is of a "remember me" session, which lasts longer than an ordinary
    one."""
    _, until_s = nonce_and_end(token)
    return until_s > now_s + SESSION_S + CLOCK_SLACK_MS / 1_000


def nonce_and_end(token: str) -> tuple[str, int]:
    """The nonce of a valid token, and the Unix time of its end."""
    _, until_s, nonce, _ = token.split(".")
    return nonce, int(until_s)


class TokenSigner:
    """Issues and verifies the tokens of one purpose."""

    def __init__(self, cluster_secret: bytes, purpose: str) -> None:
        self._key = hmac.digest(cluster_secret, purpose.encode(), "sha256")

    def issue(self, account: Grant, until_s: float) -> str:
        """A token that is valid until this Unix time."""
        payload = f"{account.id}.{int(until_s)}.{secrets.token_hex(NONCE_BYTES)}"
        return f"{payload}.{self._mac(payload, account)}"

    def holder(self, token_untrusted: str, access: Access, now_s: float) -> Grant | None:
        """The account of a valid token; otherwise None."""
        if (found := _TOKEN.fullmatch(token_untrusted)) is None:
            return None
        payload, id_, until_s, nonce, mac = found.groups()
        if nonce in access.ended_sessions:
            return None
        if (account := access.account(id_)) is None or now_s >= int(until_s):
            return None
        return account if hmac.compare_digest(mac, self._mac(payload, account)) else None

    def _mac(self, payload: str, account: Grant) -> str:
        signed = json.dumps([payload, account.has_password, account.secret, account.stamp])
        return hmac.digest(self._key, signed.encode(), "sha256").hex()
