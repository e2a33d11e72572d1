"""How soon a node connects to its broker again."""

from unittest.mock import Mock

import pytest

from parkingd.core.lot.devices import Broker
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.mqtt import service
from parkingd.devices.mqtt.link import Link
from parkingd.protocol.api.device_refusals import BarrierFault as Fault


def test_the_retries_of_a_refused_login_slow_down(monkeypatch: pytest.MonkeyPatch) -> None:
    faults = [*[Fault.UNAUTHORIZED] * 6, Fault.UNREACHABLE, Fault.UNREACHABLE, Fault.UNAUTHORIZED]
    monkeypatch.setattr(Link, "open", Mock(side_effect=[DeviceError(it, "") for it in faults]))
    broker = Broker(name="mqtt", kind="mqtt", host="127.0.0.1", port=1, publish=False)
    session = service._Session(broker, [], Mock(), Mock())
    delays_s: list[float | None] = []
    session.ending = Mock(is_set=lambda: len(delays_s) == len(faults))
    session._is_needed = Mock(wait=delays_s.append)
    session.run()
    assert delays_s == [15, 45, 120, 420, 420, 420, 1, 1, 15]
