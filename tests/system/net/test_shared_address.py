"""A camera with one address, and the real keepalived. `tools.bench` measures the outages."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.support.programs import program_or_skip
from tests.system.net.lab import NetLab, whole
from tests.system.net.shared_address import FAULTS, SharedAddress


@pytest.mark.timeout(300)
def test_another_node_serves_the_address_after_each_kind_of_fault(lab: NetLab) -> None:
    program_or_skip("keepalived")
    with closing(SharedAddress(lab)) as site:
        for fault in FAULTS:
            site.outage_s(fault)
        site.settled()
        whole(lab.all())
