"""Sentences for people that programs can recognise without reading them.

A `Coded` text is a string with a code. It passes through exceptions and outcomes like any other
string, and JSON shows it as a `Remark` beside the field that has the sentence. Formatting it leaves
a plain string. So does sending it to another node, except in the outcome of a lane command.

Invariant: the values disclose nothing that the sentence does not.
"""

from typing import Self


class Coded(str):
    """A sentence, its stable code, and the values that a translation needs."""

    code: str
    values: dict[str, str | int]

    def __new__(cls, text: str, code: str = "", /, **values: str | int) -> Self:
        """Attach a code and values to a text. The code has a default only for `copy` and `pickle`,
        which restore it afterwards."""
        self = super().__new__(cls, text)
        self.code, self.values = code, values
        return self

    def __str__(self) -> str:
        """Return this object, so that ``str(error)`` keeps the code of an exception's message."""
        return self


def code_of(text: str) -> str | None:
    """The code of this sentence, if it has one."""
    return text.code if isinstance(text, Coded) else None


def reworded(source: str, text: str, /, **more: str | int) -> str:
    """Return the new text with the code and the values of ``source``, if that has any."""
    return Coded(text, source.code, **source.values | more) if isinstance(source, Coded) else text


def about_field(field: str, text: str) -> str:
    """Attach the name of an argument or key to the sentence that refuses its value. The name
    becomes the value ``field``, and a sentence without a code gets ``invalid_value``. A sentence
    that already names a key within the argument stays unchanged."""
    if isinstance(text, Coded) and "field" in text.values:
        return text
    return reworded(text if code_of(text) else Coded(text, "invalid_value"), text, field=field)
