"""The ops port's metrics and probes: names, labels, values, and the absence of plates."""

import json
import platform
from collections.abc import Iterator
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from prometheus_client.core import Metric
from prometheus_client.parser import text_string_to_metric_families

from parkingd import __version__
from parkingd.carpark.api.commands import (
    AskToEnter,
    CameraView,
    Correct,
    ImportRows,
    Leave,
    ListPlate,
    RecordExit,
    SetGates,
    SetGroupSpaces,
    SetLimit,
    SetRule,
    SetSpaces,
    Track,
)
from parkingd.carpark.api.list_arguments import ImportRow, ListRow
from parkingd.carpark.api.outcomes import Status
from parkingd.protocol.api.effects import Effects, Level, Notice, OwnRequest, Reply
from parkingd.protocol.api.facts import DevicesConfigured, MachineWarnings
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.histogram import Histogram
from parkingd.protocol.values.lines import Occurrence
from parkingd.web.ops import service
from parkingd.web.ops.health import LOOP_STALL_MS_MAX, degradations
from parkingd.web.ops.metrics import CONTENT_TYPE, exposition, families
from parkingd.web.ops.tally import ActivityTally
from tests.support.ops import LABELS
from tests.support.ops_stage import OpsOnStage
from tests.support.scripted import Box, Stage


@pytest.fixture
def ops() -> Iterator[OpsOnStage]:
    """Gary, alone in a lot of three spaces and two gates."""
    (box,) = Stage().found("gary", spaces=3, gates=2)
    with OpsOnStage(box) as ops:
        yield ops


def pair() -> tuple[Box, Box]:
    gary, diane = Stage().found("gary", "diane", gates=2)
    return gary, diane


def scrape(ops: OpsOnStage) -> dict[str, dict[tuple[str, ...], float]]:
    """Samples of parkingd's own metrics: name -> values of the labels, in order -> value."""
    found: dict[str, dict[tuple[str, ...], float]] = {}
    for family in text_string_to_metric_families(exposition(ops.scrape()).decode()):
        for sample in family.samples:
            rows = found.setdefault(sample.name.removeprefix("parkingd_"), {})
            rows[tuple(sample.labels[key] for key in sorted(sample.labels))] = sample.value
    return found


def counted(rows: dict[tuple[str, ...], float]) -> dict[tuple[str, ...], float]:
    return {labels: value for labels, value in rows.items() if value}


def degraded(ops: OpsOnStage) -> str:
    return dict(ops.get("/readyz").headers).get("X-Parkingd-Degraded", "")


# --- names and labels ----------------------------------------------------------------------------


def test_every_name_has_the_prefix_and_every_label_is_of_a_known_set() -> None:
    gary, diane = pair()
    with OpsOnStage(gary) as ops:
        for plate in ("A1", "B2"):
            gary.track(plate)
        gary.submit(AskToEnter("C3", 1, None))
        gary.exit("A1")
        diane.exit("B2")
        gary.stage.pass_ms(1_000)
        own = [f for f in families(ops.scrape()) if not f.name.startswith("process_")]
    assert all(family.name.startswith("parkingd_") for family in own)
    assert len({family.name for family in own}) == len(own)
    labelled = {family.name.removeprefix("parkingd_"): _labels(family) for family in own}
    with_labels = {name: labels for name, labels in labelled.items() if labels}
    assert with_labels == {name: LABELS[name] for name in with_labels}
    assert with_labels.keys() >= {"exits", "entries", "peer_rtt_seconds", "gate_owned"}
    assert all(family.documentation.endswith(".") for family in own)


def _labels(family: Metric) -> set[str]:
    return {label for sample in family.samples for label in sample.labels}


