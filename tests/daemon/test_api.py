"""The HTTP API of real daemons: roles, keys, limits, errors, TLS."""

import json
import select
import ssl
import uuid
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import parkingd
from parkingd.carpark.api.commands import ROLES
from parkingd.protocol.values.limits import DEVICE_FILE_BYTES_MAX, IMPORT_ROWS_MAX
from parkingd.web.api.arguments import parameters_of
from parkingd.web.api.body_limits import BODY_BYTES_MAX, body_bytes_max
from parkingd.web.api.capacity import Capacity
from parkingd.web.api.openapi import STATUS_OF_CODE
from parkingd.web.api.verbs import VERBS
from tests.support.api import AIMED, ALERT, CAMERAS, TOKENS, Api, blocks, tokens
from tests.support.certificates import make_certificate
from tests.support.harness import Cluster, Daemon
from tests.support.http import NO_RESPONSE
from tests.support.ops_stage import Client
from tests.support.polling import TIMEOUT_S, until


@pytest.fixture(scope="module")
def gary(shared_cluster: Cluster) -> Iterator[Daemon]:
    file = shared_cluster.root / "api.toml"
    file.write_text(CAMERAS, encoding="utf-8")
    flags = ("--api", 0, "--api-tokens", tokens(shared_cluster), "--cluster", "api")
    flags = (*flags, "--config", file)
    daemon = shared_cluster.start("gary", *flags)
    yield daemon
    assert daemon.is_running, daemon.stderr()
    daemon.stop()


def test_a_retried_camera_request_records_the_car_once(gary: Daemon) -> None:
    camera, key = Api(gary, "lane"), str(uuid.uuid4())
    car = {"plate": "KA PI 314", "gate": 1}
    first = camera.ask("POST", "/v1/enter", car, Idempotency_Key=key)
    again = camera.ask("POST", "/v1/enter", car, Idempotency_Key=key)
    assert first[0] == again[0] == 200
    assert first[1]["decision"] == "admitted"
    assert again[1]["decision"] == "admitted"
    assert "repeated" in again[1]["warnings"]
    seen = Api(gary, "read").ask("GET", "/v1/where?plate=KAPI314")[1]
    shown = gary.read("where", "KAPI314")
    assert seen | {"at": ""} == shown | {"at": ""}
    other = camera.ask("POST", "/v1/enter", car | {"plate": "B2"}, Idempotency_Key=key)
    assert (other[0], other[1]["code"]) == (422, "request_reused")
    assert camera.ask("POST", "/v1/exit", car)[1]["matched"] == "exact"


def test_each_role_may_use_only_its_own_verbs(gary: Daemon) -> None:
    for role in ROLES:
        api = Api(gary, role)
        for verb in VERBS.values():
            # Without valid arguments, a permitted verb fails validation and changes nothing.
            is_whole = not (verb.changes or any(each.is_required for each in parameters_of(verb)))
            if role in verb.roles and is_whole:
                status, document = api.ask("GET", f"/v1/{verb.name}")
                assert (status, document["kind"]) == (200, verb.answer)
                continue
            body = {"unknown": 1} if verb.changes else None
            status, document = api.ask("POST" if verb.changes else "GET", f"/v1/{verb.name}", body)
            assert status == (400 if role in verb.roles else 403), (role, verb.name, document)
    for headers in ({}, {"Authorization": "Bearer nobody-0123456789abcdef"}):
        status, document = Api(gary, "").ask("GET", "/v1/lot", **headers)
        assert (status, document["code"]) == (401, "unauthorized")
    assert Api(gary, "").ask("GET", "/v1/openapi.json")[1]["openapi"] == "3.1.0"


def test_a_message_in_a_vendor_format_is_parsed_and_recorded_once(gary: Daemon) -> None:
    path, address_only = "/v1/cameras/north", Api(gary, "")
    picture = b"\xff\xd8" + bytes(3_000_000)
    parts = b"--B\r\n\r\n%b\r\n--B\r\nContent-Type: image/jpeg\r\n\r\n%b\r\n--B--" % (
        ALERT,
        picture,
    )
    kind = {"Content_Type": "multipart/form-data; boundary=B"}
    status, document = address_only.ask("POST", path, parts, **kind)
    assert (status, document["code"]) == (401, "unauthorized")
    allowed = f"{path}?token={TOKENS['lane']}"
    first = address_only.ask("POST", allowed, parts, **kind)
    assert (first[0], first[1]["kind"], first[1]["plate"]) == (200, "Entry", "CAM7")
    again = address_only.ask("POST", allowed, ALERT)
    assert (again[0], "repeated" in again[1]["warnings"]) == (200, True)
    other = address_only.ask("POST", allowed, ALERT.replace(b">ANPR<", b">VMD<"))
    assert (other[0], other[1]["kind"]) == (200, "Note")
    for role, name, expected in (("read", "north", 403), ("operator", "south", 404)):
        assert Api(gary, role).ask("POST", f"/v1/cameras/{name}", ALERT)[0] == expected
    assert address_only.ask("GET", allowed)[0] == 405


