"""The panel of the replicas and the table of `replicas`, from three nodes to ten."""

import re
from dataclasses import replace
from itertools import product
from typing import Any

import pytest

from parkingd.cli.text.render import as_table, as_tsv
from parkingd.cli.text.replica_words import headline, more
from parkingd.cli.top.concerns import Concern
from parkingd.cli.top.demo import NOW, demo_model
from parkingd.cli.top.layout import Size
from parkingd.cli.top.model import Lost, Model, Replicated, after
from parkingd.cli.top.reading import read
from parkingd.cli.top.sides import Side, combined
from parkingd.cli.top.ui import Panel, Ui
from parkingd.client.answers import ReplicaList, Status
from tests.unit.cli.top.frames import drawn, text, words
from tests.unit.cli.top.polls import moment, polled
from tests.unit.cli.top.replica_answers import answer, cut_off, showing

CHOSEN = Ui(focus=Panel.REPLICAS)
TEN = [f"parkingd-{number}" for number in range(10)]


PARTITION = answer(["gary", "harry", "larry"], larry=cut_off({"gary": 2, "harry": 1}))


def test_the_default_view_at_80x24_shows_a_partition() -> None:
    lines = words(showing(PARTITION))
    first = next(at for at, each in enumerate(lines) if "4 Replicas" in each)
    assert "larry is dead and lacks 3 events at most" in lines[first]
    assert lines[first + 1 : first + 7] == [
        "EVENTS AT FROM gary FROM harry FROM larry STATE AS OF CHECKSUM",
        "larry 18 of 20 19 of 20 20 dead 14s ago abababab",
        "* gary 20 20 20 current now abababab",
        "harry 20 20 20 current now abababab",
        "gary received 40 by push, 2 by gap repair, 3 by anti-entropy",
        "gary keeps 3 events to resend, 45000 tombstones; larry has yet to confirm",
    ]
    assert "45000 tombstones (not confirmed: 1000+ by larry)" in words(
        showing(PARTITION), ui=CHOSEN
    )


def test_a_delivery_is_listed_under_its_receiver_and_not_in_the_title() -> None:
    healed = {"origin": "larry", "replica": "larry", "first": 8, "last": 9, "path": "anti_entropy"}
    model = showing(answer(["gary", "larry"]) | {"deliveries": [healed | {"age_s": 4.0}]})
    assert "all 2 equal ─" in text(model)
    lines = words(model, ui=replace(CHOSEN, maximised=True))
    assert "gary latest 4s ago events 8-9 from larry by anti-entropy" in lines


ROWS = [
    {},
    {"root": None},
    {"state": "behind", "missing": {"gary": 2}},
    {"state": "differs", "root": "cd" * 16},
    {"state": "unknown", "vector": {}, "lacks": None, "age_s": None, "root": None},
    {"member_state": "suspect"},
    {"member_state": "left"},
    cut_off({"gary": 1}),
]


def test_the_title_says_equal_only_if_every_running_node_is() -> None:
    for harry, larry in product(ROWS, repeat=2):
        document = answer(["gary", "harry", "larry"], harry=harry, larry=larry)
        running = [it for it in (harry, larry) if it.get("member_state") != "left"]
        is_equal = bool(running) and not any(running)
        assert ("equal" in text(showing(document))) == is_equal, (harry, larry)
        assert ("equal" in "\n".join(as_table(document, False))) == is_equal, (harry, larry)


def test_each_event_has_its_path_and_can_be_found_by_it() -> None:
    ui = Ui(maximised=True)
    lines = "\n".join(words(demo_model(), ui=ui))
    for line in (
        "gary ABC123 admitted at gate 1 local",
        "harry ABC123 entered at gate 3 (track) anti-entropy",
        "larry SWR1860 left at gate 2 after 13m gap repair",
        "larry ERB404 left at gate 2 after 49m push",
        "gary harry suspected: no heartbeats",
    ):
        assert line in lines
    found = words(demo_model(), ui=replace(ui, filters={Panel.EVENTS: "gap"}))[3:-1]
    assert [each.split()[2] for each in found if each] == ["SWR1860"]


