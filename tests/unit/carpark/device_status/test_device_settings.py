"""The tables of devices: how they change, replicate and merge, and what shows of them."""

import tomllib
from itertools import permutations
from typing import Any

import pytest

from parkingd.carpark.api.commands import ExportDevices, ReadCameras, ReadDevices, SetGates
from parkingd.carpark.api.outcomes import CameraList, Change, DeviceFile, DeviceList
from parkingd.core.lot.chunked_registers import ChunkedRegisters
from parkingd.errors import LocalError
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.facts import DevicesConfigured, MergePermitted
from parkingd.protocol.api.outcome import Failure
from tests.support.scripted import Box, Stage
from tests.unit.carpark.device_status.settings import apply, command

SECRET = "hunter2"
SIGN = '[signs.street]\nkind = "modbus"\nhost = "[::1]"\nregister = 7\n'


def lane(gate: int = 1, **barrier: Any) -> str:
    keys = {"kind": "shelly", "host": "relay", "input": "open-only"} | barrier
    pairs = ", ".join(f"{key} = {value!r}" for key, value in keys.items() if value is not None)
    return f'[gates.{gate}]\ndirection = "in"\nbarrier = {{ {pairs} }}\n'


def export(box: Box) -> str:
    return box.ask(ExportDevices(), DeviceFile).file


def secret(box: Box, gate: int = 1) -> str:
    barrier = box.node.state.metadata.devices.barrier(gate)
    assert barrier is not None
    return barrier.secret


def test_concurrent_texts_never_mix_in_any_order_of_arrival() -> None:
    first, second = "a" * 250, "b" * 390
    mine, theirs = (
        ChunkedRegisters().writes("n", first, 1),
        ChunkedRegisters().writes("n", second, 2),
    )
    for order in permutations([*mine, *theirs]):
        texts = ChunkedRegisters()
        for place, register in enumerate(order):
            if register != mine[-1] or theirs[-1] not in order[:place]:  # Their head is later.
                texts.absorb(*register)
            assert texts.whole().get("n") in (None, first, second)
        assert texts.whole() == {"n": second}


def test_a_text_stays_until_its_successor_is_whole_and_changes_add_no_registers() -> None:
    texts, keys, before = ChunkedRegisters(), set(), None
    for letter in "abcde":
        for key, value in reversed(texts.writes("n", letter * 400, 1)):
            assert texts.whole().get("n") == before
            texts.absorb(key, value)
            keys.add(key)
        before = letter * 400
    assert (texts.whole(), len(keys)) == ({"n": before}, 5)


@pytest.mark.slow
@pytest.mark.parametrize("admission", ["local", "strong"])
def test_apply_says_what_changes_and_a_new_node_gets_it(admission: str) -> None:
    a, b = Stage().found("a", "b", admission=admission)
    added = apply(a, lane() + SIGN, dry_run=True)
    assert [it[:2] for it in added] == [("gates.1", "added"), ("signs.street", "added")]
    assert not a.node.state.metadata.devices.gates
    assert apply(a, lane() + SIGN) == added
    a.stage.pass_ms(500)
    assert apply(b, lane() + SIGN) == []
    assert apply(b, lane(host="other")) == [
        ("gates.1", "changed", 'barrier.host: "relay" -> "other"'),
        ("signs.street", "removed", 'it had kind = "modbus", host = "[::1]", register = 7'),
    ]
    c = a.stage.box("c", 3, admission=admission).start(knows=["a"], has_peers=True)
    a.stage.pass_ms(6_000)
    a.start(knows=["b"])
    for box in (a, b, c):
        assert [it.address for it in box.node.state.metadata.devices.endpoints()] == ["other:80"]


def test_both_sides_of_a_partition_keep_their_tables_and_the_later_one_of_a_gate() -> None:
    a, b = Stage().found("a", "b")
    a.stage.partition("a")
    apply(a, lane(host="first", relay=1, password=SECRET) + SIGN)
    a.stage.pass_ms(10)
    apply(b, lane(host="second") + lane(2))
    a.stage.heal()
    a.stage.pass_ms(8_000)
    assert export(a) == export(b)
    assert tomllib.loads(export(a)) == tomllib.loads(lane(host="second") + lane(2) + SIGN)
    assert secret(a) == ""


