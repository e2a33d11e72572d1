"""The sealing of passwords, and what the adapters of a daemon get."""

import asyncio
from dataclasses import replace
from pathlib import Path

from parkingd.carpark.api.commands import ApplyDevices
from parkingd.carpark.api.outcomes import DeviceChangeList
from parkingd.core.lot.devices import Devices, Endpoint
from parkingd.devices.feed import DeviceFeed
from parkingd.errors import ConfigError
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.formats.cameras.tables import read_cameras
from parkingd.peers.secrets.sealing import KEYS_FILE, Sealer
from tests.support.scripted import Box, Stage
from tests.support.watching import status

FILE = '[mqtt]\nbroker = "b"\nuser = "me"\npassword = "h\u00fcnter2"\n'
PASSWORD = "h\u00fcnter2"


def feed_of(box: Box, cookie: bytes, folder: Path | None = None) -> DeviceFeed:
    return DeviceFeed(
        CameraRegistry(),
        has_api=True,
        cluster_secret=cookie,
        data_dir=folder,
        observe=box.observe,
        submit=box.submit,
    )


def password(box: Box, feed: DeviceFeed) -> str | None:
    """What a subscriber gets, once the node has recorded what the feed seals anew."""
    given: list[Devices] = []

    async def poll() -> None:
        for _ in range(2):
            feed.poll(box.node.state.metadata)
            await asyncio.sleep(0)
            box.stage.pass_ms(200)

    feed.subscribe(given.append)
    asyncio.run(poll())
    assert given[-1].mqtt is not None
    return given[-1].mqtt.password


def apply(box: Box, feed: DeviceFeed) -> int:
    return len(box.ask(feed.prepare(ApplyDevices(file=FILE)), DeviceChangeList).items)


def test_a_sealed_password_opens_only_for_its_login_and_its_cookie() -> None:
    device = Endpoint(name="mqtt", kind="mqtt", host="b", port=1, user="me")
    sealer = Sealer(b"one", None)
    sealed = sealer.seal(PASSWORD, device)
    assert sealer.unseal(sealed, replace(device, name="other")) == (PASSWORD, True)
    assert len(sealed) == len(sealer.seal("x", device))
    for change in ({"kind": "shelly"}, {"host": "c"}, {"port": 2}, {"user": "you"}):
        assert sealer.unseal(sealed, replace(device, **change)) is None
    assert Sealer(b"two", None).unseal(sealed, device) is None
    assert [sealer.unseal(it, device) for it in ("", "\u00fc", sealed[:-9])] == [None] * 3


def test_a_new_cookie_seals_anew_so_that_a_new_machine_has_the_password(tmp_path: Path) -> None:
    a, b = Stage().found("a", "b")
    feed = feed_of(a, b"one", tmp_path)
    assert (apply(a, feed), password(a, feed), apply(a, feed)) == (1, PASSWORD, 0)
    assert (tmp_path / KEYS_FILE).stat().st_mode & 0o777 == 0o600
    new_machine = feed_of(b, b"two")
    assert password(b, new_machine) is None
    assert "device_unusable" in status(b).warning_codes
    assert password(a, feed_of(a, b"two", tmp_path)) == PASSWORD
    assert password(b, new_machine) == PASSWORD
    assert "device_unusable" not in status(b).warning_codes
    assert password(b, feed_of(b, b"one")) is None


def test_a_camera_keeps_its_reader_until_it_changes_and_the_nodes_own_file_wins() -> None:
    table = {"format": "axis", "gate": 1, "direction": "in"}
    registry = CameraRegistry(read_cameras({"own": table}, "a test"))

    def update(**tables: dict[str, object]) -> list[ConfigError]:
        return registry.update(Devices(cameras=tables))

    assert update(a=table, b=table, own=table | {"gate": 2}) == []
    before = dict(registry.readers)
    (fault,) = update(a=table, b=table | {"gate": 2}, c=table | {"zone": "X"})
    assert "cameras.c: zone" in str(fault)
    kept = {name: it is before[name] for name, it in registry.readers.items()}
    assert kept == {"own": True, "a": True, "b": False}
    update()
    assert list(registry.readers) == ["own"]
