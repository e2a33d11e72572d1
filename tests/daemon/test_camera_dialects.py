"""A camera's message of real length is recorded, and every node shows it."""

import pytest

from parkingd.core.lot.devices import LOOP, TAG_READER
from parkingd.formats.cameras.formats import FORMATS
from tests.support.api import Api, tokens
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.unit.formats.cameras.full_samples import FULL_SAMPLES, PLATE


def test_every_dialect_has_a_sample_of_real_length() -> None:
    assert FULL_SAMPLES.keys() == FORMATS.keys() - {LOOP, TAG_READER}


def messages_at(node: Daemon) -> dict[str, tuple[str | None, str | None]]:
    return {it["name"]: (it["plate"], it["message"]) for it in node.read("cameras")["items"]}


@pytest.mark.slow
def test_a_message_of_real_length_reaches_the_other_node(cluster: Cluster) -> None:
    flags = ("--api", 0, "--api-tokens", tokens(cluster), "--gates", len(FULL_SAMPLES))
    gary = cluster.start("gary", *flags)
    harry = cluster.start("harry", "--peer", f"127.0.0.1:{gary.port}")
    tables = [
        f'[gates.{gate}]\ndirection = "in"\nplates = {{ format = "{name}" }}\n'
        for gate, name in enumerate(FULL_SAMPLES, 1)
    ]
    (file := cluster.root / "devices.toml").write_text("".join(tables))
    gary.read("devices", "apply", str(file))
    harry.wait_for("members=2", "synced")

    for gate, (content_type, body) in enumerate(FULL_SAMPLES.values(), 1):
        path, headers = f"/v1/gates/{gate}/plates", {"Content-Type": content_type}
        status, answer = Api(gary, "lane").ask("POST", path, body, **headers)
        assert (status, answer["plate"]) == (200, PLATE), answer

    shown = messages_at(gary)
    assert [plate for plate, _ in shown.values()] == [PLATE] * len(FULL_SAMPLES)
    assert max(len(message) for _, message in shown.values()) > 1_024
    until(lambda: messages_at(harry) == shown, "harry shows the messages")
    assert "refused_malformed" not in harry.read("status")["counters"]
