"""Finds the tokens whose programs an upgrade may cut off.

Up to 0.8.0, other machines got every list over plain HTTP. The mirror of that release retries a
refusal for ever, so nobody would notice the loss before its passages have expired.
"""

import contextlib
from pathlib import Path
from typing import Final

from parkingd.cli.install import service
from parkingd.cli.install.machine import DATA
from parkingd.cli.install.program import version_order
from parkingd.client import Error
from parkingd.config import Config
from parkingd.core.lot.access import LANE, Access
from parkingd.protocol.values.addresses import is_loopback
from parkingd.storage.state.stored_lot import stored_lot
from parkingd.web.api.tokens import Tokens

FIRST_STRICT_RELEASE: Final = [0, 9, 0]


def endangered_tokens(config: Config, control: Path, earlier_version: str) -> list[str]:
    """Each token, with its role, that could use plain HTTP under the service's earlier version, and
    cannot with this configuration."""
    was_strict = version_order(earlier_version)[0] >= FIRST_STRICT_RELEASE
    is_protected = config.api_cert is not None or config.behind_tls_proxy
    if was_strict or is_protected or config.api is None or is_loopback(config.api.host):
        return []
    return sorted({f"{name} ({role})" for name, role in _tokens(config, control) if role != LANE})


def _tokens(config: Config, control: Path) -> list[tuple[str, str]]:
    """The name and the role of each token, from the running service or else from its files."""
    if service.is_active():
        with contextlib.suppress(Error), service.connect(control) as park:
            return [(it.name, it.role) for it in park.tokens()]
    lot = stored_lot(DATA, cluster=config.cluster, name=config.name)
    access = Access({} if lot is None else lot.access)
    grants = (*access.grants.values(), *Tokens(config.api_tokens).in_file)
    return [(it.name, it.role) for it in grants if not (it.is_account or it.id in access.removed)]


def explanation(tokens: list[str]) -> str:
    """What the upgrade means for these tokens."""
    return (
        "After the upgrade, other machines get only the paths of the role lane over plain HTTP.\n"
        f"A program that sends one of these tokens that way is refused: {', '.join(tokens)}.\n"
        "Move it to HTTPS first, as docs/operate/upgrading.md describes."
    )
