"""Parses and validates raw configuration values from any layer.

Invariants: an invalid value raises a `ConfigError` that gives its key, value and origin and what is
allowed; a secret never appears in a message.
"""

import getpass
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from parkingd.config.options import DEFAULT, OPTIONS, suggestion
from parkingd.errors import ConfigError
from parkingd.peers.discovery.addresses import LOOPBACK, dialable, is_ip_address, valid_name
from parkingd.peers.etcd.access import EtcdAddress
from parkingd.peers.secrets.invitation import (
    MARK,
    TEXT_BYTES_MAX,
    InvitationContent,
    read_invitation,
)
from parkingd.peers.secrets.masking import masked
from parkingd.protocol.values.addresses import Address, host_and_port
from parkingd.protocol.values.limits import NAME_LENGTH_MAX
from parkingd.system.text_files import encoding_of

PEERS_MAX: Final = 256

_NAME_RULE: Final = (
    f"give 1-{NAME_LENGTH_MAX} letters, digits, '.', '_' or '-', the first a letter or digit"
)
_TRUE: Final = ("1", "true", "yes", "on")
_FALSE: Final = ("0", "false", "no", "off")

_HOST_NAME: Final = re.compile(r"[\w.-]{1,253}", re.ASCII)

DNS_NAME_LENGTH_MAX: Final = 253
"""Without the trailing dot. The limit of RFC 1035 section 2.3.4 also counts the length bytes."""
DNS_PORT: Final = 53

_DNS_NAME: Final = re.compile(
    r"(?:(?!-)[A-Za-z0-9_-]{1,63}(?<!-)\.)*(?!-)[A-Za-z0-9_-]{1,63}(?<!-)", re.ASCII
)
_DNS_NAME_RULE: Final = (
    f"give a name of at most {DNS_NAME_LENGTH_MAX} letters, digits, '-', '_' and dots, "
    "such as _gossip._tcp.parking.example.org"
)


@dataclass(frozen=True, slots=True)
class Value:
    """The value of one setting, as it was given."""

    key: str
    raw: object
    origin: str
    depth: int
    """The precedence of its layer; the greater depth wins."""
    is_from_file: bool = False

    def invalid(self, what: str, allowed: str) -> ConfigError:
        """The error for this value. Secrets are redacted."""
        shown = "..." if self.key in ("cookie", "join") else quoted(self.raw)
        return ConfigError(f"{self.key} = {shown} (from {self.origin}) {what}", allowed)


