"""The Modbus TCP requests that relays and signs need.

Source: Modbus Application Protocol Specification V1.1b3, sections 6 and 7.
"""

import struct
from typing import Final, NamedTuple

from parkingd.devices.barriers.connection import Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.protocol.api.device_refusals import BarrierFault

READ_COILS: Final = 1
READ_REGISTERS: Final = 3
WRITE_COIL: Final = 5
WRITE_REGISTER: Final = 6
EXCEPTION_BIT: Final = 0x80
"""Set in the function code of a response that reports an error."""

VALUE_MAX: Final = 0xFFFF

HEADER: Final = struct.Struct(">HHH")
"""The transaction, the protocol (0), and the number of bytes that follow."""
REQUEST: Final = struct.Struct(">BBHH")

_TRANSACTION: Final = 1
"""The transaction id. It is constant, because a connection carries only one request."""


class ModbusRequest(NamedTuple):
    """One Modbus request, in the order of its fields on the wire."""

    unit: int
    function: int
    address: int
    value: int
    """For a read, the number of coils or registers."""


def call(connector: Connector, request: ModbusRequest, not_after_ms: int) -> bytes:
    """Send one request and check its response. Returns what follows the function code of the
    response. Raises DeviceError."""
    sent = REQUEST.pack(*request)
    frame = HEADER.pack(_TRANSACTION, 0, len(sent)) + sent
    with connector.connect(not_after_ms) as connection, connection.makefile() as stream:
        connection.send(frame)
        header = stream.read(HEADER.size)
        if len(header) < HEADER.size or header[:4] != frame[:4]:
            raise DeviceError(BarrierFault.NO_ANSWER, "the response is not Modbus TCP")
        response = stream.read(HEADER.unpack(header)[2])
    if len(response) == 3 and response[1] == request.function | EXCEPTION_BIT:
        raise DeviceError(BarrierFault.REJECTED, f"Modbus exception {response[2]}")
    is_write = request.function in (WRITE_COIL, WRITE_REGISTER)
    if not (response == sent if is_write else response.startswith(sent[:2])):
        raise DeviceError(BarrierFault.REJECTED, "the response does not match the request")
    return response[2:]


def read_coil(connector: Connector, unit: int, address: int, not_after_ms: int) -> bool | None:
    """Whether a coil is on; None if the response has no value. Raises DeviceError."""
    coils = call(connector, ModbusRequest(unit, READ_COILS, address, 1), not_after_ms)[1:]
    return bool(coils[0] & 1) if coils else None
