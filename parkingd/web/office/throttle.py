"""Exponential backoff for the sign-ins of each name, whether or not an account has that name."""

from typing import Final

from parkingd.core.lot.access import NAME_LENGTH_MAX

FREE_ATTEMPTS: Final = 5
WAIT_S_MAX: Final = 60
NAMES_MAX: Final = 10_000
"""The maximum number of names that are tracked. Each attempt costs a password hash, so pushing a
name out of the table takes longer than waiting for its delay."""


class Throttle:
    """The failed sign-ins at one node."""

    def __init__(self) -> None:
        self._failures: dict[str, tuple[int, float]] = {}
        """Name -> the number of failures and the time of the last one; the oldest first."""

    def attempt(self, name: str, now_s: float) -> float:
        """The seconds that this name must still wait. If that is 0, the attempt may proceed, and
        counts as a failure until `forgive`, so that concurrent attempts gain nothing."""
        key = _key(name)
        count, last_s = self._failures.get(key, (0, now_s))
        wait_s = 0 if count < FREE_ATTEMPTS else min(1 << count - FREE_ATTEMPTS, WAIT_S_MAX)
        if now_s < last_s + wait_s:
            return last_s + wait_s - now_s
        self._failures.pop(key, None)
        self._failures[key] = (count + 1, now_s)
        if len(self._failures) > NAMES_MAX:
            del self._failures[next(iter(self._failures))]
        return 0

    def forgive(self, name: str) -> None:
        """Forget the failures of this name."""
        self._failures.pop(_key(name), None)


def _key(name: str) -> str:
    return name.casefold()[: NAME_LENGTH_MAX + 1]