def test_a_malformed_camera_message_is_logged_once(gary: Daemon) -> None:
    for body in ({"plate": "CAM8"}, {"plate": "CAM9"}, {"plate": "CAM8", "gate": 99, "way": "in"}):
        assert Api(gary).ask("POST", "/v1/cameras/yard", body)[0] in (400, 404)

    def logged() -> list[str]:
        return [it["warning"] for it in gary.events("camera_message") if it["camera"] == "yard"]

    until(lambda: len(logged()) > 1, "both causes are logged")
    not_understood, not_recorded = logged()
    assert "no gate for the gate" in not_understood
    assert "no gate 99" in not_recorded
    (camera,) = Api(gary, "read").ask("GET", "/v1/cameras?name=yard")[1]["items"]
    assert (camera["state"], camera["refusal"]["cause"]) == ("refused", "not_recorded")


def test_a_trial_explains_a_message_and_records_nothing(gary: Daemon, tmp_path: Path) -> None:
    message, file = ALERT.replace(b"CAM 7", b"TRY 1"), tmp_path / "message"
    file.write_bytes(message)
    (item,) = gary.read("cameras", "try", "north", str(file))["items"]
    assert (item["verb"], item["plate"], item["gate"]) == ("track", "TRY 1", 1)
    assert gary.ctl("cameras", "try", "yard", str(file)).status == 1
    asked = {"name": "north", "message": message.decode()}
    assert Api(gary, "lane").ask("POST", "/v1/try_camera", asked)[1]["items"] == [item]
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        assert lot.try_camera("north", message).items[0].why == tuple(item["why"])
    assert "TRY1" not in gary.plates()


def test_a_message_with_several_cars_gets_a_response_for_each(gary: Daemon) -> None:
    def post(number: int, *gates: int) -> tuple[int, Any]:
        cars = [{"plate": f"ROW{number * 111}{gate}", "gate": gate} for gate in gates]
        return Api(gary, "lane").ask("POST", "/v1/cameras/street", {"n": number, "cars": cars})

    status, document = post(1, 1, 2)
    assert (status, document["kind"], document["plate"]) == (200, "Entry", "ROW1111")
    assert [car["plate"] for car in document["cars"]] == ["ROW1111", "ROW1112"]
    assert all("repeated" in car["warnings"] for car in post(1, 1, 2)[1]["cars"])
    assert "cars" not in post(2, 1)[1]
    status, document = post(3, 1, 99, 2)
    assert (status, document["kind"], document["code"]) == (404, "Error", "unknown_gate")
    assert [car["kind"] for car in document["cars"]] == ["Entry", "Error", "Entry"]
    assert {"ROW1111", "ROW1112", "ROW2221", "ROW3331", "ROW3332"} <= set(gary.plates())


def test_a_program_follows_the_journal_over_http(gary: Daemon) -> None:
    api = Api(gary)
    last = api.ask("GET", "/v1/journal?limit=1")[1]["last"]
    api.ask("POST", "/v1/track", {"plate": "EVENT1", "gate": 2})
    found = api.ask("GET", f"/v1/journal?after={last}&wait=10&types=entered,exited")[1]
    (event,) = found["items"]
    assert event["plate"] == "EVENT1"
    assert event["request"], "also a request without a key has an id, by which exits are counted"


