"""Finds the cars in the messages of an induction loop or a light beam."""

from typing import Final

from parkingd.errors import UsageError
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.messages import Message
from parkingd.formats.cameras.paths import meets, text_at
from parkingd.formats.cameras.readings import PassedOver

_FREE: Final = "off|false|0"


class LoopState:
    """Tracks whether one induction loop is occupied. It starts as free, and each change from free
    to occupied is one car."""

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self._is_occupied = False

    def without_car(self, message: Message) -> PassedOver | None:
        """Update the state from this message. Returns None for a new car, and otherwise why there
        is none. Raises UsageError."""
        path = self._camera.format.state
        given = self._camera.given
        if not path or not (message or "state" in given):
            return None
        if text_at(message, path) is None:
            if "state" in given:
                return PassedOver(f"{path} is missing", "no_car")
            hint = "give its path as state, or write state = false if every message is a car"
            raise UsageError("the message has no state", hint)
        is_occupied = meets(message, {path: self._camera.format.occupied})
        if not (is_occupied or "occupied" in given or meets(message, {path: _FREE})):
            raise UsageError("the state is neither on nor off", "give that of a car as occupied")
        was_occupied, self._is_occupied = self._is_occupied, is_occupied
        if not is_occupied:
            return PassedOver("the loop is free", "resting")
        return PassedOver("the loop was occupied already", "occupied") if was_occupied else None
