"""Finds cameras whose tables are valid, but whose messages cannot be recorded as intended."""

from collections.abc import Iterator, Sequence

from parkingd.config.loading import Config
from parkingd.config.options import DEFAULT
from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.remarks import Coded
from parkingd.errors import ConfigError
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.table_checks import table_doubts, table_faults
from parkingd.protocol.values.addresses import is_loopback
from parkingd.web.api.tokens import Tokens


def camera_faults(
    config: Config, cameras: Sequence[Camera], tokens: Tokens | None, gates: int | None
) -> list[ConfigError]:
    """The faults that keep this node's own cameras and the replicated ones from working.

    The tokens are None without an API, and the number of gates is None before the node has a lot.
    Cameras, tokens and gates can all change while the daemon runs.
    """
    faults = [fault for camera in cameras for fault in _faults(config, camera, gates)]
    if tokens is not None and not (tokens.may_cameras_post or all(it.topic for it in cameras)):
        what = Coded("no camera can post, because there is no token of the role lane", "no_token")
        faults.append(ConfigError(what, "run `parkingd-ctl token add cameras lane`"))
    return faults


def brokerless_faults(config: Config) -> Iterator[ConfigError]:
    """The faults of this node's cameras in a lot that has no MQTT broker."""
    for camera in config.cameras:
        if camera.topic:
            what = f"cameras.{camera.name}: a topic needs a broker"
            yield ConfigError(what, "give the table [mqtt] to `parkingd-ctl devices apply`")


def camera_warnings(config: Config, cameras: Sequence[Camera]) -> Iterator[str]:
    """Warnings for camera settings that are probably mistakes."""
    if not cameras:
        return
    posting = [camera for camera in cameras if not camera.topic]
    if config.api is None:
        if any(camera.is_replicated for camera in posting):
            yield "the car park's cameras cannot post to this node, because --api is not given"
    elif posting and is_loopback(config.api.host):
        yield (
            f"api listens on {config.api}, so only a program on this machine can post for the "
            f'cameras: write api = "0.0.0.0:{config.api.port}" for cameras on the network'
        )
    for camera in cameras:
        yield from (f"{place_of_camera(camera.name)}: {doubt}" for doubt in table_doubts(camera))


def unverified_gate_warnings(config: Config) -> Iterator[str]:
    """A warning for each camera whose gate may not exist. A node that joins a car park learns the
    number of gates only from the other nodes, so the gate cannot be checked yet."""
    for camera in config.cameras if inherits_gates(config) else ():
        if isinstance(camera.gate, int) and camera.gate > config.gates:
            yield (
                f"cameras.{camera.name}: the car park that this node joins must have a gate "
                f"{camera.gate}: see `parkingd-ctl gates` on one of its nodes"
            )


def _faults(config: Config, camera: Camera, gates: int | None) -> Iterator[ConfigError]:
    where, gate = place_of_camera(camera.name), camera.gate
    yield from (ConfigError(f"{where}: {what}", hint) for what, hint in table_faults(camera))
    if isinstance(gate, str):
        return
    if gates is not None:
        if gate > gates:
            yield ConfigError(
                f"{where}: there is no gate {gate}, because the car park has {gates}",
                f"correct gate, or run `parkingd-ctl set gates {gate}`",
            )
    elif gate > config.gates and not inherits_gates(config):
        yield ConfigError(
            f"{where}: there is no gate {gate}, because a new car park gets {config.gates}",
            f"correct gate, or write gates = {gate} above the first table",
        )


def inherits_gates(config: Config) -> bool:
    """Whether this node joins a lot whose number of gates its configuration does not state."""
    return config.has_seed_nodes and config.origins["gates"] == DEFAULT
