"""The trusted time on disk, which keeps a wrong clock from expiring data."""

from parkingd.protocol.api.settings import DAY_MS
from tests.support.scripted import Stage


def test_a_clock_that_is_years_ahead_at_each_boot_expires_no_exit() -> None:
    """The first boot founds the lot by the wrong time, and ends soon after its correction."""
    stage = Stage()
    a = stage.box("a", 1)
    a.skew_ms = 3_650 * DAY_MS
    a.start()
    stage.pass_ms(4_000)
    a.skew_ms = 0
    stage.pass_ms(4_000)
    a.exit("KA1")
    a.skew_ms = 3_650 * DAY_MS
    for plate in ("KA2", "KA3"):
        a.start()
        stage.pass_ms(5_000)
        a.track(plate)
    assert a.node.state.stays.tombstones_of("KA1")
