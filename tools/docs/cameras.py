"""The reference of camera tables, from the keys and the formats themselves."""

from collections.abc import Iterator, Mapping

from parkingd.formats.cameras.formats import FORMATS, Format
from parkingd.formats.cameras.paths import shown
from parkingd.formats.cameras.tables import KEYS


def reference() -> str:
    lines = ["| key | meaning |", "|---|---|"]
    lines += [_row(f"`{key}`", about) for key, about in KEYS.items()]
    for name, known in FORMATS.items():
        lines += ["", f"## Format `{name}`", "", known.about, ""]
        lines += [f"- {what}: {where}" for what, where in _facts(known) if where]
    return "\n".join(lines)


def _row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def _facts(known: Format) -> Iterator[tuple[str, str]]:
    yield "a car", _conditions(known.only)
    yield "no passing car", ", or ".join(_conditions(dict([it])) for it in known.unless.items())
    yield (
        "a heartbeat",
        _conditions(known.heartbeat) + (known.event and f", and no `{known.event}`"),
    )
    yield "a test, which records nothing", _conditions(known.test)
    yield "occupied", known.state and f"`{known.state}` is `{known.occupied}`"
    yield "zones", _path(known.zones)
    yield "camera", _path(known.camera)
    yield "plate", _path(known.plate)
    yield "[other candidates](misreadings.md#other-candidates)", _path(known.candidates)
    yield "id", ", ".join(map(_path, known.id))
    yield "time", _path(known.time)
    yield "buffered", _path(known.resent)
    scale = f", up to {known.confidence_max}" if known.confidence_max else ""
    yield "confidence", _path(known.confidence) + scale
    if known.towards:
        values = f"`{known.towards[0]}` is towards the camera, and `{known.away[0]}` away from it"
    else:
        values = "degrees" if known.has_angles else "`in` or `out`, as set in the camera"
    yield "direction", known.motion and f"{_path(known.motion)} ({values})"


def _path(path: str) -> str:
    return path and f"`{shown(path)}`"


def _conditions(conditions: Mapping[str, str]) -> str:
    return ", ".join(
        f"has `{path}`" if value == "*" else f"{_path(path)} is `{value}`"
        for path, value in conditions.items()
    )
