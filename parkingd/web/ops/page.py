"""The pages for browsers: each is one self-contained file that queries only its own origin.

A Content Security Policy allows only the file's inline script and style sheet, identified by
their hashes. User-supplied text therefore could not run as a script even if the page inserted it as
markup, which it never does.
"""

import hashlib
import re
from base64 import b64encode
from functools import cache
from http import HTTPStatus
from importlib.resources import files
from typing import Final

from parkingd.web.http.messages import Response

HTML: Final = "text/html"


def wants_page(accept: str) -> bool:
    """Whether this ``Accept`` header is a browser's. Probes, scrapers and curl do not name HTML."""
    return HTML in accept.lower()


@cache
def load_page(file: str) -> Response:
    """A page, with the colours of the office, and its Content Security Policy."""
    web = files("parkingd.web")
    theme = web.joinpath("office/static/styles/theme.css").read_text("utf-8")
    text = web.joinpath("ops", file).read_text("utf-8").replace("/* theme.css */", theme)
    policy = "; ".join(
        (
            "default-src 'none'",
            f"script-src {_hashes(text, 'script')}",
            f"style-src {_hashes(text, 'style')}",
            "connect-src 'self'",
            "img-src data:",
            "base-uri 'none'",
            "form-action 'none'",
            "frame-ancestors 'none'",
        )
    )
    headers = (
        ("Content-Security-Policy", policy),
        ("Referrer-Policy", "no-referrer"),
        ("Vary", "Accept"),
    )
    return Response(HTTPStatus.OK, text.encode(), f"{HTML}; charset=utf-8", headers)


def _hashes(text: str, element: str) -> str:
    found = re.findall(rf"<{element}>(.*?)</{element}>", text, re.DOTALL)
    digests = (b64encode(hashlib.sha256(inner.encode()).digest()).decode() for inner in found)
    return " ".join(f"'sha256-{digest}'" for digest in digests)