def test_lots_that_merge_have_the_devices_of_both() -> None:
    stage = Stage()
    a, b = stage.box("a", 1).start(), stage.box("b", 2).start()
    stage.pass_ms(6_000)
    assert a.node.lot != b.node.lot
    apply(a, lane())
    apply(b, SIGN)
    b.observe(MergePermitted(a.address))
    stage.pass_ms(10_000)
    assert tomllib.loads(export(a)) == tomllib.loads(export(b)) == tomllib.loads(lane() + SIGN)


@pytest.mark.parametrize("file", ["# no device", SIGN])
def test_a_file_removes_a_device_only_with_consent(file: str) -> None:
    (a,) = Stage().found("a")
    apply(a, lane())
    before = export(a)
    assert "gates.1.barrier" in a.ask(command(file, remove=False), Failure).reason
    assert apply(a, file, remove=False, dry_run=True)
    assert export(a) == before
    assert apply(a, lane() + SIGN, remove=False)


@pytest.mark.parametrize(
    "file",
    ['gates.3.direction = "in"', 'cameras.west = { plate = "p", gate = 3, direction = "in" }'],
)
def test_the_number_of_gates_cannot_drop_below_the_gate_of_a_device(file: str) -> None:
    (a,) = Stage().found("a")
    apply(a, file)
    assert a.ask(SetGates(2, None), Failure).reason.values == {"gate": 3}
    assert a.ask(SetGates(3, None), Change).created


def test_a_device_that_has_lost_its_gate_in_a_partition_blocks_no_change() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.stop()
    apply(a, 'gates.4 = { direction = "in", plates.format = "axis" }')
    a.stop()
    b.start()
    stage.pass_ms(10_000)
    b.ask(SetGates(3, None), Change)
    a.start(knows=["b"])
    stage.pass_ms(10_000)
    assert a.node._shared.replica.state.metadata.devices.used_gates() == [4, 4]
    assert b.ask(SetGates(2, None), Change).created  # The device has lost its gate already.


def test_a_password_is_never_shown_and_is_kept_only_for_its_login() -> None:
    (a,) = Stage().found("a")
    shown = repr(apply(a, lane(password=SECRET))) + export(a) + repr(a.lines())
    kept = secret(a)
    assert [it for it in (SECRET, "SEALED", kept) if it in shown] == []
    assert [dict(it.detail)["key"] for it in a.lines("setting")] == ["gates.1"]
    assert apply(a, export(a)) == []
    apply(a, lane(host="RELAY:80") + lane(2, relay=1))
    assert secret(a) == secret(a, 2) == kept
    for other in ({"host": "other"}, {"host": "relay:81"}, {"user": "me"}, {"kind": "shelly1"}):
        assert "give the password again" in a.ask(command(lane(**other)), Failure).hint
    assert apply(a, lane(host="RELAY:80", password=""))[0][2] == "barrier.password removed"
    assert secret(a) == ""


def test_a_replaced_password_is_erased_once_no_node_can_be_keeping_it() -> None:
    a, b = Stage().found("a", "b")

    def sealed_copies() -> int:
        a.stage.pass_ms(8_000)
        return repr(vars(b.node.state.metadata.texts)["_registers"]).count("SEALED")

    apply(a, lane(password=SECRET))
    apply(a, lane(password="second"))
    assert sealed_copies() == 1
    a.stage.partition("a")
    a.stage.pass_ms(8_000)
    apply(a, lane(password="third"))
    a.stage.pass_ms(10)
    apply(b, lane(relay=1))
    a.stage.heal()
    assert sealed_copies() == 2
    assert apply(a, export(a)) == []
    assert sealed_copies() == 1
    assert b.node.state.metadata.texts.whole()[secret(b)] == "SEALED"


def test_the_export_is_the_file_whatever_its_texts() -> None:
    (a,) = Stage().found("a")
    file = (
        '[gates.2]\ndirection = "both"\n[[gates.2.plates]]\nplate = "K\\u00f6.\\U0001F697"\n'
        'direction = "in"\nconfidence_min = 0.5\ntime = false\nid = ["a", "b"]\n'
        'only = { "x.y" = "\\"\\\\\\n\\u007f\\u2028" }\n'
    )
    apply(a, file)
    assert tomllib.loads(export(a)) == tomllib.loads(file)


