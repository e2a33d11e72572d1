"""The files of the page. They are read once, so a request never names a path on the disk, and an
upgrade of the package does not mix a new page with a running daemon."""

from pathlib import Path
from typing import Final

from parkingd.web.http.messages import Response

FOLDER: Final = Path(__file__).with_name("static")

CONTENT_TYPES: Final = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}


def static_files() -> dict[str, Response]:
    """The response for the path of each file."""
    return {
        _path(file): Response(200, file.read_bytes(), CONTENT_TYPES[file.suffix])
        for file in FOLDER.rglob("*")
        if file.suffix in CONTENT_TYPES
    }


def _path(file: Path) -> str:
    name = file.relative_to(FOLDER).as_posix()
    return "/" if name == "index.html" else f"/static/{name}"
