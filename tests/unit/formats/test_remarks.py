"""The codes of sentences reach clients, and disclose nothing more than the sentences."""

import copy
import json

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.other_plates import just_read
from parkingd.carpark.api.outcomes import Change
from parkingd.cli.commands.devices import offered_certificates
from parkingd.cli.text.render import as_table, as_tsv
from parkingd.client.answers import EndpointRow
from parkingd.client.control.client import error_in
from parkingd.client.records import answer_of
from parkingd.core.remarks import code_of
from parkingd.errors import UsageError
from parkingd.formats.control.control_wire import decode_reply, encode_reply
from parkingd.formats.documents.disclosure import without_other_plates
from parkingd.formats.documents.document_values import envelope
from parkingd.formats.documents.documents import to_fields
from parkingd.protocol.api.outcome import Failure

CHANGE = Change((), (), ("repeated", just_read("QX71")), "done")


@pytest.mark.parametrize(
    ("verb", "args", "code", "values"),
    [
        ("list_add", {"plate": "A1", "hours": "late"}, "invalid_hours", {"field": "hours"}),
        ("list_add", {"plate": "A1", "access": "maybe"}, "invalid_value", {"field": "access"}),
        (
            "notify_add",
            {"name": "a", "url": "a:secret@example.org"},
            "mail_address",
            {"field": "url"},
        ),
    ],
)
def test_a_refusal_crosses_the_control_socket_with_its_code_and_its_field(
    verb: str, args: dict[object, object], code: str, values: dict[str, str]
) -> None:
    with pytest.raises(UsageError) as caught:
        parse_command(verb, args)
    body = to_fields(Failure("usage", str(caught.value), caught.value.hint))
    assert body["remark"] == {"code": code, "text": body["reason"], "values": values}
    frame = encode_reply((1, True, "Error", "gary", 0, body, ""))
    assert code_of(error_in(decode_reply(frame)).reason) == code
    assert b"secret" not in frame


def test_a_lane_gets_no_other_plate_in_a_remark() -> None:
    body = to_fields(copy.deepcopy(CHANGE))
    assert [(it["code"], it["values"]) for it in body["remarks"]] == [
        ("just_read", {"plate": "QX71"})
    ]
    assert "QX71" not in json.dumps(without_other_plates(body))


def test_tables_have_no_remarks() -> None:
    document = envelope("Change", "gary", 0, to_fields(CHANGE))
    assert "remarks" not in " ".join((*as_tsv(document), *as_table(document, False)))


def test_a_certificate_is_taken_from_a_remark() -> None:
    rows = [
        {"reason": "any words", "remark": {"values": {"port": "443", "fingerprint": "a" * 64}}},
        {"reason": None},
    ]
    reports = [answer_of(EndpointRow, it, is_tolerant=True) for it in rows]
    assert offered_certificates(reports) == {("443", "a" * 64)}