def test_the_exposition_matches_its_content_type(ops: OpsOnStage) -> None:
    response = ops.get("/metrics")
    assert (response.status, response.content_type) == (200, CONTENT_TYPE)
    assert "version=0.0.4" in response.content_type
    names = {f.name for f in text_string_to_metric_families(response.body.decode())}
    assert names >= {"parkingd_gate_owned", "parkingd_lot_spaces", "process_cpu_seconds"}


def test_two_scrapes_share_nothing(ops: OpsOnStage) -> None:
    def vehicles() -> list[bytes]:
        lines = exposition(ops.scrape()).splitlines()
        return [it.split()[1] for it in lines if it.startswith(b"parkingd_lot_vehicles ")]

    assert vehicles() == [b"0.0"]
    ops.box.track("A1")
    assert vehicles() == [b"1.0"]


# --- values --------------------------------------------------------------------------------------


def test_the_lot_and_the_gates_are_as_the_node_reports_them(ops: OpsOnStage) -> None:
    for plate in ("A1", "B2", "C3", "D4"):
        ops.box.track(plate)
    values = scrape(ops)
    assert values["lot_spaces"][()] == 3
    assert values["lot_vehicles"][()] == 4
    assert values["lot_overbooked"][()] == 1
    assert values["lot_conflicts"][()] == 0
    assert values["lot_state"] == {("open",): 0, ("almost_full",): 0, ("full",): 1, ("closed",): 0}
    assert values["gates"][()] == 2
    assert values["gate_owned"] == {("1",): 1, ("2",): 1}
    assert values["build_info"] == {
        ("scripted", "gary", platform.python_version(), __version__, "1"): 1
    }
    assert values["start_time_seconds"][()] == 1_234
    assert list(values["certificate_expiry_timestamp_seconds"].values()) == [2_000_000_000]
    assert values["control_requests_total"][()] == 3


def test_a_group_with_spaces_of_its_own_has_a_series(ops: OpsOnStage) -> None:
    ops.box.submit(ListPlate(ListRow(1, "A1", group="season")))
    ops.box.submit(SetGroupSpaces("season", 2, None))
    ops.box.track("A1")
    values = scrape(ops)
    assert values["group_spaces"] == {("season",): 2}
    assert values["group_vehicles"] == {("season",): 1}


@pytest.mark.slow
def test_a_group_with_a_limit_has_series_for_its_use(ops: OpsOnStage) -> None:
    for plate, group in (("A1", 'a "b"'), ("B2", 'a "b"'), ("C3", 'a "b"'), ("D4", "c")):
        ops.box.submit(ListPlate(ListRow(1, plate, group=group)))
        ops.box.submit(SetLimit(group, 2, None))
        ops.box.track(plate)
    values = scrape(ops)
    assert values["group_limit"] == {('a "b"',): 2, ("c",): 2}
    assert values["group_limit_used"] == {('a "b"',): 2, ("c",): 1}
    assert values["group_limit_beyond"] == {('a "b"',): 1, ("c",): 0}
    ops.box.submit(SetRule("count", "likely", None))
    ops.box.exit("NO_PLATE")
    values = scrape(ops)
    assert values["group_limit_beyond"] == {('a "b"',): 0, ("c",): 0}
    assert values["group_limit_freed"] == {('a "b"',): 1, ("c",): 0}


def test_every_gate_is_owned_once_over_all_nodes() -> None:
    boxes = pair()
    total: dict[tuple[str, ...], float] = {}
    for box in boxes:
        with OpsOnStage(box) as ops:
            for gate, value in scrape(ops)["gate_owned"].items():
                total[gate] = total.get(gate, 0) + value
    assert total == {("1",): 1, ("2",): 1}


def test_both_sides_of_a_partition_own_every_gate() -> None:
    """The sum over both nodes is then 2, which shows the partition."""
    gary, diane = pair()
    gary.stage.partition("gary")
    gary.stage.pass_ms(6_000)
    for box in (gary, diane):
        with OpsOnStage(box) as ops:
            assert set(scrape(ops)["gate_owned"].values()) == {1}


