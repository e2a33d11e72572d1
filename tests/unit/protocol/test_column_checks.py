"""A check of a column accepts exactly what the check of each value accepts."""

import pytest

from parkingd.core.time.ids import REPLICA_MAX
from parkingd.errors import WireError
from parkingd.protocol.wire import checks, column_checks

ID = b"r" * 16
VALUES = [
    *(None, True, False, 1.0, -1, 0, 1, 9, 10, REPLICA_MAX, REPLICA_MAX + 1),
    *("", "KA1", "ka 1", "KA12", "K" * 500, "K\0"),
    *(b"", ID, ID[1:], ID + b"r", bytearray(ID)),
    *((), (ID,), (ID, ID), (ID, ID, ID), (ID, None), (ID[1:],), ((ID,),), [ID]),
]
PAIRS = {
    "integers": (
        1,
        lambda it: checks.integer(it, 1, 9, "x"),
        lambda it: column_checks.integers(it, 1, 9, "x"),
    ),
    "optional integers": (
        1,
        lambda it: checks.optional_integer(it, 1, 9, "x"),
        lambda it: column_checks.integers(column_checks.present(it), 1, 9, "x"),
    ),
    "replica ids": (1, checks.replica_id, column_checks.replica_ids),
    "texts": ("a", lambda it: checks.text(it, "x", 3), lambda it: column_checks.texts(it, "x", 3)),
    "plates": ("KA1", checks.plate, column_checks.plates),
    "optional request ids": (
        ID,
        lambda it: checks.optional_request_id(it, "x"),
        lambda it: column_checks.request_ids(column_checks.present(it), "x"),
    ),
    "arrays of request ids": (
        (ID,),
        lambda it: checks.request_ids(it, 2, "x"),
        lambda it: column_checks.arrays_of_request_ids(it, 2, "x"),
    ),
}


def verdict(check, argument) -> str:
    try:
        check(argument)
    except WireError as error:
        return str(error)
    return "valid"


@pytest.mark.parametrize(("valid", "of_value", "of_column"), PAIRS.values(), ids=PAIRS)
def test_one_value_among_valid_ones_decides_for_its_column(valid, of_value, of_column) -> None:
    assert verdict(of_column, []) == verdict(of_value, valid) == "valid"
    for value in VALUES:
        assert verdict(of_column, [valid, value, valid]) == verdict(of_value, value), value