@pytest.mark.parametrize("size", [Size(80, 24), Size(120, 30), Size(170, 48)], ids=str)
def test_ten_nodes_with_hundreds_of_old_ids_fit_when_the_panel_is_chosen(size: Size) -> None:
    missing = dict.fromkeys(TEN[:7] + TEN[8:], 345) | {"(old)": 7}
    model = showing(answer(TEN, 312, 1_234_567, **{TEN[7]: cut_off(missing)}))
    lines = words(model, size, CHOSEN)
    shown = "\n".join(lines)
    for name in TEN:
        assert re.search(rf"{name} .*(current|dead)", shown), name
    assert re.search(r"parkingd-7 .* \d+ of \d+ dead 14s ago", shown)
    for phrase in ("FROM others", "40 by push", "1000+ by parkingd-7"):
        assert phrase in shown


def test_many_nodes_in_trouble_are_counted() -> None:
    changes = {name: cut_off({TEN[0]: 1}) for name in TEN[1:4]} | {TEN[5]: ROWS[3]}
    assert "3 nodes are dead; parkingd-5 is different" in text(showing(answer(TEN, **changes)))


TRIO = ["gary", "harry", "larry"]


@pytest.mark.parametrize(
    ("larry", "expected"),
    [(ROWS[4], "larry has not reported"), (ROWS[4] | {"member_state": "dead"}, "larry is dead")],
)
def test_a_missing_report_is_mentioned_only_for_a_node_that_takes_part(
    larry: dict[str, Any], expected: str
) -> None:
    assert headline(read(ReplicaList, answer(TRIO, larry=larry)), 80) == expected


def test_a_shortened_headline_still_names_the_stopped_nodes() -> None:
    document = answer(TRIO, harry={"member_state": "left"}, larry=cut_off({"gary": 1}))
    assert headline(read(ReplicaList, document), 20) == "larry is dead; harry is stopped"


def test_hidden_rows_without_a_checksum_are_not_called_equal() -> None:
    _, harry, larry = read(ReplicaList, answer(TRIO, harry=ROWS[1], larry=ROWS[1]))
    assert more([larry], [harry], ()) == "+1 more, current"


def side(node: str, cars: int, vectors: str, ids: str = "g h l", **status: Any) -> Side:
    """One node's answer while larry is cut off. ``vectors``: the rows, separated by commas. A
    fourth column has the old ids."""
    origins = [*TRIO, "(old)"]
    rows = [dict(zip(origins, map(int, it.split()), strict=False)) for it in vectors.split(",")]
    changes = {}
    for name, id_, vector in zip(TRIO, ids.split(), rows, strict=True):
        lacks = {it: max(row[it] for row in rows) - seq for it, seq in vector.items()}
        is_reached = (name == "larry") == (node == "larry")
        changes[name] = {"vector": vector, "replica": id_, "root": f"{sum(vector.values()):08}"}
        changes[name] |= {} if is_reached else cut_off({it: n for it, n in lacks.items() if n})
    document = answer(TRIO, len(rows[0]) - 3, **changes) | {"node": node}
    status |= {"node": node, "lot": {"inside": cars}}
    return Side(read(Status, status), read(ReplicaList, document))


GARY, HARRY = (side(name, 2, "8 5 10, 8 5 10, 6 4 10") for name in TRIO[:2])
LARRY = side("larry", 7, "6 4 10, 6 4 10, 7 4 14", isolated_s=27.5)


@pytest.mark.slow
@pytest.mark.parametrize("sides", [(GARY, LARRY), (LARRY, GARY, HARRY)], ids=["gary", "larry"])
def test_a_partition_looks_the_same_from_both_sides(sides: tuple[Side, ...]) -> None:
    model = after(demo_model(), Replicated(NOW, sides[0].replicas, sides))
    lines = [each.removeprefix("* ") for each in words(model)]
    assert "larry is isolated" in lines[0]
    assert lines[1].startswith("larry is isolated for another 27s")
    first = next(at for at, each in enumerate(lines) if "4 Replicas" in each)
    assert "larry is isolated and lacks 2 events; gary and harry lack 4" in lines[first]
    assert lines[first + 1 : first + 5] == [
        "EVENTS AT FROM gary FROM harry FROM larry STATE CARS AS OF CHECKSUM",
        "larry 7 of 8 4 of 5 14 lacks 2 7 now 00000025",
        "gary 8 5 10 of 14 lacks 4 2 now 00000023",
        "harry 8 5 10 of 14 lacks 4 2 now 00000023",
    ]