def test_cars_are_counted_by_gate_and_duplicates_are_not_counted(
    ops: OpsOnStage,
) -> None:
    request = b"r" * 16
    for _ in range(2):
        ops.box.track("A1", request, gate=2)
    ops.box.submit(AskToEnter("B2", 1, None))
    ops.box.submit(AskToEnter("B2", 1, None))  # A second reading of the waiting car.
    ops.box.submit(AskToEnter("B2", 2, None))
    ops.box.submit(AskToEnter("C3", 99_999, None))
    ops.box.stage.pass_ms(10_000)
    ops.box.exit("A1", gate=2)
    ops.box.exit("NEVERSEEN", gate=1)
    rows = tuple(ImportRow(line, f"I{line}", 1, None, bytes([line]) * 16) for line in (1, 2))
    ops.box.submit(ImportRows(rows))
    ops.box.submit(Correct("", "A2", None))
    values = scrape(ops)
    assert counted(values["entries_total"]) == {("2",): 1}
    assert counted(values["exits_total"]) == {("1", "none"): 1, ("2", "exact"): 1}
    assert counted(values["admissions_total"]) == {
        ("denied", "0", "unknown_gate"): 1,
        ("admitted", "1", "ok"): 1,
        ("denied", "2", "already_inside"): 1,
    }
    assert values["imported_total"][()] == 2
    assert values["request_failures_total"] == {("invalid_plate",): 1}
    assert values["stay_seconds_count"][()] == 1
    assert values["stay_seconds_sum"][()] == pytest.approx(10, abs=1)
    assert values["stay_seconds_bucket"]["900",] == 1


def test_members_are_counted_by_state_and_left_ones_have_no_series() -> None:
    gary, diane = pair()
    with OpsOnStage(gary) as ops:
        values = scrape(ops)
        assert values["cluster_members"]["alive",] == 2
        assert values["peer_last_heard_seconds"].keys() == {("diane",)}
        assert values["clock_offset_seconds"]["diane",] == 0
        assert degraded(ops) == ""
        diane.submit(Leave())
        gary.stage.pass_ms(10_000)
        values = scrape(ops)
        assert values["cluster_members"]["alive",] == 1
        assert values["cluster_members"]["left",] == 1
        assert "peer_last_heard_seconds" not in values
        assert values["member_transitions_total"]["left",] == 1
        assert degraded(ops) == "alone"


def test_the_clock_offset_is_signed() -> None:
    gary, diane = pair()
    diane.skew_ms = 3_000
    gary.stage.pass_ms(1_000)
    for box, expected_s in ((gary, 3), (diane, -3)):
        with OpsOnStage(box) as ops:
            (offset_s,) = scrape(ops)["clock_offset_seconds"].values()
            assert offset_s == pytest.approx(expected_s, abs=0.5)


def test_a_dead_member_that_returns_counts_as_a_flap() -> None:
    gary, _ = pair()
    with OpsOnStage(gary) as ops:
        gary.stage.partition("gary")
        gary.stage.pass_ms(6_000)
        values = scrape(ops)
        assert values["member_transitions_total"]["dead",] == 1
        assert values["member_flaps_total"][()] == 0
        assert degraded(ops) == "alone, members_lost"
        assert ops.get("/readyz").status == 200
        gary.stage.heal()
        gary.stage.pass_ms(6_000)
        values = scrape(ops)
        assert values["member_flaps_total"][()] == 1
        assert values["member_transitions_total"]["alive",] == 2
        assert values["messages_received_total"]["Heartbeat",] > 0
        assert values["messages_sent_total"]["Heartbeat",] > 0
        assert values["peer_rtt_seconds"].keys() == {("diane",)}
        assert degraded(ops) == ""


