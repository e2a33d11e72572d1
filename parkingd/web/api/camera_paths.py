"""The paths to which cameras post."""

from typing import Final

from parkingd.core.lot.device_tables import camera_name

CAMERAS_PATH: Final = "/v1/cameras/"
GATES_PATH: Final = "/v1/gates/"
PLATES: Final = "/plates"


def camera_in(path: str) -> str | None:
    """The name of the camera that posts to this path, even if no such camera exists. The path of a
    gate gives its first camera. None if the path is not for cameras."""
    if path.startswith(GATES_PATH):
        gate = path.removeprefix(GATES_PATH)
        return camera_name(gate.removesuffix(PLATES)) if gate.endswith(PLATES) else ""
    return path.removeprefix(CAMERAS_PATH) if path.startswith(CAMERAS_PATH) else None
