"""Which address people are shown."""

import pytest

from parkingd.config import load_config
from parkingd.config.urls import Port, urls_of
from parkingd.protocol.values.addresses import Address


@pytest.mark.parametrize(
    ("port", "host", "shared", "own", "shown"),
    [
        ("office", "0.0.0.0", "10.0.0.100", "https://10.0.0.1", "https://10.0.0.100"),
        ("office", "0.0.0.0", "none", "https://10.0.0.1", "https://10.0.0.1"),
        ("office", "127.0.0.1", "10.0.0.100", "http://127.0.0.1", "http://127.0.0.1"),
        ("api", "10.0.0.2", "10.0.0.100", "http://10.0.0.2", "http://10.0.0.2"),
        ("ops", "::", "10.0.0.100", "http://[fd00::1]", "http://10.0.0.100"),
    ],
)
def test_a_port_is_shown_at_the_shared_address_if_it_listens_there(
    port: Port, host: str, shared: str, own: str, shown: str
) -> None:
    config = load_config({"name": "a"}, {"HOME": "/nowhere"})
    urls = urls_of(config, port, Address(host, 9), ("fd00::1", "10.0.0.1"), shared)
    assert (urls.own, urls.shown) == (f"{own}:9/", f"{shown}:9/")
