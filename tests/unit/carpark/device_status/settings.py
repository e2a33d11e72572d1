"""Applies a file of devices to a scripted node, and reads the faults of its cameras."""

from typing import Any

from parkingd.carpark.api.commands import ApplyDevices
from parkingd.carpark.api.outcomes import DeviceChangeList
from parkingd.devices.file import read_file
from tests.support.scripted import Box
from tests.support.watching import status


def command(file: str, **more: Any) -> ApplyDevices:
    content = read_file(file, lambda _, device: (device.secret, "SEALED"))
    return ApplyDevices(content, **{"remove": True} | more)


def apply(box: Box, file: str, **more: Any) -> list[tuple[str, ...]]:
    return [tuple(it) for it in box.ask(command(file, **more), DeviceChangeList).items]


def faults(box: Box) -> list[str]:
    return [code for code in status(box).warning_codes if code.startswith("camera")]
