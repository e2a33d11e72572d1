"""Which node may hold the address that cameras share."""

from pathlib import Path

from parkingd.carpark.api.commands import Leave, Track
from parkingd.web.api.camera_readiness import camera_readiness
from parkingd.web.api.tokens import Tokens
from parkingd.web.http.messages import Request
from tests.support.scripted import Box, Stage


def verdict(box: Box, folder: Path, host: str = "0.0.0.0", role: str = "lane") -> tuple[int, str]:
    (folder / "tokens").write_text(f"{role} {'x' * 32}\n")
    response = camera_readiness(
        Request("GET", "/", {}), box.node, host, Tokens(folder / "tokens"), box.observe
    )
    return response.status, response.body.decode().strip()


def test_a_node_that_no_camera_can_post_to_is_not_ready(stage: Stage, tmp_path: Path) -> None:
    (a,) = stage.found("a")
    assert verdict(a, tmp_path) == (200, "ok")
    assert verdict(a, tmp_path, host="127.0.0.1") == (503, "the API listens only on 127.0.0.1")
    assert verdict(a, tmp_path, role="read")[0] == 503


def test_only_a_request_from_this_machine_counts_as_keepalived(
    stage: Stage, tmp_path: Path
) -> None:
    (a,), facts = stage.found("a"), []
    (tmp_path / "tokens").write_text(f"lane {'x' * 32}\n")
    for host, address in (("10.0.0.9", "10.0.0.7"), ("::1", "10.0.0.100"), ("::1", "x" * 999)):
        request = Request("GET", f"/?address={address}", {}, host=host, local_host="::1")
        camera_readiness(request, a.node, "::", Tokens(tmp_path / "tokens"), facts.append)
    assert facts == [("10.0.0.100", ""), ("", "")]


def test_a_failing_disk_counts_only_if_no_member_can_record(stage: Stage, tmp_path: Path) -> None:
    a, b = stage.found("a", "b")
    for box, status in ((a, 200), (b, 503)):
        box.disk.fail("disk full")
        box.submit(Track(f"K{status}", 1, None))
        stage.pass_ms(2_000)
        assert verdict(a, tmp_path)[0] == status


def test_a_leaving_node_gives_the_address_up(stage: Stage, tmp_path: Path) -> None:
    a, _ = stage.found("a", "b")
    a.submit(Leave())
    assert verdict(a, tmp_path) == (503, "the node is leaving")


def test_a_lost_quorum_counts_only_while_a_member_has_it(stage: Stage, tmp_path: Path) -> None:
    a, b = stage.found("a", "b", admission="strong")
    for box, status in ((a, 503), (b, 200)):
        box.reaches_etcd = False
        stage.pass_ms(10_000)
        assert [verdict(it, tmp_path)[0] for it in (a, b)] == [status, 200]
