"""The error of a request to a relay or a sign."""

from parkingd.errors import RemoteError
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.system.clock import boot_ms


class DeviceError(RemoteError):
    """A device has not confirmed a request. ``str()`` is replicated, so it contains no password and
    nothing that the device has sent."""

    def __init__(self, fault: BarrierFault, detail: str = "") -> None:
        super().__init__(detail)
        self.fault = fault


def check_deadline(not_after_ms: int) -> None:
    """Raise DeviceError if it is too late to send a command."""
    if boot_ms() > not_after_ms:
        raise DeviceError(BarrierFault.TOO_LATE)
