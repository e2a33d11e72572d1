"""What the TOML writer writes, a TOML parser reads back."""

import tomllib
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.toml_text import toml_pair
from parkingd.protocol.values.addresses import Address

VALUES = st.recursive(
    st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=8,
)


@given(st.text(), VALUES)
def test_a_pair_is_one_printable_line_that_reads_back(key: str, value: object) -> None:
    line = toml_pair(key, value)
    assert line.isprintable()
    assert tomllib.loads(line) == {key: value}


def test_paths_and_addresses_are_strings_and_only_unusual_keys_have_quotes() -> None:
    table = {1: Path("/a"), "b.c": (Address("::1", 7744),)}
    assert toml_pair("x-y", table) == 'x-y = { 1 = "/a", "b.c" = ["[::1]:7744"] }'