def test_the_shared_past_is_filtered_and_paged_at_every_entrance(gary: Daemon) -> None:
    gary.read("list", "add", "PAST9", "--deny")
    for number in (1, 2, 3):
        gary.read("track", "PAST1", 1)
        gary.read("exit", "PAST1", 2)
        gary.ctl("enter", "PAST9", number)
    api, found, after = Api(gary, "read"), [], ""
    for _ in range(2):
        status, page = api.ask("GET", f"/v1/past?plate=past-1&limit=4{after}")
        assert status == 200
        found += page["items"]
        after = f"&after={page['next']}"
    assert page["next"] is None
    assert [it["type"] for it in found] == ["exited", "entered"] * 3
    denials = api.ask("GET", "/v1/past?plate=PAST9&types=denied&gate=2")[1]["items"]
    assert [(it["gate"], it.keys() & {"seq", "dot"}) for it in denials] == [(2, set())]
    for query in ("after=1", "order=up", "limit=0", "wait=1", "only_copies=true"):
        assert api.ask("GET", f"/v1/past?{query}")[0] == 400
    assert Api(gary, "lane").ask("GET", "/v1/past")[0] == 403

    dots = [it["dot"] for it in found]
    for flags, right in (((), dots[::-1]), (("--limit", 2), dots[1::-1])):
        lines = gary.ctl("log", "--shared", "--plate", "PAST1", *flags).out.splitlines()
        assert [json.loads(line)["dot"] for line in lines] == right
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        assert [list(it.dot or ()) for it in lot.past(plate="PAST1", limit=5)] == dots[:5]


def test_requests_are_understood_as_libraries_write_them(gary: Daemon) -> None:
    api, key = Api(gary), str(uuid.uuid4())
    car = {"plate": "LIB1", "gate": 1}
    api.ask("POST", "/v1/track", car, Idempotency_Key=key)
    assert (
        "repeated" in api.ask("POST", "/v1/track", car, Idempotency_Key=f'"{key}"')[1]["warnings"]
    )
    api.ask("POST", "/v1/exit", car)
    found = api.ask("GET", "/v1/journal?after=0&plate=LIB1&types=entered&types=exited")[1]
    assert [event["type"] for event in found["items"]] == ["entered", "exited"]
    assert api.ask("GET", "/v1/where?plate=A1&plate=B1")[0] == 400
    assert api.ask("GET", "/v1/journal?wait=31")[0] == 400
    latin = {"Content_Type": "application/json; charset=ISO-8859-1"}
    assert api.ask("POST", "/v1/track", b'{"plate": "M\xdc 1", "gate": 1}', **latin)[0] == 200
    assert api.ask("GET", "/v1/where?plate=M%C3%9C1")[1]["inside"]


@pytest.mark.parametrize(
    ("method", "path", "status", "name", "value"),
    [
        ("OPTIONS", "/v1/enter", 204, "allow", "post, options"),
        ("OPTIONS", "*", 204, "allow", "get, head, post, options"),
        ("POST", "/v1/openapi.json", 405, "allow", "get, head, options"),
        ("GET", "/v1/lot", 401, "www-authenticate", 'bearer realm="parkingd"'),
    ],
)
def test_a_client_without_a_token_learns_how_to_ask(
    gary: Daemon, method: str, path: str, status: int, name: str, value: str
) -> None:
    with Client(gary.address("api")[1]) as client:
        client.ask(path, method)
        reply = client.reply()
    assert (reply.status, reply.headers[name]) == (status, value)


def test_a_lane_is_served_beside_more_long_polls_than_their_pool(gary: Daemon) -> None:
    last = Api(gary).ask("GET", "/v1/journal?limit=1")[1]["last"]
    path = f"/v1/journal?after={last}&wait=30&plate=POLL1"
    pool = Capacity().streams.connections_max
    with ExitStack() as stack:
        displays = [stack.enter_context(Client(gary.address("api")[1])) for _ in range(pool + 1)]
        for display in displays:
            display.ask(path, "GET", f"Authorization: bEaReR {TOKENS['read']}")
        assert select.select([each.socket for each in displays], [], [], TIMEOUT_S)[0]
        assert Api(gary, "lane").ask("POST", "/v1/track", {"plate": "POLL1", "gate": 1})[0] == 200
        replies = [display.reply() for display in displays]
    assert Counter((each.status, b"POLL1" in each.body) for each in replies) == {
        (200, True): pool,
        (503, False): 1,
    }


