"""Passwords, tokens, the backoff of sign-ins, and the rules for browsers."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from parkingd.core.lot.access import Access, Grant
from parkingd.web.http.messages import Request
from parkingd.web.office import throttle
from parkingd.web.office.browser_rules import refuse_forgery, to_https
from parkingd.web.office.passwords import hash_password, is_password, weakness
from parkingd.web.office.session_paths import SESSION_PATHS
from parkingd.web.office.sessions import Sessions
from parkingd.web.office.signed_tokens import TokenSigner
from parkingd.web.office.throttle import Throttle
from tests.support.outcomes import outcome

ANNA = Grant("A" * 13, "anna", "attendant", True, "hash", True)
BERT = replace(ANNA, id="B" * 13, name="bert", role="operator")
SESSIONS = TokenSigner(b"secret", "session")


def access_of(*accounts: Grant) -> Access:
    found = Access({})
    found.grants = {it.id: it for it in accounts}
    return found


@pytest.mark.parametrize(
    "password",
    [
        "fourteen chars",
        "long enough, " * 20,
        "a" * 20,
        "summer" * 3,
        "123456789012345",
        "QWERTYUIOPASDFGH",
        "anna-Password-2026",
    ],
)
def test_a_short_or_obvious_password_is_refused(password: str) -> None:
    assert weakness(password, "Anna")


@pytest.mark.parametrize("password", ["blue gate at dawn", "719402857310658", "ёлка под воротами"])
def test_a_password_needs_no_particular_characters(password: str) -> None:
    assert weakness(password, "anna") is None


@pytest.mark.slow
def test_a_password_matches_however_its_accents_are_encoded() -> None:
    assert is_password("gru\u0308ne Schranke", hash_password("gr\u00fcne Schranke"))


def test_a_token_is_valid_at_every_node_until_its_end() -> None:
    token, other_node = SESSIONS.issue(ANNA, 100), TokenSigner(b"secret", "session")
    assert other_node.holder(token, access_of(ANNA), 99) == ANNA
    assert other_node.holder(token, access_of(ANNA), 100) is None
    assert token != SESSIONS.issue(ANNA, 100)


@pytest.mark.parametrize("now", [BERT, replace(ANNA, stamp="new"), replace(ANNA, secret="other")])
def test_a_removal_a_sign_out_and_another_password_end_a_token(now: Grant) -> None:
    assert SESSIONS.holder(SESSIONS.issue(ANNA, 100), access_of(now), 0) is None


def test_a_changed_token_or_one_of_another_purpose_or_cookie_is_refused() -> None:
    token = SESSIONS.issue(ANNA, 100)
    for wrong in (
        token.replace(ANNA.id, BERT.id),
        token.replace(".100.", ".900."),
        token[:-1],
        f"{token[:-1]}ü",
        TokenSigner(b"secret", "link").issue(ANNA, 100),
        TokenSigner(b"another", "session").issue(ANNA, 100),
    ):
        assert SESSIONS.holder(wrong, access_of(ANNA, BERT), 0) is None


def test_after_five_failures_a_name_waits_twice_as_long_each_time_up_to_a_minute() -> None:
    limit, now_s, waits = Throttle(), 0.0, []
    for _ in range(13):
        waits.append(wait_s := limit.attempt("anna", now_s))
        now_s += wait_s
        assert not wait_s or not limit.attempt("ANNA", now_s)
    assert waits == [0, 0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60]
    assert not limit.attempt("bert", now_s)
    limit.forgive("Anna")
    assert not limit.attempt("anna", now_s)


def test_only_the_newest_names_are_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(throttle, "NAMES_MAX", 2)
    limit = Throttle()
    for name in "aaaaabbbbbc":
        limit.attempt(name, 0)
    assert (limit.attempt("b", 0), limit.attempt("a", 0)) == (1, 0)


@pytest.mark.parametrize(
    ("headers", "is_accepted"),
    [
        ({}, True),
        ({"parkingd-page": ""}, False),
        ({"sec-fetch-site": "same-origin", "origin": "https://proxy.example"}, True),
        ({"sec-fetch-site": "same-site"}, False),
        ({"sec-fetch-site": "cross-site"}, False),
        ({"sec-fetch-site": "none"}, False),
        ({"origin": "https://10.0.0.2:9746"}, True),
        ({"origin": "https://10.0.0.2:8080"}, False),
        ({"origin": "null"}, False),
    ],
)
def test_only_a_request_of_the_own_page_is_accepted(
    headers: dict[str, str], is_accepted: bool
) -> None:
    usual = {"host": "10.0.0.2:9746", "parkingd-page": "1"}
    assert (
        outcome(refuse_forgery, Request("POST", "/v1/remove", usual | headers)) is None
    ) == is_accepted


def test_plain_http_is_redirected_for_a_visitor_and_refused_for_a_program() -> None:
    host = {"host": "[fd00::7]:9746"}
    visit = to_https(Request("GET", "//elsewhere.example/", host))
    assert (visit.status, dict(visit.headers)["Location"]) == (307, "https://[fd00::7]:9746/")
    assert to_https(Request("GET", "/v1/lot", host)).status == 403
    assert to_https(Request("POST", "/", host)).status == 403
    assert to_https(Request("GET", "/", {"host": "a@b/c"})).status == 403


@pytest.mark.slow
def test_waiting_sign_ins_take_no_connection_from_a_sign_out_or_a_link() -> None:
    sessions = Sessions(Mock(), Mock(secret=b"secret"), Mock, str, has_ca=False)
    pools = {
        it.name: sessions.route(Request("POST", target, {}), it).pool
        for target, it in SESSION_PATHS.items()
        if it.name != "session"
    }
    sign_ins = pools.pop("sign_in")
    assert all(sign_ins.connections_max < it.connections_max for it in pools.values())