class Settings:
    """Typed accessors for the effective value of each setting."""

    def __init__(
        self, values: Mapping[str, Value], environ: Mapping[str, str], folder: Path | None
    ) -> None:
        """``folder``: the directory of the configuration file."""
        self._folder = folder
        self.path_warnings: dict[str, str] = {}
        """Key -> which of its two possible meanings a relative path was given."""
        self._values = values
        self.environ = environ
        home = environ.get("HOME")
        self.home = Path(home).absolute() if home else None

    def get(self, key: str) -> Value | None:
        """The raw value; None if it is not set."""
        return self._values.get(key)

    def origins(self) -> dict[str, str]:
        """The origin of every setting."""
        return {
            option.key: self._values[option.key].origin if option.key in self._values else DEFAULT
            for option in OPTIONS
        }

    def text(self, key: str) -> str | None:
        """A non-empty string; None if it is not set."""
        value = self.get(key)
        if value is None:
            return None
        if not isinstance(value.raw, str):
            raise value.invalid("is not a string", "put it in quotes")
        if not value.raw.strip():
            raise value.invalid("is empty", "give a value or leave it out")
        if "\0" in value.raw or any("\ud800" <= char <= "\udfff" for char in value.raw):
            raise value.invalid("is not valid UTF-8 text", "give plain text")
        return value.raw

    def name(self, key: str, default: str) -> str:
        """The name of a node or a cluster."""
        text = self.text(key)
        if text is None:
            return default
        if not valid_name(text):
            raise self._values[key].invalid("is not a valid name", _NAME_RULE)
        return text

    def choice(self, key: str, allowed: tuple[str, ...]) -> str | None:
        """One of the allowed words."""
        text = self.text(key)
        if text is not None and text not in allowed:
            what = f"is not valid{suggestion(text, allowed)}"
            raise self._values[key].invalid(what, f"give {' or '.join(allowed)}")
        return text

    def integer(self, key: str, smallest: int, largest: int) -> int | None:
        """An integer in this inclusive range."""
        value = self.get(key)
        if value is None:
            return None
        allowed = f"give a whole number from {smallest} to {largest}"
        match value.raw:
            case bool():
                raise value.invalid("is not a number", allowed)
            case int(number):
                pass
            case str(text) if value.is_from_file:
                raise value.invalid("is a string, not a number", f"{allowed}, without quotes")
            case str(text) if re.fullmatch(r"-?[0-9]{1,12}", text.strip()):
                number = int(text)
            case str(text) if re.fullmatch(r"-?[0-9]+", text.strip()):
                raise value.invalid("is out of range", allowed)
            case _:
                raise value.invalid("is not a whole number", allowed)
        if not smallest <= number <= largest:
            raise value.invalid("is out of range", allowed)
        return number

    def switch(self, key: str, default: bool) -> bool:
        """A boolean."""
        value = self.get(key)
        match value and value.raw:
            case None:
                return default
            case bool(on):
                return on
            case str(text) if text.lower() in _TRUE and not self._in_file(key):
                return True
            case str(text) if text.lower() in _FALSE and not self._in_file(key):
                return False
        allowed = "give true or false" if self._in_file(key) else "give 1 or 0"
        raise self._values[key].invalid("is not a boolean", allowed)

    def path(self, key: str, *, is_created: bool = False) -> Path | None:
        """An absolute path; a leading ``~/`` expands to the home directory. ``is_created``: the
        daemon creates the path if it is missing."""
        text = self.text(key)
        if text is None:
            return None
        if text == "~" or text.startswith("~/"):
            if self.home is None:
                raise self._values[key].invalid("needs HOME, which is not set", "give a full path")
            return self.home / text[2:]
        if text.startswith("$") and self._in_file(key) and not os.path.lexists(text):
            return Path(text).absolute()  # See `mistakes.literal_values`.
        return self._located(key, text, is_created=is_created)

    def _located(self, key: str, text: str, *, is_created: bool) -> Path:
        """Resolve a relative path from the configuration file. It is looked up in the working
        directory, and then beside the file. A new path is created in the working directory."""
        here = Path(text).absolute()
        beside = self._folder / text if self._folder and self._in_file(key) else here
        if os.path.realpath(beside) == os.path.realpath(here):
            return here
        is_here, is_beside = os.path.lexists(here), os.path.lexists(beside)
        chosen, other = (
            (here, beside) if is_here or (is_created and not is_beside) else (beside, here)
        )
        if is_beside or not is_here:
            self.path_warnings[key] = (
                f"{key} = {quoted(text)} (from {self._values[key].origin}) is taken as {chosen}, "
                f"not as {other}: write a full path"
            )
        return chosen

    def invitation(self, key: str) -> InvitationContent | None:
        """An invitation: the text itself, a file, or ``-`` for standard input."""
        text = self.text(key)
        if text is None:
            return None
        if MARK in text:
            return read_invitation(text)
        try:
            if text == "-":
                return read_invitation(pasted_invitation())
            with open(self._located(key, text, is_created=False), "rb") as stream:
                content = stream.read(TEXT_BYTES_MAX)
        except OSError as error:
            what = f"is neither an invitation nor a readable file: {error.strerror}"
            hint = "give the complete output of `parkingd-ctl invite`"
            if "/" not in text:
                hint += "; an address is given with --peer HOST:PORT"
            raise self._values[key].invalid(what, hint) from error
        return read_invitation(content.decode(encoding_of(content), errors="replace"))

    def peers(self) -> tuple[Address, ...]:
        """The peer addresses, without duplicates."""
        value = self.get("peers")
        if value is None:
            return ()
        items = self._items(value, "host:port")
        return tuple(dict.fromkeys(_peer(value, item) for item in items))

    def etcd_addresses(self) -> tuple[EtcdAddress, ...]:
        """The etcd endpoints, without duplicates."""
        value = self.get("etcd")
        if value is None:
            return ()
        items = self._items(value, "http://127.0.0.1:2379")
        return tuple(dict.fromkeys(_etcd_address(value, item) for item in items))

    def _items(self, value: Value, example: str) -> list[object]:
        """The items of a list: an array in the file, a comma-separated string elsewhere."""
        key = value.key
        match value.raw:
            case str(text):
                items: list[object] = [part for part in text.split(",") if part.strip()]
                if self._in_file(key):
                    raise value.invalid("is not a list", f'write {key} = ["{example}"]')
            case list(parts):
                items = list(parts)
            case _:
                raise value.invalid("is not a list", f'write {key} = ["{example}"]')
        if len(items) > PEERS_MAX:
            raise ConfigError(
                f"{key} (from {value.origin}) has {len(items)} items", f"give at most {PEERS_MAX}"
            )
        return items

    def dns_name(self, key: str) -> str | None:
        """A DNS name, with its final dot if it has one."""
        text = self.text(key)
        if text is None:
            return None
        name = text.strip().removesuffix(".")
        if len(name) > DNS_NAME_LENGTH_MAX:
            what = f"has more than {DNS_NAME_LENGTH_MAX} characters"
            raise self._values[key].invalid(what, _DNS_NAME_RULE)
        if not _DNS_NAME.fullmatch(name) or is_ip_address(name):
            raise self._values[key].invalid("is not a valid DNS name", _DNS_NAME_RULE)
        return text.strip()

    def name_server(self, key: str) -> Address | None:
        """An IP address with a port, by default 53."""
        text = self.text(key)
        if text is None:
            return None
        host, port = host_and_port(text.strip())
        if not dialable(host) or port == 0:
            allowed = "write 10.0.0.53, 10.0.0.53:5353, fd00::53 or [fd00::53]:5353"
            raise self._values[key].invalid("is not the address of a name server", allowed)
        return Address(host, DNS_PORT if port is None else port)

    def listener(self, key: str) -> Address | None:
        """A listen address, ``[ADDR:]PORT``. The default address is loopback; port 0 means any."""
        value = self.get(key)
        if value is None:
            return None
        is_number = isinstance(value.raw, int) and not isinstance(value.raw, bool)
        text = str(value.raw) if is_number else (self.text(key) or "").strip()
        host, port = host_and_port(text if ":" in text else f"{LOOPBACK}:{text}")
        if port is None or not (dialable(host) or host in ("0.0.0.0", "::")):
            allowed = "write 9744, 10.0.0.2:9744, 0.0.0.0:9744 or [::]:9744"
            raise value.invalid("is not a port or ADDR:PORT", allowed)
        return Address(host, port)

    def _in_file(self, key: str) -> bool:
        return self._values[key].is_from_file


