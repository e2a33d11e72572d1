"""The source avoids the calls of the standard library that fail only on some machines."""

import re

from tests import ROOT


def files_with(pattern: str) -> set[str]:
    package = ROOT / "parkingd"
    return {
        path.relative_to(package).as_posix()
        for path in package.rglob("*.py")
        if re.search(pattern, path.read_text(encoding="utf-8"))
    }


def test_one_function_makes_every_tls_client_context() -> None:
    """Python's default context refuses the CA that `openssl req -x509` makes."""
    makers = (
        r"create_default_context\(|_create_\w+_context|SSLContext\((?!ssl\.PROTOCOL_TLS_SERVER)"
        r"|ssl=True|\.tls_set\(|HTTPSConnection\(|urlopen\((?!.*context=client_context)"
    )
    assert files_with(makers) == {
        "system/tls.py",
        "devices/file.py",  # This module only parses a certificate, and connects to nothing.
    }


def test_select_waits_only_for_descriptors_with_low_numbers() -> None:
    """``select.select`` refuses a descriptor above 1,023, and paho's loops call it."""
    callers = r"\bselect\.select\(|from select import|\.loop(_start|_forever)?\("
    assert files_with(callers) == {
        "cli/install/shared_address.py",  # The installer has few descriptors.
        "cli/top/screen.py",  # The dashboard has few, and macOS cannot poll a terminal.
        "cli/text/queued_output.py",  # The descriptors are standard output and standard error.
    }
