"""The page for browsers on the ops port of real daemons, and the documents that it reads."""

import re

from tests.support.harness import Cluster
from tests.support.ops import get

CHROMIUM = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8"


def test_browsers_get_a_page_and_other_clients_the_list_of_the_paths(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--ops", 0)
    status, headers, page = get(gary, "/", Accept=CHROMIUM)
    assert (status, headers["Content-Type"]) == (200, "text/html; charset=utf-8")
    policy = headers["Content-Security-Policy"]
    assert policy.startswith("default-src 'none'; script-src 'sha256-")
    assert "unsafe" not in policy
    # The page names no other host, except in the SVG namespace.
    assert set(re.findall(r"https?://[^\"' ]+", page)) == {"http://www.w3.org/2000/svg"}
    for accept in ({}, {"Accept": "*/*"}, {"Accept": "application/json"}):
        status, headers, text = get(gary, "/", **accept)
        assert (status, headers["Content-Type"]) == (404, "text/plain; charset=utf-8")
        assert text.startswith("404 Not Found: the paths are /livez, /readyz, /metrics")


def test_the_day_and_gates_documents_contain_no_plate(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--ops", 0)
    gary.read("set", "gate-name", 2, "North")
    assert get(gary, "/v1/day").document["complete"]
    for command in (("track", "AAA1", 1), ("track", "AAA2", 1), ("exit", "AAA1", 2)):
        gary.read(*command)
    day = get(gary, "/v1/day")
    items = day.document["items"]
    assert sum(item["entries"] for item in items) == 2
    assert sum(item["exits"] for item in items) == 1
    assert items[-1]["inside"] == 1
    assert items[0]["inside"] is None
    gates = get(gary, "/v1/gates")
    assert [row["name"] for row in gates.document["items"]] == ["", "North", "", ""]
    assert "AAA" not in day.text + gates.text


def test_the_sign_has_the_free_spaces_and_none_when_the_car_park_is_closed(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--ops", 0, "--spaces", 2, "--gates", 1)
    gary.wait_for("ready")

    def sign() -> tuple[int, str]:
        document = get(gary, "/v1/sign").document
        return document["free"], document["state"]

    assert sign() == (2, "open")
    gary.read("gate", "close", 1)
    assert sign() == (0, "closed")
    gary.read("gate", "auto", 1)
    for plate in ("A1", "B22", "C333"):
        gary.read("track", plate, 1)
    assert sign() == (0, "full")
