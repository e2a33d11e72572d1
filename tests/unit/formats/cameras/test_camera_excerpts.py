"""What is shown of a camera's message and URL has no secret and no picture."""

import pytest

from parkingd.formats.cameras.excerpt import message_excerpt, path_excerpt

TOKEN = "ab/cd-0123456789abc="


@pytest.mark.parametrize(
    ("message", "shown"),
    [
        ('{"plate":\n  "AB 1", "Password": "a \\" b"}', '{"plate": "AB 1", "Password": "***"}'),
        ("<a><passWord>a b</passWord><b>1</b></a>", "<a><passWord>***</passWord><b>1</b></a>"),
        ("<pwd><![CDATA[x]]></pwd>", "<pwd><![CDATA[***</pwd>"),
        ("plate=AB1&api_key=x&gate=1", "plate=AB1&api_key=***&gate=1"),
        ('{"url": "rtsp://admin:x@cam/1"}', '{"url": "rtsp://***@cam/1"}'),
        (f'{{"note": "{TOKEN}"}}', '{"note": "***"}'),
        (f'{{"image": "{"QUJD" * 300}"}}', '{"image": "..."}'),
    ],
)
def test_a_message_is_shown_without_secrets_and_pictures(message: str, shown: str) -> None:
    assert message_excerpt(message.encode(), TOKEN.__eq__) == shown


def test_a_message_is_cut_to_2_kib_between_two_letters() -> None:
    assert message_excerpt(("x" + "ü" * 5_000).encode(), TOKEN.__eq__) == "x" + "ü" * 1_023


@pytest.mark.parametrize(
    ("path", "shown"),
    [
        ("/v1/cameras/north-entrance-left/", "/v1/cameras/north-entrance-left/"),
        ("/v1/cameras/north&token=short", "/v1/cameras/north&***"),
        (f"/v1/cameras/north/{TOKEN}", "/v1/cameras/north/***"),
        ("/v1/cameras/0123456789abcdef", "/v1/cameras/***"),
        ("/v1/cameras/a\x1b[2J", "/v1/cameras/a\\x1b[2J"),
    ],
)
def test_a_path_is_shown_without_a_token(path: str, shown: str) -> None:
    assert path_excerpt(path, TOKEN.__eq__) == shown
