"""Frozen dataclasses that are cheap to define.

`dataclass` compiles six methods for each frozen class, in every process. With the many requests,
outcomes and messages of the protocol, that is the largest part of a start. Three of those methods
need no generated code.
"""

from dataclasses import dataclass, field, fields
from operator import attrgetter
from typing import TYPE_CHECKING, cast, dataclass_transform

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def frozen[T](cls: type[T]) -> type[T]:
    """Like ``dataclass(frozen=True, slots=True)``."""
    cls = dataclass(frozen=True, slots=True, eq=False, repr=False)(cls)
    compared = [it.name for it in fields(cast("type[DataclassInstance]", cls)) if it.compare]
    key = attrgetter(*compared) if compared else lambda _: ()

    def equals(self: T, other: T) -> object:
        return key(self) == key(other) if type(self) is type(other) else NotImplemented

    methods = {"__eq__": equals, "__hash__": lambda self: hash(key(self)), "__repr__": _repr}
    for name, method in methods.items():
        assert name not in vars(cls), f"{cls.__name__} defines {name}, so it needs `dataclass`"
        setattr(cls, name, method)
    return cls


def _repr(self: DataclassInstance) -> str:
    shown = (f"{it.name}={getattr(self, it.name)!r}" for it in fields(self) if it.repr)
    return f"{type(self).__qualname__}({', '.join(shown)})"
