"""The first days of a small car park, on scripted nodes. The benchmark runs the whole month."""

from tests.sim.month.company import Scenario, play
from tests.sim.month.drivers import drive
from tests.sim.month.nodes import SPACES, Nodes
from tests.sim.month.traffic import CAMERAS, DAY, HOUR, Cameras, passages


def test_the_count_stays_near_the_truth_without_any_setting():
    result = drive(Nodes("a"), passages(1, SPACES, 10, CAMERAS["usual"]), SPACES)
    assert result.mean_error(days=3) <= 3
    assert set(result.wronged) <= {"full", "no_space"}
    assert result.wronged_per_1000 <= 18


def test_the_same_cameras_defeat_an_exact_count():
    nodes = Nodes("a", ("count", "listed"), ("policy", "soft"))
    result = drive(nodes, passages(1, SPACES, 4, CAMERAS["usual"]), SPACES)
    assert result.mean_error(days=1) > 15
    assert result.wronged_per_1000 > 50


def test_three_nodes_agree_on_a_right_count_after_hours_apart():
    begins, ends = DAY + 8 * HOUR, DAY + 14 * HOUR
    nodes = Nodes("abc", apart=(begins, ends))
    result = drive(nodes, passages(2, SPACES, 3, CAMERAS["usual"]), SPACES)
    assert begins <= min(nodes.disagreements) < max(nodes.disagreements) < ends
    assert result.mean_error(days=1) <= 4


def test_a_company_at_its_limit_loses_no_place_to_exits_that_were_seen():
    month = play(1, Scenario(Cameras(misread=0.1, unreadable=0.1, unseen=0, twice=0)), days=10)
    assert (month.denied, month.above) == (0, 0)


def test_delivery_vans_let_no_car_in_above_the_limit():
    month = play(1, Scenario(Cameras(0, 0, 0, 0), residents=1, vans=4), days=3)
    assert (month.denied, month.above) == (0, 0)