def test_a_file_with_one_wrong_table_changes_nothing() -> None:
    (a,) = Stage().found("a")
    assert "there is no gate 9" in a.ask(command(SIGN + lane(9)), Failure).reason
    large = f'[cameras.x]\ngate = 1\ndirection = "in"\nplate = "{"p" * 20_000}"'
    assert "too large" in a.ask(command(SIGN + large), Failure).reason
    assert tomllib.loads(export(a)) == {}


def test_a_removed_camera_is_shown_no_more() -> None:
    a, b = Stage().found("a", "b")
    apply(a, '[gates.1]\ndirection = "in"\nplates = { format = "axis" }')
    for names, node in ((("gate-1",), "a"), ((), None), (("gate-1",), "a")):
        a.observe(DevicesConfigured(CAMERA, names))
        a.stage.pass_ms(2_500)
        assert tuple(it.name for it in b.ask(ReadCameras(), CameraList).items) == names
        (row,) = b.ask(ReadDevices(), DeviceList).items
        assert (row.device, row.address, row.node) == ("gates.1.plates", "/v1/gates/1/plates", node)


GATE = '[gates.1]\ndirection = "in"\n'


@pytest.mark.parametrize(
    ("file", "error"),
    [
        ("\n", "the file is empty"),
        (f'password = "{SECRET}', "not valid TOML"),
        ("a = " + "[" * 5_000, "not valid TOML"),
        ("[gate.1]", "unknown table 'gate'"),
        ("[[gates]]", "gates is not a table"),
        ("[gates.north]", "names no gate"),
        ("[gates.1]", "direction is missing"),
        (lane(input=None), "input is missing"),
        (lane(input="step"), "input is not valid"),
        (lane(pasword=SECRET), "unknown key 'pasword'"),
        (lane(host=f"http://me:{SECRET}@relay"), "host is not valid"),
        (lane(host="relay:70000"), "host is not valid"),
        (lane(host="10.0.0.021"), "host is not valid"),
        (lane(host="10.0.21:80"), "host is not valid"),
        (lane(host="10.0.0.256"), "host is not valid"),
        (lane(kind="dahua", pulse_ms=2_000), "pulse_ms is not valid"),
        ('[barriers.1]\ncommand = ["true"]', "not a table of this file"),
        ('[mqtt]\nbroker = "b"\nca = "-----BEGIN CERTIFICATE-----"', "ca is not valid"),
        (lane(kind="tasmota", relay=0), "relay is not valid"),
        (lane(kind="esphome"), "relay is not valid"),
        (lane(kind="waveshare", password=SECRET), "no user, no password"),
        (lane(password=1234), "password is not valid"),
        (lane(pulse_ms=60_000), "pulse_ms is not valid"),
        (lane() + '[signs.full]\nkind = "shelly"\nhost = "relay"', "the same relay"),
        ('[signs.full]\nkind = "axis"\nhost = "relay"', "kind is missing or not valid"),
        (GATE + 'plates = "axis"', "plates is not valid"),
        (GATE + 'plates = { format = "nikon" }', "gates.1.plates: unknown format"),
        (GATE + 'plates = { plate = "$.a" }', "is not a path"),
        (GATE + 'plates = { plate = "a", gate = 2 }', "from its gate"),
        (GATE + 'plates = { plate = "a", time = 2026-01-01 }', "time = "),
        ('[cameras.gate-1]\nplate = "a"', "not a valid name"),
        ('[mqtt]\nbroker = "b"\nprefix = "a/#"', "prefix is not valid"),
        (f'[mqtt]\nbroker = "b"\npassword = "{SECRET}"', "user is missing"),
    ],
    ids=lambda it: it[-30:],
)
def test_a_bad_file_gets_one_line_without_its_password(file: str, error: str) -> None:
    with pytest.raises(LocalError) as raised:
        command(file)
    assert error in str(raised.value)
    assert "\n" not in str(raised.value)
    assert SECRET not in f"{raised.value} {raised.value.hint}"


FRIGATE = '[mqtt]\nbroker = "b"\n' + GATE + 'plates = [{ format = "frigate"%s }]'


@pytest.mark.parametrize(
    ("file", "warning"),
    [
        (FRIGATE % "", "without topic"),
        (FRIGATE % ', topic = "t" }, { format = "frigate", topic = "t"', "the same messages"),
        (SIGN.replace("7", "40008"), "40008 is 7"),
    ],
    ids=["no topic", "one topic", "register"],
)
def test_a_probable_mistake_gets_a_warning(file: str, warning: str) -> None:
    (found,) = command(file).content.warnings
    assert warning in found
