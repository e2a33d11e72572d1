"""A checkpoint of an object and of everything that it refers to, including closures.

`copy.deepcopy` is slow, and shares functions, so a copied node would still call the parts of the
original. A checkpoint is a pickle that never leaves the process, and so can refer to code.
"""

import io
import pickle
from enum import Enum
from types import CellType, FunctionType, GeneratorType
from typing import Any


class Checkpoint(pickle.Pickler):
    def __init__(self, root: object) -> None:
        self._file = io.BytesIO()
        self._root = root
        self._shared: dict[int, object] = {}
        super().__init__(self._file)
        self.dump(vars(root))

    def restore(self, root: object) -> None:
        """Give ``root`` new copies of the saved attributes. It takes the saved object's place."""
        shared = self._shared | {id(self._root): root}

        class Loader(pickle.Unpickler):
            def find_class(self, module: str, name: str) -> Any:
                return shared.get if module == __name__ else super().find_class(module, name)

        vars(root).update(Loader(io.BytesIO(self._file.getvalue())).load())

    def reducer_override(self, it: Any) -> Any:
        if it is self._root or isinstance(it, (type, Enum, _Code)):
            self._shared[id(it)] = it
            return _not_copied, (id(it),)
        if isinstance(it, GeneratorType) and it.gi_frame is None:  # It is exhausted.
            return iter, ((),)
        if isinstance(it, CellType):
            return CellType, (), (None, {"cell_contents": it.cell_contents})
        if isinstance(it, FunctionType) and "<" in it.__qualname__:
            defaults = {"__defaults__": it.__defaults__, "__kwdefaults__": it.__kwdefaults__}
            return _Code(it), (it.__closure__,), (None, defaults)
        return NotImplemented


def _not_copied(key: int) -> None:
    """Stands in the pickle for the lookup of a shared object."""


class _Code:
    """Makes functions with the code of a lambda or a local function."""

    def __init__(self, function: FunctionType) -> None:
        self._parts = function.__code__, function.__globals__

    def __call__(self, closure: tuple[CellType, ...] | None) -> FunctionType:
        return FunctionType(*self._parts, closure=closure)
