"""What keeps other sites out of the office: response headers, and the check of a request's origin.

SameSite cookies are not enough, because another port of the same host counts as the same site. A
page of another origin cannot send a custom header without a CORS preflight, which is never granted.

Source: the OWASP cheat sheets Cross-Site Request Forgery Prevention and Session Management.
"""

import re
from http import HTTPStatus
from typing import Final

from parkingd.client.errors import Error
from parkingd.core.remarks import Coded
from parkingd.web.http.messages import CLOSE, READ_METHODS, Request, Response, refusal

PAGE_HEADER: Final = "Parkingd-Page"

POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'"
)

HEADERS: Final = (
    ("Content-Security-Policy", POLICY),
    ("Cross-Origin-Resource-Policy", "same-origin"),
    ("Referrer-Policy", "same-origin"),
)

_HOST: Final = re.compile(r"([A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(:[0-9]{1,5})?")


def refuse_forgery(request: Request) -> None:
    """Check for cross-site request forgery. Raises Error if the request may come from another
    origin than the office's page."""
    headers = request.headers
    if "sec-fetch-site" in headers:
        is_foreign = headers["sec-fetch-site"] != "same-origin"
    else:  # An older browser, or a program.
        host = headers.get("host", "")
        is_foreign = headers.get("origin") not in (None, f"https://{host}", f"http://{host}")
    if is_foreign or headers.get(PAGE_HEADER.lower()) != "1":
        hint = f"send it from the office's own origin, with the header {PAGE_HEADER}: 1"
        raise Error(
            "forbidden",
            Coded("the request does not come from the office's page", "foreign_origin"),
            hint,
        )


def to_https(request: Request) -> Response:
    """The response to plain HTTP. Only a person who has typed the address is redirected: a program
    that followed redirects would keep sending its token in the clear."""
    host = request.headers.get("host", "")
    is_visit = request.method in READ_METHODS and not request.path.startswith("/v1/")
    if not is_visit or _HOST.fullmatch(host) is None:
        return refusal(HTTPStatus.FORBIDDEN, "this port requires HTTPS")
    path = "/ca.crt" if request.path == "/ca.crt" else "/"
    location = ("Location", f"https://{host}{path}")
    return Response(HTTPStatus.TEMPORARY_REDIRECT, b"", headers=(location, CLOSE))