@pytest.mark.slow
def test_a_new_replica_id_on_one_side_is_not_compared_with_the_former_one() -> None:
    gary, harry = (side(it, 2, "8 3 10 5, 8 3 10 5, 6 0 10 4", "g new l") for it in TRIO[:2])
    for sides in ((gary, LARRY), (LARRY, gary, harry)):
        both = combined(sides[0].replicas, sides)
        assert (both.origins, both.old_ids) == ((*TRIO, "(old)"), 1)
        assert [(list(row.vector.values()), row.missing) for row in both] == [
            ([8, 3, 10, 5], {"larry": 4}),
            ([8, 3, 10, 5], {"larry": 4}),
            ([7, 0, 14, 4], {"gary": 1, "harry": 3, "(old)": 1}),
        ]


@pytest.mark.slow
def test_a_node_that_responds_nowhere_keeps_an_upper_bound_and_lacks_no_own_event() -> None:
    model = after(demo_model(), Replicated(NOW, LARRY.replicas, (LARRY, GARY)))
    assert "harry 6 of 8 5 10 of 14 dead ? 14s ago -" in words(model)


@pytest.mark.slow
@pytest.mark.parametrize("height", [19, 24], ids=["demo", "top"])
def test_three_replicas_are_shown_below_the_longest_warning_and_without_a_daemon(
    height: int,
) -> None:
    warning = Concern("key", "fault " * 40, "", "remedy " * 40, grace_s=0.0)
    model = replace(showing(PARTITION), status_concerns=(warning,))
    for each in (model, after(model, Lost(NOW, "gary stopped"))):
        shown = text(each, Size(80, height))
        assert re.findall(r"^[* ] (\w+) +\d\d ", shown, re.MULTILINE) == ["larry", "gary", "harry"]
    assert "Replicas  as last seen by gary" in shown


def test_the_isolation_of_the_watched_node_has_a_badge_until_it_ends() -> None:
    model = replace(after(Model(), polled(1, isolated_s=12.0)), polled=NOW)
    assert "ISOLATED" in drawn(model)[0]
    assert drawn(model)[1].startswith("gary is isolated for another 12s")
    assert "isolated" not in text(replace(after(model, polled(2)), polled=NOW)).lower()


def test_another_node_is_announced_and_does_not_inherit_the_vectors() -> None:
    poll = replace(polled(0), at=NOW)
    poll.status["node"] = "harry"
    model = after(demo_model(), poll)
    assert model.replicas is None
    assert drawn(model)[1] == "gary does not respond; the dashboard now watches harry"
    later = replace(model, predecessor=model.predecessor._replace(at=moment(0)))
    assert "does not respond" not in text(later)
    assert "seen by harry instead of gary" in text(later)


@pytest.mark.parametrize("state", ["suspect", "dead"])
def test_a_member_has_one_state_in_the_headline_and_in_both_panels(state: str) -> None:
    model = showing(answer(TRIO, harry=cut_off({"gary": 1}) | {"member_state": state}))
    members = tuple(
        replace(it, state=state if it.name == "harry" else "alive") for it in model.members
    )
    lines = words(replace(model, members=members))
    assert f"· harry is {state} " in lines[0]
    assert any(each.startswith(f"{state} harry ") for each in lines)
    assert any(re.match(f"harry 19 of 20 .* {state} ", each) for each in lines)


def test_every_table_calls_the_checksum_by_that_name_and_tsv_keeps_root(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    digest = {"kind": "Digest", "items": [{"root": "ab", "nodes": TRIO}], "unreachable": []}
    status = {"kind": "Status", "lot": {"root": "ab"}}
    for document in (PARTITION, digest, status, {"kind": "Lot", "root": "ab"}):
        table = "\n".join(as_table(document, False)).lower()
        assert "checksum" in table
        assert "root" not in table
        assert "root" in "\n".join(as_tsv(document))


def test_the_command_prints_the_same_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert list(as_table(PARTITION, False)) == [
        "larry is dead and lacks 3 events at most",
        "",
        "EVENTS AT  FROM gary  FROM harry  FROM larry  STATE            AS OF    CHECKSUM",
        "gary       20         20          20          current          now      abababab",
        "harry      20         20          20          current          now      abababab",
        "larry      18 of 20   19 of 20    20          lacks 3 at most  14s ago  abababab",
        "",
        "received  40 by push, 2 by gap repair, 3 by anti-entropy",
        "keeps     3 events to resend (not confirmed: 3 by larry)",
        "          45000 tombstones (not confirmed: 1000+ by larry)",
    ]
    assert list(as_tsv(PARTITION))[-1].endswith("\tgary:18,harry:19,larry:20\tgary:2,harry:1")