def test_an_event_stream_resumes_after_a_disconnection(gary: Daemon) -> None:
    api = Api(gary, "read")

    def follow(query: str, **headers: str) -> Iterator[tuple[str, dict[str, Any] | None]]:
        with api.connect() as connection:
            response = connection.stream(f"/v1/events{query}", **headers)
            assert response.headers["Content-Type"] == "text/event-stream"
            yield from blocks(response)

    def track(plate: str) -> None:
        assert Api(gary).ask("POST", "/v1/track", {"plate": plate, "gate": 1})[0] == 200

    def next_plate(stream: Iterator[tuple[str, dict[str, Any] | None]]) -> tuple[str, str]:
        return next((last_id, event["plate"]) for last_id, event in stream if event)

    stream = follow("?types=entered")
    now, nothing = next(stream)
    assert nothing is None
    track("FLOW1")
    seen, plate = next_plate(stream)
    assert plate == "FLOW1"
    stream.close()
    track("FLOW2")
    assert next_plate(follow("?types=entered", **{"Last-Event-ID": seen}))[1] == "FLOW2"
    assert next_plate(follow("?types=entered", **{"Last-Event-ID": now}))[1] == "FLOW1"
    journal = now.partition("-")[0]
    for number, other in enumerate((f"{'0' * 16}-1", f"{journal}-{2**47}"), 3):
        stream = follow("?types=entered", **{"Last-Event-ID": other})
        last_id, reset = next(stream)
        assert reset is not None
        assert (reset["type"], last_id) == ("begun_anew", f"{journal}-{reset['seq']}")
        late = {"plate": f"LATE{number}", "gate": 1, "time": "2020-08-01T12:00:00Z"}
        assert Api(gary).ask("POST", "/v1/import_rows", {"rows": [late]})[1]["accepted"] == 1
        track(f"FLOW{number}")
        assert next_plate(stream)[1] == f"FLOW{number}"
    assert api.ask("GET", "/v1/events", None, Last_Event_ID="7")[0] == 400
    assert api.ask("HEAD", "/v1/events")[0] == 200
    assert Api(gary, "lane").ask("GET", "/v1/events")[0] == 403


@pytest.mark.parametrize(
    ("method", "path", "body", "status"),
    [
        ("GET", "/", None, 404),
        ("GET", "/v1/backup", None, 404),
        ("GET", "/v1/track", None, 405),
        ("POST", "/v1/lot", {}, 405),
        ("PUT", "/v1/track", {}, 405),
        ("POST", "/v1/track", b"plate=A1", 400),
        ("POST", "/v1/track", b"[" * 9_000, 400),
        ("POST", "/v1/track", b'{"plate": "\\ud800", "gate": 1}', 400),
        ("POST", "/v1/track", {"plate": "A1", "gate": 2**70}, 400),
        ("POST", "/v1/track", b" " * (BODY_BYTES_MAX + 1), 413),
        ("POST", "/v1/track", {"plate": "A1", "gate": 99}, 404),
        ("POST", "/v1/correct", {"old": "NOBODY1", "new": "NOBODY2"}, 404),
        ("GET", "/v1/where?plate=A1&colour=red", None, 400),
    ],
)
def test_an_invalid_request_gets_a_specific_error(
    gary: Daemon, method: str, path: str, body: Any, status: int
) -> None:
    found, document = Api(gary).ask(method, path, body)
    assert found == status, document
    if isinstance(document, dict):
        assert document["kind"] == "Error"
        assert document["reason"]
    else:
        assert document.startswith(f"{status} ")


JSON_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20),
    lambda inner: st.lists(inner, max_size=4),
    max_leaves=6,
)


@pytest.mark.slow
def test_every_post_gets_a_response_that_the_openapi_document_describes(cluster: Cluster) -> None:
    diane = cluster.start("diane", "--api", 0, "--api-tokens", tokens(cluster))
    post_anything(Api(diane))
    diane.stop()


@settings(max_examples=60, deadline=None, suppress_health_check=list(HealthCheck))
@given(data=st.data())
def post_anything(api: Api, data: st.DataObject) -> None:
    names = [each.name for each in VERBS.values() if each.changes and each.name not in AIMED]
    verb = VERBS[data.draw(st.sampled_from(names))]
    keys = st.sampled_from([each.name for each in parameters_of(verb)] or ["unknown"])
    body = data.draw(st.dictionaries(keys, JSON_VALUES, max_size=5))
    status, document = api.ask("POST", f"/v1/{verb.name}", body)
    if status == 200:
        assert document["kind"] == verb.answer
    else:
        assert status == STATUS_OF_CODE[document["code"]] != 500