def test_an_event_lost_with_a_dead_node_does_not_affect_readiness() -> None:
    """Only the second of roy's two events arrived, and no surviving node has the first."""
    gary, _, roy = Stage().found("gary", "diane", "roy", gates=1)
    gary.stage.partition("roy")
    _, second = roy.track("LOST1"), roy.track("SEEN2")
    roy.kill()
    gary.receive_events(roy, second)
    with OpsOnStage(gary) as ops:
        gary.stage.pass_ms(6_000)
        values = scrape(ops)
        assert values["cluster_members"]["alive",] == 2
        assert values["synced"][()] == 0
        assert values["ready"][()] == 1
        assert ops.get("/readyz").status == 200


def test_network_and_rejection_counters_are_exported_by_reason(ops: OpsOnStage) -> None:
    ops.network.count_received(100)
    ops.network.count_sent(7)
    ops.network.dropped["full"] += 2
    ops.box.node.counters["refused_other_cluster"] = 5
    ops.box.node.counters["refused_name_taken"] = 1
    values = scrape(ops)
    assert values["network_received_bytes_total"][()] == 100
    assert values["network_sent_bytes_total"][()] == 7
    assert counted(values["messages_dropped_total"]) == {("full",): 2}
    assert counted(values["messages_refused_total"]) == {("other_cluster",): 5, ("name_taken",): 1}
    assert values["name_conflicts_total"][()] == 1


def test_a_failing_disk_degrades_the_node_and_is_counted(ops: OpsOnStage) -> None:
    snapshot = ops.scrape()
    failing = replace(snapshot, status=replace(snapshot.status, warning_codes=("disk_failing",)))
    rows = {
        sample.labels["reason"]: sample.value
        for family in families(failing)
        if family.name == "parkingd_degraded"
        for sample in family.samples
    }
    assert rows == {
        "alone": 1,
        "unmet": 0,
        "members_lost": 0,
        "storage": 1,
        "majority": 0,
        "gates": 0,
    }
    failed = Notice(Level.ERROR, "storage_failed", (("reason", "no space"),))
    ops.service.tally.count_effects(Effects(notices=(failed,)))
    assert scrape(ops)["storage_failures_total"][()] == 1


def test_a_node_without_a_lot_shows_no_lot_and_no_gates() -> None:
    stage = Stage()
    box = stage.box("gary", 1)
    box.start(has_peers=True)
    with OpsOnStage(box) as ops:
        values = scrape(ops)
        assert values["ready"][()] == values["synced"][()] == 0
        assert "lot_spaces" not in values
        assert "gate_owned" not in values
        reply = ops.get("/readyz")
        assert reply.status == 503
        assert b"[-]lot failed: it has neither joined nor founded a lot" in reply.body
        assert ops.get("/livez").status == 200
        status = json.loads(ops.get("/v1/status").body)
        assert (status["lot"], status["ready"]) == (None, False)


def test_histogram_buckets_are_cumulative_and_inclusive() -> None:
    histogram = Histogram((1, 5))
    for value in (0.5, 1, 1.5, 7):
        histogram.add(value)
    assert histogram.buckets() == [("1", 2), ("5", 3), ("+Inf", 4)]
    assert histogram.sum == 10


def test_timer_lag_is_recorded_and_an_early_timer_counts_as_zero() -> None:
    tally = ActivityTally()
    for late_ms in (-3, 0, 30, 2_000):
        tally.count_tick(late_ms, ())
    assert dict(tally.lag.buckets())["0.001"] == 2
    assert dict(tally.lag.buckets())["1.5"] == 3


def test_internal_requests_of_the_daemon_are_not_counted() -> None:
    tally = ActivityTally()
    failure = Failure("not_ready", "no lot yet")
    tally.count_effects(Effects(replies=(Reply(OwnRequest.OTHER, failure), Reply(1, failure))))
    assert tally.failures == {"not_ready": 1}


