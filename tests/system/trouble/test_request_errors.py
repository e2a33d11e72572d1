"""An exception while one request is served fails that request, and the node keeps running."""

import socket

import pytest

from tests.support.api import TOKENS, Api, tokens
from tests.support.harness import COMMAND
from tests.support.ops import get
from tests.support.polling import TIMEOUT_S

BROKEN_ONCE = """
import importlib, sys
from parkingd.cli.parkingd import main
module, _, path = "{target}".partition(":")
owner = importlib.import_module(module)
*classes, name = path.split(".")
for each in classes:
    owner = getattr(owner, each)
real = getattr(owner, name)
def broken(*values, **keywords):
    if "{trigger}" not in repr([getattr(value, "target", value) for value in values]):
        return real(*values, **keywords)
    setattr(owner, name, real)
    raise KeyError("SECRET1")
setattr(owner, name, broken)
sys.exit(main(sys.argv[1:]))
"""
"""A daemon in which the first call of ``target`` with ``trigger`` in its arguments raises."""


def start_broken(cluster, target, trigger=""):
    program = (COMMAND[0], "-c", BROKEN_ONCE.format(target=target, trigger=trigger))
    flags = ("--ops", 0, "--api", 0, "--api-tokens", tokens(cluster))
    return cluster.start("gary", *flags, command=program)


def assert_logged_once_and_serving(daemon):
    (line,) = daemon.wait_for_events("request_failed")
    assert line["exception"] == "KeyError"
    assert "SECRET1" not in daemon.stderr()
    assert Api(daemon).ask("POST", "/v1/enter", {"plate": "B2", "gate": 1})[0] == 200


@pytest.mark.parametrize("length", [5, 20_000], ids=["body is missing", "body is too large"])
def test_a_head_request_with_a_bad_body_is_refused_without_a_body(cluster, length):
    gary = cluster.start("gary", "--api", 0, "--api-tokens", tokens(cluster))
    head = f"HEAD /v1/lot HTTP/1.1\r\nHost: lane\r\nContent-Length: {length}\r\n"
    head += f"Authorization: Bearer {TOKENS['read']}\r\n\r\n"
    with socket.create_connection(gary.address("api"), TIMEOUT_S) as client:
        client.sendall(head.encode() + b"x" * (length - 5))
        client.shutdown(socket.SHUT_WR)
        response = client.makefile("rb").read()
    assert response.startswith(b"HTTP/1.1 400" if length == 5 else b"HTTP/1.1 413")
    assert response.endswith(b"\r\n\r\n")
    assert Api(gary).ask("GET", "/v1/lot")[0] == 200
    assert gary.events("request_failed") == []


@pytest.mark.parametrize(
    ("target", "trigger"),
    [
        ("parkingd.web.api.service:ApiService._route", "track"),
        ("parkingd.web.api.answers:Answers.ask", "track"),
        ("parkingd.control.server:parse_command", "track"),
        ("parkingd.node.parking.request_handling:RequestHandling._perform_tracks", "A1"),
        ("parkingd.control.server:to_wire", "A1"),
    ],
)
def test_an_exception_while_serving_a_request_gives_status_500(cluster, target, trigger):
    gary = start_broken(cluster, target, trigger)
    status, error = Api(gary).ask("POST", "/v1/track", {"plate": "A1", "gate": 1})
    assert (status, error["code"]) == (500, "internal_error")
    assert_logged_once_and_serving(gary)


@pytest.mark.parametrize(
    ("target", "trigger", "words"),
    [
        ("parkingd.node.node:Node.submit", "ReadVehicles", ("vehicles",)),
        ("parkingd.control.server:encode_reply", "VehicleList", ("vehicles",)),
        ("parkingd.storage.history.journal:line_document", "", ("log",)),
        ("parkingd.storage.history.history:History.counts", "", ("report",)),
    ],
)
def test_an_exception_in_a_query_fails_only_that_query(cluster, target, trigger, words):
    gary = start_broken(cluster, target, trigger)
    assert gary.ctl("track", "A1", 1).status == 0  # An empty journal has no line to convert.
    gary.ctl(*words)
    assert_logged_once_and_serving(gary)
    assert gary.ctl(*words).status == 0


def test_an_exception_on_the_ops_port_gives_status_500(cluster):
    gary = start_broken(cluster, "parkingd.web.ops.routes:Routes.answer", "/metrics")
    assert get(gary, "/metrics").status == 500
    assert_logged_once_and_serving(gary)


def test_a_node_with_a_partly_applied_change_exits_instead_of_replicating_it(cluster):
    gary = start_broken(cluster, "parkingd.core.state.lot_state:LotState._take_effect", "A1")
    gary.ctl("exit", "A1", 1, timeout_s=2)
    assert gary.wait() == 70
