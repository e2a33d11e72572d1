"""`frozen` behaves like the decorator of the standard library."""

from collections.abc import Callable
from copy import deepcopy
from dataclasses import FrozenInstanceError, dataclass, field, replace
from itertools import product
from typing import Any

import pytest

from parkingd.protocol.values.frozen import frozen

pytestmark = pytest.mark.slow


def samples(decorator: Callable[[type], type]) -> list[Any]:
    @decorator
    class Request:
        by: str = field(default="", kw_only=True, compare=False)

    @decorator
    class Open(Request):
        gate: int

    @decorator
    class Close(Open):
        pass

    @decorator
    class Unlock(Open):
        secret: str = field(default="", repr=False)

    return [Request(), Open(1), Open(1, by="ann"), Open(2), Close(1), Unlock(1), Unlock(1, "x"), 1]


def test_values_compare_hash_and_print_like_dataclasses() -> None:
    def behaviour(values: list[Any]) -> object:
        pairs = product(values, deepcopy(values))
        return repr(values), [(a == b, a != b, a in {b}) for a, b in pairs]

    assert behaviour(samples(frozen)) == behaviour(samples(dataclass(frozen=True, slots=True)))


def test_a_value_can_be_replaced_but_not_changed() -> None:
    value = samples(frozen)[1]
    assert replace(value, gate=2).gate == 2
    with pytest.raises(FrozenInstanceError):
        value.gate = 2


def test_a_method_of_the_class_is_not_silently_overwritten() -> None:
    with pytest.raises(AssertionError, match="defines __repr__"):
        frozen(type("Secret", (), {"__repr__": lambda _: "hidden"}))
