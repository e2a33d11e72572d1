"""Annotations that say how a field of a lane command travels to another node.

A field needs one if its plain type allows more than an event can hold, or if its value means
nothing on another machine. `lane_codec` has the rules for all other fields.
"""

from typing import Annotated, Final

from parkingd.carpark.api.arguments import GATE_NUMBER_MAX
from parkingd.protocol.values.limits import RAW_LENGTH_MAX
from parkingd.protocol.wire.layout import integer, text

MONOTONIC: Final = "monotonic"

TypedPlate = Annotated[str, text(RAW_LENGTH_MAX)]
"""A plate as it was typed or read."""
TypedGate = Annotated[int, integer(0, GATE_NUMBER_MAX)]
"""The number of a gate, which the lot may lack."""
PastMonoMs = Annotated[int, MONOTONIC]
"""A past moment in monotonic milliseconds. Each node has its own such clock, so it travels as an
age."""
