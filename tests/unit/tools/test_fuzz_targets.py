"""The fuzz targets work without the fuzzer: on their seeds, and on the inputs that once failed."""

import json
from random import Random

import msgpack
import pytest

from tools.fuzz.mutation import with_changed_value
from tools.fuzz.once_failed import ONCE_FAILED
from tools.fuzz.target import expanded, in_pieces
from tools.fuzz.targets import TARGETS


class Planted(Exception):
    """No parser declares this exception."""


def run_seeds(name: str) -> None:
    with TARGETS[name].open() as run:
        for data in (b"", *TARGETS[name].seeds()):
            run(data)


@pytest.mark.slow
@pytest.mark.parametrize("name", TARGETS)
def test_every_seed_gives_a_value_or_a_refusal(name: str) -> None:
    run_seeds(name)


@pytest.mark.parametrize(
    ("name", "index"), [(name, i) for name, each in ONCE_FAILED.items() for i in range(len(each))]
)
def test_an_input_that_once_failed_gives_a_value_or_a_refusal(name: str, index: int) -> None:
    with TARGETS[name].open() as run:
        run(ONCE_FAILED[name][index])


@pytest.mark.parametrize(
    ("name", "parser"), [(name, each) for name in TARGETS for each in TARGETS[name].parsers]
)
def test_a_target_reaches_its_parser_and_reports_its_exception(
    name: str, parser: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise Planted

    monkeypatch.setattr(parser, fail)
    with pytest.raises((Planted, AssertionError)) as raised:
        run_seeds(name)
    assert isinstance(raised.value.__cause__ or raised.value, Planted)


def test_the_pieces_of_an_expanded_input_add_up_to_it() -> None:
    data = expanded(b"<a\xfe9000>")
    assert data == b"<" + b"a" * 9_000 + b">"
    for choice in range(256):
        pieces = in_pieces(data, choice)
        assert len(pieces) > 1
        assert b"".join(pieces) == data


def test_a_changed_value_leaves_json_and_messagepack_valid() -> None:
    document = {"a": [1, {"b": "c"}]}
    for data, decode in (
        (b"verb " + json.dumps(document).encode(), lambda data: json.loads(data[5:])),
        (msgpack.packb(document), msgpack.unpackb),
    ):
        changed = {with_changed_value(data, Random(seed)) for seed in range(50)} - {None}
        assert len({repr(decode(each)) for each in changed if expanded(each) == each}) > 20
