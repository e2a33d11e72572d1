"""`POST /v1/control/VERB`: who may send which frame, and what the node gets."""

from collections.abc import Iterator
from pathlib import Path

import msgpack
import pytest

from parkingd.carpark.api.commands import ROLES, VERBS
from parkingd.control.deadlines import AGE_MS_MAX
from parkingd.formats.control.control_http import PATH_PREFIX, take_frames
from parkingd.formats.control.control_wire import (
    REQUEST_BYTES_MAX,
    ControlRequest,
    decode_reply,
    encode_request,
)
from parkingd.system.clock import boot_ms
from parkingd.web.api.openapi import openapi
from parkingd.web.api.service import PATHS
from tests.support.api import TOKENS
from tests.support.control_fake import RunningServer, running
from tests.support.http import Connection, Response
from tests.support.remote import serve_http

CAR = {"plate": "AB1", "gate": 1}


class Port:
    def __init__(self, server: RunningServer) -> None:
        self.server = server
        self._address = serve_http(server).removeprefix("http://")

    def send(self, path: str, body: bytes, role: str = "operator", method: str = "POST"):
        headers = {"Authorization": f"Bearer {TOKENS.get(role, role)}"}
        with Connection(self._address, headers) as connection:
            response = connection.stream(path, body, method)
            return Response(response.status, response.headers, response.read().decode("latin-1"))

    def ask(self, verb: str, args: dict, role: str = "operator", *times: int):
        frame = encode_request(ControlRequest(7, verb, args, 5_000, *times))
        return self.send(PATH_PREFIX + verb, frame, role)


@pytest.fixture
def port(tmp_path: Path) -> Iterator[Port]:
    with running(tmp_path) as server:
        yield Port(server)


@pytest.mark.parametrize("role", [*ROLES, "nobody"])
def test_a_role_may_send_the_verbs_whose_json_paths_it_may_use(port: Port, role: str) -> None:
    def is_admitted(path: str, method: str) -> bool:
        status = port.send(path, b"?", role, method).status  # No path accepts this body.
        assert status in (400, 401, 403)
        return status == 400

    as_json = {
        name
        for name, verb in VERBS.items()
        if f"/v1/{name}" in PATHS and is_admitted(f"/v1/{name}", "POST" if verb.changes else "GET")
    }
    as_frame = {name for name in VERBS if is_admitted(PATH_PREFIX + name, "POST")}
    inside_procedures = {"counts", "log", "machine"} if "journal" in as_json else set()
    assert as_frame == (as_json - {"leave"}) | inside_procedures
    assert bool(as_frame) == (role in ROLES)
    assert not as_frame & {"backup", "isolate", "leave", "set_password", "sign_out"}


def test_the_author_is_the_name_of_the_token(port: Port) -> None:
    (frame,) = take_frames(bytearray(port.ask("track", CAR, "lane").text, "latin-1"))
    assert decode_reply(frame)[:3] == (7, True, "Entry")
    assert port.server.node.seen[-1].by == "lane"


@pytest.mark.parametrize(
    "args", [{"by": "anna"}, {"camera": "north"}, {"is_gone": True}, {"guess": "AB2"}, {b"by": "a"}]
)
def test_a_forged_author_and_the_arguments_of_cameras_are_refused(port: Port, args: dict) -> None:
    response = port.ask("track", CAR | args)
    assert (response.status, response.body["code"]) == (400, "usage")
    assert port.server.node.seen == []


LOT = msgpack.unpackb(encode_request(ControlRequest(1, "lot", {}, 1_000)))


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"\xc1",
        b"\x91" * 5_000,
        b"\xdd\xff\xff\xff\xff" + bytes(600),
        msgpack.packb(LOT)[:-1],
        msgpack.packb(LOT) * 2,
        msgpack.packb(LOT | {"verb": "forget_plate", "args": {"plate": "AB1"}}),
        msgpack.packb(LOT | {"args": []}),
        msgpack.packb(LOT | {"deadline_ms": 0}),
        msgpack.packb(LOT | {"first_ms": "now"}),
        msgpack.packb(LOT | {"v": 2}),
        msgpack.packb(LOT | {"padding": bytes(REQUEST_BYTES_MAX)}),
    ],
    ids=lambda it: f"{len(it)} bytes",
)
def test_a_malformed_or_oversized_frame_never_reaches_the_node(port: Port, body: bytes) -> None:
    status = port.send(PATH_PREFIX + "lot", body, "lane").status
    assert status == (413 if len(body) > REQUEST_BYTES_MAX else 400)
    assert port.server.node.seen == []


def test_an_unknown_verb_is_no_unknown_path(port: Port) -> None:
    assert port.ask("tow", {}).body["reason"] == "unknown verb 'tow'"


@pytest.mark.parametrize("client_ms", [-(2**62), 10, 2**62])
@pytest.mark.parametrize(("age_ms", "counted_ms"), [(-9, 0), (60_000, 60_000), (2**50, AGE_MS_MAX)])
def test_only_the_differences_of_the_clients_times_count(
    port: Port, client_ms: int, age_ms: int, counted_ms: int
) -> None:
    before_ms = boot_ms()
    assert port.ask("track", CAR, "lane", client_ms + 5_000, client_ms - age_ms).status == 200
    took_ms = boot_ms() - before_ms + 20  # The kernel reports the arrival in its own ticks.
    assert abs(port.server.node.seen[-1].asked_ms + counted_ms - before_ms) <= took_ms
    left_ms, _ = port.server.times[-1]
    assert 5_000 - took_ms <= left_ms <= 5_000


def test_the_paths_are_not_in_the_openapi_document() -> None:
    assert not [it for it in openapi()["paths"] if "control" in it]


@pytest.mark.parametrize("times", [(None, 10), (10, None)])
def test_a_frame_with_only_one_time_is_a_first_attempt(port: Port, times: tuple) -> None:
    assert port.ask("track", CAR, "lane", *times).status == 200
