"""The cause that the node learns for each way in which a camera can be set up wrongly."""

import asyncio
import ssl
from contextlib import suppress
from pathlib import Path

import pytest

from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.formats.cameras.tables import read_cameras
from parkingd.protocol.api.device_refusals import Cause
from parkingd.protocol.api.facts import DeviceContact, Fact
from parkingd.protocol.values.addresses import Address
from parkingd.web.api import camera_contacts
from parkingd.web.api.service import CAMERA_BYTES_MAX, ApiService
from parkingd.web.api.tokens import Tokens
from tests.support.refusing_node import refusing_node

LANE, READ = "lane-0123456789abcdef", "read-0123456789abcdef"
NORTH = "/v1/cameras/north"
CLIENT_HELLO = b"\x16\x03\x01\x00\x05hello"


def post(
    path: str = NORTH, scheme: str = f"Bearer {LANE}", body: str = "", **head: object
) -> bytes:
    authorization = f"Authorization: {scheme}\r\n" if scheme else ""
    return (
        f"{head.get('method', 'POST')} {path} HTTP/1.1\r\nHost: gary\r\n{authorization}"
        f"Content-Length: {head.get('length', len(body))}\r\n\r\n{body}"
    ).encode()


async def exchange(sent: bytes, folder: Path, *, is_tls: bool) -> tuple[list[DeviceContact], bytes]:
    """What the node learns from one connection, and its response. A last request marks the end."""
    (folder / "tokens").write_text(f"lane {LANE}\nread {READ}\n", encoding="utf-8")
    facts: asyncio.Queue[Fact] = asyncio.Queue()
    service = ApiService(
        *(refusing_node(), Address("127.0.0.1", 0), Tokens(folder / "tokens")),
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER) if is_tls else None,
        lambda _: None,
        CameraRegistry(
            read_cameras({"north": {"format": "dahua", "gate": 1, "direction": "in"}}, "a test")
        ).readers,
        facts.put_nowait,
    )
    service.start(asyncio.get_running_loop())
    found, responses = [], []
    async with asyncio.timeout(10):
        for data in (sent, post("/v1/cameras/end", "")):
            reader, writer = await asyncio.open_connection("127.0.0.1", service.address.port)
            writer.write(data)
            writer.write_eof()
            with suppress(ConnectionError):
                responses.append(await reader.read())
            writer.close()
        while getattr(fact := await facts.get(), "name", "") != "end":
            found += [fact] if isinstance(fact, DeviceContact) else []
    await service.stop()
    return found, responses[0] if responses else b""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sent", "is_tls", "expected"),
    [
        (post(scheme=""), False, [("north", Cause.MISSING_TOKEN)]),
        (post(scheme="") + post(method="PUT"), False, [("north", Cause.WRONG_METHOD)]),
        (post(scheme="Basic eDp5"), False, [("north", Cause.WRONG_TOKEN)]),
        (post(scheme='Digest username="x"'), False, [("north", Cause.DIGEST)]),
        (post(scheme=f"Bearer {READ}"), False, [("north", Cause.WRONG_ROLE)]),
        (post(f"{NORTH}?token={READ}", ""), False, [("north", Cause.WRONG_ROLE)]),
        (post("/v1/cameras/nord"), False, [("nord", Cause.UNKNOWN_NAME)]),
        (post(f"{NORTH}/"), False, [("north", Cause.WRONG_PATH)]),
        (post("/cameras/north"), False, [("north", Cause.WRONG_PATH)]),
        (post("/ISAPI/Event", ""), False, [("", Cause.WRONG_PATH)]),
        (post(length=CAMERA_BYTES_MAX + 1), False, [("north", Cause.TOO_LARGE)]),
        (post(body="{", length=9), False, [("north", Cause.BAD_REQUEST)]),
        (post(body="{]"), False, [("north", Cause.NOT_UNDERSTOOD)]),
        (post(body='{"eventType": "ANPR"}'), False, [("north", Cause.WRONG_FORMAT)]),
        (post(f"{NORTH}?token={LANE}", ""), True, [("north", Cause.PLAIN_HTTP)]),
        (CLIENT_HELLO, False, [("", Cause.UNEXPECTED_TLS)]),
        (CLIENT_HELLO, True, [("", Cause.TLS_HANDSHAKE)]),
        (b"", True, []),
        (post("/favicon.ico", "", method="GET"), False, []),
    ],
    ids=lambda value: "" if isinstance(value, bytes) else str(value),
)
def test_a_refusal_has_its_cause_and_sender_and_no_token(
    sent: bytes,
    is_tls: bool,
    expected: list[tuple[str, Cause]],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(camera_contacts, "CHALLENGE_S", 0.5 if sent.count(b"Host") > 1 else 0)
    found, _ = asyncio.run(exchange(sent, tmp_path, is_tls=is_tls))
    assert [(it.name, it.cause) for it in found] == expected
    assert all(it.sender == "127.0.0.1" for it in found)
    assert "0123456789abcdef" not in repr(found)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sent", "status", "is_final"),
    [
        (post(method="PUT"), b"405", True),
        (post(length=CAMERA_BYTES_MAX + 1), b"413", True),
        (post(body="{]"), b"400", True),
        (post(scheme="Basic eDp5"), b"401", False),
    ],
    ids=lambda value: str(value)[:9],
)
def test_dahua_is_not_made_to_repeat_a_message_that_cannot_succeed(
    sent: bytes, status: bytes, is_final: bool, tmp_path: Path
) -> None:
    _, response = asyncio.run(exchange(sent, tmp_path, is_tls=False))
    assert (response.split()[1], b'"Result": true' in response) == (status, is_final)
