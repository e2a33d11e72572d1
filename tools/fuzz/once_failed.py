"""Inputs that once failed, by target. The default tests run them, and so does the fuzzer."""

from typing import Final

_ETCD_OK: Final = b"\0\7HTTP/1.1 200 A\r\nConnection: close\r\n\r\n"

ONCE_FAILED: Final[dict[str, tuple[bytes, ...]]] = {
    "control": (
        # An event type that is a deeply nested list.
        b"\x85\xa1v\1\xa2id\1\xa4verb\xa7journal\xabdeadline_ms\1"
        b"\xa4args\x81\xa5types\x91\x91\xfe1002\xc0",
    ),
    "invitation": (
        b'{"cluster": "a", "addresses": ["[fe80::2%et\\u0000h0]:1"], "cookie": "a", "until": 1}',
        b'{"cluster": "a", "addresses": ["[fe80::2%\\ud800]:1"], "cookie": "a", "until": 1}',
    ),
    "etcd": (
        _ETCD_OK + b'{"responses": [{"response_range": 1}]}',
        _ETCD_OK + b'{"responses": [\xfe2000]\xfe2000}',
        # A body that ends with the connection, and arrives in pieces.
        _ETCD_OK + b'{"succeeded": true, "responses": [{"response_range": {}}]}',
        _ETCD_OK.replace(b"200", b"500") + b'{"message": "\\ud800"}',
    ),
}
