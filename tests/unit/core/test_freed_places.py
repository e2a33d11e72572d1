"""The sharing of unexplained exits, against a search of all assignments."""

from itertools import permutations
from random import Random

from parkingd.core.state.freed_places import FreedPlaces, LimitedGroup
from parkingd.core.state.quotas import QueuedCar


def a_lot(rng):
    times = iter(rng.sample(range(100), 20))
    groups = {}
    for key in "ab":
        arrivals = sorted(next(times) for _ in range(rng.randrange(5)))
        cars = [QueuedCar(it, "", "", key, ()) for it in arrivals]
        groups[key] = LimitedGroup(rng.randint(1, 2), cars)
    return groups, sorted(next(times) for _ in range(rng.randrange(4)))


def may_have_left(groups, exits, numbers):
    """Whether these numbers of each group's cars can each have left by another exit."""
    arrivals = [car.came for key, it in numbers.items() for car in groups[key].cars[:it]]
    orders = permutations(exits, len(arrivals))
    return any(all(map(int.__lt__, arrivals, order)) for order in orders)


def test_a_place_is_freed_exactly_if_an_exit_of_its_own_can_explain_it():
    lots_with_freed_places = 0
    for seed in range(500):
        groups, exits = a_lot(Random(seed))
        places = FreedPlaces(groups, exits)
        freed = {k: max(0, len(it.cars) - places.beyond(k) - it.limit) for k, it in groups.items()}
        assert may_have_left(groups, exits, freed), seed
        lots_with_freed_places += any(freed.values())
        for key, (limit, cars) in groups.items():
            has_more = may_have_left(groups, exits, freed | {key: freed[key] + 1})
            assert places.has_room(key) == (len(cars) < limit or has_more), seed
            assert not (places.beyond(key) and has_more), seed
    assert lots_with_freed_places > 100