def test_imported_past_cars_are_recorded_once(gary: Daemon) -> None:
    api = Api(gary)
    rows = [
        {"plate": "OLD 1", "gate": 1, "time": "2026-08-01T12:00:00Z"},
        {"plate": "OLD 2", "gate": 99, "time": "2026-08-01T12:00:00Z"},
        {"plate": "OLD 3", "gate": 1, "exit_time": "2026-08-01T12:00:00Z"},
    ]
    status, result = api.ask("POST", "/v1/import_rows", {"rows": rows})
    assert (status, result["kind"], result["accepted"]) == (200, "ImportResult", 2)
    assert [row["line"] for row in result["failed"]] == [2]
    assert api.ask("POST", "/v1/import_rows", {"rows": rows})[1]["skipped"] == 2
    table = gary.control.parent / "old.csv"
    table.write_text("plate,gate,time\nOLD 1,1,2026-08-01T12:00:00Z\n")
    assert gary.read("import", str(table))["skipped"] == 1
    for wrong in ({"gate": 1}, {"plate": "OLD 4", "gate": 1}, "OLD 4"):
        status, error = api.ask("POST", "/v1/import_rows", {"rows": [rows[0], wrong]})
        assert (status, "row 2" in error["reason"]) == (400, True)


def test_an_operator_can_invite_and_join_a_new_machine(gary: Daemon) -> None:
    api = Api(gary)
    status, invitation = api.ask("POST", "/v1/invite", {"valid_s": 60})
    assert (status, invitation["kind"], invitation["cluster"]) == (200, "Invitation", "api")
    own = f"127.0.0.1:{gary.port}"
    assert api.ask("POST", "/v1/join", {"host": "127.0.0.1", "port": gary.port})[0] == 200
    until(
        lambda: [each for each in api.ask("GET", "/v1/discover")[1]["items"]
                 if (each["address"], each["state"]) == (own, "self")],
        "the node has looked there",
    )  # fmt: skip


@pytest.mark.slow
def test_a_node_leaves_when_an_operator_names_it(cluster: Cluster) -> None:
    diane = cluster.start("diane", "--api", 0, "--api-tokens", tokens(cluster))
    api = Api(diane)
    for body in ({}, {"node": "gary"}):
        status, document = api.ask("POST", "/v1/leave", body)
        assert (status, document["reason"]) == (400, "this is diane")
    status, document = api.ask("POST", "/v1/leave", {"node": "diane"})
    assert (status, document["kind"]) == (200, "Left")
    assert diane.wait() == 0


@pytest.mark.slow
def test_with_a_certificate_the_api_speaks_https_only(cluster: Cluster) -> None:
    certificate, key = make_certificate(cluster.root, "lane")
    flags = ("--api", 0, "--api-tokens", tokens(cluster), "--api-cert", certificate)
    refused = cluster.fail_to_start("gary", *flags)
    assert (refused.status, "cannot use the certificate" in refused.err) == (2, True)
    gary = cluster.start("gary", *flags, "--api-cert-key", key)
    with pytest.raises(NO_RESPONSE):
        Api(gary).ask("GET", "/v1/lot")
    trusted = ssl.create_default_context(cafile=str(certificate))
    with Api(gary).connect(tls=trusted) as connection:
        for close in ({}, {"Connection": "close"}):
            assert connection.ask("/v1/lot", **close).document["kind"] == "Lot"
    gary.stop()


def _escaped(arguments: dict[str, str]) -> bytes:
    """A JSON object in its longest spelling, with six bytes for each character of a text."""
    texts = {name: "".join(f"\\u{ord(it):04x}" for it in text) for name, text in arguments.items()}
    return ("{" + ",".join(f'"{name}":"{text}"' for name, text in texts.items()) + "}").encode()


def test_a_file_of_devices_may_have_its_documented_size(gary: Daemon) -> None:
    body = _escaped({"file": "#" * DEVICE_FILE_BYTES_MAX, "dry_run": "true"})
    status, document = Api(gary).ask("POST", "/v1/devices_apply", body)
    assert status == 200, document


def test_the_longest_texts_of_every_verb_fit_its_body() -> None:
    for verb in VERBS.values():
        texts = {it.name: "x" * it.schema.get("maxLength", 0) for it in parameters_of(verb)}
        assert len(_escaped(texts)) <= body_bytes_max(verb), verb.name


def test_a_full_batch_of_ordinary_rows_fits_its_body(gary: Daemon) -> None:
    stay = dict.fromkeys(("time", "exit_time"), "2020-08-01T12:00:00.000000+02:00")
    rows = [{"plate": "not a plate, so nothing is recorded", "gate": 1, **stay}] * IMPORT_ROWS_MAX
    status, document = Api(gary).ask("POST", "/v1/import_rows", {"rows": rows})
    assert status == 200, document
