"""What an invitation says about the inviting node's settings, which a new machine should share."""

from typing import Final

from parkingd.config.loading import Config
from parkingd.config.options import DEFAULT, OPTIONS
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.protocol.values.addresses import Address, is_loopback

SHARED_KEYS: Final = ("api", "office", "ops", "admission", "etcd", "journal_days")
"""The settings that should be equal on all machines of a car park."""


def shared_settings(config: Config, address: str = NO_ADDRESS) -> dict[str, str]:
    """The settings that an invitation carries, as text: each of `SHARED_KEYS` that is set, and the
    shared address, which `install` checks before it joins."""
    shared = {} if address == NO_ADDRESS else {ADDRESS: address}
    return shared | {
        key: _text(getattr(config, key)) for key in SHARED_KEYS if _is_set(config, key)
    }


def own_files(config: Config) -> tuple[str, ...]:
    """The keys of the certificates and the credentials for etcd that this node was given."""
    files = (it.key for it in OPTIONS if it.metavar == "FILE" and _is_set(config, it.key))
    return tuple(key for key in files if key not in ("cookie_file", "api_tokens"))


def _is_set(config: Config, key: str) -> bool:
    return config.origins[key] != DEFAULT


def _text(value: object) -> str:
    if isinstance(value, Address) and not is_loopback(value.host):
        return str(Address("::" if ":" in value.host else "0.0.0.0", value.port))
    return ",".join(map(str, value)) if type(value) is tuple else str(value)
