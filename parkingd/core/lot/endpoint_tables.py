"""The keys that say how nodes connect to a device: its address, its login, and TLS."""

import re
from typing import Final, TypedDict

from parkingd.core.lot.table_keys import CheckedTable, Key
from parkingd.core.remarks import Coded
from parkingd.errors import UsageError

PASSWORD: Final = "password"
PEM_START: Final = "-----BEGIN CERTIFICATE-----"

HOST_KEY: Final = Key(
    "`HOST` or `HOST:PORT`. The default port is that of the kind.", is_required=True
)
LOGIN_KEYS: Final = {
    "user": Key("The user. The default is that of the kind."),
    PASSWORD: Key('The password. Without this key, the stored one is kept. `""` removes it.'),
}
TRUST_KEYS: Final = {
    "ca": Key(
        "Use TLS, and trust this CA instead of the system's: PEM text, or for `parkingd-ctl` the "
        "name of a PEM file."
    ),
    "fingerprint": Key("Use TLS, and trust only the certificate with this SHA-256 fingerprint."),
    "verify": Key("`false`: use TLS, and accept any certificate.", (bool,)),
}
TLS_KEYS: Final = {
    "tls": Key("Use TLS, and trust the system's CAs. With TLS, the default port is 443.", (bool,)),
    **TRUST_KEYS,
}

_ADDRESS: Final = re.compile(
    r"(?:\[(?P<ipv6>[0-9a-f:.]{2,45})\]|(?P<name>(?:[\w-]{1,63}\.){0,9}[\w-]{1,63}\.?))"
    r"(?::(?P<port>[0-9]{1,5}))?",
    re.ASCII,
)
_OCTET: Final = r"(?:25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])"
_MISTYPED_IP: Final = re.compile(rf"(?!{_OCTET}(?:\.{_OCTET}){{3}}$)[0-9.]+")
"""Matches digits and dots that are not a well-formed IPv4 address. The resolver would read 10.0.21
as 10.0.0.21, and 10.0.0.021 as 10.0.0.17."""


class EndpointFields(TypedDict):
    """The arguments of `devices.Endpoint`."""

    name: str
    kind: str
    host: str
    port: int
    user: str
    secret: str
    password: str | None
    tls: bool
    ca: str
    fingerprint: str
    verify: bool


def has_tls(given: CheckedTable) -> bool:
    """Whether some key of the table asks for TLS."""
    return any(map(given.text, TRUST_KEYS)) or given.flag("tls")


def endpoint_fields(
    given: CheckedTable, kind: str, key: str, port: int, user: str = "", *, address: str = ""
) -> EndpointFields:
    """Read the address, the login and the TLS settings of a device from its table.

    ``key`` names the value with the address. If the address is only a part of that value, as in a
    URL, ``address`` is that part. ``port`` and ``user`` are defaults. Raises UsageError.
    """
    text = (address or given.text(key)).lower()
    parts = _ADDRESS.fullmatch(text)
    if parts is None or not 1 <= int(parts["port"] or port) <= 65_535:
        more = "" if address else ", and no URL"
        if text.startswith("https:"):
            more += "; for HTTPS, add tls = true"
        example = f"10.0.0.21:{port}"
        hint = f'give HOST or HOST:PORT, as "{example}"{more}'
        raise given.invalid(key, hint if address else Coded(hint, "not_a_host", example=example))
    if _MISTYPED_IP.fullmatch(parts["name"] or ""):
        raise given.invalid(key, "an IP address has four numbers up to 255, without leading zeros")
    user, secret = given.text("user", user), given.text(PASSWORD)
    if not user.isprintable():
        raise given.invalid("user", "give a name without control characters")
    _check_trust(given)
    return EndpointFields(
        name=given.where,
        kind=kind,
        host=parts["ipv6"] or parts["name"],
        port=int(parts["port"] or port),
        user=user,
        secret=secret,
        password=None if secret else "",
        tls=has_tls(given),
        ca=given.text("ca"),
        fingerprint=_fingerprint(given),
        verify=given.flag("verify", default=True),
    )


def _check_trust(given: CheckedTable) -> None:
    chosen = [key for key in ("ca", "fingerprint") if given.text(key)]
    chosen += [f"{it} = false" for it in ("verify", "tls") if not given.flag(it, default=True)]
    if len(chosen) > 1:
        raise UsageError(f"{given.where}: {' and '.join(chosen)} exclude each other", "keep one")
    if given.text("ca") and PEM_START not in given.text("ca"):
        hint = "give the text of a PEM certificate; only parkingd-ctl takes the name of a file"
        raise given.invalid("ca", hint)


def _fingerprint(given: CheckedTable) -> str:
    """The certificate fingerprint of the table as plain hexadecimal digits, without the colons or
    spaces that browsers and openssl write between the bytes. Raises UsageError."""
    digits = re.sub(r"^sha256:|[: ]", "", given.text("fingerprint").lower())
    if "fingerprint" in given.values and not re.fullmatch(r"[0-9a-f]{64}", digits):
        hint = "give the 64 hexadecimal digits of SHA-256; with tls = true, `devices` shows them"
        raise given.invalid("fingerprint", hint)
    return digits
