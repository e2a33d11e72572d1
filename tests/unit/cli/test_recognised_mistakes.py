"""Input that is recognisably a mistake is refused, and changes nothing."""

import shlex

import pytest

from parkingd.errors import UsageError
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with


@pytest.fixture
def node():
    (box,) = lot_with("a")
    node = Entrances(box)
    node.ctl("track", "INSIDE1", 1)
    node.ctl("track", "--no-plate", 1)
    node.ctl("list", "add", "OLD1", "--group", "staff", "--until", "2020-01-01")
    node.ctl("list", "add", "AB1", "--hours", "7-19", "--holder", "Example Ltd")
    node.ctl("gate", "open", 1, "--hours", "mon-fri 7-19")
    node.ctl("set", "admit", "all", "--hours", "mon-fri 7-19")
    node.ctl("set", "holidays", "2090-12-24")
    return node


def record_of(node):
    return [node.http(verb)["items"] for verb in ("vehicles", "list", "settings")]


@pytest.mark.parametrize(
    ("line", "remedy"),
    [
        *((f"{it} '' 1", "--no-plate") for it in ("track", "enter", "exit", "back-out", "let-in")),
        ("track ' ' 1 --region DE", "--no-plate"),
        ("list add AB1 --hours 7-12 --hours 13-19", "--hours 7-12,13-19"),
        ("gate open 2 --days mon --days sat", "--days mon-wed,sat"),
        ("list add AB1 --until 1d --until 2d", "give it once"),
        ("remove --older-than 9d --older-than 0s", "give it once"),
        ("exit INSIDE1 2 --time 1s --time 0s", "give it once"),
        ("list add AB1 --hours ''", "add --merge"),
        ("list add AB1 --holder ' '", "add --merge"),
        ("list add AB1 --merge --region ''", "omit --region"),
        ("list remove --expired --group ''", "omit --group"),
        ("list remove AB1 --group ''", "omit --group"),
        ("gate open 1 --days sat", "--replace"),
        ("gate open 1 --hours 'tue-sat 7-19'", "--hours 'mon 07:00-19:00; tue-sat 07:00-19:00'"),
        ("set admit all --days sat", "--replace"),
        ("set holidays 2090-12-25", "--replace"),
        ("set spaces 5 --replace", "omit --replace"),
        ("gate open 1 --replace", "omit --replace"),
    ],
)
def test_the_refusal_names_the_remedy(node, line, remedy):
    before = record_of(node)
    status, _, error = node.run(*shlex.split(line))
    assert (status, remedy in " ".join(error.split())) == (2, True), error
    assert record_of(node) == before


@pytest.mark.parametrize(
    "line",
    [
        "track '?' 1",
        "list add AB1 --until 1d --until 1d",
        "list add AB1 --until 1d --timeout 5 --timeout 9",
        "list add AB1 --merge --hours ''",
        "gate open 1 --days sat --replace",
        "gate open 1 --hours 'mon-sat 8-12'",
        "gate open 1 --hours none",
        "gate close 1 --days sat",
        "set admit all --days sat --replace",
        "set admit known --days sat",
        "set admit all",
        "set holidays 2090-12-25 --replace",
        "set holidays 2090-12-24..2090-12-25",
        "set holidays none",
    ],
)
def test_the_unambiguous_form_has_its_effect(node, line):
    before = record_of(node)
    node.ctl(*shlex.split(line))
    assert record_of(node) != before


@pytest.mark.parametrize(
    ("verb", "args"), [("track", {"plate": "", "gate": 1}), ("list_remove_expired", {"group": ""})]
)
def test_http_refuses_an_empty_value_too(node, verb, args):
    with pytest.raises(UsageError):
        node.http(verb, **args)


def test_a_late_retry_of_new_hours_is_not_refused(node):
    words = "gate", "open", 2, "--days", "mon", "--request-id", "ab" * 16
    node.ctl(*words)
    node.ctl("gate", "open", 2, "--days", "mon-sat")
    assert node.ctl(*words)["warnings"] == ["repeated"]
