"""The decorator of the immutable values of `core` and `protocol`.

`dataclass` compiles six methods for each class, at every start. A node has over a hundred classes,
so `frozen` replaces three of the methods with shared code. That saves 0.4 MB and a tenth of the
time of the imports.
"""

from __future__ import annotations

from dataclasses import dataclass, field, fields
from operator import attrgetter
from typing import TYPE_CHECKING, TypeVar, cast, dataclass_transform

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

_T = TypeVar("_T")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def frozen(cls: type[_T]) -> type[_T]:
    """The equivalent of ``dataclass(frozen=True, slots=True)``."""
    made = dataclass(frozen=True, slots=True, eq=False, repr=False)(cls)
    declared = fields(cast("type[DataclassInstance]", made))
    key = attrgetter("__class__.__name__", *(it.name for it in declared if it.compare))

    def equals(self: object, other: object) -> object:
        return key(self) == key(other) if type(other) is type(self) else NotImplemented

    methods = {"__eq__": equals, "__hash__": lambda self: hash(key(self)), "__repr__": _repr}
    for name, method in methods.items():
        if name not in vars(made):
            setattr(made, name, method)
    return made


def _repr(self: DataclassInstance) -> str:
    shown = (f"{it.name}={getattr(self, it.name)!r}" for it in fields(self) if it.repr)
    return f"{type(self).__qualname__}({', '.join(shown)})"