@given(st.integers(), st.sampled_from(["entered", "unmatched_exit", "denied"]))
def test_the_gate_label_is_bounded_for_any_gate_number(gate: int, type_: str) -> None:
    tally = ActivityTally()
    tally.count_lines([Occurrence(1, 0, type_, "A1", gate, reason="invalid_plate")])
    (label,) = [*tally.entries, *(each[0] for each in (*tally.exits, *tally.admissions))]
    assert label == (gate if 1 <= gate <= 1_000 else 0)


# --- health --------------------------------------------------------------------------------------


def test_liveness_fails_when_the_event_loop_stalls(ops: OpsOnStage) -> None:
    assert ops.get("/livez").body == b"ok\n"
    ops.ticked_ms = ops.box.now.mono_ms - LOOP_STALL_MS_MAX - 1
    reply = ops.get("/livez")
    assert reply.status == 503
    assert reply.body.startswith(b"[-]loop failed: the node's timer did not fire for 5.0 s\n")


def test_a_leaving_node_is_alive_and_not_ready() -> None:
    gary, diane = pair()
    diane.pause()
    with OpsOnStage(gary) as ops:
        gary.submit(Leave())
        reply = ops.get("/readyz")
        assert reply.status == 503
        assert b"[-]staying failed: it is leaving\n" in reply.body
        assert b"[+]synced ok\n" in reply.body
        assert ops.get("/livez").status == 200


def test_an_unowned_gate_degrades_the_node(ops: OpsOnStage) -> None:
    status = ops.scrape().status
    assert isinstance(status, Status)
    with_hole = replace(status, gates_unowned=(2,))
    assert degradations(with_hole) == ["alone", "gates"]


def test_a_query_timeout_gives_503_with_the_reason(
    ops: OpsOnStage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "ANSWER_S", 0.05)
    ops.box.commits = False
    ops.box.submit(Track("A1", 1, None))
    reply = ops.get("/v1/lot")
    assert (reply.status, reply.content_type) == (503, "application/json")
    document = json.loads(reply.body)
    assert (document["kind"], document["code"]) == ("Error", "timed_out")
    assert ops.get("/readyz").status == 200
    ops.box.persist()
    assert json.loads(ops.get("/v1/lot").body)["inside"] == 1


# --- plates --------------------------------------------------------------------------------------

MARK = "ZQ"
"""Occurs in every plate and nowhere else."""

plates = st.text("ABCXYZ0189", min_size=1, max_size=8).map(lambda rest: f"{MARK}{rest}")
acts = st.one_of(
    st.builds(Track, plates, st.integers(1, 2), st.none()),
    st.builds(Track, plates.map(lambda plate: f"{plate}!?{plate}{plate}"), st.just(1), st.none()),
    st.builds(AskToEnter, plates, st.integers(0, 5), st.none()),
    st.builds(RecordExit, plates, st.integers(1, 3), st.none()),
    st.builds(Correct, plates, plates, st.none()),
    st.builds(SetSpaces, st.integers(1, 3), st.none()),
    st.builds(SetGates, st.integers(2, 3), st.none()),
)


@pytest.mark.slow
@given(st.lists(st.tuples(st.booleans(), acts), min_size=1, max_size=12))
def test_no_plate_is_shown_anywhere(steps: list[tuple[bool, object]]) -> None:
    """Two partitioned nodes record cars, which causes conflicts when the partition heals."""
    gary, diane = pair()
    with OpsOnStage(gary) as ops:
        gary.stage.partition("gary")
        for is_gary, act in steps:
            (gary if is_gary else diane).submit(act)  # type: ignore[arg-type]
        gary.stage.pass_ms(1_000)  # Keeps the exits above from matching the next car.
        gary.track(f"{MARK}1", gate=1)
        diane.track(f"{MARK}1", gate=2)  # At the same gate it would be a duplicate read.
        gary.stage.heal()
        gary.stage.pass_ms(7_000)
        assert any(plate.startswith(MARK) for plate in gary.node.state.stays.plates())
        lot = json.loads(ops.get("/v1/lot").body)
        assert lot["conflicts"] >= 1
        health = ("/readyz?verbose", "/livez?verbose")
        for target in ("/metrics", "/v1/lot", "/v1/status", "/v1/gates", *health):
            reply = ops.get(target)
            assert MARK not in reply.body.decode().upper(), target
            assert MARK not in str(reply.headers).upper()


