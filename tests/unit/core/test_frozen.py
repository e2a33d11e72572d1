"""`frozen` behaves like the dataclass that it replaces."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import FrozenInstanceError, dataclass, field, replace
from typing import Any

import pytest

from parkingd.core.frozen import frozen


@pytest.mark.parametrize("decorator", [frozen, dataclass(frozen=True, slots=True)])
def test_values_compare_hash_and_print_by_their_class_and_fields(
    decorator: Callable[[type], Any],
) -> None:
    @decorator
    class Empty:
        pass

    @decorator
    class Car:
        plate: str
        secret: str = field(default="", repr=False)
        by: str = field(default="", compare=False)

    @decorator
    class Truck(Car):
        pass

    car = Car("A1", "x", "ann")
    assert car == replace(car, by="bob") != replace(car, secret="y")
    assert car != Truck("A1", "x", "ann")
    assert len({car, replace(car, by="bob"), Car("B2"), Empty(), Empty()}) == 3
    assert repr(car) == f"{Car.__qualname__}(plate='A1', by='ann')"
    assert not hasattr(car, "__dict__")
    with pytest.raises(FrozenInstanceError):
        car.plate = "B2"
