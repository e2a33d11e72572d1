"""A start that makes progress extends the timeout of the service manager."""

from itertools import count
from unittest.mock import Mock

import pytest

from parkingd.system import start_progress
from parkingd.system.start_progress import EXTENSION_S, LOADING, reporting_progress
from tests.support.polling import until


@pytest.mark.parametrize(("used_s", "is_extended"), [(1.0, True), (0.0, False)])
def test_only_a_start_that_uses_the_processor_is_extended(monkeypatch, used_s, is_extended):
    used, manager = Mock(side_effect=count(0, used_s)), Mock()
    monkeypatch.setattr(start_progress, "LOOK_S", 0.001)
    monkeypatch.setattr(start_progress, "_used_by_others_s", used)
    with reporting_progress(manager):
        until(lambda: used.call_count > 3)
    assert manager.waiting.called == is_extended
    if is_extended:
        manager.waiting.assert_called_with(LOADING, for_s=EXTENSION_S)
