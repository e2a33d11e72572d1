"""How soon a node connects to its broker again."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from parkingd.core.lot.devices import Broker
from parkingd.devices.mqtt import service
from parkingd.devices.mqtt.link import Link, LinkError
from parkingd.protocol.api.device_refusals import BarrierFault as Fault


def test_only_a_refused_login_doubles_the_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    faults = [*[Fault.UNAUTHORIZED] * 8, Fault.UNREACHABLE, Fault.UNREACHABLE, Fault.UNAUTHORIZED]
    monkeypatch.setattr(Link, "open", Mock(side_effect=[LinkError(it, "") for it in faults]))
    broker = Broker(name="mqtt", kind="mqtt", host="127.0.0.1", port=1, publish=False)
    session = service._Session(broker, [], Mock(), Mock())
    delays_s: list[float] = []
    session.ending = Mock(wait=delays_s.append, is_set=lambda: len(delays_s) == len(faults))
    session.run()
    assert delays_s == [1, 2, 4, 8, 16, 32, 60, 60, 1, 1, 1]
