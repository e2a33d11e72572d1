"""The office's port of a real daemon: links, sessions and forged requests."""

from collections.abc import Iterator

import pytest

from parkingd.web.office.browser_rules import POLICY
from parkingd.web.office.session_paths import SESSION_PATHS
from tests.support.harness import Cluster, Daemon
from tests.support.office_client import PASSWORD, Page, link_for, signed_in


@pytest.fixture(scope="module")
def gary(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Cluster(tmp_path_factory.mktemp("office")) as cluster:
        yield cluster.start("gary", "--office", 0)


@pytest.mark.slow
def test_a_link_sets_the_password_once(gary: Daemon) -> None:
    page, link = Page(gary), link_for(gary, "anna")
    assert page.ask("/v1/session").body["name"] is None
    assert page.ask("/v1/sign_in", {"name": "anna", "password": ""}).code == (401, "wrong_password")
    assert page.ask("/v1/link_check", {"link": link}).body["name"] == "anna"
    weak = page.ask("/v1/link_accept", {"link": link, "password": "short"})
    assert weak.code == (400, "weak_password")
    accepted = page.ask("/v1/link_accept", {"link": link, "password": PASSWORD})
    assert accepted.headers["Set-Cookie"].endswith("; Path=/; Secure; HttpOnly; SameSite=Strict")
    assert page.cookie.startswith("__Host-parkingd-")
    again = page.ask("/v1/link_accept", {"link": link, "password": "red gate at dusk"})
    assert again.code == (400, "invalid_link")
    answer = Page(gary).ask("/v1/sign_in", {"name": "Anna", "password": PASSWORD, "remember": True})
    assert answer.body["role"] == "attendant"
    assert answer.headers["Set-Cookie"].endswith("; Max-Age=2592000")
    assert not any(secret in gary.stderr() for secret in (PASSWORD, link, page.cookie))


def test_a_session_has_its_role_only_from_the_page_and_until_the_sign_out(gary: Daemon) -> None:
    page = signed_in(gary, "bert")
    copy = Page(gary, page.cookie)
    assert page.ask("/v1/set_mode", {"gate": 1, "mode": "closed"}).status == 200
    lines = page.ask("/v1/journal?newest=20").body["items"]
    assert "bert" in [it.get("by") for it in lines if "closed" in it.values()], lines
    assert page.ask("/v1/invite", {}).code == (403, "forbidden")
    for foreign in ({"Parkingd_Page": ""}, {"Sec_Fetch_Site": "same-site"}):
        assert page.ask("/v1/lot", **foreign).code == (403, "forbidden")
        assert page.ask("/v1/sign_out", {}, **foreign).code == (403, "forbidden")
    assert copy.ask("/v1/lot").status == 200
    assert page.ask("/v1/sign_out", {}).body["name"] is None
    assert copy.ask("/v1/lot").code == (401, "unauthorized")


@pytest.mark.slow
def test_a_change_of_password_needs_the_old_one_and_ends_the_other_sessions(gary: Daemon) -> None:
    desk, phone = signed_in(gary, "day"), Page(gary)
    phone.ask("/v1/sign_in", {"name": "day", "password": PASSWORD, "remember": True})
    path, change = "/v1/change_password", {"old_password": PASSWORD, "password": "red gate at dusk"}
    assert Page(gary).ask(path, change).code == (401, "unauthorized")
    assert phone.ask(path, change | {"password": "short"}).code == (400, "weak_password")
    assert phone.ask(path, change).headers["Set-Cookie"].endswith("; Max-Age=2592000")
    assert [it.ask("/v1/lot").status for it in (desk, phone)] == [401, 200]
    assert phone.ask(path, change).code == (401, "wrong_password")
    assert any(phone.ask(path, change).status == 429 for _ in range(12))


@pytest.mark.slow
def test_a_sign_out_of_one_browser_ends_the_copies_of_its_session_and_no_other(
    gary: Daemon,
) -> None:
    desk, phone = signed_in(gary, "night"), Page(gary)
    assert phone.ask("/v1/sign_in", {"name": "night", "password": PASSWORD}).status == 200
    copy = Page(gary, phone.cookie)
    for _ in range(2):
        assert phone.ask("/v1/forget_session", {}).status == 200
    assert [it.ask("/v1/lot").status for it in (desk, phone, copy)] == [200, 401, 401]


@pytest.mark.parametrize(
    "body", [[], {}, {"name": 1, "password": "x"}, {"name": "a", "password": "b", "remember": 1}]
)
def test_a_malformed_sign_in_is_refused(gary: Daemon, body: object) -> None:
    assert Page(gary).ask("/v1/sign_in", body).code == (400, "usage")


def test_every_response_has_the_policy_and_none_allows_another_origin(gary: Daemon) -> None:
    statuses = {
        "/v1/session": 200,
        "/v1/sign_in": 405,
        "/v1/lot": 401,
        "/v1/cameras/north": 404,
        "/static/../service.py": 404,
    }
    for path, status in statuses.items():
        answer = Page(gary).ask(path)
        assert (answer.status, answer.headers["Content-Security-Policy"]) == (status, POLICY)
        assert not [name for name in answer.headers if name.lower().startswith("access-control")]
    assert SESSION_PATHS.keys() < Page(gary).ask("/v1/openapi.json").body["paths"].keys()
