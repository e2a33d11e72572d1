"""The wrong decisions that camera errors and vans cause at a group's limit, on a scripted node."""

from typing import Final

from tests.sim.month.company import DAYS, LIMIT, Scenario, play
from tests.sim.month.traffic import CAMERAS
from tools.bench.figures import Figure

_USUAL: Final = CAMERAS["usual"]

SCENARIOS: Final = {
    "ten cars": Scenario(_USUAL),
    "ten cars, no exit unseen": Scenario(_USUAL._replace(unseen=0)),
    "eleven cars, ten others": Scenario(_USUAL, LIMIT + 1, others=10),
    "eleven cars, ten others, one resident": Scenario(_USUAL, LIMIT, residents=1, others=10),
    "eleven cars, ten others, four vans": Scenario(_USUAL, LIMIT + 1, others=10, vans=4),
    "eleven cars, ten others, one resident, four vans": Scenario(
        _USUAL, LIMIT, residents=1, others=10, vans=4
    ),
}


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """The wrong decisions and the hours that the report lacks. Each run is another month."""
    figures = []
    for name, scenario in SCENARIOS.items():
        months = [play(seed, scenario, 2 if quick else DAYS) for seed in range(runs)]
        lacking = [100 * (1 - it.reported_s / it.parked_s) for it in months]
        for what, unit, values in (
            ("Entitled drivers denied", "a month", [it.denied for it in months]),
            ("Cars above the limit", "a month", [it.above for it in months]),
            ("Hours missing in the report", "%", lacking),
        ):
            note = f"mean {sum(values) / runs:.2f}"
            figures.append(Figure("limit", f"{what}, {name}", unit, (*values,), note=note))
    return figures
