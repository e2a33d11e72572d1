"""Three real daemons that were cut apart during a hotel's week show one count afterwards."""

import time

import pytest

from tests.sim.month.drivers import device_file
from tests.sim.month.traffic import CAMERAS, DAY, passages
from tests.support.polling import until
from tools.bench.cars import ask

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("cameras", "error_max"), [("perfect", 0), ("poor", 3)])
def test_three_daemons_agree_after_days_apart(request, cluster, cameras, error_max):
    """The cars carry the times of the last week. Each gate reports to one daemon."""
    clients = [cluster.start(name, "--gates", 4).client(30) for name in ("ann", "bob", "cat")]
    for client in clients:
        request.addfinalizer(client.close)
    cars, monday = passages(1, 34, 7, CAMERAS[cameras], "hotel"), time.time() - 7 * DAY

    def ask_all(verb, **arguments):
        return [ask(client, verb, arguments) for client in clients]

    def is_settled():
        statuses = ask_all("status")
        is_whole = all(it["synced"] and it["members"]["alive"] == 3 for it in statuses)
        return is_whole and len({it["root"] for it in statuses}) == 1

    def counts():
        return {it["inside"] for it in ask_all("lot")}

    def play(first_day, end_day):
        for car in (it for it in cars if first_day * DAY <= it.time < end_day * DAY):
            for plate in car.readings:
                at_ms = int(1_000 * (monday + car.time))
                arguments = {"plate": plate, "gate": car.gate, "time_ms": at_ms}
                ask(clients[car.gate % 3], "track" if car.gate % 2 else "exit", arguments)

    until(is_settled, "one lot", 60)
    ask(clients[0], "devices_apply", {"file": device_file(34)})
    play(0, 2)
    until(is_settled, "equal records", 60)
    ask_all("isolate", duration_s=600)
    play(2, 6)
    assert len(counts()) > 1
    ask_all("isolate", duration_s=0)
    until(is_settled, "equal records", 60)
    play(6, 7)
    inside = sum(1 if car.gate % 2 else -1 for car in cars)

    def is_right():
        shown = counts()
        return len(shown) == 1 and abs(shown.pop() - inside) <= error_max

    until(lambda: is_settled() and is_right(), lambda: f"{inside} cars, not {counts()}", 60)