# --- documents -----------------------------------------------------------------------------------


def test_the_status_has_the_members_and_the_lot_has_no_plates(ops: OpsOnStage) -> None:
    status = json.loads(ops.get("/v1/status").body)
    assert (status["api"], status["kind"], status["node"]) == ("parkingd/v1", "Status", "gary")
    assert [member["name"] for member in status["items"]] == ["gary"]
    assert status["members"] == {"alive": 1, "suspect": 0, "dead": 0, "left": 0}
    assert status["degraded"] == ["alone"]
    lot = json.loads(ops.get("/v1/lot").body)
    assert (lot["kind"], lot["spaces"], lot["conflicts"]) == ("Lot", 3, 0)
    assert "conflict_plates" not in lot
    assert "conflict_plates" not in status["lot"]


def test_an_unknown_path_gives_404_with_the_list_of_paths(ops: OpsOnStage) -> None:
    for target in ("/", "/livez/", "/v1", "/v1/vehicles", "http://gary/livez", "*"):
        reply = ops.get(target)
        assert reply.status == 404, target
        assert b"/livez, /readyz, /metrics, /v1/status, /v1/lot" in reply.body


@pytest.mark.slow
@given(st.text("?&=verbos%/#+ ", max_size=30))
def test_any_query_string_is_parsed_or_ignored(query: str) -> None:
    (box,) = Stage().found("gary", gates=1)
    with OpsOnStage(box) as ops:
        reply = ops.get(f"/livez?{query}")
        assert reply.status == 200
        assert reply.body in (b"ok\n", b"[+]loop ok\nlivez check passed\n")


def test_a_camera_has_its_shares_of_the_last_day(ops: OpsOnStage) -> None:
    ops.box.observe(DevicesConfigured("camera", ("north", "south")))
    ops.box.track("A1")
    for plate in ("A1", "B2", "C3", "NO_PLATE"):
        ops.box.submit(RecordExit(plate, 1, None, view=CameraView("north")))
        ops.box.stage.pass_ms(6_000)
    values = scrape(ops)
    assert values["camera_cars"] == {("north",): 4, ("south",): 0}
    assert values["camera_unreadable_ratio"] == {("north",): 0.25}
    assert values["camera_unmatched_ratio"] == {("north",): 0.75}


def test_the_warnings_are_one_metric_and_fail_no_probe(ops: OpsOnStage) -> None:
    assert "warning" not in scrape(ops)
    warnings = (
        WarningKind.GATE_CLOSED.of(gate=2, note=" for ABC123"),
        WarningKind.CAMERA_SILENT.of(name="yard")._replace(is_minor=True),
        WarningKind.LANE_DOWN.of(
            gate=1,
            effect="no car gets through",
            lane="gate 1",
            reason="no relay",
            hint="Plug it in.",
        ),
    )
    ops.box.observe(MachineWarnings(tuple(it.kind for it in warnings), warnings))
    assert scrape(ops)["warning"] == {
        ("lane_down", "true", "critical", "gate 1"): 1,
        ("camera_silent", "false", "warning", "yard"): 1,
        ("gate_closed", "false", "warning", "gate 2"): 1,
    }
    assert ops.get("/readyz").body == b"ok\n"
    report = ops.get("/readyz?verbose").body.decode()
    assert f"critical: lane_down: {warnings[2].text}\n  Plug it in.\nwarning: " in report
    status = json.loads(ops.get("/v1/status").body)
    assert status["warning_severities"] == ["critical", "warning", "warning"]
