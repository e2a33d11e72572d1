"""Follows the topics in which Frigate says whether a camera works. The camera is offline while any
of them says so.

    PREFIX/available               whether Frigate runs; retained
    PREFIX/CAMERA/enabled/state    whether the camera is switched on; retained
    PREFIX/CAMERA/status/detect    whether its video is being read; repeated every 10 s

For a camera that it cannot reach, Frigate reports ``online`` during each attempt to connect. So
once a return has proved false, the next one must last `STEADY_MS`.
"""

import re
from typing import Final

from parkingd.formats.cameras.camera import Camera

STEADY_MS: Final = 25_000
"""Frigate gives an attempt up after 20 s without a frame."""

_IS_UP: Final = {
    b"online": True,
    b"ON": True,
    b"offline": False,
    b"stopped": False,
    b"disabled": False,
    b"OFF": False,
}
_STREAM: Final = "/status/detect"
_SWITCH: Final = "/enabled/state"
_NAME: Final = re.compile(r"[\w-]{1,200}", re.ASCII)


class Availability:
    """Whether one camera is offline. One thread changes it, and any thread reads `is_offline`."""

    def __init__(self, camera: Camera) -> None:
        prefix = camera.availability_topic.rpartition("/")[0]
        name = str(camera.given.get("camera", ""))
        is_named = prefix and _NAME.fullmatch(name)
        self.camera_topics = [f"{prefix}/{name}{it}" for it in (_STREAM, _SWITCH) if is_named]
        """The topics about this camera alone."""
        self.topics = [camera.availability_topic, *self.camera_topics] if prefix else []
        self._down: set[str] = set()
        self._returned_ms: int | None = None
        """Since when the stream has been online again."""
        self._is_flapping = False

    @property
    def is_offline(self) -> bool:
        """Whether any topic says that the camera does not work."""
        return bool(self._down)

    def on_message(self, topic: str, payload: bytes, at_ms: int) -> bool:
        """Take a message of one of `topics`. Returns whether it was understood."""
        is_up = _IS_UP.get(payload)
        if is_up is None:
            return False
        if topic.endswith(_STREAM):
            is_up = self._is_stream_up(at_ms, says_up=is_up, was_down=topic in self._down)
        if is_up:
            self._down.discard(topic)
        else:
            self._down.add(topic)
        return True

    def on_car(self) -> None:
        """Note a car in view, which proves that the camera works."""
        self._down.clear()
        self._returned_ms, self._is_flapping = None, False

    def _is_stream_up(self, at_ms: int, *, says_up: bool, was_down: bool) -> bool:
        if self._returned_ms is not None and at_ms - self._returned_ms >= STEADY_MS:
            self._returned_ms, self._is_flapping = None, False
        elif says_up and was_down and self._returned_ms is None:
            self._returned_ms = at_ms
        elif not says_up and self._returned_ms is not None:
            self._returned_ms, self._is_flapping = None, True
        return says_up and not self._is_flapping
