"""Checks that the shared address has one holder and a standby."""

from collections.abc import Iterator, Mapping
from typing import Final

from parkingd.carpark.device_status.machines import (
    HOLDER,
    STANDBY,
    UNABLE,
    Machines,
    count_machines,
    with_role,
)
from parkingd.carpark.health.risks import NO, UNKNOWN, Risk, mistake
from parkingd.core.lot.registers import NO_ADDRESS
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.reports import MachineReport

_HINTS: Final = {
    "no_token": "Make a token for the cameras: `parkingd-ctl token add camera lane`.",
    "other": "On each machine, check the network cable and `systemctl status parkingd-address`. "
    "`parkingd install` sets up keepalived again.",
}
"""The remedy for an address without a holder, by cause."""


def address_risks(
    machines: Machines, running: Mapping[str, MachineReport], *, are_all_ready: bool
) -> Iterator[Risk]:
    """The reasons why the shared address would not move to another machine. ``are_all_ready``: no
    member is absent or starting, which would explain a missing standby."""
    if (address := machines.address) == NO_ADDRESS or machines.checked is None:
        return
    holders, standbys = with_role(running, HOLDER), with_role(running, STANDBY)
    reason = "; ".join(f"{it}: {running[it].problem}" for it in with_role(running, UNABLE))
    if not holders and machines.has_unheard_holder and not are_all_ready:
        yield Risk(UNKNOWN, f"a machine that this node does not hear holds {address}")
    elif not holders:
        cause = "no_token" if machines.checked.lacks_token else "other"
        reason = reason or "keepalived runs, but does not take it"
        yield mistake(
            WarningKind.ADDRESS_UNHELD.of(
                shared=address, reason=reason, cause=cause, hint=_HINTS[cause]
            )
        )
    elif count_machines(running, holders) > 1:
        warning = WarningKind.ADDRESS_CONTESTED.of(shared=address, nodes=", ".join(holders))
        yield mistake(warning._replace(witnesses=tuple(holders)))
    elif count_machines(running, holders + standbys) == 1 < count_machines(running, running):
        warning = WarningKind.ADDRESS_NO_STANDBY.of(shared=address, reason=reason)
        if are_all_ready:
            yield mistake(warning._replace(witnesses=tuple(running)))
        elif all(it.is_ready for it in running.values()):
            yield Risk(NO, warning.text)
    elif not any(running[it].managed_address for it in standbys):
        yield Risk(UNKNOWN, f"the check URL of keepalived lacks ?address={address}")
