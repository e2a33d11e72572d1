"""The demo's daemons keep their ports while they are down."""

import pytest

from parkingd.cli.demo import ports


def test_a_port_is_not_ephemeral_and_is_given_only_once(monkeypatch):
    port = ports.free_port()
    assert port < 32_768
    monkeypatch.setattr(ports, "PORTS", [port] * ports.TRIES_MAX)
    with pytest.raises(OSError, match="no free port"):
        ports.free_port()