def _peer(value: Value, item: object) -> Address:
    """``host:port``; the host is a name, an IPv4 address, or an IPv6 address in brackets."""
    if isinstance(item, str):
        host, port = host_and_port(item.strip())
        is_host = dialable(host) if is_ip_address(host) else _HOST_NAME.fullmatch(host)
        if port and is_host:
            return Address(host, port)
    raise ConfigError(
        f"peers (from {value.origin}): {quoted(item)} is not HOST:PORT",
        "write gate-2.lan:7744, 10.0.0.2:7744 or [fd00::2]:7744",
    )


def _etcd_address(value: Value, item: object) -> EtcdAddress:
    """``http://host:port`` or ``https://host:port``."""
    if isinstance(item, str):
        scheme, mark, rest = item.strip().removesuffix("/").partition("://")
        host, port = host_and_port(rest)
        is_host = dialable(host) if is_ip_address(host) else _HOST_NAME.fullmatch(host)
        if mark and scheme in ("http", "https") and port and is_host:
            return EtcdAddress(host, port, scheme == "https")
        if "@" in item:
            raise ConfigError(
                f"etcd (from {value.origin}): an address cannot contain a user or a password",
                "give them with --etcd-user and --etcd-password-file",
            )
    raise ConfigError(
        f"etcd (from {value.origin}): {quoted(item)} is not the address of etcd",
        "write http://127.0.0.1:2379, https://etcd-1.lan:2379 or http://[fd00::2]:2379",
    )


def pasted_invitation() -> str:
    """The text on standard input, up to the line with an invitation. A terminal does not show it.
    Raises OSError."""
    if os.isatty(0):
        try:
            return getpass.getpass("Paste the invitation that `parkingd-ctl invite` has printed: ")
        except EOFError:
            return ""
    content = b""
    with open(0, "rb", closefd=False) as stream:  # The sender may not close it.
        while MARK.encode() not in content and (
            line := stream.readline(TEXT_BYTES_MAX - len(content))
        ):
            content += line
    return content.decode(encoding_of(content), errors="replace")


def quoted(raw: object) -> str:
    """The repr of a value, without secrets and truncated to 80 characters."""
    shown = masked(repr(raw))
    return shown if len(shown) <= 80 else f"{shown[:77]}..."
