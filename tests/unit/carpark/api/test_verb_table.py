"""The node does what the tables of verbs and of settings declare."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import (
    VERB_OF_COMMAND,
    VERBS,
    Command,
    ReadSettings,
    RecordExit,
    Write,
)
from parkingd.carpark.api.outcomes import Change, Decision, SettingList
from parkingd.core.lot.hand_count import HAND_COUNT_KEYS
from parkingd.core.lot.metadata import FOUNDING_KEYS, KNOWN_KEYS
from parkingd.core.lot.registers import (
    ACTION,
    ADDRESS,
    HELD_KEYS,
    HOLIDAYS,
    RULES,
    THRESHOLD_KEYS,
    TIME_ZONE,
    Rule,
    is_key,
)
from parkingd.errors import UsageError
from parkingd.protocol.api.outcome import ErrorCode, Failure
from tests.support.sample_requests import GOOD
from tests.support.scripted import Stage
from tests.support.steps import silence

EXAMPLES = {verb: command for verb, _, command in reversed(GOOD)}
"""One command for each verb of the node."""


def test_only_verbs_about_nodes_files_devices_and_access_run_without_a_quorum() -> None:
    assert {name for name, verb in VERBS.items() if not verb.needs_quorum} == {
        *("status", "version", "members", "cameras", "discover", "digest", "gates", "wait"),
        *("invite", "join", "isolate", "forget_member", "leave"),
        *("office", "search", "pulse_gate", "dismiss", "machine", "replicas", "group_report"),
        *("past", "backup", "counts", "journal", "try_camera", "devices", "device_check"),
        *("recipients", "notify_add", "notify_test", "notify_remove"),
        *("tokens", "token_add", "token_adopt", "token_remove", "access_confirm"),
        *("users", "user_add", "user_link", "user_remove", "set_password", "sign_out"),
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", EXAMPLES)
def test_without_a_quorum_a_verb_is_refused_exactly_if_it_needs_one(name: str) -> None:
    stage = Stage()
    a, _ = stage.found("a", "b", admission="strong")
    silence(stage, a)
    handle = a.submit(EXAMPLES[name], 1_000)
    silence(stage, a, ms=1_500)
    answer = a.answer(handle)
    if isinstance(EXAMPLES[name], RecordExit):  # An exit is queued until there is a quorum.
        assert a.node._parking.request_handling.dispatcher.exit_queue.count == 1
        return
    is_refused = (isinstance(answer, Failure) and answer.code == ErrorCode.NO_MAJORITY) or (
        isinstance(answer, Decision) and answer.reason == "no_majority"
    )
    assert is_refused == VERBS[name].needs_quorum, answer


@pytest.mark.parametrize("name", VERBS)
def test_the_fields_of_a_verb_are_consistent(name: str) -> None:
    verb = VERBS[name]
    same_command = VERB_OF_COMMAND[verb.command]
    assert verb.needs_quorum == same_command.needs_quorum
    if issubclass(verb.command, Write):
        assert verb.changes


def test_every_setting_has_a_register_of_its_own() -> None:
    assert all(map(is_key, RULES))
    assert len(KNOWN_KEYS) == len(
        (*FOUNDING_KEYS, *THRESHOLD_KEYS, *HELD_KEYS, *RULES, *HAND_COUNT_KEYS, ACTION, HOLIDAYS)
    )


def _set(rule: Rule, value: object) -> Command:
    name = rule.name.replace("-", "_")
    command = parse_command(f"set_{name}", {name: value, "current": rule.default})
    assert isinstance(command, Command)
    return command


@pytest.mark.slow
@pytest.mark.parametrize("rule", RULES.values(), ids=lambda rule: rule.name)
def test_a_setting_has_its_default_until_it_is_set_and_then_replicates(rule: Rule) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")

    def value_at_b() -> int | str | None:
        rows = b.ask(ReadSettings(), SettingList).items
        return next((row.value for row in rows if row.key == rule.name), None)

    assert rule.values is None or rule.default in rule.values
    assert b.node.state.metadata.rule(rule.key) == rule.default
    assert value_at_b() == (rule.default if rule.is_always_listed else None)
    values = (
        {ADDRESS: ["10.0.0.100"], TIME_ZONE: ["UTC UTC0"]}.get(rule.key)
        or rule.values
        or ["Market Street"]
    )
    other = next(value for value in values if value != rule.default)
    a.ask(_set(rule, other), Change)
    stage.pass_ms(1_000)
    assert value_at_b() == ("UTC" if rule.key == TIME_ZONE else other)


@pytest.mark.parametrize("rule", RULES.values(), ids=lambda rule: rule.name)
def test_an_invalid_value_of_a_setting_is_refused_and_never_takes_effect(rule: Rule) -> None:
    for value in ("unheard-of" * 15, 2**40, True, None):
        with pytest.raises(UsageError):
            _set(rule, value)
        assert rule.effective(value) in (rule.values or ("", "unheard-of" * 4))
