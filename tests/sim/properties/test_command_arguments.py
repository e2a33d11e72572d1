"""The parser of commands accepts or refuses any arguments, and never fails."""

from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from parkingd.carpark.api.arguments import Argument, Choice, Number, Text
from parkingd.carpark.api.command_parsing import (
    parse_command,
)
from parkingd.carpark.api.commands import (
    VERBS,
)
from parkingd.errors import UsageError
from tests.support.sample_requests import ID

pytestmark = pytest.mark.slow

_scalars = (
    st.none()
    | st.booleans()
    | st.integers(-(2**63), 2**64 - 1)
    | st.floats()
    | st.text(max_size=70)
    | st.binary(max_size=20)
)
_values = st.recursive(
    _scalars,
    lambda inner: st.lists(inner, max_size=6) | st.dictionaries(st.text(max_size=5), inner),
    max_leaves=12,
)


def _plausible(argument: Argument) -> st.SearchStrategy[object]:
    """Mostly valid values, so that the checks of later arguments are reached too."""
    match argument.type:
        case Number(low, high):
            return st.integers(low - 1, high + 1)
        case Choice(words):
            return st.sampled_from(words)
        case Text():
            return st.sampled_from(["A1", "/a", "", "7"])
        case _:
            return st.sampled_from([ID, 5, [1, 1], [1, 1, "a"], [], [[1, "A1", 1, None, ID]]])


@settings(max_examples=500)
@given(st.sampled_from(list(VERBS)), st.data())
def test_any_map_gives_a_command_or_a_usage_error(verb: str, data: st.DataObject) -> None:
    arguments = VERBS[verb].arguments
    keys = st.sampled_from([*(argument.name for argument in arguments), "other"])
    args: dict[object, object] = {
        argument.name: data.draw(_plausible(argument))
        for argument in arguments
        if argument.is_required
    }
    args.update(data.draw(st.dictionaries(keys | st.text(), _values, max_size=3)))
    with suppress(UsageError):
        assert isinstance(parse_command(verb, args), VERBS[verb].command)
